import { isIP } from 'node:net';
import { toProblem } from '../base/errors.ts';
import { omitNullish } from '../base/fields.ts';
import {
  type Container,
  type Member,
  type StateStore,
  type StoreServer,
  serviceWithHostSuffix,
  type Topology,
} from '../base/topology.ts';
import type { DiscoveredStack } from '../model/access.ts';
import type { PlatformConnectionStatus, Snapshot } from '../model/snapshot.ts';
import type { ContainerDetails } from '../platform/container.ts';

/** Merges a new discovery result with the previous one, retaining missing members and last known addresses. */
export function mergeDiscovery(before: DiscoveredStack | null, discovered: DiscoveredStack): DiscoveredStack {
  if (before === null) return discovered;

  const withMissingMembers = keepMissingMembers(before, discovered);
  return { ...discovered, ...keepOldAddresses(before, withMissingMembers) };
}

/** Updates the container states without a new discovery. Returns the same object if nothing has changed. */
export function updateContainerStates(stack: DiscoveredStack, details: readonly ContainerDetails[]): DiscoveredStack {
  const byId = new Map(details.map(({ container }) => [container.id, container]));
  let hasChanged = false;
  const containers = stack.topology.containers.map((before) => {
    const { state, health, exitCode, startedAt } = byId.get(before.id) ?? before;
    if (state === before.state && health === before.health) return before;
    hasChanged = true;
    // A container whose state has changed no longer waits for its dependencies.
    const { waitsFor: _, ...unchanged } = before;
    return { ...unchanged, state, health, exitCode, startedAt };
  });
  return hasChanged ? { ...stack, topology: { ...stack.topology, containers } } : stack;
}

/**
 * Docker releases a stopped container's IP address, but the Sentinels still refer to it by that address. A member
 * therefore keeps its old addresses until another member takes them.
 */
function keepOldAddresses(before: DiscoveredStack, { topology, access }: DiscoveredStack): DiscoveredStack {
  const previousMembers = new Map(before.topology.members.map((member) => [memberKey(member), member]));
  const missing = new Set(topology.containers.filter(({ state }) => state === 'missing').map(({ name }) => name));
  const taken = new Set(topology.members.flatMap(({ system, aliases }) => aliases.map((name) => `${system}:${name}`)));

  const mergeMember = (member: Member): Member => {
    const previous = previousMembers.get(memberKey(member));
    const oldAddresses = (previous?.aliases ?? []).filter(
      (alias) => isIP(alias) && !taken.has(`${member.system}:${alias}`),
    );
    // A missing member keeps its previous cluster, because its configuration was removed along with its container.
    const merged = missing.has(member.container) ? { ...previous, ...member } : member;
    return {
      ...merged,
      aliases: [...member.aliases, ...oldAddresses],
      ...keepRemovedServers(previous?.store, merged.store),
    };
  };

  return {
    topology: { ...topology, members: topology.members.map(mergeMember) },
    access: access.map((route) => ({ ...route, member: mergeMember(route.member) })),
  };
}

/**
 * Keeps the known containers of the servers that store a member's cluster state. A server without a container is
 * normally taken for one on another machine. If it had a container before, that one has been stopped or removed.
 */
function keepRemovedServers(previous: StateStore | undefined, current: StateStore | undefined): Pick<Member, 'store'> {
  if (current === undefined) return {};

  const servers = current.servers.map((server): StoreServer => {
    const old = previous?.servers.find(({ address }) => address === server.address);
    return server.container === null && old?.container ? { ...old, isStopped: true } : server;
  });
  return { store: { ...current, servers } };
}

/** Whether the stack is a project that is down. */
export const isWithoutContainers = ({ project, containers }: Topology): boolean =>
  project !== undefined && containers.every(({ isNotStarted }) => isNotStarted);

/**
 * Lists the members whose container has disappeared, unless the project is down or no longer enables or declares them.
 * Discovery has no memory: it marks a declared service without a container as not started, even if it has run before.
 */
function listVanishedMembers(before: Topology, current: Topology): readonly Container[] {
  // An orchestrator itself lists the missing containers that it controls.
  const members = before.containers.filter((old) => old.role !== null && !old.hasController && !old.isNotStarted);
  const byKey = new Map(current.containers.map((container) => [containerKey(container), container]));
  const isUnlisted = (old: Container): boolean => !byKey.has(containerKey(old));
  const isNotStarted = (old: Container): boolean => byKey.get(containerKey(old))?.isNotStarted === true;
  if (isWithoutContainers(current)) return [];

  // Discovery lists every service that the Compose files declare, so an unlisted member was removed on purpose.
  const hasReadableFiles = current.project !== undefined && current.project.fileProblem === undefined;
  if (hasReadableFiles) return members.filter(isNotStarted);
  // A profile defines the members, and discovery has already marked those that are missing.
  if (current.profile !== null) return [];
  return members.filter((old) => isUnlisted(old) || isNotStarted(old));
}

/** Keeps members whose container has disappeared, marked as missing. */
function keepMissingMembers(before: DiscoveredStack, discovered: DiscoveredStack): DiscoveredStack {
  const gone = listVanishedMembers(before.topology, discovered.topology);
  if (gone.length === 0) return discovered;

  const goneKeys = new Set(gone.map(containerKey));
  const others = discovered.topology.containers.filter((container) => !goneKeys.has(containerKey(container)));
  const members = new Set(discovered.topology.members.map(memberKey));
  const missing = before.access
    .filter(({ member }) => !members.has(memberKey(member)) && gone.some(({ name }) => name === member.container))
    .map((route) => ({ ...route, member: withoutAddresses(route.member), endpoint: null, postgres: null }));

  return {
    topology: {
      ...discovered.topology,
      stack: discovered.topology.stack || before.topology.stack,
      containers: [...others, ...gone.map(asMissing)],
      members: [...discovered.topology.members, ...missing.map(({ member }) => member)],
    },
    access: [...discovered.access, ...missing],
  };
}

/** `keepOldAddresses` later restores the addresses that no other member has taken. */
const withoutAddresses = (member: Member): Member => ({
  ...member,
  aliases: member.aliases.filter((alias) => !isIP(alias)),
});

const memberKey = ({ system, name }: Member): string => `${system}:${name}`;

/** Identifies a container by its service, because a recreated one has a new ID and, under Compose, sometimes a new name. */
const containerKey = (container: Container): string => serviceWithHostSuffix(container) ?? container.name;

function asMissing(container: Container): Container {
  return { ...container, id: '', state: 'missing', health: 'none', startedAt: null, exitCode: null };
}

/** Returns the fields of a snapshot that only discovery changes. */
export function describeDiscoveredStack(
  discovered: DiscoveredStack | null,
): Pick<Snapshot, 'stack' | 'profile' | 'graphs' | 'accepted' | 'project' | 'oneOffs' | 'untrustedFiles'> {
  const { stack = '', profile = null, graphs, project, oneOffs, untrustedFiles } = discovered?.topology ?? {};
  return {
    stack,
    profile,
    ...omitNullish({ graphs, accepted: discovered?.accepted, project, oneOffs, untrustedFiles }),
  };
}

/** Serializes what a discovery found, so that a result without changes can be recognized. */
export function discoveryKeyOf(
  discovered: DiscoveredStack | null,
  engine: PlatformConnectionStatus | undefined,
  error: unknown,
): string {
  const { state, problem, hosts, orchestrator } = engine ?? {};
  return JSON.stringify([
    discovered?.topology,
    discovered?.accepted,
    state,
    problem,
    hosts,
    orchestrator,
    error && toProblem(error),
  ]);
}
