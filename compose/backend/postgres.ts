import pg from 'pg';
import { log } from './log.ts';
import { type Address, formatAddress, settings } from './settings.ts';

/**
 * Runs statements on the current PostgreSQL primary. It queries each host directly, which works with or without Patroni
 * and skips a leader that is not writable yet.
 */

const timeouts = { connectionTimeoutMillis: 1000, query_timeout: 3000, keepAlive: true };
/** The retries cover a switchover only: a failover takes longer than any request should wait. */
const attempts = 3;
const pauseMs = 300;

/** SQLSTATE classes of errors in the statement (data, constraint, syntax): retrying on another server is useless. */
const statementErrorCodes = /^(22|23|42)/;

interface Primary {
  host: string;
  pool: pg.Pool;
}

let primary: Primary | null = null;
let search: Promise<Primary> | null = null;

function optionsFor(address: Address): pg.ClientConfig {
  const { database, user, password } = settings.postgres;
  return { ...address, database, user, password, application_name: 'paws-backend', ...timeouts };
}

async function assertWritable(server: pg.Client | pg.Pool): Promise<void> {
  const { rows } = await server.query<{ writable: boolean }>(
    `select not pg_is_in_recovery() and current_setting('transaction_read_only') = 'off' as writable`,
  );
  if (rows[0]?.writable !== true) throw new Error('read-only');
}

/** Resolves with the address if that server accepts writes; rejects otherwise. */
async function probeWritable(address: Address): Promise<Address> {
  const client = new pg.Client(optionsFor(address));
  client.on('error', () => {});
  try {
    await client.connect();
    await assertWritable(client);
    return address;
  } finally {
    void client.end().catch(() => {});
  }
}

async function findPrimary(): Promise<Primary> {
  const address = await Promise.any(settings.postgres.hosts.map(probeWritable)).catch(() => {
    throw new Error(`none of ${settings.postgres.hosts.map(formatAddress).join(', ')} accepts writes`);
  });
  const pool = new pg.Pool({ ...optionsFor(address), max: 4, idleTimeoutMillis: 30_000 });
  // The pool replaces a broken idle connection on next use; an unhandled error event would crash the process.
  pool.on('error', () => {});
  log(`postgres: writing to ${formatAddress(address)}`);
  primary = { host: formatAddress(address), pool };
  return primary;
}

/** Returns the primary, discovering it if necessary. Concurrent callers share one discovery. */
function getPrimary(): Promise<Primary> {
  if (primary !== null) return Promise.resolve(primary);
  search ??= findPrimary().finally(() => {
    search = null;
  });
  return search;
}

function forget(lost: Primary, why: Error): void {
  if (primary !== lost) return;
  log(`postgres: lost ${lost.host}: ${why.message}`);
  primary = null;
  void lost.pool.end().catch(() => {});
}

/** Statements must be idempotent: they are retried, and an attempt whose response was lost may have taken effect. */
export async function query<Row extends pg.QueryResultRow>(text: string, values: unknown[] = []): Promise<Row[]> {
  for (let attempt = 1; ; attempt++) {
    let used: Primary | null = null;
    try {
      used = await getPrimary();
      return (await used.pool.query<Row>(text, values)).rows;
    } catch (error) {
      const failure = error instanceof Error ? error : new Error(String(error));
      if (failure instanceof pg.DatabaseError && statementErrorCodes.test(failure.code ?? '')) throw failure;
      if (used !== null) forget(used, failure);
      if (attempt === attempts) throw failure;
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
}

/** For /health: whether a writable server answers now, without retries. */
export async function check(): Promise<{ writable: boolean; host: string | null; error?: string }> {
  let used: Primary | null = null;
  try {
    used = await getPrimary();
    await assertWritable(used.pool);
    return { writable: true, host: used.host };
  } catch (error) {
    const failure = error instanceof Error ? error : new Error(String(error));
    if (used !== null) forget(used, failure);
    return { writable: false, host: used?.host ?? null, error: failure.message };
  }
}

export async function close(): Promise<void> {
  await primary?.pool.end();
}
