/** `paws-top measure` through a Sentinel, on each shard of a Redis Cluster, and through a pooler. */
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { ensureDebianPackages, freePort } from '../../helpers/programs.ts';
import { startMeasure } from './harness.ts';
import { listTestWrites, postgresUrl, startRedis, startShopDatabase, startShopPooler } from './servers.ts';

const patiently = { timeout: 30_000, interval: 100 };

beforeAll(() => ensureDebianPackages('redis-server', 'postgresql-15', 'pgbouncer'));

async function addRedis(...options: Parameters<typeof startRedis>) {
  const server = await startRedis(...options);
  onTestFinished(server.kill);
  return server;
}

async function addNode() {
  const busPort = await freePort();
  return {
    ...(await addRedis(['cluster-enabled yes', `cluster-port ${busPort}`])),
    busPort,
  };
}

test('a Sentinel leads to the new master', async () => {
  const master = await addRedis();
  const replica = await addRedis([`replicaof 127.0.0.1 ${master.port}`]);
  await expect.poll(() => replica.call('role'), patiently).toContain('connected');
  const monitor = [`sentinel monitor shop 127.0.0.1 ${master.port} 1`, 'sentinel down-after-milliseconds shop 1500'];
  const sentinel = await addRedis(monitor, { isSentinel: true });
  const run = startMeasure([`redis://127.0.0.1:${sentinel.port}/shop`, '--json', '--expect-failover']);
  await run.printed('breaking:');

  await master.kill();
  await run.printed('writes now reach');
  run.child.stdin.write('\n');

  const { code, report, result, client } = await run.report();
  expect(code).toBe(0);
  expect(result?.leaderAfter).toBe(`127.0.0.1:${replica.port}`);
  expect(result?.outageMs).toBeGreaterThan(500);
  expect(result?.phases.electedMs).toBeGreaterThan(0);
  expect(client).toMatchObject({ server: 'changed', openConnection: { fate: 'closed' } });
  expect(report.topology?.during).not.toBeNull();
  expect(await replica.call('keys', '*')).toEqual([]);
});

test('a failover in a Redis Cluster shows on its own shard only', async () => {
  const [first, second, replica] = await Promise.all([addNode(), addNode(), addNode()]);
  await first.call('cluster', 'addslotsrange', 0, 99);
  await second.call('cluster', 'addslotsrange', 100, 16_383);
  for (const node of [second, replica]) await first.call('cluster', 'meet', '127.0.0.1', node.port, node.busPort);
  const id = String(await first.call('cluster', 'myid'));
  await expect.poll(() => replica.call('cluster', 'replicate', id), patiently).toBe('OK');
  await expect.poll(() => replica.call('role'), patiently).toContain('connected');
  for (const node of [first, second, replica]) {
    await expect.poll(() => node.call('cluster', 'info'), patiently).toContain('cluster_state:ok');
    await expect.poll(() => node.call('cluster', 'nodes'), patiently).toContain(`slave ${id}`);
  }
  const run = startMeasure([`redis://127.0.0.1:${second.port}`, '--json', '--expect-failover', '--max-lost', '0']);
  await run.printed('breaking:');

  await replica.call('cluster', 'failover');
  await run.printed('writes now reach');
  await run.printed('is on a read-only server');
  run.child.stdin.write('\n');

  const { code, report } = await run.report();
  expect(code, report.why).toBe(0);
  expect(report.systems).toMatchObject([
    { client: { endpoint: 'slots 0-99', server: 'changed', openConnection: { fate: 'read-only' } } },
    { client: { endpoint: 'slots 100-16383', server: 'stayed', openConnection: { fate: 'kept' } } },
  ]);
  expect([await replica.call('dbsize'), await second.call('dbsize')]).toEqual([0, 0]);
});

