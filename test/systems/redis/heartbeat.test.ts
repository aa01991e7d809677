import { expect, onTestFinished, test } from 'vitest';
import { openRedisHeartbeatConnection } from '../../../source/systems/redis/heartbeat.ts';
import { startRedis } from '../fake-redis.ts';
import { accessTo } from '../fake-server.ts';

test.each(['hkeys', 'hvals', 'hdel'])('a sweep fails with the error that Redis returns for %s', async (denied) => {
  const { port } = await startRedis(([verb]) => (verb === denied ? new Error('NOPERM no permissions') : ['1']));
  const connection = openRedisHeartbeatConnection(accessTo(port), 'sweeper');
  onTestFinished(() => connection.close());
  await expect(connection.sweep(async () => true)).rejects.toThrow('NOPERM');
});

test('a removal that a demoted master refuses fails, so that the watchdog takes over', async () => {
  const { port } = await startRedis(([verb]) => (verb === 'hdel' ? new Error('READONLY replica') : ['1']));
  const connection = openRedisHeartbeatConnection(accessTo(port), 'writer');
  onTestFinished(() => connection.close());
  await expect(connection.remove()).rejects.toThrow('READONLY');
});
