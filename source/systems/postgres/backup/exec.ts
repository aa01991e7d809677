import type { Duplex } from 'node:stream';
import { sanitizeLine } from '../../../base/format.ts';
import { requireCapability } from '../../../platform/platform.ts';
import type { ActionDependencies } from '../../contract/actions/types.ts';

/** How to reach a member's Postgres with the client programs inside its container. Contains secrets. */
export type PostgresExecTarget = {
  readonly member: string;
  readonly containerId: string;
  /** The libpq environment variables, including the password. */
  readonly env: Readonly<Record<string, string>>;
  /** The roles that the cluster's manager logs in as, as far as they are known. */
  readonly roles: readonly string[];
};

export const maxStderrLength = 8_192;

export const selectDumpProgram = (onlyDatabase: string | undefined): string =>
  onlyDatabase === undefined ? 'pg_dumpall' : 'pg_dump';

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
  { platform }: Pick<ActionDependencies, 'platform'>,
  { containerId, env }: PostgresExecTarget,
  script: string,
  argv: readonly string[],
  extraEnv: Readonly<Record<string, string>> = {},
): Promise<PostgresExecProcess> {
  let stderr = '';
  let exitCode: number | null = null;
  const stdio = await requireCapability(platform, 'exec')(
    containerId,
    // `paws-top` becomes the script's $0, so that "$@" is exactly `argv`.
    ['sh', '-c', `${extendPathScript}\n${script}`, 'paws-top', ...argv],
    {
      env: { ...env, ...extraEnv },
      onStderr: (chunk) => {
        stderr = `${stderr}${chunk.toString()}`.slice(-maxStderrLength);
      },
      onExit: (code) => {
        exitCode = code;
      },
    },
  );
  return { stdio, stderrTail: () => stderr, exitCode: () => exitCode };
}

/** Returns the last error line of stderr (or else its last line), with terminal control characters removed. */
export function lastErrorLine(stderr: string): string {
  const lines = stderr.split('\n').filter((line) => line.trim() !== '');
  const errors = lines.filter((line) => /\b(ERROR|FATAL|PANIC|error):/.test(line));
  // pg_dumpall follows the real cause with "query was:" and "pg_dump failed on database", so skip those lines.
  const causes = errors.filter((line) => !/error: (pg_dump failed on database|query was:)/.test(line));
  return sanitizeLine(causes.at(-1) ?? errors.at(-1) ?? lines.at(-1) ?? 'no error output').trim();
}
