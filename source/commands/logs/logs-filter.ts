import type { RegexMatcher } from '../../logs/finder/finder-matcher.ts';
import { parseLogLevel } from '../../logs/levels.ts';
import type { QueuedLogLine } from '../../logs/merge.ts';
import { type LogLevel, logLevels } from '../../logs/types.ts';

export type LogLineFilter = {
  /** Filters a batch of ordered lines. Concurrent calls resolve in call order. */
  select(lines: readonly QueuedLogLine[]): Promise<readonly QueuedLogLine[]>;
};

export type LogFilterOptions = {
  /** The minimum log level; null for all. */
  readonly level: LogLevel | null;
  /** Tests each text against the `--grep` pattern. Null if there is no pattern, in which case every line matches. */
  readonly test: RegexMatcher['test'] | null;
  /** The same for `--exclude`. Its matches are not shown as context either. */
  readonly exclude?: RegexMatcher['test'] | undefined;
  /** The number of lines from the same source to include before and after each match. */
  readonly context: number;
};

/**
 * Filters lines by `--level`, `--exclude`, `--grep` and `--context`. Leading context is printed right before its match, even if that
 * breaks time order across sources: waiting for a possible match would delay every service.
 */
export function createLogFilter({ exclude, ...options }: LogFilterOptions): LogLineFilter {
  const filter = createMatchFilter(options);
  if (exclude === undefined) return filter;

  const isKept = async (texts: readonly string[]) => (await exclude(texts)).map((isMatch) => !isMatch);
  const rest = createMatchFilter({ level: null, test: isKept, context: 0 });
  return { select: async (lines) => filter.select(await rest.select(lines)) };
}

function createMatchFilter({ level, test, context }: LogFilterOptions): LogLineFilter {
  const minLevel = level === null ? 0 : logLevels.indexOf(level);
  const addContext = createContextSelector(context);
  let previousBatch: Promise<unknown> = Promise.resolve();

  async function keepMatches(lines: readonly QueuedLogLine[], matches: Promise<readonly boolean[]>) {
    const matched = await matches;
    return context === 0 ? lines.filter((_, index) => matched[index]) : addContext(lines, matched);
  }

  return {
    async select(lines) {
      const atLevel =
        level === null ? lines : lines.filter((line) => logLevels.indexOf(line.level ?? 'info') >= minLevel);
      if (test === null) return atLevel;

      const matches = test(atLevel.map(decodeLogLine));
      const selected = previousBatch.then(() => keepMatches(atLevel, matches));
      previousBatch = selected.catch(() => {});
      return selected;
    },
  };
}

export const decodeLogLine = ({ chunk, start, end }: QueuedLogLine): string => chunk.toString('utf8', start, end);

function createContextSelector(context: number) {
  /** By source: the unprinted lines `before` a possible match, and how many lines remain to be printed `after` the last one. */
  const sources = new Map<number, { before: QueuedLogLine[]; after: number }>();

  return (lines: readonly QueuedLogLine[], matched: readonly boolean[]): readonly QueuedLogLine[] => {
    const selected: QueuedLogLine[] = [];
    lines.forEach((line, index) => {
      const state = sources.get(line.source) ?? { before: [], after: 0 };
      sources.set(line.source, state);
      if (matched[index]) {
        selected.push(...state.before, line);
        state.before = [];
        state.after = context;
      } else if (state.after > 0) {
        selected.push(line);
        state.after -= 1;
      } else {
        state.before.push(line);
        if (state.before.length > context) state.before.shift();
      }
    });
    return selected;
  };
}

/** Returns a stateful level detector for ordered lines. A continuation line inherits its entry's level. */
export function createLevelTracker(): (line: QueuedLogLine) => LogLevel | null {
  const entryLevels = new Map<string, LogLevel | null>();
  return (line) => {
    const stream = `${line.source}${line.kind}`;
    // `entry` is the timestamp of the first line of a multi-line entry. On that line, it is the same object as `at`.
    const isContinuation = line.entry !== line.at;
    if (isContinuation && entryLevels.has(stream)) return entryLevels.get(stream) ?? null;

    const end = Math.min(line.end, line.start + levelScanBytes);
    const level = line.kind === 'note' ? null : parseLogLevel(line.chunk.toString('latin1', line.start, end));
    entryLevels.set(stream, level);
    return level;
  };
}

/** How far into a line a level can appear (see levels.ts). */
const levelScanBytes = 4_096;
