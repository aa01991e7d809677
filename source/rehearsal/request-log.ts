/**
 * Decides, while statements pass through the relays, which test request has caused each of them, and tells the relay
 * when a request has reached the moment at which to cut it.
 *
 *     the statement or its transaction has an id ► that id's request, however late
 *     the idle application sends it too ─────────► none, unless its answer delivers the job
 *     otherwise ─────────────────────────────────► the request in progress; within `sumWrites`, the last one
 *
 * A *trigger* is a text that names a moment within a request, such as "the second COMMIT that this request causes". The
 * same rules apply while learning and while cutting, so a trigger means the same moment in both.
 */

import { StackError } from '../base/errors.ts';
import type { CutKind } from '../model/drills/rehearsal.ts';
import type { RelayedStatement } from '../systems/contract/relay/types.ts';
import { Background } from './background.ts';
import type { RequestRows } from './rows/types.ts';
import { type RowSource, RowWatch } from './rows/watch.ts';
import type { TraceListener } from './trace/record.ts';
import type { RequestTrace } from './trace/stored.ts';
import { type TracedStatement, toStatementKey } from './trace/types.ts';

const maxRequestStatements = 2_000;
const maxRunStatements = 500_000;

type Transaction = {
  /** The request whose id the transaction carries. */
  idOwner?: TracedRequest;
  /** The request during which the transaction did something that the idle application does not do. */
  causedBy?: TracedRequest;
  readonly writes: LoggedStatement[];
};

export type LoggedStatement = {
  readonly statement: TracedStatement;
  readonly transaction: Transaction;
  request: TracedRequest | null;
  triggers: Partial<Record<CutKind, string>>;
  /** Of a COMMIT: triggers that name its first write, so that another transaction's COMMIT cannot take its turn. */
  readonly commitTriggers: Partial<Record<CutKind, string>>;
  /** The statement or its answer has the current request's id. COPY data does not count: it follows the trigger. */
  mentionsId: boolean;
  /** A part of the answer had data that ties the statement to the request. See `#onData`. */
  isTiedByData: boolean;
  /** False for a blocking command that is still waiting for the next job. */
  isComplete: boolean;
  isAfterResponse: boolean;
  /** The statement came after its request had been closed, and not during a read or a check. */
  isLate: boolean;
};

export class TracedRequest implements RequestTrace {
  readonly id: string;
  /** The trigger at which to cut the connection. */
  readonly cutAt: string | null;
  readonly logged = new Set<LoggedStatement>();
  readonly rows: RequestRows = { changes: [], unread: [] };
  /** The inserts of later requests that carry this request's id too, as when the application writes in batches. */
  readonly batches: TracedStatement[] = [];
  readonly #eventCounts = new Map<string, number>();
  /** The statement at which the connection was cut, once that has happened. */
  cut: TracedStatement | null = null;
  /** For a race: where the request is held back, and the statement that it has sent there. */
  hold: { readonly trigger: string; readonly until: Promise<void>; statement: TracedStatement | null } | null = null;
  /** Set if the request was sent a second time, with the same id. The statements and the rows are then those of both. */
  twin: { readonly isAcknowledged: boolean } | null = null;
  respondedAt: number | null = null;
  isAcknowledged = false;
  /** Another request was in progress at the same time. */
  isOverlapped = false;
  /** This is the last clean request before a trial's fault is injected. */
  precedesFault = false;
  lastActivityAt = performance.now();

  constructor(id: string, cutAt: string | null) {
    this.id = id;
    this.cutAt = cutAt;
  }

