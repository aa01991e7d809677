/**
 * Keeps a dump's statements inside the database that they are loaded into. This covers pg_dump's options and ordinary edits.
 * It is no defence against a hostile file, whose functions run as a superuser.
 */
import { sanitizeLine } from '../../../base/format.ts';
import { invalidDumpError } from './dump-lines.ts';
import { parseDatabaseStatement, qualifiedName } from './dump-statements.ts';

export const keepOnlyNewlines = (text: string): string => text.replace(/[^\n]+/g, '');

/** What --clean writes before the first object (pg_backup_archiver.c, RestoreArchive). A new database needs none of it. */
const cleaningStatement =
  /^(DROP |ALTER .* DROP |CREATE OR REPLACE VIEW |SELECT pg_catalog\.lo_unlink\(|UPDATE pg_catalog\.pg_database )/;
const firstObject = /^(-- (Data for )?Name: |CREATE |COPY )/;

const serverWideStatement =
  /(?:^|;|\*\/)\s*((?:create|alter|drop)\s+(?:database|role|user(?!\s+mapping)|group|tablespace|system)|(?:drop|reassign)\s+owned|(?:grant|revoke)\s+(?:\S+\s+(?:to|from)|[a-z, ]+ on database))\b/i;
const quotedOrComment = /'[^']*'|"[^"]*"|--[^\n]*|(\$\w*\$).*?\1/gs;
const foreignTable = new RegExp(`^CREATE FOREIGN TABLE (${qualifiedName})`);
const filledTable = new RegExp(`^(?:COPY|INSERT INTO) (${qualifiedName})`);

function refuseServerWideStatement(text: string): void {
  // A statement about the dump's own database is given the temporary name.
  const rest = parseDatabaseStatement(text)?.after ?? text;
  if (!serverWideStatement.test(rest)) return;

  const command = serverWideStatement.exec(rest.replace(quotedOrComment, '…'))?.[1];
  if (command !== undefined)
    throw invalidDumpError(`has "${sanitizeLine(command)}", which acts on the whole server; remove that statement`);
}

/**
 * Returns a function that takes each line of the dump's databases, and empties those that --clean has added.
 * @throws StackError `garbage` for a line that would act outside the database
 */
export function createConfiner(): (text: string) => string {
  const foreignTables = new Set<string | undefined>();
  let isBeforeObjects = true;
  let isOmitting = false;

  return (text) => {
    if (isOmitting || (isBeforeObjects && cleaningStatement.test(text))) {
      isOmitting = !text.includes(';');
      return keepOnlyNewlines(text);
    }
    isBeforeObjects &&= !firstObject.test(text);
    refuseServerWideStatement(text);

    if (text.startsWith('\\connect ')) foreignTables.clear();
    const created = foreignTable.exec(text)?.[1];
    if (created !== undefined) foreignTables.add(created);
    if (foreignTables.has(filledTable.exec(text)?.[1]))
      throw invalidDumpError('would write through a foreign table; create it again without --include-foreign-data');
    return text;
  };
}
