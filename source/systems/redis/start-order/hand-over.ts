/** Swaps the roles of a master and its replica while the master acknowledges no write, so that none is lost. */
import { ignoreError } from '../../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { waitUntil } from '../../../base/wait.ts';
import { type RedisNodeHandle, readReplicationStatus } from '../actions/nodes.ts';
import { releaseClients } from '../actions/switchover.ts';
import type { RedisCommand } from '../probes/client.ts';

/** The pause ends by itself if paws-top dies. */
const pauseMs = 15_000;
const catchUpTimeoutMs = 1_500;

type HandOver = {
  readonly master: RedisNodeHandle;
  /** The replica that becomes the master. */
  readonly heir: RedisNodeHandle;
  /** The REPLICAOF command that makes a node copy the heir. */
  readonly command: RedisCommand;
  /** Promotes the heir, and makes the former master its replica. */
  swap(): Promise<void>;
};

/**
 * Makes a master a replica of nothing. A replica rejects writes, unless replica-read-only is off, and keeps its data and
 * its offset until it reaches a master (src/replication.c, replicationSetMaster). The role is not saved.
 */
export async function fence({ session }: RedisNodeHandle): Promise<void> {
  // No server can listen on port 0.
  await session.send(['replicaof', '127.0.0.1', '0']);
}

/** Returns false if the server refuses: the mode WRITE needs Redis 6.2, and CLIENT may be renamed or forbidden. */
async function pauseWrites({ session }: RedisNodeHandle): Promise<boolean> {
  try {
    await session.send(['client', 'pause', String(pauseMs), 'write']);
    return true;
  } catch (error) {
    if (error instanceof StackError && ['rejected', 'unauthorized'].includes(error.kind)) return false;
    throw error;
  }
}

async function waitForCopy({ master, heir }: HandOver): Promise<boolean> {
  const { offset } = await readReplicationStatus(master);
  const hasCaughtUp = async () => (await readReplicationStatus(heir)).offset >= offset;
  return waitUntil(hasCaughtUp, { intervalMs: 10, timeoutMs: catchUpTimeoutMs });
}

/** Fences the master, and returns whether the heir has copied all its writes. If not, the master gets its role back. */
async function stepDown(request: HandOver): Promise<boolean> {
  const { master } = request;
  let isCopied = false;
  try {
    await fence(master);
    isCopied = await waitForCopy(request);
  } finally {
    if (!isCopied) await master.session.send(['replicaof', 'no', 'one']);
  }
  return isCopied;
}

/** Gives the master its role back only if the heir is seen to be a replica. Returns the outcome and the fix, as clauses. */
async function recoverFromSwap({ master, heir, command }: HandOver): Promise<string> {
  const masterName = master.member.name;
  const heirName = heir.member.name;
  const status = await readReplicationStatus(heir).catch(fallbackOnStackError(null));
  const finish = `run ${command.join(' ').replace('replicaof', 'REPLICAOF')} on ${masterName}`;
  const look = `the data is on ${masterName}, and paws-top status shows the roles`;
  if (status === null)
    return `${masterName} is read-only, and the role of ${heirName} is unknown; ${look}; if ${heirName} is a master, ${finish}`;
  if (status.role === 'master') return `${heirName} is the master now; ${finish}`;

  const replies = await master.session.send(['replicaof', 'no', 'one']).catch(fallbackOnStackError(null));
  if (replies === null) return `neither node accepts writes; ${look}`;
  return `${masterName} is the master again, but clients may still be sent to ${heirName}`;
}

/**
 * Returns false, with the roles unchanged, if the heir does not catch up in time. CLIENT PAUSE can be refused or run out,
 * so the fence is what keeps writes safe. The pause only spares the clients a failed attempt. @throws StackError
 */
export async function handOver(request: HandOver): Promise<boolean> {
  const { master, swap } = request;
  const isPaused = await pauseWrites(master);
  let hasSteppedDown = false;
  try {
    if (isPaused && !(await waitForCopy(request))) return false;
    hasSteppedDown = await stepDown(request);
  } finally {
    if (isPaused && !hasSteppedDown)
      await master.session.send(['client', 'unpause']).catch(ignoreError('unpause clients'));
  }
  if (!hasSteppedDown) return false;

  try {
    await swap();
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    const outcome = await recoverFromSwap(request);
    if (isPaused) await master.session.send(['client', 'unpause']).catch(ignoreError('unpause clients'));
    const problem = `cannot make ${request.heir.member.name} the master: ${error.message}`;
    throw new StackError(error.code, `${problem}; ${outcome}`, { cause: error });
  }
  if (isPaused) await releaseClients(master);
  return true;
}
