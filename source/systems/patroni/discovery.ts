import type { Credentials } from '../../model/access.ts';
import { stringAtPath, stringsAtPath } from '../find/config.ts';
import {
  type ConfiguredStore,
  type DiscoveryRules,
  type MemberConfig,
  noCredentials,
} from '../find/discovery-types.ts';
import { parseAddressPort, parsePlainPort } from '../find/ports.ts';
import { listLocalSettings } from './setting-places.ts';

/** Discovers Patroni, including in Spilo images, whose variable names come from configure_spilo.py. */
export const patroniDiscovery: DiscoveryRules = {
  matchesCommand: ({ program, path }) => program === 'patroni' || path === 'patroni.__main__',
  imageKeywords: ['patroni', 'spilo'],
  // Spilo starts Patroni through /launch.sh, and calls the cluster's name SCOPE.
  matchesClues: ({ argv, env }) =>
    (env.SCOPE !== undefined && argv.includes('/launch.sh')) ||
    env.PATRONI_NAME !== undefined ||
    (env.PATRONI_SCOPE !== undefined && argv.some((arg) => arg.toLowerCase().includes('patroni'))),
  ports: [8008, 5432],

  readsEnvironment: true,
  readConfigFile: async (given, read) => (await import('./discovery-files.ts')).readPatroniConfig(given, read),
  names: ({ env, file }) => [
    env.PATRONI_NAME ?? stringAtPath(file, 'name'),
    parseHost(env.PATRONI_RESTAPI_CONNECT_ADDRESS ?? stringAtPath(file, 'restapi', 'connect_address')),
    parseHost(env.PATRONI_POSTGRESQL_CONNECT_ADDRESS ?? stringAtPath(file, 'postgresql', 'connect_address')),
  ],
  cluster({ env, file }) {
    const scope = env.PATRONI_SCOPE ?? stringAtPath(file, 'scope') ?? env.SCOPE ?? null;
    const group = readCitusGroup({ env, file });
    const name = scope === null || group === null ? scope : `${scope}/${group}`;
    const store = configuredDcs({ env, file });
    return { name, ...(store && { store }) };
  },
  localSettings: listLocalSettings,
  port: 8008,
  protocol: 'http',
  start: {
    schemes: ['http', 'https', 'postgres', 'postgresql', 'file'],
    async load() {
      const { findPatroniCluster } = await import('./start/find-cluster.ts');
      return (search) => findPatroniCluster(search, patroniDiscovery);
    },
  },
  /** Finds client certificates that paws-top can present to the REST API (`own`) and to PostgreSQL. */
  certificates({ env, file }) {
    const readSetting = (section: string, name: string) =>
      env[`PATRONI_${section}_${name}`.toUpperCase()] ?? stringAtPath(file, section, name);
    const requiresClientCert = !['none', null].includes(readSetting('restapi', 'verify_client'));
    // Like Patroni's own client, use the `ctl` certificate if set, or else the server's (patroni/request.py).
    const section = readSetting('ctl', 'certfile') === null ? 'restapi' : 'ctl';

    const readSuperuserSetting = (name: string) =>
      env[`PATRONI_SUPERUSER_${name}`.toUpperCase()] ??
      stringAtPath(file, 'postgresql', 'authentication', 'superuser', name);

    const readParameter = (name: string) =>
      stringAtPath(file, 'postgresql', 'parameters', name) ??
      stringAtPath(file, 'bootstrap', 'dcs', 'postgresql', 'parameters', name);

    // If PostgreSQL verifies clients and the superuser has no certificate, paws-top presents the server's certificate.
    const serverFiles =
      readParameter('ssl_ca_file') === null
        ? null
        : { cert: readParameter('ssl_cert_file'), key: readParameter('ssl_key_file') };
    return {
      own: requiresClientCert ? { cert: readSetting(section, 'certfile'), key: readSetting(section, 'keyfile') } : null,
      postgres:
        readSuperuserSetting('sslcert') !== null
          ? { cert: readSuperuserSetting('sslcert'), key: readSuperuserSetting('sslkey') }
          : serverFiles,
    };
  },
  serverFiles: async (config, read) => (await import('./discovery-files.ts')).findPatroniTlsFiles(config, read),
  listenConfig({ env, file }) {
    const listen = env.PATRONI_RESTAPI_LISTEN ?? stringAtPath(file, 'restapi', 'listen');
    return {
      port: parseAddressPort(listen) ?? parsePlainPort(env.APIPORT),
      tls: Boolean(env.PATRONI_RESTAPI_CERTFILE ?? stringAtPath(file, 'restapi', 'certfile')),
      // If `listen` is set, this is a server's configuration, so prefer the `restapi` login. Otherwise prefer the `ctl`
      // login, as patronictl does (patroni/request.py, reload_config).
      credentials:
        (listen === null ? null : readApiLogin('restapi', { env, file })) ??
        readApiLogin('ctl', { env, file }) ??
        readApiLogin('restapi', { env, file }) ??
        toLogin(env.RESTAPI_USERNAME, env.RESTAPI_PASSWORD) ??
        noCredentials,
    };
  },
  /** Lists the members registered in etcd. Each is described by PATRONI_* variables, so that the rules above can parse it. */
  async members(access) {
    const { readMemberKeys } = await import('./dcs/etcd/member-keys.ts');
    const memberKeys = await readMemberKeys(access);
    return memberKeys.map(({ scope, group, name, api, postgres }) => ({
      name: [scope, group, name].join('/'),
      address: api.host,
      env: {
        PATRONI_NAME: name,
        PATRONI_SCOPE: scope,
        ...(group === null ? {} : { PATRONI_CITUS_GROUP: group }),
        PATRONI_RESTAPI_LISTEN: `:${api.port || 80}`,
        // Any path makes `listenConfig` choose TLS.
        ...(api.protocol === 'https:' ? { PATRONI_RESTAPI_CERTFILE: 'somewhere' } : {}),
        ...(postgres?.port ? { PATRONI_POSTGRESQL_LISTEN: `:${postgres.port}` } : {}),
      },
    }));
  },
  postgres: (config) => ({
    port: postgresPort(config),
    tls: false, // TLS is negotiated within the Postgres protocol
    credentials: readSuperuserLogin(config),
    database: 'postgres',
  }),
};

