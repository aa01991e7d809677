import { expect, onTestFinished, test } from 'vitest';
import type { EventInput } from '../../../source/base/events.ts';
import {
  describeLostSettings,
  hashConfiguration,
  readConfiguration,
} from '../../../source/drills/plan/configuration.ts';
import { describeFailoverTest } from '../../../source/drills/report/failover-text.ts';
import { createFailoverTracker } from '../../../source/drills/report/failovers.ts';
import { saveDrillReport } from '../../../source/drills/report/history.ts';
import type { DrillReport } from '../../../source/model/drills/report.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { createReadFailureCollector } from '../../../source/systems/clients/read-failures.ts';
import { patroniLeaderKill } from '../../helpers/drill-reports.ts';
import * as h from '../../helpers/snapshots.ts';
import { createTestFolder } from '../../helpers/temporary-folder.ts';
import { startRedis } from '../../systems/fake-redis.ts';
import { accessTo } from '../../systems/fake-server.ts';

// Most tests use etcd, whose configuration is its members and images, so no server is queried.

const snapshot = h.healthySnapshot();
const state = { snapshot, report: assessSnapshot(snapshot) };
const access = (snapshot.etcd ?? []).map(({ name, container }) => ({
  ...accessTo(1, 'etcd'),
  member: { system: 'etcd' as const, name, container, aliases: [] },
}));
const digest = (await readConfiguration('etcd', state.report.etcd?.leader ?? null, state, access))?.digest;

/** Saves a drill for each entry, oldest first, and returns the row of etcd. */
async function rowAfter(drills: readonly { result?: object; [field: string]: unknown }[], now = state) {
  const env = { XDG_STATE_HOME: createTestFolder() };
  for (const [index, { result, ...report }] of drills.entries()) {
    const measured = { ...patroniLeaderKill.systems[0], system: 'etcd', leaderBefore: 'etcd1', leaderAfter: 'etcd2' };
    await saveDrillReport(env, snapshot.stack, {
      ...patroniLeaderKill,
      drill: 'etcd-leader-kill',
      target: 'etcd1',
      startedAt: new Date(h.now + index).toISOString(),
      configurations: { etcd: digest },
      systems: [{ ...measured, ...result }],
      ...report,
    } as DrillReport);
  }
  const read = createFailoverTracker({ env, isContinuous: false, emit: () => {}, now: () => h.now });
  const rows = await read({ ...now, access, hasKnownProblem: () => false, unchecked: createReadFailureCollector() });
  return rows.find(({ system }) => system === 'etcd');
}

const resultAfter = async (...args: Parameters<typeof rowAfter>) => (await rowAfter(...args))?.result;

const failed = { verdict: 'failed', result: { leaderAfter: 'etcd1', failures: ['no new leader'] } };
const switchover = { drill: 'etcd-move-leader', fault: 'etcd-move-leader' };
const otherKill = { drill: 'cascade', target: 'etcd1, patroni2' };

test.each([
  ['no drill', [], 'not-tested'],
  ['a failover that passed', [{}], 'verified'],
  ['a drill without a failover', [{ result: { leaderAfter: 'etcd1' } }], 'not-tested'],
  ['an inconclusive drill', [{ verdict: 'inconclusive' }], 'not-tested'],
  ['a drill of another cluster', [{ result: { leaderBefore: 'other1' } }], 'not-tested'],
  ['a new leader in a drill that failed overall', [{ verdict: 'failed' }], 'failed'],
  ['a pass and then a failure', [{}, failed], 'failed'],
  ['a failure and then a pass', [failed, {}], 'verified'],
  ['a switchover', [switchover], 'not-tested'],
  ['a graceful stop', [{ fault: 'stop' }], 'not-tested'],
  ['a partition', [{ fault: 'partition from etcd and patroni' }], 'verified'],
  ['a fault on another member', [{ target: 'etcd3' }], 'not-tested'],
  ['a new leader only after healing', [{ healedMs: 20_000 }], 'not-tested'],
  ['a failover and then a switchover', [{}, switchover], 'verified'],
  ['a failure and then a switchover', [failed, switchover], 'failed'],
  ['a failure and then another failover', [failed, otherKill], 'failed'],
  ['a failure and then an inconclusive run', [failed, { verdict: 'inconclusive' }], 'failed'],
  ['a failure and then 60 other drills', [failed, ...Array(60).fill(otherKill)], 'failed'],
  ['a switchover that failed and then passed', [{}, { ...switchover, ...failed }, switchover], 'verified'],
  ['a drill of version 0.1.0', [{ configurations: undefined }], 'configuration-unknown'],
])('the result after %s', async (_, drills, result) => {
  expect(await resultAfter(drills)).toBe(result);
});

