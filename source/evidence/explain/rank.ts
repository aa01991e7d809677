/**
 * Ranks the messages of a log by how much they stand out. Nothing here knows a particular fault. A message's score is
 * the sum of its level, its wording, and its "signs": when it was logged, how often, and whether healthy peers log it
 * too. A process's "last words" are its last few messages that do not keep repeating.
 */
import type { LogLevel } from '../../logs/types.ts';
import { measureRun } from '../classify/recurrence.ts';
import type { Message, MessageLog } from './messages.ts';
import { startupMs } from './scope.ts';
import type { Wording } from './wording.ts';

export type RankedMessage = Message & {
  readonly log: MessageLog;
  readonly score: number;
  /** It describes the member as it is now, or as it exited. */
  readonly isCurrent: boolean;
  readonly keepsRepeating: boolean;
  /** It reports a failure that is current, and that the member did not also log while all was well. */
  readonly mayBeCause: boolean;
};

/** What is normal for a member. Times are by the engine's clock. */
export type Baseline = {
  /** A time at which the problem had not begun; 0 if none is known. */
  readonly healthyAt: number;
  readonly healthyLogs: readonly MessageLog[];
  /** Whether a login that this server rejects may be that of the member in trouble. */
  readonly countsLogins: boolean;
};

/** When the member started, when the lines read since then begin, and `Baseline.healthyAt`. */
type Timeline = Readonly<{ startedAt: number; oldestAt: number; healthyAt: number }>;

/** A message is worth quoting from this score on. The signs alone can reach it, whatever the level and the wording. */
export const minScore = 3;
const levelScores: Readonly<Partial<Record<LogLevel, number>>> = { fatal: 3, error: 2, warning: 1 };
const wordingScores: Readonly<Partial<Record<Wording, number>>> = { reason: 4, failure: 2, state: 1.5 };
/** The wording `absence` says only that another server does not answer. That is rarely news, whatever the level. */
const absenceScore = 2;
const signScores = {
  keepsRepeating: 3,
  isNew: 1.5,
  isAmongLastWords: 1.5,
  isMissingOnPeers: 0.5,
  isOver: -2.5,
  isFromStartUp: -2,
  isAlsoOnPeers: -5,
  /** Both ends of a broken link may log its error. */
  isErrorAlsoOnPeers: -1,
  isUsual: -5,
};
type Sign = keyof typeof signScores;

/** What a process logs in the seconds before it exits. */
export const exitWindowMs = 10_000;
/** Messages this close together are about the same attempt. */
export const burstMs = 1_000;
/** A failing step is retried sooner than this; the slowest is Patroni's loop, which takes `loop_wait` + `retry_timeout`. */
const maxRetryPauseMs = 30_000;
/** A repeating message is overdue after twice its usual pause plus this margin. */
const overdueMarginMs = 3_000;
/** A peer has stopped logging a message if its last occurrence is this much older than the member's. */
const maxPeerLagMs = 10_000;
/** A server prints its banner and usual warnings this soon. The longer `startupMs` also covers joining its peers. */
const bannerMs = 3_000;
const lastWordsCount = 3;
const maxQuietEntries = 20;

/** Ranks the log of a process that still runs. */
export function rankOngoing(log: MessageLog, baseline: Baseline): readonly RankedMessage[] {
  const { rules, now, source } = log;
  const startedAt = source.details?.container.startedAt ?? 0;
  const recoveredAt = log.entries.findLast(({ head }) => rules.recovered?.test(head))?.at ?? 0;
  const sinceStart = log.messages.filter((message) => message.at >= startedAt && isRelevant(message, log, baseline));
  const messages = sinceStart.filter(({ at }) => at > recoveredAt);
  const lastWords = messages.filter((message) => !isRepeating(message, now)).slice(-lastWordsCount);
  const failingSince = findFailingSince(messages, now);
  const oldestAt = Math.max(startedAt, log.entries[0]?.at ?? 0);
  const timeline = { startedAt, oldestAt, healthyAt: baseline.healthyAt };

  return messages.map((message) => {
    const keepsRepeating = isRepeating(message, now);
    const hasStoppedRepeating = !keepsRepeating && hasRepeated(message);
    const isCurrent = keepsRepeating || (message.at >= failingSince && !hasStoppedRepeating);
    const isAmongLastWords = lastWords.includes(message);
    const isPast = !isCurrent && !isAmongLastWords && now - message.at > maxRetryPauseMs;
    const isLastComplaint = isAmongLastWords && (message.level === 'warning' || soundsLikeFailure(message));
    const isOngoingError = keepsRepeating && message.wording !== 'absence' && reportsFailure(message, log);
    const isLoggedByPeer = baseline.healthyLogs.some((peer) => logsLikewise(peer, message));
    const signs: Record<Sign, boolean> = {
      keepsRepeating,
      isNew: isNew(message, log, timeline),
      isAmongLastWords,
      isMissingOnPeers: baseline.healthyLogs.length > 0 && !isLoggedByPeer,
      isOver: hasStoppedRepeating || (isPast && !beganWithProblem(message, timeline)),
      isFromStartUp: message.at < startedAt + bannerMs && !isLastComplaint,
      isAlsoOnPeers: isLoggedByPeer && !isOngoingError,
      isErrorAlsoOnPeers: isLoggedByPeer && isOngoingError,
      isUsual: wasLoggedWhileHealthy(message, timeline) || message.at < baseline.healthyAt,
    };
    const mayBeCause = reportsFailure(message, log) && isCurrent && !signs.isUsual;
    return { ...message, log, score: scoreText(message) + scoreSigns(signs), isCurrent, keepsRepeating, mayBeCause };
  });
}

