/** Judges a client that shows no database error: it fails its requests, or waits and never starts. */

import { clip, formatDuration, sanitizeLine } from '../../base/format.ts';
import type { Level } from '../../base/levels.ts';
import { findLastError } from '../../logs/last-error.ts';
import type { Finding, FindingCode } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { ClassifiedLog } from '../classify/classified-log.ts';
import { summarizeError } from '../classify/error-list.ts';
import { toLineTemplate } from '../classify/log-entries.ts';
import { isLongRun, isOverdue, measureRun } from '../classify/recurrence.ts';
import { describeFailedResponses, sumResponses } from '../classify/responses.ts';
import { logWindowMs } from '../observe/log-source.ts';

/** `since` is when the servers last started or recovered. Both times are by our clock. */
export type Period = { readonly since: number; readonly now: number };

const minFailedShare = 0.4;
const minFailedRequests = 3;
const comparedMs = 30_000;
/** An application answers 503 while it starts. */
const startUpMs = 120_000;
const minWaitMs = 10_000;
/** A migration that has logged within this time is still at work. */
const migrationPauseMs = 60_000;
const dependency = String.raw`(?:postgres|redis|sentinel|pgbouncer|haproxy|database|\bdb\b|\bcache\b|migrat|changelog|schema|[a-z]:\d{4,5}\b)`;
/** `Waiting for the database` or `Redis is unavailable`, but not `saved in the database, waiting`. */
const dependencyPattern = new RegExp(
  `(?:wait|connect).{0,24}${dependency}|${dependency}.{0,40}(?:unavailable|not |no response|lock|pending|retry)`,
  'i',
);

const findStartedAt = ({ details, source }: ClassifiedLog): number =>
  (details.container.startedAt ?? 0) - source.skewMs;
const quote = ({ name, redact }: ClassifiedLog, text: string): string =>
  `${name} logs: ${clip(redact(sanitizeLine(text)), 300)}`;

export function hasFailedRepeatedly(log: ClassifiedLog): boolean {
  const sinceStart = log.responses.filter(({ at }) => at > findStartedAt(log));
  return sumResponses(sinceStart, 'failed') >= minFailedRequests;
}

/** A program that logs failed requests as errors may log no others, so only a server can show its recovery. */
export const mayHideSuccesses = ({ lastFailure, responses }: ClassifiedLog): boolean =>
  /\berror\b/i.test(lastFailure?.text ?? '') && sumResponses(responses, 'served') === 0;

/**
 * Failed requests are over when one succeeds. If they have only stopped, they remain the last known result, which is
 * a note once a service has restarted or reloaded (at `changedAt`), because that may have been the repair.
 */
export function judgeRequests(
  log: ClassifiedLog,
  { since, now }: Period,
  changedAt: number,
  hasRecoveredOnServer: boolean,
): Finding | null {
  const startedAt = findStartedAt(log);
  const responses = log.responses.filter(({ at }) => at > Math.max(since, startedAt));
  const failures = responses.filter(
    ({ at, failed, unavailable }) => failed > (at - startedAt < startUpMs ? unavailable : 0),
  );
  if (failures.length === 0) return null;

  const run = measureRun(failures.map(({ at }) => at));
  const hasStopped = isOverdue(run, now);
  const until = hasStopped ? run.lastAt : now;
  // A test suite may end with its error cases, so a short burst is compared with the answers before it.
  const from = Math.max(isLongRun(run) ? run.firstAt : 0, until - comparedMs);
  const recent = responses.filter(({ at }) => at >= from);
  const failedCount = sumResponses(recent, 'failed');
  const totalCount = sumResponses(recent, 'total');
  const text = `${log.name} ${describeFailedResponses(recent)}`;
  const report = (code: FindingCode, level: Level, message: string): Finding =>
    withLastError(createReason(code, level, log.name, message), log, run.lastAt);
  if (!hasStopped && isLongRun(run) && failedCount >= minFailedShare * totalCount)
    return report('containers.requests-failing', 'degraded', text);
  if (log.lastFailure === null) return null;

  const isCurrent = run.lastAt + 1_000 > changedAt && now - run.lastAt < logWindowMs;
  const isRepeated = failedCount >= minFailedRequests && failedCount >= minFailedShare * totalCount;
  const lastKnown = `last known result, ${formatDuration(now - run.lastAt)} ago: ${text}`;
  if (hasRecoveredOnServer)
    return report('containers.last-failure', 'ok', `${lastKnown}; its database has since shown a recovery`);

  const doubt = mayHideSuccesses(log) ? '; it may log no successes, so a recovery is not confirmed' : '';
  if (!hasStopped || !isRepeated || !isCurrent) return report('containers.last-failure', 'ok', lastKnown + doubt);
  const finding = report('containers.requests-failing', 'degraded', lastKnown + doubt);
  const hint = doubt ? [`once it is repaired, repeat the request; if this stays, restart ${log.name}`] : [];
  const evidence = [...(finding.evidence ?? []), ...hint];
  return { ...finding, ...(evidence.length > 0 && { evidence }), isLastKnown: true };
}