/** Each group of a Citus cluster has its own leader, and its own keys below the scope (patroni/dcs/__init__.py, client_path). */
export function readCitusGroup({ env, file }: Pick<MemberConfig, 'env' | 'file'>): string | null {
  // Patroni ignores an empty variable (patroni/config.py, _set_section_values).
  return env.PATRONI_CITUS_GROUP || stringAtPath(file, 'citus', 'group');
}

const toLogin = (username?: string | null, password?: string | null): Credentials | null =>
  username == null || password == null ? null : { username, password };

/** Reads `authentication`, or else `auth`, which is `USER:PASSWORD` (patroni/config.py, _build_effective_configuration). */
function readApiLogin(
  section: 'ctl' | 'restapi',
  { env, file }: Pick<MemberConfig, 'env' | 'file'>,
): Credentials | null {
  const read = (key: string) =>
    env[`PATRONI_${section}_${key}`.toUpperCase()] ?? stringAtPath(file, section, 'authentication', key);
  const [username, password] = stringAtPath(file, section, 'auth')?.split(/:(.*)/s) ?? [];
  return toLogin(read('username'), read('password')) ?? toLogin(username, password);
}

/** The settings that hold each DCS's addresses. Of several sections, Patroni uses the first in this order (patroni/dcs/__init__.py). */
const dcsAddressSettings = {
  consul: ['url', 'host'],
  etcd: ['proxy', 'url', 'hosts', 'host'],
  etcd3: ['proxy', 'url', 'hosts', 'host'],
  exhibitor: ['hosts'],
  kubernetes: [],
  raft: ['self_addr', 'partner_addrs'],
  zookeeper: ['hosts'],
};

