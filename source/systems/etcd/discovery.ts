import { posix } from 'node:path';
import { optionValue } from '../find/command.ts';
import { parseYamlConfig, stringAtPath } from '../find/config.ts';
import { type DiscoveryRules, type MemberConfig, noCredentials } from '../find/discovery-types.ts';
import { parseAddressPort } from '../find/ports.ts';

const isClientCertAuthFlag = (arg: string): boolean => /^--?client-cert-auth(=true)?$/.test(arg);

export const configFileOf = ({ args, env }: Omit<MemberConfig, 'file'>): string | null =>
  optionValue(args, 'config-file') || env.ETCD_CONFIG_FILE || null;

/**
 * Reads one of etcd's settings from its flags, variables or file. With a file, etcd ignores the other two
 * (server/etcdmain/config.go, parse). `section` is the key under which the setting is nested in the file.
 */
export function etcdSetting(config: MemberConfig, name: string, ...section: readonly string[]): string | null {
  const { args, env, file } = config;
  if (configFileOf(config) !== null) return stringAtPath(file, ...section, name);
  return optionValue(args, name) ?? env[`ETCD_${name.toUpperCase().replaceAll('-', '_')}`] ?? null;
}

export const findDataDirectory = (config: MemberConfig): string =>
  etcdSetting(config, 'data-dir') || `${etcdSetting(config, 'name') ?? 'default'}.etcd`;

/** Returns the folders of the write-ahead log and of the database (etcd.io, "Configuration options"). */
export function etcdDataDirectories(config: MemberConfig): readonly string[] {
  const dataDirectory = findDataDirectory(config);
  const walDirectory = etcdSetting(config, 'wal-dir') || posix.join(dataDirectory, 'member/wal');
  return [walDirectory, posix.join(dataDirectory, 'member/snap')];
}

const tlsSetting = (config: MemberConfig, name: string) => etcdSetting(config, name, 'client-transport-security');

export const etcdDiscovery: DiscoveryRules = {
  matchesCommand: ({ program }) => program === 'etcd',
  imageKeywords: ['etcd'],
  matchesClues: ({ env }) => env.ETCD_NAME !== undefined && env.ETCD_INITIAL_CLUSTER !== undefined,
  ports: [2379, 2380],

  readsEnvironment: true,
  async readConfigFile(given, read) {
    const path = configFileOf(given);
    return path === null ? null : parseYamlConfig(await read(path));
  },
  names(config) {
    const advertised = (etcdSetting(config, 'advertise-client-urls') ?? '').split(',');
    return [etcdSetting(config, 'name'), ...advertised.map((url) => URL.parse(url.trim())?.hostname ?? null)];
  },
  declaredSet(config) {
    // `initial-cluster` is a list of `NAME=URL`. It has all founding members, also on a member that joined later.
    const entries = (etcdSetting(config, 'initial-cluster') ?? '').split(',');
    const hosts = entries.map((entry) => URL.parse(entry.replace(/^[^=]*=/, '').trim())?.host);
    return entries.length < 2 ? [] : hosts.filter((host) => host !== undefined);
  },
  port: 2379,
  start: { schemes: ['etcd', 'etcds'], load: async () => (await import('./start.ts')).findEtcdCluster },
  /** If etcd requires a client certificate, paws-top presents the member's own server certificate. */
  certificates(config) {
    const { args } = config;
    const tls = (name: string) => tlsSetting(config, name);
    // A trusted CA file alone makes etcd require client certificates (client/pkg/transport/listener.go, ServerConfig).
    const requiresClientCert =
      tls('trusted-ca-file') !== null ||
      (configFileOf(config) === null && args.some(isClientCertAuthFlag)) ||
      tls('client-cert-auth')?.toLowerCase() === 'true';
    return { own: requiresClientCert ? { cert: tls('cert-file'), key: tls('key-file') } : null, postgres: null };
  },
  async serverFiles(config) {
    const cert = tlsSetting(config, 'cert-file');
    const clientCa = tlsSetting(config, 'trusted-ca-file') ?? config.env.ETCDCTL_CACERT ?? null;
    return { own: cert === null ? null : { cert, clientCa } };
  },
  listenConfig(config) {
    const { env } = config;
    const urls = (etcdSetting(config, 'listen-client-urls') ?? '').split(',').map((text) => text.trim());
    // Prefer a non-loopback URL, because we cannot reach the container's loopback address.
    const url = urls.find((text) => !/\/\/(127\.|localhost)/.test(text)) ?? urls[0] ?? '';

    // ETCDCTL_USER is `name` or `name:password`.
    const [name, ...passwordParts] = (env.ETCDCTL_USER ?? '').split(':');
    const inlinePassword = passwordParts.length > 0 ? passwordParts.join(':') : null;
    const password = env.ETCD_ROOT_PASSWORD ?? inlinePassword ?? env.ETCDCTL_PASSWORD ?? null;
    const credentials = password === null ? noCredentials : { username: name || 'root', password };

    const tls = url.startsWith('https:');
    // A member may offer TLS on a second port, which is used if the sslmode requires TLS.
    const tlsPort = tls ? null : parseAddressPort(urls.find((text) => text.startsWith('https:')));
    return { port: parseAddressPort(url), tls, ...(tlsPort === null ? {} : { tlsPort }), credentials };
  },
  // etcd requires no client certificate or password by default. ETCD_ROOT_PASSWORD is used by the Bitnami image.
  allowsUnauthenticated: ({ argv, env }) =>
    !argv.some(isClientCertAuthFlag) && env.ETCD_CLIENT_CERT_AUTH !== 'true' && (env.ETCD_ROOT_PASSWORD ?? '') === '',
};
