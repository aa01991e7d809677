/** Waits until services work and jobs have completed. `judgeService` gives their state; this file adds the timeouts. */

import { setTimeout as sleep } from 'node:timers/promises';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatDuration, formatList, sanitizeLine } from '../../base/format.ts';
import { isApplication } from '../../base/topology.ts';
import { createObstacleReporter, retryOnce } from '../../base/wait.ts';
import { summarizeError } from '../../evidence/classify/error-list.ts';
import { summarizeLogLine } from '../../evidence/classify/log-entries.ts';
import type { ObservedService } from '../../evidence/observe/service-run.ts';
import { ServiceObserver } from '../../evidence/observe/services.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { createContainerRedactor } from '../../platform/container-secrets.ts';
import { readLogLines } from '../../platform/log-lines.ts';
import type { Platform, UsageSampler } from '../../platform/platform.ts';
import { showsProgress } from '../../stack/services/ports.ts';
import { judgeService } from '../../stack/services/state.ts';
import type { ServiceJudgement } from '../../stack/services/types.ts';
import { findPublishedPorts } from '../../systems/find/published-ports.ts';
import { recogniseContainerRole } from '../../systems/find/recognise.ts';
import { type ChangeProgress, OutputError, type OutputLine } from '../progress.ts';
import { defaultWaitTimeoutMs, pollMembers, type Session } from '../session.ts';

export type AwaitedContainer = {
  readonly id: string;
  readonly name: string;
  readonly mustComplete: boolean;
  /** It may be a server after all, so its completion is awaited only for `doubtfulJobMs`. */
  readonly mayKeepRunning?: boolean;
  /** The container was running before the change, so a failure may be an old one that the change is about to cure. */
  readonly mayRecover?: boolean;
  /** The caller waits for its cluster's verdict. A member fails its health check while it rewinds or copies the leader. */
  readonly isJudgedByCluster?: boolean;
};

/** Tells whether the project accepts the finding `containers.not-serving`. Asked only if that is about to fail the wait. */
type AcceptanceCheck = () => Promise<boolean>;

export const createAcceptanceCheck =
  (session: Session): AcceptanceCheck =>
  async () => {
    const state = await pollMembers(session);
    return state?.snapshot.accepted?.includes('containers.not-serving') === true;
  };

/** Its `state` is the judgement, such as `starting` or `failing`, whereas `container.state` is the engine's. */
type JudgedService = ObservedService & ServiceJudgement & { readonly portFailure?: StackError | undefined };

const intervalMs = 150;
/** How often the containers are checked during another wait. */
const watchIntervalMs = 1_000;
/** A program that cannot start usually exits within this time. One that has already crashed must last longer. */
const settleMs = { first: 1_000, afterCrash: 5_000 };
/** An application may crash a few times until its database is up. The engine's delays add up to 13 s by then. */
const maxRestarts = 7;
/** Twice the default interval of a health check, and the longest delay of a restart policy. */
const recoveryMs = 65_000;
/** How long a service may fail to serve. It gets longer if it has only logged an error, because it may be trying again. */
const closedPortMs = { withKnownCause: 1_000, afterError: 15_000 };
const doubtfulJobMs = 30_000;
/** How long the engine may fail to show a service's ports. */
const unreadPortsMs = 30_000;
/** A health check with a longer interval may be all that a start waits for. */
const slowCheckMs = 10_000;
const logLineCount = 8;

/** The role is left out, because a job may use a server's image, and must not be judged as that server. */
function toService(details: ContainerDetails, isJob = false): ObservedService {
  const container = { ...details.container, ...findPublishedPorts(details), role: null, ...(isJob && { isJob }) };
  return { container, details };
}

const findProblem = ({ remarks }: ServiceJudgement) => remarks.find(({ level }) => level !== 'ok');

/** Whether the container is an unhealthy member that this wait ignores, because the cluster's verdict will judge it. */
const isLeftToCluster = ({ container }: JudgedService, awaited: AwaitedContainer | undefined): boolean =>
  awaited?.isJudgedByCluster === true && container.state === 'running' && container.health === 'unhealthy';

