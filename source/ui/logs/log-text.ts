import { type AnsiSpan, parseAnsiSpans } from '../../logs/ansi.ts';
import { findFailedStatus, hasFailedStatus, joinSummary, summarizeEntry } from '../../logs/entry/summary.ts';
import { countSkippedLines, readBufferedEntry } from '../../logs/read-buffered.ts';
import { sanitizeForTerminal, toSanitizedSpans } from '../../logs/sanitize.ts';
import type { LogBuffer } from '../../logs/types.ts';
import type { LogDisplayText, StyledRun } from './log-rows.ts';
import type { LogDisplayOptions } from './log-types.ts';

const isUtf8Continuation = (byte: number): boolean => (byte & 0xc0) === 0x80;

/**
 * Returns the text to display within `columns`: the masked summary of the entry that begins at `slot`, or that line's
 * original text in raw mode.
 */
export function decodeLogDisplayText(
  buffer: LogBuffer,
  slot: number,
  display: LogDisplayOptions,
  columns: number,
  mask: (line: string) => string,
): LogDisplayText {
  // This limit is in UTF-16 code units, of which a character can take two.
  const maxLength = columns * 2 + 64;
  if (display.raw) return decodeRawLine(buffer, slot, display, maxLength);

  const entry = readBufferedEntry(buffer, slot, mask);
  const summary = summarizeEntry(entry, countSkippedLines(buffer, slot));
  const message = joinPieces(splitIntoPieces(summary.message, display.ansi, maxLength));
  const fields = sanitizeForTerminal(summary.fields.slice(0, maxLength));
  const text = joinSummary({ ...summary, message: message.text, fields });
  const more = summary.more === '' ? '' : ` ${summary.more}`;
  // `cut` counts the bytes that were already dropped when the line was stored.
  const omittedBytes =
    buffer.cut(slot) + Math.max(0, summary.message.length - maxLength) + Math.max(0, summary.fields.length - maxLength);
  const shown = display.wrap ? text + more : text;
  // An access log reports a 5xx answer at its usual level.
  const at = message.runs.length === 0 ? findFailedStatus(message.text) : -1;
  const status = at >= 0 && hasFailedStatus(entry) ? [{ from: at, to: at + 3, style: 'bad' as const }] : [];
  const runs = [...message.runs, ...status, { from: message.text.length, to: shown.length, style: 'faint' as const }];
  return { text: shown, runs, omittedBytes, more };
}

/** Only the start of a long line is decoded, so the cost depends on the visible part. */
function decodeRawLine(
  buffer: LogBuffer,
  slot: number,
  { ansi }: LogDisplayOptions,
  maxLength: number,
): LogDisplayText {
  const bytes = buffer.bytes(slot);
  // A code unit can take three bytes, and invisible escape codes take more.
  let end = Math.min(bytes.length, maxLength * 2 + 896);
  // Never cut inside a UTF-8 character.
  while (end < bytes.length && isUtf8Continuation(bytes[end] ?? 0)) end -= 1;
  const pieces = splitIntoPieces(bytes.toString('utf8', 0, end), ansi, maxLength);
  return { ...joinPieces(pieces), omittedBytes: bytes.length - end + buffer.cut(slot) };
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
