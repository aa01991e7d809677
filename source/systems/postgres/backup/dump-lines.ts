/**
 * Splits a dump into lines of SQL and blocks of rows.
 *
 * A dump alternates between SQL and table data. The data follows a `COPY … FROM stdin;` line, and ends with a line that
 * holds only `\.`, the terminator. A chunk can end anywhere, so the splitter keeps its state between chunks.
 */

import { StackError } from '../../../base/errors.ts';

/**
 * A piece of a dump: a line of SQL without its newline, or raw COPY rows. A newline inside quotes or a block comment does
 * not end a line, so a function body is never mistaken for a statement. Text is decoded as latin1, which preserves every byte.
 */
export type DumpPiece =
  { readonly kind: 'line'; readonly text: string } | { readonly kind: 'rows'; readonly bytes: Buffer };

/** The length of a SQL line is limited because the line is held in memory. COPY rows are streamed and have no limit. */
export const maxDumpLineBytes = 16 * 1024 * 1024;
/** A dump is refused if the quoted text of one statement has more lines. */
const maxQuotedNewlines = 200_000;

const byteOrderMark = /^\xef\xbb\xbf/;
const newline = 10;
const copyTerminator = Buffer.from('\n\\.\n');
const terminatorLine = copyTerminator.subarray(1);

/** Creates the error for an invalid dump. Its message is worded to follow the file name in a sentence. */
export const invalidDumpError = (reason: string): StackError => new StackError('garbage.invalid-dump', reason);

/** Splits a dump, chunk by chunk. @throws StackError `garbage` for content that pg_dump never writes */
export function createDumpSplitter() {
  /** The bytes that have been received but not consumed yet. */
  let pending: Buffer = Buffer.alloc(0);
  let isInRows = false;
  /** Whether `pending` starts in the middle of a row. */
  let isMidRow = false;

  /** The current line: the part already scanned for quotes, and the rest. */
  let scanned = '';
  let unscanned = '';
  let quote: OpenQuote | null = null;
  let quotedNewlines = 0;

  /** Consumes the pending row data, except for trailing bytes that could be the start of the COPY terminator. */
  function takeRows(): Buffer {
    // The newline before the terminator may have been consumed already, as for an empty table.
    const startsWithTerminator = !isMidRow && pending.subarray(0, terminatorLine.length).equals(terminatorLine);
    const terminatorIndex = startsWithTerminator ? -1 : pending.indexOf(copyTerminator);
    isInRows = !startsWithTerminator && terminatorIndex < 0;

    // Take everything through the terminator. If there is none yet, hold back the bytes that may be its start.
    const rowsEnd = startsWithTerminator ? 0 : terminatorIndex + 1;
    const mayEndInsideTerminator = pending.includes('\\', -2);
    const heldBack = mayEndInsideTerminator ? copyTerminator.length : 0;
    const length = isInRows ? Math.max(0, pending.length - heldBack) : rowsEnd + terminatorLine.length;
    const bytes = pending.subarray(0, length);
    pending = pending.subarray(bytes.length);
    if (bytes.length > 0) isMidRow = isInRows && bytes.at(-1) !== newline;
    return bytes;
  }

  /** Moves the pending bytes before the next newline to `unscanned`. Returns whether there was a newline. */
  function readToNewline(): boolean {
    const end = pending.indexOf(newline);
    unscanned += pending.toString('latin1', 0, end < 0 ? pending.length : end);
    pending = pending.subarray(end < 0 ? pending.length : end + 1);
    if (scanned.length + unscanned.length > maxDumpLineBytes || quotedNewlines > maxQuotedNewlines) {
      throw invalidDumpError(
        `has a statement longer than ${maxDumpLineBytes / 1024 / 1024} MB or ${maxQuotedNewlines} lines; if the file was created with --inserts, create it without`,
      );
    }
    return end >= 0;
  }

  /** Consumes the next line. Returns null if the line continues in the next chunk. */
  function takeLine(): string | null {
    while (readToNewline()) {
      // The arguments of a psql command are not SQL.
      if (quote !== null || !unscanned.startsWith('\\')) quote = openQuoteAfter(unscanned, quote);
      const text = scanned + unscanned;
      unscanned = '';
      if (quote === null) {
        scanned = '';
        quotedNewlines = 0;
        return text.replace(byteOrderMark, '');
      }

      scanned = `${text}\n`;
      quotedNewlines += 1;
    }
    return null;
  }

  /** Appends a chunk to the pending bytes. */
  function receive(chunk: Buffer): void {
    // PostgreSQL's text types cannot hold a NUL byte, and bytea is written in hex.
    if (chunk.includes(0)) throw invalidDumpError('contains NUL bytes, so it is damaged, compressed or not a dump');
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
  }

  return {
    *push(chunk: Buffer): Generator<DumpPiece> {
      receive(chunk);
      for (;;) {
        if (isInRows) {
          const bytes = takeRows();
          if (bytes.length > 0) yield { kind: 'rows', bytes };
          if (isInRows) return;
        }

        const text = takeLine();
        if (text === null) return;

        yield { kind: 'line', text };
        isInRows = text.startsWith('COPY ') && text.endsWith(' FROM stdin;');
      }
    },
    /** Whether the input so far ends outside COPY data and outside quotes. */
    isBalanced: (): boolean => !isInRows && quote === null,
  };
}

