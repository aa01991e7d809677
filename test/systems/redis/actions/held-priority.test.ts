import { expect, test } from 'vitest';
import { mayBeHeldByStartScript, type RedisNodeHandle } from '../../../../source/systems/redis/actions/nodes.ts';

const label = 'starting.1799055808.120.1799055840551.10.140.3.1';

test.each([
  ['0', label, true],
  ['100', label, false],
  ['0', '', false],
  ['0', 'redis.example.org', false],
])('a node with the priority %s and the announced name "%s" may be held: %s', async (priority, name, expected) => {
  const send = async ([, , setting]: readonly string[]) => [
    [setting, setting === 'replica-priority' ? priority : name],
  ];
  const node = { session: { send } } as unknown as RedisNodeHandle;
  expect(await mayBeHeldByStartScript(node)).toBe(expected);
});
