import { expect, test } from 'vitest';
import type { HeartbeatState } from '../../source/base/heartbeat.ts';
import type { DiscoveredStack, MemberAccess } from '../../source/model/access.ts';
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
