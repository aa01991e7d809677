/** Finds the whole statements in a dump's lines. A statement may span lines, and a line may have several. */
import { type SqlToken, tokenizeSql } from '../../../base/redact/sql-tokens.ts';
import { maxDumpLineBytes } from './dump-lines.ts';

/** Tokenizes without backslash escapes, because pg_dump never escapes a quote that way (appendStringLiteral). */
export const tokenizeDumpSql = (sql: string): readonly SqlToken[] => tokenizeSql(sql, { hasStandardStrings: true });

export const isBlank = ({ kind }: SqlToken): boolean => kind === 'space' || kind === 'comment';

export class StatementReader {
  /** The statement that has not ended yet, from its first token. */
  #pending = '';

  isInStatement(): boolean {
    return this.#pending !== '';
  }

  /** Takes a line of `createDumpSplitter`, and returns the statements that end in it. */
  push(line: string): readonly string[] {
    // Skip empty lines and psql commands, which are not part of any statement.
    if (line === '' || line.startsWith('\\')) return [];

    // Skip the tokenizer for simple lines, which speeds up pg_dump --inserts files. A line never ends inside
    // quotes, because the splitter keeps a quoted newline within its line.
    const isPlain = this.isInStatement() || /^[A-Za-z]/.test(line);
    const semicolon = line.indexOf(';');
    if (isPlain && semicolon < 0) {
      this.#append(`${line}\n`);
      return [];
    }
    if (isPlain && semicolon === line.length - 1 && !line.includes('--')) {
      this.#append(line);
      return this.end();
    }

    const statements: string[] = [];
    for (const token of tokenizeDumpSql(`${line}\n`)) {
      if (this.isInStatement() || !isBlank(token)) this.#append(token.text);
      if (token.text === ';') statements.push(...this.end());
    }
    return statements;
  }

  /** Returns the statement that has not ended, if any. psql runs it even without a semicolon. */
  end(): readonly string[] {
    const statements = this.isInStatement() ? [this.#pending] : [];
    this.#pending = '';
    return statements;
  }

  /** Appends to the pending statement, up to a limit: an INSERT may have any length, and only its beginning is examined. */
  #append(text: string): void {
    if (this.#pending.length <= maxDumpLineBytes) this.#pending += text;
  }
}
