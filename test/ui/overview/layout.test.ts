import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type LayoutOptions, layOutPanes, type PaneShape } from '../../../source/ui/overview/layout.ts';

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);
const streams = (...panes: string[]) => panes.map((pane): PaneShape => ({ pane, kind: 'stream' }));

/** Returns each band as its panes and its height. */
function describeBands(columns: number, rows: number, shapes: readonly PaneShape[], focused = 'containers'): string[] {
  const isOrdinary = shapes.every(({ kind }) => kind !== 'cluster');
  const options = { columns, rows, lines: rows - 3, shapes, filler: 'log', isOrdinary, focused, zoomed: false };
  return layOutPanes(options).map(({ slots, lines }) => `${slots.map(({ pane }) => pane).join(' ')} ${lines}`);
}

const project = (services: number): readonly PaneShape[] => [
  { pane: 'containers', kind: 'services', lines: services + 1 },
  { pane: 'redis', kind: 'server', lines: 2 },
  { pane: 'postgres', kind: 'server', lines: 2 },
  ...streams('statements', 'clients', 'log', 'timeline', 'errors'),
];

const clusters = (applications: number): readonly PaneShape[] => [
  { pane: 'containers', kind: 'services', lines: applications + 1 },
  { pane: 'etcd', kind: 'cluster', lines: 4 },
  { pane: 'patroni', kind: 'cluster', lines: 4 },
  { pane: 'redis', kind: 'cluster', lines: 9, halfLines: 4 },
  ...streams('log', 'timeline', 'errors'),
];

test.each([
  [80, 24, 5],
  [120, 40, 12],
  [200, 60, 20],
])('at %i×%i, up to %i services are all shown, and leave half of the rows to the log', (columns, rows, most) => {
  for (let services = 1; services <= most; services += 1) {
    const bands = describeBands(columns, rows, project(services));
    expect(bands[0]).toBe(`containers ${services + (rows < 32 ? 2 : 3)}`);
    expect(Number(bands.find((band) => band.startsWith('log'))?.slice('log'.length))).toBeGreaterThanOrEqual(rows / 2);
  }
});

test('services come before the log if all fit, and otherwise scroll above a third of the screen', () => {
  expect(describeBands(80, 24, project(13))).toEqual([
    'containers 15',
    'redis postgres 1',
    'log 4',
    'timeline errors 1',
  ]);
  expect(describeBands(80, 24, project(60))).toEqual([
    'containers 12',
    'redis postgres 1',
    'log 7',
    'timeline errors 1',
  ]);
});

test('a highly available stack keeps its panes, also beside many applications', () => {
  const members = ['etcd patroni 6', 'redis redis 6'];
  expect(describeBands(120, 40, clusters(1))).toEqual(['containers 4', ...members, 'log 14', 'timeline 6', 'errors 1']);
  expect(describeBands(120, 40, clusters(300)).slice(1, 3)).toEqual(members);
  expect(describeBands(80, 24, clusters(1)).slice(1, 3)).toEqual(['etcd patroni 5', 'redis redis 5']);
});

test('a closed pane opens in its place when it has the focus, and only the log pays for that', () => {
  const closed = describeBands(120, 40, project(3));
  const opened = closed.with(1, 'redis 4').with(closed.indexOf('log 25'), 'log 22');
  expect(describeBands(120, 40, project(3), 'redis')).toEqual(opened);
});

const anyTable = (pane: string, kinds: readonly PaneShape['kind'][]) =>
  fc
    .tuple(fc.constantFrom(...kinds), fc.integer({ min: 1, max: 70 }))
    .map(([kind, lines]): PaneShape => ({ pane, kind, lines, halfLines: pane === 'redis' ? lines : undefined }));
const systems = ['etcd', 'patroni', 'redis', 'haproxy', 'pgbouncer', 'postgres'];
const anyShapes = fc
  .tuple(anyTable('containers', ['services']), ...systems.map((pane) => anyTable(pane, ['cluster', 'server'])))
  .chain((tables) => fc.subarray([...tables, ...streams('statements', 'clients', 'log', 'errors')]))
  .map((shapes) => [...shapes, ...streams('timeline')]);

test('any panes fill any screen exactly and in their order, and the focused one is open', async () => {
  const size = fc.record({ columns: fc.integer({ min: 60, max: 300 }), rows: fc.integer({ min: 15, max: 90 }) });
  const flags = fc.record({ isOrdinary: fc.boolean(), zoomed: fc.boolean() });
  await fc.assert(
    fc.property(anyShapes, size, fc.nat(), flags, (shapes, { columns, rows }, pick, flags) => {
      const panes = shapes.map(({ pane }) => pane);
      const focused = panes[pick % panes.length] ?? '';
      const filler = ['log', 'statements'].find((pane) => panes.includes(pane)) ?? 'timeline';
      const options: LayoutOptions = { columns, rows, lines: rows - 3, shapes, focused, filler, ...flags };
      const bands = layOutPanes(options);

      expect(sum(bands.map(({ lines }) => lines))).toBe(options.lines);
      for (const { slots, hasDivider, lines } of bands) {
        expect(sum(slots.map((slot) => slot.columns)) + Number(hasDivider)).toBe(columns);
        if (slots[0]?.form === 'open') expect(lines).toBeGreaterThan(columns >= 100 && rows >= 32 ? 2 : 1);
      }
      const slots = bands.flatMap((band) => band.slots);
      const placed = [...new Set(slots.map(({ pane }) => pane))];
      expect(placed).toEqual(panes.filter((pane) => placed.includes(pane)));
      expect(slots).toContainEqual(expect.objectContaining({ pane: focused, form: 'open' }));
    }),
    { numRuns: 1_000 },
  );
});
