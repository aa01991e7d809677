/** libpq's sources of connection settings (PostgreSQL manual, "Environment Variables" and the two sections after it). */

import { existsSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { parseSslMode } from '../../base/ssl-modes.ts';
import { warnOnce } from '../../base/warnings.ts';
import type { ConfiguredConnectionSettings } from '../../config/project-file.ts';
import { parseServers, type StartAddress } from '../../config/start-address.ts';
import { readText } from '../../config/text-file.ts';
import type { Credentials } from '../../model/access.ts';
import { definedIn } from '../kit/fields.ts';
import type { ServerAddress } from './types.ts';

type Env = Readonly<Record<string, string | undefined>>;
/** By libpq's keywords, such as `dbname`. */
export type LibpqSettings = Readonly<Record<string, string | undefined>>;

const variables = {
  ...{ host: 'PGHOST', port: 'PGPORT', user: 'PGUSER', password: 'PGPASSWORD' },
  ...{ dbname: 'PGDATABASE', passfile: 'PGPASSFILE' },
};

const inHome = (env: Env, name: string): string => join(env.HOME || homedir(), name);

/** Completes `given` from the service that it or PGSERVICE names, and then from the variables. @throws StackError `usage` */
export async function resolveLibpqSettings(given: LibpqSettings, env: Env): Promise<LibpqSettings> {
  const service = given.service || env.PGSERVICE;
  const inEnv = Object.entries(variables).map(([keyword, name]) => [keyword, env[name]]);
  const all = [...inEnv, ...(service ? await readService(service, env) : []), ...Object.entries(given)];
  return { passfile: inHome(env, '.pgpass'), ...Object.fromEntries(all.filter(([, value]) => value)) };
}

/** The folder of the system-wide file is compiled into libpq; the default here is Debian's. */
async function readService(service: string, env: Env): Promise<readonly (readonly string[])[]> {
  const system = join(env.PGSYSCONFDIR || '/etc/postgresql-common', 'pg_service.conf');
  const paths = [env.PGSERVICEFILE || inHome(env, '.pg_service.conf'), system];
  for (const path of paths.filter((each) => existsSync(each))) {
    const lines = (await readText(path)).split(/\r\n?|\n/).map((line) => line.trim());
    const start = lines.findIndex((line) => line.startsWith(`[${service}]`));
    if (start === -1) continue;
    const end = lines.findIndex((line, index) => index > start && line.startsWith('['));
    const settings = lines.slice(start + 1, end === -1 ? undefined : end).filter((line) => /^[^#]/.test(line));
    // libpq rejects such a line too. It is not quoted, because it may hold a password.
    if (settings.some((line) => !/^\w+=/.test(line)))
      throw new StackError(
        'usage.invalid-service',
        sanitizeLine(`${path}: a line of [${service}] is not KEYWORD=VALUE`),
      );
    return settings.map((line) => line.split(/=(.*)/s, 2));
  }
  const message = `the service "${service}" is defined neither in ${paths.join(' nor in ')}`;
  throw new StackError('usage.invalid-service', sanitizeLine(message));
}

export type PasswordLookup = (host: string, port: number, database: string, user: string) => string | undefined;

const field = String.raw`((?:\\.|[^:\\])*)`;
const entryPattern = new RegExp(`^(?!#)${Array(5).fill(field).join(':')}`);

/** Reads a password file. Like libpq, ignores one that others may read. @throws StackError `usage` */
export async function readPasswordFile(path: string | undefined): Promise<PasswordLookup> {
  const file = path !== undefined && existsSync(path) ? statSync(path) : null;
  const isPrivate = file?.isFile() && ((file.mode & 0o077) === 0 || process.platform === 'win32');
  if (file !== null && !isPrivate) warnOnce(sanitizeLine(`${path} is ignored: it must be a file with the mode 0600`));
  const lines = path !== undefined && isPrivate ? (await readText(path)).split(/\r\n?|\n/) : [];
  const entries = lines.flatMap((line) => [entryPattern.exec(line)?.slice(1) ?? []]).filter(({ length }) => length > 0);
  const plain = (text = ''): string => text.replace(/\\(.)/g, '$1');
  return (...wanted) => {
    const matches = (entry: readonly string[]) =>
      wanted.every((value, index) => entry[index] === '*' || plain(entry[index]) === String(value));
    return plain(entries.find(matches)?.[4]) || undefined;
  };
}

/** Returns the servers that a `postgres://` address names (none for another scheme), and the logins for their cluster. */
export async function resolveStartLogins(address: StartAddress, env: Env) {
  const isPostgres = address.scheme.startsWith('postgres');
  const given = definedIn({ user: address.user, password: address.password, dbname: address.path });
  // A service names a server of its own, so its password is not meant for the members behind another address.
  const libpq = await (isPostgres
    ? resolveLibpqSettings({ ...given, ...address.query }, env)
    : resolveLibpqSettings({}, { ...env, PGSERVICE: undefined }));
  const servers = isPostgres ? serversOf(address, libpq) : [];
  const passwordIn = await readPasswordFile(libpq.passfile);
  const database = libpq.dbname ?? 'postgres';

  /** All members share their roles, so a password for the first address is valid for each. */
  function loginTo(server: ServerAddress, superuser?: Credentials): ConfiguredConnectionSettings {
    const { username, password: configured } = superuser ?? {};
    const user = libpq.user ?? username ?? 'postgres';
    const inFile = [server, ...servers].map(({ host, port }) => passwordIn(host, port, database, user)).find(Boolean);
    const typed = isPostgres ? address.password : null;
    const password = typed ?? (user === username ? configured : null) ?? libpq.password ?? inFile;
    const sslmode = libpq.sslmode && parseSslMode(libpq.sslmode, 'sslmode');
    return definedIn({ user, password, database, sslmode: sslmode || undefined, sslrootcert: libpq.sslrootcert });
  }
  return { servers, loginTo };
}

function serversOf({ servers }: StartAddress, { host = '', port = '' }: LibpqSettings): readonly ServerAddress[] {
  const named = host.split(',').map((each) => (each.includes(':') ? `[${each}]` : each));
  const ports = port.split(',').map(Number);
  return (servers.length > 0 ? servers : parseServers(named.join())).map((server, index) => ({
    host: server.host,
    port: server.port ?? ((ports[index] ?? ports[0]) || 5_432),
  }));
}
