import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { shell } from '../../../base/quoting.ts';
import type { SystemName } from '../../../base/topology.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { StackState } from '../../../model/view.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { ActionDependencies } from '../../contract/actions/types.ts';
import type { PostgresExecTarget } from '../backup/exec.ts';
import { libpqEnv } from '../console.ts';
import type { PostgresSystem } from '../servers.ts';

const leaderTimeoutMs = 10_000;

/** Returns the primary's name. @throws StackError `precondition` if the stack lacks the system or a primary */
export async function waitForPrimary(
  { name, title, leaderRole }: PostgresSystem,
  dependencies: ActionDependencies,
): Promise<string> {
  let cluster = dependencies.stackState()?.report[name] ?? null;
  if (cluster?.leader === null) {
    // This may be the first poll, or an election may be in progress.
    const waitOptions = { timeoutMs: leaderTimeoutMs, what: `${title} has a ${leaderRole}` };
    const state = await dependencies
      .waitUntil(({ report }) => report[name]?.leader != null, waitOptions)
      .catch(ignoreError('wait for a primary', null));
    cluster = state?.report[name] ?? cluster;
  }
  if (cluster === null)
    throw new StackError(
      'precondition.no-patroni',
      `cannot find the primary: no PostgreSQL server is running in "${dependencies.project}"; if it is stopped, start it first`,
    );
  if (cluster.leader === null)
    throw new StackError(
      'precondition.no-leader',
      `${title} has no ${leaderRole} that answers; \`${shell`paws-top status --project ${dependencies.project}`}\` shows why`,
    );
  return cluster.leader;
}

/** @throws StackError `precondition` if the stack lacks the system, or if there is no primary with a container */
export async function findPostgresPrimary(
  system: PostgresSystem,
  dependencies: ActionDependencies,
): Promise<PostgresExecTarget> {
  const { name, leaderRole } = system;
  const leader = await waitForPrimary(system, dependencies);
  const [access, containers] = await Promise.all([dependencies.access(), dependencies.containers()]);
  const target = postgresExecTargets(name, access, containers).find(({ member }) => member === leader);
  if (target === undefined)
    throw new StackError('precondition.no-container', `the ${leaderRole} ${leader} has no container`);
  return target;
}

/** Whether the primary is known only by its address. */
export const isPrimaryWithoutContainer = ({ name }: PostgresSystem, state: StackState | null): boolean =>
  state?.snapshot[name]?.find((member) => member.name === state.report[name]?.leader)?.container === '';

/** Returns a target for every member of a system that has a container, whatever its role. */
export function postgresExecTargets(
  system: SystemName,
  access: readonly MemberAccess[],
  containers: readonly ContainerDetails[],
): readonly PostgresExecTarget[] {
  return access.flatMap((memberAccess) => {
    const details = containers.find(({ container }) => container.name === memberAccess.member.container);
    if (memberAccess.member.system !== system || details === undefined) return [];

    const { PATRONI_SUPERUSER_USERNAME, PATRONI_REPLICATION_USERNAME, PATRONI_REWIND_USERNAME } = details.env;
    const env = libpqEnv(memberAccess, details);
    // A restore leaves these roles unchanged, because the cluster's own programs log in with them.
    const roles = [env.PGUSER, PATRONI_SUPERUSER_USERNAME, PATRONI_REPLICATION_USERNAME, PATRONI_REWIND_USERNAME];
    const member = memberAccess.member.name;
    return [{ member, containerId: details.container.id, env, roles: roles.filter((role) => role !== undefined) }];
  });
}
