import { StackError } from '../../../base/errors.ts';
import type { ContainerDetails, MemberAccess } from '../../../engine/types.ts';
import type { ActionDependencies } from '../../kit/types.ts';
import type { PostgresExecTarget } from '../../postgres/backup/exec.ts';
import { libpqEnv } from '../../postgres/console.ts';

const leaderTimeoutMs = 10_000;

/** @throws StackError `precondition` if there is no Patroni, no leader, or no container for the leader */
export async function findPostgresLeader(dependencies: ActionDependencies): Promise<PostgresExecTarget> {
  let patroni = dependencies.stackState()?.report.patroni ?? null;
  if (patroni?.leader === null) {
    // This may be the first poll, or an election may be in progress.
    const waitOptions = { timeoutMs: leaderTimeoutMs, what: 'Patroni has a leader' };
    const state = await dependencies
      .waitUntil(({ report }) => report.patroni?.leader != null, waitOptions)
      .catch(() => null);
    patroni = state?.report.patroni ?? patroni;
  }
  if (patroni === null)
    throw new StackError(
      'precondition.no-patroni',
      `cannot find the primary: "${dependencies.project}" has no Patroni`,
    );
  if (patroni.leader === null)
    throw new StackError('precondition.no-leader', 'Patroni has no leader; try again after one is elected');
  const [access, containers] = await Promise.all([dependencies.access(), dependencies.containers()]);
  const { leader } = patroni;
  const found = postgresExecTargets(access, containers).find(({ member }) => member === leader);
  if (found === undefined) throw new StackError('precondition.no-container', `the leader ${leader} has no container`);
  return found;
}

/** Returns a target for every Patroni member that has a container, whatever its role. */
export function postgresExecTargets(
  access: readonly MemberAccess[],
  containers: readonly ContainerDetails[],
): readonly PostgresExecTarget[] {
  return access.flatMap((memberAccess) => {
    const details = containers.find(({ container }) => container.name === memberAccess.member.container);
    if (memberAccess.member.system !== 'patroni' || details === undefined) return [];
    const { PATRONI_SUPERUSER_USERNAME, PATRONI_REPLICATION_USERNAME, PATRONI_REWIND_USERNAME } = details.env;
    const env = libpqEnv(memberAccess, details);
    const roles = [env.PGUSER, PATRONI_SUPERUSER_USERNAME, PATRONI_REPLICATION_USERNAME, PATRONI_REWIND_USERNAME];
    const member = memberAccess.member.name;
    return [{ member, containerId: details.container.id, env, roles: roles.filter((role) => role !== undefined) }];
  });
}
