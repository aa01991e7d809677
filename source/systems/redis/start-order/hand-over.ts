/** Swaps the roles of a master and its replica while the master acknowledges no write, so that none is lost. */
import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { waitUntil } from '../../../base/wait.ts';
import { type RedisNodeHandle, readReplicationStatus } from '../actions/nodes.ts';
import { releaseClients } from '../actions/switchover.ts';

/** The pause ends by itself if paws-top dies. */
const pauseMs = 15_000;
const catchUpTimeoutMs = 1_500;

type HandOver = {
  readonly master: RedisNodeHandle;
  readonly heir: RedisNodeHandle;
  /** Promotes the heir, and demotes the master. */
  swap(): Promise<void>;
  log(text: string): void;
};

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

/** Returns false, with the roles unchanged, if the heir does not catch up in time. @throws StackError */
export async function handOver(request: HandOver): Promise<boolean> {
  const { master, swap, log } = request;
  const pausedAt = performance.now();
  const isPaused = await pauseWrites(master);
  let isCopied = false;
  try {
    isCopied = await waitForCopy(request);
  } finally {
    if (isPaused && !isCopied) await master.session.send(['client', 'unpause']).catch(ignoreError('unpause clients'));
  }
  if (!isCopied) return false;

  // If this fails, there may be two masters, so the pause stays.
  await swap();
  if (!isPaused || performance.now() - pausedAt > pauseMs)
    log(`warning: writes were not paused on ${master.member.name} throughout, so its last ones may be lost`);
  if (isPaused) await releaseClients(master);
  return true;
}
