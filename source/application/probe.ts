/** Health-checks the user's application throughout a drill, and measures its downtime and recovery from those checks. */
import type { HealthCheckedApp } from '../base/app.ts';
import { median } from '../base/median.ts';
import { pause, waitUntil, withTimeout } from '../base/wait.ts';
import { type Availability, assessAvailability, type Interval, lengthOf } from '../ledger/outages.ts';
import type { AppObservations } from '../model/drills/app.ts';
import type { WriteAttempt } from '../model/drills/ledger.ts';
import type { AppDrillResult, DrillReason } from '../model/drills/report.ts';
import { maxLateAnswerMs, slowResponseMs } from '../stack/late-members.ts';
import { appSteadyMs, maxAppRecoveryMs } from '../systems/contract/drills/durations.ts';
import { type AppResponse, type CheckApp, checkApp, redactedAppName } from './app.ts';
import { createAppWriter } from './app-writes.ts';
import { createPace, firstTimeoutMs } from './pace.ts';
import type { ProgressRecorder } from './progress.ts';
import { findAppRuntime } from './runtime.ts';

/** The interval and the timeouts are those for a fast application; see pace.ts. */
const probeIntervalMs = 100;
const requestTimeoutMs = 1_000;
/** Commands can be slow to start, so they get a longer timeout and run one at a time. */
const commandTimeoutMs = 5_000;
/** Gaps between successful responses up to this long are normal. A longer gap is an outage. */
const outageThresholdMs = 1_000;

export type AppCheckSample = { readonly at: number; readonly endedAt: number; readonly failure: DrillReason | null };

/** What was learned about the application besides the times of its checks. */
type ProbeFindings = Pick<AppObservations, 'unproven' | 'connectsPerRequest' | 'runtime'> & {
  readonly isRedirected?: true;
  /** The application replaced the connections that an imitated failover broke, and no check failed. */
  readonly hasReconnectedSilently?: true;
  /** Why the application did not work while the fault held, and when the wait for it ended. */
  readonly unrecovered?: { readonly reason: DrillReason; readonly at: number };
};

/**
 * Health-checks an application repeatedly until stopped. Times are monotonic ms. A check that has timed out is left open
 * for `patienceMs`, to see whether it is ever answered.
 */
export function startAppProbe(app: HealthCheckedApp, check: CheckApp = checkApp, patienceMs = 0) {
  const samples: AppCheckSample[] = [];
  const stopping = new AbortController();
  const { signal } = stopping;
  const request = 'write' in app ? app.write : app;
  const isCommand = 'command' in request;
  const pace = createPace(isCommand ? commandTimeoutMs : requestTimeoutMs);
  const writer = 'write' in app ? createAppWriter(app, firstTimeoutMs + patienceMs) : null;
  /** The times at which the unanswered checks were sent. */
  const unanswered = new Set<number>();
  const findings: ProbeFindings = {};
  const record = (more: ProbeFindings): void => void Object.assign(findings, more);
  /** The headers of the last response that name the server's software. */
  let software = '';
  let isPaused = false;
  let mayOverlap = true;
  let responses = 0;
  let inProgress = 0;

  function onResponse(response: AppResponse): void {
    responses += 1;
    software = response.software ?? '';
    if (response.isFromOtherPage) record({ isRedirected: true });
  }

  /** Sends one check, and waits for its answer beyond `timeoutMs`, for as long as `patienceMs` allows. */
  async function send(at: number, timeoutMs: number): Promise<DrillReason | null> {
    inProgress += 1;
    const failure = await (writer?.write(onResponse) ?? check(request, timeoutMs + patienceMs, onResponse));
    inProgress -= 1;
    if (failure === null) pace.recordSuccess(performance.now() - at);
    if (failure?.code !== 'app.timeout') unanswered.delete(at);
    return failure;
  }

  /** Records one check as a sample. Resolves when the next check may follow: once this one is answered or overdue. */
  async function checkOnce(): Promise<void> {
    const at = performance.now();
    const timeoutMs = pace.timeoutMs();
    const answer = send(at, timeoutMs);
    const recorded = withTimeout(answer, timeoutMs, () => {
      if (patienceMs > 0) unanswered.add(at);
      return { code: 'app.timeout', text: `no answer within ${timeoutMs / 1_000} s` };
    }).then((failure) => {
      if (!signal.aborted) samples.push({ at, endedAt: performance.now(), failure });
    });
    await (isCommand ? recorded : withTimeout(answer, pace.overdueMs(), () => null));
  }

  async function checkLoop(): Promise<void> {
    while (!signal.aborted) {
      const isHeldBack = isPaused || (!mayOverlap && inProgress > 0);
      const pending = isHeldBack ? null : checkOnce();
      if (isCommand) await pending;
      await Promise.all([pending, pause(probeIntervalMs, signal)]);
    }
  }

  void checkLoop();
  return {
    name: redactedAppName(app),
    isDiscovered: 'isDiscovered' in app,
    /** Present if the checks are writes. */
    writer,
    pace,
    samples: (): readonly AppCheckSample[] => samples,
    /** Counts the checks that were left open and have had no answer. */
    countUnanswered: (since = 0): number => [...unanswered].filter((at) => at >= since).length,
    /** Counts the expected responses, even those that came too late. */
    countResponses: (): number => responses,
    isIdle: (): boolean => inProgress === 0 && (writer?.isIdle() ?? true),
    findings,
    record,
    findRuntime: () => findAppRuntime(request, software),
    /** Use it only before the fault, where a gap is no downtime. */
    setPaused(value: boolean): void {
      isPaused = value;
    },
    /** From now on, each check waits for the previous one, even if that is overdue. */
    stopOverlapping(): void {
      mayOverlap = false;
    },
    /** The checks in the form that the charts of writes take. */
    attempts: (): readonly WriteAttempt[] => samples.map(toAttempt),
    /** Returns the failure reason of the latest check, or null if it succeeded. */
    error: (): string | null => (samples.length === 0 ? 'no answer yet' : (findLatest(samples).failure?.text ?? null)),
    stop(): void {
      stopping.abort();
      void writer?.stop();
    },
  };
}

