/** Order services with one planted bug each: `node shop.mjs NAME buggy|correct PORT`. */
import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';

const [name, version, port] = process.argv.slice(2);
const isBuggy = version === 'buggy';
const ignore = () => {};
const timeoutMs = Number(process.env.SHOP_TIMEOUT_MS ?? 2_000);
const login = { connectionString: process.env.DATABASE_URL, query_timeout: isBuggy ? 0 : timeoutMs };
const pool = new pg.Pool({ ...login, max: 3 }).on('error', ignore);
if (!(isBuggy && name === 'unheard-error')) pool.on('connect', (client) => client.on('error', ignore));

const insert = 'INSERT INTO orders (id) VALUES ($1)';
const insertOnce = 'INSERT INTO orders (id, key) VALUES ($1, $1) ON CONFLICT DO NOTHING';
const count = 'SELECT count(*) FROM orders WHERE id = $1';
const retry = (work) => work().catch(work);

async function transaction(work, onCommitError = (error) => Promise.reject(error)) {
  const client = await pool.connect();
  try {
    await client.query('BEGIN');
    const result = await work(client);
    await client.query('COMMIT').catch(onCommitError);
    client.release();
    return result;
  } catch (error) {
    client.release(!isBuggy);
    throw error;
  }
}

async function queryOnce(statement, values) {
  const client = new pg.Client(login).on('error', ignore);
  await client.connect();
  return client.query(statement, values).finally(() => client.end());
}

async function openRedis() {
  const { Redis } = await import('ioredis');
  const reconnectOnError = ({ message }) => message.startsWith('READONLY');
  const options = { socketTimeout: timeoutMs, retryStrategy: () => 100, maxRetriesPerRequest: null, reconnectOnError };
  return new Redis(process.env.REDIS_URL, options).on('error', ignore);
}

async function repeatForever(work) {
  for (;;) await work().catch(() => sleep(100));
}

const storeOnce = (id) => transaction((client) => client.query(insertOnce, [id]));

/** A job whose fetch is lost stays locked. A job that fails runs again after 2 s. */
function startLockingQueue(condition) {
  const next = `SELECT min(number) FROM tasks WHERE NOT is_locked AND run_at < now() AND ${condition}`;
  const release = "UPDATE tasks SET is_locked = false, run_at = now() + '2 s' WHERE number = $1";
  void repeatForever(async () => {
    const [task] = (await pool.query(`UPDATE tasks SET is_locked = true WHERE number = (${next}) RETURNING *`)).rows;
    if (task === undefined) return sleep(100);
    const [{ status }] = await Promise.allSettled([pool.query(insertOnce, [task.id])]);
    await pool.query(status === 'fulfilled' ? 'DELETE FROM tasks WHERE number = $1' : release, [task.number]);
  });
  return { write: (id) => pool.query('SELECT add_task($1)', [id]) };
}