test('a Redis Cluster node that was not listed at the start is found, and MOVED from a master is not read-only', async () => {
  const [first, second, third] = await Promise.all([addNode(), addNode(), addNode()]);
  await first.call('cluster', 'addslotsrange', 0, 99);
  await second.call('cluster', 'addslotsrange', 100, 16_383);
  for (const node of [second, third]) await first.call('cluster', 'meet', '127.0.0.1', node.port, node.busPort);
  const thirdId = String(await third.call('cluster', 'myid'));
  for (const node of [first, second, third]) {
    await expect.poll(() => node.call('cluster', 'info'), patiently).toContain('cluster_state:ok');
    await expect.poll(() => node.call('cluster', 'nodes'), patiently).toContain(thirdId);
  }
  const run = startMeasure([`redis://127.0.0.1:${first.port}`, '--json', '--settle', '500ms']);
  await run.printed('breaking:');

  await third.call('cluster', 'replicate', String(await first.call('cluster', 'myid')));
  await expect.poll(() => third.call('role'), patiently).toContain('connected');
  await first.kill();
  await third.call('cluster', 'failover', 'takeover');
  await run.printed('slots 0-99: writes now reach');

  const slot = Number(await second.call('cluster', 'keyslot', String(await second.call('randomkey'))));
  await third.call('cluster', 'setslot', slot, 'importing', String(await second.call('cluster', 'myid')));
  await third.call('cluster', 'setslot', slot, 'node', thirdId);
  await run.printed('slots 100-16383: writes now reach');
  run.child.stdin.end();

  const { code, report } = await run.report();
  expect(code, report.why).toBe(0);
  expect(report.systems).toMatchObject([
    { leaderAfter: `127.0.0.1:${third.port}` },
    { client: { openConnection: { fate: 'failing', why: expect.stringMatching(/^MOVED/) } } },
  ]);
  expect(await third.call('dbsize')).toBe(0);
});

test('a restart behind a paused PgBouncer fails nothing, and is reported as slow', async () => {
  const server = await startShopDatabase();
  onTestFinished(server.stop);
  const pooler = await startShopPooler(server.port);
  onTestFinished(pooler.stop);
  const run = startMeasure([postgresUrl(pooler.port), '--json']);
  await run.printed('breaking:');

  await pooler.admin('pause');
  await server.control('restart');
  await run.printed('writes stopped');
  await run.printed('gets no answer');
  await pooler.admin('resume');
  await run.printed('works again');
  await run.printed('writes resumed');
  run.child.stdin.write('\n');

  const { code, report, result, client } = await run.report();
  expect(code, report.why).toBe(0);
  expect(result?.writes).toMatchObject({ failed: 0, lost: 0 });
  expect(client?.outages).toContainEqual(expect.objectContaining({ durationMs: result?.outageMs, errors: 0 }));
  expect(client?.slowPeriods.some(({ slowestMs }) => slowestMs > 800)).toBe(true);
  expect(client?.server).toBe('restarted');
  expect(client?.openConnection.fate, (await run.finished).stderr).toBe('kept');
  expect(client?.openConnection.earlier).toContainEqual(expect.objectContaining({ fate: 'hanging' }));
  expect(await listTestWrites(server)).toEqual([]);
});

test('writes that wait for a missing standby hold only a few server processes', async () => {
  const server = await startShopDatabase();
  onTestFinished(server.stop);
  const run = startMeasure([postgresUrl(server.port), '--json']);
  await run.printed('breaking:');

  await server.query("alter system set synchronous_standby_names = 'missing'");
  await server.control('reload');
  await run.printed('writes stopped');
  const waiting = await server.query("select from pg_stat_activity where wait_event = 'SyncRep'");
  await server.query('alter system reset synchronous_standby_names');
  await server.control('reload');
  await run.printed('writes resumed');
  run.child.stdin.write('\n');

  // Three writes and the open connection; also one that was overtaken, and one on a connection that was already open.
  expect(waiting.length).toBeLessThanOrEqual(6);
  const { code, result, client } = await run.report();
  expect({ code, lost: result?.writes.lost, server: client?.server }).toEqual({ code: 0, lost: 0, server: 'stayed' });
  expect(result?.outageMs).toBeGreaterThan(1_000);
});