/** Whether more waiting cannot help a service that has been failing for this long. */
function hasFailedForGood(service: JudgedService, failingMs = 0): boolean {
  const { container, observed, state } = service;
  const problem = findProblem(service);
  if (problem === undefined) return false;
  if (container.state === 'exited') return true;
  if (state !== 'failing') return false;
  if (problem.code === 'containers.not-serving')
    return failingMs >= (hasKnownCause(service) ? closedPortMs.withKnownCause : closedPortMs.afterError);
  if (container.state === 'restarting') return container.restarts >= maxRestarts || failingMs > recoveryMs;
  if (container.state !== 'running' || container.health === 'unhealthy') return true;
  // What is left is a crash loop whose container runs at the moment. This run may be the one that lasts, so the wait
  // gives up only while the uptime is short, which means that it has just crashed again.
  return failingMs > recoveryMs && (observed?.uptimeMs ?? 0) < settleMs.afterCrash;
}

/** Whether the failure has a known fix, or the log shows a crash. The program is then not expected to recover. */
const hasKnownCause = (service: JudgedService): boolean =>
  findProblem(service)?.fix !== undefined || service.observed?.log?.phase === 'crashed';

/** Whether reading the ports again may help. It will not in an image without `cat`, or if the engine refuses to run it. */
const mayReadPortsLater = ({ portFailure }: JudgedService): boolean =>
  portFailure !== undefined && !['precondition', 'not-permitted', 'rejected'].includes(portFailure.kind);

/** Says that a container waits for a health check that seldom runs; null if it does not. */
export function explainSlowHealthCheck({ container, healthIntervalMs = 0 }: ContainerDetails): string | null {
  if (container.state !== 'running' || container.health !== 'starting' || healthIntervalMs <= slowCheckMs) return null;
  const fix = 'a shorter interval, or start_period with start_interval, would end the wait sooner';
  return `${container.name} has yet to pass its health check, which runs every ${formatDuration(healthIntervalMs)}; ${fix}`;
}

function explainWait({ container, details, portFailure, remarks: [remark] }: JudgedService): string {
  if (portFailure !== undefined) return `cannot read the ports of ${container.name}: ${portFailure.message}`;
  const fallback = container.isJob ? 'is a job that still runs' : 'has only just started';
  return explainSlowHealthCheck(details) ?? `${container.name} ${remark?.text ?? fallback}`;
}

function isReady(service: JudgedService, now: number): boolean {
  const { container, state } = service;
  const { health, restarts, startedAt, isJob, exitCode } = container;
  if (state === 'starting' || state === 'failing' || mayReadPortsLater(service)) return false;
  if (container.state !== 'running') return exitCode === 0;
  if (isJob) return false;
  const minUptimeMs = restarts === 0 ? settleMs.first : settleMs.afterCrash;
  return health === 'healthy' || now - (startedAt ?? 0) >= minUptimeMs;
}

/** Returns the end of a container's log since its last start, without its secrets; nothing if it cannot be read. */
export async function readLastLines(
  platform: Pick<Platform, 'list' | 'logs'>,
  details: ContainerDetails,
): Promise<readonly string[]> {
  const { container, lastStartAt } = details;
  const secondBeforeStart = (lastStartAt ?? 0) / 1_000 - 1;
  const range = { tail: logLineCount, since: secondBeforeStart.toFixed(0) };
  const lines = await readLogLines({ platform, id: container.id }, range).catch(fallbackOnStackError([]));
  const redact = createContainerRedactor(details, await platform.list().catch(fallbackOnStackError([])));
  // A line of JSON has its message in a field, which may be far to the right.
  return lines.map(({ text }) => redact(sanitizeLine(text.startsWith('{') ? summarizeLogLine(text) : text)));
}

/** A log may quote the values of rows. */
export const quoteLogLine = (line: string, indent = ''): OutputLine => ({
  short: indent + summarizeError(line),
  whole: indent + line,
});

async function createFailure(platform: Platform, failed: JudgedService): Promise<OutputError> {
  const summary = `${failed.container.name} ${findProblem(failed)?.text}`;
  const lines = (await readLastLines(platform, failed.details)).map((line) => quoteLogLine(line));
  return new OutputError('rejected.service-failed', summary, lines);
}

/** @throws OutputError for the first of these containers that has failed, with the end of its log */
export async function assertNoneFailed(platform: Platform, containers: readonly ContainerDetails[]): Promise<void> {
  for (const service of containers.map((details) => toService(details))) {
    const judged = { ...service, ...judgeService(service) };
    if (hasFailedForGood(judged)) throw await createFailure(platform, judged);
  }
}

/** Judges the awaited containers in each round of one wait, and remembers since when each has been failing. */
class ReadinessCheck {
  readonly #platform: Platform;
  readonly #observer = new ServiceObserver();
  readonly #startedAt = performance.now();
  /** By container id, in monotonic ms. */
  readonly #failingSince = new Map<string, number>();
  readonly #acceptsClosedPorts: AcceptanceCheck;
  /** The project accepts services that do not serve, so their ports and logs are no longer observed. */
  #areClosedPortsAccepted = false;
  /** Since when the ports of some container have been unread, in monotonic ms. */
  #unreadSince: number | null = null;
  #sampler: UsageSampler | undefined;
  /** The containers that were still starting in the last round, and whose CPU usage the next round samples. */
  #startingIds: readonly string[] = [];

