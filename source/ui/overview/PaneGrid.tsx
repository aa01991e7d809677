import { Box } from 'ink';
import { createContext, Fragment, memo, type ReactNode, use } from 'react';
import { Area, ThemeContext } from '../components/Area.tsx';
import { Boundary } from '../components/Boundary.tsx';
import { Rows } from '../components/Rows.tsx';
import { UndrawnPane } from '../frame/Failures.tsx';
import type { LayoutBand, PaneSlot } from './layout.ts';

type GridProps = { readonly bands: readonly LayoutBand[] };
type DrawSlot = (slot: PaneSlot) => ReactNode;

const DrawContext = createContext<DrawSlot>(() => null);
const Slot = ({ slot }: { readonly slot: PaneSlot }) => (
  <Boundary task={`draw the ${slot.pane} pane`} fallback={<UndrawnPane />}>
    {use(DrawContext)(slot)}
  </Boundary>
);

/** Places the panes in the slots of `layOutPanes`. */
export const PaneGrid = ({ bands, draw }: GridProps & { readonly draw: DrawSlot }) => (
  <DrawContext value={draw}>
    <Bands bands={bands} />
  </DrawContext>
);

function Divider({ lines }: { readonly lines: number }) {
  const line = use(ThemeContext).paint.faint('│');
  return (
    <Area columns={1} lines={lines}>
      <Rows lines={Array.from({ length: lines }, () => line)} />
    </Area>
  );
}

/** The boxes render only when the layout changes. */
const Bands = memo(({ bands }: GridProps) =>
  bands.map(({ lines, slots, hasDivider }) => (
    <Box key={slots[0]?.pane} flexShrink={0}>
      {slots.map((slot, index) => (
        <Fragment key={`${slot.pane} ${slot.half}`}>
          {hasDivider && index > 0 && <Divider lines={lines} />}
          <Area columns={slot.columns} lines={lines}>
            <Slot slot={slot} />
          </Area>
        </Fragment>
      ))}
    </Box>
  )),
);
