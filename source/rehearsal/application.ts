/** Starts and restarts the application under rehearsal, and checks whether it answers and stores its writes. */
import type { AppRequest } from '../base/app.ts';
import { StackError } from '../base/errors.ts';
import { formatSeconds } from '../base/format.ts';
import { pause, waitUntil } from '../base/wait.ts';
import type { TrialObservation } from '../model/drills/rehearsal.ts';
import type { DrillReason } from '../model/drills/report.ts';
import type { AppClient } from './app-client.ts';
import { type Expectation, quietMs } from './expectation.ts';
import type { AppLauncher } from './launcher.ts';
import { confirmRecovery, type RecoveryCheck } from './recovery.ts';
import type { TracedRequest } from './request-log.ts';
import { listIds, type TestWrites } from './writes.ts';

const minStartTimeoutMs = 60_000;
/** A server that cannot get its port is expected to exit within this time. */
const portConflictMs = 15_000;
const slowStartMs = 5_000;
const retryIntervalMs = 100;
const maxRefusals = 3;
/**
 * How long a 404 is tolerated. A server may listen before it has its routes, as JupyterHub's proxy does. One that was
 * slow to listen is slow with its routes too, so it gets `factor` times as long as its first 404 took to come.
 */
const notFoundGrace = { factor: 2, minMs: 2_000, maxMs: 12_000 };
/** HTTP statuses that ask the client to try again: a timeout, "too early" and "too many requests". */
const retryStatuses = [408, 425, 429];

export type Health = Pick<TrialObservation, 'health' | 'why' | 'output'>;
const working: Health = { health: 'working', why: null };
const stalled: Health = { health: 'stalled', why: 'new writes are acknowledged, but not stored' };

type ApplicationOptions = {
  /** Null if the write is a command that connects to the database itself. */
  readonly launcher: AppLauncher | null;
  readonly client: AppClient;
  readonly setup: string | null;
  readonly checks: readonly AppRequest[];
  readonly writes: TestWrites | null;
  /** How long the application may take to answer, and to recover. */
  readonly limitMs: number;
  readonly signal: AbortSignal;
  readonly print: (line: string) => void;
};

export const toHealth = ({ code, text }: DrillReason): Health => ({
  health: code === 'app.timeout' ? 'hanging' : 'failing',
  why: text,
});

const notFoundHint =
  'correct its URL. If the application was still starting, add --app with a URL that shows when it is ready';

/**
 * Returns a function that gets the HTTP status of each failure at the start, and tells whether further tries are
 * useless. That is so after `maxRefusals` refusals in a row, but a 404 must also outlast `notFoundGrace`. Without a
 * server, nothing is still starting, so each failure is a refusal.
 */
function createRefusalWatch(hasServer: boolean, minGraceMs: number): (status: number) => boolean {
  const startedAt = performance.now();
  let graceEndMs: number | null = null;
  let refusals = 0;
  return (status) => {
    const isRefusal = !hasServer || (status >= 400 && status < 500 && !retryStatuses.includes(status));
    refusals = isRefusal ? refusals + 1 : 0;
    if (status !== 404 || !hasServer) return refusals >= maxRefusals;

    const elapsedMs = performance.now() - startedAt;
    const graceMs = Math.min(notFoundGrace.maxMs, Math.max(minGraceMs, notFoundGrace.factor * elapsedMs));
    graceEndMs ??= elapsedMs + graceMs;
    return refusals >= maxRefusals && elapsedMs >= graceEndMs;
  };
}

/** In a GraphQL mutation, `{id}` may be meant to select a field, but paws-top takes it for its placeholder. */
function hintAtGraphQl(writes: TestWrites | null): string {
  const hasSelection = /\bmutation\b.*[\w)]\s*\{id\}/s.test(JSON.stringify(writes?.app.write ?? ''));
  return hasSelection ? '. {id} becomes a UUID, so write a GraphQL selection as { id }' : '';
}

const notStartedError = (problem: string): StackError =>
  new StackError('precondition.app-not-started', `The application ${problem}`);

