import type { Fact } from '../base/events.ts';
import { sanitizeLine } from '../base/format.ts';
import type { SystemName as Name } from '../base/topology.ts';
import { systemNames } from '../systems/by-system.ts';
import { createDifference, pairRowsByName } from '../systems/kit/changes.ts';
import type { System, SystemTypes } from '../systems/system.ts';
import { type ReportsBySystem, systems } from '../systems/systems.ts';
import { clustersIn, membersIn } from './clusters.ts';
import type { Difference } from './differences.ts';
import type { Report, RowReading } from './report.ts';

type SystemReport = ReportsBySystem[Name];
/** For each cluster, the last report in which its state was known. */
export type KnownSystems = { readonly [cluster: string]: SystemReport };

type ClusterEntry = {
  readonly key: string;
  readonly system: Name;
  readonly cluster: string;
  readonly report: SystemReport;
};

/** Lists every system, or each of its clusters, with a key that is stable across reports. */
const listClusters = (report: Report): readonly ClusterEntry[] =>
  systemNames.flatMap((system) =>
    clustersIn(report, system).map(({ name, report: own }) => ({
      key: `${system}@${name}`,
      system,
      cluster: name,
      report: own,
    })),
  );

/** Updates the last known reports. A cluster whose state is now unknown keeps its previous report. */
export const updateKnownSystems = (next: Report, before: KnownSystems = {}): KnownSystems =>
  Object.fromEntries(
    listClusters(next).flatMap(({ key, report: now }) => {
      const last = before[key];
      const known = isUnknown(now) ? last : { ...now, ...writableOf(now, last) };
      return known === undefined ? [] : [[key, known]];
    }),
  );

/** Keeps the last known `writable`, which can be briefly unknown while the rest of the report is known. */
const writableOf = (now: SystemTypes['report'], last: SystemTypes['report'] | undefined) =>
  now.writable === null && last?.writable != null ? { writable: last.writable } : {};

/**
 * Lists changes within the systems: leaders, quorums, members and roles. Changes in responsiveness are always reported;
 * the others only if the current state is known, compared with the last known state. Added or removed systems are
 * skipped.
 */
export function systemDifferences(previous: Report, next: Report, known: KnownSystems): Difference[] {
  const before = new Map(listClusters(previous).map((one) => [one.key, one.report]));
  const changesIn = ({ key, system, cluster, report: now }: ClusterEntry): readonly Difference[] => {
    const old = before.get(key);
    if (old === undefined || isUnknown(now) || hasRenamedMember(known[key] ?? old, now)) return [];
    const changed = (systems[system] as System).changes(known[key] ?? old, now);
    return cluster === '' ? changed : changed.map((difference) => scopeToCluster(cluster, difference));
  };
  const all = listClusters(next);
  return systemNames.flatMap((system) => [
    ...responsivenessChanges(system, membersIn(previous, system), membersIn(next, system)),
    ...all.filter((one) => one.system === system).flatMap(changesIn),
  ]);
}

/** Scaling a service turns `redis` into `redis-1` and back, which must not read as a change of leader. */
const hasRenamedMember = (old: SystemTypes['report'], now: SystemTypes['report']): boolean =>
  now.members.some(({ name, container }) =>
    old.members.some((was) => container !== '' && was.container === container && was.name !== name),
  );

/** Scopes a difference to one cluster, so that its facts do not collide with those of other clusters. */
function scopeToCluster(cluster: string, { fact, implies, text, subject, ...difference }: Difference): Difference {
  const own = (one: Fact): Fact => ({ ...one, topic: `${one.topic}@${cluster}` });
  return {
    ...difference,
    subject,
    text: subject === null ? `${sanitizeLine(cluster)}: ${text}` : text,
    ...(fact == null ? {} : { fact: own(fact) }),
    ...(implies === undefined ? {} : { implies: implies.map(own) }),
  };
}

/** Whether no member responds or the responding ones cannot determine the state. A system that is down counts as known. */
const isUnknown = (report: SystemTypes['report']): boolean =>
  report.verdict === 'unknown' ||
  (report.verdict !== 'down' && report.members.every((row) => row.reading !== 'ok')) ||
  ('writable' in report && 'leader' in report && report.leader === null && report.writable === null);

/** Lists members that stopped or resumed responding. `absent` is skipped because a stopped container has its own event. */
function responsivenessChanges(source: Name, old: readonly RowReading[], now: readonly RowReading[]): Difference[] {
  return pairRowsByName(old, now).flatMap(({ was, is }) => {
    const silent = was.reading === 'failed' || was.reading === 'absent';
    if (is.reading === 'ok' && (silent || was.ageMs === null)) {
      return [createDifference(source, 'good', `${is.name} answers${was.ageMs === null ? '' : ' again'}`, is.name)];
    }
    if (is.reading !== 'failed' || silent || was.ageMs === null) return [];
    return [
      createDifference(
        source,
        'bad',
        `${is.name} does not answer${is.error === undefined ? '' : `: ${sanitizeLine(is.error)}`}`,
        is.name,
      ),
    ];
  });
}
