import type { SystemName } from '../base/topology.ts';
import type { ReportsBySystem } from '../model/by-system.ts';
import type { ContainerRow, Report } from '../model/report.ts';
import { membersIn } from '../stack/clusters.ts';
import { MiB, type RowMetric, rowMetric } from '../systems/contract/metrics.ts';
import { systems } from '../systems/systems.ts';

type Rows = { readonly containers: ContainerRow } & {
  readonly [Kind in SystemName]: ReportsBySystem[Kind]['members'][number];
};
/** The kind of row that a metric belongs to: containers, or the members of one system. */
export type MetricRowKind = keyof Rows;
type MetricsByKind = { readonly [Kind in MetricRowKind]: readonly RowMetric<Rows[Kind]>[] };

const containers: MetricsByKind['containers'] = [
  rowMetric('cpuPercent', { key: 'cpu', label: 'cpu', unit: 'percent', minScale: 10 }),
  rowMetric('memoryBytes', { key: 'memory', label: 'memory', unit: 'bytes', minScale: MiB, autoBaseline: true }),
  rowMetric('receivedBytesPerSecond', { key: 'received', label: 'received', unit: 'bytes/s', minScale: 4_096 }),
  rowMetric('sentBytesPerSecond', { key: 'sent', label: 'sent', unit: 'bytes/s', minScale: 4_096 }),
];

/** The single list of metrics whose history is kept. History and graphs are derived from it and follow its order. */
export const trackedMetrics = {
  containers,
  ...Object.fromEntries(Object.entries(systems).map(([name, system]) => [name, system.metrics])),
} as MetricsByKind;

export const metricRowKinds = Object.keys(trackedMetrics) as readonly MetricRowKind[];

/** Returns the key for a row's metrics: its name, or its ID for a container without a name. */
export const metricRowKeyOf = (row: { readonly name: string; readonly id?: string }): string =>
  row.name || (row.id ?? '');

/** Calls `visit` for each row of a report, with a function that reads the row's metrics by their index in the list. */
export function forEachMetricRow(
  report: Report,
  visit: (kind: MetricRowKind, owner: string, read: (metricIndex: number) => number | null) => void,
): void {
  const visitRows = <Kind extends MetricRowKind>(kind: Kind, rows: readonly (Rows[Kind] & { name: string })[]) => {
    const metrics = trackedMetrics[kind];
    for (const row of rows) visit(kind, metricRowKeyOf(row), (metricIndex) => metrics[metricIndex]?.read(row) ?? null);
  };
  visitRows('containers', report.containers);
  for (const kind of metricRowKinds) if (kind !== 'containers') visitRows(kind, membersIn(report, kind));
}

/** Returns the metric values of the row named `owner`, in the order of `trackedMetrics`. Empty if there is no such row. */
export function readMetricValues(report: Report, ownerKind: MetricRowKind, owner: string): readonly (number | null)[] {
  let values: readonly (number | null)[] = [];
  forEachMetricRow(report, (kind, name, read) => {
    if (kind === ownerKind && name === owner) values = trackedMetrics[kind].map((_, index) => read(index));
  });
  return values;
}
