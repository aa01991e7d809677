/** Watches the idle application and some clean requests, to learn which statements one request causes. */
import { StackError } from '../base/errors.ts';
import { pause, waitUntil } from '../base/wait.ts';
import { Expectation, quietMs, waitForQuiet } from './expectation.ts';
import {
  type CleanStatement,
  type CutPoint,
  isPoll,
  listPoints,
  listUncutWrites,
  selectRegularStatements,
} from './points.ts';
import type { Relay } from './relay/relay.ts';
import type { TracedRequest } from './request-log.ts';
import { isStored } from './trace/stored.ts';
import { type TracedStatement, toStatementKey } from './trace/types.ts';
import type { TestWrites } from './writes.ts';

const tracedWrites = 3;
/** How long to watch for work after a response, at least. It exceeds the common polling intervals of 1 and 2 s. */
const minWatchMs = 2_200;
const maxIdleMs = 30_000;

type LearningContext = {
  readonly relays: readonly Relay[];
  readonly writes: TestWrites;
  /** The tables and keys whose differences are only notes. */
  readonly accepted: readonly string[];
  /** The values of `--worker-delay` and `--timeout`. */
  readonly workerDelayMs: number;
  readonly limitMs: number;
  readonly signal: AbortSignal;
};

/** What the clean requests have shown about how the application stores a write. */
export type WritePath = {
  readonly expectation: Expectation;
  /** How a clean request is answered, such as `HTTP 201`. */
  readonly cleanAnswer: string;
  /** The moments at which a trial can cut the connection: before a statement, or at its answer. */
  readonly points: readonly CutPoint[];
  /** For each clean request, the writes that have no point. */
  readonly uncut: readonly (readonly TracedStatement[])[];
  /** The relays through which a clean request writes. */
  readonly written: ReadonlySet<Relay>;
  /** The relays saw neither the test write's id nor any change. If it has no id: they saw no statement at all. */
  readonly isBypassed: boolean;
  readonly hasTwoPhaseCommit: boolean;
  /** Writes become readable late, but no relay sees what stores them. */
  readonly hasUnseenWorker: boolean;
  /** No statement carries the id, so the relays may see only a side effect of the write, such as a session's update. */
  readonly hasUnseenId: boolean;
};

/**
 * Learns the background work first, and then traces `tracedWrites` clean requests. @throws StackError `precondition`
 */
export async function learnWritePath(context: LearningContext): Promise<WritePath> {
  const { relays, writes, accepted, workerDelayMs } = context;
  const delays = writes.hasRead ? await measureReadDelays(context) : [0];
  const watchMs = Math.max(minWatchMs, 1.5 * Math.max(workerDelayMs, ...delays));
  const awaitedKeys = await learnBackground(context, watchMs);

  const clean: Awaited<ReturnType<typeof traceWrite>>[] = [];
  while (clean.length < tracedWrites) clean.push(await traceWrite(context, awaitedKeys, watchMs));
  writes.log.requireWithinLimits();
  if (writes.hasRead) await learnRead(context, clean[0]?.request.id ?? '');

  const traces = clean.map(({ logged }) => logged);
  // A statement is regular if at least half of the clean requests have caused it.
  const regular = selectRegularStatements(traces);
  const statements = traces.flat().map(({ statement }) => statement);
  const changes = regular.filter(({ statement }) => statement.role === 'write');
  // A worker's poll counts only if a write follows: a poller that stores nothing leaves nothing to wait for.
  const lastWrite = regular.findLastIndex(({ statement }) => statement.role === 'write');
  const hasPoll = regular.slice(0, lastWrite + 1).some(isPoll);
  const hasTail = hasPoll || traces.flat().some(({ isAfterResponse }) => isAfterResponse);
  const isReadLate = delays.every((ms) => ms > 0);
  const hasId = statements.some(({ carriesId }) => carriesId);
  const timing = {
    hasTail,
    hasWorker: hasPoll || isReadLate || changes.some(({ isAfterResponse }) => isAfterResponse),
    windowMs: quietMs + 1.5 * Math.max(...clean.map(({ tailMs }) => tailMs)),
  };
  const samples = clean.map(({ request }) => request);
  return {
    expectation: new Expectation(samples, accepted, timing, writes.log.rows),
    cleanAnswer: writes.describeLastAnswer(),
    points: listPoints(regular),
    uncut: traces.map((trace) => listUncutWrites(trace, regular)),
    written: new Set(relays.filter((_, index) => changes.some(({ statement }) => statement.server === index))),
    isBypassed: writes.hasId ? !hasId && changes.length === 0 : statements.length === 0,
    hasTwoPhaseCommit: statements.some(({ role }) => role === 'prepare'),
    hasUnseenId: writes.hasId && !hasId,
    hasUnseenWorker: isReadLate && !hasTail,
  };
}

