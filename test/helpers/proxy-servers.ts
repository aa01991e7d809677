/** Real HAProxy and PgBouncer as plain processes on the loopback. */
import { spawn } from 'node:child_process';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type pg from 'pg';
import { pollUntil } from '../../source/base/wait.ts';
import { connectPostgres } from './postgres-client.ts';
import { postgresPassword } from './postgres-server.ts';
import { ensureDebianPackages, freePort } from './programs.ts';
import { killProcess } from './stop-process.ts';

/** File contents by name. `@/` is replaced with the folder that holds the files. */
type Files = Readonly<Record<string, string>>;
type Env = Readonly<Record<string, string>>;

const isListening = (port: number): Promise<true | null> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1').on('error', () => resolve(null));
    socket.on('connect', () => {
      socket.destroy();
      resolve(true);
    });
  });

/** PAWS_TEST_HAPROXY and PAWS_TEST_PGBOUNCER select a build of the program other than Debian's. */
async function startProgram(
  name: string,
  files: Files,
  args: readonly string[],
  port: number,
  env: Env = {},
  command: readonly string[] = [],
) {
  await ensureDebianPackages(name);
  const folder = await mkdtemp(join(tmpdir(), `paws-top-${name}-`));
  await chmod(folder, 0o755);
  const inFolder = (text: string): string => text.replaceAll('@/', `${folder}/`);
  for (const [file, text] of Object.entries(files)) await writeFile(join(folder, file), inFolder(text));
  // PgBouncer refuses to run as root.
  const user = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : {};
  const [program = process.env[`PAWS_TEST_${name.toUpperCase()}`] ?? `/usr/sbin/${name}`, ...leading] = command;
  const child = spawn(program, [...leading, ...args.map(inFolder)], { env, cwd: folder, ...user });
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
  const isReady = () => {
    if (child.exitCode !== null) throw new Error(`${name} exited:\n${log}`);
    return isListening(port);
  };
  await pollUntil(isReady, { intervalMs: 20, timeoutMs: 20_000, what: `${name} is listening` });
  return {
    port,
    folder,
    args: args.map(inFolder),
    log: (): string => log,
    signal: (signal: NodeJS.Signals): boolean => child.kill(signal),
    async stop(): Promise<void> {
      await killProcess(child);
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** Starts HAProxy with all files as its configuration. Resolves when it listens on `port`. The caller stops it. */
export const startHaproxy = (files: Files, port: number, env: Env = {}) =>
  startProgram('haproxy', files, ['-db', ...Object.keys(files).flatMap((file) => ['-f', `@/${file}`])], port, env);

/**
 * `ini` is pgbouncer.ini and must end inside [pgbouncer], where the address and auth_file are added. The only user is `postgres`
 * unless `files` has a userlist.txt. `command` runs another build. The caller stops it.
 */
export async function startPgbouncer(ini: string, files: Files = {}, command: readonly string[] = []) {
  const port = await freePort();
  const local = `listen_addr = 127.0.0.1\nlisten_port = ${port}\nunix_socket_dir =\nauth_file = @/userlist.txt\n`;
  const all = { 'pgbouncer.ini': `${ini}\n${local}`, 'userlist.txt': `"postgres" "${postgresPassword}"\n`, ...files };
  const server = await startProgram('pgbouncer', all, ['@/pgbouncer.ini'], port, {}, command);
  return {
    ...server,
    /** Runs one console command on a new connection. */
    async admin(command: string): Promise<Record<string, unknown>[]> {
      const client = await connectTo(port, 'pgbouncer');
      return (await client.query(command).finally(() => client.end())).rows;
    },
  };
}

/** Connects as `postgres`. The caller closes the client. */
export function connectTo(port: number, database: string): Promise<pg.Client> {
  return connectPostgres({ port, user: 'postgres', password: postgresPassword, database });
}
