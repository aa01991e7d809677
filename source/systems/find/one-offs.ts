import { compareByName, type Topology } from '../../base/topology.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { findPublishedPorts } from './published-ports.ts';

/** Finds a project's running `docker compose run` containers, and no helper or hook runner, which have no project folder. */
export function findOneOffs(all: readonly ContainerDetails[], project: string): Pick<Topology, 'oneOffs'> {
  const oneOffs = all
    .filter(({ origin }) => origin.isOneOff && origin.folder !== undefined)
    .filter(({ container }) => container.project === project && container.startedAt !== null)
    .map((details) => ({ ...details.container, ...findPublishedPorts(details), role: null, isJob: true as const }))
    .sort(compareByName);
  return oneOffs.length === 0 ? {} : { oneOffs };
}
