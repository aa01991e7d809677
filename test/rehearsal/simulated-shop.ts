/** Runs a whole rehearsal against a simulated application, whose tables show what was really stored. */
import { vi } from 'vitest';
import * as requests from '../../source/application/app.ts';
import type { AppRequest } from '../../source/base/app.ts';
import { pause, withTimeout } from '../../source/base/wait.ts';
import * as libraries from '../../source/rehearsal/libraries.ts';
import * as points from '../../source/rehearsal/points.ts';
import { reportRehearsal } from '../../source/rehearsal/report.ts';
import type { RehearsalSettings } from '../../source/rehearsal/state.ts';
import type { ReachLink } from '../../source/systems/postgres/relay/rows/catalog.ts';
import { runOnSimulatedClock } from '../helpers/simulated-clock.ts';
import { type Answer, type Connection, type Query, simulateRowReader, simulateServer } from './simulated-server.ts';

/** The defaults are those of a correct application that inserts one row, and answers a failure with 500. */
export type Shop = {
  /** It acknowledges a failed write, and repeats it at this interval. */
  readonly retryMs?: number | undefined;
  /** It acknowledges at once, and writes after this time. */
  readonly workerMs?: number | undefined;
  readonly ignoresFailures?: boolean;
  readonly isIdempotent?: boolean;
  readonly updatesStock?: boolean;
  readonly usesTransaction?: boolean;
  readonly exitsAfterRetry?: boolean;
  /** It exits after it has repeated a write that failed at a statement that begins with this text. */
  readonly exitsAfterRetryOf?: string | undefined;
  readonly exitsAfterFailures?: number;
  /** It repeats only a write that failed at a statement that begins with this text. */
  readonly retriesOnly?: string | undefined;
  /** Its transaction ends before it updates the stock, so that a late update cannot be traced to its request. */
  readonly commitsBeforeStock?: boolean;
  /** It exits if a statement that begins with this text fails. */
  readonly exitsAt?: string | undefined;
  /** It exits if a server rejects a write as read-only. */
  readonly exitsAtReadOnly?: boolean;
  readonly exitsAtTimeout?: boolean;
  /** At its start, it does the work that it has acknowledged, and not finished. */
  readonly resumesAtStart?: boolean;
  /** Its queue keeps the jobs that are waiting when it exits. */
  readonly keepsJobs?: boolean;
  /** It repeats only the writes that fail before its first restart. */
  readonly retriesUntilRestart?: boolean;
  /** After this many failures, its worker stores nothing until a restart. */
  readonly stallsAfterFailures?: number;
  /** After a failure, it never updates the stock again, not even after a restart. */
  readonly leavesStockLocked?: boolean;
  /** Otherwise, that lock is outside the database. */
  readonly storesLock?: boolean;
  /** After a failure, it does not update the stock until a restart. */
  readonly disablesStock?: boolean;
  readonly skipsStock?: (orderNumber: number) => boolean;
  readonly keepsReadOnlyConnections?: boolean;
  readonly hasNoQueryTimeout?: boolean;
  /** Without a timeout, it still stops waiting for an answer when the connection is closed. */
  readonly noticesClose?: boolean;
  readonly connectsPerRequest?: boolean;
  /** It inserts the order on a new connection, and so stores it even if its pool is broken. */
  readonly insertsOnNewConnection?: boolean;
  /** It inserts a job with the order's id, in place of the update of the stock. */
  readonly addsJob?: boolean;
  /** It first sets a cart's state on a new connection, and does so again in each retry. */
  readonly setsCart?: boolean;
  /** It repeats a failed write once, before it answers. */
  readonly retriesAtOnce?: boolean;
  /** It inserts the order without the request's id. */
  readonly omitsId?: boolean;
  /** It has a health check, which sends this statement on a new connection. */
  readonly healthQuery?: string;
  /** A request begins with this statement on a new connection, and fails if that does. */
  readonly firstQuery?: string;
  /** It takes this long to report that failure, so that requests overlap. */
  readonly failureMs?: number;
  /** The job of such a failed request has been queued, and is done after this time. */
  readonly failedJobMs?: number;
  /** The work ends with this statement, whose failure counts as that of the writes. */
  readonly lastQuery?: string;
  /** While an attempt hangs for this long, the queue delivers its job again. */
  readonly redeliveryMs?: number;
  /** It exits when a connection on which it has given up waiting is closed. */
  readonly exitsAtLateClose?: boolean;
  /** It goes on working for this long before that exit. */
  readonly shutdownMs?: number;
  /** It calls a function that charges the customer before it inserts the order, and does so again in each retry. */
  readonly chargesCustomer?: boolean;
};

