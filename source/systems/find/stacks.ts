/** Groups an engine's containers into stacks. select-stack.ts says which of them the user means. */
import { type ContainerRole, defaultNetworks, plainStackName } from '../../base/topology.ts';
import { isObservabilityContainer } from '../../platform/compose/shipped.ts';
import type { ContainerDetails, PartlyListedContainer } from '../../platform/container.ts';
import { isInspected } from '../../platform/platform.ts';
import { recogniseContainerRole } from './recognise.ts';

export type ContainerGroup = {
  readonly name: string;
  readonly containers: readonly { readonly details: ContainerDetails; readonly role: ContainerRole }[];
};

/** Returns the containers of the named stack. Null stands for the only group that has members. */
export function findStack(all: readonly ContainerDetails[], project: string | null): ContainerGroup {
  if (project === null) {
    const [only, ...others] = listStacks(all);
    return only === undefined || others.length > 0 ? { name: '', containers: [] } : only;
  }

  // Skip other projects' containers first, because recognising a container means parsing its command.
  const groups = groupByProject(all.filter(({ container }) => (container.project ?? project) === project));
  const group = groups.find(({ name }) => name === project) ?? groups.find((other) => hasPlainName(other, project));
  return { name: project, containers: group?.containers ?? [] };
}

/** Lists the groups that have members. */
export const listStacks = (all: readonly ContainerDetails[]): readonly ContainerGroup[] =>
  groupByProject(all).filter(hasMembers);

/**
 * Names the engine's stacks: every Compose project, running or stopped, and the containers without a project if one of
 * them may be a member. What `up --observe` adds is a part of the included stack.
 */
export function listStackNames(all: readonly PartlyListedContainer[]): readonly string[] {
  const services = all.filter((listed) => !listed.origin.isOneOff && !isObservabilityContainer(listed));
  const projects = new Set(services.map(({ container }) => container.project).filter((name) => name !== null));
  const plain = services.filter(({ container }) => container.project === null);
  const [group] = listStacks(plain.filter(isInspected));
  const names = [...projects].sort();
  if (group === undefined && plain.every(isInspected)) return names;

  // That group is named after its network, and a Compose project may have that name too.
  return [...names, group === undefined || projects.has(group.name) ? plainStackName : group.name];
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
const hasMembers = ({ containers }: ContainerGroup): boolean =>
  containers.some(({ role }) => role !== null && role !== 'backend');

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
