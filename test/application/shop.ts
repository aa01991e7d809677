/** An application on PostgreSQL that stores orders, correctly or with one deliberate bug. */
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import pg from 'pg';
import { onTestFinished } from 'vitest';
import { pause } from '../../source/base/wait.ts';
import { listenOnLoopback } from '../helpers/listen.ts';

export const shopToken = 'hush-of-the-shop';

type Bug = 'retries-blindly' | 'reads-replica';

const ignoreError = () => {}; // the query rejects too
const openPool = (connectionString: string): pg.Pool =>
  new pg.Pool({ connectionString, application_name: 'shop', connectionTimeoutMillis: 1_000 })
    .on('error', ignoreError)
    .on('connect', (client) => client.on('error', ignoreError));

/** Creates the table `table`, and serves it until the test ends. */
export async function startShop(url: string, table: string, { bug = null as Bug | null, replicaUrl = url } = {}) {
  const primary = openPool(url);
  const replica = bug === 'reads-replica' ? openPool(replicaUrl) : primary;
  await primary.query(`create table ${table} (id uuid ${bug === 'retries-blindly' ? '' : 'primary key'})`);
  const insert = `insert into ${table} values ($1) on conflict do nothing`;
  const acknowledged = new Set<string>();
  const uncommitted = new Set<string>();
  /** How many rows the first read of each id found. */
  const firstReads = new Map<string, number>();
  let batch: pg.PoolClient | null = null;
  let unfinished = 0;
  let isClosed = false;

  async function store(id: string): Promise<void> {
    if (batch !== null) {
      await batch.query(insert, [id]);
      uncommitted.add(id);
      return;
    }
    while (!isClosed && !(await primary.query(insert, [id]).then(Boolean, () => false))) await pause(50);
  }

  async function find(id: string): Promise<readonly unknown[]> {
    const { rows } = await (batch ?? replica).query(`select id from ${table} where id = $1`, [id]);
    if (!firstReads.has(id)) firstReads.set(id, rows.length);
    return rows;
  }

  const server = createServer(async (request, response) => {
    if (request.headers.authorization !== `Bearer ${shopToken}`) return response.writeHead(401).end();
    unfinished += 1;
    try {
      if (request.method === 'GET')
        return response.end(JSON.stringify(await find(request.url?.split('/').at(-1) ?? '')));
      const { id } = JSON.parse(await text(request));
      await store(id);
      acknowledged.add(id);
      return response.writeHead(201).end();
    } catch {
      return response.writeHead(500).end();
    } finally {
      unfinished -= 1;
    }
  });
  const port = await listenOnLoopback(server);
  onTestFinished(async () => {
    isClosed = true;
    server.close().closeAllConnections();
    batch?.release(true);
    await Promise.all([...new Set([primary, replica])].map((pool) => pool.end()));
  });

  const origin = `http://127.0.0.1:${port}`;
  return {
    origin,
    flags: [
      ...['--app-write', `${origin}/orders?signature=hush`, '--app-body', '{"id":"{id}"}'],
      ...['--app-read', `${origin}/orders/{id}`, '--app-header', `Authorization: Bearer ${shopToken}`],
    ],
    acknowledged,
    uncommitted,
    firstReads,
    isIdle: (): boolean => unfinished === 0,
    /** From now on, orders are acknowledged inside a transaction that is still open when the database fails. */
    async beginBatch(): Promise<void> {
      const client = await primary.connect();
      await client.query('begin');
      batch = client;
      client.once('end', () => {
        batch = null;
        client.release(true);
      });
    },
    /** Returns how often each id is stored. */
    async countRows(): Promise<ReadonlyMap<string, number>> {
      const { rows } = await primary.query(`select id, count(*)::int from ${table} group by id order by id`);
      return new Map(rows.map(({ id, count }) => [id, count]));
    },
  };
}
