import { displayWidth, formatTimeOfDay } from '../../base/format.ts';
import { stripEscapeSequences } from '../../logs/ansi.ts';
import { formatLogTimestamp } from '../../logs/archive/archive-format.ts';
import { readLogEntry } from '../../logs/entry/entry.ts';
import { summarizeEntry } from '../../logs/entry/summary.ts';
import { classifyTraceLines, type TraceLineKind } from '../../logs/entry/traces.ts';
import type { QueuedLogLine } from '../../logs/merge.ts';
import { toSanitizedSpans } from '../../logs/sanitize.ts';
import { formatLogSourceName } from '../../logs/source-names.ts';
import type { LogLevel } from '../../logs/types.ts';
import { assignServiceColours, type ServiceColour, serviceColours } from '../../text/theme.ts';
import { decodeLogLine, type QueuedEntry } from './logs-entries.ts';
import type { LogSourceRegistry } from './logs-sources.ts';

/** Formats entries for output. The caller owns the returned buffer. */
export type LogFormatter = (entries: readonly QueuedEntry[]) => Buffer;

export type TextLogFormatterOptions = {
  readonly sources: LogSourceRegistry;
  /** Whether to add colours; on a terminal, the lines' own colours are also kept. */
  readonly color: boolean;
  /** Whether output goes to a terminal. If so, control sequences are neutralised; otherwise bytes pass unchanged. */
  readonly terminal: boolean;
  /** Whether a terminal gets the lines as they are, and not as the screen shows them. */
  readonly isRaw: boolean;
  /** Whether to strip escape sequences, regardless of the destination. */
  readonly strip: boolean;
  readonly timestamps: boolean;
};

/** ANSI SGR codes. */
const styles = { bold: '1', dim: '2', red: '31', boldRed: '1;31', boldYellow: '1;33' } as const;
const traceStyles: Readonly<Record<TraceLineKind, string>> = {
  exception: styles.red,
  own: styles.bold,
  library: styles.dim,
  text: '',
};
const levelLetters: Readonly<Partial<Record<LogLevel, string>>> = { warning: 'W ', error: 'E ', fatal: 'F ' };
const newlineByte = 10;

