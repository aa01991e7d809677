import { type ContainerRole, defaultNetworks, plainStackName } from '../../base/topology.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { systems } from '../systems.ts';
import { recogniseContainerRole } from './recognise.ts';

export type ContainerGroup = {
  readonly name: string;
  readonly containers: readonly { readonly details: ContainerDetails; readonly role: ContainerRole }[];
};

/** The project name of the included stack. It is chosen if another stack has the same number of members. */
const shippedProject = 'paws';

/** Chooses the stack to monitor: the requested project, or else the group of containers with the most members. */
export function chooseStack(all: readonly ContainerDetails[], project: string | null): ContainerGroup {
  if (project === null) return listStacks(all)[0] ?? { name: '', containers: [] };

  // Skip other projects' containers first, because recognising a container means parsing its command.
  const groups = groupByProject(all.filter(({ container }) => (container.project ?? project) === project));
  const group = groups.find(({ name }) => name === project) ?? groups.find((other) => hasPlainName(other, project));
  return { name: project, containers: group?.containers ?? [] };
}

/** Lists the groups that have members, the largest first. */
export function listStacks(all: readonly ContainerDetails[]): readonly ContainerGroup[] {
  const shippedFirst = (group: ContainerGroup) => (group.name === shippedProject ? 0 : 1);
  return groupByProject(all)
    .filter((group) => memberCount(group) > 0)
    .sort(
      (a, b) =>
        relatedCount(b) - relatedCount(a) ||
        memberCount(b) - memberCount(a) ||
        shippedFirst(a) - shippedFirst(b) ||
        (a.name < b.name ? -1 : 1),
    );
}

/**
 * Whether `wanted` names the group of containers without a Compose project. That group is named after its main network,
 * which can change, so the name of any of its networks is accepted.
 */
function hasPlainName({ containers }: ContainerGroup, wanted: string): boolean {
  const members = containers.filter(({ details, role }) => role !== null && details.container.project === null);
  if (members.length === 0 || defaultNetworks.has(wanted)) return false;
  return (
    wanted === plainStackName || members.some(({ details }) => details.networks.some(({ name }) => name === wanted))
  );
}

/** The role `backend` is the included sample application, which is not a member. */
const memberCount = ({ containers }: ContainerGroup): number =>
  containers.filter(({ role }) => role !== null && role !== 'backend').length;

/** Counts the members except plain databases. Almost every project has one of those, so they only break a tie. */
const relatedCount = ({ containers }: ContainerGroup): number =>
  containers.filter(({ role }) => role !== null && role !== 'backend' && !systems[role].mayBeUnrelated).length;

function groupByProject(all: readonly ContainerDetails[]): ContainerGroup[] {
  const recognised = all
    .filter(({ origin }) => !origin.isOneOff)
    .map((details) => ({ details, role: recogniseContainerRole(details) }));
  const byProject = Map.groupBy(recognised, ({ details }) => details.container.project);
  const standalone = byProject.get(null) ?? [];
  byProject.delete(null);

  const projects = [...byProject].map(([name, containers]) => ({ name: name ?? '', containers }));
  // This group goes last: it is named after its network, so it can have the same name as a real project.
  return standalone.length === 0 ? projects : [...projects, groupWithoutProject(standalone)];
}

/** Groups members that have no Compose project with other containers on their networks. Uses the main network's name. */
function groupWithoutProject(containers: ContainerGroup['containers']): ContainerGroup {
  const memberCounts = new Map<string, number>();
  for (const { details, role } of containers) {
    if (role === null) continue;
    for (const { name } of details.networks)
      if (!defaultNetworks.has(name)) memberCounts.set(name, (memberCounts.get(name) ?? 0) + 1);
  }

  const [largestNetwork] = [...memberCounts].sort(([, a], [, b]) => b - a);
  const [name = plainStackName] = largestNetwork ?? [];
  const sharesNetwork = ({ details }: ContainerGroup['containers'][number]) =>
    details.networks.some((network) => memberCounts.has(network.name));
  return { name, containers: containers.filter((entry) => entry.role !== null || sharesNetwork(entry)) };
}
