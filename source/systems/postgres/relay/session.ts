/**
 * Relays one PostgreSQL connection, and injects its faults: a cut before a statement, a lost answer, or a demotion. For
 * that, it pairs answers with their statements (PostgreSQL manual, "Message Flow"). A *round* is the messages up to a
 * Query, Sync or FunctionCall, and the server ends it with ReadyForQuery. Within it, each Parse, Bind, Execute and Close
 * is a *step* with one final answer, unless an error makes the server skip the rest. A *guard* is a statement that a
 * demotion inserts (demotion.ts); its answers are hidden from the client.
 *
 * Each handler gets a message's `head` (see wire.ts), and returns what to forward, or null to forward nothing.
 */
import type { AuthMethod } from '../../../base/ssl-modes.ts';
import {
  createMessageFilter,
  malformedMessageError,
  maxPendingChanges,
  maxPendingStatements,
  maxStatementLength,
} from '../../contract/relay/messages.ts';
import type { RelayedStatement, RelayLink, RelaySession } from '../../contract/relay/types.ts';
import { CommitTracker, type PreparedTransactions } from './commits.ts';
import { demoteQuery, guardName, PostgresDemotion } from './demotion.ts';
import { createLoginFilter } from './login.ts';
import type { ScramAccount } from './scram.ts';
import {
  type AnswerType,
  createEndFinder,
  findStringEnd,
  headerBytes,
  readAnswerType,
  readRequestType,
} from './wire.ts';

type Position = { round: number; step: number };
/** A simple query has no step: all answers of its round are its own. */
type PendingStatement = Readonly<{ round: number; step: number | null; statement: RelayedStatement }>;

const commandEnds: readonly AnswerType[] = ['CommandComplete', 'EmptyQueryResponse', 'PortalSuspended'];
const stepAnswers: readonly AnswerType[] = ['ParseComplete', 'BindComplete', 'CloseComplete', ...commandEnds];
const resultAnswers: readonly AnswerType[] = ['DataRow', 'CommandComplete', 'EmptyQueryResponse', 'ErrorResponse'];
const maxNames = 2_000;
const maxNameBytes = 256;
/** Stands for the SQL of a prepared statement or portal that the relay has not seen, or has forgotten. */
const unknownStatement = 'EXECUTE';
const beginsTransaction = /^\s*(begin|start\s+transaction)\b/i;

function readString(head: Buffer, start: number, maxBytes: number): string {
  return head.toString('utf8', start, Math.min(findStringEnd(head, start), start + maxBytes));
}

function rememberSql(texts: Map<string, string>, name: string, text: string): void {
  texts.set(name, text);
  if (texts.size > maxNames) texts.delete(texts.keys().next().value ?? '');
}

/** Whether an answer is a row, or a command tag with a count above 0, such as `UPDATE 1`. */
const hasData = (type: AnswerType, head: Buffer): boolean =>
  type === 'DataRow' || (type === 'CommandComplete' && / [1-9]\d*.$/.test(head.toString('latin1', headerBytes)));

const readSqlState = (error: Buffer): string => /\0C(\w{5})\0/.exec(error.toString('latin1'))?.[1] ?? 'XX000';

export class PostgresRelaySession implements RelaySession {
  readonly fromClient: RelaySession['fromClient'];
  readonly fromServer: RelaySession['fromServer'];
  readonly #link: RelayLink;
  readonly #login: ReturnType<typeof createLoginFilter>;
  readonly #commits: CommitTracker;
  readonly #demotion: PostgresDemotion;
  /** The position of the next request, and of the request that the server answers next. Round 0 is the login. */
  readonly #sent: Position = { round: 1, step: 0 };
  readonly #answered: Position = { round: 0, step: 0 };
  /** The statements that have been sent but not fully answered, oldest first. */
  readonly #pending: PendingStatement[] = [];
  /** The guards' messages that have not been answered yet. */
  readonly #guardSteps: Position[] = [];
  /** The SQL of each prepared statement, and of each portal (a statement with its parameters), by name. */
  readonly #preparedSql = new Map<string, string>();
  readonly #portalSql = new Map<string, string>();
  /** A login without authentication is not allowed, so the client may send no request before the login has ended. */
  readonly #mustAwaitLogin: boolean;
  /** The Bind that the next Execute belongs to. It has the statement's parameters. */
  #lastBind: Buffer | null = null;
  /** The round of the last statement, if that used the extended protocol. */
  #executeRound: number | null = null;
  /** An empty object that identifies the current transaction, and is replaced when that ends. */
  #transaction: object = {};
  #isInTransaction = false;
  /** The last round whose simple query had guards in its text. */
  #lastGuardedRound = -1;
  #rowsInAnswer = 0;
  /** The portal that was executed last, until the next Bind. */
  #runningPortal: { readonly portal: string; readonly statement: RelayedStatement } | null = null;
  #isInGuardAnswer = false;
  /** The connection is cut once the server has ended the rounds before this one. */
  #cutRound: number | null = null;
  /** All further answers are withheld from the client, until the cut. */
  #isLosingAnswer = false;
  /** Sets `#isLosingAnswer` as soon as the client ends its current round. */
  #losesAnswerAfterSync = false;

