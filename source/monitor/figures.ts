import type { System } from '../base/topology.ts';
import { membersIn } from '../stack/clusters.ts';
import type { ContainerRow, Report } from '../stack/report.ts';
import { type FigureOf, MiB, ofRow } from '../systems/kit/figures.ts';
import { type Reports, systems } from '../systems/systems.ts';

type Rows = { readonly containers: ContainerRow } & {
  readonly [Kind in System]: Reports[Kind]['members'][number];
};
/** The kind of row that a metric belongs to: containers, or the members of one system. */
export type FigureKind = keyof Rows;
type Figures = { readonly [Kind in FigureKind]: readonly FigureOf<Rows[Kind]>[] };

const containers: Figures['containers'] = [
  ofRow('cpuPercent', { key: 'cpu', label: 'cpu', unit: 'percent', floor: 10 }),
  ofRow('memoryBytes', { key: 'memory', label: 'memory', unit: 'bytes', floor: MiB, level: true }),
  ofRow('receivedBytesPerSecond', { key: 'received', label: 'received', unit: 'bytes/s', floor: 4_096 }),
  ofRow('sentBytesPerSecond', { key: 'sent', label: 'sent', unit: 'bytes/s', floor: 4_096 }),
];

/** The single list of metrics whose history is kept. History and graphs are derived from it and follow its order. */
export const figures = {
  containers,
  ...Object.fromEntries(Object.entries(systems).map(([name, system]) => [name, system.figures])),
} as Figures;

export const figureKinds = Object.keys(figures) as readonly FigureKind[];

/** Returns the key for a row's metrics: its name, or its ID for a container without a name. */
export const figureOwner = (row: { readonly name: string; readonly id?: string }): string => row.name || (row.id ?? '');

/** Calls `visit` for each row of a report, with a function that reads the row's metrics by their index in the list. */
export function readFigures(
  report: Report,
  visit: (kind: FigureKind, owner: string, read: (figure: number) => number | null) => void,
): void {
  const all = <Kind extends FigureKind>(
    kind: Kind,
    rows: readonly (Rows[Kind] & { readonly name: string })[],
  ): void => {
    const list = figures[kind];
    for (const row of rows) visit(kind, figureOwner(row), (figure) => list[figure]?.read(row) ?? null);
  };
  all('containers', report.containers);
  for (const kind of figureKinds) if (kind !== 'containers') all(kind, membersIn(report, kind));
}

/** Returns one owner's metric values from a report, in list order. Empty if the report has no such row. */
export function figuresIn(report: Report, of: FigureKind, owner: string): readonly (number | null)[] {
  let found: readonly (number | null)[] = [];
  readFigures(report, (kind, name, read) => {
    if (kind === of && name === owner) found = figures[kind].map((_, index) => read(index));
  });
  return found;
}
