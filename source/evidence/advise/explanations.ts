/** Reads the logs that can explain why a member has stopped, does not serve, does not replicate or is not promoted. */

import { clip, sanitizeLine } from '../../base/format.ts';
import { createLogRedactor } from '../../base/redact/log-redactor.ts';
import type { SystemName } from '../../base/topology.ts';
import { findLastError } from '../../logs/last-error.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { Explanation } from '../../model/evidence.ts';
import { type Finding, problemsOf } from '../../model/finding.ts';
import { isSameFinding } from '../../model/member-reasons.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { clusterAround, idOf, kindOf } from '../../stack/causes.ts';
import { coordinatorsOf } from '../../stack/components.ts';
import { formatContainerLabel } from '../../stack/container-rules.ts';
import { isCrashLooping } from '../../systems/kit/facts-logs.ts';
import type { InspectionContext } from '../../systems/kit/inspection.ts';
import { findCrashCause, findStalePidFix, knownCrashCauses } from '../../systems/kit/restart-causes.ts';
import { chooseQuote, type Quote, type QuoteScope } from '../classify/choose-quote.ts';
import { assembleEntries, type LogEntry } from '../classify/log-entries.ts';
import type { ReadLog } from '../observe/log-source.ts';

type Context = Pick<InspectionContext, 'snapshot' | 'report' | 'containers' | 'inspections' | 'unchecked'> & {
  readonly readLog: ReadLog;
};

/** A member whose container exists. */
type Source = {
  readonly system: SystemName;
  readonly member: ProbedMember<unknown>;
  readonly details: ContainerDetails;
};
type SourcedQuote = Quote & { readonly source: Source };
type Log = { readonly entries: readonly LogEntry[]; readonly now: number };

/** A crash loop slows the engine, so this is longer than the timeout of the other reads. */
const logTimeoutMs = 3_000;
const maxPeers = 6;
const lastWordsMs = 10_000;
const maxQuoteLength = 400;
/** A server logs errors in its first seconds, until its peers have taken it in. */
const startupMs = 10_000;

/** Exit 0, and the signals HUP, INT, QUIT, KILL and TERM. What such a process logged last is not why it ended. */
const requestedExitCodes: readonly (number | null)[] = [0, 129, 130, 131, 137, 143, null];
/** 128 + SIGKILL. */
const killedExitCode = 137;

/** The findings whose state a cluster should end by itself, by choosing a leader. */
const isElectionPending = ({ code }: Finding): boolean =>
  /\.(?:no-leader|no-primary|leader-down|leader-unknown|in-recovery|dcs-unreachable)$/.test(code);

/** Whether a log may explain a finding. `silent`: runs but does not serve. `detached`: does not follow its leader. */
export const mayBeExplainedByLog = (finding: Finding): boolean =>
  isElectionPending(finding) || ['stopped', 'silent', 'detached'].includes(kindOf(finding) ?? '');

/** Explains the findings that no other finding explains. It reads no log if there are none, and each log once. */
export async function explainFindings(context: Context): Promise<readonly Explanation[]> {
  const logs = new Map<ContainerDetails, Promise<Log | null>>();
  const readOnce = (source: Source): Promise<Log | null> => {
    const read = async (): Promise<Log> => {
      const { lines, now } = await context.readLog(source.details);
      return { entries: assembleEntries(lines), now };
    };
    const log =
      logs.get(source.details) ?? context.unchecked.attempt(`the log of ${source.member.name}`, read, logTimeoutMs);
    logs.set(source.details, log);
    return log;
  };

  const findings = problemsOf(context.report.verdict).filter(mayBeExplainedByLog);
  const applicationExits = explainApplicationExits(context);
  const explanations = await Promise.all(
    findings.map(async (finding) => {
      const search = { ...context, finding, readEntries: readOnce };
      return (await explainByMember(search)) ?? (await explainElection(search));
    }),
  );
  return [...explanations, ...(await applicationExits)].filter((explanation) => explanation !== null);
}

