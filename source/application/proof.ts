/**
 * Proves that applications do their work while a fault still holds. An undo revives old connections and the old server,
 * which a real loss never does, so what works only afterwards is no recovery.
 *
 * The *steady period* is how long an application's checks must succeed in a row. The setting `read.within`, which is
 * `writer.withinMs` here, is how long one of its writes may take to become readable.
 */
import { plural } from '../base/format.ts';
import { pause, waitUntil, whenAborted } from '../base/wait.ts';
import type { DrillReason } from '../model/drills/report.ts';
import { appSteadyMs } from '../systems/contract/drills/durations.ts';
import { type AppProbe, estimateSteadyPeriodMs, isAppSteady } from './probe.ts';

type ProofOptions = {
  /** How long an application may take to recover. The steady period and `read.within` are added. */
  readonly limitMs: number;
  /** The fault ends after `limitMs` and the steady period, whatever `read.within` allows. */
  readonly isLengthFixed?: boolean;
  /** When the injection began, if that was before this call. */
  readonly faultAt?: number;
  /**
   * What became of the application's pool of connections. `per-request`: it has none. `unused`: the checks may have
   * bypassed it. While it is `kept`, and not yet `replaced`, successful checks prove nothing.
   */
  readonly describeConnections?: (probe: AppProbe) => 'replaced' | 'per-request' | 'unused' | 'kept';
  /** The application connects for each request. Unanswered requests from before this call are then ignored. */
  readonly hasNoPool?: boolean;
  readonly signal: AbortSignal;
};

const intervalMs = 250;

const unreadableReason: DrillReason = {
  code: 'app.write-unreadable',
  text: 'it acknowledged writes, but they did not become readable while the fault held; check the connections of its workers and readers',
};

/** Call it while the fault holds. Resolves when the fault may be undone, and records each result on its probe. */
export async function proveAppWork(probes: readonly AppProbe[], options: ProofOptions): Promise<void> {
  const proofs = probes.map((probe) => proveWork(probe, options));
  // An interrupt does not wait for a read that hangs.
  await Promise.race([Promise.all(proofs), whenAborted(options.signal)]);
}

/**
 * Waits until the application serves steadily or has missed its limit, and records the result on its probe. It records
 * `unrecovered` for a failure, and `unproven` if the time ran out before either was certain.
 */
async function proveWork(probe: AppProbe, options: ProofOptions): Promise<void> {
  const start = performance.now();
  const { limitMs, faultAt = start, describeConnections, signal } = options;
  const limitAt = start + limitMs;
  const endAt = limitAt + (options.isLengthFixed ? appSteadyMs : estimateSteadyPeriodMs(probe));
  const countUnanswered = (): number => probe.countUnanswered(options.hasNoPool ? start : 0);
  const findFailureSince = (since: number) =>
    probe.samples().findLast(({ at, failure }) => at >= since && failure !== null)?.failure;

  const isServing = (): boolean =>
    describeConnections?.(probe) !== 'kept' && countUnanswered() === 0 && isAppSteady(probe, start);
  const hasMissedLimit = (): boolean =>
    performance.now() >= limitAt && (countUnanswered() > 0 || findFailureSince(limitAt) !== undefined);
  await waitUntil(() => isServing() || hasMissedLimit(), { intervalMs, timeoutMs: endAt - start, signal });
  if (signal.aborted) return;

  const unanswered = { code: 'app.timeout', text: `${plural(countUnanswered(), 'request')} never got an answer` };
  const reason = countUnanswered() > 0 ? unanswered : findFailureSince(faultAt);
  if (!isServing() && reason) return probe.record({ unrecovered: { reason, at: performance.now() } });

  if (!isAppSteady(probe, start)) return probe.record({ unproven: 'undone-early' });
  const connections = describeConnections?.(probe);
  if (connections === 'per-request') probe.record({ connectsPerRequest: true });
  if (connections === 'replaced' && !reason) probe.record({ hasReconnectedSilently: true });
  await proveWritesStored(probe, endAt, options);
}

/**
 * Checks that recent writes become readable. An acknowledgement may only mean that a job is queued, for a worker that
 * hangs.
 */
async function proveWritesStored(probe: AppProbe, endAt: number, options: ProofOptions): Promise<void> {
  const { writer, record } = probe;
  if (writer === null) return;
  const { isLengthFixed, signal } = options;
  const steadySince = performance.now() - estimateSteadyPeriodMs(probe);
  const dueAt = performance.now() + writer.withinMs;
  const deadline = isLengthFixed ? endAt : Math.max(endAt, dueAt);

  const hasStored = () => writer.hasStoredSince(steadySince, signal);
  const isStored = await waitUntil(hasStored, { intervalMs, timeoutMs: deadline - performance.now(), signal });
  if (signal.aborted) return;
  if (!isStored && performance.now() < dueAt) return record({ unproven: 'undone-early' });
  if (!isStored) return record({ unrecovered: { reason: unreadableReason, at: performance.now() } });

  // Wait for the other writes too: one of several workers may hang, with a job that only the undo would finish.
  const waiting = new AbortController();
  const stopSignal = AbortSignal.any([signal, waiting.signal]);
  const timeLimit = pause(Math.max(0, deadline - performance.now()), stopSignal);
  await Promise.race([writer.waitForQueuedWrites(stopSignal), timeLimit]);
  waiting.abort();
}
