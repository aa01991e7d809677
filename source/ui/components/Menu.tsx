import type { PropsWithChildren } from 'react';
import { fitSpans, type Spans, span, spansWidth } from '../../text/spans.ts';
import { clampIndex } from '../layers.ts';
import { type AreaSize, useArea } from './Area.tsx';
import { Panel, useDialogInside } from './Dialog.tsx';
import { useKeyLayout } from './key-layout.ts';
import { Line } from './Line.tsx';
import { MouseArea, toLayerTarget } from './MouseArea.tsx';

/** The label is cut if the note on its right needs the room. */
export type MenuItem = readonly [label: Spans, note: Spans];

type MenuProps = PropsWithChildren<{
  readonly title: Spans;
  readonly items: readonly MenuItem[];
  readonly index: number;
  readonly maxItems?: number;
  /** Text shown when there are no items. */
  readonly empty?: string;
}>;

/** Returns the room for a menu's items and details. Two lines of the screen beneath stay visible. */
export function useMenuInside(): AreaSize {
  const { columns, lines } = useDialogInside();
  return { columns, lines: lines - 2 };
}

/** Shows the items around the selected one, which is at `index`, and its children below them. */
export function Menu({ title, items, index, maxItems = Infinity, empty = '', children }: MenuProps) {
  const height = Math.max(1, Math.min(items.length, maxItems, useMenuInside().lines));
  const selected = Math.min(index, items.length - 1);
  const top = clampIndex(selected - Math.floor(height / 2), items.length - height);
  useKeyLayout({ lines: items.length });
  return (
    <Panel title={title} corner={items.length > height ? `${top + 1}–${top + height} of ${items.length}` : ''}>
      {items.length === 0 && <Line style="faint">{empty}</Line>}
      {items.slice(top, top + height).map((item, row) => (
        <MouseArea key={top + row} targetAt={() => toLayerTarget(top + row)}>
          <Item item={item} isSelected={top + row === selected} />
        </MouseArea>
      ))}
      {children}
    </Panel>
  );
}

function Item({ item: [label, note], isSelected }: { readonly item: MenuItem; readonly isSelected: boolean }) {
  const noteWidth = spansWidth(note);
  const gap = noteWidth > 0 || isSelected ? ' ' : '';
  const labelWidth = Math.max(0, useArea().columns - noteWidth - gap.length);
  return <Line isSelected={isSelected}>{[...fitSpans(label, labelWidth), span(gap), ...note]}</Line>;
}