  constructor(platform: Platform, acceptsClosedPorts: AcceptanceCheck) {
    this.#acceptsClosedPorts = acceptsClosedPorts;
    this.#platform = platform;
  }

  /**
   * Returns the services in the given order. The scope `all` observes each one afresh, and `due` only those that may
   * have changed. @throws StackError if one has failed or disappeared
   */
  async judge(awaited: readonly AwaitedContainer[], scope: 'all' | 'due'): Promise<readonly JudgedService[]> {
    const services = await this.#addUsage(await Promise.all(awaited.map((container) => this.#inspect(container))));
    // Running members are left out, because their system's probe checks them.
    const observable = services.filter(
      ({ container, details }) =>
        container.state !== 'running' || isApplication({ role: recogniseContainerRole(details) }),
    );
    const observed = this.#areClosedPortsAccepted ? [] : observable;
    await this.#observer.observe(this.#platform, observed, this.#unreadSince === null ? scope : 'all');
    const observations = new Map(this.#observer.list().map((entry) => [entry.id, entry]));
    const judged = services
      .map((service) => ({ ...service, observed: observations.get(service.container.id) }))
      .map((service) => ({
        ...service,
        ...judgeService(service),
        portFailure: this.#observer.findPortFailure(service.container.id),
      }));
    const starting = judged.filter(({ state, observed }) => state === 'starting' && observed?.listeners);
    this.#startingIds = starting.map(({ container }) => container.id);
    this.#assertPortsAreRead(judged);

    const isAnyStarting = judged.some(({ state }) => state === 'starting');
    const failed = judged.find(
      (service, index) =>
        !isLeftToCluster(service, awaited[index]) &&
        this.#hasFailed(service, { mayRecover: awaited[index]?.mayRecover === true, isAnyStarting }),
    );
    if (failed === undefined) return judged;
    if (findProblem(failed)?.code === 'containers.not-serving') {
      this.#areClosedPortsAccepted = await this.#acceptsClosedPorts();
      if (this.#areClosedPortsAccepted) return this.judge(awaited, scope);
    }
    throw await createFailure(this.#platform, failed);
  }

  /** Lists what the user should know about services that are ready. */
  listNotes(judged: readonly JudgedService[]): readonly string[] {
    const notes = judged.flatMap(({ container, remarks }) => remarks.map(({ text }) => `${container.name} ${text}`));
    const unchecked = this.#observer.listUnchecked().map((text) => `not checked: ${text}`);
    return [...notes, ...unchecked];
  }

  /** @throws StackError once the engine has failed for too long to show a service's ports */
  #assertPortsAreRead(judged: readonly JudgedService[]): void {
    const unread = judged.find(mayReadPortsLater);
    if (unread === undefined) {
      this.#unreadSince = null;
      return;
    }
    this.#unreadSince ??= performance.now();
    if (performance.now() - this.#unreadSince < unreadPortsMs) return;
    const problem = `cannot tell whether ${unread.container.name} serves its ports: ${unread.portFailure?.message}`;
    throw new StackError('timeout.ports-unread', `${problem}; it keeps running, so try again`);
  }

  async #inspect({ id, name, mustComplete, mayKeepRunning }: AwaitedContainer): Promise<ObservedService> {
    const details = await retryOnce(() => this.#platform.inspect(id));
    if (details === null) throw new StackError('rejected.service-failed', `${name} was removed while it was starting`);
    const isOverdue = mayKeepRunning && performance.now() - this.#startedAt > doubtfulJobMs;
    return toService(details, mustComplete && !isOverdue);
  }

  /** Adds the CPU usage of starting services, which shows progress where a program such as a compiler logs nothing. */
  async #addUsage(services: readonly ObservedService[]): Promise<readonly ObservedService[]> {
    const starting = services.filter(({ container }) => this.#startingIds.includes(container.id));
    if (starting.length === 0) return services;

    this.#sampler ??= this.#platform.usage?.();
    const samples = await this.#sampler?.sample(
      starting.map(({ container: { id }, details: { pid } }) => ({ id, pid })),
    );
    return services.map((service) => {
      const sample = samples?.get(service.container.id);
      return sample instanceof Error ? service : { ...service, cpuPercent: sample?.cpuPercent };
    });
  }

  /** Updates the time since which the service has been failing, and returns whether to give up on it. */
  #hasFailed(
    service: JudgedService,
    { mayRecover, isAnyStarting }: Readonly<Record<'mayRecover' | 'isAnyStarting', boolean>>,
  ): boolean {
    const { id } = service.container;
    const now = performance.now();
    const since = this.#failingSince.get(id) ?? now;
    // A service that does not serve may be waiting for one that is still starting, so that time does not count.
    const mayBeWaiting =
      isAnyStarting && findProblem(service)?.code === 'containers.not-serving' && !hasKnownCause(service);
    // The verdict gives up on a long start, but a wait has the user's timeout.
    if (findProblem(service)?.code === 'containers.not-serving' && showsProgress(service)) {
      this.#failingSince.delete(id);
      return false;
    }
    if (service.state === 'failing' && !mayBeWaiting) this.#failingSince.set(id, since);
    else this.#failingSince.delete(id);

    const mayTryAgain = service.container.state !== 'exited' && !hasKnownCause(service);
    if (mayRecover && mayTryAgain && now - this.#startedAt < recoveryMs) return false;
    return hasFailedForGood(service, now - since);
  }
}

/** The one wait for health checks, jobs and ports, with the project's and the user's settings. See `waitForContainers`. */
export const waitUntilServing = (
  session: Session,
  awaited: readonly AwaitedContainer[],
  progress: ChangeProgress,
): Promise<readonly string[]> =>
  waitForContainers(session.engine.platform, awaited, progress, createAcceptanceCheck(session), session.waitTimeoutMs);

/**
 * Returns the names of the containers whose ports can never be read, and which are therefore only known to run.
 * @throws StackError if one of the containers fails or disappears; the signal's reason when aborted
 */
export async function waitForContainers(
  platform: Platform,
  awaited: readonly AwaitedContainer[],
  { detail, note, signal }: ChangeProgress,
  acceptsClosedPorts: AcceptanceCheck = async () => false,
  timeoutMs = defaultWaitTimeoutMs,
): Promise<readonly string[]> {
  if (awaited.length === 0) return [];
  const deadline = performance.now() + timeoutMs;
  const { ms: skewMs } = await platform.skew();
  const check = new ReadinessCheck(platform, acceptsClosedPorts);

  const reportObstacle = createObstacleReporter(note);

  // A round judges only the `pending` containers. The wait ends when a round over all of `awaited` finds them ready.
  for (let pending = awaited; ;) {
    const isFullRound = pending === awaited;
    const judged = await check.judge(pending, isFullRound ? 'all' : 'due');
    const judgedHere = judged.filter((service, index) => !isLeftToCluster(service, pending[index]));
    const unready = judgedHere.filter((service) => !isReady(service, Date.now() + skewMs));
    if (unready.length === 0 && isFullRound) {
      for (const text of check.listNotes(judgedHere)) note(text);
      return judgedHere.filter(({ portFailure }) => portFailure !== undefined).map(({ container }) => container.name);
    }
    if (unready[0] === undefined) {
      // All are checked once more, because a container that was ready may have crashed since.
      pending = awaited;
      continue;
    }

    pending = pending.filter(({ id }) => unready.some(({ container }) => container.id === id));
    const names = formatList(pending.map(({ name }) => name));
    if (performance.now() > deadline) {
      const problem = `timed out after ${formatDuration(timeoutMs)} waiting for ${names}: ${explainWait(unready[0])}`;
      const lines = (await readLastLines(platform, unready[0].details)).map((line) => quoteLogLine(line));
      throw new OutputError(
        'timeout.condition',
        `${problem}; it keeps running, and --wait-timeout sets this limit`,
        lines,
      );
    }
    detail(`waiting for ${names}`);
    reportObstacle(explainWait(unready[0]));
    await sleep(intervalMs);
    signal?.throwIfAborted();
  }
}

/** Runs a further wait, and ends it as soon as one of the containers fails. @throws StackError */
export async function waitUnlessFailing(
  platform: Platform,
  awaited: readonly AwaitedContainer[],
  acceptsClosedPorts: AcceptanceCheck,
  wait: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const ended = new AbortController();
  const check = new ReadinessCheck(platform, acceptsClosedPorts);
  async function watch(): Promise<never> {
    for (;;) {
      await sleep(watchIntervalMs, undefined, { signal: ended.signal });
      await check.judge(awaited, 'due');
    }
  }
  await Promise.race([wait(ended.signal), watch()]).finally(() => ended.abort());
}
