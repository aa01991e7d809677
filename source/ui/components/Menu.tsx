import { Box } from 'ink';
import { type PropsWithChildren, use } from 'react';
import { fitSpans, paintLine, paintSelectedLine, type Spans, span, spansWidth } from '../../text/spans.ts';
import { sanitizeText, truncateStart } from '../../text/text.ts';
import type { Theme } from '../../text/theme.ts';
import { clampIndex } from '../layers.ts';
import { type AreaSize, ThemeContext } from './Area.tsx';
import { Panel, useDialogInside, useHeight } from './Dialog.tsx';
import { useKeyLayout } from './key-layout.ts';
import { MouseArea, toLayerTarget } from './MouseArea.tsx';
import { Paragraphs } from './Paragraphs.tsx';
import { Rows } from './Rows.tsx';

/** The label is cut if the note on its right needs the room. */
export type MenuItem = readonly [label: Spans, note: Spans];

type MenuProps = PropsWithChildren<{
  readonly title: Spans;
  /** The search text, which follows the title. */
  readonly typed?: string;
  readonly items: readonly MenuItem[];
  readonly index: number;
  /** Limits the items and the children together. */
  readonly maxLines?: number;
  /** Text shown when there are no items. */
  readonly empty?: string;
}>;

/** Returns the room for a menu's items and details. Two lines of the screen beneath stay visible. */
export function useMenuInside(): AreaSize {
  const { columns, lines } = useDialogInside();
  return { columns, lines: lines - 2 };
}

/** Shows the items around the selected one, which is at `index`, and its children below them. */
export function Menu({ title, typed, items, index, maxLines = Infinity, empty = '', children }: MenuProps) {
  const theme = use(ThemeContext);
  const { columns, lines } = useMenuInside();
  const [detailsRef, detailLines] = useHeight();
  const height = Math.max(1, Math.min(items.length, Math.min(maxLines, lines) - detailLines));
  const selected = Math.min(index, items.length - 1);
  const top = clampIndex(selected - Math.floor(height / 2), items.length - height);
  const rows = items
    .slice(top, top + height)
    .map((item, row) => paintItem(item, top + row === selected, columns, theme));
  useKeyLayout({ lines: items.length });
  const corner = items.length > height ? `${top + 1}–${top + height} of ${items.length}` : '';
  const room = columns - spansWidth(title) - corner.length - 2;
  const input = typed === undefined ? [] : [span(`${truncateStart(sanitizeText(typed, Infinity), room)}▏`)];
  return (
    <Panel title={[...title, ...input]} corner={corner}>
      {items.length === 0 && <Paragraphs style="faint">{empty}</Paragraphs>}
      <MouseArea targetAt={(row) => toLayerTarget(top + row)}>
        <Rows lines={rows} />
      </MouseArea>
      <Box ref={detailsRef} flexDirection="column">
        {children}
      </Box>
    </Panel>
  );
}

function paintItem([label, note]: MenuItem, isSelected: boolean, columns: number, theme: Theme): string {
  const noteWidth = spansWidth(note);
  const gap = noteWidth > 0 || isSelected ? ' ' : '';
  const labelWidth = Math.max(0, columns - noteWidth - gap.length);
  return (isSelected ? paintSelectedLine : paintLine)(
    [...fitSpans(label, labelWidth), span(gap), ...note],
    columns,
    theme,
  );
}
