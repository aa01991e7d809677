// @module-tag serial
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { connectPlatform } from '../../source/platform/connect.ts';
import { discoverTopology } from '../../source/systems/find/discovery.ts';
import { openStatsPage } from '../../source/systems/haproxy/stats-page.ts';
import { requirePatroniAccess, sendPatroniChange } from '../../source/systems/patroni/actions/rest.ts';
import { longestGap, startIndependentClient } from '../drills/independent-client.ts';
import { expectPlannedFailover } from '../drills/planned-failover.ts';
import { withActions } from '../helpers/action-driver.ts';
import { runCli } from '../helpers/cli.ts';
import { matchingCode } from '../helpers/code-matchers.ts';
import { execInService, resultOf, runDrillWithReport, sql } from '../helpers/drill.ts';
import { expireLeaseOf } from '../helpers/patroni-cluster.ts';
import {
  containerOf,
  eventually,
  okReport,
  project,
  projectArgs,
  status,
  subnetPrefix,
  waitUntilHealthy,
} from '../helpers/stack.ts';
import { checkSpeedGoal } from '../helpers/time-limits.ts';
import { samplingErrorMs } from './downtime.ts';
import { isHealthy, type StackWatcher, watchStack } from './watch-stack.ts';

// HAProxy and PgBouncer in front of the database: their effect on clients is reported, and measured in drills.

let watcher: StackWatcher;

beforeAll(async () => {
  const { code, stdout, stderr } = await runCli(['up', 'proxy', '--yes', ...projectArgs], { timeoutMs: 590_000 });
  expect(code, stdout + stderr).toBe(0);
  watcher = watchStack();
});
afterAll(() => watcher?.stop());

const proxies = {
  haproxy: { host: `${subnetPrefix}.5.1`, port: 5000 },
  pgbouncer: { host: `${subnetPrefix}.5.2`, port: 6432 },
};
const members = ['patroni1', 'patroni2', 'patroni3'];
/** Builds the psql command of a client on the stack's network. */
const psql = (port: number, statement: string, database = 'paws', user = 'paws'): string =>
  [
    `PGPASSWORD=$${user === 'paws' ? 'PAWS_APP_PASSWORD' : 'PATRONI_SUPERUSER_PASSWORD'}`,
    `psql -XAtq -h ${proxies[port === 6432 ? 'pgbouncer' : 'haproxy'].host} -p ${port} -U ${user} -c '${statement}' ${database}`,
  ].join(' ');

const waitForLeader = async (): Promise<string> => (await watcher.waitForReport(isHealthy)).patroni?.leader ?? '';
const waitForLeaderAfter = async (former: string): Promise<string> =>
  (await watcher.waitForReport(({ patroni }) => (patroni?.leader ?? former) !== former)).patroni?.leader ?? '';
const waitForReason: (...args: Parameters<StackWatcher['waitForReason']>) => Promise<string> = async (...args) =>
  (await watcher.waitForReason(...args)).level;

test('writes go to the leader and reads to the replicas, both in the report and for a real client', async () => {
  // HAProxy needs several checks of each server before its routes have settled.
  await watcher.waitForReport(({ haproxy }) => haproxy?.members[0]?.routes.map(({ to }) => to.length).join() === '1,2');
  const report = await okReport();
  const replicas = members.filter((name) => name !== report.patroni?.leader);
  expect(report.haproxy?.members[0]?.routes).toEqual([
    { name: 'primary', wants: 'writes', to: [report.patroni?.leader], sessions: expect.any(Number), queued: 0 },
    { name: 'replicas', wants: 'reads', to: replicas, sessions: expect.any(Number), queued: 0 },
  ]);
  const isInRecoveryAt = (port: number) => execInService('patroni1', psql(port, 'select pg_is_in_recovery()'));
  expect([await isInRecoveryAt(5000), await isInRecoveryAt(5001), await isInRecoveryAt(6432)]).toEqual(['f', 't', 'f']);
  const { pgbouncer } = await watcher.waitForReport((now) => now.pgbouncer?.members[0]?.to.length === 1);
  expect(pgbouncer?.members[0]).toMatchObject({ paused: false, to: ['haproxy'] });
});

