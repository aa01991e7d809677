/** Reads the files and variables of patronictl and etcdctl on this machine, for the addresses and logins of a cluster. */
import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { hostOfAddress } from '../../../base/members.ts';
import type { KeyFiles, LoginVerification } from '../../../base/ssl-modes.ts';
import { parseSwitch } from '../../../base/switch.ts';
import { warnOnce } from '../../../base/warnings.ts';
import { parseServers } from '../../../config/connection-string.ts';
import { parseUserYaml } from '../../../config/files/document.ts';
import type { LibpqSettings } from '../../../config/libpq-options.ts';
import type { ListedMember } from '../../../config/project-file.ts';
import type { StartAddress } from '../../../config/start-address.ts';
import { readText } from '../../../config/text-file.ts';
import type { Credentials } from '../../../model/access.ts';
import { parseYamlConfig, stringAtPath, stringsAtPath } from '../../find/config.ts';
import type { ClusterSearch, ConfiguredStore, DiscoveryRules, MemberConfig } from '../../find/discovery-types.ts';
import { isCheckTurnedOff } from '../../find/member-policies.ts';
import { readPatroniConfig } from '../discovery-files.ts';

type Env = ClusterSearch['env'];
type PatroniSuperuser = Credentials & { readonly security: LibpqSettings };

/** What a Patroni configuration file on this machine says about its cluster. */
export type LocalConfiguration = {
  readonly scope: string | null;
  readonly namespace: string | undefined;
  /** The Citus group; null without Citus. */
  readonly group: string | null;
  /** The member's REST API. Null if the file configures only patronictl. */
  readonly api: ListedMember | null;
  readonly apiCredentials: Credentials | undefined;
  readonly apiVerification: LoginVerification | undefined;
  readonly superuser: PatroniSuperuser | undefined;
  readonly etcd: StartAddress | null;
  /** The store that holds the leader key, if it is not etcd. */
  readonly otherDcs: ConfiguredStore | null;
};

const wildcardHost = /^(0\.0\.0\.0|\*|::)$/;

/** Reads a file, or a folder of files, with the `PATRONI_` variables on top. @throws StackError `usage` */
export async function readLocalConfiguration(
  path: string,
  env: Env,
  rules: DiscoveryRules,
): Promise<LocalConfiguration> {
  const patroniVariables: Record<string, string> = {};
  for (const [name, value] of Object.entries(env)) {
    if (name.startsWith('PATRONI_') && value) patroniVariables[name] = value;
  }

  const config: MemberConfig = { args: [], env: patroniVariables, file: await readConfigFileOrFolder(resolve(path)) };
  const { name: scope = null, store } = rules.cluster?.(config) ?? {};

  const listen = rules.listenConfig(config);
  const address = readSetting(config, 'restapi', 'connect_address') ?? readSetting(config, 'restapi', 'listen');
  // A member that listens on every interface is reached at localhost.
  const host = address && hostOfAddress(address).replace(wildcardHost, 'localhost');
  const port = Number(/:(\d+)$/.exec(address ?? '')?.[1] ?? rules.port);

  const hasEtcd = store?.kind === 'etcd' && store.addresses.length > 0;
  const superuser = rules.postgres?.(config).credentials;

  return {
    // With Citus, the cluster's name is `SCOPE/GROUP`.
    scope: scope?.split('/')[0] ?? null,
    namespace: config.env.PATRONI_NAMESPACE ?? stringAtPath(config.file, 'namespace') ?? undefined,
    group: readSetting(config, 'citus', 'group'),
    api: host ? { name: host, host, port, tls: listen?.tls === true } : null,
    apiCredentials: listen?.credentials,
    apiVerification: readApiVerification(config),
    superuser: superuser && {
      ...superuser,
      security: isCheckTurnedOff(env) ? {} : readSuperuserSecurity(config, env.PGSSLMODE || undefined),
    },
    etcd: hasEtcd ? readEtcdAddress(config, store.addresses) : null,
    otherDcs: store !== undefined && store.kind !== 'etcd' ? store : null,
  };
}

const readSetting = ({ env, file }: MemberConfig, section: string, name: string): string | null =>
  env[`PATRONI_${section}_${name}`.toUpperCase()] ?? stringAtPath(file, section, name);

function readEtcdAddress(config: MemberConfig, servers: readonly string[]): StartAddress {
  const read = (name: string) => readSetting(config, 'etcd3', name) ?? readSetting(config, 'etcd', name);
  // Each of these settings may be a string or a list.
  const urls = ['url', 'proxy', 'hosts'].flatMap((name) => [
    read(name) ?? '',
    ...['etcd3', 'etcd'].flatMap((section) => stringsAtPath(config.file, section, name)),
  ]);
  const isTls = read('protocol') === 'https' || urls.some((url) => url.startsWith('https:'));
  const address = etcdAddress(servers, isTls, read('username'), read('password'));
  return { ...address, verification: verifyWith(read('cacert')), keyFiles: toKeyFiles(read('cert'), read('key')) };
}

/** Patroni also takes a key that is in the certificate's file (its manual, "YAML Configuration Settings", Etcd). */
const toKeyFiles = (cert?: string | null, key?: string | null): KeyFiles | undefined =>
  cert ? { sslcert: resolve(cert), sslkey: resolve(key || cert) } : undefined;

