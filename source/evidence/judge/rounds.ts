/**
 * Judges work that has no answers to show its outcome: a worker's, or a server's in the background. It fails if it logs
 * the same error round after round.
 */
import { formatDuration, formatShare } from '../../base/format.ts';
import type { Finding } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import { cite } from '../../model/quotes.ts';
import { isConnectionError } from '../../systems/advice/client-errors/classify.ts';
import type { ClassifiedLog } from '../classify/classified-log.ts';
import { toLineTemplate } from '../classify/log-entries.ts';
import { findClientErrors } from '../classify/occurrences.ts';
import type { ErrorEntry } from '../classify/recent-entries.ts';
import { isLongRun, measureRun, minFailures, minShare } from '../classify/recurrence.ts';
import type { LoggedAnswer } from '../classify/responses.ts';
import { toLastSeen } from './last-seen.ts';
import { quoteErrorsAt } from './requests.ts';
import { type Period, quoteLoggedError } from './symptoms.ts';

const sameRequestMs = 1_200;
/** An error belongs to requests if this share of its occurrences has an answer. */
const minAnsweredShare = 0.7;
const comparedErrors = 20;
/**
 * How many pauses between rounds must stay within what factor of each other. `loose` allows for an exponential back-off.
 * The errors of a server's users meet that by chance, but not `strict`.
 */
const rhythms = { loose: { pauses: 3, ratio: 2.5 }, strict: { pauses: 4, ratio: 1.25 } };
type Rhythm = (typeof rhythms)['loose'];
/** The ports of OpenTelemetry's protocol. An application works without its collector, which few run at their desk. */
const collectorAddress = /:431[78]\b/;

/** `since` includes the last change that may have repaired the worker. */
export function judgeRounds(log: ClassifiedLog, { since, now }: Period): Finding | null {
  const { skewMs } = log.source;
  const errors = log.entries.listErrors().filter(({ at }) => at - skewMs > since);
  const groups = [...Map.groupBy(errors, ({ signature }) => signature).values()].filter(
    ({ length }) => length >= minFailures,
  );
  const findings = groups.flatMap((group) => judgeError(log, group, now + skewMs) ?? []);
  return findings.find(({ level }) => level === 'degraded') ?? findings[0] ?? null;
}

/** The times are by the engine's clock. */
function judgeError(log: ClassifiedLog, group: readonly ErrorEntry[], now: number): Finding | null {
  const run = measureRun(
    group.map(({ at }) => at),
    Infinity,
  );
  const { firstAt, lastAt, usualPauseMs } = run;
  const last = group.at(-1);
  const answers = log.requests.answers.filter(({ line }) => line.at > firstAt - sameRequestMs);
  if (last === undefined || !isLongRun(run) || hasOtherJudge(log, group, last, answers)) return null;
  if (last.lines.some(({ text }) => collectorAddress.test(text))) return null;

  const others = log.entries.listOthers().filter(({ at }) => at > firstAt);
  const messages = Map.groupBy(others, ({ text }) => toLineTemplate(text));
  // The most frequent message stands for a round, or for a job. In a server's log, it would be about requests.
  // One that first came after the last error may be another symptom, so it does not count.
  const known = [...messages.values()].filter((same) => same.some(({ at }) => at <= lastAt));
  const counts = answers.length > 0 ? [] : known.map(({ length }) => length);
  const rounds = Math.max(group.length, ...counts);
  if (group.length < minShare * rounds) return null;

  // Only the log can end the failure: it goes on without the error, or says something that it never said in between.
  const overdueAt = lastAt + 2 * usualPauseMs + 2_000;
  const hasNews = known.length < messages.size;
  if (others.some(({ at }) => at > overdueAt) || (now > overdueAt && hasNews)) return null;

  const share = `in ${group.length} of its last ${rounds} rounds (${formatShare(group.length, rounds)})`;
  const rate = answers.length > 0 ? `${group.length} times at regular intervals` : share;
  const text = `${log.name} has logged the same error ${rate}, over ${formatDuration(lastAt - firstAt)}`;
  const chain = quoteErrorsAt(log, lastAt - log.source.skewMs);
  const quotes = chain.length > 0 ? chain : [quoteLoggedError(log, last.lines[0]?.text ?? '')];
  const finding = { ...createReason('containers.logging-errors', 'degraded', log.name, text), ...cite(...quotes) };
  // A worker that logs only its failures is silent both when it works and when it has given up.
  return now > overdueAt ? toLastSeen({ ...finding, level: 'unknown' }, now - lastAt, false) : finding;
}

/** Whether something else shows the outcome of this error: the service's answers, or its database's counters. */
function hasOtherJudge(
  { details }: ClassifiedLog,
  group: readonly ErrorEntry[],
  last: ErrorEntry,
  answers: readonly LoggedAnswer[],
): boolean {
  if (answers.length > 0 && (!isPeriodic(group, rhythms.strict) || isAnswered(group, answers))) return true;
  if (findClientErrors(last.lines, details.env).some(({ kind }) => !isConnectionError(kind))) return true;
  // A server without an access log may log the requests that it rejects with 4xx. Those do not come by the clock.
  return details.ports.length > 0 && !isPeriodic(group, rhythms.loose);
}

/** Whether answers come with the error: any 4xx or 5xx, or a success that is closer than chance would have it. */
function isAnswered(group: readonly ErrorEntry[], answers: readonly LoggedAnswer[]): boolean {
  const times = group.slice(-comparedErrors).map(({ at }) => at);
  const [firstAt = 0] = times;
  const lastAt = times.at(-1) ?? 0;
  const during = answers.filter(({ line }) => line.at > firstAt - sameRequestMs && line.at < lastAt + sameRequestMs);
  const meanGapMs = (lastAt - firstAt) / during.length;
  const nearMs = Math.min(sameRequestMs, meanGapMs / 5);
  const answered = times.filter((at) =>
    during.some(({ line, status }) => Math.abs(line.at - at) < (status >= 400 ? sameRequestMs : nearMs)),
  );
  // The answer to the last error may not have been logged yet.
  return answered.length >= minAnsweredShare * (times.length - 1);
}

function isPeriodic(group: readonly ErrorEntry[], rhythm: Rhythm): boolean {
  const pauses = group.slice(1).map(({ at }, index) => at - (group[index]?.at ?? at));
  // One round may log the error several times.
  const recent = pauses.filter((pauseMs) => pauseMs > 250).slice(-rhythm.pauses);
  const isSimilar = (pauseMs: number, index: number): boolean => {
    const previous = recent[index - 1] ?? pauseMs;
    return Math.max(pauseMs, previous) <= rhythm.ratio * Math.min(pauseMs, previous);
  };
  return recent.length === rhythm.pauses && recent.every(isSimilar);
}
