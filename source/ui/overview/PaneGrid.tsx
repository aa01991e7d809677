import { Box } from 'ink';
import { Children, isValidElement, type PropsWithChildren } from 'react';
import type { PaneId } from '../../systems/kit/pane.ts';
import { Area } from '../components/Area.tsx';
import type { LayoutBand } from './layout.ts';

/** Places each child in the slot that its `id` was granted by `layOutPanes`. */
export function PaneGrid({ bands, children }: PropsWithChildren<{ readonly bands: readonly LayoutBand[] }>) {
  const panes = Children.toArray(children).filter(isValidElement<{ readonly id: PaneId }>);
  return bands.map(({ columns }) => (
    <Box key={columns[0]?.slots[0]?.pane} flexShrink={0}>
      {columns.map(({ width, slots }) => (
        <Box key={slots[0]?.pane} flexDirection="column">
          {slots.map(({ pane, lines }) => (
            <Area key={pane} columns={width} lines={lines}>
              {panes.find(({ props }) => props.id === pane)}
            </Area>
          ))}
        </Box>
      ))}
    </Box>
  ));
}
