/**
 * Reads the rows that a client changes during a live trace. A *reading* has all changes since the previous one. The
 * screen chooses only afterwards which statements form a request (a *run*), so the recent readings are kept, each with
 * the statements that may have caused it.
 */
import { fallbackOnStackError } from '../../base/errors.ts';
import { pause, waitUntil } from '../../base/wait.ts';
import { type RowReader, type RowReading, readingIntervalMs } from '../../systems/contract/relay/rows.ts';
import { allTables, type ObservedRequest, type RequestRows, toTableId } from '../rows/types.ts';
import { isStored } from '../trace/stored.ts';
import type { TracedStatement } from '../trace/types.ts';

/** A statement reaches this process only with the batch after its commit, so a reading waits this long for it. */
const deliveryMs = 150;
const pollMs = 50;
/** With more writes than this in one reading, no request can be told from the others, and reading is not worth its cost. */
const maxWrites = 200;
const maxReadings = 200;
const maxKeptRows = 5_000;
const retryMs = 10_000;
const maxCatchUpMs = 5_000;

/**
 * `reading` is null if it failed, or was skipped. `reach` maps the number of each statement to the tables of the
 * reading that the statement can change.
 */
type KeptReading = { readonly reading: RowReading | null; readonly reach: ReadonlyMap<number, readonly string[]> };

export class LiveRows {
  readonly system: string;
  readonly #findSource: () => Promise<(() => RowReader) | null>;
  readonly #kept: KeptReading[] = [];
  /** The writes whose rows have not been read yet. */
  #waiting: TracedStatement[] = [];
  #reader: RowReader | null = null;
  /** `resting`: reading has failed, or there were too many writes. It is tried again after `retryMs`. */
  #state: 'starting' | 'reading' | 'resting' = 'starting';

  constructor(system: string, findSource: () => Promise<(() => RowReader) | null>) {
    this.system = system;
    this.#findSource = findSource;
  }

  add(statements: readonly TracedStatement[]): void {
    if (this.#waiting.length <= maxWrites) this.#waiting.push(...this.#selectWrites(statements));
  }

  /** Reads after each write, until the signal aborts. */
  async follow(signal: AbortSignal): Promise<void> {
    signal.addEventListener('abort', () => this.#reader?.close());
    while (!signal.aborted) {
      const wasBusy = this.#waiting.splice(0).length > maxWrites;
      if (!wasBusy) await this.#readUntilBusy(signal).catch(fallbackOnStackError(undefined));
      this.#reader?.close();
      this.#keep(null, this.#waiting);
      this.#state = 'resting';
      await pause(retryMs, signal);
    }
  }

  /** Waits for the readings that are due, so that the next request gets one of its own. */
  async catchUp(signal: AbortSignal): Promise<void> {
    const last = this.#waiting.at(-1);
    const isDone = (): boolean =>
      this.#state === 'resting' ||
      (this.#state === 'reading' && !this.#waiting.some((statement) => statement === last));
    await waitUntil(isDone, { intervalMs: pollMs, timeoutMs: maxCatchUpMs, signal });
  }

  /** Adds what the run has changed to `rows`. Returns the tables that its statements reach, by their numbers. */
  collect(run: readonly TracedStatement[], rows: RequestRows): ReadonlyMap<number, readonly string[]> {
    const writes = this.#selectWrites(run);
    const place = { server: writes[0]?.server ?? 0, system: this.system };
    const numbers = new Set(writes.map(({ number }) => number));
    const markUnread = (table: string) => rows.unread.push({ ...place, table, why: 'it was not read' });
    const reached = new Map<number, readonly string[]>();
    for (const { reading, reach } of this.#kept) {
      const own = [...reach].filter(([number]) => numbers.has(number));
      if (own.length === 0) continue;
      if (reading === null) markUnread(allTables);
      for (const [number, tables] of own)
        reached.set(number, [...(reached.get(number) ?? []), ...tables.map((table) => toTableId({ ...place, table }))]);

      const ownTables = new Set(own.flatMap(([, tables]) => tables));
      // If another statement can reach a table too, its changes cannot be attributed, so it counts as unread.
      const shared = [...reach].filter(([number]) => !numbers.has(number)).flatMap(([, tables]) => tables);
      for (const table of [...shared, ...(reading?.unread ?? []).map((unread) => unread.table)]) markUnread(table);
      const changes = reading?.changes.filter(({ table }) => ownTables.has(table)) ?? [];
      rows.changes.push(...changes.map((change) => ({ ...change, ...place })));
    }
    // A statement that arrived late has missed the reading with its rows.
    if (writes.some(({ number }) => !reached.get(number)?.length)) markUnread(allTables);
    return reached;
  }

  #selectWrites(statements: readonly TracedStatement[]): TracedStatement[] {
    return statements.filter(({ system, changes }) => system === this.system && changes.some(isStored));
  }

  async #readUntilBusy(signal: AbortSignal): Promise<void> {
    const open = await this.#findSource();
    if (open === null || signal.aborted) return;
    this.#reader = open();
    // The first reading only marks the start, so the rows of the writes before it stay unknown.
    await this.#reader.read(async () => []);
    this.#keep(null, this.#waiting.splice(0));
    this.#state = 'reading';

    for (;;) {
      await waitUntil(() => this.#waiting.length > 0, { intervalMs: pollMs, timeoutMs: readingIntervalMs, signal });
      if (signal.aborted || this.#waiting.length > maxWrites) return;
      const earlier = this.#waiting.length;
      const listWrites = () => pause(deliveryMs, signal).then(() => this.#waiting);
      this.#keep(await this.#reader.read(listWrites), this.#waiting);
      // The statements that arrived during the reading stay, because their rows may show only in the next one.
      this.#waiting = this.#waiting.slice(earlier);
    }
  }

  #keep(reading: RowReading | null, statements: readonly TracedStatement[]): void {
    if (statements.length === 0) return;
    const tables = [...new Set([...(reading?.changes ?? []), ...(reading?.unread ?? [])].map(({ table }) => table))];
    const listReached = (statement: TracedStatement) =>
      tables.filter((table) => this.#reader?.mayChange(statement, table));
    this.#kept.push({
      reading,
      reach: new Map(statements.map((statement) => [statement.number, listReached(statement)])),
    });

    const countRows = (): number => this.#kept.reduce((sum, kept) => sum + (kept.reading?.changes.length ?? 0), 0);
    while (this.#kept.length > maxReadings || countRows() > maxKeptRows) this.#kept.shift();
  }
}

/** Returns a run's statements together with the rows that they have changed in all systems. */
export function addRows(systems: readonly LiveRows[], run: readonly TracedStatement[]): ObservedRequest {
  const rows: RequestRows = { changes: [], unread: [] };
  const reached = new Map(systems.flatMap((system) => [...system.collect(run, rows)]));
  return {
    rows,
    statements: run.map((statement) => ({ ...statement, tables: [...new Set(reached.get(statement.number))] })),
  };
}
