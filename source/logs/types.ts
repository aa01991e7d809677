/** Types for container logs. Times are epoch ms plus nanoseconds, because one number cannot hold that precision. */

/** A Docker log timestamp: `ms` is whole epoch ms, `ns` the nanoseconds within that millisecond (0–999 999). */
export type LogTimestamp = { readonly ms: number; readonly ns: number };

export const logLevels = ['debug', 'info', 'notice', 'warning', 'error', 'fatal'] as const;
/** A line's severity. A line without one has the level null and is shown wherever info lines are shown. */
export type LogLevel = (typeof logLevels)[number];

/** `out` and `err` are the container's stdout and stderr. `note` is inserted by paws-top, e.g. for a restart or a marker. */
export const lineKinds = ['out', 'err', 'note'] as const;
export type LineKind = (typeof lineKinds)[number];

/** A source of log lines. A container that is recreated under the same name remains the same source. */
export type LogSource = {
  /** Sequential from 0. Lines refer to their source by this index. */
  readonly index: number;
  readonly container: string;
  /** The Compose service name, or the container name if there is none. */
  readonly service: string;
  /** The replica name, e.g. `api-2`. Set once the service has several sources. */
  readonly replica?: string;
};

export type LogLine = {
  /** The index of the line's source; -1 for a marker, which has no source. */
  readonly source: number;
  readonly kind: LineKind;
  readonly at: LogTimestamp;
  /**
   * The timestamp of the first line of the multi-line entry that this line continues, so that a PostgreSQL DETAIL or a
   * stack frame stays with its message. For any other line this is the same object as `at`.
   */
  readonly entry: LogTimestamp;
  /** The text without its newline. It may be invalid UTF-8, and can be used only until the callback returns. */
  readonly text: Uint8Array;
  /** Number of bytes truncated from the end because the line exceeded the maximum length. */
  readonly cut: number;
};

/** Receives log lines. It is called from a stream's 'data' event, so it must be fast and never throw. */
export type LogSink = (line: LogLine) => void;

/** Identifies a buffered line. Slots are reused after eviction; `contains` checks whether the line is still there. */
export type LogLineId = { readonly slot: number; readonly seq: number };

export type LogBufferBounds = { readonly lines: number; readonly bytes: number };

/**
 * A ring buffer of all lines, sorted by entry timestamp, then source, then arrival. A line has two numbers. Its
 * position is its place in that order, where 0 is the oldest line, and changes as lines come and go. Its slot is where
 * it is stored, and stays the same until the line is evicted.
 */
export type LogBuffer = {
  readonly bounds: LogBufferBounds;
  /** Adds a copy of the line. The line has no position until `settle` is called. */
  readonly add: LogSink;
  /** Merges the added lines into the sort order and evicts the excess. Returns the slots of the new lines that were kept. */
  settle(): Int32Array;
  /** Number of lines that have a position. */
  readonly size: number;
  slotAt(position: number): number;
  /** Counts the entries that begin at the positions `from` to `to`, which is exclusive. */
  countEntries(from: number, to: number): number;
  /** Returns the line's current position, or null if it has been evicted. */
  positionOf(line: LogLineId): number | null;
  /** Returns the first position at or after a time, or `size` if there is none. */
  positionAt(ms: number): number;
  idOf(slot: number): LogLineId;
  contains(line: LogLineId): boolean;
  /** What `counts.added` was just after the line was added. */
  arrival(slot: number): number;
  /** The line's timestamp in epoch ms. */
  ms(slot: number): number;
  /** The nanoseconds that the line's timestamp has beyond the whole millisecond. */
  ns(slot: number): number;
  source(slot: number): number;
  kind(slot: number): LineKind;
  cut(slot: number): number;
  /** The slot of the first line of the line's entry, which is called its head. */
  head(slot: number): number;
  /** The slots of all lines of the entry that begins at `head`. They have consecutive positions. */
  entrySlots(head: number): readonly number[];
  /** The level of the line's entry, computed on first use. */
  level(slot: number): LogLevel | null;
  /** Returns the line's bytes without copying them. They are valid until the next `add` or `settle`. */
  bytes(slot: number): Buffer;
  /** The text decoded as UTF-8, with U+FFFD for invalid bytes. */
  text(slot: number): string;
  /** Counts since the buffer was created or cleared. `lost` is the number of evicted lines. */
  readonly counts: { readonly added: number; readonly lost: number; readonly keptBytes: number };
  /** Incremented whenever the buffer's contents change. */
  readonly version: number;
  clear(): void;
  /** Shared memory that the search worker reads; see finder.ts. */
  readonly shared: SharedLogMemory;
};

/**
 * The part of a buffer that another thread may read. A slot's text is `length` bytes at `offset` in `chunks[chunk]`.
 * Compaction moves texts, so a reader must copy the text and trust the copy only if the slot's `seq`, `chunk` and
 * `offset` are unchanged afterwards, and otherwise retry. A slot loses its seq, or points to its new location, before
 * its bytes are reused. Its offset is -1 while it is being moved.
 */
