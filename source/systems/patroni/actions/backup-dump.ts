import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { StackError } from '../../../base/errors.ts';
import { writeFileAtomically } from '../../kit/atomic-file.ts';
import type { ActionDependencies } from '../../kit/types.ts';
import { createDumpScanner, type DumpSummary } from './dump-summary.ts';
import { execOnLeader, lastErrorLine, type PostgresLeader } from './postgres-leader.ts';

/** If no data arrives for this long, pg_dumpall is assumed to be hung or paused. */
const idleTimeoutMs = 60_000;
/** Timeout for checking which member is the leader after the dump has ended. */
const leaderCheckTimeoutMs = 5_000;

export const dumpArgv = ['pg_dumpall', '--no-password', '--lock-wait-timeout=10s'] as const;

/**
 * A shell script that runs its arguments and kills them and their children when stdin closes, that is, when paws-top
 * disconnects. The engine would otherwise leave the process running with its locks held. `kill 0` is safe because each
 * exec gets its own process group (runc, setns_init_linux.go).
 */
const killOnDisconnectScript = `exec 3<&0
"$@" < /dev/null &
work=$!
(cat <&3; kill 0) > /dev/null 2>&1 &
watch=$!
exec 3<&-
wait $work
code=$?
kill $watch
exit $code`;

type DumpLeaderOptions = {
  readonly means: ActionDependencies;
  readonly leader: PostgresLeader;
  readonly path: string;
  readonly signal: AbortSignal;
  /** Called with the total number of bytes received so far. */
  readonly onBytes?: (bytes: number) => void;
};

/**
 * Runs pg_dumpall on the leader and writes the output to a file atomically, compressed if the name ends in `.gz`.
 * @throws StackError that gives the cause and states that no file was kept
 */
export async function dumpLeader({ means, leader, path, signal, onBytes }: DumpLeaderOptions): Promise<DumpSummary> {
  return writeFileAtomically(path, async (file) => {
    const process = await execOnLeader(means, leader, killOnDisconnectScript, dumpArgv);
    const dump = createDumpScanner();
    const idleTimeout = new AbortController();
    const timer = setTimeout(() => idleTimeout.abort(), idleTimeoutMs);
    let bytes = 0;
    async function* counted(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
      for await (const chunk of chunks) {
        timer.refresh();
        dump.push(chunk);
        bytes += chunk.length;
        onBytes?.(bytes);
        yield chunk;
      }
    }
    try {
      const end = { signal: AbortSignal.any([signal, idleTimeout.signal]) };
      if (path.endsWith('.gz')) await pipeline(process.stdio, counted, createGzip(), file, end);
      else await pipeline(process.stdio, counted, file, end);
    } catch (error) {
      if (signal.aborted) throw new StackError('precondition', 'interrupted: nothing was kept', { cause: error });
      if ((error as { syscall?: unknown }).syscall !== undefined) throw error; // a file system error
      const reason = idleTimeout.signal.aborted
        ? `sent nothing for ${idleTimeoutMs / 1_000} s`
        : 'was lost in the middle';
      throw await incompleteDumpError(means, leader, reason, error);
    } finally {
      clearTimeout(timer);
      process.stdio.destroy();
    }
    const facts = dump.facts();
    if (process.exitCode() !== 0)
      throw await incompleteDumpError(means, leader, `said: ${lastErrorLine(process.said())}`);
    if (!facts.complete) throw await incompleteDumpError(means, leader, 'ended before the end of the dump');
    const currentLeader = await fetchCurrentLeader(means);
    if (currentLeader !== leader.member) throw leaderChangedError(leader, currentLeader);
    return facts;
  });
}

/** Returns the leader according to the next snapshot, or null if there is no leader. */
async function fetchCurrentLeader(means: ActionDependencies): Promise<string | null> {
  const since = Date.now();
  const waitOptions = { deadlineMs: leaderCheckTimeoutMs, what: 'another look at who leads' };
  const state = await means.until(({ snapshot }) => snapshot.at >= since, waitOptions).catch(() => means.seen());
  return state?.report.patroni?.leader ?? null;
}

async function incompleteDumpError(
  means: ActionDependencies,
  leader: PostgresLeader,
  reason: string,
  cause?: unknown,
): Promise<StackError> {
  const currentLeader = await fetchCurrentLeader(means);
  if (currentLeader !== leader.member) return leaderChangedError(leader, currentLeader);
  return new StackError('closed', `pg_dumpall on ${leader.member} ${reason}; nothing was kept`, { cause });
}

const leaderChangedError = ({ member }: PostgresLeader, to: string | null): StackError =>
  new StackError(
    'precondition',
    `${member} does not lead any more${to === null ? '' : `, ${to} does`}: nothing was kept; run it again`,
  );
