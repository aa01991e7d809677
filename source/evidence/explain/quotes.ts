/**
 * Chooses up to three log messages to quote for a finding, from those that rank.ts has scored. A message that may be
 * the cause becomes the finding's explanation, and any other is shown as a mere fact. All quotes are redacted here.
 */

import { clip, sanitizeLine } from '../../base/format.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import { listVariableSecrets } from '../../base/redact/variable-secrets.ts';
import type { Explanation, Fact } from '../../model/evidence.ts';
import { hasTrait, idOf, kindOf } from '../../model/finding.ts';
import { formatQuote, keepWhole, type Quote } from '../../model/quotes.ts';
import { listProjectSecrets } from '../../platform/container-secrets.ts';
import { coordinatorsOf } from '../../stack/components.ts';
import { formatWholeError } from '../classify/whole-error.ts';
import { groupMessages, type MessageLog, type ReadMessages } from './messages.ts';
import { burstMs, isNoise, minScore, type RankedMessage, rankOngoing, reportsFailure } from './rank.ts';
import { type ExplainInput, isRunning, mayBeExplainedByLog, type Scope, type Source } from './scope.ts';

/** `explanation` has the quotes that are taken for the cause, and `facts` has the others. */
export type Quotes = { readonly explanation: Explanation | null; readonly facts: readonly Fact[] };

export type QuoteInput = ExplainInput & {
  readonly readMessages: ReadMessages;
  /** A time at which the stack had no problem, by our clock; 0 if none is known. */
  readonly healthyAt: number;
};

const maxQuotes = 3;
const maxQuoteLength = 400;
/** A message far below the best one would only distract from it. */
const minShareOfBest = 0.6;
/** A message adds nothing if a better one has this share of its words. */
const maxSharedWords = 0.7;
const knownErrorBonus = 3;
/** What another member's message loses from its score: less if it names the member in trouble. */
const otherLogPenalty = { naming: 0.5, other: 3.5 };

/** Quotes the logs for a finding whose members still run. */
export async function quoteOngoing(scope: Scope, input: QuoteInput): Promise<Quotes> {
  const { finding, subjects, peers, healthyPeers, dependencies, lostAt } = scope;
  const readAll = async (sources: readonly Source[]) =>
    (await Promise.all(sources.filter(isRunning).map(input.readMessages))).filter((log) => log !== null);
  const [ownLogs, healthyLogs, otherLogs] = await Promise.all([
    readAll(subjects),
    readAll(healthyPeers),
    readAll([...healthyPeers, ...dependencies]),
  ]);
  // Returns the last time without the problem, by the log's clock. For an overdue election that is `lostAt`, when the
  // last member stopped. For both `lostAt` and `healthyAt`, 0 means that no such time is known.
  const findHealthyAt = ({ skewMs }: MessageLog): number => lostAt || (input.healthyAt && input.healthyAt + skewMs);
  const countsLogins = hasTrait(finding, 'login');
  const rankOwn = (log: MessageLog) => rankOngoing(log, { healthyAt: findHealthyAt(log), healthyLogs, countsLogins });

  // While an election is overdue, a Sentinel's log counts like the member's own, because it says why.
  const isElector = ({ rules }: MessageLog) => rules.decidesFailovers && hasTrait(finding, 'election');
  const ranked = [
    ...ownLogs.flatMap(rankOwn),
    ...otherLogs.flatMap((log) =>
      isElector(log) ? rankOwn(log) : rankOtherLog(log, scope, findHealthyAt(log), input),
    ),
  ];
  // The wording `absence` means that another server does not answer. If one is known to be stopped, that is no news,
  // unless the message names a dependency that still runs.
  const isAbsenceKnown = lostAt > 0 || (kindOf(finding) !== 'detached' && !peers.every(isRunning));
  const telling = ranked.filter(
    ({ wording, text }) => wording !== 'absence' || !isAbsenceKnown || namesAny(text, dependencies.filter(isRunning)),
  );
  const judged = telling.map((message) => ({ ...message, mayBeCause: mayExplain(message, scope) }));
  return chooseQuotes(judged, scope, input);
}

