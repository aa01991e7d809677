/** Quotes why a member's container has stopped by itself. */

import { formatBytes } from '../../base/format.ts';
import { idOf } from '../../model/finding.ts';
import { adviseOnFailure } from '../../model/member-reasons.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { crashLoopWindowMs } from '../../systems/advice/facts-logs.ts';
import { groupMessages } from './messages.ts';
import { chooseQuotes, type QuoteInput, type Quotes, toQuotedText } from './quotes.ts';
import { burstMs, rankBeforeExit, reportsFailure } from './rank.ts';
import type { Scope, Source } from './scope.ts';

/** 128 + the signal HUP, INT, QUIT, KILL or TERM, or no exit code. The last log lines do not explain such an end. */
export const signalExitCodes: readonly (number | null)[] = [129, 130, 131, 137, 143, null];
/** 128 + SIGKILL. */
const killedExitCode = 137;

/** The flag alone stays set if the kernel killed only a child process, which the server may have survived. */
export const wasKilledForMemory = ({ container, oomKilled }: ContainerDetails): boolean =>
  oomKilled === true && container.state !== 'running' && container.exitCode === killedExitCode;

/** Returns why the engine could not start a container, or has ended it. */
export function findEngineError(details: ContainerDetails): string | null {
  const { state, memoryLimitBytes } = details.container;
  if (state === 'running' || state === 'paused') return null;
  const limit = memoryLimitBytes === null ? '' : ` (limit ${formatBytes(memoryLimitBytes)})`;
  return details.startError ?? (wasKilledForMemory(details) ? `out of memory${limit}` : null);
}

/** Resolves with null if the container was stopped on request, or if nothing shows why it has stopped. */
export async function quoteExit(source: Source, scope: Scope, input: QuoteInput): Promise<Quotes | null> {
  const { details } = source;
  if (details === null || details.container.state === 'paused') return null;

  const { exitCode } = details.container;
  const error = findEngineError(details);
  if (error === null) return signalExitCodes.includes(exitCode) ? null : quoteMemberExit(source, scope, input);

  const text = toQuotedText(error, source, input);
  const quote = `the engine reports: ${text}`;
  const needsAdvice = details.startError !== undefined && scope.finding.fix === undefined;
  const advice = needsAdvice ? { fix: adviseOnFailure(source.name, details.startError) } : {};
  return {
    explanation: { ...idOf(scope.finding), exitCode, quote, ...advice, ...input.findKnownFix(text, source, input) },
    facts: [],
  };
}

async function quoteMemberExit(source: Source, scope: Scope, input: QuoteInput): Promise<Quotes | null> {
  const { exitCode = null, finishedAt } = source.details?.container ?? {};
  const stopRequest = source.system === null ? undefined : input.inspections.get(source.system)?.stopRequest;
  const log = exitCode === 0 && stopRequest === undefined ? null : await input.readMessages(source);
  if (log === null) return null;

  const ranked = rankBeforeExit(log, finishedAt ?? log.entries.at(-1)?.at ?? 0);
  // An exit with 0 is ordinary if the log shows a request to stop. Otherwise its last lines are shown as mere facts.
  if (exitCode === 0) {
    const startedAt = source.details?.lastStartAt ?? 0;
    if (log.entries.some(({ at, text }) => at >= startedAt && stopRequest?.test(text))) return null;
    const lastWords = ranked.map((message) => ({ ...message, mayBeCause: false }));
    return chooseQuotes(lastWords, scope, input);
  }

  const { explanation, facts } = chooseQuotes(ranked, scope, input);
  return { explanation: explanation && { ...explanation, exitCode }, facts };
}

/**
 * Quotes the error with which the previous run ended, if the engine has restarted the container shortly before. A run
 * that is bound to fail may log nothing until then. Its exit code is lost, so only an error shows that it was not killed.
 */
export async function quoteLastRun(source: Source, scope: Scope, input: QuoteInput): Promise<Quotes | null> {
  const { container, lastExitAt } = source.details ?? {};
  const log = container?.restarts && lastExitAt !== undefined ? await input.readMessages(source) : null;
  if (log === null || lastExitAt === undefined || log.now - (container?.startedAt ?? 0) > crashLoopWindowMs)
    return null;

  const entries = log.entries.filter(({ at }) => at < (container?.startedAt ?? 0));
  const errors = rankBeforeExit({ ...log, messages: groupMessages(entries, input.classifyWording) }, lastExitAt).filter(
    (message) => reportsFailure(message, log),
  );
  if (!errors.some(({ at }) => lastExitAt - at <= burstMs)) return null;

  const { explanation, facts } = chooseQuotes(errors, scope, input);
  return explanation && { explanation: { ...explanation, exitCode: null }, facts };
}
