import { createListeners } from '../../monitor/store.ts';
import { isHidingSearch, type LogBuffer, type LogFinder, type LogSearchState, type SharedLogMemory } from '../types.ts';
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
import { createSlotMatchResults, type SlotMatchResults } from './finder-results.ts';
import { createSearchThread, type SearchThread } from './finder-thread.ts';

/** Maximum lines per job. The worker may return early with only some of them tested. */
const maxLinesPerJob = 32_768;
/** The interval between progress notifications. A search that finishes sooner notifies only once, at its end. */
const progressMs = 100;

type SearchableBuffer = Pick<LogBuffer, 'shared' | 'size' | 'slotAt' | 'version'>;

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
export function createLogFinder(buffer: SearchableBuffer, readCpuMs?: () => number): LogFinder {
  return new WorkerLogFinder(buffer, createSearchThread({ keepsAlive: false, readCpuMs }));
}

/**
 * There are two kinds of job. Finding the ranges to highlight in displayed texts comes first. Otherwise, the worker
 * tests queued lines, which it reads from shared memory by their slots (their indexes in the buffer).
 */
class WorkerLogFinder implements LogFinder {
  readonly matches: LogFinder['matches'];
  readonly #buffer: SearchableBuffer;
  readonly #shared: SharedLogMemory;
  readonly #thread: SearchThread;
  readonly #queue = createSlotQueue();
  readonly #highlights = createMatchRangeCache();
  readonly #matchResults: SlotMatchResults;
  readonly #listeners = createListeners();
  /** Scratch arrays: all slots in sort order, and the slots of the current job. */
  readonly #allSlots: Int32Array;
  readonly #jobSlots = new Int32Array(maxLinesPerJob);
  /** The current worker's workspace, or null if it has none yet. A new worker gets a new one, as the old worker may still write. */
  #workspace: SearchWorkspace | null = null;
  /** How many of the buffer's chunks of text the current worker has received. */
  #sentChunkCount = 0;
  #activeSearch: ActiveSearch | null = null;
  #isWorking = false;
  /** The cached `state`, valid until the search or the buffer changes. */
  #cachedState: { readonly state: LogSearchState; readonly version: number } | null = null;
  #notifiedAt = 0;

  constructor(buffer: SearchableBuffer, thread: SearchThread) {
    this.#thread = thread;
    this.#buffer = buffer;
    this.#shared = buffer.shared;
    this.#matchResults = createSlotMatchResults(this.#shared.revision, maxLinesPerJob);
    this.#allSlots = new Int32Array(this.#shared.seq.length);
    this.matches = this.#matchResults.isHit;
  }

