import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';

/**
 * A test client with two connections: `variant MODE HOST:PORT…`. It prints the time whenever it has connected. Modes:
 * follows: looks for the leader whenever a write fails.
 * keeps: keeps its connections open, and only looks for the leader on SIGHUP.
 * fixed: knows one member, and keeps writing to it even if it is read-only.
 * undoes: like fixed, but in transactions that it rolls back.
 */
const [mode, ...addresses] = process.argv.slice(2);

async function open(address: string, socket: Socket): Promise<pg.Client> {
  const [host = '', port] = address.split(':');
  const login = { user: 'boss', password: 'hidden1', database: 'postgres' };
  const timeouts = { connectionTimeoutMillis: 2_000, query_timeout: 5_000 };
  const client = new pg.Client({ host, port: Number(port), ...login, ...timeouts, stream: () => socket });
  client.on('error', () => {});
  await client.connect();
  return client;
}

async function use(address: string, sockets: readonly Socket[]): Promise<void> {
  const pool = await Promise.all(sockets.map((socket) => open(address, socket)));
  if (addresses.length > 1) await pool[0]?.query('create table if not exists orders (id int)');
  process.stdout.write(`${Date.now()}\n`);
  if (mode === 'keeps') return new Promise((resolve) => process.once('SIGHUP', () => resolve()));
  for (;;) {
    for (const client of pool) {
      if (mode === 'undoes') await client.query('begin');
      await client.query('insert into orders values (1)').catch((error: pg.DatabaseError) => {
        if (mode === 'follows' || error.code !== '25006') throw error;
      });
      if (mode === 'undoes') await client.query('rollback');
    }
    await sleep(300);
  }
}

async function serve(): Promise<void> {
  for (;;) {
    for (const address of addresses) {
      const sockets = [1, 2].map(() => new Socket({ allowHalfOpen: mode === 'keeps' }));
      await use(address, sockets).catch(() => {}); // try the next address
      for (const socket of sockets) socket.destroy();
      await sleep(200);
    }
  }
}

// Keep the process alive, which dead connections alone would not do.
setInterval(() => {}, 60_000);
void serve();