/** Builds the TLS check for a CA file. Like Patroni and etcdctl, it checks the host name and accepts a relative path. */
const verifyWith = (ca: string | null | undefined): Extract<LoginVerification, object> | undefined =>
  ca ? { sslmode: 'verify-full', sslrootcert: resolve(ca) } : undefined;

/**
 * Follows patronictl (Patroni's manual, "YAML Configuration Settings", section "CTL"). With a client certificate,
 * `insecure` turns off only the check of the host name (patroni/request.py, reload_config).
 */
function readApiVerification(config: MemberConfig): LoginVerification | undefined {
  const verification = verifyWith(readSetting(config, 'ctl', 'cacert') || readSetting(config, 'restapi', 'cafile'));
  if (parseSwitch(readSetting(config, 'ctl', 'insecure') ?? 'false') !== true) return verification;
  if (!readSetting(config, 'ctl', 'certfile')) return 'off';
  return verification && { ...verification, sslmode: 'verify-ca' };
}

/** The options with which libpq decides whether a server gets the password. */
const superuserOptions = [
  'sslmode',
  'sslrootcert',
  'sslcrl',
  'sslcrldir',
  'sslnegotiation',
  'channel_binding',
  'gssencmode',
];

/** Reads the superuser's TLS options. If they name a CA but no `sslmode`, the mode that libpq would use is filled in. */
function readSuperuserSecurity({ env, file }: MemberConfig, pgSslMode: string | undefined): LibpqSettings {
  const options = superuserOptions.map((name) => [
    name,
    env[`PATRONI_SUPERUSER_${name.toUpperCase()}`] ??
      stringAtPath(file, 'postgresql', 'authentication', 'superuser', name),
  ]);
  const { sslrootcert, ...others }: LibpqSettings = Object.fromEntries(options.filter(([, value]) => value));
  if (sslrootcert === undefined) return others;
  if (sslrootcert === 'system') return { sslmode: 'verify-full', ...others, sslrootcert };

  // In its weaker modes, libpq ignores a CA file that does not exist (PostgreSQL manual, "SSL Support").
  const isCaUsed = others.sslmode?.startsWith('verify-') || existsSync(sslrootcert);
  return isCaUsed ? { sslmode: pgSslMode ?? 'prefer', ...others, sslrootcert } : others;
}

async function readConfigFileOrFolder(path: string): Promise<MemberConfig['file']> {
  const invalid = (file: string) =>
    new StackError('usage.invalid-patroni-config', `${file} is not a Patroni configuration: expected a YAML mapping`);

  async function read(file: string): Promise<string> {
    const text = await readText(file);
    if ((await parseYamlConfig(text)) !== null) return text;
    // This parser reports the line and the cause of a syntax error.
    parseUserYaml(text, file);
    throw invalid(file);
  }

  // If the path cannot be examined, reading it reports why.
  const stats = await stat(path).catch(ignoreError("find Patroni's configuration", null));
  if (!stats?.isDirectory()) return parseYamlConfig(await read(path));

  const entries = await readdir(path).catch(ignoreError("list Patroni's configuration files", []));
  const names = entries.filter((name) => /\.ya?ml$/.test(name));
  if (names.length === 0) throw invalid(path);
  // Reuse the code that merges a container's folder. It takes a read function that has a `list` method.
  return readPatroniConfig({ args: [path], env: {} }, Object.assign(read, { list: async () => names }));
}

/** Reads etcdctl's variables. Without ETCDCTL_PASSWORD, ETCDCTL_USER may be `user:password` (etcdctl/README.md). */
export function readEtcdctlAddress(env: Env): StartAddress | null {
  const endpoints = env.ETCDCTL_ENDPOINTS?.split(',').filter(Boolean) ?? [];
  if (endpoints.length === 0) return null;

  const [user, passwordInUser] = env.ETCDCTL_PASSWORD ? [env.ETCDCTL_USER] : (env.ETCDCTL_USER?.split(/:(.*)/s) ?? []);
  const servers = endpoints.map((endpoint) => endpoint.trim().replace(/^\w+:\/\/|\/$/g, ''));
  // These are the true values of Go's strconv.ParseBool.
  const isInsecure = /^(1|t|true)$/i.test(env.ETCDCTL_INSECURE_SKIP_TLS_VERIFY ?? '');
  const verification = isInsecure ? 'off' : verifyWith(env.ETCDCTL_CACERT);
  // With a CA or a certificate, etcdctl uses TLS also for an endpoint without a scheme.
  const tlsEndpoint = env.ETCDCTL_CACERT || env.ETCDCTL_CERT ? /^(?!http:)/ : /^https:/;
  const isTls = endpoints.some((endpoint) => tlsEndpoint.test(endpoint.trim()));
  try {
    const password = env.ETCDCTL_PASSWORD || passwordInUser || null;
    const keyFiles = toKeyFiles(env.ETCDCTL_CERT, env.ETCDCTL_KEY);
    return { ...etcdAddress(servers, isTls, user || null, password), verification, keyFiles };
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    warnOnce('ETCDCTL_ENDPOINTS is ignored: it must be a list of HOST:PORT or of http(s) URLs');
    return null;
  }
}

const etcdAddress = (servers: readonly string[], isTls: boolean, user: string | null, password: string | null) => ({
  scheme: isTls ? 'etcds' : 'etcd',
  user,
  password,
  path: '',
  query: {},
  servers: parseServers(servers.join()),
});
