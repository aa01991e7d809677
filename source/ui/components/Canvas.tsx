import { stripVTControlCharacters } from 'node:util';
import { Box, type DOMElement, measureElement, useWindowSize } from 'ink';
import {
  createContext,
  type PropsWithChildren,
  type ReactNode,
  use,
  useInsertionEffect,
  useRef,
  useState,
} from 'react';
import { sliceStyledLine, widthOf } from '../../text/text.ts';
import {
  hasBackground,
  hasInkOutput,
  intersect,
  isEmpty,
  isText,
  listPlacedNodes,
  setDrawnLines,
} from '../ink/nodes.ts';
import type { RowWriter } from '../terminal/row-writer.ts';
import { Area, type AreaSize, ThemeContext } from './Area.tsx';

export const WriterContext = createContext<Pick<RowWriter, 'setComposer' | 'awaitRender' | 'invalidate'> | null>(null);
/** False while a canvas hands the `<Rows>` to the writer itself. */
export const InkDrawsRowsContext = createContext(true);
/** The lines of each `<Rows>`, by the empty box that keeps their place in Ink's layout. */
export const rowsByBox = new WeakMap<DOMElement, readonly string[]>();

/** A draft frame is not sent to the terminal. It is rendered only to update the layout that the next key needs. */
type CanvasProps = PropsWithChildren<AreaSize & { readonly isDraft: boolean }>;

/**
 * The root of the screen. For speed, `<Rows>` bypass Ink: this inserts their lines into Ink's output and passes the
 * result to the `RowWriter`. If they overlap other content, it renders again, and Ink draws the whole frame.
 */
export function Canvas({ columns, lines, isDraft, children }: CanvasProps) {
  const writer = use(WriterContext);
  const { encode } = use(ThemeContext);
  const root = useRef<DOMElement>(null);
  // The children whose `<Rows>` could not be inserted. The next frame has new children, and so tries again.
  const [childrenForInk, setChildrenForInk] = useState<ReactNode>(null);
  const inkDrawsRows = writer === null || childrenForInk === children;
  const windowSize = useWindowSize();
  // biome-ignore lint/correctness/useExhaustiveDependencies: a resize moves or cuts what the terminal shows
  useInsertionEffect(() => writer?.invalidate(), [writer, windowSize]);

  function composeFrame(inkText: string): readonly string[] | null {
    if (isDraft || root.current === null) return null;

    const inkLines = encode(inkText).split('\n');
    const rows = Array.from({ length: lines }, (_, row) => inkLines[row] ?? '');
    if (inkDrawsRows) return rows.map((row) => sliceStyledLine(row, 0, columns));

    const composed = insertRows(root.current, rows, columns);
    if (composed === null) setChildrenForInk(children);
    return composed;
  }

  // Insertion effects are the only ones that run before Ink lays out and draws.
  useInsertionEffect(() => {
    if (root.current !== null) setDrawnLines(root.current, hasInkOutput(root.current) ? lines : 0);
    writer?.awaitRender();
    writer?.setComposer(composeFrame);
  });

  return (
    <Box ref={root} flexDirection="column">
      <Area columns={columns} lines={lines}>
        <InkDrawsRowsContext value={inkDrawsRows}>{children}</InkDrawsRowsContext>
      </Area>
    </Box>
  );
}

/** Returns Ink's lines with the `<Rows>` in them. Null if any of those overlaps something else, or is cut at a side. */
function insertRows(root: DOMElement, inkLines: readonly string[], columns: number): readonly string[] | null {
  // Ink was given no lines to draw, but a child has since rendered text on its own, so Ink must draw again.
  if (measureElement(root).height === 0 && hasInkOutput(root)) return null;

  const screen = { left: 0, top: 0, right: columns, bottom: inkLines.length };
  const placed = listPlacedNodes(root, screen);
  if (placed.some(({ node }) => hasBackground(node))) return null;

  const shown = placed.filter(({ visible }) => !isEmpty(visible));
  const inkTexts = shown.filter(({ node }) => isText(node));
  const boxes = shown.filter(({ node }) => rowsByBox.has(node)).sort((a, b) => a.bounds.left - b.bounds.left);
  // Each row is built from left to right. `text` is its finished part, which reaches up to the column `end`.
  const rows = inkLines.map((ink) => ({ ink, text: '', end: 0 }));

  for (const { node, bounds, visible } of boxes) {
    const { left, right } = bounds;
    if (visible.left !== left || visible.right !== right) return null;
    if (inkTexts.some((other) => !isEmpty(intersect(other.visible, visible)))) return null;

    const texts = rowsByBox.get(node) ?? [];
    for (const [index, row] of rows.slice(visible.top, visible.bottom).entries()) {
      if (row.end > left || hasCharacters(row.ink, left, right)) return null;
      row.text += sliceStyledLine(row.ink, row.end, left) + texts[visible.top - bounds.top + index];
      row.end = right;
    }
  }
  return rows.map(({ ink, text, end }) => text + sliceStyledLine(ink, end, columns));
}

/** Whether Ink drew anything in the columns [from, to), such as a border or even half of a wide character. */
function hasCharacters(line: string, from: number, to: number): boolean {
  if (line === '') return false;
  const plain = stripVTControlCharacters(line);
  const withoutRange = sliceStyledLine(plain, 0, from) + sliceStyledLine(plain, to, widthOf(plain));
  return withoutRange.replaceAll(' ', '') !== plain.replaceAll(' ', '');
}
