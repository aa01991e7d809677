import { expect, test } from 'vitest';
import { judgeQueues, type Queue, type QueueClient } from '../../../source/systems/redis/queues/judge.ts';

const place = { member: 'redis', database: 12 };
const web: QueueClient = { ...place, name: 'web', command: 'lpush', isBlocked: false, idleMs: 0 };
const worker: QueueClient = { ...web, database: 0, name: 'worker', command: 'brpop', isBlocked: true };
const localWorker = { ...worker, ...place };
const jobs: Queue = { ...place, key: 'queue:default', type: 'list', length: 20, ends: ['t', 'a'], hasJobFields: false };

test.each<[string, readonly QueueClient[], Partial<Queue>, string | undefined]>([
  ['a worker in another database', [worker], {}, 'degraded'],
  ['a worker on another server', [{ ...localWorker, member: 'cache' }], {}, 'degraded'],
  ['a worker on another key', [localWorker], {}, 'degraded'],
  ['a worker that polls', [{ ...worker, command: 'lpop', isBlocked: false }], {}, 'degraded'],
  ['a stream', [{ ...worker, command: 'xreadgroup' }], { type: 'stream', ends: [] }, 'degraded'],
  ['jobs under any name', [worker], { key: 'emails', hasJobFields: true }, 'degraded'],
  ['a list of unknown purpose', [worker], { key: 'visitors' }, 'ok'],
  ['failed jobs', [worker], { key: 'queue:failed' }, undefined],
  ['no worker', [], {}, undefined],
  ['a busy worker beside a spare one', [worker, { ...localWorker, isBlocked: false, idleMs: 90_000 }], {}, undefined],
  ['a queue that moves', [worker], { ends: ['u', 'b'] }, undefined],
  ['a queue that does not grow', [worker], { length: 10 }, undefined],
  ['a stream that is read', [{ ...localWorker, command: 'xread' }], { type: 'stream' }, undefined],
])('%s', (_, workers, change, level) => {
  const queue = { ...jobs, ...change };
  const sample = { clients: [web, ...workers], queues: [queue], pushes: { redis: 500 } };
  const earlier = { ...sample, queues: [{ ...queue, length: 10, ends: ['j', 'a'] }] };
  expect(judgeQueues(sample, earlier)?.level).toBe(level);
});

test('one sample is enough only if every item that was ever added is still there', () => {
  const judge = (pushes: number) =>
    judgeQueues({ clients: [web, worker], queues: [jobs], pushes: { redis: pushes } }, undefined);
  expect(judge(20)).toMatchObject({ code: 'containers.backlog-unread', member: 'worker' });
  expect(judge(21)).toBeNull();
});
