import type { Duplex } from 'node:stream';
import { StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import type { ContainerDetails, MemberAccess } from '../../../engine/types.ts';
import type { ActionDependencies } from '../../kit/types.ts';
import { libpqEnv } from '../console.ts';

/** How to reach a member's Postgres with the client programs inside its container. Contains secrets. */
export type PostgresExecTarget = {
  readonly member: string;
  readonly containerId: string;
  /** The libpq environment variables, including the password. */
  readonly env: Readonly<Record<string, string>>;
  /** The roles that Patroni logs in as, if they are named in the container's environment. */
  readonly roles: readonly string[];
};

const leaderTimeoutMs = 10_000;
const maxStderrLength = 8_192;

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

/** Adds to PATH the directories in which common images install the Postgres programs. */
const extendPathScript = `for folder in /usr/lib/postgresql/*/bin /usr/pgsql-*/bin /opt/bitnami/postgresql/bin; do
  [ -d "$folder" ] && PATH="$PATH:$folder"
done`;

export type PostgresExecProcess = {
  readonly stdio: Duplex;
  stderrTail(): string;
  /** Returns null while the process is running. */
  exitCode(): number | null;
};

/** Runs a shell script with the arguments `argv` in the member's container. Secrets stay out of the command line. */
export async function execInPostgresContainer(
  { engine }: Pick<ActionDependencies, 'engine'>,
  { containerId, env }: PostgresExecTarget,
  script: string,
  argv: readonly string[],
  extraEnv: Readonly<Record<string, string>> = {},
): Promise<PostgresExecProcess> {
  let stderr = '';
  let exitCode: number | null = null;
  const stdio = await engine.exec(containerId, ['sh', '-c', `${extendPathScript}\n${script}`, 'paws-top', ...argv], {
    env: { ...env, ...extraEnv },
    onStderr: (chunk) => {
      stderr = `${stderr}${chunk.toString()}`.slice(-maxStderrLength);
    },
    onExit: (code) => {
      exitCode = code;
    },
  });
  return { stdio, stderrTail: () => stderr, exitCode: () => exitCode };
}

/** Returns the last error line of stderr (or else its last line), with terminal control characters removed. */
export function lastErrorLine(stderr: string): string {
  const lines = stderr.split('\n').filter((line) => line.trim() !== '');
  const errors = lines.filter((line) => /\b(ERROR|FATAL|PANIC|error):/.test(line));
  return sanitizeLine(errors.at(-1) ?? lines.at(-1) ?? 'no error output').trim();
}