/** Whether a message may be presented as the cause of the finding. */
function mayExplain(message: RankedMessage, { finding, lostAt }: Scope): boolean {
  if (!mayBeExplainedByLog(finding)) return false;
  // A message that another server does not answer (`absence`) is a cause only where no other finding would say so.
  if (message.wording === 'absence') {
    const isReplicaWithoutLeader = kindOf(finding) === 'detached';
    const isRootCauseOfCluster = finding.cause === undefined && finding.member === undefined;
    return message.mayBeCause && (isReplicaWithoutLeader || isRootCauseOfCluster);
  }

  // A promotion may be tried only once, so its error counts for as long as no member leads.
  const takesPartInElection = message.log.source.system === finding.system || message.log.rules.decidesFailovers;
  const isReaction = lostAt > 0 && takesPartInElection === true && message.times.every((at) => at >= lostAt);
  return message.mayBeCause || (isReaction && reportsFailure(message, message.log));
}

function namesAny(text: string, sources: readonly Source[]): boolean {
  const names = sources.flatMap(({ name, member }) => [name.toLowerCase(), ...(member?.aliases ?? [])]);
  // A word may be a host name or an address, with dots and hyphens.
  const words = text.toLowerCase().match(/\w(?:[\w.-]*\w)?/g) ?? [];
  return words.some((word) => names.includes(word));
}

/** Ranks the log of a peer or a dependency. Only a peer's message that names a member in trouble may be the cause. */
function rankOtherLog(
  log: MessageLog,
  { subjects, finding }: Scope,
  healthyAt: number,
  input: QuoteInput,
): readonly RankedMessage[] {
  const entries = log.entries.filter(({ head }) => namesAny(head, subjects));
  const isPeer = log.source.system === finding.system;
  // A dependency is either a coordinator, such as etcd for Patroni, or one of a proxy's servers.
  const isBehindProxy = !isPeer && coordinatorsOf(finding.system).length === 0;

  const naming = rankOngoing(
    { ...log, messages: groupMessages(entries, input.classifyWording) },
    { healthyAt, healthyLogs: [], countsLogins: true },
  )
    .filter(({ wording }) => wording !== 'absence')
    .map((message) => ({
      ...message,
      score: message.score - otherLogPenalty.naming,
      mayBeCause: message.mayBeCause && isPeer,
    }));
  const others = rankOngoing(log, { healthyAt, healthyLogs: [], countsLogins: isBehindProxy })
    .filter(({ isCurrent }) => isCurrent)
    .map((message) => ({ ...message, score: message.score - otherLogPenalty.other, mayBeCause: false }));
  return [...naming, ...others].filter(
    (message) => (message.level === 'warning' && !isNoise(message, log)) || reportsFailure(message, log),
  );
}

/** Picks the best messages. They explain the finding only if the very best may be its cause. */
export function chooseQuotes(
  ranked: readonly RankedMessage[],
  { finding, subjects }: Scope,
  input: ExplainInput,
): Quotes {
  // A fix is about the finding's member, even if a peer has logged the error.
  const subject = subjects.find(({ name }) => name === finding.member);
  const findFix = (text: string, { log }: RankedMessage) => input.findKnownFix(text, subject ?? log.source, input);
  const scored = ranked.map((message) => {
    const isKnown =
      message.mayBeCause && message.wording !== 'absence' && findFix(message.text, message).fix !== undefined;
    return isKnown ? { ...message, score: message.score + knownErrorBonus } : message;
  });
  const chosen = pickBest(scored);
  const causes = chosen[0]?.mayBeCause ? chosen.filter(({ mayBeCause }) => mayBeCause) : [];
  const facts = chosen.filter((message) => !causes.includes(message)).map((message) => toFact(message, input));
  const [best, ...others] = causes;
  if (best === undefined) return { explanation: null, facts };

  // One message often says what failed, and its neighbour why.
  const attempt = scored.filter((message) => causes.includes(message) && isSameAttempt(message, best));
  const attemptText = attempt.map(({ text }) => toQuotedText(text, best.log.source, input)).join(' … ');
  const quote = toQuote(best, input);
  const otherQuotes = others.map((message) => toQuote(message, input));
  const explanation = {
    ...idOf(finding),
    quote: formatQuote(quote),
    ...(others.length > 0 && { otherQuotes: otherQuotes.map((other) => formatQuote(other)) }),
    quotes: [quote, ...otherQuotes],
    ...findFix(attemptText, best),
  };
  return { explanation, facts };
}

