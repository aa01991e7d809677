/** The two ends of links: the containers that may be clients, and the members that serve them. */

import type { Finding } from '../../base/finding.ts';
import type { SystemName } from '../../base/topology.ts';
import { type ClientProtocol, defaultPorts } from '../../config/clients/settings.ts';
import { kindOf } from '../../model/finding.ts';
import type { Link } from '../../model/link.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import { discountCutOffMembers, listCutOffMembers } from '../../stack/cut-off-members.ts';
import type { ExaminedMember } from '../../systems/clients/connection.ts';
import type { ProxyRoute } from '../../systems/clients/connection-strings.ts';
import { resolveClientPort } from '../../systems/clients/listening.ts';
import type { InspectionContext } from '../../systems/contract/diagnosis/inspection.ts';
import { createSharedNetworkResolver } from '../../systems/find/aliases.ts';
import { findLeaderOf } from '../leaders.ts';

export type LinkContext = Omit<InspectionContext, 'members'>;

export type Server = ExaminedMember & {
  readonly name: string;
  readonly system: SystemName;
  /** `tcp` is a proxy that forwards any protocol. */
  readonly protocol: ClientProtocol | 'tcp';
  /** The ports for clients, inside the network. The one for writes is first. */
  readonly ports: readonly number[];
  /** The leader of its cluster; null if there is none. */
  readonly leader: string | null;
};

export type LinkStack = LinkContext & {
  readonly servers: readonly Server[];
  readonly clients: readonly ContainerDetails[];
};

export function describeStack(context: LinkContext): LinkStack {
  const withNetwork = createSharedNetworkResolver(context.containers);
  const containers = assignReplicaNames(context.containers).map((details) => withNetwork(details).details);
  const servers: Server[] = [];
  for (const access of context.access) {
    const { name, system, container } = access.member;
    const protocol = context.inspections.get(system)?.clientProtocol;
    if (protocol === undefined) continue;

    const ports =
      protocol === 'tcp'
        ? listProxyPorts(access.configured)
        : [resolveClientPort(access, containers, defaultPorts[protocol]).port];
    const details = containers.find((candidate) => candidate.container.name === container) ?? null;
    servers.push({
      platform: context.platform,
      access,
      details,
      name,
      system,
      protocol,
      ports,
      leader: findLeaderOf(context.report, system, name),
    });
  }

  const memberContainers = new Set(context.access.map(({ member }) => member.container));
  const clients = containers.filter(({ container }) => !memberContainers.has(container.name));
  return { ...context, containers, servers, clients };
}

const listProxyPorts = (routes: object = {}): readonly number[] =>
  Object.values(routes as Readonly<Record<string, ProxyRoute>>)
    .toSorted((a, b) => Number(b.role === 'writes') - Number(a.role === 'writes'))
    .map(({ port }) => port)
    .filter((port) => port != null);

export const findServerOf = (link: Link, { servers }: LinkStack): Server | undefined =>
  servers.find(({ system, name }) => system === link.system && name === link.member);

export const isOnHostNetwork = ({ networks }: ContainerDetails): boolean =>
  networks.some(({ name }) => name === 'host');

/** Returns the container port that a port of the host leads to. */
export const findPublishedPort = ({ details }: Server, hostPort: number): number | undefined =>
  details?.ports.find((binding) => binding.hostPort === hostPort)?.port;

export const hasAddress = (details: ContainerDetails | null, ip: string | null): boolean =>
  ip !== null && details?.networks.some(({ address, ipv6 }) => address === ip || ipv6 === ip) === true;

/** Whether a server's clients have lost it. */
export function isServerOut(
  server: Pick<Server, 'system' | 'name'>,
  { snapshot, report, hasKnownProblem }: Pick<LinkContext, 'snapshot' | 'report' | 'hasKnownProblem'>,
): boolean {
  // A member that has lost its network or address is "cut off", unless its clients still find it. The finding
  // `network-lost` is reported in both cases, so it cannot be used here.
  const cutOff = listCutOffMembers(discountCutOffMembers(snapshot), server.system);
  if (cutOff.some(({ name }) => name === server.name)) return true;

  const isInterrupted = report.verdict.reasons.some((finding) => interruptsClients(finding, server));
  return isInterrupted && hasKnownProblem(server.system, server.name);
}

/** Whether a finding means that a server's clients have lost it. They keep one that is only degraded, as by a lock. */
export function interruptsClients(finding: Finding, { system, name }: Pick<Server, 'system' | 'name'>): boolean {
  if (finding.system !== system || (finding.member ?? name) !== name || finding.level === 'ok') return false;

  const kind = kindOf(finding);
  return finding.level !== 'degraded' || kind === 'stopped' || kind === 'silent';
}
