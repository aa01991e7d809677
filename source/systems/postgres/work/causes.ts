/**
 * Finds in the catalog why a statement fails. The suggested fixes never change a row or remove a constraint.
 *
 * The field `sql` of a table, column, index or trigger is its name, quoted for use in a statement. A cause has
 * `isProof` if no application could expect the error, which then counts as a failure whatever the counters say.
 */

import { formatList } from '../../../base/format.ts';
import { quoteLiteral } from '../../../base/quoting.ts';
import { isLeftToDefault, listTokens } from '../../advice/client-errors/statement-target.ts';
import { quoteIdentifier } from '../../clients/sql-identifier.ts';
import type { CatalogCause, FailedStatement, WorkReading } from '../../contract/diagnosis/work.ts';
import type { Catalog, TableFacts } from './catalog.ts';

/** `role` is null if the session has ended. */
type Failure = FailedStatement & { readonly database: string; readonly role: string | null };
/** Returns the cause if the error and the table's definition fit this rule. */
type Rule = (failure: Failure, table: TableFacts) => CatalogCause | undefined;

const adviseToRun = ({ database }: Failure, sql: string): string => `In database ${database}, run: ${sql};`;

/** Whether the statement gives the column no value of its own. */
const usesDefault = ({ statement }: Failure, { columns }: TableFacts, column: string): boolean =>
  isLeftToDefault(
    statement ?? '',
    column,
    columns.map(({ name }) => name),
  );

const findLaggingSequence: Rule = (failure, table) => {
  const index = table.uniqueIndexes.find(({ name }) => failure.text.endsWith(`"${name}"`));
  const column = table.columns.find(({ name }) => index?.columns.length === 1 && name === index.columns[0]);
  if (column?.sequence == null) return undefined;

  // A sequence must never go back, because ids beyond the table's may be in use elsewhere.
  const sequence = quoteLiteral(column.sequence);
  const sql = `SELECT setval(${sequence}, greatest(max(${column.sql}), nextval(${sequence}))) FROM ${table.sql}`;
  const isProof = usesDefault(failure, table, column.name);
  const text = `the sequence ${column.sequence} ${isProof ? 'is' : 'may be'} behind the values of ${table.name}.${column.name}`;
  return { text, fix: adviseToRun(failure, sql), isProof };
};

/** An error names a sequence without its schema, whereas the catalog's `sql` has the schema, and quotes where needed. */
function hasName(sql: string, name: string): boolean {
  const lastPart = listTokens(sql).at(-1)?.text;
  return lastPart === name || lastPart === `"${name}"`;
}

const findExhaustedSequence: Rule = (failure, table) => {
  const sequenceName = /reached maximum value of sequence "([^"]+)"/.exec(failure.text)?.[1];
  const isOverflow = ({ type, name }: TableFacts['columns'][number]): boolean =>
    failure.text === `${type} out of range` && usesDefault(failure, table, name);
  // The error either names the sequence, or only says that a value is too large for its type.
  const column = table.columns.find((candidate) => {
    if (candidate.sequence === null) return false;
    return sequenceName ? hasName(candidate.sequence, sequenceName) : isOverflow(candidate);
  });
  if (column === undefined) return undefined;

  const raise = `ALTER SEQUENCE ${column.sequence} AS bigint NO MAXVALUE`;
  const widen = `ALTER TABLE ${table.sql} ALTER ${column.sql} TYPE bigint; ${raise}`;
  return {
    text: `the sequence of ${table.name}.${column.name} (${column.type}) ${sequenceName ? 'is' : 'may be'} used up`,
    fix:
      column.type === 'bigint'
        ? adviseToRun(failure, raise)
        : `This rewrites and locks the table. ${adviseToRun(failure, widen)}`,
    isProof: sequenceName !== undefined,
  };
};

const findMissingPartition: Rule = (failure, { name, schema, sql, partitioning }) => {
  if (partitioning === null || !failure.text.startsWith(`no partition of relation "${name}"`)) return undefined;

  const text = `${name} has no partition for the new rows`;
  // A table that is partitioned by hash (`h`) cannot have a default partition.
  if (partitioning === 'h') return { text, fix: `Create a partition of ${sql} for each remainder that has none.` };
  const create = `CREATE TABLE ${quoteIdentifier(schema)}.${quoteIdentifier(`${name}_default`)} PARTITION OF ${sql} DEFAULT`;
  return { text, fix: `Create that partition, or a default one. ${adviseToRun(failure, create)}` };
};

const findRequiredColumn: Rule = (failure, table) => {
  const column = table.columns.find(({ name }) => failure.text.startsWith(`null value in column "${name}"`));
  if (column === undefined || !usesDefault(failure, table, column.name)) return undefined;

  const alter = `ALTER TABLE ${table.sql} ALTER ${column.sql}`;
  const isKey = table.uniqueIndexes.some(({ columns }) => columns.includes(column.name));
  return {
    text: `${table.name}.${column.name} is NOT NULL and has no default, and the statement leaves it out`,
    fix: isKey
      ? `Give it a sequence or another default: ${alter} SET DEFAULT …`
      : `Make the client send ${column.name}. If one value is right for all new rows, make it the default: ${alter} SET DEFAULT …`,
  };
};

const findShortColumn: Rule = (failure, table) => {
  // The error names only the type, so the cause is certain only if exactly one column fits.
  const [column, other] = table.columns.filter(
    ({ name, type }) => failure.text === `value too long for type ${type}` && !usesDefault(failure, table, name),
  );
  if (column === undefined || other !== undefined) return undefined;
  const fix = `Send shorter values, or raise the limit. ${adviseToRun(failure, `ALTER TABLE ${table.sql} ALTER ${column.sql} TYPE varchar(LENGTH)`)}`;
  return { text: `${table.name}.${column.name} is ${column.type}`, fix };
};

