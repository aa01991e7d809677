import type { Duplex } from 'node:stream';
import { StackError } from '../../../base/errors.ts';
import { plain } from '../../../base/format.ts';
import type { Access, ContainerDetails } from '../../../engine/types.ts';
import type { ActionMeans } from '../../kit/types.ts';
import { postgresEnv } from '../console.ts';

/** The Postgres that Patroni has lead, as its own programs inside the container reach it. Holds secrets. */
export type PostgresLeader = {
  readonly member: string;
  readonly containerId: string;
  /** libpq's variables, the password among them. */
  readonly env: Readonly<Record<string, string>>;
  /** Roles that Patroni itself logs in as, as far as the environment of the container tells. */
  readonly roles: readonly string[];
};

const leaderDeadlineMs = 10_000;
/** Of stderr, so much from its end is kept. */
const keptStderr = 8_192;

/** @throws StackError `precondition`: who leads is not known, or nobody can */
export async function postgresLeader(means: ActionMeans): Promise<PostgresLeader> {
  let patroni = means.seen()?.report.patroni ?? null;
  if (patroni?.leader === null) {
    // A first look, or one in the middle of an election.
    const patience = { deadlineMs: leaderDeadlineMs, what: 'a Patroni member leads' };
    const seen = await means.until(({ report }) => report.patroni?.leader != null, patience).catch(() => null);
    patroni = seen?.report.patroni ?? patroni;
  }
  if (patroni === null) {
    throw new StackError(
      'precondition',
      `there is no Patroni in "${means.project}", so nobody says which database leads`,
    );
  }
  if (patroni.leader === null) {
    throw new StackError('precondition', 'no Patroni member leads now; try again when one does');
  }
  const [access, containers] = await Promise.all([means.access(), means.containers()]);
  const { leader } = patroni;
  const found = postgresMembers(access, containers).find(({ member }) => member === leader);
  if (found === undefined) throw new StackError('precondition', `${leader} leads, but its container is not here`);
  return found;
}

/** Every Patroni member that has a container, whatever its role. */
export function postgresMembers(
  access: readonly Access[],
  containers: readonly ContainerDetails[],
): readonly PostgresLeader[] {
  return access.flatMap((way) => {
    const details = containers.find(({ container }) => container.name === way.member.container);
    if (way.member.system !== 'patroni' || details === undefined) return [];
    const { PATRONI_SUPERUSER_USERNAME, PATRONI_REPLICATION_USERNAME, PATRONI_REWIND_USERNAME } = details.env;
    const env = postgresEnv(way, details);
    const roles = [env.PGUSER, PATRONI_SUPERUSER_USERNAME, PATRONI_REPLICATION_USERNAME, PATRONI_REWIND_USERNAME];
    const member = way.member.name;
    return [{ member, containerId: details.container.id, env, roles: roles.filter((role) => role !== undefined) }];
  });
}

/** Where images keep Postgres's programs when they are not on the path. */
const findPrograms = `for folder in /usr/lib/postgresql/*/bin /usr/pgsql-*/bin /opt/bitnami/postgresql/bin; do
  [ -d "$folder" ] && PATH="$PATH:$folder"
done`;

export type LeaderProcess = {
  /** Its stdin and stdout. */
  readonly stdio: Duplex;
  /** Its end of stderr, without what the program itself told. */
  said(): string;
  /** null while it runs. */
  exitCode(): number | null;
};

/** A shell script beside the leading Postgres, `argv` its arguments. No secret is in its command line. */
export async function besideLeader(
  { engine }: Pick<ActionMeans, 'engine'>,
  { containerId, env }: PostgresLeader,
  script: string,
  argv: readonly string[],
  more: Readonly<Record<string, string>> = {},
): Promise<LeaderProcess> {
  let stderr = '';
  let exitCode: number | null = null;
  const stdio = await engine.exec(containerId, ['sh', '-c', `${findPrograms}\n${script}`, 'paws-top', ...argv], {
    env: { ...env, ...more },
    onStderr: (chunk) => {
      stderr = `${stderr}${chunk.toString()}`.slice(-keptStderr);
    },
    onExit: (code) => {
      exitCode = code;
    },
  });
  return { stdio, said: () => stderr, exitCode: () => exitCode };
}

/** The last thing that a program complained of, harmless to a terminal. */
export function lastLine(said: string): string {
  const lines = said.split('\n').filter((line) => line.trim() !== '');
  const errors = lines.filter((line) => /\b(ERROR|FATAL|PANIC|error):/.test(line));
  return plain(errors.at(-1) ?? lines.at(-1) ?? 'it ended without a word').trim();
}
