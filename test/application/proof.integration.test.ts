/** What counts as proof of an application's work, on one PostgreSQL server that is a plain process. */
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startMeasure } from '../drills/measure/harness.ts';
import { runCli } from '../helpers/cli.ts';
import { listenForTest, serveHttp } from '../helpers/listen.ts';
import { type PostgresServer, postgresPassword, startPostgres } from '../helpers/postgres-server.ts';

let server: PostgresServer;
beforeAll(async () => {
  server = await startPostgres();
}, 300_000);
afterAll(() => server?.stop());

const addressAt = (port: number): string => `postgres://postgres:${postgresPassword}@127.0.0.1:${port}/postgres`;

test('a redirect is followed into the outage, and checks that never notice it are no proof', async () => {
  let writes = 0;
  const origin = await serveHttp(async ({ url, method }, response) => {
    if (url === '/health') return response.writeHead(301, { location: '/health/' }).end();
    if (url === '/private') return response.writeHead(302, { location: '/login' }).end();
    if (method === 'POST') writes += 1;
    if (url === '/health/') await server.query('select 1').catch(() => response.writeHead(500));
    return response.end();
  });
  const checks = [
    '--app',
    `${origin}/health`,
    '--app',
    `${origin}/private`,
    '--app',
    origin,
    '--app-write',
    `${origin}/{id}`,
  ];
  const run = startMeasure([addressAt(server.port), '--json', ...checks]);
  async function waitForWrites(count: number): Promise<void> {
    const total = writes + count;
    await expect.poll(() => writes, { timeout: 60_000 }).toBeGreaterThan(total);
  }

  await run.printed('breaking:');
  await server.control('stop', '-m', 'fast');
  await waitForWrites(20);
  await server.control('start');
  await waitForWrites(10);
  run.child.stdin.write('\n');

  const { code, report } = await run.report();
  expect(code, report.why).toBe(3);
  expect(report.apps?.map(({ unproven }) => unproven)).toEqual([
    undefined,
    'redirected',
    'unaffected',
    'not-read-back',
  ]);
  expect(report.apps?.[0]?.outageMs).toBeGreaterThan(1_500);
});

test('a queue that stores writes later is refused before the fault, and is read back with the named flag', async () => {
  await server.query('create table orders (ref text)');
  const jobs: Promise<unknown>[] = [];
  const pool = new pg.Pool({ connectionString: addressAt(server.port) });
  onTestFinished(() => Promise.all(jobs).then(() => pool.end()));
  const origin = await serveHttp(async ({ url, method }, response) => {
    if (method === 'POST') {
      jobs.push(sleep(1_500).then(() => pool.query('insert into orders values ($1)', [url])));
      return response.writeHead(202).end();
    }
    const { rows } = await pool.query('select ref from orders where ref = $1', [url]);
    return response.writeHead(rows.length === 0 ? 404 : 200).end(rows[0]?.ref);
  });
  const checks = ['--app-write', `${origin}/{id}`, '--app-read', `${origin}/{id}`];
  const measure = (...flags: string[]) =>
    startMeasure([addressAt(server.port), '--json', '--settle', '1s', ...checks, ...flags, '--', 'true']).report();

  const { report: refused } = await measure();
  expect(refused).toMatchObject({
    verdict: 'not-run',
    injectedAt: null,
    why: expect.stringContaining('--app-read-within'),
  });
  const { report } = await measure('--app-read-within', '5s');
  expect(report.apps?.[0]?.writes?.readBack, report.why).toMatchObject({ lost: 0, staleReads: 0 });
});

test("--yes is enough for a server's own loopback port, but not for a tunnel to it", async () => {
  const tunnel = createServer((client) => {
    const upstream = connect(server.port, '127.0.0.1').on('error', () => client.destroy());
    client.on('error', () => upstream.destroy());
    client.pipe(upstream).pipe(client);
  });
  const tunnelPort = await listenForTest(tunnel);
  const drillAt = (port: number) =>
    runCli(['drill', 'postgres-demote', addressAt(port), '--yes', '--json'], { timeoutMs: 90_000 });

  const direct = await drillAt(server.port);
  const tunnelled = await drillAt(tunnelPort);

  expect(direct.stdout, direct.stderr).toContain('precondition.no-app');
  expect(tunnelled.stdout + tunnelled.stderr).toContain('usage.confirmation-required');
});