export type AppProbe = ReturnType<typeof startAppProbe>;

function toAttempt({ at, endedAt, failure }: AppCheckSample): WriteAttempt {
  const outcome = failure === null ? 'acked' : 'failed';
  return { id: '', member: '', sentAt: at, endedAt, outcome, isToOldPrimary: false, why: null };
}

const listDurations = (checks: readonly AppCheckSample[]): number[] =>
  checks.filter(({ failure }) => failure === null).map(({ at, endedAt }) => endedAt - at);

/** Applies the rules for outages of database writes (ledger/outages.ts) to the checks. */
function assessChecks(checks: readonly AppCheckSample[], faultAt: number, steadyMs = appSteadyMs): Availability {
  // A check that timed out belongs to the moment at which it was sent, not to that at which we stopped waiting.
  const dated = checks.map((check) =>
    check.failure?.code === 'app.timeout' ? { ...check, endedAt: check.at } : check,
  );
  // Responses from a slow application are always one response time apart.
  const toleratedGapMs = outageThresholdMs + (median(listDurations(checks)) ?? 0);
  const to = maxOf(checks.map(({ endedAt }) => endedAt));
  return assessAvailability(dated.map(toAttempt), { faultAt, to, toleratedGapMs, steadyMs });
}

/** Whether the checks have succeeded for long enough, after `since` and after the last failure. */
export const isAppSteady = ({ samples }: Pick<AppProbe, 'samples'>, since: number, steadyMs = appSteadyMs): boolean =>
  assessChecks(samples(), since, steadyMs).ending === 'steady';

/** How long it takes to see that the checks are steady: a slow one may straddle each end of the period. */
export const estimateSteadyPeriodMs = ({ pace }: AppProbe): number => appSteadyMs + 2 * pace.usualMs();

/** An application that fails on and off has a few good seconds by chance, so it is watched for longer. */
const flapping = { minOutages: 8, steadyMs: 10_000 };

/**
 * Waits until all applications are steady, or until the timeout. An application that had not recovered while the fault
 * held (`unrecovered`) gets only `recoveryGraceMs`.
 */
export async function waitForAppRecovery(
  probes: readonly AppProbe[],
  signal: AbortSignal,
  timeoutMs = maxAppRecoveryMs,
): Promise<void> {
  const since = performance.now();
  function isDecided(probe: AppProbe): boolean {
    if (probe.findings.unrecovered !== undefined && performance.now() - since >= recoveryGraceMs) return true;
    if (!isAppSteady(probe, since)) return false;
    const startedAt = probe.samples()[0]?.at ?? since;
    const { outages, ending } = assessChecks(probe.samples(), startedAt, flapping.steadyMs);
    return outages.length < flapping.minOutages || ending === 'steady';
  }
  await waitUntil(() => probes.every(isDecided), { intervalMs: probeIntervalMs, timeoutMs, signal });
}

