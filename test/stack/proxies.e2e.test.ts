import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { openStatsPage } from '../../source/systems/haproxy/stats-page.ts';
import { waitForReason } from '../doctor/advice.ts';
import { longestGap, startIndependentClient } from '../drills/independent-client.ts';
import { withActionDependencies } from '../helpers/action-dependencies.ts';
import { withActions } from '../helpers/action-driver.ts';
import { runCli } from '../helpers/cli.ts';
import { execInService, resultOf, runDrillWithReport, sql } from '../helpers/drill.ts';
import { eventually, injectFaultForTest, okReport, projectArgs, status, waitUntilHealthy } from '../helpers/stack.ts';
import { expectWithinMs } from '../helpers/time-limits.ts';

// HAProxy and PgBouncer in front of the database: their effect on clients is reported, and measured in drills.

beforeAll(async () => {
  const { code, stdout, stderr } = await runCli(['up', 'proxy', '--install', ...projectArgs], { timeoutMs: 590_000 });
  expect(code, stdout + stderr).toBe(0);
});

const members = ['patroni1', 'patroni2', 'patroni3'];
/** Builds the psql command of a client on the stack's network. */
const psql = (port: number, statement: string, database = 'paws', user = 'paws'): string =>
  [
    `PGPASSWORD=$${user === 'paws' ? 'PAWS_APP_PASSWORD' : 'PATRONI_SUPERUSER_PASSWORD'}`,
    `psql -XAtq -h 172.28.5.${port === 6432 ? 2 : 1} -p ${port} -U ${user} -c '${statement}' ${database}`,
  ].join(' ');

const leaderOf = async () => (await status()).report.patroni?.leader ?? '';
const routesOf = async () => (await status()).report.haproxy?.members[0]?.routes ?? [];

test('writes go to the leader and reads to the replicas, both in the report and for a real client', async () => {
  const report = await okReport();
  const replicas = members.filter((name) => name !== report.patroni?.leader);
  expect(report.haproxy?.members[0]?.routes).toEqual([
    { name: 'primary', wants: 'writes', to: [report.patroni?.leader], sessions: expect.any(Number), queued: 0 },
    { name: 'replicas', wants: 'reads', to: replicas, sessions: expect.any(Number), queued: 0 },
  ]);
  const isInRecoveryAt = (port: number) => execInService('patroni1', psql(port, 'select pg_is_in_recovery()'));
  expect([await isInRecoveryAt(5000), await isInRecoveryAt(5001), await isInRecoveryAt(6432)]).toEqual(['f', 't', 'f']);
  expect((await status()).report.pgbouncer?.members[0]).toMatchObject({ paused: false, to: ['haproxy'] });
});

test('a server can be drained, put into maintenance and made ready again', async () => {
  const leader = await leaderOf();
  await withActions(async ({ act }) => {
    const input = `primary/${leader}`;
    onTestFinished(async () => void (await waitUntilHealthy(30_000)));
    const { progress } = await act('haproxy.maintenance', { on: 'haproxy', input });
    expect(progress).toMatchObject({ stage: 'done', result: expect.stringContaining(input) });
    expect(await waitForReason('haproxy.no-server', /\bprimary\b/)).toBe('down');
    expect((await act('haproxy.ready', { on: 'haproxy', input })).progress).toMatchObject({ stage: 'done' });
    await eventually(async () => ((await routesOf())[0]?.to[0] === leader ? true : null), 10_000);
    expect((await act('haproxy.drain', { on: 'haproxy', input })).progress).toMatchObject({ stage: 'done' });
    expect((await act('haproxy.ready', { on: 'haproxy', input })).progress).toMatchObject({ stage: 'done' });
  });
}, 90_000);

test('a pool can be paused and resumed, and waiting clients are reported', async () => {
  await withActions(async ({ act, until }) => {
    const { progress } = await act('pgbouncer.pause', { on: 'pgbouncer' });
    expect(progress).toMatchObject({ stage: 'done', result: expect.stringContaining('paused') });
    onTestFinished(async () => void (await waitUntilHealthy(30_000)));
    expect(await waitForReason('pgbouncer.paused')).toBe('down');
    const client = execInService('patroni1', psql(6432, 'select 1'));
    await until(({ report }) => (report.pgbouncer?.members[0]?.waiting ?? 0) > 0, 'a client is waiting');
    expect((await act('pgbouncer.resume', { on: 'pgbouncer' })).progress).toMatchObject({ stage: 'done' });
    expect(await client).toBe('1');
    expect((await act('pgbouncer.reconnect', { on: 'pgbouncer' })).progress).toMatchObject({ stage: 'done' });
  });
}, 90_000);

/** Submits a stats page action that paws-top does not offer: `dhlth` disables and `ehlth` enables a server's checks. */
const submitAction = (server: string, action: string) =>
  withActionDependencies(async ({ access }) => {
    const haproxyAccess = (await access()).find(({ member }) => member.system === 'haproxy');
    if (haproxyAccess === undefined) throw new Error('HAProxy was not discovered');
    const page = openStatsPage(haproxyAccess);
    await page.submit(new URLSearchParams({ s: server, action, b: 'primary' }).toString()).finally(() => page.close());
  });

