/**
 * Runs pg_dumpall or pg_dump, and saves its output. The file is kept only if the dump is complete and the leader has
 * not changed meanwhile.
 */
import { addAbortSignal } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { writeFileAtomically } from '../../../base/atomic-file.ts';
import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import type { StackState } from '../../../model/view.ts';
import type { ActionDependencies } from '../../contract/actions/types.ts';
import { gzipBatches } from '../backup/dump-gzip.ts';
import { formatLabel } from '../backup/dump-label.ts';
import { assertWholeDump, type DumpScope, dumpScopeSql } from '../backup/dump-scope.ts';
import { formatSettingsSection } from '../backup/dump-settings.ts';
import { DumpScanner, type DumpSummary, footerBytes } from '../backup/dump-summary.ts';
import {
  execInPostgresContainer,
  lastErrorLine,
  type PostgresExecProcess,
  type PostgresExecTarget,
  selectDumpProgram,
} from '../backup/exec.ts';
import { temporaryDatabasePattern } from '../backup/restore-names.ts';
import { type PostgresSystemName, postgresServersIn } from '../servers.ts';

/** If no data arrives for this long, pg_dumpall is assumed to be hung or paused. */
const idleTimeoutMs = 60_000;
const scopeTimeoutMs = 15_000;
const leaderCheckTimeoutMs = 15_000;
/** Each write to zlib or the file waits for another thread, so the small chunks of a socket are joined first. */
const batchBytes = 1024 * 1024;
const noBackupNote = 'no backup was saved';

/** Builds the dump command. pg_dumpall 12 and later is told to skip the temporary databases of a restore. */
export function buildDumpArgv(state: StackState | null, member: string, database?: string): readonly string[] {
  const argv = [selectDumpProgram(database), '--no-password', '--lock-wait-timeout=10s'];
  if (database !== undefined) return [...argv, '--create'];

  const server = state && postgresServersIn(state.snapshot).find(({ name }) => name === member);
  const major = Number.parseInt(server?.reading.value?.version ?? '0', 10);
  return major >= 12 ? [...argv, `--exclude-database=${temporaryDatabasePattern}`] : argv;
}

/**
 * A shell script that runs pg_dumpall, and ends it when stdin closes, that is, when paws-top disconnects. The engine would
 * otherwise leave it running with its locks held. Stdin is copied to descriptor 3, because a background job does not
 * inherit it.
 *
 * No process may die of a signal after its parent has gone. Where the postmaster is PID 1, it inherits such an orphan, takes
 * it for a crashed backend, and ends every session (postmaster.c, CleanupBackend). So all processes ignore SIGTERM, except
 * for pg_dump, which installs its own handler once it has connected (parallel.c, set_archive_cancel_info). It then exits
 * with 1, and its parents follow. `kill 0` reaches only the exec's own process group (runc, setns_init_linux.go).
 */
const killOnDisconnectScript = `trap '' TERM
exec 3<&0
(read -r _ <&3; while kill 0; do sleep 1; done) > /dev/null 2>&1 &
watch=$!
exec 3<&-
"$@" < /dev/null
code=$?
{ kill -KILL $watch; wait $watch; } 2> /dev/null
exit $code`;

export const startDumpInContainer = (
  dependencies: ActionDependencies,
  target: PostgresExecTarget,
  argv: readonly string[],
): Promise<PostgresExecProcess> => execInPostgresContainer(dependencies, target, killOnDisconnectScript, argv);

/** Asks in the container, because the dump's own login may work only there. @throws StackError */
export async function readDumpScopeInContainer(
  dependencies: ActionDependencies,
  target: PostgresExecTarget,
  signal: AbortSignal,
): Promise<DumpScope> {
  const argv = ['psql', '-XAtqw', `--command=select ${dumpScopeSql}`];
  const { stdio, exitCode, stderrTail } = await execInPostgresContainer(dependencies, target, 'exec "$@"', argv);
  const timeout = AbortSignal.timeout(scopeTimeoutMs);
  addAbortSignal(AbortSignal.any([signal, timeout]), stdio);
  const output = await text(stdio).catch(ignoreError('list the databases to back up', null));
  if (signal.aborted) throw interruptedError(signal.reason);
  if (output !== null && exitCode() === 0) return JSON.parse(output) as DumpScope;

  const reason = timeout.aborted ? `no answer within ${scopeTimeoutMs / 1_000} s` : lastErrorLine(stderrTail());
  throw new StackError(
    'closed.dump-failed',
    `cannot list the databases on ${target.member}: ${reason}; ${noBackupNote}`,
  );
}

type DumpLeaderOptions = {
  readonly system: PostgresSystemName;
  readonly dependencies: ActionDependencies;
  readonly leader: { readonly member: string };
  /** The only database to dump. */
  readonly database?: string | undefined;
  readonly scope: DumpScope;
  /** Starts pg_dumpall, or pg_dump for one database. */
  readonly start: () => Promise<PostgresExecProcess>;
  /** Starts `settingsDumpArgv` for the database `postgres`. */
  readonly startSettings: () => Promise<PostgresExecProcess>;
  readonly path: string;
  readonly signal: AbortSignal;
  readonly onBytes?: (bytes: number) => void;
};

/**
 * Dumps the leader and writes the output to a file atomically, compressed if the name ends in `.gz`.
 * @throws StackError that gives the cause and states that no file was kept
 */
