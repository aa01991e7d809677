/** The last lines and the errors of one container. Only what is asked for is parsed in full and redacted. */

import { displayName } from '../../base/replicas.ts';
import { type Container, isApplication } from '../../base/topology.ts';
import { stripEscapeSequences } from '../../logs/ansi.ts';
import { createMultilineEntryTracker } from '../../logs/entries.ts';
import { createOwnLineTest } from '../../logs/own-statements.ts';
import { parseForDisplay } from '../../logs/request-line.ts';
import { sanitizeForTerminal } from '../../logs/sanitize.ts';
import { createDeferredCall } from '../../monitor/deferred-call.ts';
import type { FollowedLog } from '../../monitor/types.ts';
import type { TimedLine } from '../../platform/log-lines.ts';
import { isErrorLine } from '../classify/error-lines.ts';
import { findClientErrors } from '../classify/occurrences.ts';
import { logWindowMs } from '../observe/log-source.ts';
import { countError, type ErrorGroup, findHeadline, listStackLines } from './logged-errors.ts';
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

export class ServiceLog {
  readonly source: FollowedLog;
  container: Container;
  /** Lines from before those that the source reads. */
  olderLines: readonly TimedLine[] = [];

  readonly #options: Options;
  readonly #trackEntry = createMultilineEntryTracker();
  readonly #isOwnLine = createOwnLineTest();
  /** The lines that paws-top's own statements have caused in a member's log, which are not shown. */
  readonly #ownLines = new WeakSet<TimedLine>();
  readonly #groups = new Map<string, ErrorGroup>();
  readonly #shownLines = new WeakMap<TimedLine, RecentLine>();
  readonly #shownErrors = new WeakMap<ErrorGroup, LoggedError>();
  readonly #closeLater = createDeferredCall(() => {
    this.#closeError();
    this.#options.onChange();
  });
  /** The lines of the last error, while more may follow. It is counted once another entry begins, or after a pause. */
  #openError: TimedLine[] | null = null;

  constructor(options: Options) {
    this.#options = options;
    this.source = options.source;
    this.container = options.container;
    this.source.onLines = (lines) => this.#add(lines);
    this.#add(this.source.lines);
  }

  /** Returns at most `count` lines up to a time by our clock. They are not redacted. */
  listLast(count: number, until: number): TimedLine[] {
    const { lines, skewMs } = this.source;
    const last: TimedLine[] = [];
    for (const part of [lines, this.olderLines]) {
      for (let index = part.length - 1; index >= 0 && last.length < count; index--) {
        const line = part[index];
        if (line !== undefined && line.at - skewMs <= until && !this.#ownLines.has(line)) last.push(line);
      }
    }
    return last.reverse();
  }

  toRecentLine(line: TimedLine): RecentLine {
    const cached = this.#shownLines.get(line);
    if (cached !== undefined) return cached;

    // A progress bar overwrites itself after each carriage return.
    const visible = stripEscapeSequences(line.text.slice(line.text.lastIndexOf('\r') + 1));
    const { level, message, fields, format } = parseForDisplay(visible);
    const pairs = format === 'json' ? fields.map(([name, value]) => `${name}=${value}`) : [];
    const text = sanitizeForTerminal(this.#options.redact([message, ...pairs].join(' ')));
    const shown = { service: displayName(this.container), at: line.at, level, text };
    this.#shownLines.set(line, shown);
    return shown;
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
    // The diagnosis explains a member's errors.
    if (isApplication(this.container)) for (const line of lines) this.#classify(line);
    else for (const line of lines) if (this.#isOwnLine(line.text)) this.#ownLines.add(line);
    this.#closeLater.stop();
    if (this.#openError !== null) this.#closeLater.schedule(entryWaitMs);
    this.#options.onChange();
  }

  #classify(line: TimedLine): void {
    const timestamp = { ms: line.at, ns: 0 };
    // The tracker returns the time of the entry's first line, which is another object if this line continues an entry.
    const isContinuation = this.#trackEntry(Buffer.from(line.text), timestamp) !== timestamp;
    if (isContinuation && !this.#isNextTraceback(line)) {
      // Both ends of a long stack matter.
      if (this.#openError?.length === maxEntryLines) this.#openError.splice(maxEntryLines / 2, 1);
      this.#openError?.push(line);
      return;
    }

    this.#closeError();
    if (isErrorLine(line.text)) this.#openError = [line];
  }

  /** Python announces a chained traceback, and leaves a blank line before it. Without that, it is another error. */
  #isNextTraceback(line: TimedLine): boolean {
    const isTraceback = ({ text }: TimedLine): boolean => text.startsWith('Traceback (');
    return isTraceback(line) && this.#openError?.some(isTraceback) === true && this.#openError.at(-1)?.text !== '';
  }

  #closeError(): void {
    if (this.#openError !== null) countError(this.#groups, this.#openError);
    this.#openError = null;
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
