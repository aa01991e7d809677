import { levelRanks } from '../base/levels.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { MemberRowBase, Report } from '../model/report.ts';
import type { StackView } from '../model/view.ts';
import { clustersIn } from '../stack/clusters.ts';
import { isWritable } from '../stack/components.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System, SystemTypes } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { MetricFamily, MetricSample } from './exposition.ts';

type Cluster = {
  readonly labels: { readonly system: Name; readonly cluster: string };
  readonly definition: System;
  readonly report: SystemTypes['report'];
};

export const clustersWithMetricLabels = (stack: Report): readonly Cluster[] =>
  systemNames.flatMap((system) =>
    clustersIn(stack, system).map(({ name: cluster, report }) => ({
      labels: { system, cluster },
      definition: systems[system],
      report,
    })),
  );

export function createGauge(name: string, help: string, samples: readonly MetricSample[]): MetricFamily {
  return { name, type: 'gauge', help, samples };
}

const verdictLegend = Object.entries(levelRanks)
  .map(([level, rank]) => `${rank} ${level}`)
  .join(', ');

export function buildStackGauges(view: Pick<StackView, 'report' | 'snapshot'>): readonly MetricFamily[] {
  const { report: stack, snapshot } = view;
  const clusters = clustersWithMetricLabels(stack);
  const perCluster = (read: (cluster: Cluster) => MetricSample[1]) =>
    clusters.map((cluster): MetricSample => [cluster.labels, read(cluster)]);

  const perMember = (read: (row: MemberRowBase, cluster: Cluster) => MetricSample[1]) =>
    clusters.flatMap((cluster) =>
      cluster.report.members.map((row): MetricSample => [{ ...cluster.labels, member: row.name }, read(row, cluster)]),
    );

  const memberMetric = (name: string) =>
    perMember((row, { definition }) => definition.metrics.find(({ field }) => field === name)?.read(row) ?? null);
  const tolerance = perCluster(({ definition, report }) =>
    report.verdict === 'unknown' ? null : (definition.canLose?.(report) ?? null),
  );
  const writable = perCluster(({ labels, report }) => isWritable(labels.system, report));
  const members = perCluster(({ report }) => report.members.length);
  const up = perMember(({ reading }) => reading === 'ok');
  const leads = perMember(({ name }, { definition, report }) =>
    definition.leader === undefined ? null : definition.leader(report) === name,
  );
  const stackVerdict = levelRanks[stack.verdict.level];
  const verdicts = perCluster(({ report }) => levelRanks[report.verdict]);
  // A stranded client is still connected to a former leader. The gauge is omitted where clients need not follow one.
  const stranded = perCluster(({ definition, labels, report }) => {
    const clients = (snapshot.stranded ?? []).filter(
      ({ system, leader }) => system === labels.system && leader === definition.leader?.(report),
    );
    return definition.hasLeaderChanged === undefined ? null : new Set(clients.map(({ client }) => client)).size;
  });

  return [
    createGauge('stack_info', 'The monitored stack.', [[{ stack: stack.stack, profile: stack.profile ?? '' }, 1]]),
    createGauge('stack_verdict', `Health of the whole stack: ${verdictLegend}.`, [[{}, stackVerdict]]),
    createGauge('verdict', `Health of the cluster: ${verdictLegend}.`, verdicts),
    createGauge('tolerance_members', 'Number of members that the cluster can lose at the same time.', tolerance),
    createGauge('writable', 'Whether the cluster accepts writes.', writable),
    createGauge('members', 'Expected number of members in the cluster.', members),
    createGauge('stranded_clients', 'Number of clients still connected to a former leader.', stranded),
    createGauge('member_up', 'Whether the member answers.', up),
    createGauge('member_leader', 'Whether the member is the leader.', leads),
    createGauge('member_lag_bytes', 'Replication lag of the replica behind its leader.', memberMetric('lagBytes')),
    createGauge('member_lag_entries', 'Lag behind the most advanced member, in Raft entries.', memberMetric('lag')),
  ];
}
