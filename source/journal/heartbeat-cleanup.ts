import { StackError } from '../base/errors.ts';
import { withRequestTimeout } from '../base/timeout.ts';
import type { MemberAccess } from '../model/access.ts';
import { errorMessageOf } from '../systems/clients/failures.ts';
import type { HeartbeatConnection } from '../systems/contract/heartbeat.ts';
import { systemByName } from '../systems/systems.ts';

const timeoutMs = 5_000;

/**
 * Removes the heartbeat (periodic test writes) of one paws-top process from each leader. Returns whether any was found.
 * @throws StackError if no leader of a system could be asked
 */
export async function removeHeartbeat(writer: string, members: readonly MemberAccess[]): Promise<boolean> {
  const systemsWithSweptLeader = new Set<string>();
  const systemsWithHeartbeat = new Set<string>();
  let wasFound = false;

  async function sweep(system: string, connection: HeartbeatConnection): Promise<void> {
    // Only a leader passes the check.
    if (!(await connection.check())) return;
    // `sweep` offers the name of each heartbeat's writer, and removes those for which the callback returns true.
    await connection.sweep(async (name) => {
      wasFound ||= name === writer;
      return name === writer;
    });
    systemsWithSweptLeader.add(system);
  }

  const removals = members.map(async (access) => {
    const { system, name } = access.member;
    const open = await systemByName(system)?.writes?.heartbeat?.();
    if (open === undefined) return;
    systemsWithHeartbeat.add(system);
    const connection = open(access, 'cleanup');
    await withRequestTimeout(sweep(system, connection), timeoutMs, name).finally(() => connection.close());
  });
  const results = await Promise.allSettled(removals);
  for (const [index, { member }] of members.entries()) {
    const result = results[index];
    if (result?.status === 'rejected' && !systemsWithSweptLeader.has(member.system))
      throw new StackError('rejected.cleanup', errorMessageOf(result.reason));
  }
  const leaderless = [...systemsWithHeartbeat].find((system) => !systemsWithSweptLeader.has(system));
  if (leaderless !== undefined) throw new StackError('rejected.cleanup', `${leaderless} has no leader`);
  return wasFound;
}
