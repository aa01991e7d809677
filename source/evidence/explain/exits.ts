/** Quotes why a container has stopped by itself. */
import { findLastError } from '../../logs/last-error.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { idOf } from '../../stack/causes.ts';
import { logTimeoutMs } from './messages.ts';
import { chooseQuotes, type QuoteInput, type Quotes, toQuotedText } from './quotes.ts';
import { exitWindowMs, rankBeforeExit } from './rank.ts';
import type { Scope, Source } from './scope.ts';

/** The signals HUP, INT, QUIT, KILL and TERM. What such a process logged last is not why it ended. */
const signalExitCodes: readonly (number | null)[] = [129, 130, 131, 137, 143, null];
/** 128 + SIGKILL. */
const killedExitCode = 137;

/** Resolves with null if the container was stopped on request, or if nothing shows why it has stopped. */
export async function quoteExit(source: Source, scope: Scope, input: QuoteInput): Promise<Quotes | null> {
  const { details, system, name } = source;
  if (details === null || details.container.state === 'paused') return null;

  const { exitCode } = details.container;
  const quoteOne = (origin: string, error: string): Quotes => {
    const text = toQuotedText(error, source, input);
    const about = { ...idOf(scope.finding), ...(system !== null && { exitCode }) };
    return {
      explanation: { ...about, quote: `${origin}: ${text}`, ...input.findKnownFix(text, source, input) },
      facts: [],
    };
  };
  if (details.startError !== undefined) return quoteOne('the engine reports', details.startError);
  // The flag stays set if the kernel killed only a child process, which the server may have survived.
  if (details.oomKilled && exitCode === killedExitCode) return quoteOne('the engine reports', 'out of memory');
  if (signalExitCodes.includes(exitCode)) return null;
  if (system !== null) return quoteMemberExit(source, scope, input);

  const error = await findApplicationError(name, details, input);
  return error === null ? null : quoteOne(`${name} logs`, error);
}

async function quoteMemberExit(source: Source, scope: Scope, input: QuoteInput): Promise<Quotes | null> {
  const { exitCode = null, finishedAt } = source.details?.container ?? {};
  const stopRequest = source.system === null ? undefined : input.inspections.get(source.system)?.stopRequest;
  const log = exitCode === 0 && stopRequest === undefined ? null : await input.readMessages(source);
  if (log === null) return null;

  const ranked = rankBeforeExit(log, finishedAt ?? log.entries.at(-1)?.at ?? 0);
  if (exitCode === 0) {
    const startedAt = source.details?.lastStartAt ?? 0;
    if (log.entries.some(({ at, text }) => at >= startedAt && stopRequest?.test(text))) return null;
    const lastWords = ranked.map((message) => ({ ...message, mayBeCause: false }));
    return chooseQuotes(lastWords, scope, input);
  }

  const { explanation, facts } = chooseQuotes(ranked, scope, input);
  return { explanation: explanation && { ...explanation, exitCode }, facts };
}

async function findApplicationError(
  name: string,
  details: ContainerDetails,
  input: QuoteInput,
): Promise<string | null> {
  const { id, exitCode, finishedAt } = details.container;
  if (exitCode === 0 || finishedAt == null) return null;

  const log = await input.unchecked.attempt(`the log of ${name}`, () => input.readLog(details), logTimeoutMs);
  const texts = (log?.lines ?? []).filter(({ at }) => at >= finishedAt - exitWindowMs).map(({ text }) => text);
  // A job's last line is its result, whether or not it looks like an error.
  const isJob = input.report.containers.some((row) => row.id === id && row.isJob);
  const lastLine = isJob ? texts.findLast((text) => text.trim() !== '') : undefined;
  return findLastError(texts) ?? lastLine ?? null;
}