  /** Counts an event, and returns the trigger for this occurrence of it. */
  nextTrigger(event: string): string {
    const count = (this.#eventCounts.get(event) ?? 0) + 1;
    this.#eventCounts.set(event, count);
    return `${count} ${event}`;
  }

  /** Returns a copy with what the request has stored so far. Later statements and rows do not join the copy. */
  copy(): TracedRequest {
    const copy = new TracedRequest(this.id, this.cutAt);
    for (const logged of this.logged) copy.logged.add(logged);
    copy.rows.changes.push(...this.rows.changes);
    copy.rows.unread.push(...this.rows.unread);
    copy.batches.push(...this.batches);
    copy.cut = this.cut;
    copy.isAcknowledged = this.isAcknowledged;
    copy.isOverlapped = this.isOverlapped;
    return copy;
  }

  get statements(): readonly TracedStatement[] {
    const own = [...this.logged].map(({ statement }) => statement);
    // An insert of one row with two ids is no batch: it only refers to this request.
    return [...own, ...this.batches.filter(({ rows }) => (rows ?? 0) > 1)];
  }
}

/** A test id is a UUID whose last group is a serial number. */
const serialDigits = 12;

/** Drivers send a UUID as text, without its hyphens, or as 16 bytes. Returns the ids, with the newest first. */
function createIdSearch(prefix: string): (bytes: Buffer) => readonly string[] {
  const hex = prefix.replaceAll('-', '');
  const forms = [
    { start: Buffer.from(prefix), encoding: 'latin1', length: serialDigits },
    { start: Buffer.from(hex), encoding: 'latin1', length: serialDigits },
    { start: Buffer.from(hex, 'hex'), encoding: 'hex', length: serialDigits / 2 },
  ] as const;

  return (bytes) => {
    const ids = new Set<string>();
    for (const { start, encoding, length } of forms) {
      for (let at = bytes.indexOf(start); at >= 0; at = bytes.indexOf(start, at + 1)) {
        const serial = bytes.toString(encoding, at + start.length, at + start.length + length);
        if (/^\d{12}$/.test(serial)) ids.add(prefix + serial);
      }
    }
    return [...ids].sort().reverse();
  };
}

export class RequestLog implements TraceListener {
  readonly requests: TracedRequest[] = [];
  readonly background = new Background();
  readonly rows: RowWatch;
  readonly #findIds: ReturnType<typeof createIdSearch>;
  readonly #byId = new Map<string | undefined, TracedRequest>();
  readonly #logged = new WeakMap<TracedStatement, LoggedStatement>();
  readonly #transactions = new WeakMap<object, Transaction>();
  /** The texts of the writes that the read makes, such as a session's update. */
  readonly #writesOfRead = new Set<string>();
  #isLearningRead = false;
  /** The tables and keys that the health checks write. */
  readonly #targetsOfHealthChecks = new Set<string>();
  #isLearningHealthChecks = false;
  /** The argument of `sumWrites`, while that runs. */
  #summedTexts: ReadonlySet<string> | null = null;
  /** The request in progress. */
  #current: TracedRequest | null = null;
  /** True during `learnBackground`. */
  #isIdle = false;
  #runningChecks = 0;
  #statementCount = 0;
  #isOverLimit = false;

