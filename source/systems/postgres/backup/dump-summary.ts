/** Scans a dump, to learn what it contains and to refuse a file that is truncated, damaged or unsafe to restore. */
import { StackError } from '../../../base/errors.ts';
import { DumpConfiner } from './dump-confine.ts';
import { ContentsCollector, type DatabaseContents } from './dump-contents.ts';
import { parseLabel } from './dump-label.ts';
import { createDumpSplitter, invalidDumpError, maxDumpLineBytes } from './dump-lines.ts';
import { settingsTitle } from './dump-settings.ts';
import { parseConnectCommand, parseDatabaseStatement, parseGlobalStatementNames } from './dump-statements.ts';
import { isTemporaryRestoreName } from './restore-names.ts';
import { StatementReader } from './statement-reader.ts';

export type DumpDatabase = {
  readonly name: string;
  /** The text after the name in CREATE DATABASE; null if the dump expects the database to exist. */
  readonly createOptions: string | null;
  /** The text after the name in the ALTER DATABASE statements that set the connection limit and the template flag. */
  readonly openStatements: readonly string[];
  readonly contents: DatabaseContents;
};

/** A summary of a dump. SQL text is decoded as latin1, as in `DumpPiece`. */
export type DumpSummary = {
  /** `cluster` is from pg_dumpall. `plain` and `archive` are from pg_dump, and have one database, whose name is ''. */
  readonly format: 'cluster' | 'plain' | 'archive';
  /** Why the dump cannot be restored, worded to follow the file name in a sentence; null if it can be restored. */
  readonly problem: string | null;
  /** Whether the dump has its footer, which shows that it is not truncated. */
  readonly complete: boolean;
  readonly databases: readonly DumpDatabase[];
  readonly roles: readonly string[];
  /** The statements before the first database, which define roles and tablespaces. They contain password hashes. */
  readonly globals: readonly string[];
  /** Version of the source server, such as `15.14`; null if the dump does not state it. */
  readonly version: string | null;
  /** The project in which paws-top made the backup, percent-encoded; null if the file does not record it. */
  readonly project: string | null;
  /** The database's name if the file was made by `paws-top backup --database`; null for any other dump. */
  readonly backedUpDatabase: string | null;
  readonly bytes: number;
  readonly rows: number;
};

/** Matches the title `-- PostgreSQL database dump`, and captures `cluster ` (from pg_dumpall). */
const header = /^(?:\xef\xbb\xbf)?-- PostgreSQL database (cluster )?dump\n/m;
/** How the custom and tar formats begin (pg_backup_archiver.c, _discoverArchiveFormat). */
const archiveHeader = /^(PGDMP|toc\.dat\0)/;
/** Matches an archive's first entry (pg_dump.c, dumpEncoding) if a terminal has put a carriage return before its newline. */
const entryFromTerminal = /SET client_encoding = '\w+';\r\n/;
const headerBytes = 1_024;
const footer = /\n--\n-- PostgreSQL database cluster dump complete\n--\s*$/;
const plainFooter = /\n--\n-- PostgreSQL database dump complete\n--\s*(\\unrestrict \w+\s*)?$/;
export const footerBytes = 400;
/** pg_dump never writes more than a few consecutive empty lines. */
const maxEmptyLines = 1_000;
/** Matches statements that end a transaction. They are refused, because role changes are tested in one that is rolled back. */
const transactionEnd = /^(commit|end|rollback|abort|prepare)\b/i;

export const builtInDatabases: readonly string[] = ['postgres', 'template1'];
const notADump =
  'is not a pg_dumpall dump or a file of pg_dump: their header is missing; convert UTF-16 to UTF-8, decompress anything but gzip, and load other SQL with psql';

function countNewlines(bytes: Buffer): number {
  const newline = 10;
  let count = 0;
  for (let index = bytes.indexOf(newline); index >= 0; index = bytes.indexOf(newline, index + 1)) count += 1;
  return count;
}