/** No monotonic time is earlier, so all checks count. */
const sinceStart = 0;

/** Stops the checks. It first waits up to two steady periods, to tell a single recent failure from a relapse. */
export async function endAppChecks(probes: readonly AppProbe[], signal: AbortSignal): Promise<void> {
  const endings = probes.map(async (probe) => {
    const isDecided = (): boolean => probe.findings.unrecovered !== undefined || isAppSteady(probe, sinceStart);
    await waitUntil(isDecided, { intervalMs: probeIntervalMs, timeoutMs: 2 * estimateSteadyPeriodMs(probe), signal });
    probe.stop();
  });
  await Promise.all(endings);
}

/** Waits briefly until the applications are healthy before a fault, and longer for one that merely answers late. */
export async function waitForHealthyApps(probes: readonly AppProbe[], signal: AbortSignal): Promise<void> {
  const areHealthy = () => probes.every((probe) => probe.error() === null);
  await waitUntil(areHealthy, { intervalMs: probeIntervalMs, timeoutMs: slowResponseMs, signal });

  // A discovered application that is unhealthy is left out, so it must not delay every drill.
  const required = probes.filter((probe) => !probe.isDiscovered);
  const isLate = ({ samples }: AppProbe) =>
    samples().length === 0 || findLatest(samples()).failure?.code === 'app.timeout';
  const isLearningPace = ({ error, pace }: AppProbe) => error() === null && !pace.isKnown();
  const haveAnswered = () => !required.some(isLate) && !probes.some(isLearningPace);
  await waitUntil(haveAnswered, { intervalMs: probeIntervalMs, timeoutMs: maxLateAnswerMs, signal });
}

type Session = { readonly recorder: ProgressRecorder; readonly signal: AbortSignal };

/** An application's writes are read back if any of this many last checks succeeded. */
const recentChecks = 10;

/**
 * Records each application's runtime, and checks that its read can tell a stored id from a missing one. Call it before
 * the fault, when the applications are healthy. @throws StackError `precondition`
 */
export async function proveAppReads(probes: readonly AppProbe[], { recorder, signal }: Session): Promise<void> {
  for (const { name, writer, findRuntime, record } of probes) {
    // The runtime is found now, because the fault may end the application's process.
    const runtime = await findRuntime();
    if (runtime !== 'unknown') record({ runtime });
    if (writer === null) continue;
    recorder.note('app', `${name} stores ids that begin with ${writer.result().idPrefix}; they stay in its database`);
    await writer.proveRead(signal);
  }
}

/** Stops the checks, and reads the applications' writes back. */
export async function readBackAppWrites(probes: readonly AppProbe[], signal: AbortSignal): Promise<void> {
  for (const probe of probes) probe.stop();
  const reads = probes.map(({ writer, samples }) => {
    const isHealthy = samples()
      .slice(-recentChecks)
      .some(({ failure }) => failure === null);
    return writer?.readBack(signal, isHealthy);
  });
  await Promise.all(reads);
}

const findLatest = (samples: readonly AppCheckSample[]) => samples.reduce((a, b) => (b.at >= a.at ? b : a));

/** An application is not blamed for a database outage unless it also fails for this long while the database is writable. */
const recoveryGraceMs = 10_000;

type DrillTimes = {
  readonly injectedAt: number;
  /** When the application's databases accepted writes again. Null if unknown. */
  readonly writableAt: number | null;
  /** The intervals in which at least one of its databases acknowledged no writes. */
  readonly databaseOutages?: readonly Interval[];
  /** Those of the outages in which no client could write, by whichever route. By default, all of them. */
  readonly totalOutages?: readonly Interval[];
  /** The failover was only imitated, on a single server. */
  readonly isImitation?: boolean;
  /** The user stopped the drill early. */
  readonly isStopped?: boolean;
};

type MeasuredApp = Pick<AppProbe, 'name' | 'samples'> & Partial<Pick<AppProbe, 'writer' | 'findings'>>;