/** One client's wrong request causes the same error, so it counts only if no request has been served. */
export function judgeRefusals(log: ClassifiedLog, { now }: Period, changedAt: number): Finding | null {
  const { lastRefusal: refusal, name, source } = log;
  const startedAt = findStartedAt(log);
  if (refusal === null || refusal.at - source.skewMs < Math.max(startedAt, changedAt, now - logWindowMs)) return null;
  if (log.responses.some(({ at, served }) => at > startedAt && served > 0)) return null;

  const text = `${name} has refused all its requests: ${refusal.cause}`;
  const hasAccessLog = sumResponses(log.responses, 'rejected') > 0;
  const finding = hasAccessLog
    ? createReason('containers.requests-failing', 'degraded', name, text, refusal.fix)
    : createReason(
        'containers.last-failure',
        'ok',
        name,
        `${name} has refused requests: ${refusal.cause}`,
        refusal.fix,
      );
  return { ...finding, evidence: [quote(log, refusal.text)], isLastKnown: true };
}

function withLastError(finding: Finding, log: ClassifiedLog, failedAt: number): Finding {
  const { lines, skewMs } = log.source;
  const around = lines.filter(({ at }) => Math.abs(at - skewMs - failedAt) < 1_000).slice(-100);
  const error = findLastError(around.map(({ text }) => text));
  if (error === null) return finding;
  return { ...finding, evidence: [quote(log, summarizeError(log.redact(error)))] };
}

/** Returns the wait that a client keeps logging, if it has logged nothing new meanwhile. */
export function findWait(log: ClassifiedLog, { since, now }: Period): Readonly<{ text: string; forMs: number }> | null {
  const { lines, skewMs } = log.source;
  const waits = log.waits.filter(({ at }) => at - skewMs > Math.max(since, findStartedAt(log)));
  const run = measureRun(waits.map(({ at }) => at));
  const forMs = run.lastAt - run.firstAt;
  if (!isLongRun(run) || forMs < minWaitMs || isOverdue(run, now + skewMs)) return null;

  const recent = lines.slice(-100).filter(({ at }) => at >= run.firstAt);
  const repeats = Map.groupBy(recent, ({ text }) => toLineTemplate(text));
  const isNew = ([first, second]: typeof recent): boolean =>
    second === undefined && (first?.at ?? 0) > run.lastAt - minWaitMs / 2;
  const last = waits.slice(-2).findLast(({ text }) => dependencyPattern.test(text)) ?? waits.at(-1);
  return last === undefined || [...repeats.values()].some(isNew) ? null : { text: last.text, forMs };
}

/** Judges a client that listens on no port. `running` are all clients that run. */
export function judgeWait(log: ClassifiedLog, running: readonly ClassifiedLog[], period: Period): Finding | null {
  const wait = findWait(log, period);
  if (wait === null) return null;

  const working = running.filter((other) => other !== log && findWait(other, period) === null);
  const awaitsLock = /\block\b/i.test(wait.text) && !/migrat|changelog/i.test(wait.text);
  const hasWorkingTwin = working.some((other) => other.details.container.image === log.details.container.image);
  if ((awaitsLock && hasWorkingTwin) || working.some((other) => isMigrating(other, period.now))) return null;

  // Any other program may be a worker that pauses between its rounds.
  const shouldStart =
    (awaitsLock && working.length === 0) ||
    dependencyPattern.test(wait.text) ||
    log.details.ports.some(({ hostPort }) => hostPort !== null);
  const text = `${log.name} has been waiting for ${formatDuration(wait.forMs)}, and listens on no port`;
  const fix = /changelog lock/i.test(wait.text)
    ? 'A migration that was killed leaves its lock behind. To see who took it and when, run: select * from databasechangeloglock;'
    : undefined;
  const finding = createReason('containers.client-waiting', shouldStart ? 'degraded' : 'ok', log.name, text, fix);
  return { ...finding, evidence: [quote(log, wait.text)] };
}

function isMigrating(log: ClassifiedLog, now: number): boolean {
  const { lines, skewMs } = log.source;
  const isMigration = (text: string): boolean => /migrat|applying|flyway|liquibase|alembic/i.test(text);
  if (isMigration(log.name) && now - findStartedAt(log) < startUpMs) return true;
  return lines.slice(-3).some(({ at, text }) => now + skewMs - at < migrationPauseMs && isMigration(text));
}
