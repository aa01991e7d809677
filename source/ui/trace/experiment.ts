/**
 * Tests what a client does when its connection is cut at one statement. It waits for the cut, collects the statements
 * that follow (the cut run), and compares them with an undisturbed run of the same request (the clean run).
 */
import { plural } from '../../base/format.ts';
import type { CutKind } from '../../model/drills/rehearsal.ts';
import type { ArmedCut, LiveStatement, LiveTrace } from '../../rehearsal/attach/types.ts';
import { maxTracedStatements, type TraceBuffer } from './buffer.ts';
import { type CutFinding, listCutFindings } from './findings.ts';
import {
  findAnchor,
  findCleanRun,
  hasLateNewValues,
  hasUniqueValues,
  isFrequent,
  isSameShape,
  listBackgroundWrites,
  listTransaction,
  repeatsOwnValues,
  requestMs,
  retryWaitMs,
  selectCleanRequest,
  selectCutRequest,
  selectRetries,
  withoutBackground,
} from './requests.ts';

/** The reasons why the two runs cannot be compared reliably. */
const doubts = {
  noCleanRun: 'the trace has no undisturbed run of this statement. Repeat the action once, and cut that run',
  frequent:
    'the statement runs so often that a retry looks like the next request. Stop the other traffic, wait 10 s, and cut again',
  incomplete: 'some statements of that time are missing from the trace. Cut again with less traffic',
  newValues:
    'the statement ran again later with other values, which may be a retry or the next request. Check the data',
  lateRun: 'the statement ran again later, which may be a retry or the next request. Check the data',
  open: 'a transaction is still open. The trace will show how it ends',
  interrupted: 'the trace ended too soon after the cut',
} as const;

/** With more statements than this since the cut was armed, the runs are not compared. */
const maxWatchedStatements = 2 * maxTracedStatements;

const byValuesNote: CutFinding = {
  level: 'note',
  label: 'left out',
  text: 'the statement runs often, so only its transaction and repeats with the same values are compared',
};

/** Adds the database rows that a run's statements have changed, as far as the trace has read them. */
export type AddRows = NonNullable<LiveTrace['addRows']>;

export class CutExperiment {
  readonly statement: LiveStatement;
  readonly cut: ArmedCut;
  /** While `armed`, the relay waits for the statement. After the cut, the experiment is `watching` for retries.
   * Once it is `done`, a late run of the statement makes it watch again. */
  stage: 'arming' | 'armed' | 'watching' | 'done' | 'cancelled' = 'arming';
  cleanRun: readonly LiveStatement[];
  cutRun: readonly LiveStatement[] = [];
  cutStatement: LiveStatement | null = null;
  findings: readonly CutFinding[] = [];

  readonly #buffer: TraceBuffer;
  readonly #addRows: AddRows;
  /** The statement by which the request is recognised: the chosen one or, for a COMMIT, the last write or read. */
  readonly #anchor: LiveStatement;
  /** The relay numbers all statements in order, so any higher number was sent after the cut was armed. */
  readonly #lastNumberBeforeArming: number;
  /** The statements since the cut was armed. They are copied here because the buffer may evict them. */
  readonly #watched = new Map<number, LiveStatement>();
  /** The texts of the writes that also run without this request. They are left out of the comparison. */
  #backgroundWrites: ReadonlySet<string> = new Set();
  /** True if other requests run at the same time, so that retries must be recognised by their values. */
  #hasOtherTraffic = false;
  /** Why the runs will not be compared, or null. With a doubt, only the transaction that was cut is shown. */
  #doubt: keyof typeof doubts | null = null;
  /** When the wait for retries ends, by the UI's clock, which may differ from the relay's. */
  #dueAt = Infinity;
  /** The latest retry that came after a result was shown, and the cut run before it. */
  #late: { readonly retry: LiveStatement; readonly earlier: readonly LiveStatement[] } | null = null;

  constructor(
    kind: CutKind,
    statement: LiveStatement,
    buffer: TraceBuffer,
    addRows: AddRows = (statements) => ({ statements }),
  ) {
    const listed = buffer.listed();
    const anchor = findAnchor(listed, statement);
    const clean = findCleanRun(listed, anchor);
    const cut = { kind, system: statement.system, shape: statement.text };
    this.statement = statement;
    // A COMMIT looks the same in every transaction, so it is cut only in one that has already run the anchor.
    this.cut = anchor.number < statement.number ? { ...cut, after: anchor.text } : cut;
    this.#buffer = buffer;
    this.#addRows = addRows;
    this.#anchor = clean ?? anchor;
    this.#lastNumberBeforeArming = buffer.recent().at(-1)?.number ?? 0;
    this.cleanRun = clean === undefined ? [] : selectCleanRequest(listed, clean);

    // The buffer has evicted what was sent up to `removedUntil`, but a paused list may still hold older statements.
    const completeSince = Math.min(buffer.removedUntil, listed[0]?.sentAt ?? Infinity);
    // A request is assumed to begin `requestMs` before its anchor.
    if (clean === undefined) this.#doubt = 'noCleanRun';
    else if (completeSince > clean.sentAt - requestMs) this.#doubt = 'incomplete';
  }

  confirmArmed(): void {
    if (this.stage === 'arming') this.stage = 'armed';
  }

