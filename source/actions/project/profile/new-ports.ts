import { type AddressChoice, choosePorts } from '../../../platform/compose/choose-addresses.ts';
import type { ComposeProject } from '../../../platform/compose/compose.ts';
import type { ComposeService } from '../../../platform/compose/compose-file.ts';
import { publishesOnThisMachine } from '../../../platform/compose/preflight.ts';
import type { ActionDependencies } from '../../../systems/contract/actions/types.ts';

/** Replaces taken ports only for the services without a container, because a change of profile recreates none. */
export async function choosePortsOfNewServices(
  { env, platform }: ActionDependencies,
  project: ComposeProject,
  wanted: readonly ComposeService[],
): Promise<readonly AddressChoice[]> {
  if (project.addresses === undefined) return [];

  const containers = await platform.list(project.name);
  const ours = containers.filter(({ container }) => container.project === project.name);
  const services = wanted.filter(({ name }) => !ours.some(({ container }) => container.service === name));
  const hasLocalPorts = publishesOnThisMachine(platform);
  return choosePorts({ env, stack: project.name }, { project, services, containers, hasLocalPorts });
}
