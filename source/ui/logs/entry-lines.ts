/** The content of an opened entry: its message, then its stack trace or other further lines, and then its fields. */
import { formatDate, formatTimeOfDay } from '../../base/format.ts';
import { stripEscapeSequences } from '../../logs/ansi.ts';
import { formatHeadline, type LogEntry } from '../../logs/entry/entry.ts';
import { findRequestIds } from '../../logs/entry/selectors.ts';
import { classifyTraceLines, type TraceLineKind } from '../../logs/entry/traces.ts';
import { describeCutBytes, readBufferedEntry } from '../../logs/read-buffered.ts';
import { toSanitizedSpans } from '../../logs/sanitize.ts';
import { formatLogSourceName } from '../../logs/source-names.ts';
import type { LogLineId, LogPipeline } from '../../logs/types.ts';
import type { Style } from '../../text/theme.ts';
import type { EntryLine, OpenedEntry } from './log-types.ts';

const traceStyles: Readonly<Record<TraceLineKind, Style>> = {
  exception: 'bad',
  own: 'strong',
  library: 'faint',
  text: 'plain',
};
const blank: EntryLine = { label: '', text: '', style: 'plain' };

const sanitize = (text: string): string =>
  toSanitizedSpans(text, false, text.length)
    .map((piece) => piece.text)
    .join('');

/** Reads the entry that a line belongs to. It is masked in raw mode too, because its values may be stored as mutes. */
export function openEntry({ buffer, follower }: LogPipeline, line: LogLineId): OpenedEntry {
  const head = buffer.head(line.slot);
  const entry = readBufferedEntry(buffer, head, follower.mask);
  const source = buffer.source(head);
  const origin = follower.sources.find((state) => state.source.index === source)?.source;
  const ms = buffer.ms(head);
  const title = [origin && formatLogSourceName(origin), entry.level, `${formatDate(ms)} ${formatTimeOfDay(ms, true)}`];
  return {
    id: buffer.idOf(head),
    source,
    title: title.filter((part) => part != null),
    lines: listEntryLines(entry, describeCutBytes(buffer, head)),
    requestIds: findRequestIds(entry),
  };
}

function listEntryLines(entry: LogEntry, notice: string | null): readonly EntryLine[] {
  const { message, fields, body } = entry;
  const headline = sanitize(formatHeadline(entry));
  const kinds = classifyTraceLines(body);
  const sections: readonly (readonly EntryLine[])[] = [
    notice === null ? [] : [{ label: '', text: notice, style: 'warning' }],
    headline === ''
      ? []
      : [{ label: '', text: headline, style: 'strong', value: { name: null, value: stripEscapeSequences(message) } }],
    body.map((line, index): EntryLine => {
      const style = traceStyles[kinds[index] ?? 'text'];
      return { label: '', text: sanitize(line.replace(/^\t/, '    ')), style };
    }),
    fields.map(({ name, value }) => ({
      label: sanitize(name),
      text: sanitize(value),
      style: 'plain',
      value: { name, value },
    })),
  ];
  return sections
    .filter((section) => section.length > 0)
    .flatMap((section, index) => (index === 0 ? section : [blank, ...section]));
}

export const formatEntryLines = ({ title, lines }: OpenedEntry): readonly string[] => [
  title.join(' '),
  ...lines.map(({ label, text }) => (label === '' ? text : `${label}: ${text}`)),
];
