import type { SystemName } from '../../../base/topology.ts';
import type { ProbedMember } from '../../../model/by-system.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { ExaminedMember } from '../../clients/connection.ts';
import type { InspectionContext } from './inspection.ts';

type Context = Pick<InspectionContext, 'platform' | 'access' | 'containers' | 'snapshot'>;
type Polled = ProbedMember<unknown>;

export const findDetails = ({ container }: Polled, containers: readonly ContainerDetails[]): ContainerDetails | null =>
  containers.find((details) => details.container.name === container) ?? null;

/** Whether a member runs or has no container. One whose reading is `absent` is cut off, and counts as stopped. */
export const isRunning = ({ container, reading }: Polled, details: ContainerDetails | null): boolean =>
  container === '' || (details?.container.state === 'running' && reading.status !== 'absent');

/** A member that rejects the status query has still answered. */
export const hasAnswered = ({ reading }: Polled): boolean =>
  reading.status === 'ok' || reading.problem?.kind === 'rejected';

/** Lists the members of a system that discovery has found, and that `isWanted` selects. */
export function listMembers(
  system: SystemName,
  { platform, access, containers, snapshot }: Context,
  isWanted: (polled: Polled, details: ContainerDetails | null) => boolean,
): readonly ExaminedMember[] {
  const members: ExaminedMember[] = [];
  for (const polled of snapshot[system] ?? []) {
    const memberAccess = access.find(({ member }) => member.system === system && member.name === polled.name);
    const details = findDetails(polled, containers);
    if (memberAccess !== undefined && isWanted(polled, details))
      members.push({ platform, access: memberAccess, details });
  }
  return members;
}

export const listRunningMembers = (system: SystemName, context: Context): readonly ExaminedMember[] =>
  listMembers(system, context, isRunning);

export function isResponding({ access: { member } }: ExaminedMember, { snapshot }: Context): boolean {
  const rows: readonly Polled[] = snapshot[member.system] ?? [];
  return rows.some((polled) => polled.name === member.name && hasAnswered(polled));
}
