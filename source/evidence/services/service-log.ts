/** The last entries and the errors of one container. Only what is asked for is parsed in full and redacted. */

import { displayName } from '../../base/replicas.ts';
import { type Container, isApplication } from '../../base/topology.ts';
import { createEntryStartTest, groupLogLines } from '../../logs/entry/grouping.ts';
import { hasFailedStatus, joinSummary, summarizeEntry } from '../../logs/entry/summary.ts';
import { createOwnLineTest } from '../../logs/own-statements.ts';
import { sanitizeForTerminal } from '../../logs/sanitize.ts';
import { createDeferredCall } from '../../monitor/deferred-call.ts';
import type { FollowedLog } from '../../monitor/types.ts';
import type { TimedLine } from '../../platform/log-lines.ts';
import { findClientErrors } from '../classify/occurrences.ts';
import { logWindowMs } from '../observe/log-source.ts';
import {
  countError,
  type ErrorGroup,
  findHeadline,
  isErrorEntry,
  listStackLines,
  readTimedEntry,
} from './logged-errors.ts';
import type { LoggedError, RecentLine } from './types.ts';

type Options = {
  readonly container: Container;
  readonly source: FollowedLog;
  readonly redact: (text: string) => string;
  readonly onChange: () => void;
};

/** An entry may continue in the next batch of lines. */
const entryWaitMs = 600;
const maxEntryLines = 60;
/** Enough to fill the pane of a tall terminal, also if most are repeats. */
const maxEntries = 1_000;

/** `skipped` counts the lines that were left out of the middle of a long entry. `shown` caches its row. */
type KeptEntry = { readonly at: number; readonly lines: TimedLine[]; skipped: number; shown?: RecentLine | undefined };

const toKeptEntry = (lines: readonly TimedLine[]): KeptEntry => ({
  at: lines[0]?.at ?? 0,
  lines: [...lines],
  skipped: 0,
});

export class ServiceLog {
  readonly source: FollowedLog;
  container: Container;

  readonly #options: Options;
  readonly #startsEntry = createEntryStartTest();
  readonly #entries: KeptEntry[] = [];
  /** Entries from before those that the source reads. */
  #olderEntries: readonly KeptEntry[] = [];
  readonly #isOwnLine = createOwnLineTest();
  readonly #groups = new Map<string, ErrorGroup>();
  readonly #shownErrors = new WeakMap<ErrorGroup, LoggedError>();
  readonly #closeLater = createDeferredCall(() => {
    if (this.#closeEntry()) this.#options.onChange();
  });
  /** An application's last entry, while more lines may follow. It is counted once another begins, or after a pause. */
  #openEntry: KeptEntry | null = null;

  constructor(options: Options) {
    this.#options = options;
    this.source = options.source;
    this.container = options.container;
    this.source.onLines = (lines) => this.#add(lines);
    this.#add(this.source.lines);
  }

  setOlderLines(lines: readonly TimedLine[]): void {
    this.#olderEntries = groupLogLines(lines).map(toKeptEntry);
  }

  /** Returns at most `count` entries up to a time by our clock. They are not redacted. */
  listLast(count: number, until: number): KeptEntry[] {
    const last: KeptEntry[] = [];
    for (const part of [this.#entries, this.#olderEntries]) {
      for (let index = part.length - 1; index >= 0 && last.length < count; index--) {
        const entry = part[index];
        if (entry !== undefined && entry.at - this.source.skewMs <= until) last.push(entry);
      }
    }
    return last.reverse();
  }

  toRecentLine(kept: KeptEntry): RecentLine {
    if (kept.shown !== undefined) return kept.shown;

    const entry = readTimedEntry(kept.lines);
    const summary = summarizeEntry(entry, kept.skipped);
    const text = sanitizeForTerminal(this.#options.redact(joinSummary(summary)));
    const status = hasFailedStatus(entry) && { hasFailedStatus: true };
    const line = { service: displayName(this.container), at: kept.at, level: entry.level, text, ...status };
    kept.shown = summary.more === '' ? line : { ...line, more: summary.more };
    return kept.shown;
  }

  listErrors(now: number): readonly LoggedError[] {
    const errors: LoggedError[] = [];
    for (const [signature, group] of this.#groups) {
      if (now + this.source.skewMs - group.lastAt < logWindowMs) errors.push(this.#toLoggedError(group));
      else this.#groups.delete(signature);
    }
    return errors;
  }

  stop(): void {
    this.source.onLines = null;
    this.#closeLater.stop();
  }

  #add(lines: readonly TimedLine[]): void {
    // The lines that paws-top's own statements have caused in a member's log are not shown.
    for (const line of lines) if (isApplication(this.container) || !this.#isOwnLine(line.text)) this.#addLine(line);
    this.#entries.splice(0, this.#entries.length - maxEntries);
    this.#closeLater.stop();
    if (this.#openEntry !== null && isErrorEntry(this.#openEntry.lines)) this.#closeLater.schedule(entryWaitMs);
    this.#options.onChange();
  }

  #addLine(line: TimedLine): void {
    const last = this.#entries.at(-1);
    if (this.#startsEntry(line) || last === undefined) {
      this.#closeEntry();
      const entry = toKeptEntry([line]);
      this.#entries.push(entry);
      // The diagnosis explains a member's errors.
      if (isApplication(this.container)) this.#openEntry = entry;
      return;
    }

    // Both ends of a long stack matter.
    if (last.lines.length === maxEntryLines) last.skipped += last.lines.splice(maxEntryLines / 2, 1).length;
    last.lines.push(line);
    last.shown = undefined;
  }

  /** Returns whether the entry was an error. */
  #closeEntry(): boolean {
    const entry = this.#openEntry;
    this.#openEntry = null;
    if (entry === null || !isErrorEntry(entry.lines)) return false;
    countError(this.#groups, entry.lines);
    return true;
  }

  #toLoggedError(group: ErrorGroup): LoggedError {
    const { redact } = this.#options;
    const { skewMs, details } = this.source;
    const error = this.#shownErrors.get(group) ?? {
      service: displayName(this.container),
      text: redact(findHeadline(group.lines)),
      listStack: () => listStackLines(group.lines, redact),
      count: group.count,
      firstAt: group.firstAt - skewMs,
      lastAt: group.lastAt - skewMs,
      log: { container: this.container.name, at: Math.floor(group.lastAt) },
      isFromDatabase: findClientErrors(group.lines, details.env).length > 0,
    };
    this.#shownErrors.set(group, error);
    return error;
  }
}
