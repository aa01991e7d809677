import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { findSessionBlockers } from '../../source/systems/patroni/probes/postgres-blockers.ts';
import { postgresStatusQuery } from '../../source/systems/patroni/probes/postgres-query.ts';
import { cpuMeter } from '../bench/processes.ts';
import { quantile } from '../bench/quantile.ts';
import { etcdService, foreignStackForFile, patroniFile } from '../helpers/foreign-stack.ts';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

const project = 'crowd';
const stack = foreignStackForFile(project, {
  'compose.yaml': `
services:${etcdService}
  db:
    image: paws-top/patroni
    command: [patroni, /patroni.yml]
    ports: ["127.0.0.1::5432"]
    volumes: ["./patroni.yml:/patroni.yml:ro"]
  cache:
    image: paws-top/redis
    command: redis-server --protected-mode no --enable-debug-command yes --save ""
    ports: ["127.0.0.1::6379"]
`,
  'patroni.yml': patroniFile({ restapi: ', listen: "0.0.0.0:8008"' }).replace(
    'loop_wait: 1',
    'loop_wait: 1, postgresql: { parameters: { max_connections: 530, track_activity_query_size: 1MB, password_encryption: md5 } }',
  ),
});

const portOf = async (service: string, port: number): Promise<number> =>
  Number((await stack.compose('port', service, String(port))).split(':').at(-1));

async function databaseUrl(): Promise<string> {
  await stack.waitForReport(({ verdict }) => verdict.level === 'ok', 100_000);
  return `postgres://postgres:hidden1@127.0.0.1:${await portOf('db', 5432)}/postgres`;
}

async function connect(url: string, name: string): Promise<pg.Client> {
  const client = new pg.Client({ connectionString: url, application_name: name });
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

async function cache(): Promise<Redis> {
  const redis = new Redis(await portOf('cache', 6379), '127.0.0.1');
  onTestFinished(() => redis.disconnect());
  await redis.flushall();
  return redis;
}

async function watch(...keys: readonly string[]): Promise<PtyTerminal> {
  const terminal = openTerminal({ args: ['--project', project, '--read-only'], columns: 120, rows: 40 });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/● OK|▲ DEGRADED/, 30_000);
  for (const key of ['Q', ...keys]) terminal.press(key);
  return terminal;
}

const odd = '<b>&\x1b]0;title\x07\x1b[41m';

test('each session through a published port shows the name of its local process', async () => {
  const url = await databaseUrl();
  const pids: unknown[] = [];
  for (const number of [1, 2, 3]) {
    const script = `const c = new (require('pg').Client)('${url}'); c.connect().then(() => c.query('select ${number}')).then(() => console.log())`;
    const child = spawn(process.execPath, ['-e', script], { cwd: import.meta.dirname });
    onTestFinished(() => void child.kill());
    await once(child.stdout, 'data');
    pids.push(child.pid);
    await sleep(500); // like manual starts: processes that start at the same moment cannot be distinguished
  }
  const terminal = await watch();
  for (const [index, pid] of pids.entries())
    await terminal.waitFor(new RegExp(`node \\(pid ${pid}\\) +idle +select ${index + 1}`));
  terminal.press('→');
  await terminal.waitFor(new RegExp(`node \\(pid ${pids[1]}\\) +→ db ★ +leader +1 idle +1 `));
});