const findMissingUniqueIndex: Rule = (failure, table) => {
  if (!failure.text.includes('matching the ON CONFLICT')) return undefined;
  const columns = /on conflict ?\(([\w", ]+)\)/i.exec(failure.statement ?? '')?.[1];
  if (columns === undefined) return undefined;

  const invalid = table.uniqueIndexes.find(
    (index) => !index.isValid && index.columns.every((name) => columns.includes(name)),
  );
  const sql = invalid ? `REINDEX INDEX ${invalid.sql}` : `CREATE UNIQUE INDEX ON ${table.sql} (${columns})`;
  const text = invalid ? `the index ${invalid.name} is invalid` : `${table.name} has no unique index on (${columns})`;
  return { text, fix: adviseToRun(failure, sql), isProof: true };
};

const findMissingReplicaIdentity: Rule = (failure, { name, sql }) => {
  if (!failure.text.includes(`"${name}" because it does not have a replica identity`)) return undefined;
  const fix = `Give it a primary key, or publish whole rows. ${adviseToRun(failure, `ALTER TABLE ${sql} REPLICA IDENTITY FULL`)}`;
  return { text: `${name} is published, and has no replica identity`, fix, isProof: true };
};

/** Only the application's authors know which rows a role may write, so the fix has no ready statement. */
const findRejectingPolicy: Rule = ({ text, role }, { name, sql, policies }) => {
  if (!text.includes('violates row-level security')) return undefined;
  if (policies.length === 0)
    return {
      text: `${name} has row-level security, but no policy`,
      fix: `Allow the client's rows: CREATE POLICY NAME ON ${sql} TO ${role === null ? 'ROLE' : quoteIdentifier(role)} USING (CONDITION)`,
      isProof: true,
    };
  return {
    text: `no policy of ${name} (${formatList(policies)}) allows the row`,
    fix: `Compare the client's role and settings with pg_policies, and correct them.`,
  };
};

const findFailingTrigger: Rule = ({ context = '' }, { name, triggers }) => {
  const trigger = triggers.find((candidate) =>
    [' ', '.'].some((before) => context.includes(`${before}${candidate.function}()`)),
  );
  if (trigger === undefined) return undefined;
  return {
    text: `the error comes from the trigger ${trigger.sql} on ${name}`,
    fix: `Correct the client's statement or the trigger's function. To read that in psql, run: \\sf ${trigger.function}`,
  };
};

/** Finds a table that the statement misses because its name differs in case, or because it is in another schema. */
const findHiddenTable: Rule = (failure, { name, schema, sql }) => {
  const wanted = /^relation "([^".]+)" does not exist/.exec(failure.text)?.[1];
  if (wanted?.toLowerCase() !== name.toLowerCase()) return undefined;
  if (wanted !== name)
    return { text: `the table's name differs in case: ${sql}`, fix: `Write it as ${sql} in the statement.` };
  if (schema === 'public') return undefined;
  return {
    text: `${name} is in the schema ${schema} of database ${failure.database}`,
    fix: `Give ${failure.role === null ? "the client's role" : quoteIdentifier(failure.role)} USAGE on ${quoteIdentifier(schema)}, add that schema to its search_path with ALTER ROLE, and restart the client.`,
  };
};

const tableRules: readonly Rule[] = [
  findLaggingSequence,
  findExhaustedSequence,
  findMissingPartition,
  findRequiredColumn,
  findShortColumn,
  findMissingUniqueIndex,
  findMissingReplicaIdentity,
  findRejectingPolicy,
  findHiddenTable,
  findFailingTrigger,
];

/** Finds where the timeout in an error is set. `due to lock timeout` names the setting lock_timeout, for example. */
function findTimeout({ text }: FailedStatement, { catalog, session }: WorkReading<Catalog>): CatalogCause | undefined {
  const words = /due to ([\w-]+) timeout/.exec(text)?.[1]?.replace('in-transaction', 'in-transaction-session');
  if (words === undefined) return undefined;

  const name = `${words.replaceAll('-', '_')}_timeout`;
  // `setting` is `name=value`. A timeout without a role applies to all, and `session` is null if the client's has ended.
  const timeout = catalog.timeouts.find(
    ({ setting, role }) =>
      setting.startsWith(`${name}=`) && (role === null || session === null || role === session.role),
  );
  if (timeout === undefined) return undefined;

  const { setting, scope } = timeout;
  const value = setting.slice(name.length + 1).replace(/\d$/, '$&ms'); // a bare number is in ms
  const isSystem = scope === 'SYSTEM';
  return {
    text: `${name} is ${value} for ${isSystem ? 'the whole server' : scope}`,
    fix: isSystem
      ? `Raise ${name} in the server's configuration, and reload it; pg_settings shows where it is set.`
      : `Raise it with \`ALTER ${scope} SET ${name} = '…'\`; then restart the client.`,
  };
}

export function findCatalogCause(failure: FailedStatement, reading: WorkReading<Catalog>): CatalogCause | undefined {
  const [table, namesake] = reading.catalog.tables;
  const located = { ...failure, database: reading.database, role: reading.session?.role ?? null };
  // With a table of that name in several schemas, a fix could change the wrong one.
  const causes = table && !namesake ? tableRules.map((rule) => rule(located, table)) : [];
  return findTimeout(failure, reading) ?? causes.find((cause) => cause !== undefined);
}
