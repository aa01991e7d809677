import type { Marks } from './finder-jobs.ts';

/** Enough for the texts on screen plus a few screens of scrolling in each direction. */
const kept = 1000;

/** Caches the match ranges of the current search by text, and queues cache misses for the worker. */
export type MarkCache = {
  /** Returns null on a cache miss and queues the text. */
  get(text: string): Marks | null;
  /** Removes and returns the queued texts. */
  take(): readonly string[];
  put(texts: readonly string[], marks: readonly Marks[]): void;
  clear(): void;
};

export function createMarkCache(): MarkCache {
  /** Oldest first. null: requested but not computed yet. */
  const known = new Map<string, Marks | null>();
  let waiting: string[] = [];
  return {
    get(text) {
      const marks = known.get(text);
      if (marks !== undefined) return marks;
      known.set(text, null);
      waiting.push(text);
      for (const oldest of known.keys()) {
        if (known.size <= kept) break;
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
