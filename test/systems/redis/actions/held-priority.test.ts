import { expect, test } from 'vitest';
import { type RedisNodeHandle, readPriorityHold } from '../../../../source/systems/redis/actions/nodes.ts';

const label = 'waiting.1799055808.120.1799055840551.10.140.3.1';

test.each([
  ['0', label, 'certain'],
  ['0', label.replace('waiting', 'settled'), 'possible'],
  ['100', label, 'none'],
  ['0', '', 'none'],
  ['0', 'redis.example.org', 'none'],
])('a node with the priority %s and the announced name "%s" has the hold %s', async (priority, name, expected) => {
  const send = async ([, , setting]: readonly string[]) => [
    [setting, setting === 'replica-priority' ? priority : name],
  ];
  const node = { session: { send } } as unknown as RedisNodeHandle;
  expect(await readPriorityHold(node)).toBe(expected);
});
