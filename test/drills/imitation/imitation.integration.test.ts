// @module-tag serial
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import pg from 'pg';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { runCli, startCli } from '../../helpers/cli.ts';
import { foreignStackForFile } from '../../helpers/foreign-stack.ts';
import { listenForTest } from '../../helpers/listen.ts';
import { queryPostgres } from '../../helpers/postgres-client.ts';
import { freePort } from '../../helpers/programs.ts';
import { checkSpeedGoal } from '../../helpers/time-limits.ts';
import { runsLongScenarios } from '../../setup/long-scenarios.ts';
import { databaseLogin, singleServerFiles } from './single-servers.ts';

vi.setConfig({ testTimeout: 240_000 });

const project = 'imitation';
const ports = { db: await freePort(), cache: await freePort() };
const stack = foreignStackForFile(project, singleServerFiles(ports));

beforeAll(async () => {
  await stack.waitForReport(({ verdict, postgres, redis }) => verdict.level === 'ok' && !!postgres && !!redis);
  await query('create unlogged table orders (id serial)');
}, 120_000);

const connectionOptions = () => ({ ...databaseLogin, host: '127.0.0.1', port: ports.db });

const query = (sql: string, application = 'paws-top'): Promise<unknown[]> =>
  queryPostgres({ ...connectionOptions(), application_name: application }, sql);

/** Serves an application that does `work` for each request, and returns its URL. */
async function serve(work: (request: IncomingMessage) => Promise<unknown>): Promise<string> {
  const server = createServer((request, response) =>
    work(request).then(
      (result) => response.end(typeof result === 'number' ? String(result) : ''),
      () => response.writeHead(500).end(),
    ),
  );
  const port = await listenForTest(server);
  return `http://127.0.0.1:${port}/`;
}

/** Returns a function that runs one statement on a client of a node-postgres pool. */
function openPool({
  sql = 'insert into orders default values',
  discardsOnError = false,
  ...options
}: PoolSettings = {}) {
  const pool = new pg.Pool({ ...connectionOptions(), ...options });
  pool.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));
  onTestFinished(async () => {
    void pool.end();
    await query(
      "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'shop' and application_name = '' and datid is not null",
    );
  });
  return async (): Promise<void> => {
    const client = await pool.connect();
    try {
      await client.query(sql);
      client.release();
    } catch (error) {
      client.release(discardsOnError);
      throw error;
    }
  };
}
type PoolSettings = pg.PoolConfig & { readonly sql?: string; readonly discardsOnError?: boolean };

async function drill<Result = DrillReport>(...args: readonly string[]) {
  const { code, stdout, stderr, ms } = await runCli(['drill', ...args, '--yes', '--json', '--project', project], {
    timeoutMs: 230_000,
  });
  expect(stdout, stderr).not.toBe('');
  return { code, ms, report: JSON.parse(stdout) as Result };
}

async function writeDrillFile(steps: readonly object[]): Promise<string> {
  const path = join(await stack.folder(), 'drill.yaml');
  writeFileSync(path, JSON.stringify({ steps }));
  return path;
}

/** A drill ends as soon as the application recovers, so a long limit costs time only on a slow machine. */
const generousLimit = { app: { outage: '40s' } };

// On a slow machine, a default pool's idle timeout could discard a demoted connection within the drill,
// and a slow insert could make the pool grow, and use only the new connection from then on.
const defaultPool = { idleTimeoutMillis: 0, max: 1 };

// This comes first, because a server may list a connection from a black hole for a while after the undo.
test("without an application, or with only paws-top's connections, the drill is not run", async () => {
  const withoutApp = await drill('postgres-demote');
  const unconnected = await drill('redis-blackhole', '--app', await serve(async () => {}));

  expect(withoutApp).toMatchObject({ code: 2, report: { codes: ['precondition.no-app'] } });
  expect(unconnected).toMatchObject({ code: 2, report: { codes: ['precondition.no-open-connection'] } });
});

if (runsLongScenarios()) {
  test.each(['postgres-demote', 'postgres-blackhole'])('an application without a pool passes %s', async (id) => {
    const url = await serve(() => query('insert into orders default values', 'shop'));

    const { code, report } = await drill(id, '--app', url, '--max-downtime', '40s');

    expect({ code, apps: report.apps }, report.why).toMatchObject({ code: 0, apps: [{ connectsPerRequest: true }] });
  });
}

if (runsLongScenarios()) {
  test('a worker that hangs until the undo fails, although its queue accepts jobs again', async () => {
    const address = { port: ports.cache, host: '127.0.0.1' };
    const producer = new Redis({ ...address, socketTimeout: 1_000 }).on('error', () => {});
    const worker = new Redis(address).on('error', () => {});
    onTestFinished(() => {
      producer.disconnect();
      worker.disconnect();
    });
    const stored = new Set<string | undefined>();
    async function work(): Promise<void> {
      for (;;) stored.add((await worker.blpop('jobs', 0))?.[1]);
    }
    work().catch(() => {}); // ends with the connection
    const url = await serve(async ({ method, url: id = '' }) =>
      method === 'POST' ? producer.rpush('jobs', id) : Number(stored.has(id)),
    );
    const flags = ['--app-write', `${url}{id}`, '--app-read', `${url}{id}`, '--app-read-within', '8s'];

    const { code, report } = await drill('redis-blackhole', ...flags, '--max-downtime', 'app=12s');

    expect({ code, apps: report.apps }, report.why).toMatchObject({
      code: 1,
      apps: [{ code: 'app.write-unreadable' }],
    });
  });
}