export class Application {
  /** The health checks, and then the write. */
  readonly checks: readonly RecoveryCheck[];
  /** Null until the write has been learned. */
  expectation: Expectation | null = null;
  readonly #options: ApplicationOptions;
  /** How many writes `#waitForLastWrite` has dealt with. Later ones may still be waiting in a queue. */
  #settledWrites = 0;

  constructor(options: ApplicationOptions) {
    const { client, writes } = options;
    const checks = options.checks.map((request) => ({ request, send: () => client.check(request) }));
    if (writes !== null) checks.push({ request: writes.app.write, send: async () => (await writes.start()).failure });
    this.checks = checks;
    this.#options = options;
  }

  /**
   * Starts or restarts the application, and waits until it works. `occupiedOrigin` is the origin of the write if
   * another program already answers there. @throws StackError `precondition`
   */
  async start(occupiedOrigin: string | null = null): Promise<void> {
    const { launcher, client, setup, writes, limitMs, print } = this.#options;
    writes?.log.close();
    await writes?.log.rows.pause();
    await launcher?.start();
    if (occupiedOrigin !== null) await this.#ruleOutSecondInstance(occupiedOrigin);

    const timeoutMs = Math.max(minStartTimeoutMs, limitMs);
    const needsValue = JSON.stringify(this.checks.map(({ request }) => request)).includes('{setup}');
    const notice = setTimeout(() => print(`  still waiting for it: ${client.describeLastAnswer()}`), slowStartMs);
    try {
      if (setup !== null)
        await this.#repeatUntilSuccess('--app-setup', () => client.runSetup(setup, needsValue), timeoutMs);
      for (const { request, send } of this.checks) {
        // A 404 for a write that has never worked may well be a wrong URL, so it is given less time.
        const isUntriedWrite = request === writes?.app.write && this.expectation === null;
        const minGraceMs = isUntriedWrite ? notFoundGrace.minMs : notFoundGrace.maxMs;
        await this.#repeatUntilSuccess('the request', send, timeoutMs, minGraceMs);
      }
    } finally {
      clearTimeout(notice);
    }
    if (!(await this.#waitForLastWrite(timeoutMs)))
      throw notStartedError('acknowledges writes after its restart, but does not store them; check its log');
    await writes?.log.rows.resume();
  }

  /** Sends each health check once, so that the log knows what the health checks themselves write. */
  async learnHealthChecks(): Promise<void> {
    const { checks, client, writes, signal } = this.#options;
    if (checks.length === 0) return;
    await writes?.log.learnHealthChecks(async () => {
      for (const request of checks) await client.check(request);
      await pause(quietMs, signal);
    });
  }

  hasExited(): boolean {
    return this.#options.launcher?.describeExit() != null;
  }

  /** Replaces `health` with the exit if the process has ended, because that explains any other symptom. */
  preferExit(health: Health): Health {
    const { launcher } = this.#options;
    const why = launcher?.describeExit() ?? null;
    return launcher === null || why === null ? health : { health: 'exited', why, output: launcher.readOutput() };
  }

  /** Waits until requests succeed, and a new write is stored. */
  async checkHealth(): Promise<Health> {
    const { writes, limitMs, signal } = this.#options;
    writes?.log.close();
    const failure = await confirmRecovery(this.checks, { limitMs, signal, hasExited: () => this.hasExited() });
    if (failure !== null) return this.preferExit(toHealth(failure));
    const isStalled = !this.hasExited() && !(await this.#waitForLastWrite(limitMs));
    return this.preferExit(isStalled ? stalled : working);
  }

  /**
   * Another program already listens at `origin`. A second instance of it exits, because its port is taken. A command that
   * keeps running is accepted, because it may be that program's worker.
   */
  async #ruleOutSecondInstance(origin: string): Promise<void> {
    const { launcher, print, signal } = this.#options;
    const delay = formatSeconds(portConflictMs);
    print(`  another program listens at ${origin}, and gets the test writes in ${delay}; Ctrl+C prevents that`);
    const waiting = { intervalMs: retryIntervalMs, timeoutMs: portConflictMs, signal };
    if (!(await waitUntil(() => this.hasExited(), waiting))) return;

    const hint = 'stop that program, or use --attach for a container';
    throw notStartedError(
      `${launcher?.describeExit()} at its start, and another program listens at ${origin}; ${hint}`,
    );
  }

  async #repeatUntilSuccess(
    name: string,
    send: RecoveryCheck['send'],
    timeoutMs: number,
    minGraceMs = notFoundGrace.maxMs,
  ): Promise<void> {
    const { launcher, client, writes, signal } = this.#options;
    const isFinalRefusal = createRefusalWatch(launcher !== null, minGraceMs);
    const hint = 'check its command and its URL, and that it is not running already';

    const hasSucceeded = async (): Promise<boolean> => {
      const failure = await send();
      if (this.hasExited()) throw notStartedError(`${launcher?.describeExit()} at its start; ${hint}`);
      if (failure === null) return true;
      // The application is still starting, and its migrations must not count as the work of the failed request.
      writes?.log.close();

      const status = client.lastAnswer?.status ?? 0;
      if (isFinalRefusal(status)) {
        const fix = status === 404 ? notFoundHint : `correct it, or its login${hintAtGraphQl(writes)}`;
        throw notStartedError(`rejects ${name} (${client.describeLastAnswer()}); ${fix}`);
      }
      return false;
    };

    if (await waitUntil(hasSucceeded, { intervalMs: retryIntervalMs, timeoutMs, signal })) return;
    signal.throwIfAborted();
    throw notStartedError(
      `fails ${name} for ${formatSeconds(timeoutMs)} (${client.describeLastAnswer()}); if it needs longer to start, raise --timeout. Otherwise, ${hint}`,
    );
  }

  /** Returns whether the last acknowledged write gets stored. A slow worker gets more time while its backlog shrinks. */
  async #waitForLastWrite(timeoutMs: number): Promise<boolean> {
    const { writes, signal } = this.#options;
    const { expectation } = this;
    const recent = writes?.log.requests.slice(this.#settledWrites) ?? [];
    const last = recent.findLast(({ isAcknowledged }) => isAcknowledged);
    this.#settledWrites += recent.length;
    if (writes === null || expectation === null || last === undefined) return true;

    await expectation.waitForWork(last, signal);
    const countMissing = async (): Promise<number> => {
      if (!writes.hasRead) return recent.filter((request) => expectation.isUnprocessed(request)).length;
      await writes.readBack(listIds(recent));
      return writes.tally(recent).lostIds.length;
    };

    // The first round does not wait. It only measures the backlog, which each later round must reduce.
    let waitMs = 0;
    let backlog = Number.POSITIVE_INFINITY;
    while (!(await this.#waitUntilStored(last, writes, expectation, waitMs))) {
      const missing = await countMissing();
      if (missing >= backlog) return false;
      backlog = missing;
      waitMs = timeoutMs + writes.withinMs;
    }
    return true;
  }

  /** Asks the user's read if there is one, and otherwise goes by the request's statements. */
  async #waitUntilStored(request: TracedRequest, writes: TestWrites, expectation: Expectation, waitMs: number) {
    const { signal } = this.#options;
    if (writes.hasRead) return writes.waitUntilStored(request.id, waitMs, () => this.hasExited());
    function isDone(): boolean {
      if (expectation.isUnprocessed(request)) return false;
      if (!expectation.timing.hasWorker) return true;
      // The result `dropped` means that a write is missing, which the worker may still make.
      return expectation.compareStatements(request, { isAcknowledged: true }).result !== 'dropped';
    }
    if (await waitUntil(isDone, { intervalMs: retryIntervalMs, timeoutMs: waitMs, signal })) return true;
    // After a real wait, a request that is stored in part is enough. The trial's comparison judges the missing part.
    return waitMs > 0 && !expectation.isUnprocessed(request);
  }
}
