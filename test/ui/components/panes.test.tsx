import { Box, Text } from 'ink';
import { expect, test, vi } from 'vitest';
import { createTableSection, leftAlignedColumn } from '../../../source/text/table.ts';
import { Area } from '../../../source/ui/components/Area.tsx';
import { Canvas, WriterContext } from '../../../source/ui/components/Canvas.tsx';
import { Rows } from '../../../source/ui/components/Rows.tsx';
import { TablePane } from '../../../source/ui/overview/TablePane.tsx';
import { show } from './show.tsx';

function createPane() {
  const cell = vi.fn((name: string) => name);
  const columns = [leftAlignedColumn<string>('name', 'NAME', 10, 1, { cell })];
  const sections = [createTableSection({ columns, rows: ['api', 'db', 'web'], key: (name) => name })];
  const content = { level: 'ok', facts: [], sections, emptyMessage: '' } as const;
  return { cell, props: { id: 'containers', label: '1', title: 'Services', content } };
}

test('a pane scrolls to its selected row, and reports the visible ones', () => {
  const { props } = createPane();
  const { lines, selected, layout, update } = show(
    <TablePane {...props} selectedKey="web" marks={['db']} listsContainers />,
    5,
  );
  expect(lines()[0]).toMatch(/^╭1 Services ─+ 1 marked 2–3 of 3 ╮$/);
  expect([selected(), layout().containers]).toEqual(['web', ['db', 'web']]);
  update(<TablePane {...props} isCollapsed />);
  expect([lines(), layout().containers]).toEqual([[' 1 Services'], null]);
});

test('an unchanged pane does not render', () => {
  const { cell, props } = createPane();
  const { update } = show(<TablePane {...props} />);
  cell.mockClear();
  update(<TablePane {...props} />);
  expect(cell).not.toHaveBeenCalled();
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
