import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type LayoutOptions, layOutPanes, type PaneNeed } from '../../../source/ui/overview/layout.ts';

const need = (pane: string, kind: PaneNeed['kind'], lines: number, more: Partial<PaneNeed> = {}): PaneNeed => ({
  pane,
  kind,
  lines,
  essentialLines: lines,
  hasProblem: false,
  ...more,
});
const log = need('log', 'log', Infinity);
const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);

function measure(columns: number, rows: number, needs: readonly PaneNeed[]): Record<string, number> {
  const { bands } = layOutPanes({
    columns,
    rows,
    lines: rows - 2,
    needs,
    focused: 'containers',
    filler: 'log',
    zoomed: false,
  });
  const slots = bands.flatMap((band) => band.columns.flatMap((column) => column.slots));
  return Object.fromEntries(slots.map(({ pane, lines }) => [pane, lines]));
}

const project = (services: number, statements = 0) => [
  need('containers', 'services', services + 1),
  need('redis', 'server', 2),
  need('postgres', 'server', 2),
  log,
  need('errors', 'other', 0),
  need('statements', 'other', statements),
  need('clients', 'other', 9),
  need('timeline', 'other', 300),
];

const clusters = (containers: number) => [
  need('containers', 'services', containers + 1, { essentialLines: 2 }),
  need('etcd', 'cluster', 4),
  need('patroni', 'cluster', 4),
  need('redis', 'cluster', 9),
  log,
  need('timeline', 'other', 300),
];

test('every service is shown, a single server takes one line, and an empty pane none', () => {
  expect(measure(80, 24, project(5))).toEqual({
    containers: 7,
    redis: 1,
    postgres: 1,
    log: 11,
    clients: 1,
    timeline: 1,
  });
  expect(measure(120, 40, project(15))).toMatchObject({ containers: 18, log: 16 });
});

test('a highly available stack keeps its panes', () => {
  expect(measure(80, 24, clusters(13))).toMatchObject({ etcd: 5, patroni: 5, redis: 10, log: 6 });
  expect(measure(120, 40, clusters(13))).toMatchObject({ containers: 16, etcd: 6, patroni: 6, redis: 12 });
  const manyApplications = clusters(300).with(0, need('containers', 'services', 301));
  expect(measure(120, 40, manyApplications)).toMatchObject({ etcd: 6, patroni: 6, redis: 12, timeline: 1 });
});

test('statements that come and go take their room from the log alone', () => {
  for (let rows = 15; rows <= 60; rows += 1) {
    const { log, ...others } = measure(120, rows, project(5));
    expect(measure(120, rows, project(5, 30))).toMatchObject(others);
  }
});

const anyNeed = (pane: string, kinds: readonly PaneNeed['kind'][], min: number) =>
  fc
    .tuple(fc.constantFrom(...kinds), fc.integer({ min, max: 70 }), fc.boolean())
    .map(([kind, lines, hasProblem]) => need(pane, kind, lines, { hasProblem }));
const anyNeeds = fc
  .tuple(
    anyNeed('containers', ['services'], 1),
    ...['etcd', 'patroni', 'redis', 'haproxy', 'pgbouncer', 'postgres'].map((pane) =>
      anyNeed(pane, ['cluster', 'server'], 1),
    ),
    fc.constant(log),
    ...['errors', 'statements', 'clients', 'timeline'].map((pane) => anyNeed(pane, ['other'], 0)),
  )
  .chain((needs) => fc.subarray(needs, { minLength: 2 }));

test('any panes fill any screen exactly, and the focused one is open', async () => {
  const size = fc.record({ columns: fc.integer({ min: 60, max: 300 }), rows: fc.integer({ min: 15, max: 90 }) });
  await fc.assert(
    fc.property(
      anyNeeds,
      size,
      fc.nat(),
      fc.nat(6),
      fc.boolean(),
      (needs, { columns, rows }, pick, notices, zoomed) => {
        const panes = needs.map(({ pane }) => pane);
        const focused = panes[pick % panes.length] ?? '';
        const filler = panes.includes('log') ? 'log' : (panes.at(-1) ?? '');
        const options: LayoutOptions = { columns, rows, lines: rows - 2 - notices, needs, focused, filler, zoomed };
        const { bands, open } = layOutPanes(options);

        const heights = bands.flatMap((band) => [
          ...new Set(band.columns.map(({ slots }) => sum(slots.map(({ lines }) => lines)))),
        ]);
        expect(heights).toHaveLength(bands.length);
        expect(sum(heights)).toBe(options.lines);
        for (const band of bands)
          expect(sum(band.columns.map(({ width }) => width)) + (band.hasDivider ? 1 : 0)).toBe(columns);
        expect(open).toContain(focused);
      },
    ),
    { numRuns: 500 },
  );
});
