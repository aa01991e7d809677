import type { LogBuffer, LogFinder, LogSearchState, SharedLogMemory } from '../types.ts';
import {
  type MatchRanges,
  parseSearchPattern,
  type RegexSpec,
  type SearchFailure,
  type SearchJobInput,
  type SearchWorkspace,
  searchFailureMessages,
} from './finder-jobs.ts';
import { createSlotQueue } from './finder-queue.ts';
import { createSlotMatchResults } from './finder-results.ts';
import { createSearchThread } from './finder-thread.ts';

/** Maximum lines per job. The worker may return early with only some of them tested. */
const maxLinesPerJob = 32_768;
/** The interval between progress notifications. A search that finishes sooner notifies only once, at its end. */
const progressMs = 100;

type ActiveSearch = {
  readonly pattern: string;
  readonly expression: RegexSpec | null;
  readonly error: string | null;
  caughtUp: boolean;
};

/**
 * Searches a log buffer in a worker thread that is started by the first search. One job runs at a time, and a new
 * search cancels the previous one. The worker never keeps the process alive.
 */
export function createLogFinder(buffer: Pick<LogBuffer, 'shared' | 'size' | 'slotAt' | 'version'>): LogFinder {
  const { shared } = buffer;
  const thread = createSearchThread({ keepsAlive: false });
  const queue = createSlotQueue();
  const highlights = createMatchRangeCache();
  const matchResults = createSlotMatchResults(shared.seq, maxLinesPerJob);
  const listeners = new Set<() => void>();
  /** Scratch arrays: all slots in sort order, and the slots of the current job. */
  const all = new Int32Array(shared.seq.length);
  const taken = new Int32Array(maxLinesPerJob);
  /** The current worker's workspace, or null if it has none yet. A new worker gets a new one, as the old worker may still write. */
  let workspace: SearchWorkspace | null = null;
  let sentChunkCount = 0;
  let running: ActiveSearch | null = null;
  let isWorking = false;
  /** The cached `state`, valid until the search or the buffer changes. */
  let cachedState: { readonly state: LogSearchState; readonly version: number } | null = null;
  let notifiedAt = 0;

  function notifyListeners(): void {
    notifiedAt = performance.now();
    for (const listener of [...listeners]) listener();
  }

  function queueAll(): void {
    queue.clear();
    const { size } = buffer;
    for (let position = 0; position < size; position++) all[position] = buffer.slotAt(position);
    queue.push(all.subarray(0, size));
  }

  /** Runs the queued jobs. Starts in a microtask, so that all highlight requests of one frame go into one job. */
  async function work(): Promise<void> {
    if (isWorking) return;
    isWorking = true;
    await Promise.resolve();
    for (;;) {
      if (running === null || running.expression === null || running.error !== null) break;
      // These texts belong to the current search: no other search can start before the job is submitted.
      const texts = highlights.take();
      if (texts.length > 0) await markTexts(running, running.expression, texts);
      else {
        const slots = queue.take(taken, matchResults.isWanted);
        if (slots.length === 0) {
          running.caughtUp = true;
          cachedState = null;
          break;
        }
        await testSlots(running, running.expression, slots);
      }
      cachedState = null;
      if (performance.now() - notifiedAt >= progressMs) notifyListeners();
    }
    isWorking = false;
    notifyListeners();
  }

  async function markTexts(search: ActiveSearch, expression: RegexSpec, texts: readonly string[]): Promise<void> {
    const result = await thread.run(expression, (fresh) => {
      if (fresh) workspace = null;
      return { kind: 'marks', texts };
    });
    if (search !== running) return;
    if (result.kind === 'marks') highlights.put(texts, result.ranges);
    if (result.kind === 'failed') fail(search, result.failure);
  }

  async function testSlots(search: ActiveSearch, expression: RegexSpec, slots: Int32Array): Promise<void> {
    matchResults.sent(slots);
    const result = await thread.run(expression, (fresh) => slotsWork(slots, fresh));
    if (search !== running) return;
    if (result.kind === 'tested' && workspace !== null)
      queue.putBack(matchResults.put(slots, workspace.results, result.count));
    if (result.kind === 'failed') fail(search, result.failure);
  }

  function slotsWork(slots: Int32Array, fresh: boolean): SearchJobInput {
    const reused = fresh ? null : workspace;
    if (reused === null) sentChunkCount = 0;
    workspace = reused ?? createWorkspace(shared);
    workspace.slots.set(slots);
    const chunks = shared.chunks.slice(sentChunkCount);
    sentChunkCount += chunks.length;
    return { kind: 'slots', count: slots.length, workspace: reused === null ? workspace : null, chunks };
  }

  function fail(search: ActiveSearch, failure: SearchFailure): void {
    begin({ ...search, error: searchFailureMessages[failure] });
  }

  /** Switches to `search` and discards the results and queues of the previous search. */
  function begin(search: ActiveSearch | null): void {
    running = search;
    cachedState = null;
    matchResults.clear();
    queue.clear();
    highlights.clear();
  }

  return {
    search(pattern) {
      // An empty pattern clears the search. An unchanged pattern does not restart it.
      const wanted = pattern === '' ? null : pattern;
      if (wanted === (running?.pattern ?? null) && (running?.error ?? null) === null) return;
      thread.supersede();
      if (wanted === null) begin(null);
      else {
        const parsed = parseSearchPattern(wanted);
        const outcome = 'source' in parsed ? { expression: parsed, error: null } : { expression: null, ...parsed };
        begin({ pattern: wanted, caughtUp: false, ...outcome });
        if (outcome.expression !== null) queueAll();
      }
      notifiedAt = performance.now();
      void work();
    },
    get state() {
      if (running === null) return null;
      if (cachedState?.version === buffer.version) return cachedState.state;
      const { pattern, error, caughtUp } = running;
      const state = { pattern, ...matchResults.count(), total: buffer.size, caughtUp, error };
      cachedState = { state, version: buffer.version };
      return state;
    },
    matches: matchResults.isHit,
    test(slots) {
      if (running === null || running.error !== null) return;
      queue.push(slots);
      // If lines arrive faster than they can be tested, most queued slots have already been evicted.
      if (queue.length > 2 * shared.seq.length) queueAll();
      void work();
    },
    matchRanges(text) {
      if (running === null || running.error !== null) return [];
      const known = highlights.get(text);
      if (known === null) void work();
      return known;
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    close() {
      begin(null);
      listeners.clear();
      thread.close();
    },
  };
}

function createWorkspace({ chunk, offset, length, seq }: SharedLogMemory): SearchWorkspace {
  const slots = new Int32Array(new SharedArrayBuffer(maxLinesPerJob * 4));
  const results = new Uint8Array(new SharedArrayBuffer(maxLinesPerJob));
  return { lines: { chunk, offset, length, seq }, slots, results };
}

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

function createMatchRangeCache(): MatchRangeCache {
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
