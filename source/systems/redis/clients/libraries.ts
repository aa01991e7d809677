/**
 * Lists the code that each Redis client library needs in order to survive a fault. Reports give it as advice. `changes`
 * has that code by fault and by place, `places` says where it goes, and `sign` recognises the library.
 */
import type { ClientLibrary } from '../../../model/drills/client-libraries.ts';

const ignoreErrors = { setup: "client.on('error', console.error)" };
const ioredisChanges = {
  demotion: { options: "reconnectOnError: ({ message }) => message.includes('READONLY')" },
  blackhole: { options: 'socketTimeout: 2000' },
};

export const redisLibraries: readonly ClientLibrary[] = [
  {
    name: 'ioredis',
    sign: /ioredis/,
    runtime: 'node',
    source: 'github.com/redis/ioredis',
    places: { options: 'in its options' },
    changes: ioredisChanges,
    notes: {
      demotion: 'It is not called for a script inside MULTI, so also look for READONLY in the results of `exec`.',
    },
  },
  {
    name: 'node-redis',
    sign: /^node-redis|(from |require\()["']redis["']|"redis": "[\^~\d]/,
    runtime: 'node',
    source: 'github.com/redis/node-redis',
    places: { setup: 'after creating the client', onError: 'when a command has had no answer for 2 s' },
    changes: {
      crash: ignoreErrors,
      switchover: ignoreErrors,
      blackhole: { onError: 'client.destroy(); await client.connect()' },
    },
  },
  {
    name: 'redis-py',
    sign: /^(redis-py|import redis$|from redis\b|redis *([=>~]=|$))/m,
    untestedWith: /celery|kombu/i,
    runtime: 'python',
    source: 'github.com/redis/redis-py',
    places: { options: 'as an argument of Redis' },
    changes: { blackhole: { options: 'socket_timeout=2' } },
  },
  {
    name: 'BullMQ',
    sign: /["']bullmq["']/,
    runtime: 'node',
    source: 'docs.bullmq.io/guide/connections',
    places: { options: "in the queue's connection options" },
    changes: ioredisChanges,
    notes: { demotion: 'It is not called for a flow, so also replace a FlowProducer after READONLY.' },
  },
];
