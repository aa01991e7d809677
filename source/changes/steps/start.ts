/** The order that keeps the newest data. `compose-calls.ts` follows it for Compose, and `start` for plain containers. */
import type { StackChange } from '../../model/guard.ts';
import type { StartOrder, StartTask } from '../../systems/contract/actions/start-order.ts';
import type { Child } from './step.ts';
import { type StepContext, type StepKind, withStartContext } from './step.ts';

/** Keeps a start in the journal until its last stage has ended, so that the next one can finish it. */
export async function withStartJournal(order: StartOrder | undefined, run: () => Promise<void>): Promise<void> {
  await order?.journal?.begin();
  await run();
  await order?.journal?.end();
}

/** Runs the task between two stages, which waits until the next members may start. */
export async function runTask(task: StartTask, context: StepContext): Promise<void> {
  context.progress.note(`waiting until ${task.what}`);
  const { toTaskContext } = await import('../snapshots/before-start.ts');
  await withStartContext(context, (start) => task.run(toTaskContext(start)));
}

/** It does not wait for each container, because an etcd or Patroni member cannot become healthy without its peers. */
export type StartStep = {
  readonly kind: 'start';
  readonly order: StartOrder;
  readonly stages: readonly { readonly steps: readonly Child[]; readonly task?: StartTask | undefined }[];
  /** What the servers would ignore of their stored data. */
  readonly risks: readonly StackChange[];
};

export const start: StepKind<StartStep> = {
  describe: () => [],
  touches: ({ order, risks }) => ({
    containers: [],
    dangers: [...risks.flatMap(({ dangers = [] }) => dangers), ...order.dangers],
    doubts: [...risks.flatMap(({ doubts = [] }) => doubts), ...order.doubts],
    unproven: risks.flatMap(({ unproven = [] }) => unproven),
  }),
  claims: () => [],
  needs: ({ order }) => (order.losses.length > 0 ? 'consent' : 'nothing'),
  children: ({ stages }) => stages.flatMap(({ steps }) => steps),
  async run({ order, stages }, context) {
    await withStartJournal(order, async () => {
      for (const { steps, task } of stages) {
        await context.run(steps);
        if (task !== undefined) await runTask(task, context);
      }
    });
    return undefined;
  },
};
