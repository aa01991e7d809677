// @module-tag slow
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import type pg from 'pg';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { findSessionBlockers } from '../../source/systems/postgres/probes/blockers.ts';
import { joinSections } from '../../source/systems/postgres/probes/sections.ts';
import { statusSections } from '../../source/systems/postgres/probes/status-query.ts';
import { foreignStackForFile } from '../helpers/foreign-stack.ts';
import { connectPostgres } from '../helpers/postgres-client.ts';
import { openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { eventually } from '../helpers/stack.ts';
import { findServers, largestKeyRows, oddText, openSessions, sessionStackFiles, writeKeys } from './stack.ts';

const project = 'foreign-sessions';
/** Defines an idle container, in which a test starts clients. */
const clientService = (name: string, image: string): string => `
  ${name}:
    image: paws-top/${image}
    environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: hidden1, PGAPPNAME: ${name} }
    command: sleep infinity`;
const clientServices = [
  ...['forgetful', 'migration', 'readers'].map((name) => clientService(name, 'patroni')),
  clientService('worker', 'redis'),
];
const stack = foreignStackForFile(project, sessionStackFiles(60, clientServices.join('')));

let servers: Awaited<ReturnType<typeof findServers>>;
beforeAll(async () => {
  await stack.waitForReport(({ verdict, patroni }) => verdict.level === 'ok' && patroni?.writable === true, 100_000);
  servers = await findServers(stack.compose);
});

async function connect(name: string): Promise<pg.Client> {
  const client = await connectPostgres({ connectionString: servers.databaseUrl, application_name: name });
  onTestFinished(() => client.end());
  return client;
}

async function cache(): Promise<Redis> {
  const redis = new Redis(servers.redisPort, '127.0.0.1');
  onTestFinished(() => redis.disconnect());
  await redis.flushall();
  return redis;
}

/** Opens the sessions screen and presses the keys. */
async function watch(...keys: readonly string[]): Promise<PtyTerminal> {
  const terminal = openTerminal({ args: ['--project', project], columns: 120, rows: 40 });
  onTestFinished(() => terminal.close());
  await terminal.waitFor(/● OK|▲ DEGRADED/, 30_000);
  for (const key of ['Q', ...keys]) terminal.press(key);
  return { ...terminal, waitFor: (condition, timeoutMs = 30_000) => terminal.waitFor(condition, timeoutMs) };
}

test('each session through a published port shows the name of its local process', async () => {
  const pids: unknown[] = [];
  for (const number of [1, 2, 3]) {
    const script = `const c = new (require('pg').Client)('${servers.databaseUrl}'); c.connect().then(() => c.query('select ${number}')).then(() => console.log())`;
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
  const client = await connect('planned');
  await client.query('drop table if exists users; create table users (id serial primary key, password text)');
  const terminal = await watch('/planned', 'Enter');
  const cases = [
    ['select * from users where id = $1', /Index Scan using users_pkey[\s\S]*id = \$1/],
    ['insert into users default values', /Insert on users/],
    ['select 1; commit; insert into users default values', /not available: .*multiple\s+commands/],
    ['analyze users', /not available: only queries/],
    [`delete from users where password = 'hush'`, /Filter: \(password = '…'/],
    [`select from users where id = 7 /* ${oddText} ${'x'.repeat(1e6)} the end */`, /id = 7\)/],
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
  await (await connect('harmless')).query('begin');
  await (await connect('forgetful')).query('begin isolation level repeatable read; select pg_sleep(0.2)');
  const monitorClient = await connect('paws-top');
  const readRow = async (_: string, sql: string) => (await monitorClient.query(sql)).rows[0];
  const row = await readRow('status', joinSections(statusSections));
  expect(row.oldest_ms).toBeGreaterThan(200);
  expect(await findSessionBlockers(readRow, row, 5_000)).toEqual({});
  const later = await findSessionBlockers(readRow, { ...row, oldest_ms: 900_000 }, 5_000);
  expect(later?.old).toMatchObject({ application: 'forgetful', state: 'idle in transaction' });
});

test('reports the client that uses most connections, and counts its blocked sessions', async () => {
  const release = await openSessions(52, () => connect('shop'));
  await stack.waitForReport(({ verdict }) =>
    verdict.reasons.some(
      ({ code, text }) => code === 'patroni.connections-high' && /5\d of 57 .*shop has 52$/.test(text),
    ),
  );
  const terminal = await watch();
  await terminal.waitFor(/Sessions ── 5\d ── 6 blocked/);
  await release();
});

test('a lock queue shows the right blocker, order and clients, and ending the blocker releases all waiters', async () => {
  const observer = await connect('observer');
  await observer.query('create table accounts (id int)');
  /** Runs a script in a client's container, and waits until the table has this many locks, granted or not. */
  async function enqueue(service: string, script: string, locks: number): Promise<void> {
    await stack.compose('exec', '--detach', service, 'bash', '-c', script);
    const countLocks = async () =>
      (await observer.query("select from pg_locks where relation = 'accounts'::regclass")).rowCount;
    await expect.poll(countLocks, { timeout: 30_000 }).toBe(locks);
  }
  await enqueue('forgetful', "(echo 'begin; select * from accounts;'; sleep 900) | psql", 1);
  await enqueue('migration', "psql -c 'alter table accounts add note text'", 2);
  await enqueue('readers', "for i in 1 2 3 4 5; do psql -c 'select count(*) from accounts' & done; wait", 7);
  await observer.query('select 1'); // the screen shows a session's last query

  const terminal = await watch();
  await terminal.waitFor(/6 blocked/);
  const rows = terminal
    .screen()
    .split('\n')
    .filter((line) => /accounts/.test(line) && /db /.test(line));
  expect(
    rows.map((line) =>
      line
        .replace(/\d{2,}/g, 'PID')
        .replace(/\s+/g, ' ')
        .slice(0, 60),
    ),
  ).toEqual([
    expect.stringMatching(/^│ PID db ★ forgetful in transaction select \* from accounts/),
    expect.stringMatching(/^│ └ PID db ★ migration Lock relation alter table/),
    ...Array.from({ length: 5 }, () => expect.stringMatching(/^│ └ PID db ★ readers Lock relation select count/)),
  ]);
  await stack.waitForReport(({ verdict }) =>
    verdict.reasons.some(({ code, text }) => code === 'patroni.lock-wait' && /6 sessions .* forgetful /.test(text)),
  );
  terminal.press('x');
  await terminal.waitFor(/› end the session/);
  expect(terminal.screen()).toMatch(/postgres is connected to postgres, as "forgetful"/);
  terminal.press('Enter');
  await terminal.waitFor(/✔ Done after/);
  terminal.press('Esc');
  await terminal.waitFor((screen) => /Sessions ── \d/.test(screen) && !/\d blocked/.test(screen));
});

test('shows the Redis slow log, rejected commands and evictions, with names escaped and passwords redacted', async () => {
  const redis = await cache();
  await redis.client('SETNAME', `<i>${'n'.repeat(1e6)}`);
  await redis.config('SET', 'slowlog-log-slower-than', 0);
  await redis.hset(`user${oddText}`, 'password', 'hush');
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

test('finds the largest keys, and sends no SCAN while paused', async () => {
  const redis = await cache();
  await writeKeys(redis, 200_000); // enough for several polls on a fast machine
  const countScans = async () => /cmdstat_scan:calls=(\d+)/.exec(await redis.info('commandstats'))?.[1];
  const terminal = await watch('←', '←');
  await terminal.waitFor(/ of 200 000 scanned/);
  terminal.press('Space');
  // The poll in progress still finishes. After it, a whole poll interval must pass without a scan.
  await eventually(async () => {
    const before = await countScans();
    await sleep(1_500);
    return (await countScans()) === before || null;
  }, 30_000);
  await terminal.waitFor(/ of 200 000 scanned ── paused/);
  terminal.press('Space');
  await terminal.waitFor(/Largest keys ── all 200 /, 100_000);
  expect(terminal.screen()).toMatch(largestKeyRows);
});

test('a blocked Redis client can be killed, and reconnects with a new id', async () => {
  await stack.compose(
    'exec',
    '--detach',
    'worker',
    'sh',
    '-c',
    'until redis-cli -h cache blpop queue 0; do sleep 0.2; done',
  );
  const terminal = await watch();
  terminal.press('/blpop');
  await terminal.waitFor(/session \d+[\s\S]*client +worker: user default, database db0/);
  const [, before] = /session (\d+)/.exec(terminal.screen()) ?? [];
  terminal.press('Enter');
  terminal.press('x');
  await terminal.waitFor(/› end the session/);
  terminal.press('→');
  await terminal.waitFor(/CLIENT KILL ID \d+[\s\S]*› end the session/);
  terminal.press('Enter');
  await terminal.waitFor(/✔ Done after/);
  terminal.press('Esc');
  await terminal.waitFor((screen) => /session (\d+)/.exec(screen)?.[1] !== before && /worker/.test(screen));
});
