import { StackError } from '../../../base/errors.ts';
import { dumpPieces } from './dump-lines.ts';
import { connectTarget, databaseStatement, quoteName } from './dump-statements.ts';
import { incompleteSetting, isTemporaryName } from './restore-names.ts';

/** pg_dump's comment on each object, between two lines of `--` (pg_backup_archiver.c, _printTocEntry). */
const objectComment = /^-- (?:Data for )?Name: (.*); Type: (.*); Schema: (.*); Owner: /;
/** Earlier versions kept their heartbeat and ledgers there. Such tables disturb publications, so they are not brought back. */
const ownSchema = 'paws_top';

/** Text of ours as the latin1 that lines of a dump are held in. */
export const asDumpText = (text: string): string => Buffer.from(text).toString('latin1');

/**
 * Edits a dump so that it only fills databases which exist already: `targets` maps each database of the dump to the one that is
 * filled in its place. Roles, CREATE DATABASE and connection limits are left to `restore-sql.ts`. Omitted SQL leaves empty lines,
 * so that psql's line numbers are those of the file.
 */
export function dumpEditor(targets: ReadonlyMap<string, string>) {
  const pieces = dumpPieces();
  /** False before the first `\connect`, and within a temporary database that the backup happened to include. */
  let isConnected = false;
  let isOwnObject = false;
  let previous = '';

  function targetOf(database: string): string | null {
    const target = targets.get(database);
    if (target !== undefined || isTemporaryName(database)) return target ?? null;
    throw new StackError('precondition', 'the file changed during the restore');
  }

  function trackOwnObject(text: string): void {
    const [, name, type, schema] = (previous === '--' && objectComment.exec(text)) || [];
    if (schema !== undefined) {
      isOwnObject = schema === ownSchema || name === `SCHEMA ${ownSchema}` || (type === 'SCHEMA' && name === ownSchema);
    } else if (text.startsWith('\\') || text.startsWith('-- PostgreSQL database ')) isOwnObject = false;
    previous = text;
  }

  function edit(text: string): string | null {
    trackOwnObject(text);
    const connectsTo = connectTarget(text);
    if (connectsTo !== null) {
      const target = targetOf(connectsTo);
      isConnected = target !== null;
      return target === null ? null : asDumpText(connectCommand(target));
    }
    // These come in pairs, which must stay whole.
    if (/^\\(un)?restrict /.test(text)) return text;
    const statement = databaseStatement(text);
    if (statement !== null) {
      const target = targetOf(statement.database);
      if (target === null || statement.kind !== 'other' || statement.after.includes(incompleteSetting)) return null;
      return statement.before + asDumpText(quoteName(target)) + statement.after;
    }
    // A SET after an omitted object applies to the objects that follow.
    return isConnected && (!isOwnObject || text.startsWith('SET ')) ? text : null;
  }

  return {
    *push(chunk: Buffer): Generator<Buffer> {
      for (const piece of pieces.push(chunk)) {
        if (piece.kind === 'line') {
          yield Buffer.from(`${edit(piece.text) ?? piece.text.replace(/[^\n]+/g, '')}\n`, 'latin1');
        } else if (isConnected && !isOwnObject) yield piece.bytes;
      }
    },
  };
}

/** As a connection string, so that psql cannot mistake a name for one. */
const connectCommand = (database: string): string =>
  `\\connect -reuse-previous=on ${quoteName(`dbname='${database.replace(/['\\]/g, '\\$&')}'`)}`;