const shops = {
  'locking-queue': () => startLockingQueue('true'),
  'serial-queue': () => startLockingQueue('NOT EXISTS (SELECT FROM tasks WHERE is_locked)'),
  'repeated-transaction': () => ({
    write: (id) => retry(() => transaction((client) => client.query(isBuggy ? insert : insertOnce, [id]))),
  }),
  'repeated-commit': () => ({
    write: (id) =>
      transaction((client) => client.query(insert, [id]), isBuggy ? () => pool.query('COMMIT') : undefined),
  }),
  'slow-retry'() {
    const store = (id) => transaction((client) => sleep(60).then(() => client.query(insertOnce, [id])));
    return { write: (id) => retry(() => retry(() => store(id))) };
  },
  'unheard-error': () => ({ write: storeOnce }),
  'swallowed-error': () => ({
    write: (id) => queryOnce({ name: 'store', text: insert }, [id]).catch(isBuggy ? ignore : undefined),
    read: async (id) => (await queryOnce(count, [id])).rows[0].count,
  }),
  'forgotten-response': () => ({
    write: (id) => pool.query(insert, [id]).catch(isBuggy ? () => new Promise(ignore) : undefined),
  }),
  'late-retry'() {
    const store = (id) => pool.query(isBuggy ? insert : insertOnce, [id]);
    const storeLater = (id) => void setTimeout(() => store(id).catch(() => storeLater(id)), 3_000);
    return { write: (id) => store(id).catch(() => storeLater(id)) };
  },
  'cached-write'() {
    const cache = new Set();
    function remember(id) {
      cache.add(id);
      setTimeout(() => cache.delete(id), 3_000);
    }
    return {
      write: (id) => pool.query(insert, [id]).catch(isBuggy ? () => remember(id) : undefined),
      read: async (id) => (cache.has(id) ? 1 : (await pool.query(count, [id])).rows[0].count),
    };
  },
  'second-pool'() {
    const direct = new pg.Pool({ connectionString: process.env.ORDERS_URL });
    return { write: (id) => pool.query('DELETE FROM jobs WHERE queue = 0').then(() => direct.query(insert, [id])) };
  },
  async counter() {
    const redis = await openRedis();
    const lua = "if redis.call('setnx', KEYS[2], 1) == 1 then redis.call('incr', KEYS[1]) end";
    redis.defineCommand('countOnce', { numberOfKeys: 2, lua });
    return {
      write: (id) => (isBuggy ? redis.incr(`orders:${id}`) : redis.countOnce(`orders:${id}`, `seen:${id}`)),
      read: async (id) => (await redis.get(`orders:${id}`)) ?? 0,
    };
  },
  async 'redis-queue'() {
    const producer = await openRedis();
    const consumer = await openRedis();
    const jobs = `jobs:${port}`;
    void repeatForever(async () => {
      // The correct worker leaves a job in the list until it is stored.
      const id = isBuggy
        ? (await consumer.brpop(jobs, 0.5))?.[1]
        : await consumer.blmove(jobs, jobs, 'RIGHT', 'RIGHT', 0.5);
      if (!id) return;
      await retry(() => pool.query(insertOnce, [id]));
      if (!isBuggy) await consumer.lrem(jobs, 0, id);
    });
    return { write: (id) => producer.lpush(jobs, id) };
  },
  /** As in a chain of Celery's, a task adds the next one, and each stores an expiring result under its own id. */
  async 'task-chain'() {
    const redis = await openRedis();
    void repeatForever(async () => {
      const task = (await redis.brpop('tasks', 0.5))?.[1];
      if (!task) return;
      const [ref, key = crypto.randomUUID()] = task.split(' ');
      if (task === ref) await redis.lpush('tasks', `${ref} ${crypto.randomUUID()}`);
      await redis.setex(`task-meta-${key}`, 86_400, ref);
    });
    return {};
  },
  /** As in ejabberd, the retry meets its own row, and the request is refused although it is stored. */
  'conflicting-retry': () => ({ write: (id) => retry(() => pool.query('INSERT INTO orders VALUES ($1, $1)', [id])) }),
  'table-queue'() {
    async function work(client) {
      const { rows } = await client.query('DELETE FROM jobs WHERE queue = $1 RETURNING id', [port]);
      for (const { id } of rows) await retry(() => client.query(insertOnce, [id]));
    }
    void repeatForever(async () => {
      await (isBuggy ? work(pool) : transaction(work));
      await sleep(200);
    });
    return {
      write: (id) => transaction((client) => client.query('INSERT INTO jobs VALUES ($1, $2)', [port, id])),
      read: async (id) => (await transaction((client) => client.query(count, [id]))).rows[0].count,
    };
  },
  transfer() {
    async function move(client) {
      await client.query('UPDATE accounts SET balance = balance - 10 WHERE id = 1');
      await client.query('UPDATE accounts SET balance = balance + 10 WHERE id = 2');
    }
    return { write: () => (isBuggy ? move(pool) : transaction(move)) };
  },
  'late-crash'() {
    const store = (id) => pool.query('INSERT INTO orders VALUES ($1, $1)', [id]);
    return { write: (id) => store(id).catch(() => void setTimeout(store, 2_000, id)) };
  },
  /** It shuts down in its own time if its spare connection is closed. */
  async 'slow-shutdown'() {
    const spare = new pg.Client(login).on('error', isBuggy ? () => setTimeout(process.exit, 2_000, 1) : ignore);
    await spare.connect();
    const orders = new pg.Pool({ ...login, query_timeout: timeoutMs, max: 1 }).on('error', ignore);
    return { write: (id) => retry(() => orders.query(insertOnce, [id])) };
  },
  'varying-text'() {
    const store = (id) => pool.query(`INSERT INTO orders AS t_${crypto.randomUUID().slice(0, 8)} VALUES ($1)`, [id]);
    return {
      write: (id) =>
        retry(() => pool.query('UPDATE accounts SET token = $1 WHERE id = 2', [id])).then(() => retry(() => store(id))),
    };
  },
  async 'hidden-counter'() {
    await pool.query('INSERT INTO accounts VALUES ($1)', [port]);
    return {
      write: () =>
        retry(() => pool.query(`DO 'BEGIN UPDATE accounts SET balance = balance - 5 WHERE id = ${port}; END'`)),
      read: async () => (await pool.query('SELECT balance FROM accounts WHERE id = $1', [port])).rows[0].balance,
    };
  },
  'one-row': () => ({
    write: (id) => pool.query('UPDATE accounts SET token = $1 WHERE id = 1', [id]),
    read: async (id) => (await pool.query('SELECT FROM accounts WHERE token = $1', [id])).rowCount,
  }),
  'read-and-add': () => ({
    write: () =>
      transaction(async (client) => {
        const { rows } = await client.query(`SELECT balance FROM accounts WHERE id = 1 ${isBuggy ? '' : 'FOR UPDATE'}`);
        await client.query('UPDATE accounts SET balance = $1 WHERE id = 1', [rows[0].balance + 1]);
      }),
  }),
  'check-and-insert': () => ({
    async write(id) {
      const { rows } = await pool.query(count, [id]);
      if (rows[0].count === '0') await pool.query(isBuggy ? insert : 'INSERT INTO orders VALUES ($1, $1)', [id]);
    },
  }),
  'ten-statements'() {
    async function work(client, id) {
      for (let step = 0; step < 7; step++) await client.query(`SELECT now() AS step_${step}`);
      await client.query(insertOnce, [id]);
    }
    return { write: (id) => retry(() => transaction((client) => work(client, id))) };
  },
};

const { write, read = async (id) => (await pool.query(count, [id])).rows[0].count } = await shops[name]();
http
  .createServer((request, response) => {
    if (request.url === '/login') return response.end(`token-${process.pid}`);
    const { authorization, 'content-type': type } = request.headers;
    const isValidForm = authorization === `token-${process.pid}` && type === 'application/x-www-form-urlencoded';
    if (request.url === '/private' && !isValidForm) return response.writeHead(403).end('<p>Log in first</p>');

    const id = request.url.slice(1) || crypto.randomUUID();
    const answer = request.method === 'POST' ? write(id).then(() => '') : read(id);
    answer.then(
      (body) => response.end(String(body)),
      ({ code }) => response.writeHead(name === 'conflicting-retry' && code === '23505' ? 409 : 500).end(),
    );
  })
  .listen(port, '127.0.0.1');
