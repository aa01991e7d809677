/** For a stack on several hosts: their rows, which of them may fail, and the findings and events for lost connections. */
import { toErrorFields } from '../base/errors.ts';
import type { ChangeEvent } from '../base/events.ts';
import { formatDuration, formatList, sanitizeLine } from '../base/format.ts';
import { compareByName } from '../base/topology.ts';
import type { Finding } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import type { HostRow, MemberRowBase, Report } from '../model/report.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { systemNames } from '../systems/by-system.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { clustersIn } from './clusters.ts';

/** Adds host rows to the report if the stack spans several hosts. */
export function addHostRows(report: Report, { engine }: Snapshot): Report {
  const statuses = new Map((engine.hosts ?? []).map((status) => [status.name, status]));
  const containerHosts = report.containers.map(({ host }) => host).filter((host) => host != null);
  const names = new Set([...statuses.keys(), ...containerHosts]);
  if (names.size < 2) return report;

  const hosts = [...names].map((name): HostRow => {
    const problem = statuses.get(name)?.problem ?? null;
    const containerNames = new Set(report.containers.filter((row) => row.host === name).map((row) => row.name));
    const state = problem === null ? engine.state : 'reconnecting';
    const mayLose = state === 'connected' && canLoseContainers(containerNames, report);
    return { name, state, ...toErrorFields(problem), containers: containerNames.size, mayLose };
  });
  return { ...report, hosts: hosts.sort(compareByName) };
}

/** Whether losing these containers stays within every cluster's tolerance. For proxies, one survivor is enough. */
const canLoseContainers = (containers: ReadonlySet<string>, report: Report): boolean =>
  systemNames.every((system) =>
    clustersIn(report, system).every(({ report: clusterReport }) => {
      const working = (clusterReport.members as readonly MemberRowBase[]).filter(({ reading }) => reading !== 'absent');
      const affected = working.filter(({ container }) => containers.has(container)).length;
      if (affected === 0) return true;

      const { canLose }: System = systems[system];
      const tolerance = canLose === undefined ? working.length - 1 : (canLose(clusterReport) ?? 0);
      return affected <= tolerance;
    }),
  );

/** Describes which hosts the stack can lose, e.g. `can lose host b`. Returns null if there is only one host. */
export function describeHostTolerance({ hosts }: Report): string | null {
  if (hosts === undefined) return null;
  const spare = hosts.filter(({ mayLose }) => mayLose).map(({ name }) => sanitizeLine(name));
  if (spare.length === hosts.length) return 'can lose any one host';
  return spare.length === 0 ? 'cannot lose any host' : `can lose host ${formatList(spare).replace(' and ', ' or ')}`;
}

/** Returns an 'unknown' reason for each unreachable host, because the state of its containers cannot be known. */
export const unreachableHostReasons = ({ engine, at }: Snapshot): readonly Finding[] =>
  (engine.hosts ?? []).flatMap(({ name, since, problem }) => {
    if (problem === null) return [];
    const text = sanitizeLine(`host ${name} has not answered for ${formatDuration(at - since)}: ${problem.message}`);
    return createReason('engine.host-unreachable', 'unknown', null, text);
  });

export function hostDifferences(previous: Report, next: Report): readonly ChangeEvent[] {
  const changedHosts = (next.hosts ?? []).filter((host) => {
    const before = previous.hosts?.find(({ name }) => name === host.name);
    return before !== undefined && before.state !== host.state;
  });
  return changedHosts.map((host) => connectionEvent('host', `host ${host.name}`, host));
}

/** Builds the event for a lost or restored connection to the container engine, or to one of several hosts. */
export function connectionEvent(
  kind: 'engine' | 'host',
  name: string,
  current: Report['engine'] | HostRow,
): ChangeEvent {
  const common = { source: 'docker', system: 'engine', subject: null } as const;
  if (current.state === 'connected')
    return { ...common, level: 'good', code: `${kind}.reconnected`, text: sanitizeLine(`reconnected to ${name}`) };

  const cause = current.error === undefined ? '' : `: ${current.error}`;
  const text = sanitizeLine(`lost connection to ${name}${cause}`);
  return { ...common, level: 'bad', code: `${kind}.disconnected`, text };
}
