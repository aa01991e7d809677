import { loadOperableSystems } from '../../actions/operable-systems.ts';
import { moveLeadership } from '../../actions/profile/leave-leadership.ts';
import { planLeadershipMoves } from '../../actions/profile/leave-moves.ts';
import { runProfile } from '../../actions/profile/run.ts';
import { StackError } from '../../base/errors.ts';
import type { ActionDependencies } from '../../systems/kit/types.ts';
import { waitForReadyPlan } from './profile-ready.ts';
import type { Progress } from './progress.ts';

/** Opens the connections needed to change a project's stack. */
export type OpenActionDependencies = (
  project: string,
) => Promise<{ readonly means: ActionDependencies; readonly close: () => unknown }>;

export type LeadershipMover = {
  /** Moves leadership to the `staying` services if they can take over now. Returns the number of moves. @throws StackError */
  move(project: string, staying: ReadonlySet<string>): Promise<number>;
  /** Switches to the profile once the remaining members can take over. @throws StackError with the blocking reason */
  change(project: string, profile: string): Promise<void>;
  /** Resolves once temporary changes are reverted, even if the caller abandoned the operation. Waits at most 15 s. */
  settled(): Promise<void>;
};

/** Two polls are enough for a healthy stack, and an unhealthy stack must not block shutdown. */
const pollTimeoutMs = 5_000;
/** Covers two leases plus the time that the Sentinels wait for a newly started master. */
const patienceMs = 60_000;
const settleTimeoutMs = 15_000;

/** Creates the helper that moves leadership for a command that may be interrupted at any time. */
export function createLeadershipMover(options: {
  readonly openMeans: OpenActionDependencies;
  readonly progress: Progress;
  readonly signal?: AbortSignal | undefined;
}): LeadershipMover {
  const { openMeans, progress, signal = new AbortController().signal } = options;
  let inFlight: Promise<unknown> = Promise.resolve();

  /** Runs `use` to completion and closes its connections, even if the caller has stopped waiting. */
  function withDependencies<T>(project: string, use: (means: ActionDependencies) => Promise<T>): Promise<T> {
    const work = async () => {
      const { means, close } = await openMeans(project);
      try {
        return await use(means);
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
      withDependencies(project, async (means) => {
        const systems = await loadOperableSystems();
        const findBlocker = () => {
          const state = means.seen();
          if (state === null) return 'the state of the stack is unknown';
          const { moves, missing } = planLeadershipMoves(systems, state, staying);
          const late = moves.find(({ ready }) => !ready);
          return missing[0] ?? (late === undefined ? null : `${late.to} cannot take over from ${late.from} yet`);
        };
        progress.detail('finding the current leaders');
        await means
          .until(() => findBlocker() === null, {
            deadlineMs: pollTimeoutMs,
            what: 'a failover candidate is ready',
            signal,
          })
          .catch((error: unknown) => {
            if (!(error instanceof StackError) || error.kind !== 'timeout') throw error;
            throw new StackError('precondition.no-candidate', findBlocker() ?? error.message, { cause: error });
          });
        return (await moveLeadership({ means, staying, say: progress.note, signal })).length;
      }),
    change: (project, profile) =>
      withDependencies(project, async (means) => {
        progress.detail('finding the current leaders');
        const plan = await waitForReadyPlan(means, profile, { patienceMs, signal, say: progress.note });
        signal.throwIfAborted();
        if (plan.missing.length > 0)
          throw new StackError(plan.missingCodes[0] ?? 'precondition', plan.missing.join('\n'));
        const { note: say, detail: onDetail } = progress;
        await runProfile({ means, plan, signal, say, onDetail, onStep: ({ text }) => onDetail(text) });
      }),
    async settled() {
      const { promise: late, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout(resolve, settleTimeoutMs);
      await Promise.race([inFlight, late]);
      clearTimeout(timer);
    },
  };
}