test('each port and pool is probed, and a pooler that has reached max_client_conn is down', async () => {
  const probed = (await okReport()).evidence?.entryPoints.filter(({ system }) => system in proxies);
  expect(probed).toMatchObject([
    { member: 'haproxy', purpose: 'writes', login: 'paws@paws', result: 'ok' },
    { member: 'haproxy', purpose: 'reads', login: 'paws@paws', result: 'ok' },
    { member: 'pgbouncer', purpose: 'writes', login: 'paws@paws', result: 'ok' },
  ]);
  const setLimit = (limit: number) =>
    execInService('patroni1', psql(6432, `set max_client_conn = ${limit}`, 'pgbouncer', 'postgres'));
  onTestFinished(async () => void (await setLimit(200)));
  await setLimit(1);
  const { reasons } = (await status()).report.verdict;
  expect(reasons).toContainEqual(matchingCode('pgbouncer.entry-point-failed', 'no more connections allowed'));
});

test('a server can be drained, put into maintenance and made ready again', async () => {
  const leader = await waitForLeader();
  await withActions(async ({ act }) => {
    const input = `primary/${leader}`;
    const { progress } = await act('haproxy.maintenance', { on: 'haproxy', input });
    expect(progress).toMatchObject({ stage: 'done', result: expect.stringContaining(input) });
    expect(await waitForReason('haproxy.no-server', /\bprimary\b/)).toBe('down');
    expect((await act('haproxy.ready', { on: 'haproxy', input })).progress).toMatchObject({ stage: 'done' });
    await watcher.waitForReport(({ haproxy }) => haproxy?.members[0]?.routes[0]?.to[0] === leader);
    expect((await act('haproxy.drain', { on: 'haproxy', input })).progress).toMatchObject({ stage: 'done' });
    expect((await act('haproxy.ready', { on: 'haproxy', input })).progress).toMatchObject({ stage: 'done' });
  });
}, 90_000);

test('a pool can be paused and resumed, and waiting clients are reported', async () => {
  await waitForLeader();
  await withActions(async ({ act, until }) => {
    const { progress } = await act('pgbouncer.pause', { on: 'pgbouncer' });
    expect(progress).toMatchObject({ stage: 'done', result: expect.stringContaining('paused') });
    expect(await waitForReason('pgbouncer.paused')).toBe('down');
    const client = execInService('patroni1', psql(6432, 'select 1'));
    await until(({ report }) => (report.pgbouncer?.members[0]?.waiting ?? 0) > 0, 'a client is waiting');
    expect((await act('pgbouncer.resume', { on: 'pgbouncer' })).progress).toMatchObject({ stage: 'done' });
    expect(await client).toBe('1');
    expect((await act('pgbouncer.reconnect', { on: 'pgbouncer' })).progress).toMatchObject({ stage: 'done' });
  });
}, 90_000);

async function discoverAccess() {
  const engine = await connectPlatform({ host: null, env: process.env });
  onTestFinished(() => engine.close());
  return (await discoverTopology(engine, await engine.list(), { project })).access;
}

/** Opens HAProxy's stats page for actions that paws-top does not offer: `dhlth` disables and `ehlth` enables a server's checks. */
async function openServerActions(): Promise<(server: string, action: string) => Promise<unknown>> {
  const haproxyAccess = (await discoverAccess()).find(({ member }) => member.system === 'haproxy');
  if (haproxyAccess === undefined) throw new Error('HAProxy was not discovered');
  return (server, action) => {
    const page = openStatsPage(haproxyAccess);
    return page.submit(new URLSearchParams({ s: server, action, b: 'primary' }).toString()).finally(() => page.close());
  };
}

test('writes and sessions that still go to a former leader are reported', async () => {
  const leader = await waitForLeader();
  const submitAction = await openServerActions();
  onTestFinished(async () => {
    await submitAction(leader, 'ready');
    for (const name of members) await submitAction(name, 'ehlth');
  });
  // The test counts sessions, so end those that the pool still holds.
  await sql(
    leader,
    `select pg_terminate_backend(pid) from pg_stat_activity where client_addr = '${proxies.haproxy.host}'`,
  );
  const waitForSessions = (count: number) =>
    watcher.waitForReport(({ haproxy }) => haproxy?.members[0]?.routes[0]?.sessions === count);
  await waitForSessions(0);
  for (const name of members) await submitAction(name, 'dhlth');
  // With setsid, the session outlives the command that starts it. The terminal may hang up before setsid has detached.
  await execInService(
    members.find((name) => name !== leader) ?? '',
    `trap '' HUP; ${psql(5000, 'select pg_sleep(90)').replace('psql', 'setsid -f psql')} >/dev/null 2>&1`,
  );
  await waitForSessions(1);
  const container = await containerOf(leader);
  await container.pause();
  onTestFinished(async () => void (await container.unpause()));
  await expireLeaseOf(leader);
  const next = await waitForLeaderAfter(leader);
  expect(await waitForReason('haproxy.writes-miss-leader', new RegExp(`primary.* ${leader}\\b.* ${next}$`))).toBe(
    'degraded',
  );
  await submitAction(leader, 'drain');
  await submitAction(next, 'ehlth');
  const values = new RegExp(` 1 session .* ${leader}\\b.*primary.* ${next}$`);
  expect(await waitForReason('haproxy.stale-sessions', values)).toBe('degraded');
});

