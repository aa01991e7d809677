/** What a request is expected to store, and how long that takes. It goes on learning during the rehearsal. */
import { waitUntil } from '../../base/wait.ts';
import type { WriteComparison, WriteDifference } from '../../systems/kit/drills/rehearsal-types.ts';
import { compareTotals, compareWrites } from '../trace/compare.ts';
import { type ExpectedWrite, learnWrites } from '../trace/expected.ts';
import type { RequestTrace } from '../trace/stored.ts';
import type { TracedRequest } from './request-log.ts';

export const quietMs = 120;
const maxQuietWaitMs = 2_000;
const minReachMs = 1_000;
const intervalMs = 10;
/** Further clean requests are kept only if they show something new. */
const usualSamples = 12;

type Timing = {
  /** Some statements follow the response. */
  readonly hasTail: boolean;
  /** Some of them write, or fetch a job. */
  readonly hasWorker: boolean;
  /** For how long after its response a request usually causes statements. */
  readonly windowMs: number;
};

export async function waitForQuiet(request: TracedRequest, signal: AbortSignal, ms = quietMs): Promise<void> {
  const isQuiet = (): boolean => performance.now() - request.lastActivityAt >= ms;
  await waitUntil(isQuiet, { intervalMs, timeoutMs: maxQuietWaitMs, signal });
}

export const listMissing = ({ differences }: WriteComparison): readonly WriteDifference[] =>
  differences.filter(({ kind, weight }) => (kind === 'missing' || kind === 'left') && weight !== 'harmless');

export class Expectation {
  readonly timing: Timing;
  /** After this time, a statement that a request usually causes is not expected any more. */
  readonly reachMs: number;
  writes: readonly ExpectedWrite[];
  readonly #samples: RequestTrace[];
  readonly #accepted: readonly string[];

  constructor(samples: readonly RequestTrace[], accepted: readonly string[], timing: Timing) {
    this.timing = timing;
    this.reachMs = minReachMs + 2 * timing.windowMs;
    this.writes = learnWrites(samples, accepted);
    this.#samples = [...samples];
    this.#accepted = accepted;
  }

  /** Whether every clean request commits something, so that a trace can show whether its work was done. */
  get isVisible(): boolean {
    return this.writes.some(({ isRequired }) => isRequired);
  }

  /** Learns from a request that met no fault. */
  addSample({ id, statements }: TracedRequest): void {
    const sample = { id, statements: statements.filter(({ fate }) => fate !== 'open') };
    if (this.hasStoredNothing(sample)) return;
    if (this.#samples.length >= usualSamples && this.compare(sample, true).result === 'all') return;
    this.#samples.push(sample);
    this.writes = learnWrites(this.#samples, this.#accepted);
  }

  compare(request: RequestTrace, isAcknowledged: boolean): WriteComparison {
    return compareWrites(this.writes, request, isAcknowledged);
  }

  compareTotals(requests: readonly TracedRequest[]): WriteComparison {
    return compareTotals(this.writes, requests, requests.filter(({ isAcknowledged }) => isAcknowledged).length);
  }

  hasStoredNothing(request: RequestTrace): boolean {
    return this.isVisible && this.compare(request, false).result === 'nothing';
  }

  isComplete(request: RequestTrace): boolean {
    return listMissing(this.compare(request, true)).length === 0;
  }

  /** Waits until a worker has done the request's writes, and the last statements have passed. */
  async waitForWork(request: TracedRequest, signal: AbortSignal, timeoutMs = this.reachMs): Promise<void> {
    const { hasWorker, hasTail } = this.timing;
    if (hasWorker) await waitUntil(() => this.isComplete(request), { intervalMs, timeoutMs, signal });
    await waitForQuiet(request, signal, hasTail || !this.isComplete(request) ? quietMs : 3 * intervalMs);
  }
}
