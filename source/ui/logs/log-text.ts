import { type AnsiSpan, parseAnsiSpans } from '../../logs/ansi.ts';
import { parseForDisplay } from '../../logs/request-line.ts';
import { sanitizeForTerminal, toSanitizedSpans } from '../../logs/sanitize.ts';
import type { LogBuffer } from '../../logs/types.ts';
import type { LogDisplayText, StyledRun } from './log-rows.ts';
import type { LogDisplayOptions } from './log-types.ts';

/** JSON lines up to this many bytes are decoded in full, because parsing needs the whole line. */
const maxJsonLineBytes = 16_384;
const brace = 0x7b;
const carriageReturn = 0x0d;
const isUtf8Continuation = (byte: number): boolean => (byte & 0xc0) === 0x80;
/** Fields that PostgreSQL and Redis prefix to every line and that rarely change. Only raw mode shows them. */
const boilerplateFields = new Set(['pid', 'role']);

/**
 * Returns the text to display within `columns`: the masked message followed by its fields, or the original text in raw mode.
 * Only the start of a long line is decoded, so the cost depends on the visible part.
 */
export function decodeLogDisplayText(
  buffer: LogBuffer,
  slot: number,
  display: LogDisplayOptions,
  columns: number,
  mask: (line: string) => string,
): LogDisplayText {
  const original = buffer.bytes(slot);
  // If a line overwrites itself with carriage returns, like a progress bar, show its last state as a terminal would.
  const isKeptWhole = display.raw || original.length < 2;
  const bytes = isKeptWhole ? original : original.subarray(original.lastIndexOf(carriageReturn, -2) + 1);

  // A character can take four bytes, and invisible escape codes take more.
  const maxBytes = columns * 4 + 1024;
  const isJson = !display.raw && bytes[0] === brace && bytes.length <= maxJsonLineBytes;
  let end = isJson || bytes.length <= maxBytes ? bytes.length : maxBytes;

  // Never cut inside a UTF-8 character.
  while (end < bytes.length && isUtf8Continuation(bytes[end] ?? 0)) end -= 1;
  // `cut` counts the bytes that were already dropped when the line was stored.
  const omittedBytes = bytes.length - end + buffer.cut(slot);
  const line = bytes.toString('utf8', 0, end);

  // This limit is in UTF-16 code units, of which a character can take two.
  const maxLength = columns * 2 + 64;
  if (display.raw) return { ...joinPieces(splitIntoPieces(line, display.ansi, maxLength)), omittedBytes };

  const { message, format, fields: all } = parseForDisplay(mask(line));
  const fields = format === 'json' ? all : all.filter(([name]) => !boilerplateFields.has(name));
  const shown = joinPieces(splitIntoPieces(message, display.ansi, maxLength));
  if (fields.length === 0) return { ...shown, omittedBytes };

  let { text } = shown;
  const from = text.length;
  for (const [name, value] of fields) {
    if (text.length > maxLength) break;
    // Two spaces separate the message from the first field.
    if (text !== '') text += text.length === from ? '  ' : ' ';
    text += `${sanitizeForTerminal(name)}=${fieldText(value, maxLength)}`;
  }
  return { text, runs: [...shown.runs, { from, to: text.length, style: 'faint' }], omittedBytes };
}

function fieldText(value: string, maxLength: number): string {
  const text = sanitizeForTerminal(value.length > maxLength ? value.slice(0, maxLength) : value);
  // Nested values need no quotes, because their brackets delimit them.
  return text === '' || (text.includes(' ') && !/^[[{]/.test(text)) ? `"${text}"` : text;
}

/** Splits a line into sanitized, styled pieces. Columns are counted only if there is a tab to expand. */
function splitIntoPieces(line: string, keepColours: boolean, maxLength: number): readonly AnsiSpan[] {
  if (line.includes('\t')) return toSanitizedSpans(line, keepColours, maxLength);
  const text = line.endsWith('\r') ? line.slice(0, -1) : line;
  return parseAnsiSpans(text, keepColours, maxLength).map((piece) => ({
    text: sanitizeForTerminal(piece.text),
    sgr: piece.sgr,
  }));
}

function joinPieces(pieces: readonly AnsiSpan[]): Omit<LogDisplayText, 'omittedBytes'> {
  const first = pieces[0];
  if (pieces.length === 1 && first?.sgr === '') return { text: first.text, runs: [] };

  const runs: StyledRun[] = [];
  let text = '';
  for (const piece of pieces) {
    const from = text.length;
    text += piece.text;
    if (piece.sgr !== '') runs.push({ from, to: text.length, style: { codes: piece.sgr } });
  }
  return { text, runs };
}