/** Measures an application's longest downtime, its recovery time, and whether it is still failing at the end. */
export function measureAppDowntime(app: MeasuredApp, times: DrillTimes): AppDrillResult {
  const { unrecovered, isRedirected, hasReconnectedSilently, ...observations } = app.findings ?? {};
  const checks = app.samples().toSorted((a, b) => a.endedAt - b.endedAt);
  const durations = listDurations(checks);
  const lastFailure = unrecovered?.reason ?? checks.findLast(({ failure }) => failure !== null)?.failure;

  return {
    app: app.name,
    requests: checks.length,
    failed: checks.length - durations.length,
    slowestMs: durations.length === 0 ? null : Math.round(maxOf(durations)),
    ...(unrecovered ? measureMissedLimit(app, unrecovered.at, times) : measureEnding(checks, times)),
    why: lastFailure?.text ?? null,
    ...(lastFailure && { code: lastFailure.code }),
    ...(app.writer && { writes: app.writer.result() }),
    ...(times.isImitation ? findUnnoticedImitation(app) : findUnnoticedOutage(app, times)),
    ...observations,
  };
}

/** `backMs` runs from the fault to the recovery, and `ownMs` is the part of `outageMs` after the databases were back. */
type Recovery = Pick<AppDrillResult, 'outageMs' | 'backMs' | 'ownMs'>;
type Failing = Pick<AppDrillResult, 'failingSinceMs' | 'failingForMs' | 'excused' | 'neededUndo'>;
const unknownRecovery: Recovery = { outageMs: null, backMs: null, ownMs: null };

/**
 * Measures an application that had not recovered when the wait ended at `gaveUpAt`. Checks that succeeded earlier do not
 * count: they used other connections, or only filled a queue.
 */
function measureMissedLimit(app: MeasuredApp, gaveUpAt: number, times: DrillTimes): Recovery & Failing {
  const [firstOutage] = assessChecks(app.samples(), times.injectedAt).outages;
  const hasFailedChecks = firstOutage !== undefined && firstOutage.start < gaveUpAt;
  const start = hasFailedChecks ? firstOutage.start : times.injectedAt;
  const failing = measureFailing({ start, end: gaveUpAt }, times);
  // If the writes were acknowledged but unreadable, steady checks do not show that the undo has helped.
  const isUnreadable = app.findings?.unrecovered?.reason.code === 'app.write-unreadable';
  const neededUndo = !isUnreadable && isAppSteady(app, gaveUpAt);
  return { ...unknownRecovery, ...failing, ...(neededUndo && { neededUndo }) };
}

/** An application that is not steady at the end keeps the figures of its last recovery, if it had one. */
function measureEnding(checks: readonly AppCheckSample[], times: DrillTimes): Recovery & Failing {
  const availability = assessChecks(checks, times.injectedAt);
  const { outages, ending } = availability;
  const [firstOutage] = outages;
  if (ending === 'steady' || firstOutage === undefined) return measureRecovery(availability, times);

  // A relapse is an outage that began after the application had been steady again.
  const relapse = outages.findLast(({ start }, index) => {
    const previous = outages[index - 1];
    return previous !== undefined && start - previous.end >= appSteadyMs;
  });
  const { start } = relapse ?? firstOutage;
  const earlierChecks = checks.filter(({ endedAt }) => endedAt <= start);
  const recovery = relapse ? measureRecovery(assessChecks(earlierChecks, times.injectedAt), times) : unknownRecovery;
  return { ...recovery, ...measureFailing({ start, end: checks.at(-1)?.endedAt ?? start }, times) };
}

function measureRecovery({ outages, downtimeMs, downtimeGaps }: Availability, times: DrillTimes): Recovery {
  const { injectedAt, writableAt, databaseOutages = [] } = times;
  const outageMs = Math.round(downtimeMs);
  const lastOutage = outages.at(-1);
  if (lastOutage === undefined) return { outageMs, backMs: 0, ownMs: null };

  const backMs = Math.round(lastOutage.end - injectedAt);
  if (writableAt === null) return { outageMs, backMs, ownMs: null };
  const ownMs = downtimeGaps.reduce((sum, gap) => sum + appDelayMs(gap, writableAt, databaseOutages), 0);
  return { outageMs, backMs, ownMs: Math.round(ownMs) };
}

function measureFailing(failing: Interval, times: DrillTimes): Failing {
  const excused = findExcuse(failing, times);
  return {
    failingSinceMs: Math.max(0, Math.round(failing.start - times.injectedAt)),
    failingForMs: Math.round(lengthOf(failing)),
    ...(excused !== null && { excused }),
  };
}

