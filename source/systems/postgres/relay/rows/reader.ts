/**
 * Reads the rows that have changed since the previous reading, so that a rehearsal sees what a request did. It needs
 * only an ordinary login. Two connections take turns: one still holds the snapshot of the last reading while the other
 * takes a new one.
 */
import { StackError } from '../../../../base/errors.ts';
import { withRequestTimeout } from '../../../../base/timeout.ts';
import type { MemberAccess } from '../../../../model/access.ts';
import { noEndpointError, toSocketError } from '../../../clients/failures.ts';
import {
  type ListStatements,
  maxChangedRows,
  type RowChange,
  type RowReader,
  type RowReading,
  readingTimeoutMs,
  type UnreadTable,
  type WritingStatement,
} from '../../../contract/relay/rows.ts';
import { classifyPostgresError, openPostgresClient } from '../../client.ts';
import { type Table, TableReach } from './catalog.ts';
import { DatabaseSnapshot, type RowVersion } from './snapshot.ts';

/**
 * A table up to this size is scanned in every reading for its *fingerprint*, a hash that changes with any of its rows.
 * A larger one is scanned only if a statement can reach it.
 */
const smallTableBytes = 128 * 1_024;
const maxTableMegabytes = 128;

/** Returns why the table cannot be read; null if it can. */
function findObstacle({ obstacle, bytes }: Table): string | null {
  if (bytes === null) return 'it was locked';
  return obstacle ?? (bytes > maxTableMegabytes * 2 ** 20 ? `it is larger than ${maxTableMegabytes} MB` : null);
}

const isSmall = (table: Table): boolean => findObstacle(table) === null && (table.bytes ?? 0) <= smallTableBytes;

/** Joins a removed and an added version with the same primary key into one update. Rows without a key stay separate. */
function pairVersions(removed: readonly RowVersion[], added: readonly RowVersion[]): RowChange[] {
  const changes = new Map<unknown, RowChange>();
  const identify = (version: RowVersion) => (version.key === null ? version : `${version.table.name} ${version.key}`);
  for (const version of removed)
    changes.set(identify(version), { table: version.table.name, key: version.key, before: version.row, after: null });
  for (const version of added) {
    const before = changes.get(identify(version))?.before ?? null;
    changes.set(identify(version), { table: version.table.name, key: version.key, before, after: version.row });
  }
  return [...changes.values()];
}

export class PostgresRowReader implements RowReader {
  readonly #name: string;
  /** The oids of the tables that a statement has mentioned, which explains any later rise of their write counters. */
  readonly #mentioned = new Set<number>();
  /** The oids of the tables whose write counters rose although no statement mentioned them, as through dynamic SQL. */
  readonly #changing = new Set<number>();
  #snapshots: readonly [earlier: DatabaseSnapshot, later: DatabaseSnapshot];
  /** The tables, and the small ones' fingerprints, at the previous reading, by oid. Null before the first reading. */
  #tables: ReadonlyMap<number, Table> | null = null;
  #fingerprints: ReadonlyMap<number, string | null> = new Map();
  #reach = new TableReach([]);

  constructor({ member, postgres }: Pick<MemberAccess, 'member' | 'postgres'>) {
    if (!postgres?.endpoint) throw noEndpointError(member.name);
    const { endpoint } = postgres;
    const open = () => new DatabaseSnapshot(openPostgresClient(endpoint, postgres));
    this.#name = member.name;
    this.#snapshots = [open(), open()];
  }