export async function dumpLeaderToFile(options: DumpLeaderOptions): Promise<DumpSummary> {
  const { leader, path, signal, onBytes } = options;
  assertWholeDump(options.scope, options.database);
  return writeFileAtomically(path, async (file) => {
    const process = await options.start();
    const scanner = new DumpScanner();
    const idleTimeout = new AbortController();
    const timer = setTimeout(() => idleTimeout.abort(), idleTimeoutMs);
    let bytes = 0;

    async function* scanChunks(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
      let batch: Buffer[] = [];
      let batchStart = 0;
      for await (const chunk of chunks) {
        timer.refresh();
        scanner.push(chunk);
        bytes += chunk.length;
        onBytes?.(bytes);
        batch.push(chunk);
        if (bytes - batchStart < batchBytes) continue;

        // Hold back the last bytes, which may be the footer, because `finishDump` inserts text before it.
        const unwritten = Buffer.concat(batch);
        batch = [unwritten.subarray(-footerBytes)];
        batchStart = bytes;
        yield unwritten.subarray(0, -footerBytes);
      }
      const tail = Buffer.concat(batch);
      yield process.exitCode() === 0 ? await finishDump(tail, scanner.summary(), options) : tail;
    }

    try {
      const pipelineOptions = { signal: AbortSignal.any([signal, idleTimeout.signal]) };
      if (path.endsWith('.gz')) await pipeline(process.stdio, scanChunks, gzipBatches, file, pipelineOptions);
      else await pipeline(process.stdio, scanChunks, file, pipelineOptions);
    } catch (error) {
      if (signal.aborted) throw interruptedError(error);
      if (error instanceof StackError && error.code === 'closed.dump-failed') throw error; // from `insertSettings`
      if ((error as { syscall?: unknown }).syscall !== undefined) throw error; // a file system error
      const reason = idleTimeout.signal.aborted ? `sent no data for ${idleTimeoutMs / 1_000} s` : 'was disconnected';
      throw await incompleteDumpError(options, reason, error);
    } finally {
      clearTimeout(timer);
      process.stdio.destroy();
    }

    const summary = scanner.summary();
    if (process.exitCode() !== 0)
      throw await incompleteDumpError(options, `failed: ${lastErrorLine(process.stderrTail())}`);
    if (!summary.complete) throw await incompleteDumpError(options, 'exited before the dump was complete');

    const currentLeader = await fetchCurrentLeader(options);
    if (currentLeader !== leader.member) throw leaderChangedError(leader, currentLeader);
    return summary;
  });
}

/** Adds to the end of a dump: a label if it has one database, or else the settings of the database `postgres`. */
async function finishDump(tail: Buffer, summary: DumpSummary, options: DumpLeaderOptions): Promise<Buffer> {
  const { database, dependencies, scope } = options;
  if (!summary.complete) return tail;
  if (database !== undefined) return Buffer.concat([tail, Buffer.from(formatLabel(database, dependencies.project))]);
  // `summary` lacks the databases that follow a statement which its scanner cannot read.
  return scope.databases.some(({ name }) => name === 'postgres') ? insertSettings(tail, options) : tail;
}

/** Returns the end of a dump with the settings of `postgres` before its footer. */
async function insertSettings(tail: Buffer, options: DumpLeaderOptions): Promise<Buffer> {
  const { stdio, exitCode, stderrTail } = await options.startSettings();
  addAbortSignal(AbortSignal.any([options.signal, AbortSignal.timeout(idleTimeoutMs)]), stdio);
  const databaseDump = await buffer(stdio);
  if (exitCode() !== 0) throw await incompleteDumpError(options, `failed: ${lastErrorLine(stderrTail())}`);

  const section = formatSettingsSection(databaseDump, options.dependencies.project);
  const footerStart = tail.lastIndexOf('--\n-- PostgreSQL database cluster dump complete');
  return Buffer.concat([tail.subarray(0, footerStart), section, tail.subarray(footerStart)]);
}

/** Waits for a new poll that shows a leader, because a server that is busy dumping can miss one. Returns its name, or null. */
async function fetchCurrentLeader({ system, dependencies, signal }: DumpLeaderOptions): Promise<string | null> {
  const since = Date.now();
  const hasLeader = ({ snapshot, report }: StackState): boolean =>
    snapshot.at >= since && report[system]?.leader != null;
  const waitOptions = { timeoutMs: leaderCheckTimeoutMs, what: 'the leader has been polled again', signal };
  try {
    await dependencies.waitUntil(hasLeader, waitOptions);
  } catch (error) {
    if (signal.aborted) throw interruptedError(error);
    if (!(error instanceof StackError)) throw error;
  }
  return dependencies.stackState()?.report[system]?.leader ?? null;
}

const interruptedError = (cause: unknown): StackError =>
  new StackError('precondition.interrupted', `interrupted; ${noBackupNote}`, { cause });

async function incompleteDumpError(options: DumpLeaderOptions, reason: string, cause?: unknown): Promise<StackError> {
  const { leader } = options;
  const currentLeader = await fetchCurrentLeader(options);
  if (currentLeader !== leader.member) return leaderChangedError(leader, currentLeader);
  const program = selectDumpProgram(options.database);
  return new StackError('closed.dump-failed', `${program} on ${leader.member} ${reason}; ${noBackupNote}`, { cause });
}

function leaderChangedError({ member }: DumpLeaderOptions['leader'], to: string | null): StackError {
  const change =
    to === null ? `${member} no longer answers as the leader` : `the leader changed from ${member} to ${to}`;
  return new StackError('precondition.leader-changed', `${change}; ${noBackupNote}; run the backup again`);
}
