/** Keeps a copy of the data that a start may overwrite. */
import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import { findSystem } from '../../guard/start-order.ts';
import { findPlace, formatPlace } from '../../platform/compose/project/mounts.ts';
import { isWithinFolder } from '../../platform/storage.ts';
import type { StartContext, StartOrder, TaskContext } from '../../systems/contract/actions/start-order.ts';
import { quoteBytes, runOrThrow } from './mirror.ts';
import { narrowSurvey, selectSystems } from './narrow.ts';
import { formatRestoreCommand, planCopy, saveSnapshot } from './save.ts';
import { nameContainer, type Service } from './services.ts';
import { liveFolderOf, onlyOf, type SnapshotKind, type Source, withStore } from './store.ts';
import { surveyProject } from './survey.ts';

/**
 * Saves the volumes of the services that `select` picks, given those of the `containers`. Returns null if none has one.
 * @throws StackError, also if a container's data is in no such volume, unless the user has accepted its loss
 */
async function saveContainers(
  context: StartContext,
  kind: SnapshotKind,
  containers: readonly string[],
  select: (own: readonly Service[], all: readonly Service[]) => readonly Service[],
) {
  if (containers.length === 0) return null;
  const { dependencies, isAccepted } = context;
  const survey = await surveyProject(dependencies);
  const own = survey.services.filter((service) => containers.includes(nameContainer(service, dependencies.project)));
  const selected = narrowSurvey(survey, select(own, survey.services));
  const { sources } = selected;

  const saved = own
    .filter(({ name }) => sources.some(({ server }) => server?.service === name))
    .map((service) => nameContainer(service, dependencies.project));
  const unsaved = containers.filter((container) => !saved.includes(container));
  const text = `the start may overwrite the data of ${formatList(unsaved)}, which is in no volume that a snapshot can hold`;
  if (unsaved.length > 0 && !isAccepted?.({ harm: 'data-loss', text })) throw createRefusal(text);
  if (sources.length === 0) return null;

  const snapshot = await saveSnapshot(context, planCopy(selected), { kind });
  const message = `saved the data of ${formatList(own.map((service) => service.name))} first`;
  return { own, sources, images: survey.images, message, command: formatRestoreCommand(snapshot) };
}

const createRefusal = (text: string): StackError =>
  new StackError(
    'precondition.volatile-data',
    `nothing was changed: ${text}; copy it yourself, and pass --allow-data-loss`,
  );

/**
 * Saves the servers that may ignore a part of their stored data.
 * The caller holds the stack's lock. @throws StackError
 */
export async function saveBeforeLoad(context: StartContext, containers: readonly string[]): Promise<void> {
  const saved = await saveContainers(context, 'before-load', containers, (own) => own).catch((error: unknown) => {
    if (!(error instanceof StackError) || error.code !== 'precondition.missing-image') throw error;
    const text = `the start may overwrite the data of ${formatList(containers)}, and ${error.message}`;
    if (!context.isAccepted?.({ harm: 'data-loss', text })) throw createRefusal(text);
    return null;
  });
  if (saved !== null)
    context.log(`${saved.message}, because its last run is unknown; if keys are missing: ${saved.command}`);
}

const selectClusters = (own: readonly Service[], all: readonly Service[]): readonly Service[] =>
  selectSystems(
    own.flatMap(({ startup }) => findSystem(startup) ?? []),
    all,
  );

/**
 * Saves the whole clusters of these containers, with their Sentinels or their etcd. A restore thus brings back the choice,
 * and not one member that the others would overwrite again. The caller holds the stack's lock. @throws StackError
 */
export async function saveBeforeStart(
  context: StartContext,
  containers: readonly string[],
  damagedFiles: StartOrder['damagedFiles'] = [],
): Promise<void> {
  const { dependencies, log, signal } = context;
  const saved = await saveContainers(context, 'before-start', containers, selectClusters);
  if (saved === null) return;
  const { own, sources, images } = saved;
  log(`${saved.message}; to get it back: ${saved.command}`);

  // A container that keeps restarting would come up empty before its turn.
  const stopped = own.filter(({ details }) => ['exited', 'created'].includes(details?.container.state ?? 'exited'));
  const paths = damagedFiles.flatMap(({ container, path }) => {
    const service = stopped.find((other) => nameContainer(other, dependencies.project) === container);
    return service === undefined ? [] : (findInSources(service, path, sources) ?? []);
  });
  if (paths.length === 0) return;
  const script = Buffer.from(`rm -f ${paths.map(quoteBytes).join(' ')}`).toString('latin1');
  await withStore({ ...dependencies, images, sources, signal }, (store) => runOrThrow(store.shell, script));
}

/** Adds to a start's context what its tasks need. */
export const toTaskContext = (context: StartContext): TaskContext => ({
  ...context,
  saveData: (containers) => saveBeforeStart(context, containers),
});

/** Returns the path that a service's file has in the store's shell; undefined if no source holds it. */
function findInSources({ mounts }: Service, path: string, sources: readonly Source[]): string | undefined {
  const place = findPlace(path, mounts);
  if (place === null) return undefined;
  const folderOf = (source: Source): string => ('volume' in source ? source.volume.name : source.name);
  const whole = sources.filter((other) => onlyOf(other) === undefined && !('container' in other));
  const source = whole.find((other) => isWithinFolder(formatPlace(place), folderOf(other)));
  return source && posix.join(liveFolderOf(source), formatPlace(place).slice(folderOf(source).length));
}
