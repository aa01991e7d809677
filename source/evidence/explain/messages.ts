/** Reduces a log to its distinct messages, each with the times at which it was logged. */
import type { LogRules } from '../../systems/contract/diagnosis/inspection.ts';
import { assembleEntries, type QuotableEntry, toLineTemplate } from '../classify/log-entries.ts';
import type { RecentLog } from '../observe/log-source.ts';
import { createReadCache } from '../observe/reuse.ts';
import type { ExplainInput, Source } from './scope.ts';
import type { Wording } from './wording.ts';

/** The fields of the entry are those of the last occurrence. */
export type Message = QuotableEntry & {
  /** The text without its numbers, which is the same on every member. */
  readonly template: string;
  /** In ascending order. */
  readonly times: readonly number[];
  readonly wording: Wording;
};

export type MessageLog = Omit<RecentLog, 'lines'> & {
  readonly source: Source;
  readonly rules: LogRules;
  readonly entries: readonly QuotableEntry[];
  readonly messages: readonly Message[];
};

/** Resolves with null if there is no log, or if it cannot be read. */
export type ReadMessages = (source: Source) => Promise<MessageLog | null>;

/** A crash loop slows the engine, so this is longer than the timeout of the other reads. */
export const logTimeoutMs = 3_000;

/** Returns a reader that parses each log once. */
export function createMessageReader(input: ExplainInput): ReadMessages {
  const { snapshot, readLog, unchecked, inspections, classifyWording } = input;
  const read: ReadMessages = async (source) => {
    const { name, system, details } = source;
    const log = details && (await unchecked.attempt(`the log of ${name}`, () => readLog(details), logTimeoutMs));
    if (log === null) return null;

    // The lines that were read may begin in the middle of a traceback.
    const isCutOff = /^\s/.test(log.lines[0]?.text ?? '');
    const start = isCutOff ? log.lines.findIndex(({ text }) => /^[\d[{]/.test(text)) : 0;
    const entries = assembleEntries(log.lines.slice(Math.max(0, start)));
    const rules = (system && inspections.get(system)?.log) ?? {};
    return {
      now: log.now,
      skewMs: log.skewMs,
      source,
      rules,
      entries,
      messages: groupMessages(entries, classifyWording),
    };
  };

  const reuse = createReadCache<MessageLog | null>();
  return (source) => reuse([source.system, source.name], snapshot.at, () => read(source));
}

/** Returns the messages in the order of their last occurrences. */
export function groupMessages(
  entries: readonly QuotableEntry[],
  classifyWording: ExplainInput['classifyWording'],
): readonly Message[] {
  const messages: Message[] = [];
  for (const [template, group] of Map.groupBy(entries.toReversed(), ({ text }) => toLineTemplate(text))) {
    const [last] = group;
    // A line without a word, such as a banner's, says nothing.
    if (last === undefined || last.level === 'debug' || !/[a-z]{3}/i.test(template)) continue;
    const times = group.map(({ at }) => at).reverse();
    messages.push({ ...last, template, times, wording: classifyWording(last.text) });
  }
  return messages.reverse();
}
