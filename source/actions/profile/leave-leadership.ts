import { StackError } from '../../base/errors.ts';
import { forAWhile } from '../../systems/kit/actions/for-a-while.ts';
import { takenDeadlineMs } from '../../systems/kit/actions/hand-over.ts';
import type { Begun, Move } from '../../systems/kit/actions/leaving.ts';
import { settleFirst } from '../../systems/kit/actions/settle-first.ts';
import type { ActionMeans, Seen } from '../../systems/kit/types.ts';
import { operated } from '../operated.ts';
import { type Moves, movesFor } from './leave-moves.ts';

export type Leaving = {
  readonly means: ActionMeans;
  /** Names of the services that remain. */
  readonly staying: ReadonlySet<string>;
  readonly say: (text: string) => void;
  readonly signal: AbortSignal;
};

/** Timeout for the remaining members to become ready to take over. */
const readyDeadlineMs = 60_000;
const clearDeadlineMs = 10_000;

/**
 * Switches leadership over to members that remain, so that no departing member is a leader. Does nothing if no
 * switchover is needed. Temporary changes are journaled first and are undone even on failure. @throws StackError, or
 * the signal's reason when aborted
 */
export async function moveLeadership({
  onStep = () => {},
  ...leaving
}: Leaving & { readonly onStep?: (kind: string) => void }): Promise<readonly Move[]> {
  const { means, signal } = leaving;
  const { moves, missing } = await movesOnceReady(leaving);
  if (missing[0] !== undefined) throw new StackError('precondition', missing[0]);
  if (moves.length === 0) return [];
  await settleFirst(means);
  const access = await means.access();
  const begun = await Promise.all(moves.map(async (move) => ({ move, ...(await move.begin(access)) })));
  signal.throwIfAborted();
  const rest: Promise<unknown>[] = [];
  try {
    await forAWhile(leaving, 'leadership moves to those that stay', begun, () =>
      moveAll({ ...leaving, onStep }, begun, rest),
    );
  } finally {
    await Promise.allSettled(rest);
  }
  return moves;
}

/** Returns the moves once the leaders are known and the candidates are ready. Waits briefly for blockers to clear. */
async function movesOnceReady({ means, staying, signal }: Leaving): Promise<Moves> {
  const all = await operated();
  const look = (now: Seen): Moves => movesFor(all, now, staying);
  const clear = await means
    .until((now) => look(now).missing.length === 0, { deadlineMs: clearDeadlineMs, what: 'who leads is seen', signal })
    .catch((error: unknown) => {
      const last = means.seen();
      if (!(error instanceof StackError) || error.kind !== 'timeout' || last === null) throw error;
      return last;
    });
  if (look(clear).missing.length > 0) return look(clear);
  const ready = await means.until(
    (now) => look(now).missing.length === 0 && look(now).moves.every((one) => one.ready),
    {
      deadlineMs: readyDeadlineMs,
      what: 'those that stay can take over',
      signal,
    },
  );
  return look(ready);
}

/**
 * Runs the moves one by one; parts that clients do not notice run concurrently. After a failure, later moves do not
 * start, and this rejects once the started ones end. `rest` collects work that must settle before any member stops.
 */
async function moveAll(
  leaving: Leaving & { readonly onStep: (kind: string) => void },
  begun: readonly (Begun & { readonly move: Move })[],
  rest: Promise<unknown>[],
): Promise<void> {
  const { signal } = leaving;
  let last: Promise<void> = Promise.resolve();
  const moving = begun.map(({ move, run }) => {
    const before = last;
    const turn = () => before.then(() => signal.throwIfAborted());
    last = run({ ...leaving, turn }).then(() => {
      // Not awaited here: until the temporary changes are undone, acknowledged writes may be lost.
      const follows = formerFollows(leaving, move);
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

async function formerFollows({ means, say, signal }: Leaving, { from, to, follows }: Move): Promise<void> {
  if (follows === undefined) return;
  const what = `${from} follows ${to}`;
  await means.until(follows, { deadlineMs: takenDeadlineMs, what, signal });
  say(what);
}
