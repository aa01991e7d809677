import { type MemberConfig, stringAtPath, stringsAtPath } from '../find/config.ts';
import { type DiscoveryRules, noCredentials } from '../find/discovery-types.ts';
import { parseAddressPort, parsePlainPort } from '../find/ports.ts';

/** Discovers Patroni, including in Spilo images, whose variable names come from configure_spilo.py. */
export const patroniDiscovery: DiscoveryRules = {
  matchesCommand: ({ program, path }) => program === 'patroni' || path === 'patroni.__main__',
  imageKeywords: ['patroni', 'spilo'],
  matchesClues: ({ argv, env }) =>
    (env.SCOPE !== undefined && argv.includes('/launch.sh')) ||
    env.PATRONI_NAME !== undefined ||
    (env.PATRONI_SCOPE !== undefined && argv.some((arg) => arg.toLowerCase().includes('patroni'))),
  ports: [8008, 5432],

  readsEnvironment: true,
  readConfigFile: async (given, read) => (await import('./discovery-files.ts')).readPatroniConfig(given, read),
  names: ({ env, file }) => [
    env.PATRONI_NAME ?? stringAtPath(file, 'name'),
    hostOf(env.PATRONI_RESTAPI_CONNECT_ADDRESS ?? stringAtPath(file, 'restapi', 'connect_address')),
    hostOf(env.PATRONI_POSTGRESQL_CONNECT_ADDRESS ?? stringAtPath(file, 'postgresql', 'connect_address')),
  ],
  cluster({ env, file }) {
    const scope = env.PATRONI_SCOPE ?? stringAtPath(file, 'scope') ?? env.SCOPE ?? null;
    const group = env.PATRONI_CITUS_GROUP ?? stringAtPath(file, 'citus', 'group');
    const inEnv = [env.PATRONI_ETCD3_HOSTS, env.PATRONI_ETCD3_HOST, env.PATRONI_ETCD_HOSTS, env.PATRONI_ETCD_HOST];
    const inFile = ['etcd3', 'etcd'].flatMap((kind) =>
      ['hosts', 'host', 'url'].flatMap((key) => stringsAtPath(file, kind, key)),
    );
    return {
      name: scope === null || group === null ? scope : `${scope}/${group}`,
      storeAddresses: [...inEnv, env.ETCD3_HOSTS, ...inFile]
        .flatMap((hosts) => hosts?.replace(/['"[\]]/g, '').split(/[,\s]+/) ?? [])
        .filter(Boolean),
    };
  },
  port: 8008,
  certificates({ env, file }) {
    const at = (section: string, name: string) =>
      env[`PATRONI_${section}_${name}`.toUpperCase()] ?? stringAtPath(file, section, name);
    const requiresClientCert = !['none', null].includes(at('restapi', 'verify_client'));
    // Like Patroni's own client, use the `ctl` certificate if set, or else the server's (patroni/request.py).
    const section = at('ctl', 'certfile') === null ? 'restapi' : 'ctl';
    const superuser = (name: string) =>
      env[`PATRONI_SUPERUSER_${name}`.toUpperCase()] ??
      stringAtPath(file, 'postgresql', 'authentication', 'superuser', name);
    const server = (name: string) =>
      stringAtPath(file, 'postgresql', 'parameters', name) ??
      stringAtPath(file, 'bootstrap', 'dcs', 'postgresql', 'parameters', name);
    return {
      own: requiresClientCert ? { cert: at(section, 'certfile'), key: at(section, 'keyfile') } : null,
      postgres:
        superuser('sslcert') !== null
          ? { cert: superuser('sslcert'), key: superuser('sslkey') }
          : server('ssl_ca_file') === null
            ? null
            : { cert: server('ssl_cert_file'), key: server('ssl_key_file') },
    };
  },
  serverFiles: async (config, read) => (await import('./discovery-files.ts')).findPatroniTlsFiles(config, read),
  listenConfig({ env, file }) {
    const configured = (key: string) => stringAtPath(file, 'restapi', 'authentication', key);
    const password = env.PATRONI_RESTAPI_PASSWORD ?? configured('password') ?? env.RESTAPI_PASSWORD;
    const username = env.PATRONI_RESTAPI_USERNAME ?? configured('username') ?? env.RESTAPI_USERNAME;
    return {
      port:
        parseAddressPort(env.PATRONI_RESTAPI_LISTEN ?? stringAtPath(file, 'restapi', 'listen')) ??
        parsePlainPort(env.APIPORT),
      tls: Boolean(env.PATRONI_RESTAPI_CERTFILE ?? stringAtPath(file, 'restapi', 'certfile')),
      credentials: password === undefined || username === undefined ? noCredentials : { username, password },
    };
  },
  async members(access) {
    const { readMemberKeys } = await import('./dcs/etcd/member-keys.ts');
    return (await readMemberKeys(access)).map(({ scope, group, name, api, postgres }) => ({
      name: [scope, group, name].join('/'),
      address: api.host,
      env: {
        PATRONI_NAME: name,
        PATRONI_SCOPE: scope,
        ...(group === null ? {} : { PATRONI_CITUS_GROUP: group }),
        PATRONI_RESTAPI_LISTEN: `:${api.port || 80}`,
        ...(api.protocol === 'https:' ? { PATRONI_RESTAPI_CERTFILE: 'somewhere' } : {}),
        ...(postgres?.port ? { PATRONI_POSTGRESQL_LISTEN: `:${postgres.port}` } : {}),
      },
    }));
  },
  postgres: (config) => ({
    port: postgresPort(config),
    tls: false, // TLS is negotiated within the Postgres protocol
    credentials: superuser(config),
    database: 'postgres',
  }),
};

function postgresPort({ env, file }: MemberConfig): number {
  const listen = env.PATRONI_POSTGRESQL_LISTEN ?? stringAtPath(file, 'postgresql', 'listen');
  return parseAddressPort(listen) ?? parsePlainPort(env.PGPORT) ?? 5432;
}

function superuser({ env, file }: MemberConfig) {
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

function hostOf(address: string | null): string | null {
  return address?.replace(/:\d+$/, '').replace(/^\[|\]$/g, '') ?? null;
}
