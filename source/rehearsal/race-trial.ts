/**
 * Runs a race: holds a request back before one of its writes, and meanwhile sends its *twin*, a second request with the
 * same id, as a client does after a timeout.
 */
import { waitUntil } from '../base/wait.ts';
import type { TrialObservation } from '../model/drills/rehearsal.ts';
import type { DrillReason } from '../model/drills/report.ts';
import { toHealth } from './application.ts';
import type { CutContext } from './cut-trial.ts';
import { quietMs, waitForQuiet } from './expectation.ts';
import { lastingDamageError, sendCleanWrite } from './learn.ts';
import type { TracedRequest } from './request-log.ts';
import { listStoredWrites } from './trace/stored.ts';

const intervalMs = 10;
/** A statement without an answer for this long is waiting for a lock of the first request. */
const lockWaitMs = 300;

/**
 * Learns what a *pair* stores, which is a request and then its twin, without any overlap. A race must store the same.
 * @throws StackError `precondition` if every pair lacks a write that the clean requests made
 */
export async function learnPairs(context: CutContext, count: number): Promise<void> {
  const { writes, expectation, signal } = context;
  const pairs: TracedRequest[] = [];
  for (let sent = 0; sent < count; sent++) {
    const request = await sendCleanWrite(writes);
    await expectation.waitForWork(request, signal);
    await writes.sendTwin(request);
    await waitForBoth(context, request);
    pairs.push(request);
  }
  if (pairs.every((pair) => expectation.lacksWrite(pair))) throw lastingDamageError();
  for (const pair of pairs) expectation.addPair(pair);
}

/**
 * Waits for the work of a request and its twin. The twin may cause no work at all, so the wait for a worker ends early
 * only if both have made all their writes.
 */
async function waitForBoth({ writes, expectation, signal }: CutContext, request: TracedRequest): Promise<void> {
  const { timing, reachMs } = expectation;
  const isDone = (): boolean => listStoredWrites(request).length >= 2 * expectation.writes.length;
  if (timing.hasWorker) await waitUntil(isDone, { intervalMs, timeoutMs: reachMs, signal });
  await waitForQuiet(request, signal, timing.hasTail ? timing.windowMs : quietMs);
  await writes.log.rows.readPending();
}

/** Resolves once the twin has its answer, or is evidently waiting for the first request. */
async function waitForTwin({ limitMs, signal }: CutContext, request: TracedRequest, twin: Promise<unknown>) {
  const startedAt = performance.now();
  let isAnswered = false;
  void twin.then(() => {
    isAnswered = true;
  });
  const isLocked = (): boolean =>
    request.statements.some(
      ({ sentAt, durationMs }) => sentAt > startedAt && durationMs === null && performance.now() - sentAt > lockWaitMs,
    );
  // A lock inside the application is invisible, so the wait also ends in time for the first request to meet its limit.
  await waitUntil(() => isAnswered || isLocked(), { intervalMs, timeoutMs: limitMs / 3, signal });
}

/** `trigger` names the moment within the first request at which it is held back (see request-log.ts). */
export async function runRaceTrial(context: CutContext, trigger: string): Promise<TrialObservation> {
  const { writes, application, limitMs, signal } = context;
  const release = Promise.withResolvers<void>();
  const { request, failure } = await writes.start();
  request.hold = { trigger, until: release.promise, statement: null };
  const isHeld = (): boolean => request.hold?.statement != null;

  let twin: Promise<DrillReason | null> | null = null;
  try {
    await waitUntil(() => isHeld() || request.respondedAt !== null, { intervalMs, timeoutMs: limitMs, signal });
    if (isHeld()) twin = writes.sendTwin(request);
    if (twin !== null) await waitForTwin(context, request, twin);
  } finally {
    release.resolve();
  }
  const failures = (await Promise.all([failure, twin])).filter((reason) => reason !== null);
  await waitForBoth(context, request);

  const hang = failures.find(({ code }) => code === 'app.timeout');
  const health = hang === undefined ? await application.checkHealth() : application.preferExit(toHealth(hang));
  return {
    ...health,
    contact: twin === null ? 'missed' : 'met',
    isAcknowledged: failures.length === 0,
    why: health.why ?? failures[0]?.text ?? null,
  };
}