/**
 * Matches a quote, a backslash, the start of a comment, or a dollar quote such as `$body$`. A dollar quote or `E'` does
 * not count directly after a letter: `a$b$` is an identifier (PostgreSQL manual, Lexical Structure).
 */
const quoteOrCommentStart =
  /['"\\]|--[^\r]*|\/\*|(?<![\w$\x80-\xff])(?:[eE]'|\$(?:[A-Za-z_\x80-\xff][\w\x80-\xff]{0,200})?\$)/g;
const escapeOrQuote = /\\.|''?/gs;
const commentDelimiter = /\/\*|\*\//g;

/** An opening delimiter. Only block comments can be nested. */
type OpenQuote = { readonly opening: string; depth: number };

/** Returns the quote or block comment still open after `text`, or null. */
function openQuoteAfter(text: string, openBefore: OpenQuote | null): OpenQuote | null {
  let open = openBefore;
  let at = 0;
  for (;;) {
    if (open !== null) at = findQuoteEnd(text, at, open);
    if (at < 0) return open;

    quoteOrCommentStart.lastIndex = at;
    const opening = quoteOrCommentStart.exec(text)?.[0];
    if (opening === undefined) return null;
    if (opening === '\\') throw invalidDumpError('has a backslash outside quotes, which pg_dump does not write');
    open = opening.startsWith('--') ? null : { opening, depth: 1 };
    at = quoteOrCommentStart.lastIndex;
  }
}

/**
 * Returns the index just past the closing delimiter, or -1, and updates `open.depth`. pg_dump escapes quotes only by
 * doubling (appendStringLiteral), and a doubled quote needs no special case: it closes one string and opens the next.
 */
function findQuoteEnd(text: string, from: number, open: OpenQuote): number {
  const { opening } = open;
  const isComment = opening === '/*';
  const hasBackslashEscapes = opening === "E'" || opening === "e'";
  if (!isComment && !hasBackslashEscapes) {
    const end = text.indexOf(opening, from);
    return end < 0 ? -1 : end + opening.length;
  }

  const delimiter = isComment ? commentDelimiter : escapeOrQuote;
  delimiter.lastIndex = from;
  while (open.depth > 0) {
    const found = delimiter.exec(text)?.[0];
    if (found === undefined) return -1;
    if (found === '/*') open.depth += 1;
    if (found === '*/' || found === "'") open.depth -= 1;
  }
  return delimiter.lastIndex;
}