  constructor(idPrefix: string, rowSources: readonly RowSource[] = []) {
    this.rows = new RowWatch(rowSources, (statement) => this.#listOwners(statement));
    this.#findIds = createIdSearch(idPrefix);
  }

  /** Starts a request. It is in progress until the next one begins, a check runs, or `close` is called. */
  begin(id: string, cutAt: string | null = null): TracedRequest {
    this.#current = new TracedRequest(id, cutAt);
    const unanswered = this.requests.filter(({ respondedAt }) => respondedAt === null);
    for (const request of unanswered) request.isOverlapped = true;
    this.#current.isOverlapped = unanswered.length > 0;
    this.#byId.set(id, this.#current);
    this.requests.push(this.#current);
    return this.#current;
  }

  close(): void {
    this.#current = null;
  }

  /**
   * Reads the rows that have changed so far, so that they are not taken for those of what follows. Within `sumWrites`
   * that is skipped, because the requests are judged by their sum.
   */
  async separateRows(): Promise<void> {
    if (this.#summedTexts === null) await this.rows.readPending();
  }

  /** Runs a read or a check, whose statements belong to no request. */
  async check<T>(run: () => Promise<T>): Promise<T> {
    await this.separateRows();
    this.close();
    this.#runningChecks++;
    return run().finally(() => this.#runningChecks--);
  }

  /** During `run`, a write with one of these texts counts for the last request, even after a read has closed it. */
  async sumWrites<T>(texts: readonly string[], run: () => Promise<T>): Promise<T> {
    this.#summedTexts = new Set(texts);
    try {
      return await run();
    } finally {
      this.#summedTexts = null;
    }
  }

  /** Notes which writes the application's read makes. Call it while no request has work left. */
  async learnRead(read: () => Promise<void>): Promise<void> {
    this.#isLearningRead = true;
    await read();
    this.#isLearningRead = false;
  }

  /** Notes what the health checks write. Call it while no request has work left. */
  async learnHealthChecks(run: () => Promise<void>): Promise<void> {
    this.#isLearningHealthChecks = true;
    await this.check(run);
    this.#isLearningHealthChecks = false;
  }

  /** Whether the statement may be a health check's, although it counts for the request that was in progress. */
  mayBeHealthCheck(statement: TracedStatement): boolean {
    if (this.#logged.get(statement)?.transaction.idOwner !== undefined) return false;
    return statement.changes.some(({ target }) => this.isWrittenByHealthCheck(target));
  }

  isWrittenByHealthCheck(target: string): boolean {
    return this.#targetsOfHealthChecks.has(target);
  }

  async learnBackground(wait: () => Promise<void>): Promise<void> {
    this.close();
    this.#isIdle = true;
    await this.rows.learnIdle(wait);
    this.#isIdle = false;
  }

  /** @throws StackError `precondition` */
  requireWithinLimits(): void {
    if (!this.#isOverLimit) return;
    const limits = `${maxRequestStatements} statements for a request, or ${maxRunStatements} for a run`;
    const message = `The trace is incomplete, because it is limited to ${limits}; use a smaller request, or --only`;
    throw new StackError('precondition.trace-too-long', message);
  }

  /** Called when the application sends a statement. Finds its request, and returns whether to cut before it. */
  onRequest(statement: TracedStatement, relayed: RelayedStatement, bytes: Buffer): boolean {
    this.rows.add(statement);
    const logged = this.#add(statement, relayed);
    const { transaction } = logged;
    const request = this.#current;

    // The text is searched too, because the bytes of a prepared statement hold only its parameters.
    const [id, ...earlierIds] = this.#findIds(Buffer.concat([bytes, Buffer.from(relayed.text)]));
    if (statement.changes.some(({ action }) => action === 'add'))
      for (const earlierId of earlierIds) this.#byId.get(earlierId)?.batches.push(statement);
    if (this.#isIdle && id === undefined) this.background.addStatement(statement);
    this.#noteWritesOfChecks(statement);
    const mentioned = this.#byId.get(id);
    logged.mentionsId = mentioned !== undefined && mentioned === request;
    if (mentioned !== undefined) this.#claimTransaction(logged, mentioned);
    const owner = mentioned ?? transaction.idOwner ?? request ?? this.#findOwnerInSum(statement);
    if (owner === null) return false;
    // This is late work of an earlier request. Its writes are recorded, but only the current request is ever cut.
    if (owner !== request) {
      if (statement.role === 'write') this.#assign(logged, owner);
      return false;
    }

    const hasResponse = request.respondedAt !== null;
    const isBackground =
      transaction.causedBy === undefined && !logged.mentionsId && this.background.includes(statement, hasResponse);
    if (statement.role === 'begin') {
      // Only its timing tells a request's BEGIN from a poller's. So a BEGIN before the response is always kept, but it
      // does not tie its transaction to the request.
      if (isBackground && hasResponse) return false;
    } else {
      if (isBackground) return false;
      transaction.causedBy = request;
    }
    return this.#reachTrigger(logged, request, 'request');
  }

  findDelay(statement: TracedStatement): Promise<void> | null {
    const hold = this.#current?.hold;
    return hold?.statement === statement ? hold.until : null;
  }

  onCopyData(statement: TracedStatement, bytes: Buffer): void {
    const logged = this.#logged.get(statement);
    const mentioned = statement.carriesId ? undefined : this.#byId.get(this.#findIds(bytes)[0]);
    if (logged !== undefined && mentioned !== undefined) this.#claimTransaction(logged, mentioned);
  }

  /** Called for each part of an answer. Returns whether to lose the answer. */
  onAnswer(statement: TracedStatement, bytes: Buffer, hasData: boolean): boolean {
    if (this.#isIdle && !statement.carriesId) this.background.addAnswer(statement, hasData);
    const logged = this.#logged.get(statement);
    const request = this.#current;
    if (logged === undefined) return false;
    const isFirstPart = !logged.isComplete;
    logged.isComplete = true;

    // A statement has a `cut-before` trigger if `onRequest` found that its request had caused it.
    const isCaused = request !== null && logged.request === request && logged.triggers['cut-before'] !== undefined;
    if (isCaused && isFirstPart && this.#reachTrigger(logged, request, 'answer')) return true;
    if (!hasData || logged.isTiedByData || statement.carriesId) return false;
    return this.#onData(logged, bytes, isCaused);
  }

  /** Lists the statement's own request and, for a batch, the earlier requests whose ids it carries. */
  #listOwners(statement: TracedStatement): TracedRequest[] {
    const owner = this.#logged.get(statement)?.request;
    const isBatch = statement.carriesId && (statement.rows ?? 0) > 1;
    const others = isBatch ? this.requests.filter(({ batches }) => batches.includes(statement)) : [];
    return owner ? [owner, ...others] : others;
  }

  #noteWritesOfChecks({ role, text, changes }: TracedStatement): void {
    if (this.#isLearningRead && role === 'write') this.#writesOfRead.add(text);
    if (!this.#isLearningHealthChecks) return;
    for (const { target } of changes) this.#targetsOfHealthChecks.add(target);
  }

  /** Returns the request for which a statement without an id counts, although none is in progress. */
  #findOwnerInSum(statement: TracedStatement): TracedRequest | null {
    if (!this.#summedTexts?.has(statement.text)) return null;
    if (this.#writesOfRead.has(statement.text) || this.background.includes(statement, true)) return null;
    return this.requests.at(-1) ?? null;
  }

  /**
   * Handles an answer with data. A worker's poll or blocking command belongs to a request only if its answer has that
   * request's job, and only that answer is worth losing. Returns whether to lose it.
   */
  #onData(logged: LoggedStatement, bytes: Buffer, isCaused: boolean): boolean {
    const { statement, transaction } = logged;
    const request = this.#current;
    const mentioned = this.#byId.get(this.#findIds(bytes)[0]);
    const mentionsEarlierRequest = mentioned !== undefined && mentioned !== request;
    if (mentionsEarlierRequest && !isCaused && statement.role === 'write') this.#claimTransaction(logged, mentioned);
    const owner = mentioned ?? transaction.idOwner ?? request;
    if (request === null || owner !== request) return false;
    // Without an id, data proves nothing if the idle application gets data from this statement too.
    if (mentioned === undefined && this.background.findsData(statement)) return false;

    logged.mentionsId = mentioned !== undefined;
    logged.isTiedByData = true;
    if (!isCaused) statement.deliversJob = true;
    transaction.causedBy = request;
    if (mentioned !== undefined) this.#claimTransaction(logged, mentioned);
    return this.#reachTrigger(logged, request, 'data');
  }

  #add(statement: TracedStatement, relayed: RelayedStatement): LoggedStatement {
    const transaction = this.#transactions.get(relayed.transaction) ?? { writes: [] };
    const logged: LoggedStatement = {
      statement,
      transaction,
      request: null,
      triggers: {},
      commitTriggers: {},
      mentionsId: false,
      isTiedByData: false,
      isComplete: relayed.isQueued,
      isAfterResponse: false,
      isLate: false,
    };
    if (statement.role === 'write' && transaction.writes.length < maxRequestStatements) transaction.writes.push(logged);
    this.#transactions.set(relayed.transaction, transaction);
    this.#logged.set(statement, logged);
    return logged;
  }

  /** Gives the transaction, with its earlier writes, to the request whose id it carries. */
  #claimTransaction({ statement, transaction }: LoggedStatement, request: TracedRequest): void {
    statement.carriesId = true;
    if (transaction.idOwner === request) return;
    // Only the current request may take a transaction from another request.
    if (transaction.idOwner !== undefined && request !== this.#current) return;
    transaction.idOwner = request;
    for (const write of transaction.writes) {
      if (write.statement === statement || !write.statement.carriesId) this.#assign(write, request);
    }
  }

  /** Makes the statement part of the request, and takes it from any request that had it before. */
  #assign(logged: LoggedStatement, request: TracedRequest): void {
    request.lastActivityAt = performance.now();
    if (logged.request === request) return;
    this.#isOverLimit ||= request.logged.size >= maxRequestStatements || this.#statementCount >= maxRunStatements;
    if (this.#isOverLimit) return;

    this.#statementCount++;
    logged.request?.logged.delete(logged);
    logged.request = request;
    logged.triggers = {};
    logged.isAfterResponse = request.respondedAt !== null;
    logged.isLate = request !== this.#current && this.#runningChecks === 0;
    request.logged.add(logged);
  }

  /**
   * Gives the statement the trigger for this moment, and returns whether to cut here. Do not change the text of
   * triggers, because the ids of trials are digests of it.
   */
  #reachTrigger(logged: LoggedStatement, request: TracedRequest, moment: 'request' | 'answer' | 'data'): boolean {
    this.#assign(logged, request);
    if (this.#isOverLimit) return false;
    // A statement with the id is counted apart, so that one without it cannot take its turn.
    const event = `${moment} ${logged.mentionsId} ${toStatementKey(logged.statement)}`;
    const kind = moment === 'request' ? 'cut-before' : 'answer-lost';
    logged.triggers[kind] = request.nextTrigger(event);
    const change = logged.statement.role === 'end' ? logged.transaction.writes[0]?.statement.changes[0] : undefined;
    if (change !== undefined) logged.commitTriggers[kind] = request.nextTrigger(`${event} of ${change.target}`);

    const trigger = logged.commitTriggers[kind] ?? logged.triggers[kind];
    if (request.hold?.trigger === trigger) request.hold.statement = logged.statement;
    const isDue = trigger === request.cutAt;
    if (isDue) request.cut = logged.statement;
    return isDue;
  }
}
