import type { StackComponent } from '../base/events.ts';
import { initiatorOf } from '../base/events.ts';
import type { DrillReport, DrillVerdict } from '../model/drills/report.ts';
import type { Incident } from '../model/incident.ts';
import type { StackView } from '../model/view.ts';
import { isWritable, isWriteTarget } from '../stack/components.ts';
import { systemByName } from '../systems/systems.ts';
import type { MetricFamily, MetricLabels, MetricSample } from './exposition.ts';
import { clustersWithMetricLabels, createGauge } from './gauges.ts';

/** Maps event codes to `cause` labels. The cause's text is not used: its member names would create too many series. */
const faultByCode: Readonly<Record<string, string>> = {
  'container.killed': 'killed',
  'container.stopped': 'stopped',
  'container.failed': 'failed',
  'container.paused': 'paused',
  'container.network-disconnected': 'network',
  'container.out-of-memory': 'memory',
};
const causes = ['drill', 'planned', 'dependency', ...Object.values(faultByCode), 'other', 'unknown'];
const results: readonly DrillVerdict[] = ['passed', 'failed', 'inconclusive', 'not-run'];
/** Caps the label cardinality, because users choose the names of their drill files. */
const maxDrillNames = 40;

function causeLabel(cause: Incident['cause']): string {
  if (cause === null) return 'unknown';
  if (initiatorOf(cause.by) === 'drill') return 'drill';
  if (initiatorOf(cause.by) === 'action') return 'planned';
  if (cause.system !== undefined) return 'dependency';
  return faultByCode[cause.code ?? ''] ?? 'other';
}

function createCounter(name: string, help: string) {
  const sums = new Map<string, readonly [MetricLabels, number]>();
  return {
    add(labels: MetricLabels, amount: number): void {
      const key = JSON.stringify(labels);
      const [, sum = 0] = sums.get(key) ?? [];
      sums.set(key, [labels, sum + amount]);
    },
    family: (): MetricFamily => ({ name, type: 'counter', help, samples: [...sums.values()] }),
  };
}

export type MetricCounters = {
  /** Updates the counters from the current state. `at` is monotonic time in ms. */
  observe(view: Pick<StackView, 'report' | 'incidents'>, at: number): void;
  recordDrill(report: DrillReport): void;
  families(): readonly MetricFamily[];
};

/** Counts events since startup. Series start at 0; otherwise Prometheus's `increase` would miss the first increment. */
export function createMetricCounters(): MetricCounters {
  const unwritable = createCounter('unwritable_seconds', 'Total time during which the cluster did not accept writes.');
  const endedIncidents = createCounter('incidents', 'Number of incidents that have ended.');
  const drills = createCounter('drills', 'Number of finished drills.');
  const drillOutage = createCounter('drill_outage_seconds', 'Total downtime measured by drills.');
  for (const result of results) drills.add({ result }, 0);
  const components = new Set<StackComponent>();
  const lastRuns = new Map<string, DrillReport>();
  /** The last observation. Clusters that were `down` then count as unwritable until the next one. */
  let previous: { readonly at: number; readonly down: readonly MetricLabels[] } = { at: 0, down: [] };
  let lastIncidents: readonly Incident[] = [];

  function initSystemSeries(system: StackComponent): void {
    if (components.has(system)) return;
    components.add(system);
    for (const cause of causes) endedIncidents.add({ system, cause }, 0);
    if (systemByName(system)?.writes !== undefined) drillOutage.add({ system }, 0);
  }
  initSystemSeries('engine');
  initSystemSeries('containers');

  return {
    observe({ report, incidents }, at) {
      for (const labels of previous.down) unwritable.add(labels, Math.round(at - previous.at) / 1_000);
      const down: MetricLabels[] = [];
      for (const { labels, report: clusterReport } of clustersWithMetricLabels(report)) {
        initSystemSeries(labels.system);
        if (isWriteTarget(labels.system)) unwritable.add(labels, 0);
        if (isWritable(labels.system, clusterReport) === false) down.push(labels);
      }

      previous = { at, down };
      if (incidents === lastIncidents) return;

      // Count an incident when it ends, because its cause may be reported late.
      const counted = new Set(lastIncidents.filter(({ to }) => to !== null).map(({ id }) => id));
      for (const { id, to, system, cause } of incidents) {
        if (to !== null && !counted.has(id)) endedIncidents.add({ system, cause: causeLabel(cause) }, 1);
      }
      lastIncidents = incidents;
    },
    recordDrill(report) {
      drills.add({ result: report.verdict }, 1);
      for (const { system, outageMs } of report.systems) drillOutage.add({ system }, (outageMs ?? 0) / 1_000);

      // Deleting first moves the drill to the end of the map, so that the least recent ones are dropped.
      lastRuns.delete(report.drill);
      lastRuns.set(report.drill, report);
      for (const drill of [...lastRuns.keys()].slice(0, -maxDrillNames)) lastRuns.delete(drill);
    },
    families() {
      const runs = [...lastRuns.values()];
      const withOpenIncident = new Set(lastIncidents.filter(({ to }) => to === null).map(({ system }) => system));
      const open = [...components].map((system): MetricSample => [{ system }, withOpenIncident.has(system)]);
      const injectionTimes = runs.map(({ drill, verdict, injectedAt, startedAt }): MetricSample => {
        return [{ drill, result: verdict }, Date.parse(injectedAt ?? startedAt) / 1_000];
      });
      const outages = runs.flatMap(({ drill, systems }) =>
        systems.map(({ system, outageMs: ms }): MetricSample => [{ drill, system }, ms === null ? null : ms / 1_000]),
      );

      return [
        ...[unwritable, endedIncidents, drills, drillOutage].map(({ family }) => family()),
        createGauge('incident_open', 'Whether an incident is in progress.', open),
        createGauge(
          'drill_last_timestamp_seconds',
          'Time when the last run of the drill injected its fault.',
          injectionTimes,
        ),
        createGauge('drill_last_outage_seconds', 'Downtime in the last run of the drill.', outages),
      ];
    },
  };
}
