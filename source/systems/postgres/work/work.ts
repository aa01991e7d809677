/** Reads what PostgreSQL knows about a statement that keeps failing. */
import { StackError } from '../../../base/errors.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { StatementWork, WorkReading } from '../../contract/diagnosis/work.ts';
import { inDatabase } from '../query-once.ts';
import { readPostgresRows } from '../reader.ts';
import { buildSessionSql, buildWorkSql, type Catalog } from './catalog.ts';
import { checkCause } from './cause-state.ts';
import { findCatalogCause } from './causes.ts';

type SessionRow = {
  readonly session: (WorkReading['session'] & { readonly database: string }) | null;
  readonly databases: readonly string[];
};
type WorkRow = Omit<WorkReading<Catalog>, 'session' | 'database'>;

async function queryRow<Row>(access: MemberAccess, sql: string): Promise<Row> {
  const [row] = await readPostgresRows<Row>(access, sql);
  if (row === undefined) throw new StackError('garbage', 'the server returned no row');
  return row;
}

export const statementWork: StatementWork<Catalog> = {
  async read(access, target, pid) {
    const { session, databases } = await queryRow<SessionRow>(
      access,
      buildSessionSql(Number.parseInt(pid ?? '', 10) || 0),
    );
    // `pid` is from the logged error. If its session has ended, `databases` has the candidates, with the most rollbacks
    // first. Take the first that has the table, or else the first of all.
    let likeliest: WorkReading<Catalog> | undefined;
    for (const database of session === null ? databases : [session.database]) {
      const row = await queryRow<WorkRow>(inDatabase(access, database), buildWorkSql(target));
      const reading = { ...row, session, database, isDatabaseGuessed: likeliest !== undefined };
      if (target.table === null || row.catalog.tables.length > 0) return reading;
      likeliest ??= reading;
    }
    if (likeliest === undefined) throw new StackError('rejected', 'the role may connect to no database');
    return likeliest;
  },
  findCause: findCatalogCause,
  checkCause,
};
