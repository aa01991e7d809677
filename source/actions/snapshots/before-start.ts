/** Keeps a copy of the data that a start may overwrite. */
import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { findSystem } from '../../guard/start-order.ts';
import { findPlace, formatPlace } from '../../platform/compose/project/mounts.ts';
import { isWithinFolder } from '../../platform/storage.ts';
import type { StartContext, StartOrder, TaskContext } from '../../systems/contract/actions/start-order.ts';
import { systemByName } from '../../systems/systems.ts';
import { quoteBytes, runOrThrow } from './mirror.ts';
import { createName } from './names.ts';
import { planSave, saveSnapshot } from './save.ts';
import { liveFolderOf, type Source, withStore } from './store.ts';
import { type Service, surveyProject } from './survey.ts';

/**
 * Saves the whole clusters of these containers, with their Sentinels or their etcd. A restore thus brings back the choice,
 * and not one member that the others would overwrite again. The caller holds the stack's lock. @throws StackError
 */
export async function saveBeforeStart(
  context: StartContext,
  containers: readonly string[],
  damagedFiles: StartOrder['damagedFiles'] = [],
): Promise<void> {
  const { dependencies, log, isAccepted, signal } = context;
  const survey = await surveyProject(dependencies);
  const nameContainer = ({ name, details, definition }: Service): string =>
    details?.container.name ?? definition?.resolved.container_name ?? `${dependencies.project}-${name}-1`;
  const overwritten = survey.services.filter((service) => containers.includes(nameContainer(service)));
  const own = overwritten.flatMap(({ startup }) => findSystem(startup) ?? []);
  const systems = [...own, ...own.flatMap((name) => systemByName(name)?.dependsOn ?? [])];
  const services = survey.services.filter(({ startup }) => systems.some((system) => system === findSystem(startup)));
  const sources = survey.sources.filter((source) => services.some(({ name }) => source.services.includes(name)));

  const isSaved = (container: string): boolean =>
    overwritten.some(
      (service) =>
        nameContainer(service) === container && sources.some(({ server }) => server?.service === service.name),
    );
  const unsaved = containers.filter((container) => !isSaved(container));
  const text = `the start may overwrite the data of ${formatList(unsaved)}, which is in no volume that a snapshot can hold`;
  if (unsaved.length > 0 && !isAccepted?.({ harm: 'data-loss', text }))
    throw new StackError(
      'precondition.volatile-data',
      `nothing was changed: ${text}; copy it yourself, and pass --allow-data-loss`,
    );
  if (sources.length === 0) return;

  const plan = await planSave(dependencies, { ...survey, services, sources });
  const { name } = await saveSnapshot(context, plan, { name: createName('before-start'), kind: 'before-start' });
  const names = formatList(overwritten.map((service) => service.name));
  log(`saved the data of ${names} first; to get it back: ${shell`paws-top snapshot restore ${name}`}`);

  // A container that keeps restarting would come up empty before its turn.
  const stopped = overwritten.filter(({ details }) =>
    ['exited', 'created'].includes(details?.container.state ?? 'exited'),
  );
  const paths = damagedFiles.flatMap(({ container, path }) => {
    const service = stopped.find((other) => nameContainer(other) === container);
    return service === undefined ? [] : (findInSources(service, path, sources) ?? []);
  });
  if (paths.length === 0) return;
  const script = Buffer.from(`rm -f ${paths.map(quoteBytes).join(' ')}`).toString('latin1');
  await withStore({ ...dependencies, images: survey.images, sources, signal }, (store) =>
    runOrThrow(store.shell, script),
  );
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
  const folderOf = (source: Source): string => ('volume' in source ? source.volume.name : source.folder);
  const source = sources.find((other) => isWithinFolder(formatPlace(place), folderOf(other)));
  return source && posix.join(liveFolderOf(source), formatPlace(place).slice(folderOf(source).length));
}
