import { plain } from '../base/format.ts';
import type { System as Name } from '../base/topology.ts';
import { bySystem, systemNames } from '../systems/by-system.ts';
import type { Cluster } from '../systems/kit/clusters.ts';
import type { Below, Judged, System } from '../systems/system.ts';
import { type Reports, systems } from '../systems/systems.ts';
import { assessContainers } from './container-rules.ts';
import { hostReasons, withHosts } from './hosts.ts';
import type { ClusterReport, Reason, Report } from './report.ts';
import type { Snapshot } from './snapshot.ts';
import { strandedReasons } from './stranded.ts';
import { isOld, verdictOf } from './verdict.ts';

/**
 * Assesses a snapshot: a row for each container and member, and a verdict with reasons for each system and the whole
 * stack. This is a pure function, and its only clock is `snapshot.at`.
 */
export function report(snapshot: Snapshot): Report {
  const containers = assessContainers(snapshot);
  const judged = judgeSystems(snapshot);
  const reasons = [...judged.values()].flatMap((clusters) =>
    clusters.flatMap(({ name, part }) => (clusters.length < 2 ? (part?.reasons ?? []) : reasonsOf(name, part))),
  );
  const { engine } = snapshot;
  const old = isOld(snapshot);
  const several = [...judged].filter(([, clusters]) => clusters.length > 1);
  const whole: Report = {
    schema: 1,
    at: new Date(snapshot.at).toISOString(),
    stack: snapshot.stack,
    profile: snapshot.profile,
    verdict: verdictOf(snapshot, [
      ...hostReasons(snapshot),
      ...reasons,
      ...containers.reasons,
      ...strandedReasons(snapshot),
      ...unhealedReasons(snapshot),
    ]),
    engine: {
      state: engine.state,
      version: engine.version,
      ...(engine.problem === null ? {} : { error: engine.problem.message }),
    },
    containers: containers.rows,
    ...(snapshot.stranded === undefined ? {} : { stranded: snapshot.stranded }),
    ...(snapshot.unhealed === undefined ? {} : { unhealed: snapshot.unhealed }),
    ...(several.length === 0
      ? {}
      : {
          clusters: several.flatMap(([system, clusters]) =>
            clusters.flatMap(({ name, part }) => {
              const own = dated(part, old);
              return own === null ? [] : [{ system, name, ...own } as ClusterReport];
            }),
          ),
        }),
    ...bySystem<Reports>((name) => dated(judged.get(name)?.[0]?.part, old)),
  };
  return withHosts(whole, snapshot);
}

const unhealedReasons = ({ unhealed = [] }: Snapshot): readonly Reason[] =>
  unhealed.map(({ what, error }) => ({
    system: 'containers',
    level: 'degraded',
    text: `not undone: ${plain(what)}${error === undefined ? '' : ` (${plain(error)})`}; run paws-top heal`,
  }));

type JudgedCluster = { readonly name: string; readonly part: Judged | null };

/** Assesses the systems in list order. A system's dependencies are assessed first, from the same cluster's snapshot. */
function judgeSystems(snapshot: Snapshot): ReadonlyMap<Name, readonly JudgedCluster[]> {
  const judged = new Map<Snapshot, Map<Name, Judged | null>>();
  const clustersOf = (name: Name): readonly Cluster[] =>
    (systems[name] as System).clusters?.(snapshot) ?? [{ name: '', snapshot }];
  const judge = (name: Name, seen: Snapshot): Judged | null => {
    const parts = judged.get(seen) ?? new Map<Name, Judged | null>();
    judged.set(seen, parts);
    const known = parts.get(name);
    if (known !== undefined) return known;
    const system: System = systems[name];
    // A system without clusters of its own, such as a proxy, may depend on all clusters of another system.
    const base = (other: Name) => (system.clusters === undefined ? together(other) : judge(other, seen));
    const below = Object.fromEntries((system.standsOn ?? []).map((other) => [other, base(other)]));
    const part = system.judge(seen, below as Below);
    parts.set(name, part);
    return part;
  };
  const together = (name: Name): Judged | null => {
    const [first = null, ...others] = clustersOf(name).map((cluster) => judge(name, cluster.snapshot));
    if (first === null || others.length === 0) return first;
    return { ...first, others: others.flatMap((part) => part?.report ?? []) };
  };
  return new Map(
    systemNames.map((name) => [
      name,
      clustersOf(name).map((cluster) => ({ name: cluster.name, part: judge(name, cluster.snapshot) })),
    ]),
  );
}

/** Tags reasons with their cluster, and prefixes the text with its name unless the reason names a member. */
const reasonsOf = (cluster: string, part: Judged | null): readonly Reason[] =>
  (part?.reasons ?? []).map((reason) => ({
    ...reason,
    cluster,
    text: reason.member === undefined ? `${plain(cluster)}: ${reason.text}` : reason.text,
  }));

/** Replaces the verdict with 'unknown' if the data is stale. */
const dated = (judged: Judged | null | undefined, old: boolean): Reports[Name] | null => {
  const report = judged?.report ?? null;
  return (report !== null && old ? { ...report, verdict: 'unknown' } : report) as Reports[Name] | null;
};