/** Ranks what led up to an exit. */
export function rankBeforeExit(log: MessageLog, exitedAt: number): readonly RankedMessage[] {
  const messages = log.messages.filter(
    (message) => message.at >= exitedAt - exitWindowMs && isRelevant(message, log, { countsLogins: false }),
  );
  const lastWords = messages.slice(-lastWordsCount).filter(({ at }) => exitedAt - at <= burstMs);
  return messages.map((message) => {
    // A script that gives up may say why in any words, without a level.
    const isFarewell = message === lastWords.at(-1) && (message.level === null || message.level === 'warning');
    const score = scoreText(message) + (lastWords.includes(message) ? minScore : minScore - 1);
    return {
      ...message,
      log,
      score,
      isCurrent: true,
      keepsRepeating: false,
      mayBeCause: isFarewell || reportsFailure(message, log),
    };
  });
}

const isError = ({ level }: Message): boolean => level === 'error' || level === 'fatal';

/** A traceback that no message introduces is an uncaught exception. */
export const isNoise = ({ head }: Message, { rules }: MessageLog): boolean =>
  rules.noise?.test(head) === true && !head.startsWith('Traceback');

/** Below the level of an error, programs also log advice and progress, so the words decide. */
export const reportsFailure = (message: Message, log: MessageLog): boolean =>
  !isNoise(message, log) && soundsLikeFailure(message);

const soundsLikeFailure = (message: Message): boolean =>
  isError(message) || ['reason', 'failure', 'absence'].includes(message.wording);

/** Whether a message is ranked at all. `unrelated`, `noise` and `events` are patterns of the system's `LogRules`. */
function isRelevant(message: Message, log: MessageLog, { countsLogins }: Pick<Baseline, 'countsLogins'>): boolean {
  if (message.wording === 'routine') return false;
  if (log.rules.unrelated?.test(message.head)) return countsLogins && message.level === 'fatal';
  return !isNoise(message, log) || (log.rules.events?.test(message.head) === true && !message.hasStatement);
}

function scoreText(message: Message): number {
  if (message.wording === 'absence') return message.level === 'info' ? absenceScore / 2 : absenceScore;
  const wording = isError(message) && message.wording !== 'reason' ? 'failure' : message.wording;
  return ((message.level && levelScores[message.level]) ?? 0) + (wordingScores[wording] ?? 0);
}

const scoreSigns = (signs: Record<Sign, boolean>): number =>
  (Object.keys(signs) as Sign[]).reduce((sum, sign) => sum + (signs[sign] ? signScores[sign] : 0), 0);

/** Whether a message was logged in more than two distinct seconds since its last long pause. A burst counts once. */
const hasRepeated = ({ times }: Message): boolean => measureRun(times, maxRetryPauseMs).seconds > 2;

/** Whether a message has come again after a pause, and its next occurrence is not overdue. */
function isRepeating({ times }: Message, now: number): boolean {
  const { seconds, firstAt, lastAt, usualPauseMs } = measureRun(times, maxRetryPauseMs);
  const spanMs = lastAt - firstAt;
  if (spanMs <= 2 * burstMs) return false; // too close together to be separate attempts

  const pauseMs = Math.max(usualPauseMs, spanMs / (seconds - 1));
  return now - lastAt <= Math.min(maxRetryPauseMs, 2 * pauseMs + overdueMarginMs);
}

const beganWithProblem = ({ times, at }: Message, { healthyAt }: Timeline): boolean =>
  healthyAt > 0 && (times[0] ?? at) >= healthyAt;

/** Occurrences during the member's start do not count, because errors are normal then. */
const wasLoggedWhileHealthy = ({ times }: Message, { startedAt, healthyAt }: Timeline): boolean =>
  times.some((at) => at > startedAt + startupMs && at < healthyAt);

/** Whether a message first appeared with the problem, or else after the member had run for a while without it. */
function isNew(message: Message, { source, entries }: MessageLog, timeline: Timeline): boolean {
  if (beganWithProblem(message, timeline)) return true;
  if (wasLoggedWhileHealthy(message, timeline)) return false;

  const firstAt = message.times[0] ?? message.at;
  if (firstAt > timeline.oldestAt + startupMs) return true;
  // A quiet server's log begins with the problem, because it has logged nothing else since its start.
  return entries.length < maxQuietEntries && firstAt > (source.details?.container.startedAt ?? 0) + startupMs;
}

/** Whether a peer logs the same message. For a repeated message, a peer that has stopped logging it does not count. */
function logsLikewise(peer: MessageLog, message: Message): boolean {
  const same = peer.messages.find(({ template }) => template === message.template);
  return same !== undefined && (!hasRepeated(message) || message.at - same.at < maxPeerLagMs);
}

/** Returns the start of the unbroken run of failures that lasts until now; Infinity if there is none. */
function findFailingSince(messages: readonly Message[], now: number): number {
  const times = messages.filter(soundsLikeFailure).flatMap((message) => message.times);
  const { firstAt, lastAt } = measureRun(
    times.sort((a, b) => a - b),
    maxRetryPauseMs,
  );
  return now - lastAt <= maxRetryPauseMs ? firstAt : Infinity;
}
