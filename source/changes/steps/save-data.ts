/** The automatic snapshots of data that a later step may overwrite or remove. */
import { StackError } from '../../base/errors.ts';
import { formatFullList, formatList } from '../../base/format.ts';
import type { StartOrder } from '../../systems/contract/actions/start-order.ts';
import type { Child } from './step.ts';
import { changesNothing, type StepKind, withStartContext } from './step.ts';

/** Precedes a start. `unproven` are the containers that may ignore a part of their stored data. */
export type SaveDataStep = Pick<StartOrder, 'overwritten' | 'damagedFiles'> & {
  readonly kind: 'save-data';
  readonly unproven: readonly string[];
};

const describeSave = (names: readonly string[]) => [
  { kind: 'save-data', names, text: `save the data of ${formatList(names)} as a snapshot`, commands: [] },
];

export const saveData: StepKind<SaveDataStep> = {
  ...changesNothing,
  describe: ({ unproven, overwritten }) => describeSave([...new Set([...unproven, ...overwritten])]),
  async run({ unproven, overwritten, damagedFiles }, context) {
    const { saveBeforeLoad, saveBeforeStart } = await import('../snapshots/before-start.ts');
    await withStartContext(context, async (start) => {
      await saveBeforeLoad(start, unproven);
      await saveBeforeStart(start, overwritten, damagedFiles);
    });
    return undefined;
  },
};

/** Precedes the removal of containers that alone have their data. `stop` comes first, so that it has the last write. */
export type SaveFirstStep = {
  readonly kind: 'save-first';
  readonly containers: readonly string[];
  readonly stop: readonly Child[];
  /** The removal goes on even if the snapshot fails. */
  readonly mayFail: boolean;
};

export const saveFirst: StepKind<SaveFirstStep> = {
  ...changesNothing,
  describe: ({ containers }) => describeSave(containers),
  children: ({ stop }) => stop,
  explainsFailure: true,
  async run({ containers, stop, mayFail }, context) {
    const { progress, signal } = context;
    const { saveBeforeRemoval } = await import('../snapshots/automatic.ts');
    let hasStopped = false;
    function stopAll(): Promise<void> {
      hasStopped = true;
      return context.run(stop);
    }

    progress.step('snapshot');
    try {
      const command = await withStartContext(context, (start) => saveBeforeRemoval(start, containers, stopAll));
      progress.done(command);
      return { wayBack: `to get the data of ${formatFullList(containers)} back: ${command}` };
    } catch (error) {
      if (signal.aborted || !(error instanceof StackError)) throw error;
      if (mayFail) return { wayBack: `no snapshot was saved: ${error.message}` };
      const state = hasStopped ? 'the containers are stopped, but not removed' : 'nothing was removed';
      const message = `${state}: ${error.message}; to go on without a snapshot, run \`paws-top down --allow-data-loss\``;
      throw new StackError('precondition.action-refused', message);
    }
  },
};