  /** Handles new statements, after they have been added to the buffer. `skipped` counts the missed ones. */
  observe(statements: readonly LiveStatement[], skipped: number, now: number): void {
    if (this.stage === 'done') this.#resumeAtLateRun(statements, skipped, now);
    if (this.stage === 'done' || this.stage === 'cancelled') return;
    const isAfterArming = ({ number }: LiveStatement): boolean => number > this.#lastNumberBeforeArming;
    const cut = this.cutStatement ?? statements.find((statement) => statement.cut !== null && isAfterArming(statement));
    if (cut === undefined) return;

    if (this.stage !== 'watching') this.#startWatching(cut, now);
    if (skipped > 0 || this.#watched.size > maxWatchedStatements) this.#doubt ??= 'incomplete';
    for (const statement of statements) {
      const isWanted = this.#doubt === null ? isAfterArming(statement) : statement.transaction === cut.transaction;
      if (isWanted) this.#watched.set(statement.number, statement);
    }

    const watched = [...this.#watched.values()].sort((a, b) => a.number - b.number);
    this.cutStatement = this.#watched.get(cut.number) ?? cut;
    const select = this.#hasOtherTraffic ? selectRetries : selectCutRequest;
    const { retry = cut, earlier = [] } = this.#late ?? {};
    const selected = this.#doubt === null ? select(watched, this.#anchor, retry) : listTransaction(watched, cut);
    this.cutRun = [...new Map([...earlier, ...selected].map((statement) => [statement.number, statement])).values()];
  }

  /** A retry can come at any time, so no result but a duplicate is final while the trace runs. */
  #resumeAtLateRun(statements: readonly LiveStatement[], skipped: number, now: number): void {
    const cut = this.cutStatement;
    if (cut === null || this.#doubt !== null || this.findings[0]?.label === 'APPLIED TWICE') return;
    const lastNumber = this.cutRun.at(-1)?.number ?? cut.number;
    const runs = statements.filter((run) => run.number > lastNumber && isSameShape(run, this.#anchor));
    const retry = runs.find((run) => repeatsOwnValues(run, this.cutRun, this.cleanRun));
    if (skipped > 0) this.#doubt = 'incomplete';
    // Amid other traffic, every request is known to have its own values.
    else if (retry === undefined && runs.length > 0 && !this.#hasOtherTraffic) this.#doubt = 'lateRun';
    if (this.#doubt !== null) this.#finish();
    if (this.#doubt !== null || retry === undefined) return;

    this.stage = 'watching';
    this.#dueAt = now + retryWaitMs;
    this.#late = { retry, earlier: this.cutRun };
    const recent = this.#buffer.recent().filter(({ number }) => number > lastNumber);
    for (const statement of recent) this.#watched.set(statement.number, statement);
  }

  finishIfDue(now: number): void {
    if (now >= this.#dueAt) this.#finish();
  }

  /** Ends the experiment early, because the cut was cancelled or the trace has ended. */
  abandon(): void {
    if (this.stage === 'arming' || this.stage === 'armed') this.stage = 'cancelled';
    if (this.stage !== 'watching') return;
    this.#doubt ??= 'interrupted';
    this.#finish();
  }

  #startWatching(cut: LiveStatement, now: number): void {
    const recent = this.#buffer.recent();
    const earlier = recent.filter(({ number }) => number <= this.#lastNumberBeforeArming);
    this.stage = 'watching';
    this.#dueAt = now + retryWaitMs;
    for (const statement of recent) {
      if (statement.number > this.#lastNumberBeforeArming || statement.transaction === cut.transaction)
        this.#watched.set(statement.number, statement);
    }

    this.#hasOtherTraffic = isFrequent(earlier, this.#anchor, cut);
    // Amid other traffic, a retry can be recognised only if the cut transaction ran the anchor with unique values.
    const hasRunAnchor = listTransaction(recent, cut).some((statement) => isSameShape(statement, this.#anchor));
    const canRecogniseRetry = !this.#hasOtherTraffic || (hasRunAnchor && hasUniqueValues(earlier, this.#anchor));
    if (!canRecogniseRetry) this.#doubt = 'frequent';
    else if (this.#buffer.removedUntil > cut.sentAt - requestMs) this.#doubt ??= 'incomplete';
    if (this.#hasOtherTraffic || this.#doubt !== null) this.cleanRun = listTransaction(this.cleanRun, this.#anchor);
    this.#backgroundWrites = listBackgroundWrites(recent, this.#anchor);
  }

  /** Compares the two runs, or reports the doubt that prevents it. The `fate` of an uncommitted write is `open`. */
  #finish(): void {
    this.stage = 'done';
    this.#watched.clear();
    if (this.cutRun.some(({ role, fate }) => role === 'write' && fate === 'open')) this.#doubt ??= 'open';
    if (this.cutStatement && hasLateNewValues(this.cutRun, this.#anchor, this.cutStatement))
      this.#doubt ??= 'newValues';
    if (this.#doubt !== null) {
      this.findings = [{ level: 'unknown', label: 'NOT COMPARED', text: doubts[this.#doubt] }];
      return;
    }

    const countBefore = this.cleanRun.length + this.cutRun.length;
    this.cleanRun = withoutBackground(this.cleanRun, this.#backgroundWrites);
    this.cutRun = withoutBackground(this.cutRun, this.#backgroundWrites);
    const leftOutCount = countBefore - this.cleanRun.length - this.cutRun.length;
    const text = `${plural(leftOutCount, 'statement')} of work that also runs without this request`;
    const notes: CutFinding[] = leftOutCount === 0 ? [] : [{ level: 'note', label: 'left out', text }];
    if (this.#hasOtherTraffic) notes.push(byValuesNote);
    this.findings = [...listCutFindings(this.#addRows(this.cleanRun), this.#addRows(this.cutRun)), ...notes];
  }
}
