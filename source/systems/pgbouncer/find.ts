import { absolute, firstOf, textAt } from '../find/config.ts';
import { type Finding, nobody } from '../find/finding.ts';
import { wholeNumber } from '../find/ports.ts';
import { parseIni, parseUsers } from './configuration.ts';

export const pgbouncerFinding: Finding = {
  runs: ({ program }) => program === 'pgbouncer',
  words: ['pgbouncer'],
  ports: [6432],

  async file({ args }, read) {
    const named = args.filter((word) => word.endsWith('.ini')).flatMap(absolute);
    const text = await firstOf(named.length > 0 ? named : usual, read);
    if (text === null) return null;
    const settings = parseIni(text);
    const users = await firstOf(absolute(settings.auth_file), read);
    return { ...settings, users: users === null ? {} : parseUsers(users) };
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
    const users = (file?.users ?? {}) as Readonly<Record<string, string>>;
    const listed = [file?.admin_users ?? env.ADMIN_USERS, file?.stats_users ?? env.STATS_USERS];
    const named = listed.flatMap((names) => String(names ?? '').split(',')).map((name) => name.trim());
    // Who may do more comes first; a password that is stored as a hash opens nothing.
    const username = named.find((name) => /^(?!md5|SCRAM)/.test(users[name] ?? 'SCRAM')) ?? null;
    const password = username === null ? null : (users[username] ?? null);
    return {
      port: wholeNumber(String(file?.listen_port ?? env.LISTEN_PORT ?? env.PGBOUNCER_PORT ?? '')),
      tls: false,
      credentials: password === null ? { ...nobody, username: named.find(Boolean) ?? null } : { username, password },
    };
  },
};

const usual = [
  '/etc/pgbouncer/pgbouncer.ini',
  '/opt/bitnami/pgbouncer/conf/pgbouncer.ini',
  '/bitnami/pgbouncer/conf/pgbouncer.ini',
];
