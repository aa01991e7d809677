import { StackError } from '../../../base/errors.ts';
import { dumpPieces, invalidDump, maxLineBytes } from './dump-lines.ts';
import { connectTarget, databaseStatement, namesIn } from './dump-statements.ts';
import { isTemporaryName } from './restore-names.ts';

export type DumpDatabase = {
  readonly name: string;
  /** What follows the name in its CREATE DATABASE; null for `postgres` and `template1`, which pg_dumpall expects to exist. */
  readonly create: string | null;
  /** What follows the name in the ALTER DATABASE statements that set its connection limit and template flag. */
  readonly opening: readonly string[];
};

/** What a dump of a whole server contains. SQL is latin1, as in `DumpPiece`. */
export type DumpFacts = {
  /** Why it cannot be restored, continuing a sentence that begins with the file's name; null: it can. */
  readonly problem: string | null;
  /** pg_dumpall has written its last line: nothing is missing. */
  readonly complete: boolean;
  readonly databases: readonly DumpDatabase[];
  readonly roles: readonly string[];
  /** The statements before the first database: roles and tablespaces. Holds password hashes. */
  readonly globals: readonly string[];
  /** Of the server that it was taken from, `15.14`; null: it does not say. */
  readonly version: string | null;
  /** pg_cron can be created only in the database that `cron.database_name` names, so not in a temporary one. */
  readonly hasPgCron: boolean;
  /** Of SQL, uncompressed. */
  readonly bytes: number;
  readonly rows: number;
};

const header = /^(?:\xef\xbb\xbf)?(?:.*\r?\n){0,4}-- PostgreSQL database cluster dump(\r?)\n/;
const headerBytes = 1_024;
const footer = /\n--\n-- PostgreSQL database cluster dump complete\n--\s*$/;
const footerBytes = 400;
/** pg_dump writes a few empty lines in a row at most. */
const maxEmptyLines = 1_000;

const notADump = 'is not a dump of pg_dumpall';
const rewritten = (how: string): string =>
  `was saved ${how}, which changes the data: have pg_dumpall write it itself (--file)`;

/** Collects the facts of a dump as it passes, in bounded memory. After the first problem it only watches for the last line. */
export function readDump() {
  const pieces = dumpPieces();
  const databases = new Map<string, { name: string; create: string | null; opening: string[] }>();
  const globals: string[] = [];
  let [bytes, rows, globalBytes, emptyLines] = [0, 0, 0, 0];
  let [head, tail] = ['', Buffer.alloc(0)];
  let [hasHeader, hasPgCron] = [false, false];
  let version: string | null = null;
  let problem: string | null = null;

  function readHeader(chunk: Buffer): void {
    head += chunk.toString('latin1', 0, headerBytes);
    // As `>` of Windows PowerShell writes it.
    if (/^(\xff\xfe|\xfe\xff)/.test(head)) throw invalidDump(rewritten('in UTF-16'));
    const match = header.exec(head);
    if (match?.[1] === '\r') throw invalidDump(rewritten('with the line ends of Windows'));
    hasHeader = match !== null;
    if (!hasHeader && head.length >= headerBytes) throw invalidDump(notADump);
  }

  function readLine(text: string): void {
    emptyLines = text === '' ? emptyLines + 1 : 0;
    if (emptyLines > maxEmptyLines) throw invalidDump(`has more than ${maxEmptyLines} empty lines in a row`);
    if (text === '') return;
    if (/^DROP (DATABASE|ROLE|TABLESPACE) /.test(text)) {
      throw invalidDump('was made with --clean, which drops databases that are in use; make it without');
    }
    version ??= /^-- Dumped from database version (\S+)/.exec(text)?.[1] ?? null;
    hasPgCron ||= text.startsWith('CREATE EXTENSION IF NOT EXISTS pg_cron ');
    const statement = databaseStatement(text);
    const name = statement?.database ?? connectTarget(text);
    if (name !== null) {
      const database = databases.get(name) ?? { name, create: null, opening: [] };
      databases.set(name, database);
      if (statement?.kind === 'creates') database.create = statement.after;
      if (statement?.kind === 'opens') database.opening.push(statement.after);
    } else if (databases.size === 0) {
      // Each string also costs a header and a place in the array.
      globalBytes += text.length + 64;
      if (globalBytes > maxLineBytes) throw invalidDump('has more than 16 MB of SQL before its first database');
      globals.push(text);
    }
  }

  function read(chunk: Buffer): void {
    if (!hasHeader) readHeader(chunk);
    for (const piece of pieces.push(chunk)) {
      if (piece.kind === 'line') readLine(piece.text);
      else for (let at = piece.bytes.indexOf(10); at >= 0; at = piece.bytes.indexOf(10, at + 1)) rows += 1;
    }
  }

  function finalProblem(complete: boolean): string | null {
    if (!hasHeader) return notADump;
    if (!complete || !pieces.isBalanced()) return 'is cut short: its last line is missing';
    const missing = [...databases.values()].find(({ name, create }) => create === null && !standing.includes(name));
    return missing === undefined ? null : `uses the database ${JSON.stringify(missing.name)} but does not create it`;
  }

  return {
    /** Returns false once the dump is known to be unusable. */
    push(chunk: Buffer): boolean {
      bytes += chunk.length;
      tail = Buffer.concat([tail, chunk.subarray(-footerBytes)]).subarray(-footerBytes);
      try {
        if (problem === null) read(chunk);
      } catch (error) {
        if (!(error instanceof StackError)) throw error;
        problem = error.message;
      }
      return problem === null;
    },
    facts(): DumpFacts {
      const complete = hasHeader && footer.test(tail.toString('latin1'));
      return {
        problem: problem ?? finalProblem(complete),
        complete,
        // A backup that was taken during a restore also holds that restore's temporary objects.
        databases: [...databases.values()].filter(({ name }) => !isTemporaryName(name)),
        roles: globals.flatMap((text) => namesIn('createRole', text)).filter((name) => !isTemporaryName(name)),
        globals,
        version,
        hasPgCron,
        bytes,
        rows,
      };
    },
  };
}

/** These exist on every server. */
const standing: readonly string[] = ['postgres', 'template1'];
