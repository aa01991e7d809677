import type { RegexMatcher } from '../../logs/finder/finder-matcher.ts';
import { type LogLevel, logLevels } from '../../logs/types.ts';
import { decodeLogLine, identifyStream, type QueuedEntry } from './logs-entries.ts';

export type LogEntryFilter = {
  /** Filters a batch of ordered entries. Concurrent calls resolve in call order. */
  select(entries: readonly QueuedEntry[]): Promise<readonly QueuedEntry[]>;
};

export type LogFilterOptions = {
  /** The minimum log level; null for all. */
  readonly level: LogLevel | null;
  /** Tests each entry against the `--grep` pattern. Null if there is no pattern, in which case every entry matches. */
  readonly test: RegexMatcher['test'] | null;
  /** The same for `--exclude`. Its matches are not shown as context either. */
  readonly exclude: RegexMatcher['test'] | null;
  /** The number of entries from the same source to include before and after each match. */
  readonly context: number;
};

/**
 * Filters entries by `--level`, `--exclude`, `--grep` and `--context`. Leading context is printed right before its match,
 * even if that breaks time order across sources: waiting for a possible match would delay every service.
 */
export function createLogFilter({ level, test, exclude, context }: LogFilterOptions): LogEntryFilter {
  const minLevel = level === null ? 0 : logLevels.indexOf(level);
  const dropExcluded = exclude && createExcluder(exclude);
  const findMatches = test && createEntryMatcher(test);
  const addContext = createContextSelector(context);

  return {
    async select(entries) {
      let kept =
        level === null ? entries : entries.filter((entry) => logLevels.indexOf(entry.level ?? 'info') >= minLevel);
      if (dropExcluded !== null) kept = await dropExcluded(kept);
      return findMatches === null ? kept : addContext(kept, await findMatches(kept));
    },
  };
}

/** Drops the entries that match, and the further lines of the others that do. A fragment goes with its entry. */
function createExcluder(test: RegexMatcher['test']) {
  const isHiddenByStream = new Map<string, boolean>();
  return async (entries: readonly QueuedEntry[]): Promise<readonly QueuedEntry[]> => {
    // For each entry, one text stands for the whole of it, and one for each further line.
    const texts = entries.flatMap(({ lines, isFragment }) => {
      const own = lines.map(decodeLogLine);
      return isFragment ? own : own.with(0, own.join('\n'));
    });
    const results = (await test(texts)).values();
    return entries.flatMap((entry) => {
      const [first, ...rest] = entry.lines.filter(() => !results.next().value);
      const stream = identifyStream(entry);
      if (!entry.isFragment) isHiddenByStream.set(stream, first !== entry.lines[0]);
      return first === undefined || isHiddenByStream.get(stream) ? [] : [{ ...entry, lines: [first, ...rest] }];
    });
  };
}

/** A fragment matches if the earlier part of its entry did. `test` resolves in call order. */
function createEntryMatcher(test: RegexMatcher['test']) {
  const lastResults = new Map<string, boolean>();
  return async (entries: readonly QueuedEntry[]): Promise<readonly boolean[]> => {
    const results = await test(entries.map(({ lines }) => lines.map(decodeLogLine).join('\n')));
    return entries.map((entry, index) => {
      const stream = identifyStream(entry);
      const isMatch = results[index] === true || (entry.isFragment && lastResults.get(stream) === true);
      lastResults.set(stream, isMatch);
      return isMatch;
    });
  };
}

function createContextSelector(context: number) {
  /** By source: the unprinted entries `before` a possible match, and how many remain to be printed `after` the last one. */
  const sources = new Map<number, { before: QueuedEntry[]; after: number }>();

  return (entries: readonly QueuedEntry[], matched: readonly boolean[]): readonly QueuedEntry[] => {
    if (context === 0) return entries.filter((_, index) => matched[index]);

    const selected: QueuedEntry[] = [];
    entries.forEach((entry, index) => {
      const state = sources.getOrInsertComputed(entry.lines[0].source, () => ({ before: [], after: 0 }));
      if (matched[index]) {
        selected.push(...state.before, entry);
        state.before = [];
        state.after = context;
      } else if (state.after > 0) {
        selected.push(entry);
        state.after -= 1;
      } else {
        state.before.push(entry);
        if (state.before.length > context) state.before.shift();
      }
    });
    return selected;
  };
}
