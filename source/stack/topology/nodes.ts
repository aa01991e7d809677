/** Turns the members of every cluster into nodes of the topology diagram. */

import { sanitizeLine } from '../../base/format.ts';
import { findWorstLevel, type Level } from '../../base/levels.ts';
import type { SystemName } from '../../base/topology.ts';
import { compareByName } from '../../base/topology.ts';
import type { Finding } from '../../model/finding.ts';
import { cutOffCode, isLoginFailure } from '../../model/presence.ts';
import type { MemberRowBase } from '../../model/report.ts';
import type { TopologyNode } from '../../model/topology.ts';
import type { StackState } from '../../model/view.ts';
import { systemNames } from '../../systems/by-system.ts';
import { memberKey } from '../../systems/contract/pane.ts';
import type { DescribedCluster, DescribedMember } from '../../systems/contract/topology.ts';
import type { System, SystemTypes } from '../../systems/system.ts';
import { systems } from '../../systems/systems.ts';
import { clustersIn } from '../clusters.ts';

const listMembers = ({ members }: SystemTypes['report']): DescribedCluster => ({
  kind: 'coordinator',
  members: members.map(({ name }) => ({ name, facts: [] })),
});

/** Each system's `describeTopology`. A system without one only has its members listed. */
const describers = await Promise.all(
  systemNames.map(async (system) => {
    const topologyModule = await (systems[system] as System).topology?.();
    return { system, describeTopology: listMembers, ...topologyModule };
  }),
);

/** A member with its system's description, its node, and the names by which others refer to it. */
export type PlacedMember = DescribedMember & {
  readonly node: TopologyNode;
  /** Absent for a Kubernetes Service. */
  readonly system?: SystemName;
  readonly aliases: readonly string[];
  /** It does not run or does not answer, so its last known links say nothing. */
  readonly isGone: boolean;
  /** The verdict is down because of it. */
  readonly failsClients?: boolean;
};

export type PlacedCluster = Omit<DescribedCluster, 'members'> & {
  readonly system: SystemName;
  readonly name: string;
  readonly report: SystemTypes['report'];
  readonly reasons: readonly Finding[];
  readonly members: readonly PlacedMember[];
};

/** The order must not depend on roles, so that members keep their place in a failover. */
const byHostAndName = ({ node: a }: PlacedMember, { node: b }: PlacedMember): number =>
  compareByName({ name: a.host ?? '' }, { name: b.host ?? '' }) || compareByName(a, b);

/** Has every system describe its clusters, and adds what is common to all members: host, availability and problems. */
export function describeClusters(state: StackState): readonly PlacedCluster[] {
  const { report: stack, snapshot } = state;
  const hosts = new Map(stack.containers.map(({ name, host }) => [name, host]));
  // A member may appear in several clusters, as a Sentinel does. `memberKey` uses this list to keep its keys unique.
  const earlierKeys: string[] = [];

  return describers.flatMap(({ system, describeTopology }) =>
    clustersIn(stack, system).map(({ name, report }): PlacedCluster => {
      const described = describeTopology(report, state);
      const reasons = stack.verdict.reasons.filter(
        (reason) => reason.system === system && (reason.cluster ?? name) === name,
      );
      const rows: readonly MemberRowBase[] = report.members;

      const members: PlacedMember[] = [];
      for (const member of described.members) {
        const row = rows.find((candidate) => candidate.name === member.name);
        if (row === undefined) continue;

        const { isGone, level, facts } = assessMember(member, row, reasons);
        const node: TopologyNode = {
          key: memberKey(system, row.name, { system, name, above: earlierKeys }),
          kind: described.kind === 'proxy' ? 'proxy' : 'member',
          name: sanitizeLine(row.name),
          host: sanitizeLine(hosts.get(row.container) ?? '') || null,
          isLeader: member.isLeader === true && !isGone,
          level,
          facts,
        };
        members.push({
          ...member,
          node,
          system,
          aliases: findAliases(snapshot, system, row),
          isGone,
          failsClients: failsClients(row, reasons),
        });
      }

      earlierKeys.push(...members.map(({ node }) => node.key));
      return { ...described, system, name, report, reasons, members: members.sort(byHostAndName) };
    }),
  );
}

function assessMember(
  member: DescribedMember,
  row: MemberRowBase,
  reasons: readonly Finding[],
): Pick<TopologyNode, 'level' | 'facts'> & Pick<PlacedMember, 'isGone'> {
  // A member that rejects our login does answer, so its state is unknown rather than down.
  const lacksLogin = row.reading === 'failed' && isLoginFailure(row.code);
  const absence = lacksLogin ? null : describeAbsence(row);
  const problem = lacksLogin ? 'cannot log in' : (absence ?? member.problem);
  const level: Level = row.reading === 'stale' || lacksLogin ? 'unknown' : 'ok';
  const isDown = Boolean(problem) && !lacksLogin;

  return {
    isGone: absence !== null,
    level: isDown ? 'down' : findWorstLevel([{ level }, ...reasons.filter((reason) => reason.member === row.name)]),
    facts: (problem === undefined ? member.facts : [problem]).map(sanitizeLine),
  };
}

const findAliases = (snapshot: StackState['snapshot'], system: SystemName, row: MemberRowBase): readonly string[] =>
  snapshot[system]?.find(({ name, container }) => name === row.name && container === row.container)?.aliases ?? [];

/** A reason that names no member applies to every member of its cluster. */
const failsClients = (row: MemberRowBase, reasons: readonly Finding[]): boolean =>
  reasons.some((reason) => reason.level === 'down' && (reason.member ?? row.name) === row.name);

function describeAbsence({ reading, code }: MemberRowBase): string | null {
  if (reading === 'absent') return code === cutOffCode ? 'disconnected' : 'not running';
  return reading === 'failed' ? 'no answer' : null;
}
