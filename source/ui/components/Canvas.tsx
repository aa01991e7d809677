import { Box, type DOMElement, measureElement, useWindowSize } from 'ink';
import { createContext, type PropsWithChildren, use, useInsertionEffect, useRef } from 'react';
import { sliceStyledLine } from '../../text/text.ts';
import type { RowWriter } from '../terminal/row-writer.ts';
import { Area, type AreaSize, ThemeContext } from './Area.tsx';

export const WriterContext = createContext<Pick<RowWriter, 'setComposer' | 'awaitRender' | 'invalidate'> | null>(null);
export const rowsByBox = new WeakMap<DOMElement, readonly string[]>();

/** A draft is rendered only to tell the next key its layout, and is not sent to the terminal. */
type CanvasProps = PropsWithChildren<AreaSize & { readonly isDraft: boolean }>;

/** The root of the screen. It combines what Ink has drawn with the `<Rows>`, for the writer. */
export function Canvas({ columns, lines, isDraft, children }: CanvasProps) {
  const writer = use(WriterContext);
  const { encode } = use(ThemeContext);
  const root = useRef<DOMElement>(null);
  const windowSize = useWindowSize();
  // biome-ignore lint/correctness/useExhaustiveDependencies: a resize moves or cuts what the terminal shows
  useInsertionEffect(() => writer?.invalidate(), [writer, windowSize]);

  // Insertion effects are the only ones that run before Ink lays out and draws.
  useInsertionEffect(() => {
    // Ink builds an object for each cell of its root (output.js in Ink 8), so the root has none while all are blank.
    root.current?.yogaNode?.setHeight(hasInkOutput(root.current) ? lines : 0);
    writer?.awaitRender();
    writer?.setComposer((text) =>
      isDraft ? null : root.current && compose(root.current, encode(text), { columns, lines }),
    );
  });

  return (
    <Box ref={root} flexDirection="column">
      <Area columns={columns} lines={lines}>
        {children}
      </Area>
    </Box>
  );
}

export const listChildren = ({ childNodes }: DOMElement): readonly DOMElement[] =>
  childNodes.filter((child) => child.nodeName !== '#text');

const hasInkOutput = (node: DOMElement): boolean =>
  node.nodeName === 'ink-text' || node.style.borderStyle !== undefined || listChildren(node).some(hasInkOutput);

/** Returns the terminal's rows. The boxes of a row are visited from left to right, and Ink's text fills the gaps. */
function compose(root: DOMElement, inkText: string, { columns, lines }: AreaSize): readonly string[] {
  const inkLines = inkText.split('\n');
  const rows = Array.from({ length: lines }, (_, row) => ({ ink: inkLines[row] ?? '', text: '', end: 0 }));

  /** Only the rows from `top` up to `bottom` are visible. `measureElement` ignores how far the parents are scrolled. */
  function place(box: DOMElement, top: number, bottom: number, scrolled: number): void {
    const texts = rowsByBox.get(box);
    if (texts === undefined) {
      const clip = box.style.overflowY === 'hidden' ? measureElement(box) : { y: 0, height: Infinity };
      const from = Math.max(top, clip.y - scrolled);
      const to = Math.min(bottom, clip.y - scrolled + clip.height);
      for (const child of listChildren(box)) place(child, from, to, scrolled + (box.style.contentOffsetY ?? 0));
      return;
    }
    const { x, y, width } = measureElement(box);
    const first = y - scrolled;
    for (const [line, row] of rows.entries()) {
      if (line < Math.max(top, first) || line >= Math.min(bottom, first + texts.length)) continue;
      row.text += sliceStyledLine(row.ink, row.end, x) + texts[line - first];
      row.end = x + width;
    }
  }

  place(root, 0, lines, 0);
  return rows.map(({ ink, text, end }) => text + sliceStyledLine(ink, end, columns));
}
