import { StackError } from '../../base/errors.ts';
import type { Request } from '../request.ts';
import type { Child } from './step.ts';
import { changesNothing, type StepKind } from './step.ts';

/** Steps whose failure is undone by the plan for `wayBack`. `goal` completes "cannot", and `outcome` is a sentence. */
export type AttemptStep = {
  readonly kind: 'attempt';
  readonly steps: readonly Child[];
  readonly wayBack: { readonly request: Request; readonly goal: string; readonly outcome: string };
};

export const attempt: StepKind<AttemptStep> = {
  ...changesNothing,
  describe: () => [],
  children: ({ steps }) => steps,
  async run({ steps, wayBack }, { run, recover, progress, signal }) {
    try {
      await run(steps);
    } catch (error) {
      if (signal.aborted || !(error instanceof StackError)) throw error;
      // Otherwise the last step of the way back would be shown as the one that has failed.
      progress.close('failed');
      // A failure of the way back is only reported, so that the first error is not lost.
      await recover(wayBack.request).then(
        () => {
          progress.close('done');
          progress.left(wayBack.outcome);
        },
        (failure: unknown) => {
          if (!(failure instanceof StackError)) throw failure;
          progress.note(`cannot ${wayBack.goal}: ${failure.message}`);
        },
      );
      throw error;
    }
    return undefined;
  },
};
