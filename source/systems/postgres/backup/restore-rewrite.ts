import { StackError } from '../../../base/errors.ts';
import { quoteIdentifier } from '../../kit/sql-identifier.ts';
import { createDumpSplitter } from './dump-lines.ts';
import { parseConnectCommand, parseDatabaseStatement } from './dump-statements.ts';
import { incompleteRestoreSetting, isTemporaryRestoreName } from './restore-names.ts';

/** pg_dump's comment on each object, between two lines of `--` (pg_backup_archiver.c, _printTocEntry). */
const objectComment = /^-- (?:Data for )?Name: (.*); Type: (.*); Schema: (.*); Owner: /;
/** Earlier paws-top versions kept tables in this schema. A restore skips them, because they disturb publications. */
const pawsTopSchema = 'paws_top';

/** Re-encodes a string as latin1 text of its UTF-8 bytes, the form in which dump lines are held. */
export const utf8BytesAsLatin1 = (text: string): string => Buffer.from(text).toString('latin1');

const keepOnlyNewlines = (text: string): string => text.replace(/[^\n]+/g, '');

/**
 * Rewrites a dump so that it only loads data into existing databases. `targets` maps each database in the dump to the
 * database to load it into. `restore-sql.ts` handles roles, CREATE DATABASE and connection limits. Omitted SQL is
 * replaced by empty lines, so that psql's line numbers match the file.
 */
export function createDumpRewriter(targets: ReadonlyMap<string, string>) {
  const splitter = createDumpSplitter();
  /** False before the first `\connect`, and inside a temporary database that the backup happened to include. */
  let isConnected = false;
  let isPawsTopObject = false;
  let previousLine = '';

  // Returns null for a temporary database of an earlier restore, which is skipped. `targets` comes from a scan of this
  // same file, so any other unknown name means that the file has changed.
  function findTarget(database: string): string | null {
    const target = targets.get(database);
    if (target !== undefined || isTemporaryRestoreName(database)) return target ?? null;
    throw new StackError('precondition.file-changed', 'the file changed during the restore');
  }

  // An object's SQL reaches from its comment to the next object's comment, a psql command or the end of the database.
  function trackPawsTopObject(text: string): void {
    const comment = previousLine === '--' ? objectComment.exec(text) : null;
    if (comment !== null) {
      const [, name, type, schema] = comment;
      isPawsTopObject =
        schema === pawsTopSchema || name === `SCHEMA ${pawsTopSchema}` || (type === 'SCHEMA' && name === pawsTopSchema);
    } else if (text.startsWith('\\') || text.startsWith('-- PostgreSQL database ')) isPawsTopObject = false;
    previousLine = text;
  }

  /** Returns null if the line must be omitted. */
  function rewriteLine(text: string): string | null {
    trackPawsTopObject(text);
    const connectsTo = parseConnectCommand(text);
    if (connectsTo !== null) {
      const target = findTarget(connectsTo);
      isConnected = target !== null;
      return target === null ? null : utf8BytesAsLatin1(connectCommand(target));
    }
    // These commands come in pairs, and both halves must be kept.
    if (/^\\(un)?restrict /.test(text)) return text;

    const statement = parseDatabaseStatement(text);
    if (statement !== null) {
      const target = findTarget(statement.database);
      // The statements that create a database or open it to clients run separately. The mark of an unfinished restore
      // is not copied. Any `other` statement is kept, with the target's name in place of the database's.
      if (target === null || statement.kind !== 'other' || statement.after.includes(incompleteRestoreSetting))
        return null;
      return statement.before + utf8BytesAsLatin1(quoteIdentifier(target)) + statement.after;
    }

    // Keep a SET that follows an omitted object, because it applies to the objects after it.
    return isConnected && (!isPawsTopObject || text.startsWith('SET ')) ? text : null;
  }

  return {
    *push(chunk: Buffer): Generator<Buffer> {
      // A piece is either a line of SQL or raw COPY rows, which need no rewriting.
      for (const piece of splitter.push(chunk)) {
        if (piece.kind === 'line') {
          const text = rewriteLine(piece.text) ?? keepOnlyNewlines(piece.text);
          yield Buffer.from(`${text}\n`, 'latin1');
        } else if (isConnected && !isPawsTopObject) yield piece.bytes;
      }
    },
  };
}

/** Builds `\connect` with a connection string, because psql could misread a bare database name as a connection string. */
function connectCommand(database: string): string {
  const escapedName = database.replace(/['\\]/g, '\\$&');
  const connectionString = `dbname='${escapedName}'`;
  return `\\connect -reuse-previous=on ${quoteIdentifier(connectionString)}`;
}
