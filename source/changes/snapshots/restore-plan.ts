/** Plans the restore of a snapshot: which sources it replaces, which it empties, and which it must not touch. */

import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { findPlace } from '../../platform/compose/project/mounts.ts';
import { isAnonymousVolume } from '../../platform/storage.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import type { Pair } from './copy.ts';
import { isRunning, type LiveContainer } from './halt.ts';
import { adviseLookup, type DataFile, isSameLookup, listSavedLookups } from './lookups.ts';
import { moveToOrigin } from './origin.ts';
import { planCopy, type SavePlan } from './save.ts';
import { describeStop, isEmptiedBy, say } from './save-plan.ts';
import { listOwnedVolumes, type Service } from './services.ts';
import { planStop, type StopPlan } from './stop.ts';
import { isMemory, type SavedSnapshot, type Source } from './store.ts';
import { namePlace, nameServerData, type Survey, toOmission } from './survey.ts';
import { type Formats, findMisfit } from './versions.ts';

/** These snapshots have only the data that a start would overwrite. After a restore, the user must choose how to start. */
export const startAdviceByKind: Partial<Record<SavedSnapshot['kind'], string>> = {
  'before-start': 'start with `paws-top up --leader NAME`',
  'before-load': 'to load dump.rdb, set `appendonly no` and run `paws-top up`',
};

export type RestoreRequest = {
  readonly snapshot: SavedSnapshot;
  readonly formats: ReadonlyMap<string, Formats>;
  readonly files: ReadonlyMap<Source, readonly DataFile[]>;
};

export type RestorePlan = RestoreRequest & {
  /** Saves the present state of exactly the sources that the restore writes to. */
  readonly present: SavePlan;
  readonly pairs: readonly Pair[];
  readonly stop: StopPlan;
  /** The services whose containers must be created first, because they bring a place for the files. */
  readonly created: readonly Service[];
  /** The names of what it replaces, and of what it empties. */
  readonly written: readonly string[];
  readonly emptied: readonly string[];
  readonly effects: readonly string[];
};

const refuse = ({ name }: SavedSnapshot, why: string): never => {
  throw new StackError(
    'precondition.snapshot-mismatch',
    sanitizeLine(`cannot restore ${name}: ${why}; nothing was changed`),
  );
};

/** Whether the container that a service will get has what a snapshot calls by this name. */
function willHave({ servers }: Survey, { name: service, mounts, details }: Service, name: string): boolean {
  const unmounted = (servers.get(service)?.directories ?? []).filter((path) => findPlace(path, mounts) === null);
  const volumes = [...mounts].filter(([, { type }]) => type === 'volume');
  const names = [
    ...(details === null ? unmounted.map((path) => namePlace(path, service)) : []),
    ...volumes.map(([path, { source }]) => source || namePlace(path, service)),
  ];
  // The replicas of a service have numbers.
  return names.includes(name) || (details === null && names.includes(name.replace(/(?<= of \S+)-\d+$/, '')));
}

const describeLookup = (path: string): string => (path === '.' ? 'the top of its mount' : path);

/** Refuses data that its server could not load, or no longer mounts. `nameHere` names a source in this checkout. */
function assertFitsServer(
  request: RestoreRequest,
  saved: Source,
  nameHere: (source: Source) => string,
  survey: Survey,
): void {
  const { snapshot, formats } = request;
  const name = nameHere(saved);
  const { services, servers, sources, omitted } = survey;
  const omission = omitted.find((other) => other.name === name);
  if (omission !== undefined)
    refuse(snapshot, [`${name} cannot be written now (${omission.why})`, omission.remedy].filter(Boolean).join('; '));

  const service = services.find((other) => other.name === saved.server?.service);
  if (service === undefined || saved.server === undefined) return;
  const now = servers.get(service.name)?.identity;
  const misfit = now === undefined ? null : findMisfit(saved.server, formats.get(saved.name), now);
  if (misfit !== null)
    refuse(
      snapshot,
      `${misfit}; put the earlier image back into the Compose file, run \`paws-top down\`, and try again`,
    );

  const isMounted = sources.some((source) => source.name === name && source.services.includes(service.name));
  if (isMemory(saved)) return;
  if (!isMounted && !willHave(survey, service, name))
    refuse(
      snapshot,
      `${service.name} now keeps its data elsewhere, not in ${name}; put its earlier \`volumes\` back first`,
    );
}

