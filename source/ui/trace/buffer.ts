import type { LiveStatement } from '../../rehearsal/attach/types.ts';
import { createTextFilter } from '../../text/filter.ts';
import { buildTraceRows } from './rows.ts';
import { describeResult } from './text.ts';
import type { TraceRow } from './types.ts';

export const maxTracedStatements = 5_000;
/** Limits the memory that long statements take. */
const maxCharacters = 8_000_000;

/**
 * `following`: the oldest statements make room for new ones. `browsing`: a row is selected, so none is removed, and the
 * list stops growing at twice its usual size. `paused`: none is added.
 */
type ListMode = 'following' | 'browsing' | 'paused';

/** Returns the size that counts towards `maxCharacters`. It has a minimum, so that the same limit bounds the count. */
function sizeOf({ text, sql, changes }: LiveStatement): number {
  let characters = text.length + (sql?.length ?? 0);
  for (const { values } of changes) characters += values.reduce((sum, { length }) => sum + length, 0);
  return Math.max(maxCharacters / maxTracedStatements, characters);
}

const inSendingOrder = (statements: ReadonlyMap<number, LiveStatement>): readonly LiveStatement[] =>
  [...statements.values()].sort((a, b) => a.number - b.number);

/**
 * Keeps a trace's recent statements by their numbers, and builds the rows of the list. While the user browses or has
 * paused, the list shows a copy, so that its rows do not disappear as old statements are evicted.
 */
export class TraceBuffer {
  readonly #recent = new Map<number, LiveStatement>();
  #recentSize = 0;
  /** The statements on display: `#recent` itself while following, otherwise a copy. */
  #listed = this.#recent;
  /** How many more characters the copy may take. */
  #listRoom = 0;
  #mode: ListMode = 'following';
  #cache: { readonly filter: string; readonly rows: readonly TraceRow[] } | null = null;
  #isCacheStale = false;
  /** The number of new statements that are not listed until the list follows again. */
  unlistedCount = 0;
  /** When the newest evicted statement was sent. */
  removedUntil = -Infinity;

  /** Adds statements, replacing any with the same number, and evicts the oldest ones. */
  add(statements: readonly LiveStatement[]): void {
    for (const statement of statements) {
      const isNew = !this.#recent.has(statement.number);
      if (isNew) this.#recentSize += sizeOf(statement);
      this.#recent.set(statement.number, statement);
      if (this.#mode === 'following') this.#isCacheStale = true;
      else this.#addToCopiedList(statement, isNew);
    }

    for (const oldest of this.#recent.values()) {
      if (this.#recentSize <= maxCharacters) break;
      this.#recent.delete(oldest.number);
      this.#recentSize -= sizeOf(oldest);
      this.removedUntil = Math.max(this.removedUntil, oldest.sentAt);
    }
  }

  setMode(mode: ListMode): void {
    if (mode === this.#mode) return;
    // The list catches up when it follows again, or when a pause ends. It is also copied when it stops following.
    // Only a change from browsing to paused keeps the existing copy.
    const isResumed = mode === 'following' || this.#mode === 'paused';
    if (isResumed || this.#mode === 'following') {
      this.#listed = mode === 'following' ? this.#recent : new Map(this.#recent);
      this.#listRoom = 2 * maxCharacters - this.#recentSize;
      this.unlistedCount = 0;
    }
    if (isResumed) this.#cache = null;
    this.#mode = mode;
  }

  recent(): readonly LiveStatement[] {
    return inSendingOrder(this.#recent);
  }

  listed(): readonly LiveStatement[] {
    return inSendingOrder(this.#listed);
  }

  /** Makes `rows` include new statements. Until then it is cached, so that a key acts on the rows on screen. */
  refreshRows(): void {
    if (this.#isCacheStale) this.#cache = null;
  }

  rows(filter: string): readonly TraceRow[] {
    if (this.#cache?.filter !== filter) {
      const matching = filter === '' ? this.listed() : this.listed().filter(createMatcher(filter));
      this.#isCacheStale = false;
      this.#cache = { filter, rows: buildTraceRows(matching) };
    }
    return this.#cache.rows;
  }

  #addToCopiedList(statement: LiveStatement, isNew: boolean): void {
    if (!this.#listed.has(statement.number)) {
      if (this.#mode === 'paused' || this.#listRoom <= 0) {
        if (isNew) this.unlistedCount += 1;
        return;
      }
      this.#listRoom -= sizeOf(statement);
    }
    this.#listed.set(statement.number, statement);
    this.#isCacheStale = true;
  }
}

/** Most statements share their texts, so each text is tested once. */
function createMatcher(filter: string): (statement: LiveStatement) => boolean {
  const { matches } = createTextFilter(filter);
  const results = new Map<string, boolean>();
  function isMatch(text: string): boolean {
    if (!results.has(text)) results.set(text, matches(text));
    return results.get(text) === true;
  }
  return (statement) => isMatch(statement.text) || isMatch(statement.member) || isMatch(describeResult(statement));
}
