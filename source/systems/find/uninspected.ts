/** Adds containers that could not be inspected to their stack, so that they count as neither missing nor healthy. */

import { type Container, compareByName, type Member } from '../../base/topology.ts';
import type { DiscoveredStack } from '../../model/access.ts';
import type { UninspectedContainer } from '../../platform/container.ts';
import { noCredentials } from './discovery-types.ts';
import { recogniseContainerRole } from './recognise.ts';

/** Takes the role from the container's service in the Compose files, or else from its label or image. */
function toContainer({ container, origin }: UninspectedContainer, declared: Container | undefined): Container {
  const role = declared?.role ?? recogniseContainerRole({ container, origin, argv: [], env: {}, ports: [] });
  return { ...container, role, health: 'none', restarts: 0, exitCode: null, startedAt: null, memoryLimitBytes: null };
}

/** Adds the containers, replacing the placeholders that show their services as missing. Their members get no endpoint. */
export function addUninspected(stack: DiscoveredStack, uninspected: readonly UninspectedContainer[]): DiscoveredStack {
  if (uninspected.length === 0) return stack;

  const { topology } = stack;
  const services = uninspected.map(({ container }) => container.service);
  const replaced = topology.containers.filter(
    ({ state, service }) => state === 'missing' && services.includes(service),
  );
  const containers = topology.containers.filter((container) => !replaced.includes(container));
  const access = stack.access.filter(({ member }) => !replaced.some(({ name }) => name === member.container));

  for (const listed of uninspected) {
    const declared = replaced.find(({ service }) => service === listed.container.service);
    const container = toContainer(listed, declared);
    containers.push(container);
    if (container.role === null || container.role === 'backend') continue;

    // As in discovery, a member is named after its service unless that is scaled. A placeholder has an empty id.
    const existing = [
      ...topology.containers.filter(({ id }) => id !== ''),
      ...uninspected.map((other) => other.container),
    ];
    const isOnlyReplica = existing.filter(({ service }) => service === container.service).length === 1;
    const name = (isOnlyReplica ? container.service : null) ?? container.name;
    const addresses = listed.networks.map(({ address }) => address).filter((address) => address !== null);
    const aliases = [...new Set([name.toLowerCase(), container.name.toLowerCase(), ...addresses])];
    const member: Member = { name, system: container.role, container: container.name, aliases };
    access.push({ member, endpoint: null, credentials: noCredentials, postgres: null, tls: false });
  }

  access.sort((a, b) => a.member.system.localeCompare(b.member.system) || compareByName(a.member, b.member));
  const members = access.map(({ member }) => member);
  return { ...stack, access, topology: { ...topology, containers: containers.sort(compareByName), members } };
}
