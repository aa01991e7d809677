/**
 * Finds the containers that are no longer on their network as they were declared. Pure. A container's network "mode"
 * names the first network, on which it was created. Its `pid` is null unless it is running or paused.
 */

import { joinShellWords } from '../../base/quoting.ts';
import { type Container, type Member, type NetworkLoss, withoutHostSuffix } from '../../base/topology.ts';
import type { DiscoveredStack } from '../../model/access.ts';
import { findUpCommand } from '../../model/presence.ts';
import { type ComposeFile, type DeclaredNetwork, networkNameOf } from '../../platform/compose/compose-file.ts';
import type { ContainerDetails } from '../../platform/container.ts';

/** Network modes in which a container deliberately has no network of its own (docker-run(1), podman-run(1)). */
const noOwnNetworkMode = /^(host|none|private|container:.*|ns:.*|pasta.*|slirp4netns.*)$/;
/** The engines' default networks have no DNS aliases. */
const defaultNetworkName = /^(bridge|podman)$/;

/** A network that a container should be on, under the engine's name. */
type ExpectedNetwork = Omit<DeclaredNetwork, 'key' | 'name'> & { readonly name: string };

/** What is known about a container's stack. */
type Surroundings = {
  readonly declared: readonly ExpectedNetwork[];
  /** Whether the container is known to have been created with the declared networks. */
  readonly isAsDeclared: boolean;
  /** The stack's other containers, and those of them that run the same system. */
  readonly others: readonly ContainerDetails[];
  readonly peers: readonly ContainerDetails[];
  /** Null if the stack's files are unknown. */
  readonly upCommand: string | null;
};

const unknownSurroundings: Surroundings = { declared: [], isAsDeclared: false, others: [], peers: [], upCommand: null };

/** Marks the stack's containers that have lost a network, their address or their name. */
export function withNetworkLosses(
  stack: DiscoveredStack,
  all: readonly ContainerDetails[],
  file: ComposeFile | null,
  matchesFiles: (details: ContainerDetails) => boolean = () => false,
): DiscoveredStack {
  const { topology } = stack;
  const roles = new Map(topology.containers.map(({ id, role }) => [id, role]));
  const inStack = all.filter(({ container }) => roles.has(container.id));
  const canApplyFiles = file !== null && topology.project?.fileProblem === undefined;
  const upCommand = canApplyFiles ? findUpCommand(topology) : null;

  const losses = new Map<string, NetworkLoss>();
  for (const details of inStack) {
    const owner = findNetworkOwner(details, inStack);
    const role = roles.get(details.container.id) ?? null;
    const others = inStack.filter((other) => other !== owner);
    const peers = others.filter(({ container }) => role !== null && roles.get(container.id) === role);
    const declared = listDeclaredNetworks(owner, file, topology.stack);
    const loss = findNetworkLoss(owner, { declared, isAsDeclared: matchesFiles(owner), others, peers, upCommand });
    if (loss !== null) losses.set(details.container.name, loss);
  }
  const cutOffAtStart = inStack.filter(startsCutOff).map(({ container }) => container.name);
  if (losses.size === 0 && cutOffAtStart.length === 0) return stack;

  const markContainer = (container: Container): Container => {
    if (cutOffAtStart.includes(container.name)) return { ...container, startsCutOff: true };
    const networkLoss = losses.get(container.name);
    return networkLoss === undefined ? container : { ...container, networkLoss };
  };
  /** Adds a member's declared address to its aliases, because its peers still know it by that address. */
  const addAddress = (member: Member): Member => {
    const address = losses.get(member.container)?.declaredAddress;
    if (address === undefined || member.aliases.includes(address)) return member;
    return { ...member, aliases: [...member.aliases, address] };
  };

  return {
    ...stack,
    topology: {
      ...topology,
      containers: topology.containers.map(markContainer),
      members: topology.members.map(addAddress),
    },
    access: stack.access.map((entry) => ({ ...entry, member: addAddress(entry.member) })),
  };
}

/** A container with `network_mode: container:X` has the networks of X, and loses them with it. */
function findNetworkOwner(details: ContainerDetails, all: readonly ContainerDetails[]): ContainerDetails {
  const reference = /^container:(.+)$/.exec(details.container.network ?? '')?.[1];
  if (reference === undefined) return details;
  return all.find(({ container }) => container.id === reference || container.name === reference) ?? details;
}

function listDeclaredNetworks(
  { container }: ContainerDetails,
  file: ComposeFile | null,
  project: string,
): readonly ExpectedNetwork[] {
  const service = file?.services.find(({ name }) => name === container.service);
  return (service?.networks ?? []).map((network) => ({ ...network, name: networkNameOf(network, project) }));
}

/** Returns the network mode; null if the container has no network of its own, or an orchestrator manages it. */
function findOwnNetworkMode({ container: { network }, origin }: ContainerDetails): string | null {
  return network === undefined || noOwnNetworkMode.test(network) || origin.isReplaceable ? null : network;
}

/** Whether a stopped container has no network left, so that a plain start would bring it up without one. */
const startsCutOff = (details: ContainerDetails): boolean =>
  details.pid === null && details.networks.length === 0 && findOwnNetworkMode(details) !== null;

