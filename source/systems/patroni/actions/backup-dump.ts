import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { StackError } from '../../../base/errors.ts';
import type { ActionMeans } from '../../kit/types.ts';
import { writeWhole } from '../../kit/whole-file.ts';
import { type DumpFacts, readDump } from './dump-facts.ts';
import { besideLeader, lastLine, type PostgresLeader } from './postgres-leader.ts';

/** If no data arrives for this long, pg_dumpall is assumed to be hung or paused. */
const silentMs = 60_000;
/** Timeout for checking which member is the leader after the dump has ended. */
const lookMs = 5_000;

export const dumpArgv = ['pg_dumpall', '--no-password', '--lock-wait-timeout=10s'] as const;

/**
 * A shell script that runs its arguments and kills them and their children when stdin closes, that is, when paws-top
 * disconnects. The engine would otherwise leave the process running with its locks held. `kill 0` is safe because each
 * exec gets its own process group (runc, setns_init_linux.go).
 */
const untilAlone = `exec 3<&0
"$@" < /dev/null &
work=$!
(cat <&3; kill 0) > /dev/null 2>&1 &
watch=$!
exec 3<&-
wait $work
code=$?
kill $watch
exit $code`;

type Dump = {
  readonly means: ActionMeans;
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
export async function dumpLeader({ means, leader, path, signal, onBytes }: Dump): Promise<DumpFacts> {
  return writeWhole(path, async (file) => {
    const process = await besideLeader(means, leader, untilAlone, dumpArgv);
    const dump = readDump();
    const silent = new AbortController();
    const timer = setTimeout(() => silent.abort(), silentMs);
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
      const end = { signal: AbortSignal.any([signal, silent.signal]) };
      if (path.endsWith('.gz')) await pipeline(process.stdio, counted, createGzip(), file, end);
      else await pipeline(process.stdio, counted, file, end);
    } catch (error) {
      if (signal.aborted) throw new StackError('precondition', 'interrupted: nothing was kept', { cause: error });
      if ((error as { syscall?: unknown }).syscall !== undefined) throw error; // a file system error
      const why = silent.signal.aborted ? `sent nothing for ${silentMs / 1_000} s` : 'was lost in the middle';
      throw await cutShort(means, leader, why, error);
    } finally {
      clearTimeout(timer);
      process.stdio.destroy();
    }
    const facts = dump.facts();
    if (process.exitCode() !== 0) throw await cutShort(means, leader, `said: ${lastLine(process.said())}`);
    if (!facts.complete) throw await cutShort(means, leader, 'ended before the end of the dump');
    const now = await leadsNow(means);
    if (now !== leader.member) throw moved(leader, now);
    return facts;
  });
}

/** Returns the leader according to the next snapshot, or null if there is no leader. */
async function leadsNow(means: ActionMeans): Promise<string | null> {
  const since = Date.now();
  const patience = { deadlineMs: lookMs, what: 'another look at who leads' };
  const seen = await means.until(({ snapshot }) => snapshot.at >= since, patience).catch(() => means.seen());
  return seen?.report.patroni?.leader ?? null;
}

async function cutShort(means: ActionMeans, leader: PostgresLeader, why: string, cause?: unknown): Promise<StackError> {
  const now = await leadsNow(means);
  if (now !== leader.member) return moved(leader, now);
  return new StackError('closed', `pg_dumpall on ${leader.member} ${why}; nothing was kept`, { cause });
}

const moved = ({ member }: PostgresLeader, to: string | null): StackError =>
  new StackError(
    'precondition',
    `${member} does not lead any more${to === null ? '' : `, ${to} does`}: nothing was kept; run it again`,
  );
