/**
 * Runs a drill's ledgers in a worker thread. During a failover, the screen's own thread is busy with polls, verdicts and
 * frames. The end of an outage takes up to four turns of its event loop to notice, which would all count as downtime.
 */
import { MessageChannel, Worker } from 'node:worker_threads';
import { ignoreError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { linkThread } from '../../base/threads.ts';
import { isTunnel } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Ledger, LedgerOptions, WriteAttempt, WriteCounts } from '../../model/drills/ledger.ts';
import { type LedgerOpener, localLedgerOpener } from '../ledgers.ts';
import type { LedgerAnswer, LedgerCall, LedgerRequest, LedgerTraits, LedgerUpdate, WorkerMethod } from './messages.ts';

export type LedgerThread = LedgerOpener & { close(): Promise<void> };

/** The main thread carries a tunnel's traffic, and only it can ask the user whether to trust a certificate. */
const needsMainThread = (access: readonly MemberAccess[]): boolean =>
  access
    .map((item) => (item.postgres ?? item).endpoint)
    .some((endpoint) => endpoint !== null && (isTunnel(endpoint.via) || endpoint.needsTrust));

/** Leaves out what a caller has added, which may not be plain data. */
const toPlainOptions = ({ access, run, perSecond, timeoutMs, maxAttempts }: LedgerOptions): LedgerOptions => ({
  access,
  run,
  perSecond,
  timeoutMs,
  maxAttempts,
});

/** The worker starts with its first ledger. */
export function createLedgerThread(): LedgerThread {
  let worker: LedgerWorker | undefined;
  function open(method: keyof LedgerOpener, ...args: readonly unknown[]): Promise<Ledger> {
    worker ??= new LedgerWorker();
    return worker.open(method, args);
  }

  return {
    openLedger: (system, options) =>
      needsMainThread(options.access.filter(({ member }) => member.system === system))
        ? localLedgerOpener.openLedger(system, options)
        : open('openLedger', system, toPlainOptions(options)),
    openIndirectLedger: (system, backend, options, direct) =>
      needsMainThread([...options.access, ...direct])
        ? localLedgerOpener.openIndirectLedger(system, backend, options, direct)
        : open('openIndirectLedger', system, backend, toPlainOptions(options), direct),
    close: async () => worker?.close(),
  };
}

/** The main thread's copy of a ledger's attempts. */
type LedgerCopy = {
  readonly attempts: WriteAttempt[];
  readonly listeners: ((attempt: WriteAttempt) => void)[];
  counts: WriteCounts;
};

class LedgerWorker {
  readonly #worker: Worker;
  readonly #copies: LedgerCopy[] = [];
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #nextId = 0;
  /** Why the worker has ended; null while it runs. */
  #failure: StackError | null = null;

  constructor() {
    const { port1, port2 } = new MessageChannel();
    linkThread(port1);
    // The worker file is next to this module, both in the bundle and in the source tree.
    const name = import.meta.url.endsWith('.ts') ? './ledger-worker.ts' : './ledger-worker.js';
    // The worker must not write to the terminal.
    const options = { name: 'ledgers', stdout: true, stderr: true, execArgv: [] };
    this.#worker = new Worker(new URL(name, import.meta.url), { ...options, workerData: port2, transferList: [port2] })
      .on('message', (message: LedgerAnswer | LedgerUpdate) =>
        'id' in message ? this.#settle(message) : this.#update(message),
      )
      .on('error', (cause) => this.#fail(cause))
      .on('exit', () => this.#fail(undefined));
  }

  async open(opener: keyof LedgerOpener, openerArgs: readonly unknown[]): Promise<Ledger> {
    const counts = { attempted: 0, acked: 0, failed: 0, indeterminate: 0 };
    const copy: LedgerCopy = { attempts: [], listeners: [], counts };
    const ledger = this.#copies.push(copy) - 1;
    const call = <Result>(method: WorkerMethod, ...args: readonly unknown[]) =>
      this.#call<Result>({ ledger, method, args });
    // If the worker has ended, `stop` reports that, which ends the drill.
    const send = (method: WorkerMethod, ...args: readonly unknown[]): void =>
      void call(method, ...args).catch(ignoreError('reach the test writes'));

    return {
      ...(await this.#call<LedgerTraits>({ ledger, method: opener, args: openerArgs })),
      attempts: () => copy.attempts,
      counts: () => copy.counts,
      onEnd: (listener) => void copy.listeners.push(listener),
      open: () => call('open'),
      start: () => send('start'),
      forceWrites: (member) => send('forceWrites', member),
      relocate: (access) => send('relocate', access),
      stop: () => call('stop'),
      read: (member) => call('read', member),
      explainMissing: (member, ids) => call('explainMissing', member, ids),
      durability: () => call('durability'),
      clean: () => call('clean'),
      close: () => send('close'),
    };
  }

  /** Lets the ledgers end their sessions first, or the servers would log them as broken. */
  async close(): Promise<void> {
    await Promise.allSettled(this.#copies.map((_, ledger) => this.#call({ ledger, method: 'close', args: [] })));
    await this.#worker.terminate();
  }

  async #call<Result>(call: LedgerCall): Promise<Result> {
    if (this.#failure !== null) throw this.#failure;
    const id = this.#nextId++;
    const answer = Promise.withResolvers<unknown>();
    this.#worker.postMessage({ ...call, id } satisfies LedgerRequest);
    this.#pending.set(id, answer);
    return (await answer.promise) as Result;
  }

  #settle({ id, value, problem }: LedgerAnswer): void {
    const answer = this.#pending.get(id);
    this.#pending.delete(id);
    if (problem === undefined) answer?.resolve(value);
    else
      answer?.reject(
        new StackError(problem.code ?? problem.kind, problem.message, { cause: problem.cause ?? undefined }),
      );
  }

  #update({ ledger, from, attempts, counts, endedIndex }: LedgerUpdate): void {
    const copy = this.#copies[ledger];
    if (copy === undefined) return;
    for (const [offset, attempt] of attempts.entries()) copy.attempts[from + offset] = attempt;
    copy.counts = counts;
    const ended = endedIndex === null ? undefined : copy.attempts[endedIndex];
    if (ended !== undefined) for (const listener of copy.listeners) listener(ended);
  }

  #fail(cause: unknown): void {
    this.#failure ??= new StackError('internal', 'the thread of the test writes has ended; run the drill again', {
      cause,
    });
    for (const { reject } of this.#pending.values()) reject(this.#failure);
    this.#pending.clear();
  }
}
