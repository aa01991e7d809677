import { withoutHostSuffix } from '../base/topology.ts';
import type { StackState } from '../model/view.ts';
import { holdUntilRecovered } from '../systems/kit/drills/drill-support.ts';
import type { Drill } from '../systems/kit/drills/types.ts';
import { systems } from '../systems/systems.ts';
import { buildExpectation } from './catalogue.ts';
import { backendSystemOf, measuredSystems, membersOf } from './measured-systems.ts';
import { leaderOf } from './recovery.ts';

/** In a multi-host stack, returns a partition drill for each host with members. Any leader on that host must fail over. */
export function hostPartitionDrills({ snapshot, report }: StackState): readonly Drill[] {
  return (snapshot.engine.hosts ?? []).flatMap(({ name: host }) => {
    const hostContainers = new Set(snapshot.containers.flatMap((row) => (row.host === host ? row.name : [])));
    const membersOnHost = (system: string): readonly string[] =>
      membersOf(snapshot, system).flatMap(({ name, container }) => (hostContainers.has(container) ? name : []));
    const members = Object.keys(systems).flatMap(membersOnHost);
    if (members.length === 0) return [];
    const expects = measuredSystems()
      .filter((system) => backendSystemOf(system) === system)
      .map((system) => {
        const hasLeader = membersOnHost(system).includes(leaderOf(report, system) ?? '');
        return [system, buildExpectation(system, { change: hasLeader ? 'new-leader' : 'either' })];
      });
    return {
      id: `host-cut:${host}`,
      label: `cut off ${host}`,
      does: `Uses the firewall of ${host} to cut that host and all its containers off from the other hosts.`,
      breaks: members.map((member) => ({ fault: { kind: 'partition', from: 'all', host }, target: { member } })),
      expects: Object.fromEntries(expects),
      ...holdUntilRecovered,
    };
  });
}

/** Whether the drill partitions one member of a multi-host stack. That is impossible, as members share their host's address. */
export const isCrossHostMemberPartition = ({ breaks }: Drill, { snapshot }: StackState): boolean =>
  breaks.some(({ fault }) => fault.kind === 'partition' && fault.host === undefined) &&
  snapshot.containers.some(({ name }) => withoutHostSuffix(name) !== name);
