/** Judges a client that shows no database error: it refuses its requests, or waits and never starts. */

import { clip, formatDuration, sanitizeLine } from '../../base/format.ts';
import { findWholeError } from '../../logs/last-error.ts';
import type { Finding } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import { cite, keepWhole, type Quote } from '../../model/quotes.ts';
import type { ClassifiedLog } from '../classify/classified-log.ts';
import { summarizeError } from '../classify/error-list.ts';
import { toLineTemplate } from '../classify/log-entries.ts';
import { isLongRun, isOverdue, measureRun } from '../classify/recurrence.ts';
import { sumResponses } from '../classify/responses.ts';
import { formatWholeError } from '../classify/whole-error.ts';

/** `since` is when the servers last started or recovered. Both times are by our clock. */
export type Period = { readonly since: number; readonly now: number };

/** For this long, an application may answer 503 or migrate its database. */
export const startUpMs = 120_000;
const minWaitMs = 10_000;
/** A migration that has logged within this time is still at work. */
const migrationPauseMs = 60_000;
const dependency = String.raw`(?:postgres|redis|sentinel|pgbouncer|haproxy|database|\bdb\b|\bcache\b|migrat|changelog|schema|[a-z]:\d{4,5}\b)`;
/** `Waiting for the database` or `Redis is unavailable`, but not `saved in the database, waiting`. */
const dependencyPattern = new RegExp(
  `(?:wait|connect).{0,24}${dependency}|${dependency}.{0,40}(?:unavailable|not |no response|lock|pending|retry)`,
  'i',
);

/** `stored` is what may be stored of the line. */
export function quoteLog({ name, redact, source }: ClassifiedLog, line: string, stored = line): Quote {
  const text = clip(redact(sanitizeLine(stored)), 300);
  const lines = source.lines.map((logged) => logged.text);
  return { author: name, text, ...keepWhole(text, formatWholeError(findWholeError(lines, line), redact)) };
}

/** Quotes an error, whose values are shown but not stored. */
export const quoteLoggedError = (log: ClassifiedLog, line: string): Quote =>
  quoteLog(log, line, summarizeError(log.redact(line)));

/**
 * Reports a web server whose set-up makes it refuse requests with 4xx (see classify/refusals.ts). One wrong request
 * causes the same error, so it counts only if no request has been served. A refusal from before `changedAt`, when it
 * or a service in front of it was last restarted or reloaded, is ignored, because that may have been the repair.
 */
export function judgeRefusals(log: ClassifiedLog, changedAt: number): Finding | null {
  const { lastRefusal: refusal, name, source, startedAt } = log;
  if (refusal === null || refusal.at - source.skewMs < Math.max(startedAt, changedAt)) return null;
  if (log.requests.servedAt > startedAt) return null;

  const text = `${name} has refused all its requests: ${refusal.cause}`;
  // Unless an access log shows the rejected responses, the finding is only a note.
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
  return { ...finding, ...cite(quoteLog(log, refusal.text)), isLastKnown: true };
}

/** Returns the wait that a client keeps logging, if it has logged nothing new meanwhile. */
export function findWait(log: ClassifiedLog, { since, now }: Period): Readonly<{ text: string; forMs: number }> | null {
  const { lines, skewMs } = log.source;
  const waits = log.waits.filter(({ at }) => at - skewMs > Math.max(since, log.startedAt));
  const run = measureRun(waits.map(({ at }) => at));
  const forMs = run.lastAt - run.firstAt;
  if (!isLongRun(run) || forMs < minWaitMs || isOverdue(run, now + skewMs)) return null;

  const recent = lines.slice(-100).filter(({ at }) => at >= run.firstAt);
  const repeats = Map.groupBy(recent, ({ text }) => toLineTemplate(text));
  // A line that was logged only once, and lately, shows progress.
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
  // A spare instance waits for its twin's lock, and any service may wait for a migration that is at work.
  if ((awaitsLock && hasWorkingTwin) || working.some((other) => isMigrating(other, period.now))) return null;

  // The wait is a problem only if the program is evidently meant to start: it waits for a lock that no working client
  // can hold, waits for a dependency, or publishes a port. Any other may be a worker that pauses between its rounds.
  const shouldStart =
    (awaitsLock && working.length === 0) ||
    dependencyPattern.test(wait.text) ||
    log.details.ports.some(({ hostPort }) => hostPort !== null);
  const text = `${log.name} has been waiting for ${formatDuration(wait.forMs)}, and listens on no port`;
  const fix = /changelog lock/i.test(wait.text)
    ? 'A migration that was killed leaves its lock behind. To see who took it and when, run: select * from databasechangeloglock;'
    : undefined;
  const finding = createReason('containers.client-waiting', shouldStart ? 'degraded' : 'ok', log.name, text, fix);
  return { ...finding, ...cite(quoteLog(log, wait.text)) };
}

function isMigrating(log: ClassifiedLog, now: number): boolean {
  const { lines, skewMs } = log.source;
  const isMigration = (text: string): boolean => /migrat|applying|flyway|liquibase|alembic/i.test(text);
  if (log.isNewMigration(now)) return true;
  return lines.slice(-3).some(({ at, text }) => now + skewMs - at < migrationPauseMs && isMigration(text));
}