export type SharedLogMemory = {
  readonly chunk: Int32Array<SharedArrayBuffer>;
  readonly offset: Int32Array<SharedArrayBuffer>;
  readonly length: Int32Array<SharedArrayBuffer>;
  /** Each slot's sequence number, starting at 1; 0: empty. A slot holds the same line only while this is unchanged. */
  readonly seq: Float64Array<SharedArrayBuffer>;
  /** The slot of the next line of the same entry, or -1. */
  readonly next: Int32Array<SharedArrayBuffer>;
  /** For an entry's first line, the `seq` of its last, so that it changes as the entry grows; else 0. It is not shared. */
  readonly revision: Float64Array;
  /** The list only grows: unused chunks are reused, never released. */
  readonly chunks: readonly SharedArrayBuffer[];
};

/** On the screen, a search that begins with `!` hides the lines that match the rest of it, as in k9s. */
export const isHidingSearch = (pattern: string): boolean => pattern.startsWith('!');

/** The progress of a search. Searching never blocks: a worker thread tests the lines, newest first. */
export type LogSearchState = {
  readonly pattern: string;
  /** Number of matching entries in the buffer, among those tested so far. */
  readonly hits: number;
  readonly tested: number;
  readonly total: number;
  /** True once all lines that were buffered when the search began have been tested. Newer lines lag only briefly. */
  readonly caughtUp: boolean;
  /** Why the search failed and has no matches, e.g. `invalid regular expression (…)`. */
  readonly error: string | null;
};

export type LogFinder = {
  /** Starts a new search; null ends the search. An all-lowercase pattern is case-insensitive. */
  search(pattern: string | null): void;
  readonly state: LogSearchState | null;
  matches(head: number): boolean;
  /** Queues the entries that are new or have grown for the current search. */
  test(heads: Int32Array): void;
  /** The `[from, to)` match ranges in a displayed text. null: not computed yet; subscribers are notified when they are. */
  matchRanges(text: string): readonly (readonly [number, number])[] | null;
  subscribe(listener: () => void): () => void;
  close(): void;
};

/** A field with its value. If `name` is null, it stands for the message, whatever numbers that has. */
export type FieldValue = { readonly name: string | null; readonly value: string };

export type EntrySelector =
  | ({ readonly kind: 'field' } & FieldValue)
  /** `source` is the log in which the ids were found. */
  | { readonly kind: 'request'; readonly ids: readonly string[]; readonly source: number };

/** Tells which entries meet a criterion. They are tested a few ms at a time, and fail until then. See sieve.ts. */
export type LogSieve<Criterion> = {
  /** Replaces the criterion; with null, no entry passes. The entries around `near` are tested first, and then the newest. */
  set(criterion: Criterion | null, near?: LogLineId | null): void;
  /** Queues the entries that are new or have grown. */
  test(heads: Int32Array): void;
  readonly criterion: Criterion | null;
  passes(head: number): boolean;
  count(): number;
  readonly isComplete: boolean;
};

export type LogSourceState = {
  readonly source: LogSource;
  /** `waiting`: the container is stopped or does not exist. Following resumes as soon as it runs. */
  readonly state: 'reading' | 'following' | 'waiting' | 'lost';
};

/** Streams the logs of a selected set of containers into one sink; see follow/following.ts. */
export type StackLogFollower = {
  /** Follows exactly these services; null follows the whole project. Reselecting one neither misses nor repeats lines. */
  select(services: readonly string[] | null): void;
  /** All selectable sources. A source that has ever been followed keeps its index. */
  readonly sources: readonly LogSourceState[];
  /** Whether the engine has listed its containers. Until it has, `sources` may be empty even if containers exist. */
  readonly isListed: boolean;
  /** A one-line description of the current engine error, or null. */
  readonly error: string | null;
  /** Masks the secrets in a line, also the passwords of every container that the stack has had so far. */
  readonly mask: (line: string) => string;
  subscribe(listener: () => void): () => void;
  stop(): void;
};

/** The log buffer, search and streams behind the UI. They are opened on first use. */
export type LogPipeline = {
  /** Holds the original lines, for raw mode. Everywhere else, they must pass through `follower.mask`. */
  readonly buffer: LogBuffer;
  readonly finder: LogFinder;
  readonly follower: StackLogFollower;
  /** The entries of one request, or with one field's value. */
  readonly focused: LogSieve<EntrySelector>;
  /** The entries that the mutes hide. */
  readonly muted: LogSieve<readonly FieldValue[]>;
  /** Applies the mutes at once, and stores them for the project. @throws StackError if they cannot be stored */
  setMutes(mutes: readonly FieldValue[]): Promise<void>;
  /** Inserts a marker line at the current time. */
  mark(text: string): void;
  /** Precomputes all log levels, a few ms at a time, so that applying a level filter does not block a frame. */
  findLevels(): void;
  /** Merges the newly arrived lines and returns whether there is anything new to show. Call it once per frame. */
  settle(): boolean;
  /** Notifies the listener, at most ten times per second, when new lines or search results call for a `settle`. */
  subscribe(listener: () => void): () => void;
  close(): void;
};
