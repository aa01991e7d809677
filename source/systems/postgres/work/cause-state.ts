/**
 * Checks in the catalog whether the cause of a failed statement is still `in-place`, so that it would fail again, or is
 * `gone`.
 */
import { findFaultyTable, findStatementTarget, hasOneTable } from '../../advice/client-errors/statement-target.ts';
import type { CauseState, FailedStatement, WorkReading } from '../../contract/diagnosis/work.ts';
import type { Catalog, TableFacts } from './catalog.ts';
import { findCatalogCause } from './causes.ts';

type Reading = WorkReading<Catalog>;

const toState = (isInPlace: boolean): CauseState => (isInPlace ? 'in-place' : 'gone');

/** Can check four causes: a missing table, column or privilege, and a sequence whose last value is the duplicate key. */
export function checkCause(failure: FailedStatement, reading: Reading): CauseState {
  // The catalog lists the tables of every schema that have the name which the statement uses, so there may be several.
  const [table, otherCandidate] = reading.catalog.tables;
  const missingTable = /^relation "(?:[^".]+\.)?([^".]+)" does not exist/.exec(failure.text)?.[1];
  if (missingTable !== undefined) return checkTable(missingTable, failure, reading);
  // An error with a `context` may come from a function, which can run with its owner's privileges and on any table.
  if (table === undefined || otherCandidate !== undefined || failure.context) return 'unknown';

  if (failure.duplicateKey !== undefined) return checkSequence(failure, reading);
  return failure.text === `permission denied for table ${table.name}`
    ? checkPrivilege(reading)
    : checkColumn(failure, table);
}

function checkTable(name: string, failure: FailedStatement, reading: Reading): CauseState {
  const { hasRelation } = reading.catalog;
  if (hasRelation === undefined || name !== findStatementTarget(failure).table) return 'unknown';
  // The client may be connected to another database, or lack the table's schema in its search path.
  const mayBeHidden = reading.isDatabaseGuessed === true || findCatalogCause(failure, reading) !== undefined;
  return hasRelation && mayBeHidden ? 'unknown' : toState(!hasRelation);
}

/**
 * The cause is in place while the duplicate key is a sequence's last value. That is checked only if the statement took
 * its key from the sequence (`isProof`), and did not supply one itself.
 */
function checkSequence(failure: FailedStatement, reading: Reading): CauseState {
  const { sequenceValues = [] } = reading.catalog;
  const isKnown = sequenceValues.length > 0 && !sequenceValues.includes(null);
  if (!isKnown || findCatalogCause(failure, reading)?.isProof !== true) return 'unknown';
  return toState(sequenceValues.includes(failure.duplicateKey ?? null));
}

/** Another client may lack the privilege on purpose, so only the session that had the error decides. */
function checkPrivilege({ session, deniedAddresses }: Reading): CauseState {
  if (session?.address == null || deniedAddresses === undefined) return 'unknown';
  return toState(deniedAddresses.includes(session.address));
}

function checkColumn({ text, statement }: FailedStatement, table: TableFacts): CauseState {
  const match = /^column (?:(\w+)\.)?"?(\w+)"?(?: of relation "(\w+)")? does not exist/.exec(text);
  if (match === null) return 'unknown';

  const [, qualifier, column, relation] = match;
  const isOfTable =
    (relation ?? findFaultyTable({ text, statement }) ?? qualifier) === table.name || hasOneTable(statement ?? '');
  return isOfTable ? toState(!table.columns.some(({ name }) => name === column)) : 'unknown';
}