/** Returns why an application is not to blame for failing during this interval; null if it is. */
function findExcuse(failing: Interval, { isStopped, databaseOutages = [] }: DrillTimes): 'stopped' | 'database' | null {
  if (isStopped) return 'stopped';

  const outages = outagesDuring(failing, databaseOutages);
  return outages.length > 0 && uncoveredMs(failing, outages) < recoveryGraceMs ? 'database' : null;
}

/**
 * A check is *held up* if it takes this part of an outage longer than usual, because it may have been waiting for the
 * database. In a long outage, a stray timeout proves nothing if this number, and this share, of the checks succeed promptly.
 */
const unnoticed = { partOfOutage: 0.25, minChecks: 3, minShare: 0.8 };

/** Reports an outage of the database that the checks did not notice, so that nothing shows that they depend on it. */
function findUnnoticedOutage({ samples, writer, findings }: MeasuredApp, times: DrillTimes): AppObservations {
  const { databaseOutages = [], totalOutages = databaseOutages, injectedAt } = times;
  const usualMs = median(listDurations(samples().filter(({ endedAt }) => endedAt < injectedAt))) ?? 0;

  function isUnnoticed({ start, end }: Interval): boolean {
    const isHeldUp = ({ at, endedAt }: AppCheckSample): boolean =>
      at < end && endedAt - at >= usualMs + unnoticed.partOfOutage * (end - start);
    // A check after the outage may be the first to meet a broken connection.
    const later = samples().filter(({ endedAt }) => endedAt > start);
    if (!later.some((check) => check.failure !== null || isHeldUp(check))) return true;
    // Much of a short outage may be the reconnection of our own client, so one affected check is enough there.
    if (end - start <= outageThresholdMs) return false;
    const sent = later.filter(({ at }) => at > start && at < end);
    const succeeded = sent.filter((check) => check.failure === null && check.endedAt < end && !isHeldUp(check)).length;
    return succeeded >= unnoticed.minChecks && succeeded >= unnoticed.minShare * sent.length;
  }

  const all = totalOutages.filter((outage) => outage.end > injectedAt);
  const long = all.filter((outage) => lengthOf(outage) > outageThresholdMs);
  const outages = long.length > 0 ? long : all.toSorted((a, b) => lengthOf(b) - lengthOf(a)).slice(0, 1);
  if (outages.length === 0 || !outages.every(isUnnoticed)) return {};

  const unnoticedOutageMs = Math.round(maxOf(outages.map(lengthOf)));
  // Only a read shows that the application did its work all the same, as with a queue or without its cache.
  if (writer?.result().readBack) return { unnoticedOutageMs };
  if (findings?.isRedirected) return { unnoticedOutageMs, unproven: 'redirected' };
  return { unnoticedOutageMs, unproven: writer ? 'not-read-back' : 'unaffected' };
}

/**
 * An application that reconnected without a failed check has either repeated the broken write or dropped it. Only a
 * read can tell which, so without one its success is unproven.
 */
function findUnnoticedImitation({ writer, findings }: MeasuredApp): AppObservations {
  if (!findings?.hasReconnectedSilently || !writer) return {};
  return writer.result().readBack ? {} : { unproven: 'not-read-back' };
}

/** Returns how long the gap continued after the databases had recovered. */
function appDelayMs(gap: Interval, writableAt: number, databaseOutages: readonly Interval[]): number {
  const recoveredAt = Math.max(gap.start, writableAt, ...outagesDuring(gap, databaseOutages).map(({ end }) => end));
  return Math.max(0, gap.end - recoveredAt);
}

const outagesDuring = (gap: Interval, outages: readonly Interval[]): Interval[] =>
  outages.filter(({ start, end }) => start < gap.end && end > gap.start);
const maxOf = (values: readonly number[]): number => values.reduce((max, ms) => Math.max(max, ms), 0);

/** Returns how many ms of `whole` lie outside all the `others`. Each of the `others` must overlap `whole`. */
function uncoveredMs(whole: Interval, others: readonly Interval[]): number {
  let reached = whole.start;
  let sum = 0;
  for (const { start, end } of others.toSorted((a, b) => a.start - b.start)) {
    sum += Math.max(0, start - reached);
    reached = Math.max(reached, end);
  }
  return sum + Math.max(0, whole.end - reached);
}
