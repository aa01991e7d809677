import { Box, Text } from 'ink';
import { expect, test, vi } from 'vitest';
import { createTableSection, leftAlignedColumn } from '../../../source/text/table.ts';
import { createTheme } from '../../../source/text/theme.ts';
import { Area } from '../../../source/ui/components/Area.tsx';
import { Canvas, WriterContext } from '../../../source/ui/components/Canvas.tsx';
import { Rows } from '../../../source/ui/components/Rows.tsx';
import { initialUiState } from '../../../source/ui/layers.ts';
import { paneById } from '../../../source/ui/overview/panes.ts';
import { selectSummary, selectVisibleRows, TablePane } from '../../../source/ui/overview/TablePane.tsx';
import { eventOf } from '../../helpers/events.ts';
import { healthySnapshot, now } from '../../helpers/snapshots.ts';
import { drawScreen } from '../screens/draw-screen.tsx';
import { viewOf } from '../screens/screen.ts';
import { show } from './show.tsx';

function createPane(rows = ['api', 'db', 'web']) {
  const columns = [leftAlignedColumn<string>('name', 'NAME', 10, 1, { cell: (name) => name })];
  const sections = [createTableSection({ columns, rows, key: (name) => name })];
  return { pane: paneById('containers'), content: { level: 'ok', facts: [], sections, emptyMessage: '' } } as const;
}

test('a pane scrolls to its selected row, or collapses to its title', () => {
  const pane = { ...createPane(), selectedKey: 'web', marks: ['db'] };
  const props = selectVisibleRows(pane, { columns: 60, lines: 5 }, 'boxed');
  const { lines, selected, update } = show(<TablePane {...props} />, 5);
  expect(lines()[0]).toMatch(/^╭1 Containers ─+ 1 marked 2–3 of 3 ╮$/);
  expect([selected(), props.rows.map(({ key }) => key)]).toEqual(['web', [null, 'db', 'web']]);
  update(<TablePane {...selectSummary(pane, 60)} />);
  expect(lines()).toEqual([' 1 Containers']);
});

test('a poll renders only the panes that it changes', () => {
  const theme = createTheme({ LANG: 'C.UTF-8' });
  const edges = [vi.spyOn(theme.paint, 'faint'), vi.spyOn(theme.paint, 'cyan')];
  const features = { layerViews: null, logs: null, drills: null, actions: null, connections: null, doctor: null };
  const flags = { refreshing: false, readOnly: false, isExitPending: false };
  function countRenderedPanes(text: string): number {
    for (const edge of edges) edge.mockClear();
    const view = viewOf(healthySnapshot(), [eventOf({ id: 1, at: now, text })]);
    drawScreen({ ...features, ...flags, view, state: initialUiState, columns: 120, rows: 40, now, theme });
    return edges.flatMap(({ mock }) => mock.calls).filter(([painted]) => painted === '╭').length;
  }
  expect(['an event', 'an event', 'another event'].map(countRenderedPanes)).toEqual([6, 0, 1]);
});

test("with a writer, Ink only places the rows, and the canvas puts them beside Ink's text", () => {
  const writer = { setComposer: vi.fn(), awaitRender: vi.fn(), invalidate: vi.fn() };
  const { lines } = show(
    <WriterContext value={writer}>
      <Canvas columns={12} lines={2} isDraft={false}>
        <Box>
          <Text>数a</Text>
          <Area columns={3} lines={2}>
            <Rows lines={['one', 'two']} />
          </Area>
          <Text>end</Text>
        </Box>
      </Canvas>
    </WriterContext>,
  );
  expect(lines()).toEqual(['数a   end']);
  expect(writer.setComposer.mock.lastCall?.[0](lines().join('\n'))).toEqual(['数aoneend   ', '   two      ']);
});
