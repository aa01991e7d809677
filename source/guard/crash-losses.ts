/** Asks the members what a crash or a failover discards by design, such as unlogged tables. */
import { fallbackOnStackError } from '../base/errors.ts';
import { storageKeyOf } from '../base/topology.ts';
import type { MemberAccess } from '../model/access.ts';
import type { CrashLoss, Danger, StackChange } from '../model/guard.ts';
import type { StackState } from '../model/view.ts';
import { clustersIn } from '../stack/clusters.ts';
import { systemByName } from '../systems/systems.ts';
import { dataRulesBySystem } from './rules.ts';

const unread = 'may discard data, and the server could not be asked which';

export async function readCrashLosses(members: readonly MemberAccess[]): Promise<readonly CrashLoss[]> {
  const readings = members.map(async (access) => {
    const { member } = access;
    const rules = dataRulesBySystem.get(member.system);
    const text = await rules?.describeCrashLoss?.(access).catch(fallbackOnStackError(unread));
    return text ? { container: storageKeyOf(member), system: member.system, name: member.name, text } : null;
  });
  return (await Promise.all(readings)).filter((loss) => loss !== null);
}

/** Whether the member leads, and is replaced because it is asked to step down (`isMoved`) or is out of service. */
export function causesFailover(
  { system, name }: Pick<CrashLoss, 'system' | 'name'>,
  { report }: StackState,
  { isMoved, isOut }: Readonly<Record<'isMoved' | 'isOut', boolean>>,
): boolean {
  const { leader, canLose, canLoseAtBest } = systemByName(system) ?? {};
  const cluster = clustersIn(report, system).find((other) => leader?.(other.report) === name)?.report;
  if (cluster === undefined) return false;
  return isMoved || (isOut && (canLoseAtBest?.(cluster) ?? canLose?.(cluster) ?? 0) > 0);
}

/** Adds to a change the data that its failover would discard. `readState` is called only if it may have one. */
export async function addFailoverLosses(
  change: StackChange,
  access: readonly MemberAccess[],
  readState: () => Promise<StackState | null>,
): Promise<StackChange> {
  const { containers, movesLeader = false, switchesOverFirst = false, isTakeDown = false } = change;
  const isChanged = ({ member }: MemberAccess): boolean =>
    containers.some(({ container }) => container === storageKeyOf(member));
  const hasSuccessor = (own: MemberAccess): boolean =>
    access.some(
      (other) => other !== own && other.member.system === own.member.system && (switchesOverFirst || !isChanged(other)),
    );
  const mayDiscard = ({ member }: MemberAccess): boolean =>
    !isTakeDown && dataRulesBySystem.get(member.system)?.describeCrashLoss !== undefined;
  const affected = access.filter((own) => mayDiscard(own) && (movesLeader || isChanged(own)) && hasSuccessor(own));
  if (affected.length === 0) return change;

  // Without a state, any of them may be the leader.
  const state = await readState();
  const leaders = affected.filter(
    ({ member }) => state === null || causesFailover(member, state, { isMoved: movesLeader, isOut: true }),
  );
  const dangers = (await readCrashLosses(leaders)).map(
    ({ name, text }): Danger => ({ harm: 'data-loss', text: `a failover from ${name} ${text}`, hasFix: true }),
  );
  return { ...change, dangers: [...(change.dangers ?? []), ...dangers] };
}
