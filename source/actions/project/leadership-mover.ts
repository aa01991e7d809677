import { StackError } from '../../base/errors.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { loadSystemOperations } from '../operable-systems.ts';
import { moveLeadership } from './profile/move-leadership.ts';
import { planLeadershipMoves } from './profile/plan-switchovers.ts';
import type { ProgressReporter } from './progress.ts';

/** Opens the connections needed to change a project's stack. */
export type ActionDependenciesOpener = (
  project: string,
) => Promise<{ readonly dependencies: ActionDependencies; readonly close: () => unknown }>;

export type LeadershipMover = {
  /** Moves leadership to the `staying` services if they can take over now. Returns the number of moves. @throws StackError */
  move(project: string, staying: ReadonlySet<string>): Promise<number>;
  /** Runs other work that moves leaders. It ends and closes its connections even if the caller has stopped waiting. */
  withDependencies<T>(project: string, use: (dependencies: ActionDependencies) => Promise<T>): Promise<T>;
  /** Resolves once temporary changes are reverted, even if the caller abandoned the operation. Waits at most 15 s. */
  settled(): Promise<void>;
};

/** How long to wait for a failover candidate. It is short, so that an unhealthy stack does not delay shutdown. */
const candidateTimeoutMs = 5_000;
const settleTimeoutMs = 15_000;

/** Creates the helper that moves leadership for a command that may be interrupted at any time. */
export function createLeadershipMover(options: {
  readonly openDependencies: ActionDependenciesOpener;
  readonly progress: ProgressReporter;
  readonly signal?: AbortSignal | undefined;
}): LeadershipMover {
  const { openDependencies, progress, signal = new AbortController().signal } = options;
  let inFlight: Promise<unknown> = Promise.resolve();

  function withDependencies<T>(project: string, use: (dependencies: ActionDependencies) => Promise<T>): Promise<T> {
    const work = async () => {
      const { dependencies, close } = await openDependencies(project);
      try {
        return await use(dependencies);
      } finally {
        await close();
      }
    };

    const working = work();
    inFlight = working.catch(() => {}); // the caller receives the error through `working`
    return working;
  }

  return {
    move: (project, staying) =>
      withDependencies(project, async (dependencies) => {
        const systems = await loadSystemOperations();

        const findBlocker = () => {
          const state = dependencies.stackState();
          if (state === null) return 'the state of the stack is unknown';
          const { moves, blockers } = planLeadershipMoves(systems, state, staying);
          if (blockers[0] !== undefined) return blockers[0];

          const unready = moves.find(({ ready }) => !ready);
          return unready === undefined ? null : `${unready.to} cannot take over from ${unready.from} yet`;
        };

        progress.detail('finding the current leaders');
        const waitOptions = { timeoutMs: candidateTimeoutMs, what: 'a failover candidate is ready', signal };
        await dependencies
          .waitUntil(() => findBlocker() === null, waitOptions)
          .catch((error: unknown) => {
            if (!(error instanceof StackError) || error.kind !== 'timeout') throw error;
            throw new StackError('precondition.no-candidate', findBlocker() ?? error.message, { cause: error });
          });

        const moves = await moveLeadership({ dependencies, staying, log: progress.note, signal });
        return moves.length;
      }),
    withDependencies,
    async settled() {
      const { promise: timedOut, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout(resolve, settleTimeoutMs);
      await Promise.race([inFlight, timedOut]);
      clearTimeout(timer);
    },
  };
}
