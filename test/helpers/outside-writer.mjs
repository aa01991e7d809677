// An independent client. It writes 20 unique ids a second to PostgreSQL and to Redis, reconnects after each failed write
// and never retries an id. Ports and passwords come from its environment. Each acknowledged write is appended to a file
// as `p|r ID EPOCH_MS`.
import { appendFileSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import pg from 'pg';

const { postgresPorts, redisPorts, sentinelPorts, redisAt, name, ledger } = JSON.parse(process.env.WRITER);
const pauseMs = 50;
const timeoutMs = 5_000;
let stopped = false;
process.on('SIGTERM', () => {
  stopped = true;
});
// Standard input ends when the test's process dies, which must not leave a writer behind.
process.stdin.on('end', () => process.exit(1)).resume();

const withTimeout = (work, ms) =>
  Promise.race([
    work,
    sleep(ms, undefined, { ref: false }).then(() => {
      throw new Error('timed out');
    }),
  ]);

/** Tries all members at once and returns the primary's client, like `target_session_attrs=read-write`. */
async function connectToPrimary() {
  const attempts = postgresPorts.map(async (port) => {
    const client = new pg.Client({
      host: '127.0.0.1',
      port,
      user: 'paws',
      database: 'paws',
      password: process.env.WRITER_POSTGRES,
      connectionTimeoutMillis: 1_000,
    });
    client.on('error', () => {});
    try {
      await client.connect();
      const { rows } = await withTimeout(client.query('show transaction_read_only'), 1_000);
      if (rows[0].transaction_read_only === 'off') return client;
      throw new Error('read only');
    } catch (error) {
      client.end().catch(() => {});
      throw error;
    }
  });
  return Promise.any(attempts);
}

function createRedisClient(port) {
  const client = new Redis({
    host: '127.0.0.1',
    port,
    password: process.env.WRITER_REDIS,
    lazyConnect: true,
    enableOfflineQueue: false,
    retryStrategy: null,
    maxRetriesPerRequest: 0,
    connectTimeout: 1_000,
    commandTimeout: timeoutMs,
  });
  client.on('error', () => {});
  return client;
}

/** Runs one query on a new connection. */
async function queryRedis(port, query) {
  const client = createRedisClient(port);
  try {
    await client.connect();
    return await withTimeout(query(client), 1_000);
  } finally {
    client.disconnect();
  }
}

/** Connects to the master that the Sentinels report, or else to the node that reports being master. */
async function connectToMaster() {
  const named = await Promise.any(
    sentinelPorts.map((port) =>
      queryRedis(port, (client) => client.call('sentinel', 'get-master-addr-by-name', 'paws')),
    ),
  ).catch(() => null);
  const port =
    named === null
      ? await Promise.any(
          redisPorts.map((own) =>
            queryRedis(own, async (client) => {
              if ((await client.call('role'))[0] === 'master') return own;
              throw new Error('a replica');
            }),
          ),
        )
      : redisAt[named[0]];
  const client = createRedisClient(port);
  await client.connect();
  return client;
}

async function writeInLoop(mark, connect, write, end) {
  let client = null;
  for (let id = 1; !stopped; id++) {
    const begun = performance.now();
    try {
      client ??= await connect();
      await withTimeout(write(client, id), timeoutMs);
      appendFileSync(ledger, `${mark} ${id} ${Date.now()}\n`);
    } catch {
      if (client !== null) end(client);
      client = null;
    }
    await sleep(Math.max(client === null ? 20 : 0, pauseMs - (performance.now() - begun)));
  }
  if (client !== null) end(client);
}

await Promise.all([
  writeInLoop(
    'p',
    connectToPrimary,
    (client, id) => client.query(`insert into ${name} values ($1)`, [id]),
    (client) => client.end().catch(() => {}),
  ),
  writeInLoop(
    'r',
    connectToMaster,
    (client, id) => client.rpush(name, id),
    (client) => client.disconnect(),
  ),
]);
process.exit(0);
