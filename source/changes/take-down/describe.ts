/** Says what taking a project down will remove, and what it has removed. Pure. */

import { formatFullList, plural, sanitizeLine } from '../../base/format.ts';
import { displayName } from '../../base/replicas.ts';
import type { ProjectResources } from '../../platform/compose/engine.ts';
import type { ContainerDetails, ContainerSummary } from '../../platform/container.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import type { PlanTable } from '../../systems/contract/actions/types.ts';
import { splitForSentences } from '../compose/describe.ts';

/** Sorts the names, because the engine's order varies, and a changed preview would need another confirmation. */
export const listNames = (containers: readonly ContainerSummary[]): readonly string[] =>
  containers.map(({ container }) => container.name).sort();

export const formatNames = (containers: readonly ContainerSummary[]): string => formatFullList(listNames(containers));

const isFromRun = ({ origin }: ContainerSummary): boolean => origin.isOneOff === true && !origin.isHookRunner;

export function describeContainers(
  containers: readonly ContainerSummary[],
  orphans: readonly ContainerDetails[],
): readonly string[] {
  const effects = splitForSentences(listNames(containers)).map(
    (names) => `Stops and removes ${plural(names.length, 'container')}: ${formatFullList(names)}.`,
  );
  const oneOffs = containers.filter(isFromRun);
  if (oneOffs.length > 0) effects.push(`That includes ${formatNames(oneOffs)}, which docker compose run has started.`);
  if (orphans.length > 0) effects.push(`That includes ${formatNames(orphans)}, which the files no longer define.`);
  return effects;
}

/** Says the same as `describeContainers`, with one row for each container. */
export function tabulateContainers(
  containers: readonly ContainerDetails[],
  orphans: readonly ContainerDetails[],
): PlanTable {
  const rows = assignReplicaNames(containers).map((details) => {
    const isOrphan = orphans.some(({ container }) => container.id === details.container.id);
    const reason = isOrphan ? 'no longer in the files' : 'as requested';
    return {
      service: sanitizeLine(displayName(details.container)),
      action: 'stop, remove',
      reason: isFromRun(details) ? 'started by docker compose run' : reason,
    };
  });
  rows.sort((a, b) => a.service.localeCompare(b.service));
  return { rows, sentences: describeContainers(containers, orphans) };
}

/** Says from which folder the containers were started, because a project in another Git worktree may have the same name. */
export function describeFolders(containers: readonly ContainerDetails[]): readonly string[] {
  const byFolder = Map.groupBy(containers, ({ origin }) => origin.folder);
  if (byFolder.size > 1) return [...byFolder].map(([path, group]) => `${formatNames(group)} came from ${path}.`).sort();
  const [folder] = byFolder.keys();
  return folder === undefined ? [] : [`The project was started from ${folder}.`];
}

/** Returns null if nothing has gone. */
export function summariseRemoval(before: ProjectResources, after: ProjectResources): string | null {
  const countRemoved = (kind: keyof ProjectResources): number =>
    before[kind].filter((id) => !after[kind].includes(id)).length;
  const containers = countRemoved('containers');
  const networks = countRemoved('networks');
  const volumes = countRemoved('volumes');
  if (containers + networks + volumes === 0) return null;

  const deleted = volumes === 0 ? '' : `, ${plural(volumes, 'volume')}`;
  const kept = after.volumes.length === 0 ? '' : `; kept ${plural(after.volumes.length, 'volume')}`;
  return `removed ${plural(containers, 'container')}, ${plural(networks, 'network')}${deleted}${kept}`;
}