/** Quotes why each container that is no member has stopped. It may run any program, so the servers' fixes do not apply. */
function explainApplicationExits({ report, containers, readLog, unchecked }: Context) {
  // A container that waits for another has no log yet.
  const waiting = report.containers.filter(({ waitsFor }) => waitsFor !== undefined).map(formatContainerLabel);
  const stopped = problemsOf(report.verdict).filter(
    ({ code, member = '' }) => code === 'containers.not-running' && !waiting.includes(member),
  );
  return Promise.all(
    stopped.slice(0, maxPeers).map(async (finding): Promise<Explanation | null> => {
      const row = report.containers.find((container) => formatContainerLabel(container) === finding.member);
      const details = containers.find(({ container }) => container.id === row?.id);
      if (details === undefined) return null;

      const { exitCode, finishedAt } = details.container;
      const quote = (source: string, text: string): Explanation => {
        const redacted = createLogRedactor(details.env)(sanitizeLine(text));
        return { ...idOf(finding), quote: `${source}: ${clip(redacted, maxQuoteLength)}` };
      };
      if (details.startError !== undefined) return quote('the engine reports', details.startError);
      if (details.oomKilled && exitCode === killedExitCode) return quote('the engine reports', 'out of memory');
      if (requestedExitCodes.includes(exitCode) || finishedAt == null) return null;

      const log = await unchecked.attempt(`the log of ${finding.member}`, () => readLog(details), logTimeoutMs);
      const lines = log?.lines.filter(({ at }) => at >= finishedAt - lastWordsMs);
      const texts = (lines ?? []).map(({ text }) => text);
      // A job's last line is its result, whether or not it looks like an error.
      const lastLine = row?.isJob ? texts.findLast((text) => text.trim() !== '') : undefined;
      const error = findLastError(texts) ?? lastLine ?? null;
      return error === null ? null : { ...quote(`${finding.member} logs`, error), ...findStalePidFix(error, details) };
    }),
  );
}

type Search = Context & {
  readonly finding: Finding;
  readonly readEntries: (source: Source) => Promise<Log | null>;
};

function listSources(part: 'cluster' | 'coordinators', { finding, snapshot, containers }: Search): readonly Source[] {
  const sources: Source[] = [];
  for (const [system, member] of clusterAround(finding, snapshot)[part]) {
    const details = containers.find(({ container }) => container.name === member.container);
    if (details !== undefined) sources.push({ system, member, details });
  }
  return sources;
}

const isRunning = ({ details }: Source): boolean => details.container.state === 'running';

const isKnownError = (explanation: Explanation | null): boolean => explanation?.fix !== undefined;

/** Looks in the log of the finding's member and, if that names no known cause, at what its peers say about it. */
async function explainByMember(search: Search): Promise<Explanation | null> {
  const { finding, snapshot } = search;
  const sources = listSources('cluster', search);
  const source = sources.find(({ member }) => member.name === finding.member);
  if (source === undefined || finding.cause !== undefined) return null;
  if (!isRunning(source)) return explainExit(source, search);

  const { container } = source.details;
  const isLooping = isCrashLooping(container, snapshot.at);
  const startedAt = container.startedAt ?? 0;
  const hasJustStarted = finding.code.endsWith('.member-starting') && snapshot.at - startedAt < startupMs;
  if (hasJustStarted && !isLooping) return null;

  // In a crash loop, the lines of earlier runs count too.
  const since = isLooping ? 0 : startedAt;
  const quote = await quoteOngoing(source, since, search);
  // A consequence says only that something else does not answer.
  const ownExplanation = quote?.isConsequence ? null : toExplanation(quote, search);
  if (isKnownError(ownExplanation)) return ownExplanation;

  const peers = sources.filter((peer) => peer !== source && isRunning(peer)).slice(0, maxPeers);
  const peerQuotes = await Promise.all(peers.map((peer) => quoteOngoing(peer, since, search, source)));
  const peerExplanation = toExplanation(pickBestCause(peerQuotes) ?? null, search);
  if (isKnownError(peerExplanation)) return peerExplanation;
  if (ownExplanation !== null) return ownExplanation;
  if (peerExplanation !== null) return peerExplanation;

  // That a replica cannot reach its leader is worth quoting, because no finding says that the leader is away.
  return kindOf(finding) === 'detached' ? toExplanation(quote, search) : null;
}

async function explainExit(source: Source, search: Search): Promise<Explanation | null> {
  const { container, oomKilled, startError, env } = source.details;
  const { exitCode, finishedAt = null, state } = container;
  const about = { ...idOf(search.finding), exitCode };
  if (state === 'paused') return null;

  if (startError !== undefined) {
    const redact = createLogRedactor(env);
    const message = redact(sanitizeLine(startError));
    const quote = `the engine reports: ${clip(message, maxQuoteLength)}`;
    return { ...about, quote, ...findFix(startError, source, search) };
  }
  // The flag stays set if the kernel killed only a child process, which the server may have survived.
  if (oomKilled && exitCode === killedExitCode)
    return { ...about, quote: 'the engine reports: out of memory', ...findFix('out of memory', source, search) };
  if (requestedExitCodes.includes(exitCode)) return null;

  const log = await search.readEntries(source);
  if (log === null) return null;

  const exitedAt = finishedAt ?? log.entries.at(-1)?.at ?? 0;
  const quote = quoteFrom(source, log.entries, { kind: 'exit', at: exitedAt }, search);
  const explanation = toExplanation(quote, search);
  return explanation && { ...explanation, exitCode };
}

