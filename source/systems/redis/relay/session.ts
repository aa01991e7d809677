/**
 * Relays one Redis connection, and injects its faults: a cut before a command, a lost answer, or a demotion. For that, it
 * pairs answers with their commands. Each command gets one answer, in order, except around subscriptions.
 */
import type { CommandResult } from '../../contract/relay/effects.ts';
import {
  createMessageFilter,
  malformedMessageError,
  maxPendingChanges,
  maxPendingStatements,
} from '../../contract/relay/messages.ts';
import type { RelayedStatement, RelayLink, RelaySession } from '../../contract/relay/types.ts';
import { formatCommand, type IsWrite, isBlocking, isConnectionCommand } from './commands.ts';
import { type ChangeAnswer, type DemotedCommand, RedisDemotion, readOnlyText, unblockedAnswer } from './demotion.ts';
import { emptyAnswer, inspectedBytes, readQueuedResults, readResult, withoutAnswer } from './results.ts';
import { createEndFinder, readWords } from './wire.ts';

/** RESP3 marks Pub/Sub messages as pushed. In RESP2, only these patterns tell them from ordinary lists. */
const subscriptionChange = /^\*3\r\n\$\d+\r\n[ps]?(un)?subscribe\r\n/;
const publishedMessage = /^\*[34]\r\n\$\d\r\n[ps]?message\r\n/;

/** MULTI, then the queued commands. The answer to EXEC has an element for each command, but none for MULTI. */
type Queue = RelayedStatement[];

export class RedisRelaySession implements RelaySession {
  readonly fromClient: RelaySession['fromClient'];
  readonly #readAnswers: RelaySession['fromServer'];
  readonly #link: RelayLink;
  readonly #demotion: RedisDemotion;
  /** The statements that await an answer, by the command's sequence number. */
  readonly #pending = new Map<number, RelayedStatement>();
  /** How to rewrite answers while a demotion is imitated, by the same number. */
  readonly #replacements = new Map<number, ChangeAnswer>();
  /** The queue of each transaction, by the EXEC or DISCARD that ends it. */
  readonly #queues = new WeakMap<RelayedStatement, Queue>();
  /** Only commands that get an answer count, so `#answered` is the sequence number of the next answer. */
  #sent = 0;
  #answered = 0;
  /** Null outside MULTI … EXEC. */
  #openQueue: Queue | null = null;
  #replyMode = 'ON';
  #hasUsedSubscriptions = false;
  #isSubscribed = false;
  /** The connection is cut once the earlier commands have their answers. */
  #isCutting = false;
  /** Answers are still read and recorded, but no longer reach the client. */
  #isLosingAnswers = false;

  constructor(link: RelayLink, isWrite: IsWrite) {
    this.#link = link;
    this.#demotion = new RedisDemotion(isWrite);
    const handleRequest = (head: Buffer) => this.#handleRequest(head);
    const handleAnswer = (head: Buffer) => this.#handleAnswer(head);
    this.fromClient = createMessageFilter(createEndFinder('requests'), handleRequest, link.toServer);
    this.#readAnswers = createMessageFilter(createEndFinder('answers'), handleAnswer, link.toClient);
  }

  fromServer(chunk: Buffer): void {
    this.#readAnswers(chunk);
    this.#cutIfDue();
  }