  constructor(
    link: RelayLink,
    allowedMethods: readonly AuthMethod[],
    prepared: PreparedTransactions = new Map(),
    account?: ScramAccount,
  ) {
    this.#link = link;
    this.#commits = new CommitTracker((statement) => link.onProgress?.(statement), prepared);
    this.#login = createLoginFilter(link, allowedMethods, account);
    this.#demotion = new PostgresDemotion(link.onWriteRefused);
    this.#mustAwaitLogin = !allowedMethods.includes('none');
    const findRequestEnd = createEndFinder(this.#login.isStartup);
    const findAnswerEnd = createEndFinder(() => false);
    this.fromClient = createMessageFilter(findRequestEnd, (head) => this.#handleRequest(head), link.toServer);
    this.fromServer = createMessageFilter(findAnswerEnd, (head) => this.#handleAnswer(head), link.toClient);
  }

  setDemoted(isDemoted: boolean): void {
    this.#demotion.isActive = isDemoted;
  }

  isIdle(): boolean {
    return !this.#isInTransaction && this.#answered.round === this.#sent.round && this.#sent.step === 0;
  }

  end(): void {
    // The server rolls back when it loses a client, but first runs what it has received, which may include a commit.
    const unanswered = this.#pending.splice(0).map(({ statement }) => statement);
    const hasSentCommit = unanswered.some(({ text }) => /\b(commit|end|call|do)\b/i.test(text));
    const hasUnansweredRound = this.#answered.round < this.#sent.round;
    const fate = hasSentCommit || hasUnansweredRound ? 'unknown' : 'rolled-back';
    this.#commits.endTransaction(fate);
    for (const statement of unanswered) this.#commits.abandon(statement, fate);
  }

  #handleRequest(head: Buffer): Buffer | null {
    if (this.#login.isStartup()) return this.#login.handleStartup(head);
    if (this.#cutRound !== null) return null;
    const type = readRequestType(head);
    // A server that asks for no password would run an early statement before the relay could refuse the login.
    if (this.#mustAwaitLogin && this.#answered.round === 0 && type !== 'Password')
      throw malformedMessageError('a request before the end of the login');

    switch (type) {
      case 'Password':
        return this.#login.handlePassword(head);
      case 'Query':
        return this.#handleQuery(head);
      case 'Parse':
        return this.#handleParse(head);
      case 'Bind':
        return this.#handleBind(head);
      case 'Execute':
        return this.#handleExecute(head);
      case 'Close':
        this.#sent.step++;
        this.#forgetName(head);
        return head;
      case 'Sync':
      case 'FunctionCall':
        this.#endSentRound();
        return head;
      case 'CopyData': {
        const copy = this.#pending.at(-1)?.statement;
        if (copy !== undefined) this.#link.onCopyData?.(copy, head);
        return head;
      }
      case 'CopyDone':
      case 'CopyFail':
        // The server ignores each Sync between the Execute of a COPY and this message, so those rounds are taken back.
        if (this.#executeRound !== null) this.#sent.round = Math.max(this.#executeRound, this.#answered.round);
        return head;
      default:
        return head;
    }
  }

  #handleQuery(head: Buffer): Buffer | null {
    const text = readString(head, headerBytes, maxStatementLength);
    if (this.#addPendingOrCut(text, head, { step: null }) === null) return null;
    if (this.#demotion.isActive) this.#lastGuardedRound = this.#sent.round;
    this.#executeRound = null;
    this.#endSentRound();
    return this.#demotion.isActive ? demoteQuery(head) : head;
  }

  #handleParse(head: Buffer): Buffer {
    const name = readString(head, headerBytes, maxNameBytes);
    const text = readString(head, findStringEnd(head, headerBytes) + 1, maxStatementLength);
    rememberSql(this.#preparedSql, name, text);
    this.#demotion.recordParse(name, text, head);
    this.#sent.step++;
    return head;
  }

  #handleBind(head: Buffer): Buffer {
    const name = readString(head, findStringEnd(head, headerBytes) + 1, maxNameBytes);
    const text = this.#preparedSql.get(name) ?? unknownStatement;
    rememberSql(this.#portalSql, readString(head, headerBytes, maxNameBytes), text);
    const { before, bind } = this.#demotion.changeBind(name, text, head);
    this.#sendGuard(before);
    this.#lastBind = head;
    this.#runningPortal = null;
    this.#sent.step++;
    return bind;
  }

  #handleExecute(head: Buffer): Buffer | null {
    const portal = readString(head, headerBytes, maxNameBytes);
    if (this.#runningPortal?.portal === portal && this.#pending.length === 0) {
      // This Execute fetches further rows of the same statement.
      this.#pending.push({ ...this.#sent, statement: this.#runningPortal.statement });
    } else {
      const text = this.#portalSql.get(portal) ?? unknownStatement;
      const statement = this.#addPendingOrCut(text, this.#lastBind ?? head, { step: this.#sent.step });
      if (statement === null) return null;
      this.#runningPortal = { portal, statement };
    }
    this.#lastBind = null;
    this.#executeRound = this.#sent.round;
    this.#sent.step++;
    return head;
  }

  #forgetName(close: Buffer): void {
    const target = readString(close, headerBytes, 1 + maxNameBytes);
    // The first letter is S for a prepared statement, or P for a portal.
    const texts = target.startsWith('S') ? this.#preparedSql : this.#portalSql;
    texts.delete(target.slice(1));
  }

  #sendGuard(messages: readonly Buffer[]): void {
    if (this.#guardSteps.length > maxPendingChanges) throw malformedMessageError('endless pipeline');
    for (const message of messages) {
      this.#link.toServer(message);
      this.#guardSteps.push({ ...this.#sent });
      this.#sent.step++;
    }
  }

  /** Records a statement as pending. Returns null if the connection is cut before it instead. */
  #addPendingOrCut(text: string, bytes: Buffer, { step }: Pick<PendingStatement, 'step'>): RelayedStatement | null {
    const { round } = this.#sent;
    const statement = { text, isQueued: false, transaction: this.#transaction, connection: this, results: [] };
    if (this.#link.shouldCutBefore(statement, bytes)) {
      this.#commits.abandon(statement, 'rolled-back');
      this.#cutAtRound(round);
      return null;
    }
    if (this.#pending.length < maxPendingStatements) this.#pending.push({ round, step, statement });
    else this.#commits.abandon(statement, 'unknown');
    return statement;
  }

  #endSentRound(): void {
    this.#sent.round++;
    this.#sent.step = 0;
    if (this.#losesAnswerAfterSync) this.#loseAnswers();
  }

  /** Withholds all further answers. The cut waits for them, because the server runs the rest of a pipeline in any case. */
  #loseAnswers(): void {
    this.#isLosingAnswer = true;
    this.#cutAtRound(this.#sent.round);
  }

  #cutAtRound(round: number): void {
    this.#cutRound = round;
    if (this.#answered.round >= round) this.#link.cut();
  }

  #handleAnswer(received: Buffer): Buffer | null {
    const type = readAnswerType(received);
    const head = this.#demotion.changeAnswer(type, received, this.#pending[0]?.statement.text ?? '');
    if (type === 'Authentication') return this.#login.handleAuthentication(head);
    if (type === 'ReadyForQuery') return this.#handleReady(head);
    // A client that is being cut off sends no data for a later COPY, so the server would wait for ever.
    if (type === 'CopyInResponse' && this.#cutRound !== null) this.#link.cut();

    const isGuardAnswer = this.#consumeGuardAnswer(type, head);
    if (!isGuardAnswer) this.#observeResult(type, head);
    if (stepAnswers.includes(type)) {
      if (this.#isBeingAnswered(this.#pending[0])) this.#pending.shift();
      this.#answered.step++;
    }
    return isGuardAnswer || this.#isLosingAnswer ? null : head;
  }

  #isBeingAnswered(position: Position | PendingStatement | undefined): boolean {
    return position?.round === this.#answered.round && position.step === this.#answered.step;
  }

  /** Returns whether this answer belongs to a guard, and keeps track of the guards' progress. */
  #consumeGuardAnswer(type: AnswerType, head: Buffer): boolean {
    if (stepAnswers.includes(type) && this.#isBeingAnswered(this.#guardSteps[0])) {
      this.#guardSteps.shift();
      return true;
    }
    if (this.#answered.round > this.#lastGuardedRound) return false;

    // In a simple query, the guard is known by the name of its column.
    if (type === 'RowDescription') this.#isInGuardAnswer = head.includes(guardName);
    const isGuardAnswer = this.#isInGuardAnswer && (type === 'RowDescription' || type === 'CommandComplete');
    if (type === 'CommandComplete' || type === 'ErrorResponse') this.#isInGuardAnswer = false;
    return isGuardAnswer;
  }

  /** Asks the relay whether to lose this answer, and tells the commit tracker how the command has ended. */
  #observeResult(type: AnswerType, head: Buffer): void {
    const { round } = this.#answered;
    const statement = this.#pending[0]?.round === round ? this.#pending[0].statement : undefined;
    const isResult = statement !== undefined && resultAnswers.includes(type);
    if (isResult && this.#link.shouldLoseAnswer(statement, head, hasData(type, head))) {
      // If the round is still open, the client has sent Flush, and needs this answer before it sends the Sync that
      // commits an implicit transaction.
      if (round === this.#sent.round) this.#losesAnswerAfterSync = true;
      else this.#loseAnswers();
    }

    if (type === 'ErrorResponse') this.#commits.fail(statement, readSqlState(head));
    // A portal that has reached its limit of rows sends no tag, as after asyncpg's fetchrow.
    else if (type === 'PortalSuspended') this.#commits.complete(statement, `SUSPENDED ${this.#rowsInAnswer}`);
    else if (commandEnds.includes(type)) this.#commits.complete(statement, readString(head, headerBytes, maxNameBytes));
    this.#rowsInAnswer = type === 'DataRow' ? this.#rowsInAnswer + 1 : 0;
  }

  #handleReady(head: Buffer): null {
    if (this.#answered.round === 0 && !this.#login.confirm()) return null;
    const nextRound = ++this.#answered.round;
    this.#answered.step = 0;
    this.#sent.round = Math.max(this.#sent.round, nextRound);
    const hasRoundEnded = (entry?: { round: number }): boolean => entry !== undefined && entry.round < nextRound;
    while (hasRoundEnded(this.#pending[0])) {
      const statement = this.#pending.shift()?.statement;
      // A statement without a result was skipped by the server after an error.
      if (statement?.results.length === 0) this.#commits.abandon(statement, 'rolled-back');
    }
    while (hasRoundEnded(this.#guardSteps[0])) this.#guardSteps.shift();

    const isOutsideTransaction = head[headerBytes] === 'I'.charCodeAt(0);
    this.#isInTransaction = !isOutsideTransaction;
    this.#commits.endRound(isOutsideTransaction);
    // Npgsql sends DISCARD ALL, BEGIN and the first command at once (NpgsqlConnector.cs). The pending statements then
    // already belong to the next transaction, so its identity must stay.
    const hasBegunNext = this.#pending.some(({ statement }) => beginsTransaction.test(statement.text));
    if (isOutsideTransaction && !hasBegunNext) this.#transaction = {};

    // ReadyForQuery is forwarded here instead of being returned, so that it precedes a cut.
    if (!this.#isLosingAnswer) this.#link.toClient(head);
    if (this.#cutRound !== null) this.#cutAtRound(this.#cutRound);
    return null;
  }
}
