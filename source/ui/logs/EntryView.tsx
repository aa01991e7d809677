import { useMemo, useState } from 'react';
import { type Spans, span, titleSpans } from '../../text/spans.ts';
import { fitToColumns, padToWidth, sanitizeText, truncateStart, widthOf } from '../../text/text.ts';
import { Frame, useFrameInside } from '../components/Frame.tsx';
import { useKeyLayout } from '../components/key-layout.ts';
import { toLayerTarget } from '../components/MouseArea.tsx';
import { clampIndex } from '../layers.ts';
import type { EntryLine, LogEntryLayer } from './log-types.ts';

type EntryViewProps = { readonly layer: LogEntryLayer; readonly message: string | null };

/** Draws one entry, with its long lines wrapped. `message` is the result of the last key. */
export function EntryView({ layer: { entry, index }, message }: EntryViewProps) {
  const { columns, lines } = useFrameInside();
  const { rows, entryLineOfRow } = useMemo(() => wrapEntryLines(entry.lines, columns), [entry, columns]);
  const page = Math.max(1, lines - (message === null ? 0 : 1));
  const selected = clampIndex(index, rows.length - 1);
  useKeyLayout({ lines: rows.length, page, entryLineOfRow });

  // The rows scroll only as far as needed to show the selected one.
  const [lastTop, setTop] = useState(0);
  const top = clampIndex(Math.min(selected, Math.max(lastTop, selected - page + 1)), rows.length - page);
  if (top !== lastTop) setTop(top);

  const shown = rows.slice(top, top + page);
  const padding = Array.from({ length: page - shown.length }, (): Spans => []);
  const position = `${top + 1}–${top + shown.length} of ${rows.length}`;
  return (
    <Frame
      title={titleSpans('Entry', ...entry.title)}
      corner={rows.length > page ? [span(position, 'faint')] : []}
      rows={message === null ? shown : [...shown, ...padding, [span(sanitizeText(message), 'strong')]]}
      isSelected={(row) => top + row === selected}
      targetAt={(row) => toLayerTarget(row >= 0 && row < shown.length ? top + row : -1)}
    />
  );
}

function wrapEntryLines(lines: readonly EntryLine[], columns: number) {
  const widest = lines.reduce((most, { label }) => Math.max(most, widthOf(label)), 0);
  const labelColumns = Math.min(widest, Math.floor(columns * 0.4));
  const rows: Spans[] = [];
  const entryLineOfRow: number[] = [];
  for (const [index, { label, text, style }] of lines.entries()) {
    let prefix = label === '' ? '' : `${padToWidth(truncateStart(label, labelColumns), labelColumns)}  `;
    const indent = label === '' ? Math.min(text.search(/\S|$/) + 2, Math.floor(columns / 4)) : labelColumns + 2;
    let from = 0;
    do {
      const to = findRowEnd(text, from, columns - widthOf(prefix));
      rows.push([span(prefix, 'faint'), span(text.slice(from, to), style)]);
      entryLineOfRow.push(index);
      prefix = ' '.repeat(indent);
      from = to;
    } while (from < text.length);
  }
  return { rows, entryLineOfRow };
}

/** Breaks after a space, unless that leaves a large gap. A row takes at least one character. */
function findRowEnd(text: string, from: number, columns: number): number {
  const { to } = fitToColumns(text, from, Math.max(2, columns));
  const afterSpace = from + text.slice(from, to).lastIndexOf(' ') + 1;
  return to < text.length && afterSpace > from + (to - from) * 0.7 ? afterSpace : Math.max(to, from + 1);
}