const queryTimeoutMs = 1_000;
const toFailure = (code: string): requests.AppFailure => ({ failure: { code, text: code }, isRefused: false });
const serverError = { ...toFailure('app.wrong-status'), status: 500 };

function simulateShop(shop: Shop) {
  const server = simulateServer();
  const orders = new Map<string, { rows: number; stockUpdates: number; charges: number; isAcknowledged: boolean }>();
  const pool: Connection[] = [];
  const unfinished = new Set<string>();
  const failedTexts = new Map<string, string>();
  let isStockLocked = false;
  let starts = 0;
  let lastWriteAt = 0;
  /** For each start, the time since the last write request. */
  const idleTimesMs: number[] = [];
  let process = { hasExited: true, failures: 0 };

  function findOrder(id: string) {
    const order = orders.get(id) ?? { rows: 0, stockUpdates: 0, charges: 0, isAcknowledged: false };
    orders.set(id, order);
    return order;
  }

  function listQueries(id: string): Query[] {
    const order = findOrder(id);
    const value = shop.omitsId ? 'book' : id;
    const text = `INSERT INTO orders VALUES ('${value}')${shop.isIdempotent ? ' ON CONFLICT DO NOTHING' : ''}`;
    const isSkipped = shop.isIdempotent && order.rows > 0;
    const writes: Query[] = [isSkipped ? { text, rows: 0 } : { text, rows: 1, store: () => order.rows++ }];
    const second = shop.addsJob ? `INSERT INTO jobs VALUES ('${id}')` : 'UPDATE stock SET n = n - 1 WHERE id = 1';
    if (shop.updatesStock && !isSkipped && !isStockLocked && !shop.skipsStock?.(orders.size))
      writes.push({ text: second, rows: 1, store: () => order.stockUpdates++ });
    if (shop.chargesCustomer) writes.unshift({ text: `SELECT charge('${id}')`, rows: 1, store: () => order.charges++ });
    if (shop.lastQuery !== undefined) writes.push({ text: shop.lastQuery, rows: 1 });
    if (!shop.usesTransaction) return writes;
    const afterCommit = shop.commitsBeforeStock ? writes.splice(1) : [];
    return [{ text: 'BEGIN' }, ...writes, { text: 'COMMIT' }, ...afterCommit];
  }

  async function waitForSilentServer(connection: Connection): Promise<void> {
    if (!shop.hasNoQueryTimeout) return pause(queryTimeoutMs);
    if (!shop.noticesClose) return new Promise(() => {});
    await waitForClose(connection);
  }

  async function waitForClose(connection: Connection): Promise<void> {
    while (connection.state !== 'closed') await pause(100);
  }

  async function exitAfterClose(connection: Connection, owner: typeof process): Promise<void> {
    await waitForClose(connection);
    await pause(shop.shutdownMs ?? 0);
    owner.hasExited = true;
  }

  async function sendOnNewConnection(text: string): Promise<boolean> {
    const connection = server.connect();
    const answer = await server.send(connection, { text, rows: 1 });
    server.close(connection);
    return answer === 'ok';
  }

  async function tryToStore(id: string): Promise<boolean> {
    const owner = process;
    if (shop.setsCart && !(await sendOnNewConnection(`UPDATE carts SET state = 'paid' WHERE ref = '${id}'`)))
      return false;
    const connection = pool.pop() ?? server.connect();
    let answer: Answer = 'ok';
    for (const query of listQueries(id)) {
      const isApart = shop.insertsOnNewConnection && query.text.startsWith('INSERT INTO orders');
      const used = isApart ? server.connect() : connection;
      answer = await server.send(used, query);
      if (isApart) server.close(used);
      if (answer === 'ok') continue;
      failedTexts.set(id, query.text);
      if (answer === 'read-only' && shop.exitsAtReadOnly) owner.hasExited = true;
      if (shop.exitsAt !== undefined && query.text.startsWith(shop.exitsAt)) owner.hasExited = true;
      break;
    }
    if (answer === 'ok') unfinished.delete(id);
    if (answer === 'silence' && shop.redeliveryMs !== undefined) void storeLater(id, shop.redeliveryMs, true);
    if (answer === 'silence') await waitForSilentServer(connection);
    if (answer === 'silence' && shop.exitsAtLateClose) {
      void exitAfterClose(connection, owner);
      return false;
    }
    if (answer === 'silence' && shop.exitsAtTimeout && !shop.hasNoQueryTimeout) owner.hasExited = true;

    if (answer !== 'ok' && (shop.leavesStockLocked || shop.disablesStock)) isStockLocked = true;
    if (answer !== 'ok' && shop.storesLock)
      await server.send(server.connect(), { text: `INSERT INTO locks VALUES ('${id}')`, rows: 1 });
    const isKept = answer === 'ok' || (answer === 'read-only' && shop.keepsReadOnlyConnections);
    if (isKept && !shop.connectsPerRequest) pool.push(connection);
    else server.close(connection);
    return answer === 'ok';
  }

  /** An exit or a restart discards the work that is waiting. */
  async function storeLater(id: string, delayMs: number, isRetry: boolean): Promise<void> {
    const owner = process;
    unfinished.add(id);
    const failedText = failedTexts.get(id) ?? '';
    if (isRetry && !failedText.startsWith(shop.retriesOnly ?? '')) return;
    await pause(delayMs);
    if (owner.hasExited && !shop.keepsJobs) return;
    if (!isRetry && owner.failures === shop.stallsAfterFailures) return;
    const isStored = await tryToStore(id);
    if (!isStored) owner.failures++;
    const isFatal = shop.exitsAfterRetryOf !== undefined && failedText.startsWith(shop.exitsAfterRetryOf);
    if (isRetry && (shop.exitsAfterRetry || isFatal)) owner.hasExited = true;
    if (owner.failures === shop.exitsAfterFailures) owner.hasExited = true;
    if (shop.retriesUntilRestart && starts > 1) return;
    if (!isStored && shop.retryMs !== undefined) await storeLater(id, shop.retryMs, true);
  }

  async function storeNow(id: string): Promise<boolean> {
    if (await tryToStore(id)) return true;
    return shop.retriesAtOnce === true && tryToStore(id);
  }

  async function write(id: string): Promise<requests.AppResponse | requests.AppFailure> {
    lastWriteAt = performance.now();
    if (shop.firstQuery !== undefined && !(await sendOnNewConnection(shop.firstQuery))) {
      await pause(shop.failureMs ?? 0);
      if (shop.failedJobMs !== undefined) void storeLater(id, shop.failedJobMs, true);
      return serverError;
    }
    if (shop.workerMs !== undefined) void storeLater(id, shop.workerMs, false);
    else if (!(await storeNow(id))) {
      if (shop.retryMs !== undefined) void storeLater(id, shop.retryMs, true);
      else if (!shop.ignoresFailures) return serverError;
    }
    findOrder(id).isAcknowledged = true;
    return { status: 201, body: '' };
  }

  async function checkHealth(text: string) {
    return (await sendOnNewConnection(text)) ? { status: 200, body: '' } : serverError;
  }

  async function answer(request: AppRequest, timeoutMs: number) {
    await pause(1);
    const hasCopies = [...orders.values()].some(({ rows }) => rows > 1);
    if ('command' in request) return hasCopies ? toFailure('app.command-failed') : { status: 0, body: '' };
    if (process.hasExited || !('url' in request)) return { ...toFailure('app.refused'), isRefused: true };
    const id = new URL(request.url).pathname.slice(1) || crypto.randomUUID();
    if (request.method === 'POST') return withTimeout(write(id), timeoutMs, () => toFailure('app.timeout'));
    if (id === 'health') return checkHealth(shop.healthQuery ?? '');
    if (id === 'count')
      return { status: 200, body: String([...orders.values()].reduce((sum, { rows }) => sum + rows, 0)) };
    return { status: 200, body: String(findOrder(id).rows) };
  }

  const launcher = {
    async start() {
      starts++;
      idleTimesMs.push(performance.now() - lastWriteAt);
      process.hasExited = true;
      if (shop.disablesStock) isStockLocked = false;
      for (const connection of pool.splice(0)) server.close(connection);
      process = { hasExited: false, failures: 0 };
      if (shop.resumesAtStart) for (const id of [...unfinished]) await tryToStore(id);
    },
    // It runs on, so that the tables also show what the rehearsal did not wait for.
    async stop() {},
    describeExit: () => (process.hasExited ? 'exited with 1' : null),
    readOutput: () => [],
  };

  const isDamaged = (): boolean =>
    [...orders.values()].some(
      ({ rows, stockUpdates, charges, isAcknowledged }) =>
        rows > 1 || charges > 1 || (isAcknowledged && rows === 0) || (shop.updatesStock && stockUpdates !== rows),
    );
  return { relay: server.relay, launcher, answer, isDamaged, idleTimesMs };
}

