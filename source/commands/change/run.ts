/** How a command shows the run of a confirmed plan. */
import { StackError } from '../../base/errors.ts';
import { withTimeout } from '../../base/wait.ts';
import type { Consent } from '../../changes/guard.ts';
import { type ProgressReporter, toRunProgress } from '../../changes/progress.ts';
import type { Proposal } from '../../changes/propose.ts';
import { runChange } from '../../changes/run.ts';
import type { Result } from '../../changes/steps/step.ts';
import type { ChangeCommand } from './confirm.ts';

/** Shows the whole run as one step of this name, which the caller ends. @throws StackError */
export async function runAsOneStep(
  command: ChangeCommand,
  name: string,
  proposal: Proposal,
  consent: Consent,
): Promise<Result> {
  const { progress } = command;
  progress.step(name);
  const inner = { ...toRunProgress(progress), step: () => {}, done: () => {} };
  return runChange(proposal, consent, { ...command, progress: inner }).catch((error: unknown) => {
    progress.close('failed');
    throw error;
  });
}

/** A switchover's temporary settings must be put back. Any other step ends at once, or is left to the engine. */
const settleMs = { leaders: 15_000, otherwise: 500 };

/** For a command that shows each step, and does not wait for one after Ctrl+C. */
export type SteppedRun = {
  run(command: ChangeCommand, proposal: Proposal, consent: Consent): Promise<Result>;
  /** After an interrupt, returns what the runner says of the state that it has left; null if it does not in time. */
  settle(): Promise<string | null>;
};

export function createSteppedRun(progress: ProgressReporter): SteppedRun {
  let running: Promise<unknown> = Promise.resolve();
  let current = '';
  function step(name: string): void {
    current = name;
    progress.step(name);
  }
  return {
    run(command, proposal, consent) {
      const result = runChange(proposal, consent, { ...command, progress: { ...toRunProgress(progress), step } });
      running = result;
      return result;
    },
    settle() {
      const ending = running.then(
        () => null,
        (error: unknown) =>
          error instanceof StackError && error.code === 'precondition.interrupted' ? error.message : null,
      );
      return withTimeout(ending, current === 'leaders' ? settleMs.leaders : settleMs.otherwise, () => null);
    },
  };
}
