/**
 * Runs a cut: sends the write, cuts its database connection at one statement, and watches what the application does.
 */

import { formatSeconds } from '../base/format.ts';
import { pause, waitUntil } from '../base/wait.ts';
import type { TrialObservation } from '../model/drills/rehearsal.ts';
import { toHealth } from './application.ts';
import { isResent } from './evidence.ts';
import { type Expectation, listMissing, waitForQuiet } from './expectation.ts';
import type { TracedRequest } from './request-log.ts';
import { findLateWaitMs, isLateWorkTraceable } from './settle.ts';
import type { Rehearsal } from './state.ts';
import type { ExpectedWrite } from './trace/expected.ts';
import { listStoredWrites } from './trace/stored.ts';
import type { TestWrites } from './writes.ts';

const maxTries = 3;
/**
 * The pause before a write. It lets the last statements of a read pass, so that they are not taken for this write's. It
 * is longer if the application has a *tail*, that is, sends statements after its response.
 */
const gapMs = { usual: 30, withTail: 200 };
const pollMs = { cut: 20, lateWrite: 100 };

export type CutContext = Rehearsal & { readonly writes: TestWrites; readonly expectation: Expectation };

/**
 * Tries again if the request did not reach the `trigger`, the moment at which to cut (see request-log.ts). The
 * observation's `contact` is `missed` in that case, and `met` if the connection was cut.
 */
export async function runCutTrial(context: CutContext, trigger: string): Promise<TrialObservation> {
  let observation = await tryCut(context, trigger);
  for (let tries = 1; tries < maxTries && observation.contact === 'missed' && observation.health === 'working'; tries++)
    observation = await tryCut(context, trigger);
  return observation;
}

async function tryCut(context: CutContext, trigger: string): Promise<TrialObservation> {
  const { writes, application, expectation, verifyData, signal } = context;
  const { hasTail } = expectation.timing;
  if (writes.hasRead || verifyData !== null) await pause(hasTail ? gapMs.withTail : gapMs.usual, signal);
  signal.throwIfAborted();

  const { request, failure: pendingFailure } = await writes.start(trigger);
  const failure = await pendingFailure;
  // The statement to cut may come after the response. After `reachMs`, it is no longer expected.
  await waitUntil(() => request.cut !== null, { intervalMs: pollMs.cut, timeoutMs: expectation.reachMs, signal });
  if (request.cut === null && failure === null)
    return { ...application.preferExit({ health: 'working', why: null }), contact: 'missed', isAcknowledged: true };

  if (failure === null || listStoredWrites(request).length > 0) await expectation.waitForWork(request, signal);
  await waitForQuiet(request, signal);
  await writes.log.rows.readPending();
  const mayWriteAgain = hasOpenWork(expectation, request);
  const isTraceable = isLateWorkTraceable(expectation, isAwaited);
  // A late write with the request's id can be awaited after all trials (settle.ts). One without it must be awaited now.
  if (mayWriteAgain && !isTraceable) await waitForLateWrite(context, request);

  const isHanging = failure?.code === 'app.timeout';
  const health = isHanging ? application.preferExit(toHealth(failure)) : await application.checkHealth();
  return {
    ...health,
    contact: request.cut === null ? 'missed' : 'met',
    isAcknowledged: failure === null,
    mayRetryLater: mayWriteAgain && isTraceable,
    why: health.why ?? failure?.text ?? null,
  };
}

/** Whether the application may still send writes that are missing, or one that it believes to have failed. */
function hasOpenWork(expectation: Expectation, request: TracedRequest): boolean {
  const { cut, isAcknowledged } = request;
  if (cut === null) return false;
  const hasMissingWrite = (): boolean => listMissing(expectation.compare(request, { isAcknowledged })).length > 0;
  // Only a worker goes on with a request that has failed.
  if (!isAcknowledged) return expectation.timing.hasWorker && hasMissingWrite();
  if (hasMissingWrite()) return true;
  if (isResent(request, expectation)) return false;

  // The request succeeded without repeating the statement that was cut, so a retry of its transaction may follow.
  const important = expectation.writes.filter(({ isJudged, purpose }) => isJudged || purpose === 'transient');
  const sent = request.statements.filter(({ transaction }) => transaction === cut.transaction);
  return sent.some(({ text }) => important.some(({ example }) => example.statement.text === text));
}

/**
 * Whether a late run of the write matters. It does if a difference in it can fail the trial (`isJudged`). The DELETE of
 * a `transient` row, such as a job, matters too, because a job that stays in its table is reported.
 */
const isAwaited = ({ isJudged, purpose, example }: ExpectedWrite): boolean =>
  isJudged || (purpose === 'transient' && example.verb === 'DELETE');

/** A late write without the id would be taken for the next request's, so no request is sent during this wait. */
async function waitForLateWrite(context: CutContext, request: TracedRequest): Promise<void> {
  const { application, expectation, signal, print } = context;
  const timeoutMs = findLateWaitMs(context);
  if (timeoutMs === 0) return;

  print(`    waiting up to ${formatSeconds(timeoutMs)} for a late retry`);
  const texts = new Set(expectation.writes.filter(isAwaited).map(({ example }) => example.statement.text));
  const countWrites = (): number =>
    request.statements.filter(({ text, fate }) => texts.has(text) && fate === 'committed').length;
  const earlierWrites = countWrites();
  const isOver = (): boolean =>
    application.hasExited() || (countWrites() > earlierWrites && expectation.isComplete(request));
  await waitUntil(isOver, { intervalMs: pollMs.lateWrite, timeoutMs, signal });
  await waitForQuiet(request, signal);
}
