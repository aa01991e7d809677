/**
 * Takes one verified report. A report draws on three things: polls of the members (`refresh`), test writes, and an
 * inspection, which probes entry points and reads limits and logs. Each of them can change the verdict.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { timeoutMultiplier } from '../base/timeout-multiplier.ts';
import type { MembersBySystem } from '../model/by-system.ts';
import { type Finding, isSettledOk } from '../model/finding.ts';
import type { Report } from '../model/report.ts';
import type { Monitor } from '../monitor/types.ts';
import { assessSnapshot } from '../stack/assess.ts';
import { formatContainerLabel } from '../stack/container-rules.ts';
import { isWaitingForAnswers } from '../stack/late-members.ts';
import { buildRecordBySystem, systemNames } from '../systems/by-system.ts';
import { isRecentlyStarted } from '../systems/find/start-cache.ts';
import { mayBeExplainedByLog } from './explain/scope.ts';

/** Polls before and after the inspection, because CPU and network rates need two samples. */
export async function sampleReport(monitor: Monitor): Promise<Report> {
  await monitor.refresh();
  // A first poll also logs in, which is slow on a busy machine, so members that have yet to answer get another chance.
  if (isUnknownForLackOfAnswers(monitor)) await monitor.refresh({ membersOnly: true });

  // If nothing is known and no member answers, there are no rates to sample, but a container's log may say why.
  const firstLevel = latestReport(monitor).verdict.level;
  if (firstLevel !== 'unknown' || hasAnyMemberAnswered(monitor)) await inspectAndPoll(monitor);
  else if (hasLogToRead(latestReport(monitor))) await monitor.inspect();
  // An inspection skips unhealthy members, so a verdict that has only now become ok is not verified yet.
  if (firstLevel !== 'ok' && latestReport(monitor).verdict.level === 'ok') await inspectAndPoll(monitor);
  return latestReport(monitor);
}

function hasAnyMemberAnswered({ store }: Monitor): boolean {
  const snapshot = store.get()?.snapshot;
  if (snapshot?.engine.state !== 'connected') return false;
  return systemNames.some((system) => snapshot[system]?.some(({ reading }) => reading.status === 'ok'));
}

/** Whether an inspection is worthwhile although no member answers, because a container's log may say why. */
function hasLogToRead({ containers, verdict }: Report): boolean {
  // An application is a container that runs no member. Its log and variables may show why a server rejects paws-top.
  const hasApplication = containers.some(
    ({ role, isNotStarted }) => !isNotStarted && (role === null || role === 'backend'),
  );
  // A member's own log may explain a finding such as "it is stopped". A member without a container has no log to read.
  return hasApplication || (containers.length > 0 && verdict.reasons.some(mayBeExplainedByLog));
}

function isUnknownForLackOfAnswers({ store }: Monitor): boolean {
  const view = store.get();
  if (view?.report.verdict.level !== 'unknown') return false;
  return view.snapshot.engine.state === 'connected' && isWaitingForAnswers(view.snapshot);
}

async function inspectAndPoll(monitor: Monitor): Promise<void> {
  await inspectAndRest(monitor);
  // Do not wait again for members that already timed out. A slow engine must not use up this time either, or the
  // members would be reported as silent without having been polled.
  const timeoutMs = secondPollTimeoutMs * timeoutMultiplier();
  await Promise.race([monitor.refresh({ membersOnly: true }), sleep(timeoutMs, undefined, { ref: false })]);
}

/** The checks cost an idle server far more CPU than its own work, so its usage is measured after them. */
async function inspectAndRest(monitor: Monitor): Promise<void> {
  await Promise.all([monitor.sendTestWrites(), monitor.inspect()]);
  monitor.restartUsageRates();
  await sleep(minUsageSampleMs);
}

const minUsageSampleMs = 40;
const secondPollTimeoutMs = 900;

/**
 * Implements `status --wait`. Resolves with the first report that is ok after a full poll, a test write and an
 * inspection, or with the latest report on timeout.
 *
 * The wait also takes a verdict for ok if its only problems are "last known" ones (`isSettledOk`): an application's
 * last requests failed, and none has followed. Only a new request can clear such a finding, so waiting would not help.
 */
