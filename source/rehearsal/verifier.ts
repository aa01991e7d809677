/** Runs the user's own checks of the data: the command of `--app-verify`, and a read that returns a counter. */

import { readFromApp } from '../application/read.ts';
import { type AppRead, fillRequest, hasIdPlaceholder } from '../base/app.ts';
import { StackError } from '../base/errors.ts';
import { waitUntil } from '../base/wait.ts';
import type { TrialCheck } from '../model/drills/rehearsal.ts';
import type { AppClient } from './app-client.ts';
import type { Expectation } from './expectation.ts';
import { sendCleanWrite } from './learn.ts';
import type { TestWrites } from './writes.ts';

const intervalMs = 300;
const passed: TrialCheck = { result: 'passed' };

/** Checks the data after the request with this id. A failure must last for `waitMs`. */
export type Verify = (id: string, waitMs: number) => Promise<TrialCheck>;

type VerifierContext = {
  /** The command of `--app-verify`. */
  readonly verify: string | null;
  readonly client: AppClient;
  readonly writes: TestWrites | null;
  readonly signal: AbortSignal;
};

async function repeatWhileFailing(check: () => Promise<TrialCheck>, timeoutMs: number, signal: AbortSignal) {
  let last = await check();
  async function passes(): Promise<boolean> {
    last = await check();
    return last.result === 'passed';
  }
  if (last.result !== 'passed') await waitUntil(passes, { intervalMs, timeoutMs, signal });
  return last;
}

async function createCommandCheck(command: string, { client, writes, signal }: VerifierContext): Promise<Verify> {
  const isForOneWrite = hasIdPlaceholder({ command });
  /** The command checks all data, and its last run failed. */
  let isBroken = false;

  async function run(id: string): Promise<TrialCheck> {
    const failure = await client.check(fillRequest({ command }, id));
    if (failure === null) return passed;
    return { result: failure.code === 'app.timeout' ? 'unknown' : 'failed', why: client.describeLastAnswer() };
  }

  const first = await run(writes?.log.requests.at(-1)?.id ?? '');
  if (first.result !== 'passed') {
    const message = `--app-verify fails before any fault (${first.why}); repair the data, or correct the command`;
    throw new StackError('precondition.app-verify', message);
  }

  return async (id, waitMs) => {
    // Damage stays in the database, and must not be blamed on the trials that follow.
    const wasBroken = isBroken;
    const check = await (wasBroken ? run(id) : repeatWhileFailing(() => run(id), waitMs, signal));
    isBroken = check.result === 'failed' && !isForOneWrite;
    return wasBroken ? { result: 'skipped' } : check;
  };
}

/** `value` is null if the answer was no number. `requests` counts the writes that had been sent. */
type CounterReading = { readonly value: number | null; readonly requests: number };

/**
 * Follows a read that returns a counter. One clean write shows its step. After that, the counter must move by one step
 * for each acknowledged write, and may do so for each one that failed.
 */
async function createCounterCheck(
  read: AppRead,
  writes: TestWrites,
  expectation: Expectation,
  context: VerifierContext,
) {
  const { client, signal } = context;
  async function readCounter(): Promise<CounterReading> {
    const answer = await writes.log.check(() => readFromApp({ ...read, request: client.fill(read.request) }, ''));
    const isNumber = 'form' in answer && (answer.form === 'number' || answer.form === 'list');
    return { value: isNumber ? answer.copies : null, requests: writes.log.requests.length };
  }

  const first = await readCounter();
  await expectation.waitForWork(await sendCleanWrite(writes), signal);
  let before = await readCounter();
  if (first.value === null || before.value === null || before.value === first.value) {
    const hint = 'name its field with --app-read-count, or omit --app-read';
    const message = `A read without {id} must return a whole number that each write changes; ${hint}`;
    throw new StackError('precondition.app-read', message);
  }

  const step = before.value - first.value;
  const start = { value: before.value, requests: before.requests };

  /** Whether the counter has moved without a new request, but by no more than the earlier failed requests allow. */
  function mayCountFailedRequests(value: number): boolean {
    const { requests } = writes.log;
    if (!expectation.timing.hasWorker || requests.length > before.requests) return false;
    return (value - start.value) / step <= requests.length - start.requests;
  }

  async function compare(): Promise<TrialCheck> {
    const { value } = await readCounter();
    if (value === null || before.value === null) return { result: 'unknown', why: 'the read returned no number' };

    const steps = (value - before.value) / step;
    const sent = writes.log.requests.slice(before.requests);
    const acknowledged = sent.filter(({ isAcknowledged }) => isAcknowledged).length;
    if (steps >= acknowledged && steps <= sent.length) return passed;
    if (steps > 0 && mayCountFailedRequests(value))
      return { result: 'unknown', why: 'the read counts a late write, which may be the job of a failed request' };
    return {
      result: 'failed',
      why: `the read counts ${steps} of ${sent.length} writes, with ${acknowledged} acknowledged`,
    };
  }

  return async (_id: string, waitMs: number): Promise<TrialCheck> => {
    const check = await repeatWhileFailing(compare, waitMs, signal);
    before = await readCounter();
    return check;
  };
}

/** Proves that the checks pass without a fault. Returns null if there is none. @throws StackError `precondition` */
export async function createVerifier(
  context: VerifierContext,
  expectation: Expectation | null,
): Promise<Verify | null> {
  const { verify, writes } = context;
  const checks: Verify[] = [];
  // `hasRead` is true only for a read with `{id}`. A read without one returns a counter.
  if (writes?.app.read !== undefined && !writes.hasRead && expectation !== null)
    checks.push(await createCounterCheck(writes.app.read, writes, expectation, context));
  if (verify !== null) checks.push(await createCommandCheck(verify, context));
  if (checks.length === 0) return null;
  const success = verify === null ? { ...passed, isCounterOnly: true } : passed;

  return async (id, waitMs) => {
    const runAll = () => Promise.all(checks.map((check) => check(id, waitMs)));
    const results = await (writes?.log.check(runAll) ?? runAll());
    return results.find(({ result }) => result === 'failed') ?? results.find((check) => check !== passed) ?? success;
  };
}