test('writes and sessions that still go to a former leader are reported', async () => {
  const leader = await leaderOf();
  const others = members.filter((name) => name !== leader);
  const restoreProxy = async () => {
    await submitAction(leader, 'ready');
    for (const name of members) await submitAction(name, 'ehlth');
  };
  onTestFinished(async () => {
    await restoreProxy();
    await waitUntilHealthy();
  }, 120_000);
  // The test counts sessions, so end those that a pool or an earlier attempt still holds.
  await sql(leader, "select pg_terminate_backend(pid) from pg_stat_activity where client_addr = '172.28.5.1'");
  for (const name of members) await submitAction(name, 'dhlth');
  const [from = ''] = others;
  // With setsid, the session outlives the command that starts it. The terminal may hang up before setsid has detached.
  await execInService(
    from,
    `trap '' HUP; ${psql(5000, 'select pg_sleep(90)').replace('psql', 'setsid -f psql')} >/dev/null 2>&1`,
  );
  await eventually(async () => ((await routesOf())[0]?.sessions === 1 ? true : null), 10_000);
  const resume = await injectFaultForTest('pause', leader);
  // Hooks run in reverse, and the fault's own hook waits for OK, which a drained server prevents.
  onTestFinished(restoreProxy);
  await eventually(async () => (others.includes(await leaderOf()) ? true : null), 60_000);
  const next = await leaderOf();
  expect(await waitForReason('haproxy.writes-miss-leader', new RegExp(`primary.* ${leader}\\b.* ${next}$`))).toBe(
    'degraded',
  );
  await submitAction(leader, 'drain');
  await submitAction(next, 'ehlth');
  const values = new RegExp(` 1 session .* ${leader}\\b.*primary.* ${next}$`);
  expect(await waitForReason('haproxy.stale-sessions', values)).toBe('degraded');
  await resume();
}, 240_000);

test('a pool that still points at the former leader is reported', async () => {
  const leader = await leaderOf();
  const console = (command: string) => execInService(leader, psql(6432, command, 'pgbouncer', 'postgres'));
  const pointPoolAt = (host: string) =>
    execInService(
      'pgbouncer',
      `sed -i 's/^\\* = host=[0-9.]*/* = host=${host}/; s/port=5...$/port=${host.startsWith('172.28.2') ? 5432 : 5000}/' /tmp/pgbouncer.ini`,
    );
  onTestFinished(async () => {
    await pointPoolAt('172.28.5.1');
    await console('reload');
    await console('reconnect');
    await waitUntilHealthy();
  }, 120_000);
  await pointPoolAt(`172.28.2.${leader.at(-1)}`);
  await console('reload');
  await console('reconnect');
  await execInService(leader, psql(6432, 'select 1'));
  await eventually(
    async () => ((await status()).report.pgbouncer?.members[0]?.to.join() === leader ? true : null),
    10_000,
  );
  expect((await status()).report.pgbouncer?.verdict).toBe('ok');
  await execInService(leader, 'patronictl switchover --force');
  const next = await eventually(async () => {
    const now = await leaderOf();
    return now === leader || now === '' ? null : now;
  }, 30_000);
  await execInService(leader, psql(6432, 'select 1'));
  const values = new RegExp(` 1 connection .*${leader}\\b.*${next}`);
  expect(await waitForReason('pgbouncer.no-leader-connection', values)).toBe('degraded');
}, 120_000);

test('in a switchover, the downtime through each proxy is within its prediction', async () => {
  await waitUntilHealthy();
  const run = await runDrillWithReport('patroni-switchover');
  expect(run).toMatchObject({ code: 0, report: { verdict: 'passed' } });
  for (const system of ['haproxy', 'pgbouncer'] as const) {
    const { outageMs, predicted } = resultOf(run.report, system);
    expect(predicted.maxMs).toBeLessThanOrEqual(10_000);
    expect(outageMs).toBeLessThanOrEqual(predicted.maxMs);
  }
  await okReport();
}, 240_000);

test('when the leader is killed, the measured downtime through each proxy matches that of an external client', async () => {
  const proxyAddresses = { haproxy: { host: '172.28.5.1', port: 5000 }, pgbouncer: { host: '172.28.5.2', port: 6432 } };
  const externalClients = await Promise.all(
    (['haproxy', 'pgbouncer'] as const).map(async (system) => ({
      system,
      client: await startIndependentClient(proxyAddresses[system]),
    })),
  );
  for (const { client } of externalClients) onTestFinished(() => client.remove());
  const run = await runDrillWithReport('patroni-leader-kill');
  expect(run).toMatchObject({ code: 0, report: { verdict: 'passed' } });
  await okReport();
  const direct = resultOf(run.report, 'patroni').outageMs ?? 0;
  for (const { system, client } of externalClients) {
    const acks = await client.stop();
    const externalGapMs = longestGap(acks, Date.parse(run.report.injectedAt ?? ''));
    const { outageMs, writes } = resultOf(run.report, system);
    process.stdout.write(
      `outage: direct ${direct} ms, through ${system} ${outageMs} ms, seen by an external client ${externalGapMs} ms\n`,
    );
    expect(writes).toMatchObject({ lost: 0, unexpected: 0 });
    expectWithinMs(Math.abs(externalGapMs - (outageMs ?? 0)), 300);
  }
}, 240_000);
