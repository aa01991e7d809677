import { expect, test } from 'vitest';
import {
  cleanUpRedisSwitchover,
  createRedisSwitchoverUndo,
} from '../../../../source/systems/redis/actions/switchover-cleanup.ts';
import { startFakeSentinelCluster } from '../../../actions/fake-sentinels.ts';
import { accessTo, closedPort } from '../../fake-server.ts';

test('the undo step records the current replica priorities', async () => {
  const { access, node } = await startFakeSentinelCluster();
  node('redis2').priority = 7;
  expect(await createRedisSwitchoverUndo(access)).toEqual({
    op: 'redis-settle',
    name: 'replica-priority',
    priorities: [
      { member: 'redis1', priority: 100 },
      { member: 'redis2', priority: 7 },
      { member: 'redis3', priority: 100 },
    ],
  });
});

test('undoes an interrupted switchover, and is idempotent', async () => {
  const { access, node } = await startFakeSentinelCluster();
  const undo = await createRedisSwitchoverUndo(access);
  node('redis3').priority = 1;
  Object.assign(node('redis2'), { role: 'master', paused: true });
  expect(await cleanUpRedisSwitchover(undo, access)).toMatch(/^redis2 .* redis1, replica-priority of redis3 .* 100$/);
  expect(node('redis2')).toMatchObject({ role: 'slave', masterHost: '10.0.0.1', paused: false });
  expect(await cleanUpRedisSwitchover(undo, access)).toBeNull();
});

test('leaves a master alone if no Sentinel monitors it', async () => {
  const { access, node } = await startFakeSentinelCluster({ alone: true });
  const undo = await createRedisSwitchoverUndo(access);
  node('redis2').role = 'master';
  expect(await cleanUpRedisSwitchover(undo, access)).toMatch(/^redis2 [a-z ]+ redis1$/);
  expect(node('redis-queue4').role).toBe('master');
});

test('unpauses writes on a second master only after it has become a replica', async () => {
  const { access, node, log } = await startFakeSentinelCluster();
  const undo = await createRedisSwitchoverUndo(access);
  Object.assign(node('redis2'), { role: 'master', paused: true });
  await cleanUpRedisSwitchover(undo, access);
  expect(log.indexOf('redis2 client unpause')).toBeGreaterThan(log.indexOf('redis2 replicaof 10.0.0.1 6379'));
});

test('throws for an unreachable member only after restoring the others', async () => {
  const { access, node } = await startFakeSentinelCluster();
  const undo = await createRedisSwitchoverUndo(access);
  node('redis3').priority = 1;
  const down = accessTo(await closedPort()).endpoint;
  const now = access.map((connection) =>
    connection.member.name === 'redis1' ? { ...connection, endpoint: down } : connection,
  );
  await expect(cleanUpRedisSwitchover(undo, now)).rejects.toMatchObject({ kind: 'refused' });
  expect(node('redis3').priority).toBe(100);
});

test('ignores a member that no longer exists', async () => {
  const { access, node } = await startFakeSentinelCluster();
  const undo = await createRedisSwitchoverUndo(access);
  node('redis3').priority = 1;
  const remaining = access.filter(({ member }) => member.name !== 'redis2');
  expect(await cleanUpRedisSwitchover(undo, remaining)).toMatch(/^replica-priority of redis3 [a-z ]+ 100$/);
});