  setDemoted(isDemoted: boolean): void {
    this.#demotion.isActive = isDemoted;
    if (!isDemoted || !this.#isBlocked()) return;
    this.#link.toClient(Buffer.from(unblockedAnswer));
    this.#link.cut();
  }

  isIdle(): boolean {
    // A blocking command counts as idle, because a worker may wait in it for ever.
    return this.#openQueue === null && (this.#answered === this.#sent || this.#isBlocked());
  }

  end(): void {
    for (const statement of this.#pending.values()) this.#settle(statement, withoutAnswer('unknown'));
    for (const statement of this.#openQueue?.splice(0) ?? []) this.#settle(statement, withoutAnswer('rolled-back'));
    this.#pending.clear();
  }

  /** Whether the oldest unanswered command is a blocking one, such as BLPOP. */
  #isBlocked(): boolean {
    return isBlocking(this.#pending.get(this.#answered)?.text ?? '');
  }

  /** Records and reports a statement's result. Its `fate` says whether it was committed, rolled back or left unknown. */
  #settle(statement: RelayedStatement, result: CommandResult, answer?: Buffer): void {
    const queue = this.#queues.get(statement);
    if (queue !== undefined) this.#settleQueue(queue, result, answer);
    statement.results.push(result);
    this.#link.onProgress?.(statement);
  }

  /** Settles a transaction's commands from the result of its EXEC or DISCARD. */
  #settleQueue([multi, ...queued]: Queue, { fate }: CommandResult, answer: Buffer | undefined): void {
    const commands = queued.map(({ text }) => text);
    const hasRun = commands.length > 0 && answer !== undefined && fate === 'committed';
    const results = hasRun ? readQueuedResults(commands, answer) : [];
    if (multi !== undefined) this.#settle(multi, withoutAnswer(fate));
    for (const [index, command] of queued.entries()) this.#settle(command, results[index] ?? withoutAnswer(fate));
  }

  /**
   * Makes a planned cut once all answers have arrived. A blocking command may never be answered, so it is not awaited
   * while answers are being lost anyway.
   */
  #cutIfDue(): void {
    if (!this.#isCutting) return;
    const hasAllAnswers = this.#answered === this.#sent;
    if (hasAllAnswers || (this.#isLosingAnswers && this.#isBlocked())) this.#link.cut();
  }

  /** Takes the beginning of a command. Returns what the server gets in its place, or null to drop the whole command. */
  #handleRequest(head: Buffer): Buffer | null {
    if (this.#isCutting) return null;
    const words = readWords(head);
    const [typedName = '', ...args] = words;
    const name = typedName.toUpperCase();
    // The server ignores an empty line. With a `$`, it is a command whose name is empty, which gets an answer.
    if (name === '' && !head.includes('$')) return head;
    // The confirmations of a subscription are outside the sequence of answers, so the command is not counted.
    if (/^[PS]?(UN)?SUBSCRIBE$/.test(name) && this.#openQueue === null) {
      this.#hasUsedSubscriptions = true;
      return head;
    }

    const statement = this.#trackCommand(name, args);
    if (statement !== null && this.#link.shouldCutBefore(statement, head)) {
      this.#settle(statement, withoutAnswer('rolled-back'));
      this.#isCutting = true;
      this.#cutIfDue();
      return null;
    }

    const demoted = this.#demotion.changeCommand(head, name, words);
    const willBeAnswered = this.#followClientSettings(name, args);
    if (willBeAnswered) this.#expectAnswer(statement, demoted);
    else if (statement?.isQueued === false) this.#settle(statement, withoutAnswer('unknown'));

    if (demoted === null) return head;
    if (!demoted.isRefused) return demoted.head;
    // The substitute is a whole command. If it were returned, the rest of a long refused command would follow it.
    this.#link.toServer(demoted.head);
    return null;
  }

  /** Updates the open transaction, and returns the command's statement; null if it only manages the connection. */
  #trackCommand(name: string, args: readonly string[]): RelayedStatement | null {
    // EXEC belongs to the queue that it closes. Outside MULTI, a new empty queue makes a command its own transaction.
    const queue = this.#openQueue ?? [];
    if (name === 'MULTI') this.#openQueue = queue;
    if (name === 'EXEC' || name === 'DISCARD' || name === 'RESET') this.#openQueue = null;
    const isQueued = this.#openQueue !== null;
    const isObserved = !isConnectionCommand(name);
    const text = isObserved ? formatCommand(name, args) : name;
    const statement = { text, isQueued, transaction: queue, connection: this, results: [] };
    if (isQueued && queue.length < maxPendingStatements) queue.push(statement);
    const endsTransaction = !isQueued && queue.length > 0;
    if (endsTransaction) this.#queues.set(statement, queue);
    return isObserved ? statement : null;
  }

  /** Returns whether the server answers this command, which CLIENT REPLY can turn off. */
  #followClientSettings(name: string, args: readonly string[]): boolean {
    const setting = name === 'CLIENT' ? args.slice(0, 2).join(' ').toUpperCase() : '';
    if (setting === 'SETINFO LIB-NAME') this.#link.onClientName(args[2] ?? '');
    const newMode = name === 'RESET' ? 'ON' : /^REPLY (ON|OFF|SKIP)$/.exec(setting)?.[1];
    if (newMode !== undefined) {
      this.#replyMode = newMode;
      return newMode === 'ON';
    }

    const willBeAnswered = this.#replyMode === 'ON';
    // SKIP applies only to the one command that follows it.
    if (this.#replyMode === 'SKIP') this.#replyMode = 'ON';
    return willBeAnswered;
  }

  #expectAnswer(statement: RelayedStatement | null, demoted: DemotedCommand | null): void {
    if (this.#replacements.size > maxPendingChanges) throw malformedMessageError('endless pipeline');
    if (demoted !== null) this.#replacements.set(this.#sent, demoted.changeAnswer);
    // A queued command gets its result from EXEC instead.
    if (statement?.isQueued === false) {
      if (this.#pending.size < maxPendingStatements) this.#pending.set(this.#sent, statement);
      else this.#settle(statement, withoutAnswer('unknown'));
    }
    this.#sent++;
  }

  /** Whether the message is outside the sequence of answers. Also notes whether any subscription remains. */
  #isPushed(head: Buffer, start: string): boolean {
    if (this.#hasUsedSubscriptions && subscriptionChange.test(start)) {
      // The confirmation ends with the number of subscriptions that remain.
      this.#isSubscribed = !head.toString('latin1').endsWith(':0\r\n');
      return true;
    }
    return start.startsWith('>') || (this.#isSubscribed && publishedMessage.test(start));
  }

  /** Takes the beginning of an answer. Returns what the client gets in its place, or null to drop the whole answer. */
  #handleAnswer(head: Buffer): Buffer | null {
    const start = head.toString('latin1', 0, inspectedBytes);
    // Pushed messages answer no command. Nor does a message while no command is waiting, such as the output of MONITOR.
    if (this.#isPushed(head, start) || this.#answered === this.#sent) return this.#isLosingAnswers ? null : head;

    const statement = this.#pending.get(this.#answered);
    const replacement = this.#replacements.get(this.#answered)?.(head.toString('latin1')) ?? null;
    this.#pending.delete(this.#answered);
    this.#replacements.delete(this.#answered);
    this.#answered++;

    // NOSCRIPT means that EVALSHA ran nothing. The client sends the script next, and that answer is the one to lose.
    const hasRun = statement !== undefined && !start.startsWith('-NOSCRIPT');
    const hasData = !emptyAnswer.test(start);
    if (hasRun && this.#link.shouldLoseAnswer(statement, head, hasData)) {
      // The answers to a transaction that was sent at once travel together, and are lost together.
      if (statement.text === 'EXEC') this.#link.discardAnswers();
      // The server runs the rest of a pipeline in any case, so the relay still reads those answers.
      this.#isCutting = true;
      this.#isLosingAnswers = true;
    }

    const answer = replacement === null ? head : Buffer.from(replacement, 'latin1');
    if (statement !== undefined) this.#settle(statement, readResult(statement.text, answer), answer);
    if (this.#isLosingAnswers) return null;
    if (replacement?.includes(readOnlyText)) this.#link.onWriteRefused();
    return answer;
  }
}