test.each([
  ['postgres-demote', 'app.wrong-status', 'client.release(true)'],
  ['postgres-blackhole', 'app.timeout', 'query_timeout'],
])('%s: a default pool does not recover, and the undo does not count as its recovery', async (id, appCode, advice) => {
  const { code, ms, report } = await drill(id, '--app', await serve(openPool(defaultPool)));

  expect({ code, codes: report.codes }, report.why).toEqual({ code: 1, codes: ['drill.app-down'] });
  expect(report).toMatchObject({ isImitation: true, healed: true, apps: [{ backMs: null }] });
  expect([appCode, 'app.timeout']).toContain(report.apps?.[0]?.code);
  expect(report.systems).toMatchObject([{ system: 'postgres', failures: [], writes: { lost: 0 } }]);
  expect(report.cures?.[0]?.text).toContain(advice);
  expect(JSON.stringify(report.cures)).not.toMatch(/SQLAlchemy|JDBC/);
  expect(report.apps?.[0]?.failingForMs).toBeGreaterThan(0);
  checkSpeedGoal(id, ms, 15_000);
});

if (runsLongScenarios()) {
  test('with the advised changes, an application passes a demotion twice, and black holes in both servers', async () => {
    const write = openPool({ max: 1, discardsOnError: true, query_timeout: 2_000 });
    const redis = new Redis({ port: ports.cache, host: '127.0.0.1', socketTimeout: 2_000 }).on('error', () => {});
    onTestFinished(() => redis.disconnect());
    const url = await serve(() => Promise.all([write(), redis.incr('orders')]));
    const blackholes = ['postgres.primary', 'redis.master'].map((target) => ({ fault: 'blackhole', target }));
    const file = await writeDrillFile([
      { drill: 'postgres-demote', expect: generousLimit },
      { break: 'postgres-demote', target: 'db', expect: generousLimit },
      { break: blackholes, expect: generousLimit },
    ]);

    const { code, report } = await drill<{ runs: DrillReport[] }>('--file', file, '--app', url);

    expect(code, report.runs.at(-1)?.why).toBe(0);
    expect(report.runs.map(({ verdict, isImitation }) => [verdict, isImitation])).toEqual(
      Array(3).fill(['passed', true]),
    );
    for (const { apps } of report.runs) expect(apps?.[0]?.failed).toBeGreaterThan(0);
  });
}

if (runsLongScenarios()) {
  test('a check that does not write cannot pass a demotion', async () => {
    const file = await writeDrillFile([{ break: 'postgres-demote', target: 'db', hold: '3s' }]);
    const url = await serve(openPool({ ...defaultPool, sql: 'select 1' }));

    const { code } = await drill('--file', file, '--app', url);

    // A check that times out on a busy machine turns the doubt into a failure.
    expect([1, 3]).toContain(code);
  });
}

test('after SIGKILL, the watchdog undoes both faults, and the settings are as they were', async () => {
  await query("alter system set default_transaction_read_only = 'false'");
  await query('select pg_reload_conf()');
  const readSettings = () =>
    query(`select pg_read_file('postgresql.auto.conf'), (select count(*) from pg_db_role_setting)`);
  const before = await readSettings();
  const write = openPool(defaultPool);
  const redis = new Redis({ port: ports.cache, host: '127.0.0.1' });
  onTestFinished(() => redis.disconnect());
  const url = await serve(() => Promise.all([write(), redis.ping()]));
  const faults = [
    { fault: 'postgres-demote', target: 'db' },
    { fault: 'blackhole', target: 'cache' },
  ];
  const args = ['drill', '--file', await writeDrillFile([{ break: faults, hold: '5m' }]), '--app', url, '--yes'];
  const { child, output } = startCli([...args, '--project', project]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const patience = { timeout: 100_000, interval: 200 };
  await expect.poll(() => output.stderr, patience).toContain('recovering:');
  await expect(write()).rejects.toMatchObject({ code: '25006' });
  await query('insert into orders default values');
  const pong = redis.ping();

  child.kill('SIGKILL');
  const killedAt = performance.now();

  await vi.waitFor(write, patience);
  checkSpeedGoal('undo after SIGKILL', performance.now() - killedAt, 10_000);
  expect(await pong).toBe('PONG');
  expect(await readSettings()).toEqual(before);
  await stack.waitForReport((report) => report.verdict.level === 'ok' && !('unhealed' in report));
});
