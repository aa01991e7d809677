import { expect, test } from 'vitest';
import type { HeartbeatState } from '../../source/base/heartbeat.ts';
import type { DiscoveredStack, MemberAccess } from '../../source/model/access.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { createHeartbeatController } from '../../source/monitor/heartbeat.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { withChanges, withMemberStatus } from '../helpers/situations.ts';
import { healthySnapshot } from '../helpers/snapshots.ts';
import { accessTo } from '../systems/fake-server.ts';
import { primary, snapshotOf, standby } from '../systems/postgres/servers.ts';

test('only an acknowledged test write clears an earlier failed one', async () => {
  const healthy = assessSnapshot(healthySnapshot());
  const name = healthy.patroni?.leader ?? '';
  const failed = { member: name, since: 1, why: 'refused' };
  const acknowledged = { member: name, since: null, why: null };
  const answers: (HeartbeatState | null)[] = [failed, null, acknowledged];
  const options = {
    open: null,
    loadTestWrite: async () => async () => answers.shift() ?? null,
    writesToAnyStack: true,
  };
  const heartbeat = createHeartbeatController(
    options,
    () => {},
    () => null,
  );
  const access = [accessTo(1, 'patroni', { member: { name, system: 'patroni', container: name, aliases: [] } })];
  const stack = { access } as unknown as DiscoveredStack;
  heartbeat.follow(stack, stack);
  for (const expected of [failed, failed, acknowledged]) {
    await heartbeat.sendTestWrites(healthy);
    expect(heartbeat.read().testWrites).toEqual([{ ...expected, system: 'patroni' }]);
  }
});

const databases = snapshotOf(primary('a'), standby('b', 'a'), primary('users', { systemId: '8' }));
const redisNames = (healthySnapshot().redis ?? []).map(({ name }) => name);
const toStandalone = (name: string) =>
  withMemberStatus('redis', name, () => ({
    role: 'master' as const,
    masterAddress: null,
    replicas: [],
    replicationIds: [name],
  }));
const caches = withChanges(healthySnapshot({ sentinel: null }), ...redisNames.map(toStandalone));

test.each([
  ['postgres', databases, ['a', 'users']],
  ['redis', caches, redisNames],
] as const)(
  'each independent %s server gets a test write, and is judged by its own',
  async (system, snapshot, leaders) => {
    const failing = leaders.at(-1);
    const send = async ({ member: { name } }: MemberAccess) => ({
      member: name,
      since: name === failing ? snapshot.at : null,
      why: null,
    });
    const options = { open: null, loadTestWrite: async () => send, writesToAnyStack: true };
    const controller = createHeartbeatController(
      options,
      () => {},
      () => null,
    );
    const access = (snapshot[system] ?? []).map((member) => accessTo(1, system, { member: { ...member, system } }));
    const stack = { access } as unknown as DiscoveredStack;
    // No member is selected for the heartbeat if the clusters have configured names.
    controller.follow(stack, { ...stack, access: [] });
    await controller.sendTestWrites(assessSnapshot(snapshot));

    expect(controller.read().testWrites?.map(({ member }) => member)).toEqual(leaders);
    expect(assessSnapshot({ ...snapshot, ...controller.read() }).verdict).toMatchObject({
      level: 'degraded',
      reasons: [{ code: `${system}.writes-unacknowledged`, member: failing }],
    });
  },
);

test('one of several standalone Redis servers that is full is reported without a test write', () => {
  const member = redisNames.at(-1) ?? '';
  const snapshot = withChanges(
    caches,
    withMemberStatus('redis', member, () => ({ full: 'memory' as const })),
  );
  expect(assessSnapshot(snapshot).verdict.reasons).toMatchObject([
    { code: 'redis.out-of-memory', level: 'degraded', member },
  ]);
});

/** Sends test writes that are all forbidden. Returns the members that got one, those that are blamed, and what is not checked. */
async function sendForbiddenWrites(system: 'postgres' | 'redis', snapshot: Snapshot, cluster?: string) {
  const written: string[] = [];
  async function send({ member: { name } }: MemberAccess): Promise<HeartbeatState> {
    written.push(name);
    return { member: name, since: snapshot.at, why: 'denied', isForbidden: true };
  }
  const options = { open: null, loadTestWrite: async () => send, writesToAnyStack: true };
  const controller = createHeartbeatController(
    options,
    () => {},
    () => null,
  );
  const access = (snapshot[system] ?? []).map((member) => accessTo(1, system, { member: { ...member, system } }));
  const stack = { access } as unknown as DiscoveredStack;
  controller.follow(stack, stack);
  await controller.sendTestWrites(assessSnapshot(snapshot), cluster);
  const evidence = { at: snapshot.at, entryPoints: [], limits: [], recurringLogLines: [], unchecked: [], reasons: [] };
  const report = assessSnapshot({ ...snapshot, evidence, ...controller.read() });
  return { written, blamed: report.verdict.reasons.map(({ member }) => member), unchecked: report.evidence?.unchecked };
}

test('a forbidden test write counts on the leader of the first cluster, and is listed as not checked elsewhere', async () => {
  const naming = (name: string) => expect.stringMatching(`${name} .*denied`);
  expect(await sendForbiddenWrites('postgres', databases)).toEqual({
    written: ['a', 'users'],
    blamed: ['a'],
    unchecked: [naming('users')],
  });
  expect(await sendForbiddenWrites('redis', caches)).toEqual({
    written: redisNames,
    blamed: [],
    unchecked: redisNames.map(naming),
  });
});

const withCache = withChanges(
  healthySnapshot({ sentinel: null }),
  toStandalone('redis3'),
  withMemberStatus('redis', 'redis1', ({ replicas }) => ({ replicas: replicas.slice(0, 1) })),
);

test('--cluster keeps test writes from a standalone server', async () => {
  expect((await sendForbiddenWrites('redis', withCache)).written).toEqual(['redis1', 'redis3']);
  expect((await sendForbiddenWrites('redis', withCache, 'redis1')).written).toEqual(['redis1']);
});
