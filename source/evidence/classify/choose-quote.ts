/** Ranks the messages of a log by how well they explain a failure. Nothing here knows a particular fault. */
import type { LogLevel } from '../../logs/types.ts';
import type { LogRules } from '../../systems/kit/inspection.ts';
import type { LogEntry } from './log-entries.ts';
import { toLineTemplate } from './log-entries.ts';

/** The part of a log that can explain a state. Times are by the engine's clock. */
export type QuoteScope =
  /** The process exited by itself at this time. */
  | { readonly kind: 'exit'; readonly at: number }
  /** The process runs, and has had the problem since some unknown time after `since`. */
  | { readonly kind: 'ongoing'; readonly since: number; readonly now: number }
  /** The process should have reacted to the loss of a peer at this time. */
  | { readonly kind: 'reaction'; readonly at: number };

export type Quote = {
  /** One or two messages, in the order of the log. Not redacted. */
  readonly text: string;
  /** It says only that something else does not answer. */
  readonly isConsequence: boolean;
  /** Quotes from several logs are compared by this. */
  readonly score: number;
};

/** What a process logs in the seconds before it exits. */
const exitWindowMs = 10_000;
/** A failing step is retried sooner than this; the slowest is Patroni's loop, which takes `loop_wait` + `retry_timeout`. */
const maxRetryPauseMs = 30_000;
/** Messages this close together are about the same attempt. */
const burstMs = 1_000;

const failurePattern =
  /\b(?:fail(?:ed|s|ure|ing)?|error|fatal|cannot|can't|can not|could not|couldn't|unable|abort\w*|refus\w+|reject\w+|cancell?ed|terminated by signal|wrong|bad|mismatch|corrupt\w*|exceed\w*|limits?|timeout)\b/i;

/** The reasons that an operating system, a TLS library or an authorisation gives. They say why, not only what, something failed. */
const reasonPattern =
  /\b(?:denied|not permitted|forbidden|unauthori[sz]ed|authentication failed|not found|no such file|no space left|read-only file system|already in use|out of memory|cannot allocate|too many open files|input\/output error|expired|verify failed|invalid value|unrecognized)\b/i;

/** These sound like reasons, but mean that a server is away. */
const absencePattern = /timeout expired|server on socket .{1,300} No such file|lease (?:not found|expired)/i;

/** What every program logs while another one is away. */
const consequencePattern = new RegExp(
  [
    absencePattern.source,
    'connection (?:refused|reset|broken|closed|lost|timed out)|closed (?:the connection|unexpectedly)|broken pipe|\\bEOF\\b',
    'no route to host|(?:host|network) is unreachable|timed out|time-?out|deadline|max retries|no more machines',
    'could not translate host name|name or service not known|name resolution|no such host',
    '(?:lost|closed) .{0,300}connection|connection with \\w+ lost|is not running|(?:connect|reconnect|ping|reach)\\b[^:]{0,300}$',
    'communicating with DCS|DCS is not accessible|list of (?:machines|servers)|did not respond|Exception\\(\\)$',
    'unable to (?:connect|reconnect|ping)|leader changed|no leader|sending buffer is full|read response from the server',
  ].join('|'),
  'i',
);

const severities: Readonly<Partial<Record<LogLevel, number>>> = { fatal: 4, error: 3, warning: 2 };

type Candidate = LogEntry & Pick<Quote, 'isConsequence'> & { readonly severity: number; readonly hasReason: boolean };

