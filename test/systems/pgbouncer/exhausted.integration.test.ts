/** Full pools and a full server, seen through the built CLI. They fill up together, so the file waits for the threshold once. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type pg from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Level } from '../../../source/base/levels.ts';
import { readPgbouncerStatus } from '../../../source/systems/pgbouncer/console.ts';
import { openPostgresClient } from '../../../source/systems/postgres/client.ts';
import { runCli } from '../../helpers/cli.ts';
import { connectPostgres } from '../../helpers/postgres-client.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../../helpers/postgres-server.ts';
import { connectTo, startPgbouncer } from '../../helpers/proxy-servers.ts';
import { accessTo } from '../fake-server.ts';

type Verdict = { level: Level; reasons: { code: string; level: Level; text: string; mend?: string }[] };

const credentials = { username: 'postgres', password: postgresPassword };
const poll = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 50_000, interval: 1_000 });
let server: PostgresServer;
let pooler: Awaited<ReturnType<typeof startPgbouncer>>;

function connect(port: number, database: string, application: string): Promise<pg.Client> {
  const login = { user: 'postgres', password: postgresPassword, application_name: application };
  return connectPostgres({ port, database, ...login });
}

/** Takes all connections of a pool with a statement that need not return. */
async function fillPool(database: string, size: number, sql: string): Promise<void> {
  const connected = await Promise.all(Array.from({ length: size }, () => connect(pooler.port, database, 'worker')));
  for (const client of connected) client.query(sql).catch(() => {});
}

beforeAll(async () => {
  // 17 connections for ordinary roles, of which the pools take 14.
  server = await startPostgres({ settings: ['max_connections = 30', 'superuser_reserved_connections = 13'] });
  await server.query('create table orders (id int)');
  const entry = (name: string, size: number) =>
    `${name} = host=127.0.0.1 port=${server.port} dbname=postgres pool_size=${size}`;
  const databases = [entry('shop', 10), entry('locked', 2), entry('jobs', 2)].join('\n');
  pooler = await startPgbouncer(
    `[databases]\n${databases}\n[pgbouncer]\nauth_type = md5\nadmin_users = postgres\npool_mode = transaction\nquery_wait_timeout = 0`,
  );
  const login = { user: 'postgres', password: postgresPassword };
  const members = {
    postgres: { members: { db: `127.0.0.1:${server.port}` }, ...login },
    pgbouncer: { members: { pooler: `127.0.0.1:${pooler.port}` }, ...login },
  };
  await writeFile(join(server.folder, 'stack.yaml'), JSON.stringify(members));

  await (await connect(server.port, 'postgres', 'migration')).query('begin; lock orders');
  await (await connect(server.port, 'postgres', 'scheduler')).query('select pg_advisory_lock(1)');
  await fillPool('shop', 10, 'begin; select 1');
  await fillPool('locked', 2, 'table orders');
  await fillPool('jobs', 2, 'select pg_advisory_xact_lock(1)');
});
afterAll(async () => {
  await pooler?.stop();
  await server?.stop();
});

async function paws(...args: string[]) {
  const env = { XDG_STATE_HOME: join(server.folder, 'state') };
  const { stdout, stderr, code } = await runCli([...args, '--json', '--config', join(server.folder, 'stack.yaml')], {
    env,
  });
  expect(stdout, stderr).not.toBe('');
  return { code, json: JSON.parse(stdout) };
}

const readVerdict = async (): Promise<Verdict> => (await paws('status')).json.verdict;
const readPools = async () =>
  (await readPgbouncerStatus(accessTo(pooler.port, 'pgbouncer', { credentials, postgres: null }))).pools;
const finding = (code: string, level: Level, text: RegExp, fix?: RegExp) =>
  expect.objectContaining({
    code,
    level,
    text: expect.stringMatching(text),
    ...(fix && { mend: expect.stringMatching(fix) }),
  });

test('each full pool, and the full server, is traced to what holds its connections', async () => {
  await poll(async () =>
    (await readPools()).flatMap(({ holders = [] }) => holders.filter(({ quietMs }) => quietMs > 8_000)),
  ).toHaveLength(14);
  await poll(async () => (await readVerdict()).reasons).toEqual(
    expect.arrayContaining([
      finding('pgbouncer.pool-exhausted', 'down', /shop .*all 10 .* worker, idle in transaction for \d/, /rolls back/),
      finding('pgbouncer.pool-exhausted', 'down', /locked .*all 2 .* worker, waiting .* migration/, /backend\(\d+\)$/),
      finding('pgbouncer.pool-exhausted', 'ok', /jobs .*scheduler/),
      expect.objectContaining({
        code: expect.stringMatching(/^postgres.connections-/),
        text: expect.stringMatching(/10 are held by worker, idle in transaction/),
      }),
    ]),
  );
});

test('a probe that has given up is not a waiting client, while an application is', async () => {
  const endpoint = { via: 'published', host: '127.0.0.1', port: pooler.port } as const;
  const probe = openPostgresClient(endpoint, { credentials, database: 'shop', pooled: true });
  const readShop = async () => (await readPools()).find(({ database }) => database === 'shop');
  probe.query('select 1').catch(() => {});
  await poll(readShop).toMatchObject({ probeWaitedMs: expect.any(Number) });
  probe.close();
  expect(await readShop()).toMatchObject({ clients: 10, waiting: 0, waitedMs: 0 });

  (await connectTo(pooler.port, 'shop')).query('select 1').catch(() => {});
  await poll(readShop).toMatchObject({ clients: 11, waiting: 1 });
});

test('status --wait and the doctor agree, and the fixes clear the verdict', async () => {
  await poll(async () => (await paws('status', '--wait', '--timeout', '5')).code).toBe(2);
  await poll(async () => (await paws('doctor')).json.findings).toContainEqual(
    expect.objectContaining({ text: expect.stringContaining('all 10'), mend: expect.stringContaining('terminate') }),
  );

  async function followAdvice(): Promise<Level> {
    const { level, reasons } = await readVerdict();
    const statements = reasons.map(({ mend = '' }) => /select pg_terminate_backend.*/.exec(mend)?.[0]);
    for (const sql of statements) if (sql !== undefined) await server.query(sql);
    return level;
  }
  await poll(followAdvice).toBe('ok');
});
