/** Finds the ports that a plan needs and something else has. The engine notices that only when the old container is gone. */

import {
  findContainerPublishingPort,
  findPortConflicts,
  publishesOnThisMachine,
} from '../../platform/compose/preflight.ts';
import type { ResolvedLaunchService } from '../../platform/compose/project/compare.ts';
import type { ProjectEngine } from '../../platform/compose/project/config.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Blocker } from '../blockers.ts';
import { makesContainer } from './changes.ts';
import type { PlannedChange, ProjectPlan } from './types.ts';

export type Binding = { readonly hostIp: string; readonly hostPort: number; readonly port: number };

function listDeclaredBindings({ resolved }: ResolvedLaunchService): readonly Binding[] {
  const fixed = (resolved.ports ?? []).filter(
    ({ published, protocol = 'tcp' }) => Number(published) > 0 && protocol === 'tcp',
  );
  return fixed.map(({ host_ip: hostIp = '', published, target }) => ({
    hostIp,
    hostPort: Number(published),
    port: target,
  }));
}

/** A container that exists keeps the ports that it was created with. */
function listKeptBindings({ containers }: ResolvedLaunchService, starts: readonly PlannedChange[]): readonly Binding[] {
  const started = containers.filter(({ container }) => starts.some((start) => start.container === container.name));
  const fixed = started.flatMap(({ ports }) => ports).filter(({ hostPort }) => hostPort !== null);
  return fixed.map(({ hostIp, hostPort, port }) => ({ hostIp: hostIp ?? '', hostPort: hostPort ?? 0, port }));
}

const listOwnStarts = ({ declared }: ResolvedLaunchService, changes: readonly PlannedChange[]) =>
  changes.filter(({ service, outcome }) => service === declared.name && outcome !== 'stopped');

/** Lists the fixed TCP ports that the service publishes through these changes. */
export function listNeededBindings(
  service: ResolvedLaunchService,
  changes: readonly PlannedChange[],
): readonly Binding[] {
  const own = listOwnStarts(service, changes);
  const starts = own.filter(({ kind }) => kind === 'start');
  return own.some(makesContainer) ? listDeclaredBindings(service) : listKeptBindings(service, starts);
}

export async function findTakenPorts(
  { platform }: ProjectEngine,
  { changes }: ProjectPlan,
  services: readonly ResolvedLaunchService[],
  containers: readonly ContainerDetails[],
  { removed, orphans }: Readonly<Record<'removed' | 'orphans', readonly ContainerDetails[]>>,
): Promise<readonly Blocker[]> {
  // One at a time, because two tests of one port would take it from each other.
  const conflicts: Blocker[] = [];
  for (const service of services) {
    const { project, declared } = service;
    const isCreated = listOwnStarts(service, changes).some(makesContainer);
    // A project with adjustable addresses gets other ports when it starts.
    if (isCreated && project.addresses !== undefined) continue;

    const unfreed = listNeededBindings(service, changes).filter(
      ({ hostPort }) => findContainerPublishingPort(removed, hostPort) === null,
    );
    // The project's other containers may free their ports in this change, but an orphan stays.
    for (const { hostPort } of unfreed) {
      const orphan = findContainerPublishingPort(orphans, hostPort);
      const message = `port ${hostPort} (${declared.name}) is in use by ${orphan}, which the files no longer define; remove it with --remove-orphans`;
      if (orphan !== null) conflicts.push({ code: 'precondition.port-in-use', message });
    }
    const ports = unfreed.map((binding) => ({
      ...binding,
      variable: declared.ports.find(({ port }) => port === binding.port)?.variable ?? null,
    }));
    const found = await findPortConflicts({
      project,
      services: [{ ...declared, ports }],
      containers,
      hasLocalPorts: publishesOnThisMachine(platform),
    });
    // For an existing container, a port that docker-proxy holds is no conflict: an engine that has just started may be
    // starting this very container.
    conflicts.push(...found.filter(({ isHeldByDockerProxy }) => isCreated || !isHeldByDockerProxy));
  }
  return conflicts;
}
