import { type Spans, span } from '../../text/spans.ts';
import { clampIndex } from '../layers.ts';
import { Frame, filterSpans, useFrameInside } from './Frame.tsx';
import { useKeyLayout } from './key-layout.ts';
import { toLayerTarget } from './MouseArea.tsx';

/** An array of lines, or an object that builds only the requested lines on demand. */
export type LazyLines = { readonly length: number; slice(from: number, to: number): readonly Spans[] };

/** A range of lines; `to` is exclusive. */
export type LineRange = { readonly from: number; readonly to: number };

type ScrollPosition = { readonly top: number; readonly filter?: string };

/** Returns the lines that fit in a frame and its corner's text, and lets the keys scroll them. */
export function useScroll(length: number, { top, filter = '' }: ScrollPosition): LineRange & { corner: Spans } {
  const { lines } = useFrameInside();
  useKeyLayout({ lines: length, page: Math.max(1, lines) });
  const from = clampIndex(top, length - lines);
  const to = Math.min(length, from + lines);
  const position = length > lines ? [span(`${from + 1}–${to} of ${length}`, 'faint')] : [];
  return { from, to, corner: [...filterSpans(filter), ...position] };
}

type ScrollViewProps = {
  readonly title: Spans;
  readonly lines: LazyLines;
  readonly position: ScrollPosition;
  readonly selected?: LineRange;
  /** Returns the index of the row that a click on a line selects, or -1. */
  readonly rowAt?: (line: number) => number;
};

/** A frame whose lines the keys and the mouse wheel scroll. */
export function ScrollView({ title, lines, position, selected, rowAt }: ScrollViewProps) {
  const { from, to, corner } = useScroll(lines.length, position);
  const isSelected = (row: number) => selected !== undefined && from + row >= selected.from && from + row < selected.to;
  const targetAt = (row: number) => toLayerTarget(row >= 0 && from + row < to ? rowAt?.(from + row) : -1);
  return (
    <Frame title={title} corner={corner} rows={lines.slice(from, to)} isSelected={isSelected} targetAt={targetAt} />
  );
}
