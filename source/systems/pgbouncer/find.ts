import { absolute, textAt } from '../find/config.ts';
import { type Finding, nobody } from '../find/finding.ts';
import { wholeNumber } from '../find/ports.ts';
import { loginsOf } from './logins.ts';

export const pgbouncerFinding: Finding = {
  runs: ({ program }) => program === 'pgbouncer',
  words: ['pgbouncer'],
  ports: [6432],

  async file({ args }, read) {
    const named = args.filter((word) => word.endsWith('.ini')).flatMap(absolute);
    return (await import('./configuration.ts')).loadConfiguration(named.length > 0 ? named : usual, read);
  },
  names: () => [],
  port: 6432,
  speaksPostgres: true,
  async serverFiles({ file }) {
    const at = (name: string) => textAt(file, `client_tls_${name}`);
    return {
      own: (at('sslmode') ?? 'disable') === 'disable' ? null : { cert: at('cert_file'), clientCa: at('ca_file') },
    };
  },
  door({ env, file }) {
    const logins = loginsOf({ env, file });
    const listed = [file?.admin_users ?? env.ADMIN_USERS, file?.stats_users ?? env.STATS_USERS];
    const named = listed.flatMap((names) => String(names ?? '').split(',')).map((name) => name.trim());
    // Prefer admin users, because they have more privileges.
    const [login] = named.flatMap((name) => logins.filter(({ username }) => username === name));
    return {
      port: wholeNumber(String(file?.listen_port ?? env.LISTEN_PORT ?? env.PGBOUNCER_PORT ?? '')),
      tls: false,
      credentials: login ?? { ...nobody, username: named.find(Boolean) ?? null },
    };
  },
};

const usual = [
  '/etc/pgbouncer/pgbouncer.ini',
  '/opt/bitnami/pgbouncer/conf/pgbouncer.ini',
  '/bitnami/pgbouncer/conf/pgbouncer.ini',
];