  async read(listStatements: ListStatements): Promise<RowReading> {
    try {
      return await withRequestTimeout(this.#takeReading(listStatements), readingTimeoutMs, this.#name);
    } catch (error) {
      if (error instanceof StackError || error instanceof TypeError) throw error;
      throw classifyPostgresError(error, this.#name) ?? toSocketError(this.#name, error);
    }
  }

  mayChange(statement: WritingStatement, table: string): boolean {
    return this.#reach.mentions(statement, table) || this.#reach.isDynamic(statement);
  }

  hasNoTriggers(statement: WritingStatement): boolean {
    return this.#reach.hasNoTriggers(statement);
  }

  close(): void {
    for (const snapshot of this.#snapshots) snapshot.close();
  }

  async #takeReading(listStatements: ListStatements): Promise<RowReading> {
    const [earlier, later] = this.#snapshots;
    await later.begin();
    const tables = await later.listTables();
    if (tables.length !== this.#tables?.size) this.#reach = new TableReach(await later.listLinks());
    const small = tables.filter(isSmall);
    const fingerprints = await later.readFingerprints(small.filter(({ bytes }) => bytes !== 0));
    for (const { oid, bytes } of small) if (bytes === 0) fingerprints.set(oid, null);

    let reading: RowReading = { changes: [], unread: [] };
    if (this.#tables !== null) {
      reading = await this.#compare(this.#selectTables(tables, fingerprints, await listStatements()));
      await earlier.end();
    }
    this.#snapshots = [later, earlier];
    this.#tables = new Map(tables.map((table) => [table.oid, table]));
    this.#fingerprints = fingerprints;
    return reading;
  }

  /** Divides the tables that may have changed into those that can be read, and the others. */
  #selectTables(
    tables: readonly Table[],
    fingerprints: ReadonlyMap<number, string | null>,
    statements: readonly WritingStatement[],
  ) {
    const readable: Table[] = [];
    const unread: UnreadTable[] = [];
    for (const table of tables) {
      const { oid, name, file } = table;
      // An earlier snapshot sees a rewritten table as empty (PostgreSQL manual, "Caveats" of MVCC).
      const isRewritten = file !== (this.#tables?.get(oid)?.file ?? file);
      const mayHaveChanged = fingerprints.has(oid)
        ? fingerprints.get(oid) !== this.#fingerprints.get(oid)
        : this.#suspectsChange(table, statements);
      if (!mayHaveChanged && !isRewritten) continue;

      const why = isRewritten ? 'it was truncated or rewritten' : findObstacle(table);
      if (why === null) readable.push(table);
      else unread.push({ table: name, why });
    }
    return { readable, unread };
  }

  /** Decides for a table without a fingerprint, and updates `#mentioned` and `#changing`. */
  #suspectsChange({ oid, name, writes }: Table, statements: readonly WritingStatement[]): boolean {
    if (statements.some((statement) => this.#reach.mentions(statement, name))) {
      this.#mentioned.add(oid);
      return true;
    }
    if (!this.#mentioned.has(oid) && writes !== this.#tables?.get(oid)?.writes) this.#changing.add(oid);
    const isDynamic = statements.some((statement) => this.#reach.isDynamic(statement));
    return this.#changing.has(oid) || (isDynamic && this.#mentioned.has(oid));
  }

  async #compare({ readable, unread }: { readable: Table[]; unread: UnreadTable[] }): Promise<RowReading> {
    const [earlier, later] = this.#snapshots;
    // A version that only the earlier snapshot sees was removed, and one that only the later one sees was added.
    const [maybeRemoved, maybeAdded] = await Promise.all([
      earlier.findMaybeRemoved(readable),
      later.findMaybeAdded(readable, earlier),
    ]);
    const [gone, created] = await Promise.all([
      later.selectInvisible(maybeRemoved),
      earlier.selectInvisible(maybeAdded),
    ]);
    const [removed, added] = await Promise.all([earlier.readRows(gone), later.readRows(created)]);

    const changes: RowChange[] = [];
    for (const [table, rows] of Map.groupBy(pairVersions(removed, added), (change) => change.table)) {
      if (rows.length > maxChangedRows) unread.push({ table, why: `more than ${maxChangedRows} rows changed` });
      else changes.push(...rows);
    }
    return { changes, unread };
  }
}
