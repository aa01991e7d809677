import { StackError } from '../../../base/errors.ts';
import { DumpConfiner, keepOnlyNewlines } from './dump-confine.ts';
import { extensionPattern } from './dump-contents.ts';
import { createDumpSplitter } from './dump-lines.ts';
import {
  encodeName,
  formatConnectCommand,
  parseConnectCommand,
  parseDatabaseStatement,
  replaceRoles,
} from './dump-statements.ts';
import { incompleteRestoreSetting } from './restore-names.ts';
import { createPathSwitch } from './restore-search-path.ts';
import type { RestoreSelection, SelectedDatabase } from './restore-selection.ts';
import { finishLoadSql, loadedName, type RestorePlan } from './restore-sql.ts';

const blankCommentOrCommand = /^\s*$|^(--|\\)/;

/** The first release of each older major version whose psql has `\restrict` (CVE-2025-8714). */
const firstWithRestrict: Readonly<Record<number, number>> = { 13: 22, 14: 19, 15: 14, 16: 10, 17: 6 };

/** `version` is a server_version_num, such as 150014 for 15.14. */
function hasRestrict(version: number): boolean {
  const major = Math.floor(version / 10_000);
  const minor = version % 10_000;
  return minor >= (firstWithRestrict[major] ?? 0);
}

/**
 * Rewrites a dump so that it only fills the plan's new databases. `restore-sql.ts` handles roles, CREATE DATABASE and
 * connection limits. Omitted SQL is replaced by empty lines, so that psql's line numbers match the file.
 */
export class DumpRewriter {
  readonly #plan: RestorePlan;
  readonly #splitter = createDumpSplitter();
  /** Blanks the statements of `pg_dump --clean`, and throws for SQL that would act outside its database. */
  readonly #confiner = new DumpConfiner();
  /** Returns the SQL, if any, that must precede a line to give it the right search_path. */
  readonly #switchPath: ReturnType<typeof createPathSwitch>;
  /** The `\unrestrict KEY` command, without which psql refuses all other commands. Empty if no `\restrict` is active. */
  #unrestrict = '';
  /** Undefined before a cluster's first `\connect`, and inside a database that is not restored. */
  #database: SelectedDatabase | undefined;
  /** No SQL has followed the last rows of a COPY. */
  #endsWithRows = false;

  constructor(plan: RestorePlan) {
    this.#plan = plan;
    this.#switchPath = createPathSwitch(plan.server.version);
    this.#database = this.#findDatabase(''); // finds only the database of a pg_dump file
  }

  /** Returns psql commands that discard output and connect. They have no newline, to preserve the file's line numbers. */
  start(): Buffer {
    const connect = this.#database === undefined ? '' : formatConnectCommand(loadedName(this.#plan, this.#database));
    return Buffer.from(`\\o /dev/null ${connect} \\\\ `, 'latin1');
  }

  /** Rewrites a chunk. @throws StackError for an invalid line, because the earlier scan skips an archive's rows */
  push(chunk: Buffer): Buffer[] {
    const output: Buffer[] = [];
    let lines = '';
    try {
      for (const piece of this.#splitter.push(chunk)) {
        if (piece.kind === 'line') {
          const line = this.#rewriteLine(piece.text) ?? keepOnlyNewlines(piece.text);
          if (!blankCommentOrCommand.test(line)) this.#endsWithRows = false;
          lines += `${line}\n`;
        } else if (this.#database !== undefined) {
          output.push(Buffer.from(lines, 'latin1'), piece.bytes);
          lines = '';
          this.#endsWithRows = true;
        }
      }
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      throw new StackError('precondition.invalid-dump', `the file ${error.message}`);
    }
    return [...output, Buffer.from(lines, 'latin1')].filter(({ length }) => length > 0);
  }

  /** Returns the end of the script, which commits any transaction that an edited dump has left open. */
  end(): Buffer {
    const lastLine = this.push(Buffer.from('\n'));
    // psql 15.20 skips the rest of its input after an empty statement that follows a COPY.
    const terminator = this.#endsWithRows ? '' : '; ';
    const commit = Buffer.from(`${terminator}BEGIN; COMMIT;\n${this.#unrestrict}\n`);
    return Buffer.concat([...lastLine, commit, finishLoadSql(this.#plan)]);
  }

  /** Finds the selected database. A pg_dump file has only one, which is returned for any name. */
  #findDatabase(name: string): SelectedDatabase | undefined {
    const { format, databases } = this.#plan.selection;
    return databases.find((database) => format !== 'cluster' || database.name === name);
  }

  /** Returns null if the line must be omitted. */
  #rewriteLine(line: string): string | null {
    const text =
      this.#database === undefined ? line : replaceMissingOwners(this.#confiner.push(line), this.#plan.selection);
    if (text.startsWith('\\')) return this.#rewriteCommand(text);

    const statement = parseDatabaseStatement(text);
    if (statement !== null) {
      const database = this.#findDatabase(statement.database);
      // Omit the file's properties of a database that is not restored, or that keeps its current ones.
      if (database === undefined || database.keeps === 'access-and-settings') return null;
      // `restore-sql.ts` creates the database, and sets its connection limit and template flag.
      if (statement.kind !== 'other') return null;
      // The dump may contain the setting with which an earlier restore marked the database as incomplete.
      if (statement.after.includes(incompleteRestoreSetting)) return null;
      return statement.before + encodeName(loadedName(this.#plan, database)) + statement.after;
    }

    if (this.#database === undefined) return null;
    return this.#switchPath(text, this.#database.contents) + adaptStatement(text, this.#plan.server.version);
  }

  /** Keeps `\restrict` if this psql has it, points `\connect` at the new database, and omits all other psql commands. */
  #rewriteCommand(text: string): string | null {
    const name = parseConnectCommand(text);
    if (/^\\(un)?restrict /.test(text) && hasRestrict(this.#plan.server.version)) {
      this.#unrestrict = text.startsWith('\\un') ? '' : text.replace('restrict', 'unrestrict');
      return text;
    }
    if (name === null) return null;
    this.#database = this.#findDatabase(name);
    if (this.#database === undefined) return null;
    return formatConnectCommand(loadedName(this.#plan, this.#database));
  }
}

/** Replaces an owner that this server lacks with `heir.role`, or with the restoring superuser where one is required. */
function replaceMissingOwners(text: string, { heir }: RestoreSelection): string {
  if (heir === null || heir.missingOwners.length === 0) return text;
  const needsSuperuser = /^ALTER (EVENT TRIGGER|FOREIGN DATA WRAPPER|PUBLICATION|SUBSCRIPTION) /.test(text);
  const replacement = needsSuperuser ? 'CURRENT_USER' : encodeName(heir.role);
  return replaceRoles(text, (role) => (heir.missingOwners.includes(role) ? replacement : undefined));
}

/** Changes the statements with which a sound dump would fail to load. */
function adaptStatement(text: string, version: number): string {
  switch (text) {
    // pg_dump 17 writes this for an older server too.
    case 'SET transaction_timeout = 0;':
      return version < 170_000 ? '' : text;
    // pg_dump --schema=public writes this, although a new database has that schema.
    case 'CREATE SCHEMA public;':
    case 'CREATE SCHEMA "public";':
      return 'CREATE SCHEMA IF NOT EXISTS public;';
    // TimescaleDB's hooks and jobs must be off while its catalog is loaded (timescaledb, sql/restoring.sql).
    default: {
      const [, extension, schema] = extensionPattern.exec(text) ?? [];
      return extension === 'timescaledb' ? `${text} SELECT ${schema}.timescaledb_pre_restore();` : text;
    }
  }
}
