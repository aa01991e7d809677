import { Box } from 'ink';
import {
  Children,
  createContext,
  Fragment,
  isValidElement,
  memo,
  type PropsWithChildren,
  type ReactNode,
  use,
} from 'react';
import type { PaneId } from '../../systems/contract/pane.ts';
import { Area, ThemeContext } from '../components/Area.tsx';
import { Boundary } from '../components/Boundary.tsx';
import { Rows } from '../components/Rows.tsx';
import { UndrawnPane } from '../frame/Failures.tsx';
import type { LayoutBand } from './layout.ts';

type GridProps = { readonly bands: readonly LayoutBand[] };
const PanesContext = createContext<ReadonlyMap<PaneId, ReactNode>>(new Map());
const Slot = ({ id }: { readonly id: PaneId }) => (
  <Boundary task={`draw the ${id} pane`} fallback={<UndrawnPane />}>
    {use(PanesContext).get(id)}
  </Boundary>
);

/** Places each child in the slot that its `id` was granted by `layOutPanes`. */
export function PaneGrid({ bands, children }: PropsWithChildren<GridProps>) {
  const panes = Children.toArray(children).filter(isValidElement<{ readonly id: PaneId }>);
  return (
    <PanesContext value={new Map(panes.map((pane) => [pane.props.id, pane]))}>
      <Bands bands={bands} />
    </PanesContext>
  );
}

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
  bands.map(({ columns, hasDivider }) => (
    <Box key={columns[0]?.slots[0]?.pane} flexShrink={0}>
      {columns.map(({ width, slots }, index) => (
        <Fragment key={slots[0]?.pane}>
          {hasDivider && index > 0 && <Divider lines={slots.reduce((sum, { lines }) => sum + lines, 0)} />}
          <Box flexDirection="column">
            {slots.map(({ pane, lines }) => (
              <Area key={pane} columns={width} lines={lines}>
                <Slot id={pane} />
              </Area>
            ))}
          </Box>
        </Fragment>
      ))}
    </Box>
  )),
);