/** Returns null if more of the file is needed to tell. @throws StackError `garbage` */
function detectFormat(head: string): DumpSummary['format'] | null {
  if (archiveHeader.test(head)) {
    if (!entryFromTerminal.test(head)) return 'archive';
    throw invalidDumpError(
      'was corrupted by a terminal or a conversion of line endings; create it again with docker exec without -t, or with pg_dump --file',
    );
  }

  const match = header.exec(head);
  if (match !== null) return match[1] === undefined ? 'plain' : 'cluster';
  if (head.length >= headerBytes) throw invalidDumpError(notADump);
  return null;
}

type ScannedDatabase = { createOptions: string | null; openStatements: string[]; collector: ContentsCollector };

/** Summarises a dump as it is streamed, without keeping its rows. After the first problem it only checks for the footer. */
export class DumpScanner {
  readonly #splitter = createDumpSplitter();
  readonly #confiner = new DumpConfiner();
  readonly #globalStatements = new StatementReader();
  readonly #databases = new Map<string, ScannedDatabase>();
  /** The names as the file has them. In `#databases`, the database of a pg_dump file is always named ''. */
  readonly #namedDatabases = new Set<string>();
  readonly #globals: string[] = [];
  /** Null while the roles and tablespaces at the start of a pg_dumpall file are read. */
  #currentDatabase: ScannedDatabase | null = null;
  #bytes = 0;
  #rows = 0;
  #globalBytes = 0;
  #emptyLines = 0;
  /** How many headers of pg_dump still lack their footer. A file may be several dumps in a row. */
  #openDumps = 0;
  /** The first and the last bytes so far, which show the format and whether the dump is complete. */
  #head = Buffer.alloc(0);
  #tail = Buffer.alloc(0);
  #format: DumpSummary['format'] | null = null;
  #version: string | null = null;
  #project: string | null = null;
  #backedUpDatabase: string | null = null;
  #problem: string | null = null;

  /** Returns false once more input is of no use: the dump has a problem, or is an archive. */
  push(chunk: Buffer): boolean {
    this.#bytes += chunk.length;
    this.#tail = Buffer.concat([this.#tail, chunk.subarray(-footerBytes)]).subarray(-footerBytes);
    this.#runAndRecordProblem(() => this.#read(chunk));
    return this.#problem === null && this.#format !== 'archive';
  }

  /** Checks the last statement, from which an editor may have removed the newline or the semicolon. */
  end(): void {
    if (!this.summary().complete) return;
    this.push(Buffer.from('\n'));
    this.#runAndRecordProblem(() => this.#confiner.end());
  }

  #runAndRecordProblem(read: () => void): void {
    try {
      if (this.#problem === null) read();
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      this.#problem = error.message;
    }
  }

  summary(): DumpSummary {
    const format = this.#format ?? 'cluster';
    const complete = this.#isComplete(format);
    // A dump taken during a restore may contain the temporary objects of that restore.
    const databases = [...this.#databases]
      .filter(([name]) => !isTemporaryRestoreName(name))
      .map(([name, { collector, ...database }]) => ({ ...database, name, contents: collector.result() }));
    return {
      format,
      problem: this.#problem ?? this.#findFinalProblem(complete, databases),
      complete,
      databases,
      roles: this.#globals
        .flatMap((text) => parseGlobalStatementNames('createRole', text))
        .filter((name) => !isTemporaryRestoreName(name)),
      globals: this.#globals,
      version: this.#version,
      project: this.#project,
      backedUpDatabase: this.#backedUpDatabase,
      bytes: this.#bytes,
      rows: this.#rows,
    };
  }

  #isComplete(format: DumpSummary['format']): boolean {
    const tail = this.#tail.toString('latin1');
    if (format === 'cluster') return footer.test(tail);
    // After a problem, the lines are no longer read, so `#openDumps` is out of date.
    return this.#problem === null ? this.#openDumps === 0 : plainFooter.test(tail);
  }

