import type { ReplanStep, StepKind } from './step.ts';

export const replan: StepKind<ReplanStep> = {
  describe: () => [],
  touches: () => null,
  claims: () => [],
  children: ({ expected }) => expected,
  run: (step, context) => context.replan(step).then(() => undefined),
};