test('EXPLAIN never runs the query, and a million-character query is shown as plain text with passwords redacted', async () => {
  const url = await databaseUrl();
  const client = await connect(url, 'planned');
  await client.query('drop table if exists users; create table users (id serial primary key, password text)');
  const terminal = await watch('/planned', 'Enter');
  const cases = [
    ['select * from users where id = $1', /Index Scan using users_pkey[\s\S]*id = \$1/],
    ['insert into users default values', /Insert on users/],
    ['select 1; commit; insert into users default values', /not available: .*multiple\s+commands/],
    ['analyze users', /not available: only queries/],
    [`delete from users where password = 'hush'`, /Filter: \(password = '…'/],
    [`select from users where id = 7 /* ${odd} ${'x'.repeat(1e6)} the end */`, /id = 7\)/],
  ] as const;
  for (const [sql, plan] of cases) {
    await client.query(sql, sql.includes('$1') ? [7] : []);
    await terminal.waitFor((screen) => screen.includes(sql.slice(0, 20)));
    terminal.press('e');
    await terminal.waitFor(plan);
    terminal.press('q');
  }
  await terminal.waitFor(/\[Sessions\]/);
  terminal.press('Enter');
  await terminal.waitFor(/ of \d{4,}[\s\S]*<b>&/);
  terminal.press('G');
  await terminal.waitFor(/\*\//);
  expect((await client.query('select last_value from users_id_seq')).rows).toEqual([{ last_value: '2' }]);
  expect(terminal.sent()).not.toMatch(/hush|\]0;title|\[41m/);
});

test('finds the oldest open transaction that blocks vacuum', async () => {
  const url = await databaseUrl();
  await (await connect(url, 'harmless')).query('begin');
  await (await connect(url, 'forgetful')).query('begin isolation level repeatable read; select pg_sleep(0.2)');
  const monitorClient = await connect(url, 'paws-top');
  const client = { query: async (text: string | pg.QueryConfig) => (await monitorClient.query(text)).rows };
  const [row] = await client.query(postgresStatusQuery);
  expect(row.oldest_ms).toBeGreaterThan(200);
  expect(await findSessionBlockers(client, row, 5_000)).toEqual({});
  const later = await findSessionBlockers(client, { ...row, oldest_ms: 900_000 }, 5_000);
  expect(later?.old).toMatchObject({ application: 'forgetful', state: 'idle in transaction' });
});

test('with 500 sessions, reports the client that uses them, stays under 5 % of a core and handles a key within 50 ms', async () => {
  const url = await databaseUrl();
  const root = await connect(url, 'shop');
  await root.query('create table if not exists accounts (id int)');
  await root.query('begin; select * from accounts');
  const queue = ['alter table accounts owner to postgres', ...Array.from({ length: 5 }, () => 'table accounts')];
  const waiting: Promise<unknown>[] = [];
  for (const sql of queue) waiting.push((await connect(url, 'shop')).query(sql).catch(String));
  for (let number = 7; number < 500; number += 1) {
    await (await connect(url, 'shop')).query(
      `select relname, relkind from pg_class where oid = ${number} order by relname`,
    );
  }
  await stack.waitForReport(({ verdict }) =>
    verdict.reasons.some(
      ({ code, text }) => code === 'patroni.connections-high' && /50\d of 527 .*shop has 500$/.test(text),
    ),
  );
  const terminal = await watch();
  await terminal.waitFor(/Sessions ── 50\d ── 6 blocked/, 15_000);
  const keys: number[] = [];
  const selected = (screen: string) => /session \d+/.exec(screen)?.[0];
  for (let key = 0; key < 200; key += 1) {
    const before = selected(terminal.screen());
    const pressedAt = terminal.press('j');
    keys.push((await terminal.waitFor((screen) => selected(screen) !== before)) - pressedAt);
    await sleep(70);
  }
  const used = cpuMeter([terminal.pid]);
  await sleep(30_000);
  const cpuMsPerSecond = used() / 30;
  terminal.press('Q');
  const usedWithout = cpuMeter([terminal.pid]);
  await sleep(10_000);
  const [p50, p99] = [0.5, 0.99].map((share) => Math.round(Number(quantile(keys, share))));
  process.stdout.write(
    `500 sessions: ${(cpuMsPerSecond / 10).toFixed(1)} % of a core (the overview: ${usedWithout() / 100} %); a key ${p50} ms, p99 ${p99} ms\n`,
  );
  await root.query('commit');
  await Promise.all(waiting);
  expectWithinMs(cpuMsPerSecond, 50);
  expectWithinMs(p99, 50);
}, 240_000);

test('shows the Redis slow log, rejected commands and evictions, with names escaped and passwords redacted', async () => {
  const redis = await cache();
  await redis.client('SETNAME', `<i>${'n'.repeat(1e6)}`);
  await redis.config('SET', 'slowlog-log-slower-than', 0);
  await redis.hset(`user${odd}`, 'password', 'hush');
  await redis.config('SET', 'slowlog-log-slower-than', 10_000, 'maxmemory', 1);
  await expect(redis.set('a', 1)).rejects.toThrow('OOM');
  await redis.config('SET', 'maxmemory-policy', 'allkeys-lru');
  await redis.config('SET', 'maxmemory', 0, 'min-replicas-to-write', 1);
  await expect(redis.set('a', 1)).rejects.toThrow('NOREPLICAS');
  await redis.config('SET', 'min-replicas-to-write', 0);
  const terminal = await watch('/nnn', 'Enter');
  await terminal.waitFor(/"<i>nnn/);
  terminal.press('→');
  terminal.press('→');
  await terminal.waitFor(/cache ★ .* hset user<b>& password … /);
  terminal.press('→');
  await terminal.waitFor(
    /evicted keys .*maxmemory.* 1 │\n.*OOM +maxmemory was reached.* 1 │\n.*NOREPLICAS +fewer replicas/,
  );
  expect(terminal.sent()).not.toMatch(/hush|\]0;title|\[41m/);
});

test('finds the largest of a million keys while adding less than 1 ms to Redis latency', async () => {
  const redis = await cache();
  await redis.call('debug', 'populate', 999_997);
  await redis.set(Buffer.from([0xff, 0xfe]), 'x'.repeat(9e6));
  await redis.set(`${odd}${'k'.repeat(1e6)}`, 1);
  await redis.select(3);
  await redis.rpush('jobs', ...Array.from({ length: 4_000 }, () => 'x'.repeat(1_000)));
  const container = (await stack.compose('ps', '--quiet', 'cache')).trim();
  /** Returns the mean Redis latency over 10 s, in ms. */
  const latency = async (): Promise<number> => {
    const { stdout } = await promisify(execFile)('docker', [
      'exec',
      container,
      'redis-cli',
      '--latency',
      '--raw',
      '-i',
      '10',
    ]);
    return Number(stdout.split(' ')[2]);
  };
  const scans = async () => /cmdstat_scan:calls=(\d+)/.exec(await redis.info('commandstats'))?.[1];
  const terminal = await watch();
  const idleLatency = await latency();
  const startedAt = terminal.press('←');
  const during = await latency();
  terminal.press('Space');
  const stoppedAt = await terminal.waitFor(/ of 1 000 000 scanned ── paused/);
  await sleep(1_500); // let the scan batch in progress finish
  const before = await scans();
  await sleep(1_500);
  expect(await scans()).toBe(before);
  const pausedMs = terminal.press('Space') - stoppedAt;
  const tookMs = (await terminal.waitFor(/Largest keys ── all 1 000 /, 200_000)) - startedAt - pausedMs;
  expect(terminal.screen()).toMatch(/SIZE │\n.*db0 +string +0xfffe .*\n.*db3 +list +jobs .*\n.*db0 +string +<b>&kkk/);
  process.stdout.write(
    `a million keys: ${Math.round(tookMs / 1_000)} s; latency ${idleLatency} ms before, ${during} ms meanwhile\n`,
  );
  expectWithinMs(during - idleLatency, 1);
}, 300_000);