/**
 * Refuses data that its server would not find. Returns a sentence if the snapshot has several sets of the server's data,
 * and does not record which one was in use. The restore brings them all back, so a refusal would only lock them away.
 */
function checkLookup(
  request: RestoreRequest,
  service: Service,
  nameHere: (source: Source) => string,
  survey: Survey,
): readonly string[] {
  const now = survey.servers.get(service.name)?.identity.lookup;
  if (now === undefined) return [];
  const lookups = [...new Set(listSavedLookups(request, service, nameHere))];
  const other = lookups.find((lookup) => !isSameLookup(lookup, now));
  if (other === undefined) return [];

  const [next, then] = [now, other].map(describeLookup);
  if (!lookups.some((lookup) => isSameLookup(lookup, now)))
    refuse(
      request.snapshot,
      `${service.name} would start without that data, because it loads ${next}, and no longer ${then}; ${adviseLookup(other, now)}, run \`paws-top down\`, and try again`,
    );
  return [`${service.name} loads ${next}. The snapshot also has ${then}, and does not record which one was in use.`];
}

/**
 * Picks the sources that provably came after the snapshot, and that are the project's own. A snapshot names every volume
 * with the project's label, and everything that a container had. A newer member would overwrite the restored ones.
 */
async function selectNewer(
  dependencies: ActionDependencies,
  snapshot: SavedSnapshot,
  candidates: readonly Source[],
): Promise<readonly Source[]> {
  if (!['manual', 'before-restore'].includes(snapshot.kind)) return [];
  const earlierVolumes = snapshot.sources.flatMap((saved) => ('volume' in saved ? saved.volume.name : []));
  const isUnknownThen = ({ name, server, services }: Source): boolean =>
    services.length > 0 &&
    !snapshot.omitted.includes(name) &&
    !(server !== undefined && snapshot.omitted.includes(nameServerData(server.service)));
  const unknown = candidates.filter(isUnknownThen);
  const isLabelled = (source: Source): boolean => 'volume' in source && source.volume.project === dependencies.project;
  const owned = unknown.some(isLabelled) ? await listOwnedVolumes(dependencies) : [];
  const newer = unknown.filter((source) => {
    if (!('volume' in source)) return 'container' in source;
    const { name, options } = source.volume;
    if (earlierVolumes.includes(name) || options.device !== undefined) return false;
    return isAnonymousVolume(name) || (isLabelled(source) && owned.includes(name));
  });
  // A server that keeps a part of its data needs the rest too.
  const keeping = candidates.filter((source) => !newer.includes(source)).flatMap(({ server }) => server?.service ?? []);
  return newer.filter(({ services }) => !services.some((service) => keeping.includes(service)));
}

/** Only a running server names all its folders, so the snapshot may know more of them than the survey. */
function addKnownFolders(survey: Survey, names: readonly string[]): Survey {
  const known = survey.omitted.filter(({ name, source }) => source !== undefined && names.includes(name));
  return {
    ...survey,
    sources: [...survey.sources, ...known.flatMap(({ source }) => source ?? [])],
    omitted: survey.omitted.filter((omission) => !known.includes(omission)),
  };
}

