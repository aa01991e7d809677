/** Turns the differences between two reports of a system into timeline events. */
import type { ChangeEvent, Fact } from '../base/events.ts';
import { sanitizeLine } from '../base/format.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { ReportsBySystem } from '../model/by-system.ts';
import type { MemberRowBase, Report } from '../model/report.ts';
import { systemNames } from '../systems/by-system.ts';
import { pairRowsByName } from '../systems/contract/changes.ts';
import type { System, SystemTypes } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { clustersIn, membersIn } from './clusters.ts';

type SystemReport = ReportsBySystem[Name];
/** For each cluster, the last report in which its state was known. */
export type LastKnownReports = { readonly [cluster: string]: SystemReport };

type ClusterEntry = Readonly<{ key: string; system: Name; cluster: string; report: SystemReport }>;

/** Lists every system, or each of its clusters, with a key that is stable across reports. */
const listClusters = (report: Report): readonly ClusterEntry[] =>
  systemNames.flatMap((system) =>
    clustersIn(report, system).map(({ name, report }) => ({ key: `${system}@${name}`, system, cluster: name, report })),
  );

/** Updates the last known reports. A cluster whose state is now unknown keeps its previous report. */
export function updateLastKnownReports(next: Report, before: LastKnownReports = {}): LastKnownReports {
  const reports: Record<string, SystemReport> = {};
  for (const { key, system, report } of listClusters(next)) {
    const last = before[key];
    const isKnown = !isUnknown(report) && !(systems[system] as System).isRecoveryUnproven?.(last, report);
    if (isKnown) reports[key] = { ...report, ...keepKnownWritable(report, last) };
    else if (last !== undefined) reports[key] = last;
  }
  return reports;
}

/** Keeps the last known `writable`, which can be briefly unknown while the rest of the report is known. */
const keepKnownWritable = (current: SystemTypes['report'], last: SystemTypes['report'] | undefined) =>
  current.writable === null && last?.writable != null ? { writable: last.writable } : {};

/**
 * Lists changes of leaders, quorums, members and roles, compared with the last known state. While a system's state is
 * unknown, only changes in responsiveness are reported. Added or removed systems are skipped.
 */
export function systemDifferences(previous: Report, next: Report, lastKnown: LastKnownReports): ChangeEvent[] {
  const before = new Map(listClusters(previous).map(({ key, report }) => [key, report]));

  const changesIn = ({ key, system, cluster, report: current }: ClusterEntry): readonly ChangeEvent[] => {
    const old = before.get(key);
    if (old === undefined || isUnknown(current)) return [];

    const baseline = lastKnown[key] ?? old;
    const rules = systems[system] as System;
    if (hasRenamedMember(baseline, current) || rules.isRecoveryUnproven?.(baseline, current)) return [];

    const changed = rules.changes(baseline, current);
    return cluster === '' ? changed : changed.map((difference) => scopeToCluster(cluster, difference));
  };

  const clusters = listClusters(next);
  return systemNames.flatMap((system) => [
    ...responsivenessChanges(system, membersIn(previous, system), membersIn(next, system)),
    ...clusters.filter((cluster) => cluster.system === system).flatMap(changesIn),
  ]);
}

/** Whether scaling a service renamed a member (`redis` to `redis-1`). That must not be reported as a leader change. */
const hasRenamedMember = (old: SystemTypes['report'], current: SystemTypes['report']): boolean =>
  current.members.some(({ name, container }) =>
    old.members.some((oldMember) => container !== '' && oldMember.container === container && oldMember.name !== name),
  );

/** Scopes a difference to one cluster, so that its facts do not collide with those of other clusters. */
function scopeToCluster(cluster: string, { fact, implies, text, subject, ...difference }: ChangeEvent): ChangeEvent {
  const scope = (unscoped: Fact): Fact => ({ ...unscoped, topic: `${unscoped.topic}@${cluster}` });
  return {
    ...difference,
    subject,
    text: subject === null ? `${sanitizeLine(cluster)}: ${text}` : text,
    ...(fact == null ? {} : { fact: scope(fact) }),
    ...(implies === undefined ? {} : { implies: implies.map(scope) }),
  };
}

/** Whether no member responds or the responding ones cannot determine the state. A system that is down counts as known. */
const isUnknown = (report: SystemTypes['report']): boolean =>
  report.verdict === 'unknown' ||
  (report.verdict !== 'down' && report.members.every((row) => row.reading !== 'ok')) ||
  ('writable' in report && 'leader' in report && report.leader === null && report.writable === null);

/** Lists members that stopped or resumed responding. `absent` is skipped because a stopped container has its own event. */
function responsivenessChanges(
  source: Name,
  previousRows: readonly MemberRowBase[],
  currentRows: readonly MemberRowBase[],
): ChangeEvent[] {
  return pairRowsByName(previousRows, currentRows).flatMap(({ previous, current }): ChangeEvent[] => {
    const { name: subject, reading, error } = current;
    // `ageMs` is the time since the last answer, and is null if the member has never answered.
    const wasSilent = previous.reading === 'failed' || previous.reading === 'absent' || previous.ageMs === null;
    if (reading === 'ok' && wasSilent) {
      const text = `${subject} is responding${previous.ageMs === null ? '' : ' again'}`;
      return [{ source, subject, level: 'good', code: `${source}.member-responsive`, text }];
    }
    if (reading !== 'failed' || wasSilent) return [];

    const cause = error === undefined ? '' : `: ${sanitizeLine(error)}`;
    const text = `${subject} did not answer${cause}`;
    return [{ source, subject, level: 'bad', code: `${source}.member-unresponsive`, text }];
  });
}