  search(pattern: string | null): void {
    // An empty pattern clears the search. An unchanged pattern restarts it only if it has failed.
    const nextPattern = pattern === '' ? null : pattern;
    const isUnchanged = nextPattern === (this.#activeSearch?.pattern ?? null);
    const hasFailed = this.#activeSearch?.error != null;
    if (isUnchanged && !hasFailed) return;

    this.#thread.supersede();
    if (nextPattern === null) this.#switchTo(null);
    else this.#startSearch(nextPattern);

    this.#notifiedAt = performance.now();
    void this.#runJobs();
  }

  get state(): LogSearchState | null {
    if (this.#activeSearch === null) return null;
    if (this.#cachedState?.version === this.#buffer.version) return this.#cachedState.state;

    const { pattern, error, caughtUp } = this.#activeSearch;
    const state = { pattern, ...this.#matchResults.count(), total: this.#buffer.size, caughtUp, error };
    this.#cachedState = { state, version: this.#buffer.version };
    return state;
  }

  test(slots: Int32Array): void {
    if (this.#activeSearch === null || this.#activeSearch.error !== null) return;

    this.#queue.push(slots);
    // If lines arrive faster than they can be tested, most queued ones are already evicted, so rebuild the queue.
    if (this.#queue.length > 2 * this.#shared.seq.length) this.#queueAll();
    void this.#runJobs();
  }

  matchRanges(text: string): MatchRanges | null {
    if (this.#activeSearch === null || this.#activeSearch.error !== null) return [];

    const ranges = this.#highlights.get(text);
    if (ranges === null) void this.#runJobs();
    return ranges;
  }

  subscribe(listener: () => void): () => void {
    return this.#listeners.subscribe(listener);
  }

  close(): void {
    this.#switchTo(null);
    this.#listeners.clear();
    this.#thread.close();
  }

  #notifyListeners(): void {
    this.#notifiedAt = performance.now();
    this.#listeners.notify();
  }

  #queueAll(): void {
    this.#queue.clear();
    const { size } = this.#buffer;
    for (let position = 0; position < size; position++) this.#allSlots[position] = this.#buffer.slotAt(position);
    this.#queue.push(this.#allSlots.subarray(0, size));
  }

  /** Runs the queued jobs. Starts in a microtask, so that all highlight requests of one frame go into one job. */
  async #runJobs(): Promise<void> {
    if (this.#isWorking) return;
    this.#isWorking = true;
    await Promise.resolve();

    while (this.#activeSearch?.expression && this.#activeSearch.error === null) {
      // These texts belong to the current search: no other search can start before the job is submitted.
      const texts = this.#highlights.take();
      if (texts.length > 0) await this.#findHighlights(this.#activeSearch, this.#activeSearch.expression, texts);
      else {
        const slots = this.#queue.take(this.#jobSlots, this.#matchResults.needsTest);
        if (slots.length === 0) {
          this.#activeSearch.caughtUp = true;
          this.#cachedState = null;
          break;
        }
        await this.#testSlots(this.#activeSearch, this.#activeSearch.expression, slots);
      }

      this.#cachedState = null;
      if (performance.now() - this.#notifiedAt >= progressMs) this.#notifyListeners();
    }

    this.#isWorking = false;
    this.#notifyListeners();
  }

  async #findHighlights(search: ActiveSearch, expression: RegexSpec, texts: readonly string[]): Promise<void> {
    const result = await this.#thread.run(expression, (isNewWorker) => {
      if (isNewWorker) this.#workspace = null;
      return { kind: 'marks', texts };
    });
    if (search !== this.#activeSearch) return;

    if (result.kind === 'marks') this.#highlights.put(texts, result.ranges);
    if (result.kind === 'failed') this.#fail(search, result.failure);
  }

  async #testSlots(search: ActiveSearch, expression: RegexSpec, slots: Int32Array): Promise<void> {
    // Note which lines are in these slots now, because a slot may be reused before the result arrives.
    this.#matchResults.recordSent(slots);
    const result = await this.#thread.run(expression, (isNewWorker) => this.#buildSlotsJob(slots, isNewWorker));
    if (search !== this.#activeSearch) return;
    if (result.kind === 'tested' && this.#workspace !== null) {
      const untested = this.#matchResults.store(slots, this.#workspace.results, result.count);
      this.#queue.putBack(untested);
    }
    if (result.kind === 'failed') this.#fail(search, result.failure);
  }

  /** The worker keeps the shared memory that it was sent, so a job carries only what the worker lacks. */
  #buildSlotsJob(slots: Int32Array, isNewWorker: boolean): SearchJobInput {
    const reused = isNewWorker ? null : this.#workspace;
    if (reused === null) this.#sentChunkCount = 0;
    this.#workspace = reused ?? createWorkspace(this.#shared);
    this.#workspace.slots.set(slots);

    const chunks = this.#shared.chunks.slice(this.#sentChunkCount);
    this.#sentChunkCount += chunks.length;
    return { kind: 'slots', count: slots.length, workspace: reused === null ? this.#workspace : null, chunks };
  }

  #fail(search: ActiveSearch, failure: SearchFailure): void {
    this.#switchTo({ ...search, error: searchFailureMessages[failure] });
  }

  #startSearch(pattern: string): void {
    const isHiding = isHidingSearch(pattern);
    const parsed = parseSearchPattern(isHiding ? pattern.slice(1) : pattern);
    if ('source' in parsed) {
      this.#switchTo({ pattern, caughtUp: false, expression: isHiding ? negate(parsed) : parsed, error: null });
      this.#queueAll();
    } else {
      this.#switchTo({ pattern, caughtUp: false, expression: null, error: parsed.error });
    }
  }

  /** Switches to `search` and discards the results and queues of the previous search. */
  #switchTo(search: ActiveSearch | null): void {
    this.#activeSearch = search;
    this.#cachedState = null;
    this.#matchResults.clear();
    this.#queue.clear();
    this.#highlights.clear();
  }
}

/** Matches the entries to keep, so that an entry stays hidden until it has been tested. A bare `!` keeps all. */
const negate = (expression: RegexSpec): RegexSpec => ({ ...expression, isNegated: expression.source !== '' });

function createWorkspace({ chunk, offset, length, next }: SharedLogMemory): SearchWorkspace {
  const slots = new Int32Array(new SharedArrayBuffer(maxLinesPerJob * Int32Array.BYTES_PER_ELEMENT));
  const results = new Uint8Array(new SharedArrayBuffer(maxLinesPerJob));
  return { lines: { chunk, offset, length, next }, slots, results };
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
  const rangesByText = new Map<string, MatchRanges | null>();
  let waiting: string[] = [];
  return {
    get(text) {
      const marks = rangesByText.get(text);
      if (marks !== undefined) return marks;

      rangesByText.set(text, null);
      waiting.push(text);
      for (const oldest of rangesByText.keys()) {
        if (rangesByText.size <= maxCachedTexts) break;
        rangesByText.delete(oldest);
      }
      return null;
    },
    take() {
      // Texts that were evicted in the meantime are no longer on screen.
      const texts = waiting.filter((text) => rangesByText.has(text));
      waiting = [];
      return texts;
    },
    put(texts, marks) {
      for (const [index, text] of texts.entries())
        if (rangesByText.has(text)) rangesByText.set(text, marks[index] ?? []);
    },
    clear() {
      rangesByText.clear();
      waiting = [];
    },
  };
}
