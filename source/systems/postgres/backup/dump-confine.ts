/**
 * Keeps a dump's statements inside the database that they are loaded into. This covers pg_dump's options and ordinary edits.
 * It is no defence against a hostile file, whose functions run as a superuser.
 */
import { invalidDumpError } from './dump-lines.ts';
import { parseDatabaseStatement, qualifiedName } from './dump-statements.ts';
import { findServerWideCommand, reachesOtherDatabase } from './server-wide.ts';
import { StatementReader } from './statement-reader.ts';

export const keepOnlyNewlines = (text: string): string => text.replace(/[^\n]+/g, '');

/** Matches the statements that pg_dump --clean writes before the first object (pg_backup_archiver.c, RestoreArchive). */
const cleaningStatement =
  /^(DROP |ALTER .* DROP |CREATE OR REPLACE VIEW |SELECT pg_catalog\.lo_unlink\(|UPDATE pg_catalog\.pg_database )/;
const firstObject = /^(-- (Data for )?Name: |CREATE |COPY )/;

const foreignTable = new RegExp(`^CREATE FOREIGN TABLE (${qualifiedName})`);
const filledTable = new RegExp(`^(?:COPY|INSERT INTO) (${qualifiedName})`);

/** Checks a dump line by line. Its methods throw StackError `garbage` for SQL that would act outside its database. */
export class DumpConfiner {
  readonly #statements = new StatementReader();
  readonly #foreignTables = new Set<string | undefined>();
  /** No object has been defined yet, so a DROP can only come from --clean. */
  #isBeforeObjects = true;
  /** A statement from --clean has begun, and its semicolon has not arrived yet. */
  #isOmitting = false;
  /** Whether the current statement names its database at the start of a line. Only there can the restore rewrite the name. */
  #hasRewritableName = false;

  /** Returns the line, or a blank one if it comes from --clean. A statement is checked once its last line has arrived. */
  push(text: string): string {
    const isBetweenStatements = !this.#statements.isInStatement();
    if (this.#isOmitting || (isBetweenStatements && this.#isBeforeObjects && cleaningStatement.test(text))) {
      this.#isOmitting = !text.includes(';');
      return keepOnlyNewlines(text);
    }
    this.#isBeforeObjects &&= !firstObject.test(text);

    if (isBetweenStatements) this.#hasRewritableName = parseDatabaseStatement(text) !== null;
    for (const statement of this.#statements.push(text)) this.#check(statement);
    this.#checkForeignTables(text);
    return text;
  }

  end(): void {
    for (const statement of this.#statements.end()) this.#check(statement);
  }

  #check(statement: string): void {
    const databaseStatement = this.#hasRewritableName ? parseDatabaseStatement(statement) : null;
    this.#hasRewritableName = false;
    // A statement about the database itself is allowed, because the restore points it at the temporary copy.
    if (databaseStatement !== null && !reachesOtherDatabase(databaseStatement.after)) return;

    const command = findServerWideCommand(statement);
    if (command !== null)
      throw invalidDumpError(`has "${command}", which acts outside its database; remove that statement`);
  }

  /** Refuses rows for a foreign table, because loading them would write to another server. */
  #checkForeignTables(text: string): void {
    if (text.startsWith('\\connect ')) this.#foreignTables.clear();
    const created = foreignTable.exec(text)?.[1];
    if (created !== undefined) this.#foreignTables.add(created);
    if (this.#foreignTables.has(filledTable.exec(text)?.[1]))
      throw invalidDumpError('would write through a foreign table; create it again without --include-foreign-data');
  }
}