/** Looks in the logs of the members and coordinators that should choose a leader. */
async function explainElection(search: Search): Promise<Explanation | null> {
  const { finding, report, snapshot, inspections } = search;
  // The loss of a member does not explain why no other takes over. A failed coordinator does.
  const cause = report.verdict.reasons.find((other) => finding.cause && isSameFinding(other, finding.cause));
  const hasCoordinatorFailed = coordinatorsOf(finding.system).some((system) => system === cause?.system);
  if (!isElectionPending(finding) || hasCoordinatorFailed) return null;

  const members = listSources('cluster', search);
  const stopped = members.filter((source) => !isRunning(source));
  // This is when the last member stopped, or 0 if none is known to have stopped.
  const lostAt = Math.max(0, ...stopped.map(({ details }) => details.container.finishedAt ?? 0));
  // A system may give a passing state, such as an election, a deadline. Until then, there is nothing to explain.
  const step = members[0] && inspections.get(members[0].system)?.steps?.(snapshot)[finding.code];
  if (step !== undefined && snapshot.at - lostAt < step.deadlineMs) return null;

  const electors = listSources('coordinators', search).filter(
    ({ system }) => inspections.get(system)?.log.decidesFailovers,
  );
  const voters = [...electors, ...members].filter(isRunning).slice(0, maxPeers);
  const quotes = await Promise.all(
    voters.map(async (source) => {
      if (lostAt === 0) return quoteOngoing(source, source.details.container.startedAt ?? 0, search);
      const log = await search.readEntries(source);
      return log && quoteFrom(source, log.entries, { kind: 'reaction', at: lostAt }, search);
    }),
  );
  const bestCause = pickBestCause(quotes);
  if (bestCause !== undefined) return toExplanation(bestCause, search);
  if (cause !== undefined || finding.member !== undefined) return null;

  // The finding points to neither a cause nor a member, so even a quote of a mere consequence helps.
  return toExplanation(quotes.find((quote) => quote !== null) ?? null, search);
}

/** With `about`, only the messages that name that member count. */
async function quoteOngoing(source: Source, since: number, search: Search, about?: Source) {
  const log = await search.readEntries(source);
  if (log === null) return null;

  const entries = about === undefined ? log.entries : listEntriesAbout(about, log);
  return quoteFrom(source, entries, { kind: 'ongoing', since, now: log.now }, search);
}

function listEntriesAbout({ member }: Source, log: Log): readonly LogEntry[] {
  const names = [member.name.toLowerCase(), ...member.aliases];
  return log.entries.filter(({ text }) => {
    // A word may be a host name or an address, with dots and hyphens.
    const words = text.toLowerCase().match(/[\w.-]*\w/g) ?? [];
    return words.some((word) => names.includes(word));
  });
}

function quoteFrom(
  source: Source,
  entries: readonly LogEntry[],
  scope: QuoteScope,
  search: Search,
): SourcedQuote | null {
  const quote = chooseQuote(entries, scope, [search.inspections.get(source.system)?.log ?? {}]);
  return quote && { ...quote, source };
}

const pickBestCause = (quotes: readonly (SourcedQuote | null)[]): SourcedQuote | undefined =>
  quotes
    .filter((quote): quote is SourcedQuote => quote !== null && !quote.isConsequence)
    .toSorted((a, b) => b.score - a.score)[0];

/** libpq begins every error with the address, which the finding already names. */
const addressPrefixPattern = /connection to server at "[^"]*"(?: \([^)]*\))?, port \d+ failed: (?=FATAL|SSL)/g;
/** Redis describes a client in some thirty fields, which would push the reason out of the quote. */
const fieldListPattern = /(?<= )(?:[\w-]+=\S* ){8,}/g;

function toExplanation(quote: SourcedQuote | null, search: Search): Explanation | null {
  if (quote === null) return null;

  const { source } = quote;
  const redacted = createLogRedactor(source.details.env)(quote.text);
  const line = redacted.replace(addressPrefixPattern, '… ').replace(fieldListPattern, '… ');
  const text = `${sanitizeLine(source.member.name)} logs: ${clip(line, maxQuoteLength)}`;
  return { ...idOf(search.finding), quote: text, ...findFix(line, source, search) };
}

function findFix(line: string, { system, details }: Source, { inspections }: Search): Pick<Explanation, 'fix'> {
  const systemCauses = inspections.get(system)?.log.knownCauses ?? [];
  const cause = findCrashCause([line], [...systemCauses, ...knownCrashCauses]);
  return cause === null ? findStalePidFix(line, details) : { fix: cause.fix };
}
