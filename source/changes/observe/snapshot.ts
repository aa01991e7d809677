/** Reads the project's data and its snapshots, for a save, a restore or a deletion. */
import { formatBytes, plural } from '../../base/format.ts';
import { findRemoteName } from '../../platform/platform.ts';
import { isReady, membersGoal } from '../../systems/contract/actions/ready.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import type { Declared } from '../containers/hooks.ts';
import type { SnapshotRequest } from '../request.ts';
import { type Session, withMembers } from '../session.ts';
import { planBeforeImport } from '../snapshots/automatic.ts';
import { finishBoth } from '../snapshots/finish-both.ts';
import { haveLiveContainersChanged } from '../snapshots/halt.ts';
import { listSnapshots, readFromStore } from '../snapshots/list.ts';
import { readDataFiles } from '../snapshots/lookups.ts';
import { assertValidName } from '../snapshots/names.ts';
import { findSnapshot, selectSnapshots } from '../snapshots/origin.ts';
import { planRestore, type RestorePlan, startAdviceByKind } from '../snapshots/restore-plan.ts';
import { listLeaders, type SavePlan } from '../snapshots/save.ts';
import { describeSave, listNames, planSave } from '../snapshots/save-plan.ts';
import { type ProjectServices, readServices } from '../snapshots/services.ts';
import type { SavedSnapshot } from '../snapshots/store.ts';
import { surveyProject } from '../snapshots/survey.ts';
import { readFormats } from '../snapshots/versions.ts';
import { readDeclared } from './containers.ts';

type Work = { readonly effects: readonly string[] } & (
  | { readonly verb: 'save'; readonly copy: SavePlan; readonly replaced?: SavedSnapshot | undefined }
  | { readonly verb: 'restore'; readonly copy: RestorePlan; readonly restarts: boolean }
  | { readonly verb: 'delete'; readonly snapshots: readonly SavedSnapshot[]; readonly text: string }
);

export type SnapshotObservation = Declared & {
  readonly kind: 'snapshot';
  readonly request: SnapshotRequest;
  readonly work: Work;
  readonly project: ProjectServices;
  readonly isRemote: boolean;
  /** The servers have no problem, so none may remain after a stop. */
  readonly areServersSound: boolean;
  readonly leaders: readonly string[];
  /** In epoch ms. */
  readonly observedAt: number;
};

type Query = {
  readonly dependencies: ActionDependencies;
  readonly project: ProjectServices;
  readonly signal: AbortSignal;
};
type Reader = (query: Query, request: SnapshotRequest) => Promise<Work>;

const readSave: Reader = async ({ dependencies, project, signal }, { name, beforeImport }) => {
  if (beforeImport !== undefined) {
    const copy = await planBeforeImport(dependencies, beforeImport, project);
    const effects = [
      'Saves an automatic snapshot first, with which you can undo this.',
      ...describeSave(copy).slice(0, 2),
    ];
    return { verb: 'save', copy, effects };
  }
  const [copy, snapshots] = await finishBoth([
    surveyProject(dependencies, project).then((survey) => planSave(dependencies, survey)),
    // A default name is always free, so the list need not be read.
    name === undefined ? null : readFromStore(dependencies, project, signal, async (store) => store.snapshots),
  ]);
  const replaced = selectSnapshots(snapshots ?? [], project).find((snapshot) => snapshot.name === name);
  const effects = [...(replaced ? [`Replaces the snapshot ${name}.`] : []), ...describeSave(copy)];
  return { verb: 'save', copy, replaced, effects };
};

const findRequested = (
  { dependencies, project: { origin } }: Query,
  { verb, name = '', savedIn }: SnapshotRequest,
  snapshots: readonly SavedSnapshot[],
): SavedSnapshot => findSnapshot(snapshots, { verb, name, project: dependencies.project }, { origin, savedIn });

const readRestore: Reader = async (query, request) => {
  const { dependencies, project, signal } = query;
  const [survey, stored] = await finishBoth([
    surveyProject(dependencies, project),
    readFromStore(dependencies, project, signal, async ({ shell, snapshots }) => {
      const snapshot = findRequested(query, request, snapshots);
      return { snapshot, formats: await readFormats(shell, snapshot), files: await readDataFiles(shell, snapshot) };
    }),
  ]);
  const found = stored ?? { snapshot: findRequested(query, request, []), formats: new Map(), files: new Map() };
  const copy = await planRestore(dependencies, found, survey);
  return {
    verb: 'restore',
    copy,
    restarts: startAdviceByKind[found.snapshot.kind] === undefined,
    effects: copy.effects,
  };
};

const dataStays = "The project's data does not change.";

const readDeletion: Reader = async (query, request) => {
  const all = await readFromStore(query.dependencies, query.project, query.signal, async (store) => store.snapshots);
  const snapshot = findRequested(query, request, all ?? []);
  const effects = [`Deletes the snapshot ${snapshot.name} for good. ${dataStays}`];
  return { verb: 'delete', snapshots: [snapshot], effects, text: `deleted the snapshot ${snapshot.name}` };
};

const readPruning: Reader = async ({ dependencies, project, signal }, { savedIn }) => {
  const { prunable, disk } = await listSnapshots(dependencies, project, { signal, savedIn });
  const count = plural(prunable.length, 'automatic snapshot');
  const effect = `Deletes ${count} for good, which frees ${formatBytes(disk.freed)}: ${listNames(prunable)}. ${dataStays}`;
  const effects = [prunable.length === 0 ? 'Changes nothing: there is no automatic snapshot.' : effect];
  return { verb: 'delete', snapshots: prunable, effects, text: `deleted ${count}` };
};

const readers = { save: readSave, restore: readRestore, delete: readDeletion, prune: readPruning } as const;

/** After this time, the servers' data may have another layout, such as a new unlogged table. */
const trustedAgeMs = 10_000;

/** @throws StackError */
export function observeSnapshot(
  session: Session,
  request: SnapshotRequest,
  previous: SnapshotObservation | undefined,
  signal: AbortSignal,
): Promise<SnapshotObservation> {
  const { verb, name, after } = request;
  if (name !== undefined && verb === 'save') assertValidName(name);
  return withMembers(session, async (dependencies): Promise<SnapshotObservation> => {
    const isFresh = previous !== undefined && after !== 'create' && Date.now() - previous.observedAt < trustedAgeMs;
    // The user, or the undo of an interrupted change, may have started the project since.
    if (isFresh && !(await haveLiveContainersChanged(dependencies, previous.project.services)))
      return { ...previous, request };

    const state = dependencies.stackState();
    const project = await readServices(dependencies);
    const reading = readers[verb]({ dependencies, project, signal }, request);
    // Only a stop needs the dependencies and the hooks.
    const mayStop =
      verb === 'restore' ||
      reading.then(
        (work) => work.verb === 'save' && work.copy.stop !== null,
        () => false,
      );
    const declaring = Promise.resolve(mayStop).then((stops) => (stops ? readDeclared(session, state) : null));
    const [work, declared] = await finishBoth([reading, declaring]);
    return {
      ...(declared ?? { services: [], hooks: new Map() }),
      kind: 'snapshot',
      request,
      work,
      project,
      isRemote: findRemoteName(dependencies.platform) !== null,
      // A server that the restore creates stays stopped, which the state may not show yet.
      areServersSound: state !== null && request.after !== 'create' && isReady(membersGoal, state),
      leaders: listLeaders(dependencies),
      observedAt: Date.now(),
    };
  });
}
