import { levelRanks } from '../base/levels.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { StackView } from '../monitor/types.ts';
import { clustersIn } from '../stack/clusters.ts';
import type { Report, RowReading } from '../stack/report.ts';
import { isWritable } from '../stack/writable.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System, SystemTypes } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import type { MetricFamily, MetricSample } from './exposition.ts';

type Cluster = {
  readonly labels: { readonly system: Name; readonly cluster: string };
  readonly kind: System;
  readonly report: SystemTypes['report'];
};

export const labelledClustersOf = (stack: Report): readonly Cluster[] =>
  systemNames.flatMap((system) =>
    clustersIn(stack, system).map(({ name: cluster, report }) => ({
      labels: { system, cluster },
      kind: systems[system],
      report,
    })),
  );

export function gauge(name: string, help: string, samples: readonly MetricSample[]): MetricFamily {
  return { name, type: 'gauge', help, samples };
}

const verdictLegend = Object.entries(levelRanks)
  .map(([level, rank]) => `${rank} ${level}`)
  .join(', ');

/** Returns the gauges that describe the current state of the stack. */
export function gaugesOf({ report: stack, snapshot }: Pick<StackView, 'report' | 'snapshot'>): readonly MetricFamily[] {
  const clusters = labelledClustersOf(stack);
  const perCluster = (read: (cluster: Cluster) => MetricSample[1]) =>
    clusters.map((one): MetricSample => [one.labels, read(one)]);
  const perMember = (read: (row: RowReading, cluster: Cluster) => MetricSample[1]) =>
    clusters.flatMap((one) =>
      one.report.members.map((row): MetricSample => [{ ...one.labels, member: row.name }, read(row, one)]),
    );
  const memberMetric = (name: string) =>
    perMember((row, { kind }) => kind.figures.find(({ field }) => field === name)?.read(row) ?? null);
  const tolerance = perCluster(({ kind, report }) =>
    report.verdict === 'unknown' ? null : (kind.canLose?.(report) ?? null),
  );
  const writable = perCluster(({ labels, report }) => isWritable(labels.system, report));
  const members = perCluster(({ report }) => report.members.length);
  const up = perMember(({ reading }) => reading === 'ok');
  const leads = perMember(({ name }, { kind, report }) =>
    kind.leader === undefined ? null : kind.leader(report) === name,
  );
  const verdicts = perCluster(({ report }) => levelRanks[report.verdict]);
  const stranded = perCluster(({ kind, labels, report }) => {
    const own = (snapshot.stranded ?? []).filter(
      ({ system, leader }) => system === labels.system && leader === kind.leader?.(report),
    );
    return kind.hasMoved === undefined ? null : new Set(own.map(({ client }) => client)).size;
  });
  return [
    gauge('stack_info', 'The monitored stack.', [[{ stack: stack.stack, profile: stack.profile ?? '' }, 1]]),
    gauge('stack_verdict', `Health of the whole stack: ${verdictLegend}.`, [[{}, levelRanks[stack.verdict.level]]]),
    gauge('verdict', `Health of the cluster: ${verdictLegend}.`, verdicts),
    gauge('tolerance_members', 'Number of members that the cluster can lose at the same time.', tolerance),
    gauge('writable', 'Whether the cluster accepts writes.', writable),
    gauge('members', 'Expected number of members in the cluster.', members),
    gauge('stranded_clients', 'Number of clients still connected to a former leader.', stranded),
    gauge('member_up', 'Whether the member answers.', up),
    gauge('member_leader', 'Whether the member is the leader.', leads),
    gauge('member_lag_bytes', 'Replication lag of the replica behind its leader.', memberMetric('lagBytes')),
    gauge('member_lag_entries', 'Number of Raft entries behind the most advanced member.', memberMetric('lag')),
  ];
}
