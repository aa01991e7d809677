/** The test writes of a rehearsal: their traces, and what the application's read has said about each. */

import { redactedAppName } from '../application/app.ts';
import { type AppLedger, createAppLedger } from '../application/app-ledger.ts';
import type { FailedRead, ReadAnswer, Reading } from '../application/read.ts';
import { type AppReader, defaultReadWaits, proveRead, readAllIds, readId } from '../application/read-back.ts';
import { type AppRead, fillRequest, hasIdPlaceholder, type WritingApp } from '../base/app.ts';
import { repeatUntil } from '../base/wait.ts';
import type { TrialReadBack } from '../model/drills/rehearsal.ts';
import type { DrillReason } from '../model/drills/report.ts';
import type { AppClient } from './app-client.ts';
import { RequestLog, type TracedRequest } from './request-log.ts';
import type { RowSource } from './rows/watch.ts';

const firstReadIntervalMs = 20;
const maxReadIntervalMs = 400;

export class TestWrites {
  readonly app: WritingApp;
  readonly ledger: AppLedger;
  readonly log: RequestLog;
  /** The write contains `{id}`. */
  readonly hasId: boolean;
  /** There is a read with `{id}`. A read without one is a counter, which verifier.ts follows instead. */
  readonly hasRead: boolean;
  /** How long a write may take to become readable. */
  readonly withinMs: number;
  /** The read has shown that it counts the copies of an id, so it can reveal a duplicate. */
  countsCopies = false;
  readonly #client: AppClient;
  readonly #signal: AbortSignal;
  /** The highest count that any read has found for each id. Ids that were never found are absent. */
  readonly #mostCopies = new Map<string, number>();
  /** The result of each id's latest read. An id whose read failed is absent. */
  readonly #copies = new Map<string, number>();
  /** What the read answers for an id that was never written; null until `proveRead`. */
  #absent: ReadAnswer | null = null;

  constructor(
    app: WritingApp,
    client: AppClient,
    limitMs: number,
    signal: AbortSignal,
    rowSources: readonly RowSource[] = [],
  ) {
    this.app = app;
    // The ledger gets no read, because it would send one while the statements of the write are being traced.
    this.ledger = createAppLedger({ write: app.write }, limitMs, (request) => client.send(request));
    this.log = new RequestLog(this.ledger.idPrefix, rowSources);
    this.hasId = hasIdPlaceholder(app.write);
    this.hasRead = app.read !== undefined && hasIdPlaceholder(app.read.request);
    this.withinMs = app.read?.withinMs ?? 0;
    this.#client = client;
    this.#signal = signal;
  }

  /**
   * Starts a write, and returns without waiting for its answer. `cutAt` is the trigger (see points.ts) at which to cut
   * its connection. The application gets the write only after the caller's next `await`, so a race can still set
   * `request.hold`, which holds it back at a statement. `failure` resolves with null for an acknowledgement.
   */
  async start(cutAt: string | null = null) {
    await this.log.separateRows();
    const answering = this.ledger.write();
    const request = this.log.begin(this.ledger.log.attempts.at(-1)?.id ?? '', cutAt);
    const failure = answering.then((reason) => {
      request.respondedAt = performance.now();
      request.isAcknowledged = reason === null;
      return reason;
    });
    return { request, failure };
  }

  /** Sends the request in progress a second time. Resolves with null for an acknowledgement. */
  async sendTwin(request: TracedRequest): Promise<DrillReason | null> {
    const failure = await this.#client.check(fillRequest(this.app.write, request.id));
    request.twin = { isAcknowledged: failure === null };
    return failure;
  }

  describeLastAnswer(): string {
    return this.#client.describeLastAnswer();
  }

  /**
   * Checks that the read can tell a stored id from a missing one. Until then, no id is read back. Call it after an
   * acknowledged write. @throws StackError `precondition`
   */
  async proveRead(): Promise<void> {
    const { read } = this.app;
    if (read === undefined || !this.hasRead) return;
    const name = `${redactedAppName(this.app)} (answered with ${this.describeLastAnswer()})`;
    this.#absent = await this.log.check(() => proveRead(this.#createReader(read), name));
  }

  /** Reads the id back. Returns how often it is stored, or null if the read failed. */
  async countCopies(id: string): Promise<number | null> {
    this.#signal.throwIfAborted();
    const reader = this.#findProvenReader();
    if (reader !== null) this.#record(id, await this.log.check(() => readId(reader, id)));
    return this.#copies.get(id) ?? null;
  }

  async waitUntilStored(id: string, waitMs: number, isHopeless = (): boolean => false): Promise<boolean> {
    const intervalMs = (pauses: number): number => Math.min(firstReadIntervalMs * 1.5 ** pauses, maxReadIntervalMs);
    const isStored = async (): Promise<boolean> => Boolean(await this.countCopies(id));
    const wait = { intervalMs, timeoutMs: waitMs, signal: this.#signal };
    if (await repeatUntil(isStored, (isFound) => isFound || isHopeless(), wait)) return true;
    this.#signal.throwIfAborted();
    return false;
  }

  /** Reads these ids back, and stops at the first read that fails. */
  async readBack(ids: readonly string[]): Promise<void> {
    for (const id of ids) if ((await this.countCopies(id)) === null) return;
  }

  /**
   * Reads all ids back, as a drill does at its end. The results replace all earlier ones, so if this read fails, every
   * id counts as unread.
   */
  async readAllBack(): Promise<void> {
    const reader = this.#findProvenReader();
    if (reader === null) return;
    const waits = { ...reader.waits, catchUpMs: [reader.waits.missingMs] };
    const readings = await this.log.check(() => readAllIds({ ...reader, waits }));
    this.forgetReadings();
    if ('why' in readings) return;
    for (const [id, reading] of readings) this.#record(id, reading);
  }

  /** Forgets the latest result of each id's read. Duplicates remain known. */
  forgetReadings(): void {
    this.#copies.clear();
  }

  tally(requests: readonly TracedRequest[]): TrialReadBack {
    if (!this.hasRead) return { lostIds: [], duplicatedIds: [], unread: 0 };
    // If even the first stored write is gone, the application removes data on purpose, at its start or by expiry. An id
    // that was once readable then does not count as lost.
    const [firstStoredId = ''] = this.#mostCopies.keys();
    const removesData = this.#copies.get(firstStoredId) === 0;
    const isLost = (id: string): boolean => this.#copies.get(id) === 0 && !(removesData && this.#mostCopies.has(id));
    return {
      lostIds: listIds(requests.filter(({ isAcknowledged }) => isAcknowledged)).filter(isLost),
      duplicatedIds: listIds(requests).filter((id) => (this.#mostCopies.get(id) ?? 0) > 1),
      unread: requests.filter(({ id }) => !this.#copies.has(id)).length,
    };
  }

  #record(id: string, reading: Reading | FailedRead): void {
    this.#copies.delete(id);
    if ('why' in reading) return;
    this.countsCopies ||= reading.isCounted;
    this.#copies.set(id, reading.copies);
    if (reading.copies > (this.#mostCopies.get(id) ?? 0)) this.#mostCopies.set(id, reading.copies);
  }

  #createReader(read: AppRead): AppReader {
    const request = this.#client.fill(read.request);
    return { read: { ...read, request }, ledger: this.ledger, waits: defaultReadWaits, signal: this.#signal };
  }

  #findProvenReader() {
    const { read } = this.app;
    return read === undefined || this.#absent === null ? null : { ...this.#createReader(read), absent: this.#absent };
  }
}

export const listIds = (requests: readonly TracedRequest[]): string[] => requests.map(({ id }) => id);