/** Changes nothing. @throws StackError if the snapshot does not fit the project as it is now */
export async function planRestore(
  dependencies: ActionDependencies,
  request: RestoreRequest,
  found: Survey,
): Promise<RestorePlan> {
  const { snapshot } = request;
  const nameHere = (saved: Source): string =>
    'folder' in saved ? moveToOrigin(saved.name, snapshot.origin, found.origin) : saved.name;
  const survey = addKnownFolders(found, snapshot.sources.filter(({ server }) => server !== undefined).map(nameHere));
  // What the project file leaves out now stays as it is.
  const isWanted = (saved: Source): boolean =>
    !survey.omitted.some((omission) => omission.name === nameHere(saved) && omission.isExcluded);
  const wanted = snapshot.sources.filter(isWanted);
  for (const saved of wanted) assertFitsServer(request, saved, nameHere, survey);
  const doubts = survey.services
    .filter(({ name }) => wanted.some((saved) => saved.server?.service === name && !isMemory(saved)))
    .flatMap((service) => checkLookup(request, service, nameHere, survey));

  const findLive = (saved: Source) => survey.sources.find(({ name }) => name === nameHere(saved));
  // A volume that exists, and that the survey lacks, may belong to another project by now.
  const isDeletedVolume = (saved: Source): boolean =>
    'volume' in saved && !isAnonymousVolume(saved.volume.name) && !survey.volumes.has(saved.volume.name);
  const replaced = wanted.flatMap((saved): Pair[] => {
    // The engine creates a deleted volume again.
    const source = findLive(saved) ?? (isDeletedVolume(saved) ? saved : undefined);
    return source === undefined ? [] : [{ source, saved }];
  });
  const unplaced = wanted.filter((saved) => !replaced.some((pair) => pair.saved === saved));
  const created = survey.services.filter((service) => unplaced.some(({ name }) => willHave(survey, service, name)));
  const skipped = unplaced.filter(({ name }) => !created.some((service) => willHave(survey, service, name)));

  const others = survey.sources.filter((source) => !replaced.some((pair) => pair.source === source));
  const emptied = await selectNewer(dependencies, snapshot, others);
  const pairs = [...replaced, ...emptied.map((source) => ({ source, saved: null }))];
  const kept = others.filter((source) => !emptied.includes(source));
  const omitted = [...survey.omitted, ...kept.map((source) => toOmission(source, 'not in the snapshot'))];
  const present = planCopy({ ...survey, sources: pairs.map(({ source }) => source), omitted });
  const stop = planStop(present.containers, dependencies.stackState(), (container) =>
    isInUndo(present, survey, container),
  );
  if (stop.obstacle !== null) refuse(snapshot, stop.obstacle);

  const restarts = startAdviceByKind[snapshot.kind] === undefined;
  const written = wanted.filter((saved) => !skipped.includes(saved)).map((saved) => ({ name: nameHere(saved) }));
  const effects = [
    'Saves the present state as an automatic snapshot first.',
    ...say(written, (list) => `Replaces the data in ${list}.`),
    ...doubts.map(sanitizeLine),
    ...say(emptied, (list) => `Empties ${list}, which did not exist then.`),
    ...say(skipped.filter(isMemory), (list) => `Does not restore ${list}: only a running server can take them.`),
    ...say(
      skipped.filter((saved) => !isMemory(saved)),
      (list) => `Does not restore ${list}, which the project no longer has.`,
    ),
    ...say(
      omitted.filter((omission) => !isEmptiedBy(stop.stopped, omission)),
      (list) => `Does not change ${list}.`,
    ),
    ...say(created, (list) => `Creates the container of ${list}, without starting it.`),
    ...say(stop.stopped, (list) => `Stops ${list}${restarts ? ', and starts them again' : ''}.`),
    ...describeStop(present, stop),
  ];
  const names = { written: written.map(({ name }) => name), emptied: emptied.map(({ name }) => name) };
  return { ...request, ...names, present, pairs, stop, created, effects };
}

/** Whether the snapshot of the present state has all of a server's data, so that its stop can lose none. */
function isInUndo(present: SavePlan, survey: Survey, container: LiveContainer): boolean {
  const { name, server, access, details } = container;
  const isIts = (source: Source): boolean => source.server?.service === name;
  const isAsked = isRunning(container) && access !== undefined;
  // A paused server cannot save its memory, but one that restarts has none.
  const hasUnsavedMemory = server?.data !== undefined && !isAsked && details.container.state !== 'restarting';
  return (
    survey.sources.some(isIts) &&
    !hasUnsavedMemory &&
    survey.sources.filter(isIts).every((source) => present.sources.includes(source)) &&
    !survey.omitted.some(
      (omission) => omission.service === name && (omission.remedy || omission.name === nameServerData(name)),
    )
  );
}
