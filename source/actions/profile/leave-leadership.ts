import { StackError } from '../../base/errors.ts';
import { takeoverTimeoutMs } from '../../systems/kit/actions/hand-over.ts';
import type { PlannedSwitchover, PreparedSwitchover } from '../../systems/kit/actions/scale-down.ts';
import { undoLeftoverChanges } from '../../systems/kit/actions/settle-first.ts';
import { withTemporaryChanges } from '../../systems/kit/actions/temporary-changes.ts';
import type { ActionDependencies, StackState } from '../../systems/kit/types.ts';
import { loadOperableSystems } from '../operable-systems.ts';
import { type LeadershipMoves, planLeadershipMoves } from './leave-moves.ts';

export type LeadershipMoveContext = {
  readonly means: ActionDependencies;
  /** Names of the services that remain. */
  readonly staying: ReadonlySet<string>;
  readonly say: (text: string) => void;
  readonly signal: AbortSignal;
};

/** Timeout for the remaining members to become ready to take over. */
const readyTimeoutMs = 60_000;
const blockerTimeoutMs = 10_000;

/**
 * Switches leadership over to members that remain, so that no departing member is a leader. Does nothing if no
 * switchover is needed. Temporary changes are journaled first and are undone even on failure. @throws StackError, or
 * the signal's reason when aborted
 */
export async function moveLeadership({
  onStep = () => {},
  ...leaving
}: LeadershipMoveContext & { readonly onStep?: (kind: string) => void }): Promise<readonly PlannedSwitchover[]> {
  const { means, signal } = leaving;
  const { moves, missing } = await movesOnceReady(leaving);
  if (missing[0] !== undefined) throw new StackError('precondition', missing[0]);
  if (moves.length === 0) return [];
  await undoLeftoverChanges(means);
  const access = await means.access();
  const begun = await Promise.all(moves.map(async (move) => ({ move, ...(await move.begin(access)) })));
  signal.throwIfAborted();
  const rest: Promise<unknown>[] = [];
  try {
    await withTemporaryChanges(leaving, 'leadership moves to those that stay', begun, () =>
      moveAll({ ...leaving, onStep }, begun, rest),
    );
  } finally {
    await Promise.allSettled(rest);
  }
  return moves;
}

/** Returns the moves once the leaders are known and the candidates are ready. Waits briefly for blockers to clear. */
async function movesOnceReady({ means, staying, signal }: LeadershipMoveContext): Promise<LeadershipMoves> {
  const all = await loadOperableSystems();
  const planMoves = (now: StackState): LeadershipMoves => planLeadershipMoves(all, now, staying);
  const clear = await means
    .until((now) => planMoves(now).missing.length === 0, {
      deadlineMs: blockerTimeoutMs,
      what: 'who leads is seen',
      signal,
    })
    .catch((error: unknown) => {
      const last = means.seen();
      if (!(error instanceof StackError) || error.kind !== 'timeout' || last === null) throw error;
      return last;
    });
  if (planMoves(clear).missing.length > 0) return planMoves(clear);
  const ready = await means.until(
    (now) => planMoves(now).missing.length === 0 && planMoves(now).moves.every((one) => one.ready),
    {
      deadlineMs: readyTimeoutMs,
      what: 'those that stay can take over',
      signal,
    },
  );
  return planMoves(ready);
}

/**
 * Runs the moves one by one; parts that clients do not notice run concurrently. After a failure, later moves do not
 * start, and this rejects once the started ones end. `rest` collects work that must settle before any member stops.
 */
async function moveAll(
  leaving: LeadershipMoveContext & { readonly onStep: (kind: string) => void },
  begun: readonly (PreparedSwitchover & { readonly move: PlannedSwitchover })[],
  rest: Promise<unknown>[],
): Promise<void> {
  const { signal } = leaving;
  let last: Promise<void> = Promise.resolve();
  const moving = begun.map(({ move, run }) => {
    const before = last;
    const turn = () => before.then(() => signal.throwIfAborted());
    last = run({ ...leaving, turn }).then(() => {
      // Not awaited here: until the temporary changes are undone, acknowledged writes may be lost.
      const follows = waitForOldLeaderToFollow(leaving, move);
      follows.catch(() => {}); // awaited below
      rest.push(follows);
    });
    return last;
  });
  const ended = await Promise.allSettled(moving);
  const failed = ended.find((one) => one.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
  await Promise.all(rest);
}

async function waitForOldLeaderToFollow(
  { means, say, signal }: LeadershipMoveContext,
  { from, to, follows }: PlannedSwitchover,
): Promise<void> {
  if (follows === undefined) return;
  const what = `${from} follows ${to}`;
  await means.until(follows, { deadlineMs: takeoverTimeoutMs, what, signal });
  say(what);
}
