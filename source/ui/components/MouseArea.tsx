import { Box, type DOMElement, measureElement } from 'ink';
import type { PropsWithChildren } from 'react';
import type { MouseTarget, ScreenLayout } from '../layers.ts';
import { listChildren } from './Canvas.tsx';

export type TargetLookup = ScreenLayout['mouseTargetAt'];
const lookups = new WeakMap<DOMElement, TargetLookup>();

/** A row or a choice of the top layer. Without an index, only the wheel has an effect. */
export const toLayerTarget = (index = -1): MouseTarget => ({ pane: null, index: index < 0 ? null : index });

/** A box that the mouse can point at. `targetAt` gets a position within the box. */
export const MouseArea = ({ targetAt, children }: PropsWithChildren<{ readonly targetAt: TargetLookup }>) => (
  <Box ref={(box) => void (box && lookups.set(box, targetAt))} flexDirection="column" flexShrink={0}>
    {children}
  </Box>
);

/** Asks the innermost mouse area that Ink has placed at a position of the terminal. */
export function findMouseTarget(box: DOMElement, row: number, column: number): MouseTarget | null {
  const { x, y, width, height } = measureElement(box);
  if (row < y || row >= y + height || column < x || column >= x + width) return null;
  const inner = listChildren(box).map((child) => findMouseTarget(child, row, column));
  return inner.find((target) => target !== null) ?? lookups.get(box)?.(row - y, column - x) ?? null;
}
