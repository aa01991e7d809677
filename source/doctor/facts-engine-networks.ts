import type { ContainerDetails } from '../engine/types.ts';
import type { EngineFacts } from './facts-types.ts';

/** Returns the subnets of the networks that these containers are attached to. */
export function subnetsOfContainers(
  networks: EngineFacts['networks'],
  containers: readonly ContainerDetails[],
): string[] {
  const names = new Set(containers.flatMap((each) => each.networks.map(({ name }) => name)));
  return networks.filter(({ name }) => names.has(name)).flatMap(({ subnets }) => subnets);
}
