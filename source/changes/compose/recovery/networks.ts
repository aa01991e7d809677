/** Reconnects the containers that lack a declared network, and finds the addresses and subnets that others have taken. */

import { StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import type { ResolvedLaunchService } from '../../../platform/compose/project/compare.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { NetworkAttachment } from '../../../platform/faults/undo-steps.ts';
import { cidrsOverlap, type EngineNetwork } from '../../../platform/networks.ts';
import { type Platform, requireCapability } from '../../../platform/platform.ts';
import type { Blocker } from '../../blockers.ts';
import { isAlive } from '../select.ts';
import type { PlannedChange, Reconnection } from '../types.ts';

/** The settings are those of `createEndpointSettings` in docker/compose, pkg/compose/create.go. */
function listDeclaredNetworks(service: ResolvedLaunchService, container: string): readonly NetworkAttachment[] {
  const { resolved, config, declared, project } = service;
  if (resolved.network_mode !== undefined) return [];
  return Object.entries(resolved.networks ?? {}).map(([key, settings]) => ({
    network: config.networks?.[key]?.name ?? `${project.name}_${key}`,
    ipv4: settings?.ipv4_address ?? null,
    ipv6: settings?.ipv6_address ?? null,
    aliases: [container, declared.name, ...(settings?.aliases ?? [])],
    links: [],
  }));
}

/** A stopped container refers to its network by an id, which a network of the same name does not have (docker/compose#5745). */
function isRemoved({ id }: ContainerDetails['networks'][number], networks: readonly EngineNetwork[] | null): boolean {
  return id !== undefined && networks !== null && !networks.some((network) => id === network.id || id === network.name);
}

/**
 * Lists what a container lacks. `networks` are the engine's, or null if they were not read. `isEdited`: its files may
 * have changed, so only a loss that no edit can explain counts.
 */
export function listReconnections(
  service: ResolvedLaunchService,
  details: ContainerDetails,
  networks: readonly EngineNetwork[] | null,
  isEdited: boolean,
): readonly Reconnection[] {
  const { name: container } = details.container;
  const isMissing = (network: string): boolean => networks !== null && !networks.some(({ name }) => name === network);

  /** Whether the container has lost a declared network that it is not on, as opposed to never having had it. */
  function hasLost(network: string): boolean {
    const mode = details.container.network;
    if (mode?.startsWith('container:')) return false; // it uses another container's networks
    if (details.networks.length === 0 && mode !== 'none') return true;
    // A missing network may be one that the files have renamed, which `isEdited` does not show: it changes no hash.
    return !isEdited && !isMissing(network);
  }

  function findCause({ network, ipv4 }: NetworkAttachment): Reconnection['cause'] | null {
    const current = details.networks.find(({ name }) => name === network);
    if (current === undefined) return hasLost(network) ? 'disconnected' : null;
    if (!isAlive(details.container) && isRemoved(current, networks)) return 'removed';
    if (isEdited) return null;
    // The engines' default networks have no names for their containers.
    const lacksName = !current.aliases.includes(service.declared.name) && !/^(bridge|podman)$/.test(network);
    const lacksAddress = ipv4 !== null && current.address !== ipv4;
    return lacksName || lacksAddress ? 'misconfigured' : null;
  }

  const reconnections: Reconnection[] = [];
  for (const attachment of listDeclaredNetworks(service, container)) {
    const cause = findCause(attachment);
    if (cause !== null) reconnections.push({ container, attachment, cause, isMissing: isMissing(attachment.network) });
  }
  return reconnections;
}

/** Returns the commands that a user would type. */
export function formatReconnection({ container, attachment, cause }: Reconnection): readonly (readonly string[])[] {
  const { network, ipv4, ipv6, aliases } = attachment;
  const connect = ['docker', 'network', 'connect', ...aliases.flatMap((alias) => ['--alias', alias])];
  if (ipv4 !== null) connect.push('--ip', ipv4);
  if (ipv6 !== null) connect.push('--ip6', ipv6);
  connect.push(network, container);
  return cause === 'disconnected' ? [connect] : [['docker', 'network', 'disconnect', network, container], connect];
}

/** @throws StackError unless every container has its network afterwards */
export async function reconnect(platform: Platform, reconnections: readonly Reconnection[]): Promise<void> {
  const control = requireCapability(platform, 'control');
  // One container may hold the address that another needs, so all are disconnected before any is connected.
  for (const { container, attachment, cause } of reconnections)
    if (cause !== 'disconnected') await control.disconnect(container, attachment.network);

  for (const { container, attachment } of reconnections) {
    await control.connect(container, attachment);
    const current = (await control.networksOf(container)).find(({ network }) => network === attachment.network);
    if (current !== undefined && (attachment.ipv4 === null || current.ipv4 === attachment.ipv4)) continue;
    const problem = `${container} is not connected to ${attachment.network} as its files declare`;
    throw new StackError(
      'rejected.plan-deviation',
      `${problem}; check whether another program is changing the project`,
    );
  }
}

type Start = {
  readonly services: readonly ResolvedLaunchService[];
  readonly changes: readonly PlannedChange[];
  readonly reconnections: readonly Reconnection[];
  /** All containers and networks of the engine. */
  readonly containers: readonly ContainerDetails[];
  readonly networks: readonly EngineNetwork[] | null;
};

/** The engine would refuse these starts, without saying who has the address. */
export function findTakenAddresses({ services, changes, reconnections, containers }: Start): readonly Blocker[] {
  const leaving = [
    ...changes.filter(({ kind }) => kind === 'replace' || kind === 'remove'),
    ...reconnections.filter(({ cause }) => cause !== 'disconnected'),
  ].map(({ container }) => container);
  const staying = containers.filter(({ container }) => isAlive(container) && !leaving.includes(container.name));

  const blockers: Blocker[] = [];
  for (const change of changes.filter(({ outcome }) => outcome !== 'stopped')) {
    const service = services.find(({ declared }) => declared.name === change.service);
    const declared = service === undefined ? [] : listDeclaredNetworks(service, change.container);
    for (const { network, ipv4 } of declared.filter((attachment) => attachment.ipv4 !== null)) {
      const holder = staying.find(({ networks }) =>
        networks.some(({ name, address }) => name === network && address === ipv4),
      );
      if (holder === undefined || holder.container.name === change.container) continue;
      const { name } = holder.container;
      const problem = `the address ${ipv4} (${change.service}) is already in use by the container ${name}`;
      const fix = `free it with ${shell`docker network disconnect ${network} ${name}`}`;
      blockers.push({ code: 'precondition.address-in-use', message: sanitizeLine(`${problem}; ${fix}`) });
    }
  }
  return blockers;
}

/** While a network is gone, another may take its subnet, and the members' data has addresses from it. */
export function findTakenSubnets({ services, reconnections, networks }: Start): readonly Blocker[] {
  const missing = reconnections.filter(({ isMissing }) => isMissing).map(({ attachment }) => attachment.network);
  const declared = Object.values(services[0]?.config.networks ?? {}).filter(({ name }) => missing.includes(name ?? ''));
  const blockers: Blocker[] = [];
  for (const { name, ipam } of declared) {
    for (const { subnet = '' } of ipam?.config ?? []) {
      const holder = networks?.find(({ subnets }) => subnets.some((other) => cidrsOverlap(other, subnet)));
      if (holder === undefined) continue;
      const problem = `the network ${name} was removed, and the network ${holder.name} now overlaps its subnet ${subnet}`;
      const fix = `take down what uses that network, and run ${shell`docker network rm ${holder.name}`}`;
      blockers.push({ code: 'precondition.subnet-conflict', message: sanitizeLine(`${problem}; ${fix}`) });
    }
  }
  return blockers;
}

/** Whether the plan gives a new container a fixed address, which `findKeptNetworks` then needs the networks to check. */
export const createsFixedAddress = ({ services, changes }: Pick<Start, 'services' | 'changes'>): boolean =>
  listFixedAddresses({ services, changes }).length > 0;

function listFixedAddresses({ services, changes }: Pick<Start, 'services' | 'changes'>) {
  return changes
    .filter(({ kind }) => kind === 'create' || kind === 'replace')
    .flatMap((change) => {
      const service = services.find(({ declared }) => declared.name === change.service);
      const declared = service === undefined ? [] : listDeclaredNetworks(service, change.container);
      return declared.flatMap(({ network, ipv4 }) =>
        ipv4 === null ? [] : [{ service: change.service, network, ipv4 }],
      );
    });
}

/**
 * Compose before 2.31 keeps a network whose subnet was edited, and so does any version for a network that an older one has
 * created (docker/compose, pkg/compose/create.go, `resolveOrCreateNetwork`). The engine refuses an address outside it only
 * at the start, when the old container is gone. `recreated` are the networks that the dry run creates anew.
 */
export function findKeptNetworks({ networks, ...start }: Start, recreated: readonly string[]): readonly Blocker[] {
  const blockers = new Map<string, Blocker>();
  for (const { service, network, ipv4 } of listFixedAddresses(start)) {
    const kept = networks?.find(({ name }) => name === network && !recreated.includes(`network ${name}`));
    if (
      kept === undefined ||
      blockers.has(network) ||
      kept.subnets.some((subnet) => cidrsOverlap(subnet, `${ipv4}/32`))
    )
      continue;
    const problem = `cannot give ${service} the address ${ipv4}: the network ${network} exists without that subnet, and Compose would keep it`;
    const fix = 'undo the edit, or remove the network with `paws-top down` and then start again';
    blockers.set(network, { code: 'precondition.subnet-conflict', message: sanitizeLine(`${problem}; ${fix}`) });
  }
  return [...blockers.values()];
}
