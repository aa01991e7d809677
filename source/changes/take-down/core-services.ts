import type { ComposeProject } from '../../platform/compose/compose.ts';
import { listComposeProfiles } from '../../platform/compose/compose-file.ts';
import type { ContainerDetails } from '../../platform/container.ts';

/** Returns the stack's core: the services that run whichever profile is active. */
export function servicesInEveryProfile({ file }: Pick<ComposeProject, 'file'>): ReadonlySet<string> {
  const profiles = listComposeProfiles(file);
  const coreServices = file.services.filter(
    (service) => service.profiles.length === 0 || profiles.every((profile) => service.profiles.includes(profile)),
  );
  return new Set(coreServices.map(({ name }) => name));
}

/**
 * Returns the running containers of non-core services; empty if there is no core. They must stop before the core
 * services do. If all containers stopped at once, a non-core member could become the leader at the last moment.
 */
export function nonCoreContainers(
  containers: readonly ContainerDetails[],
  core: ReadonlySet<string>,
): readonly ContainerDetails[] {
  const isNonCore = (service: string | null) => core.size > 0 && service !== null && !core.has(service);
  return containers.filter(({ container }) => container.state === 'running' && isNonCore(container.service));
}
