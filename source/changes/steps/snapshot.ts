/** Saves, restores and deletes snapshots. The copying is in `snapshots/`, which is loaded on first use. */
import { StackError, toProblem } from '../../base/errors.ts';
import type { RestorePlan } from '../snapshots/restore-plan.ts';
import type { SavePlan } from '../snapshots/save.ts';
import type { StopPart } from '../snapshots/stop.ts';
import type { SavedSnapshot } from '../snapshots/store.ts';
import type { Child } from './step.ts';
import { type StepKind, withStartContext } from './step.ts';

/** The steps that stop the containers for the copy, and start them again. */
export type StopSteps = Readonly<Record<StopPart, readonly Child[]>>;

const listChildren = ({ parts }: { readonly parts: StopSteps }): readonly Child[] => [
  ...parts.clients,
  ...parts.servers,
  ...parts.inMemory,
  ...parts.start,
];

const claimDeletion = ({ id }: SavedSnapshot): string => `delete the snapshot ${id}`;

export type SaveSnapshotStep = {
  readonly kind: 'save-snapshot';
  readonly copy: SavePlan;
  readonly naming: {
    readonly kind: 'manual' | 'before-import';
    readonly name?: string | undefined;
    readonly replaced?: SavedSnapshot | undefined;
  };
  readonly parts: StopSteps;
  /** It may pause services that other people use. */
  readonly isRemote: boolean;
};

export const saveSnapshot: StepKind<SaveSnapshotStep> = {
  describe: () => [{ kind: 'save', names: [], text: 'save a snapshot', commands: [] }],
  // It only reads, and its children stop.
  touches: () => null,
  claims: ({ naming: { replaced } }) => (replaced ? [claimDeletion(replaced)] : []),
  needs: ({ naming, isRemote }) => (naming.replaced ? 'name' : isRemote ? 'consent' : 'nothing'),
  children: listChildren,
  explainsFailure: true,
  async run({ copy, naming, parts }, context) {
    const { describeSaved, saveSnapshot: save } = await import('../snapshots/save.ts');
    const saving = withStartContext(context, (start) => save(start, copy, naming, (part) => context.run(parts[part])));
    const snapshot = await saving.catch((error: unknown) => {
      if (!context.signal.aborted || toProblem(error).code === 'unreachable.undo-pending') throw error;
      const message =
        'interrupted; the project is as it was, and `paws-top snapshot list` shows whether the save had ended';
      throw new StackError('precondition.interrupted', message);
    });
    return { text: describeSaved(snapshot), snapshots: [snapshot] };
  },
};

export type RestoreSnapshotStep = {
  readonly kind: 'restore-snapshot';
  readonly copy: RestorePlan;
  readonly parts: StopSteps;
  /** The same change has created containers, and with them volumes that have no data yet. */
  readonly hasCreated: boolean;
};

export const restoreSnapshot: StepKind<RestoreSnapshotStep> = {
  describe: ({ copy }) => [{ kind: 'restore', names: [], text: `restore ${copy.snapshot.name}`, commands: [] }],
  // It first saves whatever it overwrites, and its children stop.
  touches: () => null,
  claims: ({ copy: { snapshot, written, emptied }, hasCreated }) => [
    `restore the snapshot ${snapshot.id}`,
    ...[...written, ...(hasCreated ? [] : emptied)].map((name) => `overwrite ${name}`),
  ],
  children: listChildren,
  explainsFailure: true,
  async run({ copy, parts, hasCreated }, context) {
    const { restoreSnapshot: restore } = await import('../snapshots/restore.ts');
    const runPart = (part: StopPart): Promise<void> => context.run(parts[part]);
    const text = await withStartContext(context, (start) => restore(start, copy, { runPart, hasCreated }));
    return { text, snapshots: [copy.snapshot] };
  },
};

export type DeleteSnapshotsStep = {
  readonly kind: 'delete-snapshots';
  readonly snapshots: readonly SavedSnapshot[];
  /** One of them runs the shell. */
  readonly images: readonly string[];
};

export const deleteSnapshots: StepKind<DeleteSnapshotsStep> = {
  describe: ({ snapshots }) => [
    { kind: 'delete', names: snapshots.map(({ name }) => name), text: 'delete snapshots', commands: [] },
  ],
  touches: () => null,
  claims: ({ snapshots }) => snapshots.map(claimDeletion),
  needs: () => 'name',
  async run({ snapshots, images }, context) {
    const { deleteFromStore } = await import('../snapshots/delete.ts');
    await withStartContext(context, (start) => deleteFromStore(start, snapshots, images));
    return { snapshots };
  },
};
