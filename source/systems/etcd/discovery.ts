import { optionValue } from '../find/command.ts';
import {
  absolutePathOrEmpty,
  type MemberConfig,
  parseYamlConfig,
  readFirstExisting,
  stringAtPath,
} from '../find/config.ts';
import { type DiscoveryRules, noCredentials } from '../find/discovery-types.ts';
import { portOf } from '../find/ports.ts';

const isClientCertAuthFlag = (arg: string): boolean => /^--?client-cert-auth(=true)?$/.test(arg);

const tlsSetting = ({ args, env, file }: MemberConfig, name: string): string | null =>
  optionValue(args, name) ??
  env[`ETCD_${name.toUpperCase().replaceAll('-', '_')}`] ??
  stringAtPath(file, 'client-transport-security', name);

export const etcdDiscovery: DiscoveryRules = {
  matchesCommand: ({ program }) => program === 'etcd',
  imageKeywords: ['etcd'],
  matchesClues: ({ env }) => env.ETCD_NAME !== undefined && env.ETCD_INITIAL_CLUSTER !== undefined,
  ports: [2379, 2380],

  readsEnvironment: true,
  readConfigFile: async ({ args, env }, read) =>
    parseYamlConfig(
      await readFirstExisting(absolutePathOrEmpty(optionValue(args, 'config-file') ?? env.ETCD_CONFIG_FILE), read),
    ),
  names({ args, env, file }) {
    const advertised =
      optionValue(args, 'advertise-client-urls') ??
      env.ETCD_ADVERTISE_CLIENT_URLS ??
      stringAtPath(file, 'advertise-client-urls') ??
      '';
    const name = optionValue(args, 'name') ?? env.ETCD_NAME ?? stringAtPath(file, 'name');
    return [name, ...advertised.split(',').map((url) => URL.parse(url.trim())?.hostname ?? null)];
  },
  port: 2379,
  certificates(config) {
    const { args } = config;
    const at = (name: string) => tlsSetting(config, name);
    // A trusted CA file alone makes etcd require client certificates (client/pkg/transport/listener.go, ServerConfig).
    const requiresClientCert =
      at('trusted-ca-file') !== null ||
      args.some(isClientCertAuthFlag) ||
      at('client-cert-auth')?.toLowerCase() === 'true';
    return { own: requiresClientCert ? { cert: at('cert-file'), key: at('key-file') } : null, postgres: null };
  },
  async serverFiles(config) {
    const cert = tlsSetting(config, 'cert-file');
    const clientCa = tlsSetting(config, 'trusted-ca-file') ?? config.env.ETCDCTL_CACERT ?? null;
    return { own: cert === null ? null : { cert, clientCa } };
  },
  listenConfig({ args, env, file }) {
    const listen =
      optionValue(args, 'listen-client-urls') ??
      env.ETCD_LISTEN_CLIENT_URLS ??
      stringAtPath(file, 'listen-client-urls');
    const urls = (listen ?? '').split(',').map((text) => text.trim());
    // Prefer a non-loopback URL, because we cannot reach the container's loopback address.
    const url = urls.find((text) => !/\/\/(127\.|localhost)/.test(text)) ?? urls[0] ?? '';
    const [name, ...rest] = (env.ETCDCTL_USER ?? '').split(':');
    const joined = rest.length > 0 ? rest.join(':') : null;
    const password = env.ETCD_ROOT_PASSWORD ?? joined ?? env.ETCDCTL_PASSWORD ?? null;
    const credentials = password === null ? noCredentials : { username: name || 'root', password };
    const tls = url.startsWith('https:');
    const tlsPort = tls ? null : portOf(urls.find((text) => text.startsWith('https:')));
    return { port: portOf(url), tls, ...(tlsPort === null ? {} : { tlsPort }), credentials };
  },
  // etcd requires no client certificate or password by default. ETCD_ROOT_PASSWORD is used by the Bitnami image.
  allowsUnauthenticated: ({ argv, env }) =>
    !argv.some(isClientCertAuthFlag) && env.ETCD_CLIENT_CERT_AUTH !== 'true' && (env.ETCD_ROOT_PASSWORD ?? '') === '',
};
