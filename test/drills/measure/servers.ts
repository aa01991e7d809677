/** Real servers as plain processes, with the ordinary login `app`. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { waitUntil } from '../../../source/base/wait.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';
import { startPgbouncer } from '../../helpers/proxy-servers.ts';
import type { IndependentConnection } from './harness.ts';

export const appPassword = 'hunter2-of-app';
export const postgresUrl = (port: number, host = '127.0.0.1'): string =>
  `postgres://app:${appPassword}@${host}:${port}/shop`;

export async function startShopDatabase(settings: readonly string[] = []): Promise<PostgresServer> {
  const server = await startPostgres({ settings });
  await server.query(`create role app login password '${appPassword}'`);
  await server.query('create database shop');
  await server.query('create table orders (id int); grant all on orders to public', 'shop');
  return server;
}

/** Starts PgBouncer in transaction mode. The caller stops it. */
export function startShopPooler(serverPort: number, settings: readonly string[] = []) {
  const databases = ['[databases]', `shop = host=127.0.0.1 port=${serverPort}`];
  const general = ['[pgbouncer]', 'pool_mode = transaction', 'auth_type = scram-sha-256', 'admin_users = postgres'];
  const users = `"postgres" "${postgresPassword}"\n"app" "${appPassword}"\n`;
  return startPgbouncer([...databases, ...general, ...settings].join('\n'), { 'userlist.txt': users });
}

export async function connectToShop(port: number, host = '127.0.0.1'): Promise<IndependentConnection> {
  const client = await connectPostgres({ host, port, user: 'app', password: appPassword, database: 'shop' });
  return { write: (id) => client.query(`insert into orders values (${id})`), close: () => client.end() };
}

/** Returns the ids of the test writes that a server holds. */
export async function listTestWrites(server: PostgresServer): Promise<string[]> {
  const sql = "select split_part(encode(data, 'escape'), ':', 4) as id from pg_largeobject";
  return (await server.query(sql, 'shop')).map(({ id }) => String(id));
}

function openRedis(port: number): Redis {
  const options = { lazyConnect: true, retryStrategy: null, enableReadyCheck: false, disableClientInfo: true };
  return new Redis({ host: '127.0.0.1', port, protocol: 2, ...options }).on('error', () => {}); // each call rejects too
}

export async function connectToRedis(port: number): Promise<IndependentConnection> {
  const client = openRedis(port);
  await client.connect();
  return { write: (id) => client.sadd('orders', id), close: () => client.disconnect() };
}

export type RedisServer = Awaited<ReturnType<typeof startRedis>>;

/** `lines` are added to the configuration file. The caller kills it. */
export async function startRedis(lines: readonly string[] = [], { isSentinel = false, port: wanted = 0 } = {}) {
  await ensureDebianPackages('redis-server');
  const port = wanted || (await freePort());
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-redis-'));
  const file = join(folder, 'redis.conf');
  const data = isSentinel ? [] : ['save ""', 'repl-diskless-sync-delay 0'];
  writeFileSync(file, [`port ${port}`, 'bind 127.0.0.1', `dir ${folder}`, ...data, ...lines, ''].join('\n'));
  const child = spawn('redis-server', [file, ...(isSentinel ? ['--sentinel'] : [])], { stdio: 'ignore' });
  const exited = once(child, 'exit');
  function call(name: string, ...args: readonly (string | number)[]): Promise<unknown> {
    const client = openRedis(port);
    return client.call(name, ...args).finally(() => client.disconnect());
  }
  const answers = () => call('ping').then(Boolean, () => false);
  if (!(await waitUntil(answers, { intervalMs: 20, timeoutMs: 20_000 }))) throw new Error('Redis did not start');

  return {
    port,
    call,
    signal: (signal: NodeJS.Signals): boolean => child.kill(signal),
    async kill(): Promise<void> {
      child.kill('SIGKILL');
      await exited;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
