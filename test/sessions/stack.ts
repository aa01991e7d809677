/** A third-party stack with one PostgreSQL and one Redis server, for the tests and the benchmark of the sessions screen. */
import type { Redis } from 'ioredis';
import type pg from 'pg';
import { etcdService, type Files, patroniFile } from '../helpers/foreign-stack.ts';

/** `services` are more entries of the compose file. */
export const sessionStackFiles = (maxConnections: number, services = ''): Files => ({
  'compose.yaml': `
services:${etcdService}
  db:
    image: paws-top/patroni
    command: [patroni, /patroni.yml]
    ports: ["127.0.0.1::5432"]
    volumes: ["./patroni.yml:/patroni.yml:ro"]
  cache:
    image: paws-top/redis
    command: redis-server --protected-mode no --enable-debug-command yes --save ""
    ports: ["127.0.0.1::6379"]${services}
`,
  'patroni.yml': patroniFile({ restapi: ', listen: "0.0.0.0:8008"' }).replace(
    'loop_wait: 1',
    `loop_wait: 1, postgresql: { parameters: { max_connections: ${maxConnections}, track_activity_query_size: 1MB, password_encryption: md5 } }`,
  ),
});

export async function findServers(compose: (...args: readonly string[]) => Promise<string>) {
  const portOf = async (service: string, port: number): Promise<number> =>
    Number((await compose('port', service, String(port))).split(':').at(-1));
  return {
    databaseUrl: `postgres://postgres:hidden1@127.0.0.1:${await portOf('db', 5432)}/postgres`,
    redisPort: await portOf('cache', 6379),
  };
}

/** Opens `count` sessions, of which six wait for a lock. The returned function releases the lock. */
export async function openSessions(count: number, connect: () => Promise<pg.Client>): Promise<() => Promise<void>> {
  const blocker = await connect();
  await blocker.query('create table if not exists orders (id int)');
  await blocker.query('begin; lock table orders');
  const waiting: Promise<unknown>[] = [];
  while (waiting.length < 6) waiting.push((await connect()).query('table orders').catch(String));
  for (let number = 7; number < count; number += 1) {
    await (await connect()).query(`select relname, relkind from pg_class where oid = ${number} order by relname`);
  }
  return async () => {
    await blocker.query('commit');
    await Promise.all(waiting);
  };
}

/** Text that must be escaped in HTML and in a terminal. */
export const oddText = '<b>&\x1b]0;title\x07\x1b[41m';

/** Writes `count` keys, of which three are large. */
export async function writeKeys(redis: Redis, count: number): Promise<void> {
  await redis.call('debug', 'populate', count - 3);
  await redis.set(Buffer.from([0xff, 0xfe]), 'x'.repeat(9e6));
  await redis.set(`${oddText}${'k'.repeat(1e6)}`, 1);
  await redis.select(3);
  await redis.rpush('jobs', ...Array.from({ length: 4_000 }, () => 'x'.repeat(1_000)));
}

/** The first rows of "Largest keys" after `writeKeys`. */
export const largestKeyRows = /SIZE │\n.*db0 +string +0xfffe .*\n.*db3 +list +jobs .*\n.*db0 +string +<b>&kkk/;
