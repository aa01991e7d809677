import type { SystemName } from '../base/topology.ts';
import type { Report } from '../model/report.ts';
import { clustersIn } from '../stack/clusters.ts';
import { systemByName } from '../systems/systems.ts';

export const listClusterLeaders = (report: Report, system: SystemName): readonly string[] =>
  clustersIn(report, system)
    .map((cluster) => systemByName(system)?.leader?.(cluster.report))
    .filter((leader) => leader != null);

export function findLeaderOf(report: Report, system: SystemName, member: string | null): string | null {
  const cluster = clustersIn(report, system).find((candidate) =>
    candidate.report.members.some(({ name }) => name === member),
  );
  return (cluster && systemByName(system)?.leader?.(cluster.report)) ?? null;
}
