/** An order service for a container. It repeats a failed INSERT, and with FRAGILE or /tmp/fragile it exits when it loses a connection. */
import { existsSync } from 'node:fs';
import http from 'node:http';
import { Redis } from 'ioredis';
import pg from 'pg';

const ignore = () => {};
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL, idleTimeoutMillis: 0, query_timeout: 2_000 });
if (!process.env.FRAGILE) pool.on('error', ignore).on('connect', (client) => client.on('error', ignore));
if (!process.env.FRAGILE) pool.on('error', () => existsSync('/tmp/fragile') && process.exit(1));
const redis = new Redis('redis://cache', { retryStrategy: () => 50 }).on('error', ignore);
let held;

const routes = {
  async order(id) {
    const insert = () => pool.query('INSERT INTO orders (id) VALUES ($1)', [id]);
    await insert().catch(insert);
    await redis.set('last', id, 'EX', 60);
  },
  count: async (id) => (await pool.query('SELECT count(*) FROM orders WHERE id = $1', [id])).rows[0].count,
  session: async () =>
    (await pool.query("SELECT pg_backend_pid() || ' ' || host(inet_client_addr()) AS id")).rows[0].id,
  cacheSession: async () => String(await redis.client('ID')),
  async begin() {
    held = await pool.connect();
    await held.query('BEGIN');
  },
  async commit() {
    await held.query('COMMIT').finally(() => held.release());
  },
};

process.on('SIGTERM', () => process.exit(1));
http
  .createServer((request, response) => {
    const [, name, id] = request.url.split('/');
    routes[name](id).then(
      (body) => response.end(body),
      (error) => response.writeHead(500).end(error.message),
    );
  })
  .listen(3000);