/**
 * Returns the name of the section that configures the DCS, such as `etcd3`, the `settings` that hold its addresses, and
 * the prefix of the environment variables for those settings.
 */
export function findDcsSection({ env, file }: Pick<MemberConfig, 'env' | 'file'>) {
  const sections = Object.entries<readonly string[]>(dcsAddressSettings);
  const isInEnv = (prefix: string) => Object.keys(env).some((name) => name.startsWith(prefix.toUpperCase()));
  const configuredSection = sections.find(([section]) => file?.[section] != null || isInEnv(`PATRONI_${section}_`));
  // Spilo's variables have no prefix (`ETCD_HOST`). Other images may use such names too, so require Spilo's `SCOPE`.
  const spiloSection = env.SCOPE === undefined ? undefined : sections.find(([section]) => isInEnv(`${section}_HOST`));
  const [section, settings = []] = configuredSection ?? spiloSection ?? [];
  return { section, settings, variablePrefix: configuredSection ? 'PATRONI_' : '' };
}

/** Returns the kind and the addresses of the DCS. */
function configuredDcs({ env, file }: Pick<MemberConfig, 'env' | 'file'>): ConfiguredStore | undefined {
  const { section, settings, variablePrefix } = findDcsSection({ env, file });
  if (section === undefined) return undefined;

  const read = (setting: string): readonly string[] => {
    const inEnv = env[`${variablePrefix}${section}_${setting}`.toUpperCase()];
    const lists = inEnv === undefined ? stringsAtPath(file, section, setting) : [inEnv];
    return lists.flatMap(parseAddressList);
  };

  const [ownAddress] = read('self_addr');
  const addresses = [...new Set(settings.flatMap(read))];
  return { kind: section === 'etcd3' ? 'etcd' : section, addresses, ...(ownAddress && { ownAddress }) };
}

/** Parses `[http://a:2379, b:2379]`, with or without brackets, into `host:port` entries (patroni/config.py, _parse_list). */
function parseAddressList(text: string): readonly string[] {
  const unquoted = text.replace(/['"]/g, '');
  const withoutBrackets = unquoted.replace(/^\s*\[(.*)\]\s*$/s, '$1');
  const schemeLoginAndPath = /^\w+:\/\/(?:.*@)?|\/.*$/g;
  return withoutBrackets
    .split(/[,\s]+/)
    .map((address) => address.replace(schemeLoginAndPath, ''))
    .filter((address) => address !== '');
}

function postgresPort({ env, file }: MemberConfig): number {
  const listen = env.PATRONI_POSTGRESQL_LISTEN ?? stringAtPath(file, 'postgresql', 'listen');
  return parseAddressPort(listen) ?? parsePlainPort(env.PGPORT) ?? 5432;
}

function readSuperuserLogin({ env, file }: MemberConfig) {
  const configured = (key: string) => stringAtPath(file, 'postgresql', 'authentication', 'superuser', key);
  const username =
    env.PATRONI_SUPERUSER_USERNAME ??
    configured('username') ??
    env.PGUSER_SUPERUSER ??
    env.POSTGRES_USER ??
    env.POSTGRESQL_USERNAME ??
    'postgres';
  const password =
    env.PATRONI_SUPERUSER_PASSWORD ??
    configured('password') ??
    env.PGPASSWORD_SUPERUSER ??
    env.POSTGRES_PASSWORD ??
    env.POSTGRESQL_PASSWORD ??
    env.PGPASSWORD ??
    null;
  return { username, password };
}

/** Returns `db` for `db:5432`, and `::1` for `[::1]:5432`. */
function parseHost(address: string | null): string | null {
  return address?.replace(/:\d+$/, '').replace(/^\[|\]$/g, '') ?? null;
}
