/** Plans and saves a snapshot: the files of a project's volumes at one instant. */
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatBytes, formatFullList, sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { systemNames } from '../../systems/by-system.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { systemByName } from '../../systems/systems.ts';
import { beginDraft, type Draft } from './copy.ts';
import {
  findRules,
  isRunning,
  type LiveContainer,
  listLiveContainers,
  type SnapshotContext,
  saveMemory,
  waitUntilHealthyAgain,
  whilePaused,
} from './halt.ts';
import { readBranch } from './names.ts';
import {
  commitSnapshot,
  createSnapshotId,
  deleteSnapshots,
  listDisplaced,
  type SavedSnapshot,
  type Store,
  withStore,
} from './store.ts';
import type { Survey } from './survey.ts';

export type SavePlan = Survey & {
  readonly containers: readonly LiveContainer[];
  readonly branch: string | null;
  /** Set if a pause will not do. `obstacle` says why the project cannot stop. */
  readonly stop: {
    readonly reason: string;
    readonly obstacle: string | null;
    whileStopped(context: SnapshotContext, work: () => Promise<unknown>): Promise<void>;
  } | null;
};

/** Changes nothing. @throws StackError */
export async function planSave(dependencies: ActionDependencies, survey: Survey): Promise<SavePlan> {
  const [containers, branch] = await Promise.all([
    listLiveContainers(dependencies, survey.services, survey.sources),
    readBranch(dependencies.env, survey.repository),
  ]);
  return { ...survey, containers, branch, stop: null };
}

function describeOmitted({ omitted, containers }: Pick<SavePlan, 'omitted' | 'containers'>): readonly string[] {
  const byReason = [...Map.groupBy(omitted, ({ why }) => why)];
  const paused = containers.filter((container) => container.writes && !isRunning(container)).map(({ name }) => name);
  return [
    ...byReason.map(([why, same]) => `Leaves out ${formatFullList(same.map(({ name }) => name))} (${why}).`),
    ...(paused.length === 0
      ? []
      : [`Leaves out what ${formatFullList(paused)} may have only in memory (not running).`]),
  ].map(sanitizeLine);
}

export function describeSave(plan: SavePlan): readonly string[] {
  const { sources, containers, stop } = plan;
  const effects = [`Saves ${formatFullList(sources.map(({ name }) => name))}.`];
  if (stop !== null) effects.push(`Stops the project for the copy, and starts it again, because ${stop.reason}.`);
  else if (containers.some(({ writes }) => writes))
    effects.push('If the files change meanwhile, pauses their services to copy the rest.');
  return [...effects.map(sanitizeLine), ...describeOmitted(plan)];
}

/** Returns why the plan cannot run; null if it can. */
export function findSaveObstacle({ sources, stop, containers, ...plan }: SavePlan): string | null {
  if (sources.length === 0)
    return ['the project has no volume to save.', ...describeOmitted({ ...plan, containers })]
      .join(' ')
      .replace(/\.$/, '');
  return stop?.obstacle ?? null;
}

/** Runs a change of the snapshots under the stack's lock, once what an earlier one has left is undone. @throws StackError */
export async function withSnapshotLock<T>(
  { dependencies }: SnapshotContext,
  what: string,
  change: () => Promise<T>,
): Promise<T> {
  // The watchdog of a killed process may be undoing it just now.
  await dependencies.undoLeftovers({ waits: true });
  const release = await dependencies.journalUndo(what, []);
  return change().finally(release);
}

type Naming = Pick<SavedSnapshot, 'name' | 'kind'>;

/** Lists the members that lead now. A restored cluster may be unable to tell, like one after a power cut. */
export function listLeaders(dependencies: ActionDependencies): readonly string[] {
  const report = dependencies.stackState()?.report;
  return systemNames.flatMap((name) => (report?.[name] ? (systemByName(name)?.leader?.(report[name]) ?? []) : []));
}

/** Makes a snapshot of the draft. */
export async function commitDraft(
  store: Store,
  draft: Draft,
  facts: Naming & Pick<SavedSnapshot, 'branch' | 'leaders'> & Pick<Survey, 'omitted'>,
): Promise<SavedSnapshot> {
  const { name, kind, branch, leaders } = facts;
  const omitted = facts.omitted.map((omission) => omission.name);
  const identity = { schema: 1, id: createSnapshotId(), name, kind, createdAt: Date.now() } as const;
  const snapshot = { ...identity, branch, ...(await draft.describe()), omitted, leaders };
  await commitSnapshot(store.shell, snapshot);
  return snapshot;
}

/** Lets the servers write what they can now, so that less changes during the copy, and a restored one recovers quickly. */
async function prepareServers(containers: readonly LiveContainer[]): Promise<void> {
  const checkpoints = containers.map((container) =>
    container.access ? findRules(container)?.checkpoint?.(container.access).catch(fallbackOnStackError(null)) : null,
  );
  await Promise.all([saveMemory(containers), ...checkpoints]);
}

/** Saves under the caller's lock, and replaces a snapshot of the same name. @throws StackError */
export async function saveSnapshot(context: SnapshotContext, plan: SavePlan, naming: Naming): Promise<SavedSnapshot> {
  const { dependencies, signal } = context;
  const { containers, sources, images, stop } = plan;
  const obstacle = findSaveObstacle(plan);
  if (obstacle !== null) throw new StackError('precondition.action-refused', `cannot save a snapshot: ${obstacle}`);
  const facts = { ...plan, ...naming, leaders: listLeaders(dependencies) };

  return withStore({ ...dependencies, images, sources, signal }, async (store) => {
    if (store.undo !== undefined) throw createUnfinishedError(store.undo);
    await prepareServers(containers);
    const draft = await beginDraft(store, sources);
    // If no file has changed from its copy to its check, then all copies show the instant between the two passes.
    const isStill = async (): Promise<boolean> =>
      (await draft.update('ahead')) || saveMemory(containers).then(() => draft.update('check'));

    let finish = async (): Promise<void> => {};
    if (!containers.some((container) => container.writes && isRunning(container))) await draft.update('final');
    else if (stop !== null) {
      await draft.update('ahead');
      await stop.whileStopped(context, () => draft.update('final'));
    } else if (!(await isStill())) {
      await whilePaused(context, containers, () => draft.update('final'));
      finish = () => waitUntilHealthyAgain(context, containers);
    }

    const snapshot = await commitDraft(store, draft, facts);
    await deleteSnapshots(store.shell, listDisplaced(store, snapshot));
    await finish();
    return snapshot;
  });
}

export const createUnfinishedError = ({ name }: SavedSnapshot): StackError =>
  new StackError(
    'precondition.restore-unfinished',
    `a restore was interrupted, so the data is mixed; repeat it, or go back with \`${shell`paws-top snapshot restore ${name}`}\``,
  );

export const describeSaved = ({ name, size }: SavedSnapshot): string =>
  `saved the snapshot ${name} (${formatBytes(size)})`;