  #read(chunk: Buffer): void {
    let unread = chunk;
    if (this.#format === null) {
      this.#head = Buffer.concat([this.#head, chunk]);
      this.#format = detectFormat(this.#head.toString('latin1', 0, headerBytes));
      if (this.#format === 'plain') this.#currentDatabase = this.#findOrAddDatabase('');
      unread = this.#head;
    }
    if (this.#format === null || this.#format === 'archive') return;

    for (const piece of this.#splitter.push(unread)) {
      if (piece.kind === 'line') this.#readLine(piece.text);
      else this.#rows += countNewlines(piece.bytes);
    }
  }

  #readLine(line: string): void {
    this.#emptyLines = line === '' ? this.#emptyLines + 1 : 0;
    if (this.#emptyLines > maxEmptyLines) throw invalidDumpError(`has more than ${maxEmptyLines} empty lines in a row`);
    if (this.#format === 'cluster' && /^DROP (DATABASE|ROLE|TABLESPACE) /.test(line)) {
      throw invalidDumpError(
        'was created with --clean, which would drop databases that are in use; create it again without --clean',
      );
    }

    // The confiner refuses SQL that would act outside its database. It checks every line from the first CREATE DATABASE
    // on, because the earlier lines define roles and tablespaces.
    const isGlobal = this.#currentDatabase === null && parseDatabaseStatement(line) === null;
    const text = isGlobal ? line : this.#confiner.push(line);
    if (text.startsWith('--')) this.#readComment(text);
    else if (text !== '') this.#readStatement(text);
  }

  #readComment(text: string): void {
    this.#version ??= /^-- Dumped from database version (\S+)/.exec(text)?.[1] ?? null;
    if (text === '-- PostgreSQL database dump') this.#openDumps += 1;
    if (text === '-- PostgreSQL database dump complete') this.#openDumps -= 1;
    if (text.startsWith(settingsTitle)) this.#project = text.slice(settingsTitle.length);

    const label = this.#format === 'plain' ? parseLabel(text) : null;
    if (label === null) return;
    this.#project = label.project;
    this.#backedUpDatabase = label.database;
  }

  #readStatement(text: string): void {
    const statement = parseDatabaseStatement(text);
    const name = statement?.database ?? parseConnectCommand(text);
    if (name !== null) {
      if (this.#globalStatements.isInStatement())
        throw invalidDumpError('has a statement without a semicolon before its first database; add one');
      this.#namedDatabases.add(name);
      this.#currentDatabase = this.#findOrAddDatabase(this.#format === 'cluster' ? name : '');
      if (statement?.kind === 'creates') this.#currentDatabase.createOptions = statement.after;
      if (statement?.kind === 'opens') this.#currentDatabase.openStatements.push(statement.after);
    }
    if (this.#currentDatabase === null) this.#recordGlobal(text);
    else this.#currentDatabase.collector.add(text);
  }

  #findOrAddDatabase(name: string): ScannedDatabase {
    const empty = { createOptions: null, openStatements: [], collector: new ContentsCollector() };
    const database = this.#databases.get(name) ?? empty;
    this.#databases.set(name, database);
    return database;
  }

  #recordGlobal(text: string): void {
    // The 64 bytes account for the string's header and its array slot.
    this.#globalBytes += text.length + 64;
    if (this.#globalBytes > maxDumpLineBytes)
      throw invalidDumpError('has more than 16 MB of SQL before its first database');

    for (const statement of this.#globalStatements.push(text)) {
      const ending = transactionEnd.exec(statement)?.[0].toUpperCase();
      if (ending !== undefined) throw invalidDumpError(`has "${ending}" among its roles; remove that statement`);
      this.#globals.push(statement);
    }
  }

  #findFinalProblem(complete: boolean, databases: readonly DumpDatabase[]): string | null {
    if (this.#format === null) return this.#bytes === 0 ? 'is empty' : notADump;
    if (!complete || !this.#splitter.isBalanced()) return 'is truncated: the end of the dump is missing';
    if (this.#format === 'cluster') {
      const missing = databases.find(({ name, createOptions }) => !createOptions && !builtInDatabases.includes(name));
      return missing === undefined ? null : `uses the database ${JSON.stringify(missing.name)} but does not create it`;
    }

    if (this.#namedDatabases.size > 1) return 'names several databases; make a file of each';
    const isDataOnly = databases.some(
      ({ contents }) => contents.hasRows && contents.tables === 0 && contents.extensions.size === 0,
    );
    return isDataOnly ? 'has rows but no tables; create it again without --data-only, or load it with psql' : null;
  }
}