test('a verified failover is shown with its downtime and its loss', async () => {
  const writes = { ...patroniLeaderKill.systems[0]?.writes, lost: 576 };
  const row = await rowAfter([{ result: { outageMs: 3_100, writes } }]);
  expect(row).toMatchObject({ result: 'verified', downtimeMs: 3_100, lostWrites: 576 });
  expect(row && describeFailoverTest(row, h.now)).toMatch(/^verified by .*\(downtime 3\.1 s, 576 writes lost\)/);
});

test('a row of an older recording claims nothing about downtime or loss', () => {
  const row = { system: 'etcd', member: 'etcd1', result: 'verified', drill: 'cascade', at: h.now } as const;
  expect(describeFailoverTest(row, h.now)).toMatch(/^verified by cascade/);
});

test('another image ends the verification', async () => {
  const containers = snapshot.containers.map((each) => ({ ...each, image: `${each.image}-new` }));
  expect(await resultAfter([{}], { ...state, snapshot: { ...snapshot, containers } })).toBe('configuration-changed');
});

test('a setting is lost only if another leader has another value', () => {
  const before = { leader: 'a', settings: { work_mem: '64MB', jit: 'on', removed: '1' }, names: [], digest: '' };
  const settings = { work_mem: '4MB', jit: 'on' };
  expect(describeLostSettings(before, { ...before, settings })).toEqual([]);
  expect(describeLostSettings(before, { ...before, leader: 'b', settings })).toEqual([
    expect.stringMatching(/work_mem.*64MB.*4MB/),
  ]);
});

test('the timeline names a setting that the new leader lacks, once', async () => {
  const events: EventInput[] = [];
  const env = { XDG_STATE_HOME: '/nonexistent' };
  const read = createFailoverTracker({
    env,
    isContinuous: true,
    emit: (event) => events.push(event),
    now: () => h.now,
  });
  for (const [master, timeout] of [
    ['redis1', '300'],
    ['redis2', '0'],
    ['redis2', '0'],
  ] as const) {
    const server = await startRedis(([command]) => (command?.toLowerCase() === 'config' ? ['timeout', timeout] : []));
    onTestFinished(() => server.close());
    const member = { system: 'redis' as const, name: master, container: master, aliases: [] };
    await read({
      snapshot,
      report: { ...state.report, redis: state.report.redis && { ...state.report.redis, master } },
      access: [accessTo(server.port, 'redis', { member })],
      hasKnownProblem: () => false,
      unchecked: createReadFailureCollector(),
    });
  }
  expect(events).toMatchObject([
    { code: 'redis.settings-lost', subject: 'redis2', text: expect.stringMatching(/timeout.*300/) },
  ]);
});

test('a subscription is lost if the new leader does not have it', () => {
  const before = { leader: 'a', settings: {}, names: ['orders', 'stock'], digest: '' };
  expect(describeLostSettings(before, { ...before, leader: 'b', names: ['stock', 'new'] })).toEqual(['orders']);
});

test('a digest depends on commands, but not on secrets or the order of keys', () => {
  const withCommand = (command: string, password: string) =>
    hashConfiguration({ password, restore_command: `PGPASSWORD=${password} ${command}` });
  expect(withCommand('fetch', 'one')).toBe(withCommand('fetch', 'two'));
  expect(withCommand('fetch', 'one')).not.toBe(withCommand('sleep', 'one'));
  expect(hashConfiguration({ a: 1, b: 2 })).toBe(hashConfiguration({ b: 2, a: 1 }));
});
