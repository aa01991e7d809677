/** A real PostgreSQL server as a plain process on the loopback. */
import { execFile } from 'node:child_process';
import { chownSync, statSync, writeFileSync } from 'node:fs';
import { appendFile, chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { queryPostgres } from './postgres-client.ts';
import { ensureDebianPackages, freePort } from './programs.ts';

export const postgresBin = '/usr/lib/postgresql/15/bin';
export const postgresPassword = 'test-password';

/** PostgreSQL refuses to run as root. */
const runProgram = (program: string, ...args: readonly string[]) =>
  process.getuid?.() === 0
    ? promisify(execFile)('runuser', ['-u', 'postgres', '--', program, ...args], { cwd: '/' })
    : promisify(execFile)(program, args);

export type PostgresServer = Awaited<ReturnType<typeof startPostgres>>;

/** `settings` are lines of postgresql.conf. With `standbyOf`, it is a streaming standby of that server. The caller stops it. */
export async function startPostgres({
  settings = [],
  standbyOf,
  bin = postgresBin,
}: {
  readonly bin?: string;
  readonly settings?: readonly string[];
  readonly standbyOf?: { readonly port: number };
} = {}) {
  await ensureDebianPackages('postgresql-15');
  const run = (program: string, ...args: readonly string[]) => runProgram(join(bin, program), ...args);
  const folder = await mkdtemp(join(tmpdir(), 'paws-top-postgres-'));
  await chmod(folder, 0o777);
  const [data, logFile, port] = [join(folder, 'data'), join(folder, 'log'), await freePort()];
  if (standbyOf === undefined) {
    await writeFile(join(folder, 'password'), postgresPassword, { mode: 0o644 });
    const password = `--pwfile=${join(folder, 'password')}`;
    await run('initdb', '-D', data, '-U', 'postgres', '-A', 'scram-sha-256', '-E', 'UTF8', '--no-sync', password);
  } else {
    const source = `host=127.0.0.1 port=${standbyOf.port} user=postgres password=${postgresPassword}`;
    await run('pg_basebackup', '-D', data, '-d', source, '-R', '--checkpoint=fast', '--no-sync');
  }
  const base = [`port=${port}`, "listen_addresses='127.0.0.1'", `unix_socket_directories='${folder}'`, 'fsync=off'];
  await appendFile(join(data, 'postgresql.conf'), `${[...base, ...settings].join('\n')}\n`);
  const control = (...args: readonly string[]) => run('pg_ctl', '-D', data, '-l', logFile, '-w', ...args);
  await control('start');

  return {
    port,
    folder,
    control,
    log: (): Promise<string> => readFile(logFile, 'utf8'),
    /** Runs SQL on a new connection and returns the rows of its last statement. */
    query: (sql: string, database = 'postgres'): Promise<Record<string, unknown>[]> =>
      queryPostgres({ port, user: 'postgres', password: postgresPassword, database }, sql),
    async stop(): Promise<void> {
      // A test may have stopped it already.
      await control('stop', '-m', 'immediate').catch(() => {});
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** Puts the files of `certificatesFor` into the data directory, the certificate and its key under their default names. */
export function installCertificates({ folder }: PostgresServer, files: Readonly<Record<string, string>>): void {
  const data = join(folder, 'data');
  const { uid, gid } = statSync(data);
  for (const [from, to] of Object.entries({ 'node.pem': 'server.crt', 'node.key': 'server.key', 'ca.pem': 'ca.pem' })) {
    writeFileSync(join(data, to), files[from] ?? '', { mode: 0o600 });
    chownSync(join(data, to), uid, gid);
  }
}