export async function waitForOkReport(monitor: Monitor, waitMs: number): Promise<Report> {
  const deadline = performance.now() + waitMs;
  const isOk = (): boolean => isSettledOk(monitor.store.get()?.report.verdict);
  // Stop waiting if the user's configuration file is invalid or not trusted, because waiting will not fix it.
  function isMisconfigured(): boolean {
    const snapshot = monitor.store.get()?.snapshot;
    return snapshot?.engine.problem?.kind === 'usage' || Boolean(snapshot?.untrustedFiles?.length);
  }

  /** Resolves with whether the verdict was ok, which it may no longer be when the caller continues. */
  const waitForOk = (timeoutMs: number): Promise<boolean> =>
    new Promise((resolve) => {
      const timer = setTimeout(finish, timeoutMs);
      const unsubscribe = monitor.store.subscribe(() => {
        if (isOk() || isMisconfigured()) finish();
      });
      function finish(): void {
        clearTimeout(timer);
        unsubscribe();
        resolve(isOk());
      }
    });

  monitor.start();
  if (!(await waitForOk(waitMs))) {
    // Polling alone may show less than `status` does, which also writes and inspects.
    const last = monitor.store.get()?.report;
    if (hasAnyMemberAnswered(monitor) || (last?.engine.state === 'connected' && hasLogToRead(last)))
      return sampleReport(monitor);
    return last ?? engineTimeoutReport(waitMs);
  }

  // The verdict can be ok before every member has responded, and a failed test write or probe keeps it from being ok
  // until another one succeeds.
  const confirm = () => monitor.refresh().then(() => Promise.all([monitor.sendTestWrites(), monitor.inspect()]));
  await confirm();
  while (
    (!isOk() || isAnyStarting(latestReport(monitor)) || hasNewDoubtfulClient(monitor)) &&
    performance.now() < deadline
  ) {
    const pauseMs = Math.min(retryMs, deadline - performance.now());
    await (isOk() ? sleep(pauseMs) : waitForOk(pauseMs));
    await confirm();
  }
  return toWaitedReport(latestReport(monitor));
}

const isAnyStarting = ({ verdict }: Report): boolean => verdict.reasons.some(isStartNote);
const isStartNote = ({ code, isAccepted }: Finding): boolean => code === 'containers.starting' && !isAccepted;

/** Makes the verdict's level say whether the wait has succeeded, which decides the exit code of `status --wait`. */
function toWaitedReport(report: Report): Report {
  // A problem other than a "last known" one remains, so the level already says that the wait has failed.
  if (!isSettledOk(report.verdict)) return report;

  // Only notes and "last known" problems are left. The note that a service is still starting becomes a problem, because
  // the stack is not ready. Every other finding gets the level ok, because the wait ignores it.
  const reasons = report.verdict.reasons.map(
    (reason): Finding => ({ ...reason, level: isStartNote(reason) ? 'degraded' : 'ok' }),
  );
  return { ...report, verdict: { level: isAnyStarting(report) ? 'degraded' : 'ok', reasons } };
}

const retryMs = 1_000;
/** Long enough for an application to start, and to repeat an error. */
const clientStartMs = 20_000;

/**
 * Whether a client has just started, and has a "doubtful" link: a setting that cannot work, but that no error shows to
 * be in use. Such an error may still come, so the wait goes on.
 */
function hasNewDoubtfulClient(monitor: Monitor): boolean {
  const doubts = latestReport(monitor).verdict.reasons.filter(({ code }) => code === 'containers.link-doubtful');
  const containers = monitor.store.get()?.snapshot.containers ?? [];
  const started = containers.filter((container) => isRecentlyStarted(container, clientStartMs));
  return started.some((container) => doubts.some(({ member }) => member === formatContainerLabel(container)));
}

/** Builds the report for an engine that accepts the connection but never responds: a timeout, with nothing known. */
function engineTimeoutReport(waitMs: number): Report {
  const at = Date.now();
  const message = `the container engine did not answer within ${waitMs / 1_000} s`;
  const problem = { kind: 'timeout', message, cause: null, tookMs: waitMs } as const;

  return assessSnapshot({
    schema: 1,
    at,
    intervalMs: waitMs,
    engine: { state: 'reconnecting', version: null, since: at - waitMs, problem },
    stack: '',
    profile: null,
    containers: [],
    ...buildRecordBySystem<MembersBySystem>(() => null),
  });
}

function latestReport(monitor: Monitor): Report {
  const view = monitor.store.get();
  if (view === null) throw new Error('the monitor has no state after its first poll');
  return view.report;
}