const unsteadyError = (problem: string): StackError =>
  new StackError('precondition.app-unsteady', `Without any fault, ${problem}`);

export const lastingDamageError = (): StackError =>
  unsteadyError('requests now lack a write that they made at first; look for a lock or a job that a trial has left');

/** @throws StackError `precondition` */
export async function sendCleanWrite(writes: TestWrites): Promise<TracedRequest> {
  const { request, failure } = await writes.start();
  const reason = await failure;
  if (reason === null) return request;
  const hint = writes.hasId ? "check the application's log" : 'if a value must be unique, write {id} in its place';
  throw unsteadyError(`a write failed (${writes.describeLastAnswer()}); ${hint}`);
}

/** Repeats a read that has failed, because the failure says nothing about the write. Null if it fails again. */
const countCopiesWithRetry = async (writes: TestWrites, id: string): Promise<number | null> =>
  (await writes.countCopies(id)) ?? writes.countCopies(id);

/** Returns how long writes take to become readable; 0 if the first read finds one. */
async function measureReadDelays({ writes, limitMs, signal }: LearningContext): Promise<readonly number[]> {
  const ids: string[] = [];
  const delays: number[] = [];
  // The second write follows the poll that stored the first, and so waits for about a whole polling interval.
  while (delays.length < 2) {
    const { id } = await sendCleanWrite(writes);
    const acknowledgedAt = performance.now();
    // A read that keeps failing counts as a delay: some applications answer with an error until the write is stored.
    const isDelayed = !(await countCopiesWithRetry(writes, id));
    if (!(await writes.waitUntilStored(id, limitMs + writes.withinMs)))
      throw unsteadyError('an acknowledged write did not become readable; if it needs longer, raise --timeout');
    delays.push(isDelayed ? performance.now() - acknowledgedAt : 0);
    ids.push(id);
  }

  const copies = await countCopiesWithRetry(writes, ids[0] ?? '');
  if (copies === null) throw unsteadyError("the read of a stored write failed twice; check the application's log");
  if (copies === 0) throw unsteadyError('each write replaces the id of the one before; omit --app-read');
  if (copies > 1) throw unsteadyError(`the read finds ${copies} copies of a write; make it return one entry for each`);
  // A framework may end the transaction of a read after it has sent the response.
  await pause(quietMs, signal);
  return delays;
}

/** Runs the read once, so that the log knows which writes the read itself makes. */
function learnRead({ writes, signal }: LearningContext, id: string): Promise<void> {
  return writes.log.learnRead(async () => {
    await writes.countCopies(id);
    await pause(quietMs, signal);
  });
}

const storesData = ({ changes, rows }: TracedStatement): boolean => rows !== 0 && changes.some(isStored);

/**
 * Watches the application after a request, and then while it is idle. Returns the keys (`toStatementKey`) of the writes
 * that follow the response and are not background work, and so must be a worker's.
 */
async function learnBackground({ writes, signal }: LearningContext, watchMs: number): Promise<readonly string[]> {
  const { log } = writes;
  const request = await sendCleanWrite(writes);
  await waitForQuiet(request, signal);
  await log.rows.learnIdle(() => pause(watchMs, signal));
  log.close();
  const later = [...request.logged].filter(({ isAfterResponse }) => isAfterResponse).map(({ statement }) => statement);
  if (later.length === 0) return [];

  const listWorkerWrites = () =>
    later.filter((statement) => storesData(statement) && (statement.carriesId || !log.background.findsData(statement)));
  await log.learnBackground(() => pause(watchMs, signal));
  // Watch for as long as the traces will take. A timer that is too rare to show by then is missing from most traces.
  const tailMs = Math.max(0, ...listWorkerWrites().map(({ sentAt }) => sentAt - (request.respondedAt ?? 0)));
  await log.learnBackground(() => pause(Math.min(maxIdleMs, tracedWrites * tailMs), signal));
  return listWorkerWrites().map(toStatementKey);
}

/**
 * Sends a clean request, and waits for the worker's writes. `tailMs` is how long statements went on after the response.
 */
async function traceWrite({ writes, signal }: LearningContext, awaitedKeys: readonly string[], watchMs: number) {
  const request = await sendCleanWrite(writes);
  function hasWorkerFinished(): boolean {
    const stored = new Set(request.statements.filter(storesData).map(toStatementKey));
    return awaitedKeys.every((key) => stored.has(key));
  }
  await waitUntil(hasWorkerFinished, { intervalMs: 10, timeoutMs: watchMs, signal });
  await pause(quietMs, signal);
  await waitForQuiet(request, signal);
  writes.log.close();
  await writes.log.rows.readPending();
  signal.throwIfAborted();

  const logged: CleanStatement[] = [...request.logged].filter(({ isComplete }) => isComplete);
  return { request, logged, tailMs: Math.max(0, request.lastActivityAt - (request.respondedAt ?? 0)) };
}