const isSyncStandby = ({ role }: { readonly role: string | null }): boolean => role === 'sync_standby';

test('a pool that still points at the former leader is reported', async () => {
  const leader = await waitForLeader();
  const pointPoolAt = async ({ host, port }: { host: string; port: number }) => {
    await execInService(
      'pgbouncer',
      `sed -i 's/^\\* = host=[0-9.]*/* = host=${host}/; s/port=5...$/port=${port}/' /tmp/pgbouncer.ini`,
    );
    for (const command of ['reload', 'reconnect'])
      await execInService(leader, psql(6432, command, 'pgbouncer', 'postgres'));
  };
  onTestFinished(() => pointPoolAt(proxies.haproxy));
  await pointPoolAt({ host: `${subnetPrefix}.2.${leader.at(-1)}`, port: 5432 });
  await execInService(leader, psql(6432, 'select 1'));
  const { pgbouncer } = await watcher.waitForReport((now) => now.pgbouncer?.members[0]?.to.join() === leader);
  expect(pgbouncer?.verdict).toBe('ok');
  const { patroni } = await watcher.waitForReport((now) => now.patroni?.members.some(isSyncStandby) === true);
  const body = { leader, candidate: patroni?.members.find(isSyncStandby)?.name };
  await sendPatroniChange(
    requirePatroniAccess(await discoverAccess(), leader),
    { method: 'POST', path: '/switchover', body },
    30_000,
  );
  const next = await waitForLeaderAfter(leader);
  await eventually(() => execInService(leader, psql(6432, 'select 1')), 30_000); // once PostgreSQL is back as a standby
  const values = new RegExp(` 1 connection .*${leader}\\b.*${next}`);
  expect(await waitForReason('pgbouncer.no-leader-connection', values)).toBe('degraded');
});

test('in a switchover, the downtime through each proxy is within its prediction', async () => {
  await waitUntilHealthy();
  const run = await runDrillWithReport('patroni-switchover');
  expect(run, run.report.why).toMatchObject({ code: 0, report: { verdict: 'passed' } });
  expectPlannedFailover(run.report);
  for (const system of ['haproxy', 'pgbouncer'] as const) {
    const { outageMs, predicted } = resultOf(run.report, system);
    expect(predicted.maxMs).toBeLessThanOrEqual(10_000);
    expect(outageMs).toBeLessThanOrEqual(predicted.maxMs);
  }
  await waitForLeader();
}, 240_000);

test('when the leader is killed, the measured downtime through each proxy matches that of an external client', async () => {
  const externalClients = await Promise.all(
    (['haproxy', 'pgbouncer'] as const).map(async (system) => ({
      system,
      client: await startIndependentClient(proxies[system]),
    })),
  );
  for (const { client } of externalClients) onTestFinished(() => client.remove());
  const run = await runDrillWithReport('patroni-leader-kill');
  expect(run, run.report.why).toMatchObject({ code: 0, report: { verdict: 'passed' } });
  await okReport();
  checkSpeedGoal('writable after patroni-leader-kill', resultOf(run.report, 'patroni').phases.writableMs, 25_000);
  const direct = resultOf(run.report, 'patroni').outageMs ?? 0;
  for (const { system, client } of externalClients) {
    const acks = await client.stop();
    const externalGapMs = longestGap(acks, Date.parse(run.report.injectedAt ?? ''));
    const { outageMs, writes } = resultOf(run.report, system);
    process.stdout.write(
      `outage: direct ${direct} ms, through ${system} ${outageMs} ms, seen by an external client ${externalGapMs} ± ${samplingErrorMs(acks)} ms\n`,
    );
    expect(writes).toMatchObject({ lost: 0, unexpected: 0 });
    expect(Math.abs(externalGapMs - (outageMs ?? 0))).toBeLessThanOrEqual(300 + samplingErrorMs(acks));
  }
}, 240_000);
