/** Asks the members what a crash or a failover discards by design, such as unlogged tables. */
import { fallbackOnStackError } from '../base/errors.ts';
import { storageKeyOf } from '../base/topology.ts';
import type { MemberAccess } from '../model/access.ts';
import type { CrashLoss } from '../model/guard.ts';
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
