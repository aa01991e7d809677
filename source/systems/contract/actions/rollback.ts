/**
 * Helps actions to undo their changes. `journalUndo` writes the undo steps to a journal on disk before a change is
 * made, so that they can still run if this process dies. It returns `release`, which removes the entry or, with
 * `keepEntry`, leaves it for `paws-top heal`.
 */

import { errorCodeOf, StackError, toProblem } from '../../../base/errors.ts';
import { pollUntil } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { StackState } from '../../../model/view.ts';
import type { ContainerSummary } from '../../../platform/container.ts';
import { listAllContainersOn } from '../../../platform/listing.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { RunUndo } from '../../system.ts';
import type { PreparedSwitchover } from './scale-down.ts';
import { findMemberAccess } from './targets.ts';
import type { ActionDependencies, ActionRunContext, SystemUndo } from './types.ts';

type Journal = Pick<ActionDependencies, 'journalUndo'>;
type Change = {
  readonly what: string;
  readonly steps: readonly SystemUndo[];
  /** Undoes one step and reads the state back. */
  readonly undo: (step: SystemUndo) => Promise<unknown>;
};

/**
 * Makes a change that is kept only if `apply` succeeds. Otherwise it is rolled back, because a request that timed out
 * may still have taken effect. The journal entry remains until the rollback is verified. @throws StackError
 */
export async function withRollback<T>(
  dependencies: Journal,
  { what, steps, undo }: Change,
  apply: () => Promise<T>,
): Promise<T> {
  const release = await dependencies.journalUndo(what, steps);
  let result: T;
  try {
    result = await apply();
  } catch (cause) {
    const problem = toProblem(cause);
    const code = errorCodeOf(problem);
    const message = problem.message;
    try {
      for (const step of steps.toReversed()) await undo(step);
    } catch (error) {
      await release({ keepEntry: true });
      const warning = `the ${what} may still be in effect because the rollback failed (${toProblem(error).message})`;
      throw new StackError(code, `${message}; ${warning}: run paws-top heal`, { cause });
    }

    await release();
    throw new StackError(code, `${message}; the ${what} is not in effect`, { cause });
  }

  await release();
  return result;
}

/** Wraps an undo function so that it does nothing if the container has stopped, which already ends an in-memory change. */
export const undoIfStillRunning =
  (undo: (access: MemberAccess, step: SystemUndo) => Promise<string | null>): RunUndo =>
  async (step, { platform, access }) => {
    const { member, container } = step.data;
    const isStillAMember = access.some((entry) => entry.member.container === container);
    if (container && (await hasEnded(platform, String(container), isStillAMember))) return null;

    const memberAccess = await findMemberAccess({ access: async () => access }, step.system, String(member));
    return undo(memberAccess, step);
  };

/** Whether the container is stopped or removed. @throws StackError if it may be on a host that does not respond */
async function hasEnded(platform: Platform, name: string, isStillAMember: boolean): Promise<boolean> {
  const findContainer = async (): Promise<ContainerSummary | undefined> => {
    const containers = await listAllContainersOn(platform);
    return containers.find(({ container }) => container.name === name);
  };

  let details = await findContainer();
  // With several hosts, look again once all of them have responded.
  details ??= await platform.hosts?.all().then(findContainer);
  // A container that the platform does not list counts as removed, unless discovery still finds a member in it.
  if (details === undefined) return !isStillAMember;
  return ['created', 'exited', 'dead'].includes(details.container.state);
}

const displayTimeoutMs = 3_000;

/** Waits for a poll to show a change that is already confirmed, so that the menu offers the opposite action. */
export async function waitUntilChangeIsShown(
  { dependencies, signal }: ActionRunContext,
  isDisplayed: (state: StackState) => boolean,
): Promise<void> {
  await dependencies
    .waitUntil(isDisplayed, { timeoutMs: displayTimeoutMs, what: 'a poll shows the change', signal })
    // The change has been made, so a timeout or a cancellation of this wait does not fail the action.
    .catch((error) => {
      if (!(error instanceof StackError) && !signal.aborted) throw error;
    });
}

const undoTimeoutMs = 20_000;

/** Waits until earlier changes are undone. Retries, because a member may have only just started. @throws StackError */
export async function undoLeftoverChanges(dependencies: ActionDependencies): Promise<void> {
  const tryUndo = () => dependencies.undoLeftovers().then(() => true as const);
  await pollUntil(tryUndo, { intervalMs: 500, timeoutMs: undoTimeoutMs, what: 'an earlier change is undone' });
}

/**
 * Runs `work` with temporarily changed settings. The old values are journaled first and always restored, in reverse
 * order. If restoring fails, the journal entry remains. @throws the error of `work`, or StackError
 */
export async function withTemporaryChanges<T>(
  { dependencies, log }: Pick<ActionRunContext, 'log'> & { readonly dependencies: Journal },
  what: string,
  changes: readonly Pick<PreparedSwitchover, 'undo' | 'revert'>[],
  work: () => Promise<T>,
): Promise<T> {
  const undoSteps = changes.flatMap(({ undo }) => undo ?? []);
  const release = await dependencies.journalUndo(what, undoSteps);
  try {
    return await work();
  } finally {
    let keepEntry = true;
    try {
      for (const { revert } of changes.toReversed()) {
        const message = await revert();
        if (message !== null) log(message);
      }
      keepEntry = false;
    } finally {
      await release({ keepEntry });
    }
  }
}
