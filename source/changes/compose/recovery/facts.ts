/** Reads what keeps a project's existing containers from simply starting again: lost networks, and a drill's faults. */
import { type ResolvedLaunchService, readDifferences } from '../../../platform/compose/project/compare.ts';
import type { ProjectEngine } from '../../../platform/compose/project/config.ts';
import type { EngineNetwork } from '../../../platform/networks.ts';
import { openEngineInventory } from '../../../platform/providers.ts';
import type { ServiceFacts } from '../types.ts';
import { listReconnections } from './networks.ts';

export type RecoveryFacts = {
  /** The engine's networks; null if no container needed them to be read. */
  readonly networks: readonly EngineNetwork[] | null;
  /** Returns the networks that the service's containers must join again, and whether a drill holds a fault on one. */
  describe(service: ResolvedLaunchService): Pick<ServiceFacts, 'reconnections'>;
};

/** @throws StackError */
export async function readRecoveryFacts(
  engine: ProjectEngine,
  services: readonly ResolvedLaunchService[],
): Promise<RecoveryFacts> {
  const listLost = (service: ResolvedLaunchService, networks: RecoveryFacts['networks'], isEdited: boolean) =>
    service.containers.flatMap((details) => listReconnections(service, details, networks, isEdited));
  // A first pass needs no request. The networks and the edits are read only if it finds that something may be missing.
  const suspects = services.filter((service) => listLost(service, null, false).length > 0);
  // Only a stopped container has the id of its network, which may have been removed since.
  const attachments = services.flatMap(({ containers }) => containers).flatMap(({ networks }) => networks);
  const mayBeRemoved = attachments.some(({ id }) => id !== undefined);
  const [networks, differences] = await Promise.all([
    suspects.length > 0 || mayBeRemoved ? (await openEngineInventory(engine.cli)).listNetworks() : null,
    suspects.length > 0 ? readDifferences(engine, suspects, services) : null,
  ]);

  return {
    networks,
    describe(service) {
      const isEdited = differences?.get(service.declared.name)?.some(({ kind }) => kind !== 'newer-image') === true;
      return { reconnections: listLost(service, networks, isEdited) };
    },
  };
}