/** Returns the best message, and those that add something to it. Of two with equal scores, the later one wins. */
function pickBest(messages: readonly RankedMessage[]): readonly RankedMessage[] {
  const sorted = messages.toReversed().sort((a, b) => b.score - a.score || b.at - a.at);
  const [best, ...others] = sorted.filter(({ score }) => score > 0);
  if (best === undefined || best.score < minScore) return [];

  const chosen = [best];
  for (const message of others.filter((other) => addsTo(other, best))) {
    if (chosen.length < maxQuotes && !chosen.some((better) => repeats(message, better))) chosen.push(message);
  }
  return chosen;
}

const isSameAttempt = (a: RankedMessage, b: RankedMessage): boolean =>
  a.log.source === b.log.source && Math.abs(a.at - b.at) <= burstMs;

/** Whether a message is worth quoting beside the best: it scores nearly as well, or is about the same attempt. */
function addsTo(message: RankedMessage, best: RankedMessage): boolean {
  // An ordinary line, as of a start, stands out only by its time, which says nothing once a cause is known.
  const isOrdinary = message.wording === 'plain' && (message.level === 'info' || message.level === 'notice');
  if (best.mayBeCause && (message.wording === 'absence' || isOrdinary)) return false;
  if (message.score >= Math.max(minScore, minShareOfBest * best.score)) return true;

  if (!isSameAttempt(message, best)) return false;
  return best.mayBeCause ? message.mayBeCause : message.score >= minScore || message.level === 'warning';
}

function repeats(message: RankedMessage, better: RankedMessage): boolean {
  const words = message.template.match(/[a-z_]{3,}/gi) ?? [];
  return words.filter((word) => better.text.includes(word)).length >= maxSharedWords * words.length;
}

function toFact(message: RankedMessage, input: ExplainInput): Fact {
  const quote = toQuote(message, input);
  if (message.keepsRepeating) return { text: formatQuote(quote), quote };
  return { text: formatQuote(quote, 'logged'), quote, at: Math.round(message.at - message.log.skewMs) };
}

const toQuote = ({ text, remark, log: { source } }: RankedMessage, input: ExplainInput): Quote =>
  quoteWhole([remark === '' ? text : `${text} (${remark})`], source, input);

/** Quotes the first of an error's lines in short, and keeps all of them for the user's own terminal. */
export function quoteWhole(lines: readonly string[], source: Source, input: ExplainInput): Quote {
  const text = toQuotedText(lines[0] ?? '', source, input);
  const whole = formatWholeError(lines, createRedactor(source, input));
  return { author: sanitizeLine(source.name), text, ...keepWhole(text, whole) };
}

/** libpq begins every error with the address, which the finding already names. */
const addressPrefixPattern = /connection to server at "[^"]*"(?: \([^)]*\))?, port \d+ failed: (?=FATAL|SSL)/g;
/** urllib3 puts the reason last, inside several exceptions. */
const retryWrapperPattern = /MaxRetryError\(.{1,300}?Caused by (?:\w+\(.?<[^>]{1,100}>[:,] )?/g;
/** Redis describes a client in some thirty fields, which would push the reason out of the quote. */
const fieldListPattern = /(?<= )(?:[\w-]+=\S* ){8,}/g;
/** nginx surrounds an error with its process and the request. */
const requestFieldsPattern =
  /^[\d/]+ [\d:]+ \[\w+\] \d+#\d+: (?:\*\d+ )?|client: .{1,300}?, (?=upstream: )|(?<=", )host: ".*/g;

/** Removes the secrets of the whole project from another program's text, and shortens it. */
export function toQuotedText(text: string, source: Source, input: ExplainInput): string {
  const redacted = createRedactor(source, input)(sanitizeLine(text));
  const clutter = [addressPrefixPattern, retryWrapperPattern, fieldListPattern, requestFieldsPattern];
  const shortened = clutter.reduce((rest, pattern) => rest.replace(pattern, '… '), redacted);
  return clip(shortened.trimEnd(), maxQuoteLength);
}

export function createRedactor({ details }: Source, { containers, access }: ExplainInput): (text: string) => string {
  const env = details?.env ?? {};
  // A member's login may come from a configuration file, so its password need not be in `env`.
  const logins = access.flatMap(({ credentials, postgres }) => [credentials, postgres?.credentials]);
  const passwords = logins.filter((login) => login?.password !== login?.username).map((login) => login?.password ?? '');
  const projectSecrets = details === null ? [] : listProjectSecrets(details, containers);
  return createLogRedactor(env, listVariableSecrets(env, [...projectSecrets, ...passwords]));
}
