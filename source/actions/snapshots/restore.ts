/** Plans and runs the restore of a snapshot. The present state is saved first, and is put back if anything fails. */
import { StackError, toProblem } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { lastOutputLines } from '../../base/process/run.ts';
import { shell } from '../../base/quoting.ts';
import { createInputRedactor, createInputRunner } from '../../platform/compose/project/config.ts';
import { isAnonymousVolume } from '../../platform/storage.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import { OutputError } from '../project/progress.ts';
import { beginDraft, openSnapshot, writeBack } from './copy.ts';
import { type SnapshotContext, withUndo } from './halt.ts';
import { createName } from './names.ts';
import { areServersSound, findStopObstacle, listStartSteps, startAll, stopAll } from './restart.ts';
import { commitDraft, listLeaders, planSave, type SavePlan } from './save.ts';
import {
  deleteSnapshots,
  findSnapshot,
  listDisplaced,
  type SavedSnapshot,
  type Source,
  setBase,
  setUndo,
  withStore,
} from './store.ts';
import {
  findMajorVersion,
  nameAnonymousVolume,
  type Service,
  type Survey,
  surveyProject,
  unreadServices,
} from './survey.ts';

/** These snapshots have only the data that a start would overwrite. After a restore, the user must choose how to start. */
const startAdviceByKind: Partial<Record<SavedSnapshot['kind'], string>> = {
  'before-start': 'start with `paws-top up --leader NAME`',
  'before-load': 'to load dump.rdb, set `appendonly no` and run `paws-top up`',
};

export type RestorePlan = {
  readonly snapshot: SavedSnapshot;
  /** Saves the present state of exactly the sources that the restore writes to. */
  readonly present: SavePlan;
  /** The services whose containers must be created first, because they bring an anonymous volume. */
  readonly created: readonly Service[];
  readonly effects: readonly string[];
};

const refuse = ({ name }: SavedSnapshot, why: string): never => {
  throw new StackError(
    'precondition.snapshot-mismatch',
    sanitizeLine(`cannot restore ${name}: ${why}; nothing was changed`),
  );
};

/** Whether the service, or the container that it will get, mounts what a snapshot calls by this name. */
const willMount = ({ name: service, mounts }: Service, name: string): boolean =>
  [...mounts].some(
    ([path, { type, source }]) => type === 'volume' && (source || nameAnonymousVolume(path, service)) === name,
  );

/** Refuses data that its server could not load, or would not find. */
function assertFitsServer(snapshot: SavedSnapshot, saved: Source, { services, sources, omitted }: Survey): void {
  const service = services.find(({ name }) => name === saved.server?.service);
  const [then, now] = [saved.server?.versions ?? [], service ? findMajorVersion(service) : null];
  if (service && then.length > 0 && now !== null && !then.includes(now)) {
    const advice = 'put the earlier image back into the Compose file, run `paws-top down`, and try again';
    refuse(snapshot, `its data is from version ${then[0]} of ${service.name}, which has version ${now} now; ${advice}`);
  }

  const omission = omitted.find(({ name }) => name === saved.name);
  if (omission !== undefined) refuse(snapshot, `${saved.name} cannot be written now (${omission.why})`);
  if (service === undefined) return;
  const isMounted = sources.some((source) => source.name === saved.name && source.services.includes(service.name));
  if (!isMounted && !willMount(service, saved.name))
    refuse(snapshot, `${service.name} no longer keeps its data in ${saved.name}; mount that again first`);
}

