import { withoutHost } from '../base/topology.ts';
import { mended } from '../systems/kit/drills/breakable.ts';
import type { Drill, Seen } from '../systems/kit/drills/types.ts';
import { systems } from '../systems/systems.ts';
import { expected } from './catalogue.ts';
import { behind, measuredSystems, membersOf } from './measured.ts';
import { leaderOf } from './recovery.ts';

/** In a multi-host stack, returns a partition drill for each host with members. Any leader on that host must fail over. */
export function hostCuts({ snapshot, report }: Seen): readonly Drill[] {
  return (snapshot.engine.hosts ?? []).flatMap(({ name: host }) => {
    const own = new Set(snapshot.containers.flatMap((one) => (one.host === host ? one.name : [])));
    const there = (system: string): readonly string[] =>
      membersOf(snapshot, system).flatMap(({ name, container }) => (own.has(container) ? name : []));
    const members = Object.keys(systems).flatMap(there);
    if (members.length === 0) return [];
    const expects = measuredSystems()
      .filter((system) => behind(system) === system)
      .map((system) => {
        const leads = there(system).includes(leaderOf(report, system) ?? '');
        return [system, expected(system, { change: leads ? 'new-leader' : 'either' })];
      });
    return {
      id: `host-cut:${host}`,
      label: `cut off ${host}`,
      does: `Cuts the whole host ${host} from the other hosts by its firewall, with all that runs on it.`,
      breaks: members.map((member) => ({ fault: { kind: 'partition', from: 'all', host }, target: { member } })),
      expects: Object.fromEntries(expects),
      ...mended,
    };
  });
}

/** True for a member partition in a multi-host stack, where members share their host's address and rules cannot select one. */
export const cutsAcrossHosts = ({ breaks }: Drill, { snapshot }: Seen): boolean =>
  breaks.some(({ fault }) => fault.kind === 'partition' && fault.host === undefined) &&
  snapshot.containers.some(({ name }) => withoutHost(name) !== name);
