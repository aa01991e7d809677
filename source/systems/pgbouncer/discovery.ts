/** Recognises a PgBouncer container, and finds the port, the certificates and a login for its admin console. */
import { keepIfAbsolutePath, stringAtPath } from '../find/config.ts';
import { type DiscoveryRules, noCredentials } from '../find/discovery-types.ts';
import { parsePlainPort } from '../find/ports.ts';
import { findPlaintextLogins } from './logins.ts';

export const pgbouncerDiscovery: DiscoveryRules = {
  matchesCommand: ({ program }) => program === 'pgbouncer',
  imageKeywords: ['pgbouncer'],
  ports: [6432],

  async readConfigFile({ args }, read) {
    const givenPaths = args.filter((arg) => arg.endsWith('.ini')).flatMap(keepIfAbsolutePath);
    const { loadPgbouncerConfig } = await import('./configuration.ts');
    return loadPgbouncerConfig(givenPaths.length > 0 ? givenPaths : defaultConfigPaths, read);
  },
  names: () => [],
  port: 6432,
  speaksPostgres: true,
  async serverFiles({ file }) {
    const readTlsSetting = (name: string) => stringAtPath(file, `client_tls_${name}`);
    const mode = readTlsSetting('sslmode') ?? 'disable';
    if (mode === 'disable') return { own: null };
    return { own: { cert: readTlsSetting('cert_file'), clientCa: readTlsSetting('ca_file') } };
  },
  listenConfig({ env, file }) {
    if (file?.isConsoleClosed) return null; // auth_file has no user of the console, so no login can work

    const logins = findPlaintextLogins({ env, file });
    const userLists = [file?.admin_users ?? env.ADMIN_USERS, file?.stats_users ?? env.STATS_USERS];
    const consoleUsers = userLists.flatMap((names) => String(names ?? '').split(',')).map((name) => name.trim());
    // Prefer admin users, because they have more privileges.
    const [login] = consoleUsers.flatMap((name) => logins.filter(({ username }) => username === name));

    return {
      port: parsePlainPort(String(file?.listen_port ?? env.LISTEN_PORT ?? env.PGBOUNCER_PORT ?? '')),
      tls: false,
      credentials: login ?? { ...noCredentials, username: consoleUsers.find(Boolean) ?? null },
    };
  },
};

const defaultConfigPaths = [
  '/etc/pgbouncer/pgbouncer.ini',
  '/opt/bitnami/pgbouncer/conf/pgbouncer.ini',
  '/bitnami/pgbouncer/conf/pgbouncer.ini',
];
