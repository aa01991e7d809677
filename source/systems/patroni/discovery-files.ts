/** Reads Patroni's configuration files, and locates the TLS files that they name. `discovery.ts` loads this on demand. */
import { posix } from 'node:path';
import { isUnknownRecord } from '../../base/fields.ts';
import { keepIfAbsolutePath, parseYamlConfig, readFirstExisting, stringAtPath } from '../find/config.ts';
import type { DiscoveryRules, MemberConfig, ReadContainerFile } from '../find/discovery-types.ts';

type Tree = NonNullable<MemberConfig['file']>;

const spiloConfigPath = '/home/postgres/postgres.yml';
const defaultConfigPaths = ['/etc/patroni/patroni.yml', '/etc/patroni.yml', spiloConfigPath];
const isYaml = (name: string): boolean => /\.ya?ml$/.test(name);

/** Reads Patroni's config: one file, or a directory's YAML files alphabetically (patroni/config.py, _load_config_path). */
export const readPatroniConfig: DiscoveryRules['readConfigFile'] = async ({ args, env }, read) => {
  const paths = [...args, env.PATRONI_CONFIG_FILE].flatMap(keepIfAbsolutePath);
  const yamlPaths = paths.filter(isYaml);
  // Patroni reads PATRONI_CONFIGURATION only if there is no file (patroni/config.py, Config.__init__).
  const inline = env.SPILO_CONFIGURATION || env.PATRONI_CONFIGURATION || null;
  if (yamlPaths.length > 0) {
    const text = await readFirstExisting(yamlPaths, read);
    return parseYamlConfig(text ?? inline);
  }

  // No path names a YAML file, so each may be a directory.
  for (const folder of paths) {
    const entries = (await read.list?.(folder)) ?? [];
    const names = entries.filter(isYaml).sort();
    const trees = await Promise.all(
      names.map(async (name) => {
        const text = await read(posix.join(folder, name));
        return parseYamlConfig(text);
      }),
    );
    if (trees.length > 0) return trees.reduce<Tree>((merged, tree) => mergeTrees(merged, tree ?? {}), {});
  }

  // Spilo, a Patroni image, merges its variables into a generated file, so prefer that file (configure_spilo.py, main).
  if (inline !== null || env.PGPASSWORD_SUPERUSER) {
    const generated = await read(spiloConfigPath);
    return parseYamlConfig(generated ?? inline);
  }

  // If the environment has the password, the default paths are not tried, because each read from a container is slow.
  const fallbackPaths = env.PATRONI_SUPERUSER_PASSWORD ? [] : defaultConfigPaths;
  return parseYamlConfig(await readFirstExisting(fallbackPaths, read));
};

/** Mappings are merged, other values are replaced, and null removes a key (patroni/utils.py, patch_config). */
function mergeTrees(base: Tree, change: Tree): Tree {
  const changed = Object.entries(change).map(([key, value]) => {
    const old = base[key];
    return [key, isUnknownRecord(old) && isUnknownRecord(value) ? mergeTrees(old, value) : value] as const;
  });
  const merged = { ...base, ...Object.fromEntries(changed) };
  return Object.fromEntries(Object.entries(merged).filter(([, value]) => value !== null));
}

const isOn = (value: string | null): boolean => /^(on|true|yes|1)$/i.test(value ?? '');

/**
 * Locates the certificates of the REST API (`own`) and of PostgreSQL (Patroni's manual, "YAML Configuration Settings").
 * `clientCa` is the CA with which the server verifies its clients. `serverCa` is the CA with which Patroni verifies the
 * server.
 */
export const findPatroniTlsFiles: NonNullable<DiscoveryRules['serverFiles']> = async ({ env, file }, read) => {
  const readSetting = (section: string, name: string) =>
    env[`PATRONI_${section}_${name}`.toUpperCase()] ?? stringAtPath(file, section, name);

  const readSuperuserSetting = (name: string) =>
    env[`PATRONI_SUPERUSER_${name}`.toUpperCase()] ??
    stringAtPath(file, 'postgresql', 'authentication', 'superuser', name);

  const dataFolder = readSetting('postgresql', 'data_dir');
  const appliedParameters = await readSslParameters(readSetting('postgresql', 'config_dir') ?? dataFolder, read);

  // `bootstrap.dcs` holds only the initial values; postgresql.conf has the ones that Patroni has applied since.
  const readParameter = (name: string) =>
    stringAtPath(file, 'postgresql', 'parameters', name) ??
    (appliedParameters === null
      ? stringAtPath(file, 'bootstrap', 'dcs', 'postgresql', 'parameters', name)
      : stringAtPath(appliedParameters, name));

  const inDataFolder = (path: string | null) =>
    path === null || path.startsWith('/') || dataFolder === null ? path : posix.join(dataFolder, path);
  const rootCert = readSuperuserSetting('sslrootcert');
  const isVerified = readSuperuserSetting('sslmode')?.startsWith('verify-') === true;
  const restCert = readSetting('restapi', 'certfile');
  const restCa = isOn(readSetting('ctl', 'insecure')) ? null : readSetting('ctl', 'cacert');

  return {
    own: restCert ? { cert: restCert, clientCa: readSetting('restapi', 'cafile'), serverCa: restCa } : null,
    postgres: isOn(readParameter('ssl'))
      ? {
          cert: inDataFolder(readParameter('ssl_cert_file') ?? 'server.crt'),
          clientCa: inDataFolder(readParameter('ssl_ca_file')) ?? rootCert,
          serverCa: isVerified ? rootCert : null,
        }
      : null,
  };
};

/** Reads the `ssl*` lines of postgresql.conf, such as `ssl = 'on'` (patroni/postgresql/config.py, ConfigWriter). */
async function readSslParameters(folder: string | null, read: ReadContainerFile): Promise<Tree | null> {
  const path = folder && posix.join(folder, 'postgresql.conf');
  const text = await readFirstExisting(keepIfAbsolutePath(path), read);
  if (text === null) return null;

  const matches = [...text.matchAll(/^(ssl\w*) = '(.*)'$/gm)];
  return Object.fromEntries(matches.map(([, name, value]) => [name, value]));
}
