import type { MatchRanges } from './finder-jobs.ts';

/** Enough for the texts on screen plus a few screens of scrolling in each direction. */
const maxCachedTexts = 1000;

/** Caches the match ranges of the current search by text, and queues cache misses for the worker. */
export type MatchRangeCache = {
  /** Returns null on a cache miss and queues the text. */
  get(text: string): MatchRanges | null;
  /** Removes and returns the queued texts. */
  take(): readonly string[];
  put(texts: readonly string[], marks: readonly MatchRanges[]): void;
  clear(): void;
};

export function createMatchRangeCache(): MatchRangeCache {
  /** Oldest first. null: requested but not computed yet. */
  const known = new Map<string, MatchRanges | null>();
  let waiting: string[] = [];
  return {
    get(text) {
      const marks = known.get(text);
      if (marks !== undefined) return marks;
      known.set(text, null);
      waiting.push(text);
      for (const oldest of known.keys()) {
        if (known.size <= maxCachedTexts) break;
        known.delete(oldest);
      }
      return null;
    },
    take() {
      // Texts that were evicted in the meantime are no longer on screen.
      const texts = waiting.filter((text) => known.has(text));
      waiting = [];
      return texts;
    },
    put(texts, marks) {
      for (const [index, text] of texts.entries()) if (known.has(text)) known.set(text, marks[index] ?? []);
    },
    clear() {
      known.clear();
      waiting = [];
    },
  };
}