/** Changes nothing. @throws StackError if the snapshot does not fit the project as it is now */
export async function planRestore(
  dependencies: ActionDependencies,
  snapshot: SavedSnapshot,
  given?: Survey,
): Promise<RestorePlan> {
  const survey = given ?? (await surveyProject(dependencies));
  for (const saved of snapshot.sources) assertFitsServer(snapshot, saved, survey);

  const isIn = (sources: readonly Source[], { name }: Source): boolean => sources.some((other) => other.name === name);
  const missing = snapshot.sources.filter((saved) => !isIn(survey.sources, saved));
  const deleted = missing.filter((saved) => 'volume' in saved && !isAnonymousVolume(saved.volume.name));
  const unplaced = missing.filter((saved) => !deleted.includes(saved));
  const created = survey.services.filter((service) => unplaced.some(({ name }) => willMount(service, name)));
  const skipped = unplaced.filter(({ name }) => !created.some((service) => willMount(service, name)));
  // A newer member's volume would otherwise overwrite the restored ones.
  const isWhole = startAdviceByKind[snapshot.kind] === undefined;
  const mayHaveExisted = (source: Source): boolean =>
    snapshot.omitted.includes(source.name) ||
    (snapshot.omitted.includes(unreadServices) &&
      ('folder' in source || source.volume.project !== dependencies.project));
  const emptied = survey.sources.filter(
    (source) => isWhole && !isIn(snapshot.sources, source) && !mayHaveExisted(source),
  );

  const kept = survey.sources.filter((source) => !isIn(snapshot.sources, source) && !emptied.includes(source));
  const sources = [...survey.sources.filter((source) => !kept.includes(source)), ...deleted];
  const omitted = [...survey.omitted, ...kept.map(({ name }) => ({ name, why: 'not in the snapshot' }))];
  const present = await planSave(dependencies, { ...survey, sources, omitted });
  const obstacle = findStopObstacle(present.containers);
  if (obstacle !== null) refuse(snapshot, obstacle);

  const say = (names: readonly { readonly name: string }[], sentence: (list: string) => string): readonly string[] =>
    names.length === 0 ? [] : [sanitizeLine(sentence(formatFullList(names.map(({ name }) => name))))];
  const effects = [
    'Saves the present state as an automatic snapshot first.',
    ...say(
      snapshot.sources.filter((saved) => !skipped.includes(saved)),
      (list) => `Replaces the data in ${list}.`,
    ),
    ...say(emptied, (list) => `Empties ${list}, which did not exist then.`),
    ...say(skipped, (list) => `Does not restore ${list}, which the project no longer has.`),
    ...say(omitted, (list) => `Does not change ${list}.`),
    ...say(created, (list) => `Creates the container of ${list}, without starting it.`),
    ...say(present.containers, (list) => `Stops ${list}${isWhole ? ', and starts them again' : ''}.`),
  ];
  return { snapshot, present, created, effects };
}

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
  await createContainers(context, planned.created);
  const { snapshot, present } =
    planned.created.length === 0 ? planned : await planRestore(dependencies, planned.snapshot);
  const { containers, images } = present;
  const startAdvice = startAdviceByKind[snapshot.kind];
  const restarted = startAdvice === undefined ? containers : [];
  const wereSound = areServersSound(dependencies.stackState());

  const progress: Progress = { undo: null, isRestored: false };
  const revert = { op: 'revert-restore', name: snapshot.name, images } as const;
  await withUndo(context, `restore of ${snapshot.name}`, [revert, ...listStartSteps(containers)], async () => {
    await replaceData(context, { ...planned, present }, progress);
    // A failed start must not be undone by starting the members in any order.
    await startAll(context, restarted, { wereSound, leaders: snapshot.leaders }).catch((error: unknown) => {
      progress.failure = error;
    });
  }).catch((error: unknown) => {
    if (progress.isRestored || toProblem(error).code === 'unreachable.undo-pending') throw error;
    throw new StackError(
      toProblem(error).code ?? toProblem(error).kind,
      `${toProblem(error).message}; the data is as it was`,
    );
  });

  const undoHint = `to undo this: ${shell`paws-top snapshot restore ${progress.undo?.name ?? ''}`}`;
  if (progress.failure !== undefined) {
    const [first = '', ...rest] = toProblem(progress.failure).message.split('\n');
    throw new OutputError('rejected.service-failed', `restored ${snapshot.name}, but the start failed: ${first}`, [
      ...rest,
      undoHint,
    ]);
  }
  const startHint = `; ${startAdvice ?? '`paws-top up` starts the project'}`;
  return `restored ${snapshot.name}${restarted.length === 0 ? startHint : ''}; ${undoHint}`;
}

type Progress = { undo: SavedSnapshot | null; isRestored: boolean; failure?: unknown };

async function replaceData(context: SnapshotContext, plan: RestorePlan, progress: Progress): Promise<void> {
  const { dependencies, signal, log } = context;
  const { present } = plan;
  const { containers, sources, images } = present;
  const facts = {
    ...present,
    name: createName('before-restore'),
    kind: 'before-restore',
    leaders: listLeaders(dependencies),
  } as const;

  await withStore({ ...dependencies, images, sources, signal }, async (store) => {
    const snapshot = findSnapshot(
      store.snapshots.filter(({ id }) => id === plan.snapshot.id),
      plan.snapshot.name,
      dependencies.project,
    );
    const folders = await openSnapshot(store.shell, snapshot, sources);
    const draft = await beginDraft(store, sources);
    await stopAll(context, containers);
    await draft.update('final');
    const saved = await commitDraft(store, draft, facts);
    // After an interrupted restore, the last whole state is the one from before that.
    progress.undo = store.undo ?? saved;

    log(`copying the files of ${snapshot.name}`);
    await setUndo(store.shell, progress.undo);
    await writeBack(store.shell, folders);
    await setUndo(store.shell, null);
    progress.isRestored = true;
    await setBase(store.shell, snapshot);
    await deleteSnapshots(store.shell, listDisplaced(store, saved));
  });
}