/** Formats lines as `service | text`, with names padded to the longest one. */
export function createTextLogFormatter(options: TextLogFormatterOptions): LogFormatter {
  const { sources, color, terminal, isRaw, strip, timestamps } = options;
  const formatName = createNameFormatter(sources, color);
  const canCopyBytes = !terminal && !strip && !color;

  /** Prints the row that the screen shows. A terminal cannot open an entry, so its further lines follow. */
  function formatEntry({ lines, level, isFragment }: QueuedEntry): string {
    const [{ at, source, kind }] = lines;
    const time = timestamps ? formatLogTimestamp(at) : formatTimeOfDay(at.ms, true);
    const name = `${formatName(source)} ${paint('|', chooseSeparatorStyle(level), color)}`;
    const start = `${paint(time, styles.dim, color)} ${name}`;
    const texts = lines.map(decodeLogLine);
    if (kind === 'note') return `${start} ${formatSpans(`-- ${texts[0]}`, styles.dim)}\n`;

    const entry = isFragment ? null : readLogEntry(texts);
    const body = entry?.body ?? texts;
    const kinds = classifyTraceLines(body);
    const rows = body.map(
      (line, index) => `${' '.repeat(time.length)} ${name}   ${formatSpans(line, traceStyles[kinds[index] ?? 'text'])}`,
    );
    if (entry !== null) {
      const { message, fields } = summarizeEntry(entry);
      const parts = [formatSpans(message, chooseTextStyle(level)), formatSpans(fields, styles.dim)];
      rows.unshift(`${start} ${levelLetters[level ?? 'info'] ?? ''}${parts.filter((part) => part !== '').join('  ')}`);
    }
    return `${rows.join('\n')}${cutNote(lines.reduce((sum, { cut }) => sum + cut, 0))}\n`;
  }

  function formatLine(line: QueuedLogLine, level: LogLevel | null): string {
    const mark = paint('|', chooseSeparatorStyle(level), color);
    const stamp = timestamps ? `${paint(formatLogTimestamp(line.at), styles.dim, color)} ` : '';
    const text = line.kind === 'note' ? `-- ${decodeLogLine(line)}` : decodeLogLine(line);
    const style = line.kind === 'note' ? styles.dim : chooseTextStyle(level);
    let body = text;
    if (terminal) body = formatSpans(text, style);
    else if (strip) body = stripEscapeSequences(text);
    return `${formatName(line.source)} ${mark} ${stamp}${body}${cutNote(line.cut)}\n`;
  }

  function formatSpans(text: string, style: string): string {
    return toSanitizedSpans(text, color, text.length)
      .map((piece) => paint(piece.text, piece.sgr === '' ? style : piece.sgr, color))
      .join('');
  }

  if (terminal && !isRaw) return (entries) => Buffer.from(entries.map(formatEntry).join(''));
  if (!canCopyBytes)
    return (entries) =>
      Buffer.from(entries.flatMap(({ lines, level }) => lines.map((line) => formatLine(line, level))).join(''));

  // The fast path copies each line's bytes without decoding them.
  return (entries) => {
    const lines = entries.flatMap((entry) => entry.lines);
    // Allow 3 bytes per character of a name, for UTF-8.
    let length = 0;
    for (const { source, start, end } of lines) length += end - start + 3 * formatName(source).length + fixedBytes;
    const bytes = Buffer.allocUnsafe(length);
    let offset = 0;
    const prefixes: Buffer[] = [];

    for (const line of lines) {
      const prefix = prefixes[line.source] ?? Buffer.from(`${formatName(line.source)} | `);
      prefixes[line.source] = prefix;
      // For a few bytes, a loop is faster than a call of `copy` or `write`.
      for (let index = 0; index < prefix.length; index++) bytes[offset++] = prefix[index] as number;
      if (timestamps) offset += bytes.write(`${formatLogTimestamp(line.at)} `, offset);
      if (line.kind === 'note') offset += bytes.write('-- ', offset);
      offset += line.chunk.copy(bytes, offset, line.start, line.end);
      if (line.cut > 0) offset += bytes.write(cutNote(line.cut), offset);
      bytes[offset++] = newlineByte;
    }
    return bytes.subarray(0, offset);
  };
}

/** Space reserved per line for the timestamp, separators and truncation note. */
const fixedBytes = 100;

const cutNote = (cut: number): string => (cut === 0 ? '' : ` … ${cut} bytes left out`);

function createNameFormatter(sources: LogSourceRegistry, color: boolean): (source: number) => string {
  const names = new Map<number, string>();
  let measured: LogSourceRegistry['all'] | null = null;
  let columns = 0;
  const hues = new Map<string, ServiceColour>();

  return (source) => {
    if (sources.all !== measured) {
      measured = sources.all;
      columns = Math.max(...sources.all.map((origin) => displayWidth(formatLogSourceName(origin))));
      assignServiceColours(sources.all.map(formatLogSourceName), hues);
      names.clear();
    }

    const cached = names.get(source);
    if (cached !== undefined) return cached;

    const origin = sources.get(source);
    const name = origin === null ? '' : formatLogSourceName(origin);
    const padded = name + ' '.repeat(Math.max(0, columns - displayWidth(name)));
    const hue = hues.get(name);
    const shown = hue === undefined ? padded : paint(padded, serviceColours[hue], color);
    names.set(source, shown);
    return shown;
  };
}

function chooseSeparatorStyle(level: LogLevel | null): string {
  if (level === 'error' || level === 'fatal') return styles.boldRed;
  return level === 'warning' ? styles.boldYellow : styles.dim;
}

/** Returns the SGR code for a line's text. Warnings are bold, because yellow is unreadable on white. */
function chooseTextStyle(level: LogLevel | null): string {
  if (level === 'error' || level === 'fatal') return styles.red;
  if (level === 'warning') return styles.bold;
  return level === 'debug' ? styles.dim : '';
}

function paint(text: string, codes: string, color: boolean): string {
  return color && codes !== '' && text !== '' ? `\x1b[${codes}m${text}\x1b[0m` : text;
}
