/** Runs the restore of a snapshot. The present state is saved first, and is put back if anything fails. */

import { StackError, toProblem } from '../../base/errors.ts';
import { lastOutputLines } from '../../base/process/run.ts';
import { createInputRedactor, createInputRunner } from '../../platform/compose/project/config.ts';
import { createOutdatedError } from '../project/execute.ts';
import { OutputError } from '../project/progress.ts';
import { beginDraft, openSnapshot, writeBack } from './copy.ts';
import { type SnapshotContext, withUndo } from './halt.ts';
import { createMemorySaver, planFileAside, putFileBack, sendMemory } from './memory.ts';
import { areServersSound, startAll } from './restart.ts';
import { planRestore, type RestorePlan, startAdviceByKind } from './restore-plan.ts';
import { commitDraft, formatRestoreCommand, listLeaders } from './save.ts';
import type { Service } from './services.ts';
import { assertAccepted, listStartSteps, stopAll } from './stop.ts';
import { openVolumes, type SavedSnapshot, setBase, setUndo, withStore } from './store.ts';
import { surveyProject } from './survey.ts';
import { assertHasServers } from './verify.ts';

async function createContainers(
  { dependencies, signal }: SnapshotContext,
  services: readonly Service[],
): Promise<void> {
  for (const { name, definition } of services) {
    if (definition === null) continue;
    const compose = createInputRunner(dependencies.engine, definition.input, definition.declared.profiles);
    const result = await compose(['up', '--no-start', '--no-deps', '--no-recreate', name], { signal });
    const cause = createInputRedactor(definition.input)(lastOutputLines(result, 1));
    if (result.exitCode !== 0) throw new StackError('rejected.command-failed', `cannot create ${name}: ${cause}`);
  }
}

/** Restores under the caller's lock, and returns a sentence. @throws StackError */
export async function restoreSnapshot(context: SnapshotContext, planned: RestorePlan): Promise<string> {
  const { dependencies } = context;
  assertAccepted(context, planned.stop.answer.dangers);
  await createContainers(context, planned.created);
  const plan =
    planned.created.length === 0
      ? planned
      : await planRestore(dependencies, planned, await surveyProject(dependencies));
  const { snapshot, present } = plan;
  const { stopped } = plan.stop;
  const startAdvice = startAdviceByKind[snapshot.kind];
  const restarted = startAdvice === undefined ? stopped : [];
  const wereSound = areServersSound(dependencies.stackState());

  const progress: Progress = { undo: null, isRestored: false };
  const revert = { op: 'revert-restore', name: snapshot.name, images: present.images } as const;
  const asides = restarted.flatMap((container) => planFileAside(context, container) ?? []);
  const undo = [revert, ...listStartSteps(stopped), ...asides.map((aside) => aside.undo)];
  await withUndo(context, `restore of ${snapshot.name}`, undo, async () => {
    await replaceData(context, plan, progress);
    // A failed start must not be undone by starting the members in any order.
    await startAll(context, restarted, { wereSound, leaders: snapshot.leaders }).catch((error: unknown) => {
      progress.failure = error;
    });
    for (const aside of asides) await putFileBack(context, aside, await dependencies.access());
  }).catch((error: unknown) => {
    if (progress.isRestored || toProblem(error).code === 'unreachable.undo-pending') throw error;
    throw new StackError(
      toProblem(error).code ?? toProblem(error).kind,
      `${toProblem(error).message}; the data is as it was`,
    );
  });

  const undoHint = `to undo this: ${formatRestoreCommand({ name: progress.undo?.name ?? '' })}`;
  if (progress.failure !== undefined) {
    const [first = '', ...rest] = toProblem(progress.failure).message.split('\n');
    throw new OutputError('rejected.service-failed', `restored ${snapshot.name}, but the start failed: ${first}`, [
      ...rest,
      undoHint,
    ]);
  }
  const needsStart = restarted.length === 0 || planned.created.length > 0;
  const startHint = `; ${startAdvice ?? '`paws-top up` starts the project'}`;
  return `restored ${snapshot.name}${needsStart ? startHint : ''}; ${undoHint}`;
}

type Progress = { undo: SavedSnapshot | null; isRestored: boolean; failure?: unknown };

/** Gives each emptied volume what a new one would get from the image, such as `node_modules` or just its owner. */
async function refillVolumes({ dependencies }: SnapshotContext, { pairs, present }: RestorePlan): Promise<void> {
  const volumes = await openVolumes(dependencies.platform);
  for (const { source, saved } of pairs) {
    if (saved !== null || !('volume' in source)) continue;
    const { name } = source.volume;
    for (const { image, mounts } of present.services) {
      const [target] = [...mounts].find(([, mount]) => mount.source === name && mount.subpath === '') ?? [];
      if (image !== null && target !== undefined) await volumes.fill(name, image.id, target);
    }
  }
}

async function replaceData(context: SnapshotContext, plan: RestorePlan, progress: Progress): Promise<void> {
  const { dependencies, signal, log } = context;
  const { present, pairs, snapshot } = plan;
  const { containers, sources, images } = present;
  const facts = { ...present, kind: 'before-restore', leaders: listLeaders(dependencies) } as const;
  // They stop last, so that a restore that fails leaves them their keys.
  const inMemory = plan.stop.stopped.filter(({ memory }) => memory !== undefined);
  const others = plan.stop.stopped.filter(({ memory }) => memory === undefined);

  await withStore({ ...dependencies, images, sources, restored: snapshot, signal }, async (store) => {
    if (!store.snapshots.some(({ id }) => id === snapshot.id)) throw createOutdatedError();
    const folders = await openSnapshot(store.shell, snapshot, pairs);
    const draft = await beginDraft(store, sources);
    await stopAll(context, others, createMemorySaver(context, store, containers));
    await draft.update('final');
    // After an interrupted restore, the files may be any mix, and the last whole state is the one from before that.
    if (store.undo === undefined) await assertHasServers(store, draft, present);
    const saved = await commitDraft(store, draft, facts);
    progress.undo = store.undo ?? saved;

    log(`copying the files of ${snapshot.name}`);
    await setUndo(store.shell, progress.undo);
    await writeBack(store, folders, saved);
    await refillVolumes(context, plan);
    for (const container of inMemory) {
      const aside = planFileAside(context, container);
      const memory = folders.find(({ source }) => source === container.memory)?.saved;
      if (aside && container.memory && memory) await sendMemory(store, aside, container.memory, memory);
    }
    await setUndo(store.shell, null);
    progress.isRestored = true;
    await stopAll(context, inMemory, async () => {});
    await setBase(store.shell, snapshot);
  });
}