/**
 * Returns what a running or paused container has lost; null if nothing shows a loss. It looks for the worst loss first:
 * a whole network, then its static address, and then its service's name in DNS.
 */
export function findNetworkLoss(details: ContainerDetails, stack = unknownSurroundings): NetworkLoss | null {
  const mode = findOwnNetworkMode(details);
  if (mode === null || details.pid === null) return null;

  const expected = listExpectedNetworks(mode, stack.declared);
  const missing = expected.filter(({ name }) => !isAttached(details, name));
  // Podman does not tell which network was the first, so it may be any that the container is on.
  const keepsFirstNetwork = isAttached(details, mode) || (mode === 'bridge' && missing.length < expected.length);
  // If the first network is still there, a missing one may only come from an edit that has not been applied.
  const mayBeUnappliedEdit = keepsFirstNetwork && !stack.isAsDeclared;
  const needed = mayBeUnappliedEdit ? undefined : missing.find(({ name }) => isCutOffWithout(name, details, stack));
  if (needed !== undefined) return describeLoss('network', needed, adviseToConnect(details, missing, stack.upCommand));

  for (const network of expected) {
    const address = details.networks.find(({ name }) => name === network.name)?.address ?? null;
    if (address === null || network.ipv4 === null || address === network.ipv4) continue;
    // Ignore the new address if the name still resolves and nothing uses the declared one: the files may be edited.
    if (hasNameOn(network.name, details) && !isAddressInUse(network.ipv4, [details, ...stack.others])) continue;
    return { ...describeLoss('address', network, adviseToConnect(details, [network], stack.upCommand)), address };
  }

  const attached = expected.find(({ name }) => isAttached(details, name));
  if (attached === undefined || details.networks.some(({ name }) => hasNameOn(name, details))) return null;
  return describeLoss('name', attached, adviseToConnect(details, [attached]));
}

/**
 * Lists the networks that a container should be on. If the files do not declare its first network (`mode`), they do
 * not describe this container, and only that network is expected.
 */
function listExpectedNetworks(mode: string, declared: readonly ExpectedNetwork[]): readonly ExpectedNetwork[] {
  // Podman reports `bridge` for all of its networks.
  if (declared.length > 0 && (mode === 'bridge' || declared.some(({ name }) => name === mode))) return declared;
  return [{ name: mode === 'default' ? 'bridge' : mode, ipv4: null, ipv6: null, aliases: [] }];
}

const isAttached = ({ networks }: ContainerDetails, network: string): boolean =>
  networks.some(({ name }) => name === network);

/** Whether the service's name resolves on the network. True if no alias is expected, as without Compose. */
function hasNameOn(network: string, { container: { service }, origin, networks }: ContainerDetails): boolean {
  if (service === null || origin.replicaNumber === undefined || defaultNetworkName.test(network)) return true;
  return networks.some(({ name, aliases }) => name === network && aliases.includes(service));
}

/**
 * Whether losing `network` has cut the container off from its peers there. If none of its peers is on that network, the
 * question is whether it has been cut off from all other containers of its stack.
 */
function isCutOffWithout(network: string, details: ContainerDetails, { others, peers }: Surroundings): boolean {
  if (details.networks.length === 0) return true;

  const isNeighbour = (other: ContainerDetails): boolean =>
    details.networks.some(({ name }) => isAttached(other, name));
  const peersLeftBehind = peers.filter((peer) => isAttached(peer, network));
  if (peersLeftBehind.length > 0) return !peersLeftBehind.some(isNeighbour);
  return others.some((other) => isAttached(other, network)) && !others.some(isNeighbour);
}

/** Whether a container was started with this address in an argument or a variable. */
const isAddressInUse = (address: string, containers: readonly ContainerDetails[]): boolean =>
  containers.some(({ argv, env }) =>
    [...argv, ...Object.values(env)].some((text) => text.split(/[^\d.]+/).includes(address)),
  );

function describeLoss(kind: NetworkLoss['kind'], { name, ipv4 }: ExpectedNetwork, fix: string): NetworkLoss {
  return { kind, network: name, ...(ipv4 !== null && { declaredAddress: ipv4 }), fix };
}

/** A plain `docker network connect` restores neither the service's name nor a static address (moby/moby#24322). */
function adviseToConnect(
  details: ContainerDetails,
  networks: readonly ExpectedNetwork[],
  upCommand: string | null = null,
): string {
  if (upCommand !== null) return `Connect it again, as its files declare:\n${upCommand}`;

  const { service, name } = details.container;
  const container = withoutHostSuffix(name);
  const commands: string[][] = [];
  for (const network of networks) {
    if (isAttached(details, network.name)) commands.push(['disconnect', network.name, container]);

    const aliases = service === null || defaultNetworkName.test(network.name) ? [] : [service, ...network.aliases];
    const flags = aliases.flatMap((alias) => ['--alias', alias]);
    if (network.ipv4 !== null) flags.push('--ip', network.ipv4);
    if (network.ipv6 !== null) flags.push('--ip6', network.ipv6);
    commands.push(['connect', ...flags, network.name, container]);
  }

  const lines = commands.map((words) => joinShellWords(['docker', 'network', ...words]));
  return `Connect it again:\n${lines.join(' && ')}`;
}