type Settings = Partial<RehearsalSettings> & {
  /** The catalog that paws-top can read. Without it, paws-top cannot log in. */
  readonly links?: readonly ReachLink[];
  /** If false, the write has no `{id}`. */
  readonly hasId?: boolean;
  readonly hasRead?: boolean;
  /** The read returns the number of all orders. */
  readonly readsCounter?: boolean;
  readonly reorder?: (cuts: points.CutPoint[]) => points.CutPoint[];
};

export async function rehearseSimulatedShop(shop: Shop, { reorder = (cuts) => cuts, links, ...settings }: Settings) {
  const { relay, launcher, answer, isDamaged, idleTimesMs } = simulateShop(shop);
  const url = settings.hasId === false ? 'http://127.0.0.1/' : 'http://127.0.0.1/{id}';
  const read = { request: { url: settings.readsCounter ? 'http://127.0.0.1/count' : url }, withinMs: 0 };
  const checks = shop.healthQuery === undefined ? [] : [{ url: 'http://127.0.0.1/health' }];
  const options = {
    apps: [...checks, { write: { url, method: 'POST' }, ...(settings.hasRead && { read }) }],
    setup: null,
    verify: null,
    accepted: [],
    only: [],
    limitMs: 10_000,
    settleMs: 65_000,
    workerDelayMs: 0,
    hasRaces: false,
    ...settings,
    relays: [relay],
    // No rows can be read, so the statements decide.
    rowSources: [{ system: 'postgres', open: links === undefined ? null : () => simulateRowReader(links) }],
    canBypassRelays: true,
    launcher,
    argv: [],
    env: {},
    signal: new AbortController().signal,
    print() {},
  };

  const spy = vi.spyOn(requests, 'sendAppRequest').mockImplementation(answer);
  // This search reads real files, and the simulated clock would run on for as long as the disk takes.
  const search = vi.spyOn(libraries, 'identifyLibraries').mockResolvedValue([]);
  const { selectPoints } = points;
  const order = vi.spyOn(points, 'selectPoints').mockImplementation((...args) => reorder([...selectPoints(...args)]));
  try {
    return await runOnSimulatedClock(async () => {
      const startedAt = performance.now();
      const { verdict, why, codes, rehearsal } = await reportRehearsal(options, String);
      const durationMs = performance.now() - startedAt;
      await pause(600_000);
      const trials = rehearsal?.trials ?? [];
      const outcomes = trials.map(({ id, outcome }) => `${id.replace(/-\w{4}:/, ':')} ${outcome}`);
      return {
        verdict,
        why,
        codes,
        trials,
        outcomes,
        rehearsal,
        durationMs,
        idleTimesMs,
        isDamaged: isDamaged(),
      };
    });
  } finally {
    spy.mockRestore();
    search.mockRestore();
    order.mockRestore();
  }
}