/** Returns what explains the state best; null if nothing in the scope reports a failure. */
export function chooseQuote(entries: readonly LogEntry[], scope: QuoteScope, rules: readonly LogRules[]): Quote | null {
  const relevant = entries.filter((entry) => !isUnrelated(entry, rules));
  const failures = relevant.filter(reportsFailure).map(toCandidate);
  const lastRecovery = entries.findLast(({ head }) => rules.some(({ recovered }) => recovered?.test(head)));
  const recoveredAt = lastRecovery?.at ?? 0;
  const candidates = selectInScope(failures, scope, recoveredAt);

  const causes = candidates.filter(({ isConsequence }) => !isConsequence);
  const preferred = causes.length > 0 ? causes : candidates;
  const best = pickBest(keepLastAttempt(preferred));
  if (best === undefined) return scope.kind === 'exit' ? quoteLastWords(entries.at(-1), scope.at) : null;

  // One message often says what failed, and its neighbour why.
  const neighbours = causes.filter(({ at }) => Math.abs(at - best.at) <= burstMs);
  const complementsBest = ({ severity, hasReason }: Candidate): boolean =>
    best.hasReason ? severity > best.severity : hasReason;
  const complement = pickBest(neighbours.filter(complementsBest));
  const quoted = candidates.filter((candidate) => candidate === best || candidate === complement);
  return {
    text: quoted.map(({ text }) => text).join(' … '),
    isConsequence: best.isConsequence,
    score: computeScore(best),
  };
}

function isUnrelated({ head }: LogEntry, rules: readonly LogRules[]): boolean {
  // A traceback that no message introduces is an uncaught exception.
  if (head.startsWith('Traceback')) return false;
  return rules.some(({ noise, unrelated }) => noise?.test(head) || unrelated?.test(head));
}

/** Below the level of an error, programs also log advice and progress, so the words decide. */
function reportsFailure({ level, text }: LogEntry): boolean {
  if (text === '' || level === 'debug') return false;
  return level === 'error' || level === 'fatal' || failurePattern.test(text) || reasonPattern.test(text);
}

function toCandidate(entry: LogEntry): Candidate {
  const hasReason = reasonPattern.test(entry.text.replace(absencePattern, ''));
  const severity = (entry.level && severities[entry.level]) ?? 1;
  return { ...entry, severity, hasReason, isConsequence: !hasReason && consequencePattern.test(entry.text) };
}

function selectInScope(failures: readonly Candidate[], scope: QuoteScope, recoveredAt: number): readonly Candidate[] {
  if (scope.kind === 'exit') return failures.filter(({ at }) => at >= scope.at - exitWindowMs);

  if (scope.kind === 'reaction') {
    // What the process also logged while the peer was there has nothing to do with the loss.
    const usual = new Set(failures.filter(({ at }) => at < scope.at).map(({ text }) => toLineTemplate(text)));
    return failures.filter(({ at, text }) => at >= recoveredAt && !usual.has(toLineTemplate(text)));
  }

  // The problem is as old as the unbroken run of failures that lasts until now.
  const current = failures.filter(({ at }) => at >= Math.max(scope.since, recoveredAt));
  const lastBeforePause = current.findLastIndex(({ at }, index) => {
    const nextAt = current[index + 1]?.at ?? scope.now;
    return nextAt - at > maxRetryPauseMs;
  });
  return current.slice(lastBeforePause + 1);
}

/** Keeps the last attempt, because an earlier one may have failed for a reason that has been fixed. */
function keepLastAttempt(candidates: readonly Candidate[]): readonly Candidate[] {
  const lastAt = candidates.at(-1)?.at ?? 0;
  return candidates.filter(({ at }) => lastAt - at <= maxRetryPauseMs);
}

const computeScore = ({ severity, hasReason }: Candidate): number => severity + (hasReason ? 2 : 0);

/** Of equal messages, the last one wins. */
const pickBest = (candidates: readonly Candidate[]): Candidate | undefined =>
  candidates.toSorted((a, b) => computeScore(a) - computeScore(b)).at(-1);

/** A script that gives up may say why in any words, without a level. */
function quoteLastWords(last: LogEntry | undefined, exitedAt: number): Quote | null {
  if (last === undefined || exitedAt - last.at > burstMs) return null;
  if (last.level !== null && last.level !== 'warning') return null;
  return { text: last.text, isConsequence: false, score: 0 };
}
