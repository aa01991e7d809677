/**
 * Stores a project's *launch* (the files, profiles and services with which it runs now) as its *last start*, so that a
 * later `up` can repeat it, even after `down`. A service's `remembered` is its record in the previous last start.
 */
import { isAnonymousVolume } from '../../storage.ts';
import { areSameFiles, type ComposeFilePaths, readComposeFileLabels } from '../compose-files.ts';
import type { ResolvedLaunchService } from './compare.ts';
import { digestInitVariables } from './init-variables.ts';
import { type LastStart, type RememberedService, readLastStart, saveLastStart } from './last-start.ts';
import { type LaunchedService, listReplicaNumbers, type ProjectLaunch } from './launch.ts';
import { listConfiguredProfiles } from './profiles.ts';
import { traitsOf } from './traits.ts';

export type LaunchChoice = Pick<LastStart, 'profiles'> & {
  /** The profiles of COMPOSE_PROFILES that the user has switched off. */
  readonly profilesOff?: readonly string[];
  /** The services to which their files have just been applied. */
  readonly applied?: readonly LaunchedService[];
  /** The services as they were before the change. */
  readonly planned?: readonly ResolvedLaunchService[];
  /** The change has failed, so the containers that are missing were not left out on purpose. */
  readonly hasFailed?: boolean;
  /** The services as they were before a start that was rolled back. That start's containers must not be remembered. */
  readonly undone?: readonly LaunchedService[];
};

/** Saves how the project runs now. `choice` is what the user has just selected. @throws StackError `precondition` */
export async function rememberLaunch(
  env: NodeJS.ProcessEnv,
  launch: ProjectLaunch,
  choice?: LaunchChoice,
): Promise<void> {
  const { project, services, profiles, lastStart } = launch;
  const isDown = services.every(({ containers }) => containers.length === 0);
  if (!traitsOf(project).hasUserFiles || (isDown && choice === undefined)) return;

  // A service that was added to the file is not saved until it has been started, so that it still shows as a change.
  // Without an earlier record, every service is saved, unless a file was edited after the containers were created.
  const wereAllDeclared = lastStart === null && (isDown || !isEditedSinceStart(launch));
  const known = services.filter(
    ({ containers, remembered }) => wereAllDeclared || containers.length > 0 || remembered !== undefined,
  );
  // A profile that has only finished jobs is not saved as active.
  const hasServer = (profile: string): boolean =>
    services.some(
      ({ declared, isJob, exit }) =>
        declared.profiles.includes(profile) && !(isJob && exit?.cause === 'ended-by-itself'),
    );
  const active = choice?.profiles ?? profiles;
  const dropped = launch.droppedProfiles.filter((profile) => !active.includes(profile));
  await saveLastStart(env, project.name, {
    files: toPaths(project),
    profiles: active.filter(hasServer),
    configuredProfiles: [...listConfiguredProfiles(project), ...dropped],
    profilesOff: choice?.profilesOff ?? lastStart?.profilesOff.filter((profile) => !profiles.includes(profile)) ?? [],
    services: known.map((service) => updateRecord(service, choice)).filter((record) => record !== undefined),
  });
}

/** Returns what to store about one service; undefined to store nothing. */
function updateRecord(service: LaunchedService, choice: LaunchChoice | undefined): RememberedService | undefined {
  const { containers } = service;
  const beforeRollback = choice?.undone?.find(({ declared }) => declared.name === service.declared.name);
  const isAbsentAgain = beforeRollback?.containers.length === 0 && containers.length === 0;
  // If a rollback has removed the service's only containers, continue from its record before that start.
  const { remembered } = isAbsentAgain ? beforeRollback : service;
  // Keep the old record if a container could not be inspected; otherwise the service would seem to have been removed.
  if (service.omitted?.length) return remembered;

  const [newest] = containers;
  const volumes = newest?.mounts
    ?.map(({ name }) => name ?? '')
    .filter((name) => name !== '' && !isAnonymousVolume(name));
  const count = listReplicaNumbers(containers).length;
  const current = {
    scale: count,
    declaredScale: service.appliedScale,
    lastScale: count === 0 ? remembered?.scale || remembered?.lastScale : undefined,
  };
  // After a failed change, fewer containers do not mean that the user has scaled the service down.
  const keepsScale = choice?.hasFailed && remembered !== undefined && count < remembered.scale;
  const { scale, declaredScale, lastScale } = keepsScale ? remembered : current;
  return {
    name: service.declared.name,
    scale,
    declaredScale,
    lastScale,
    createdAt: newest?.createdAt ?? null,
    shellVariables: newest === undefined ? (remembered?.shellVariables ?? []) : Object.keys(service.shellValues),
    fileDigests: service.fileDigests,
    initDigests: newest === undefined ? remembered?.initDigests : digestInitVariables(newest.env),
    volumes: volumes ?? remembered?.volumes ?? [],
    exit: service.exit,
    files: findUnlabelledFiles(service, choice),
    unsetVariables: findUnsetVariables(service, choice),
  };
}

/** The unset variables are known only if this change has created the container. They then hold for as long as it exists. */
function findUnsetVariables(
  { declared, containers: [newest], remembered }: LaunchedService,
  choice?: LaunchChoice,
): RememberedService['unsetVariables'] {
  const planned = choice?.planned?.find((service) => service.declared.name === declared.name);
  if (planned && newest && newest.container.id !== planned.containers[0]?.container.id)
    return planned.hiddenVariables.filter((name) => !(name in planned.input.values));
  return remembered?.createdAt === newest?.createdAt ? remembered?.unsetVariables : undefined;
}

/** Whether a Compose file, included ones too, is newer than every container. An env file adds no service. */
function isEditedSinceStart({ services, fileTimes }: ProjectLaunch): boolean {
  const startedAt = Math.max(...services.map(({ containers }) => containers[0]?.createdAt ?? 0));
  return [...fileTimes].some(([path, changedAt]) => /\.ya?ml$/.test(path) && changedAt > startedAt);
}

const toPaths = ({ path, overrides, folder, envFiles }: ComposeFilePaths): ComposeFilePaths => ({
  path,
  overrides,
  folder,
  envFiles,
});

/** Returns the files last applied to the service's container, but only if its labels name other files. */
function findUnlabelledFiles(
  { declared, containers: [newest], recordedFiles }: LaunchedService,
  choice?: LaunchChoice,
): ComposeFilePaths | undefined {
  const applied = choice?.applied?.find((service) => service.declared.name === declared.name);
  const files = applied?.project ?? recordedFiles;
  return newest && files && !areSameFiles(readComposeFileLabels(newest), files) ? toPaths(files) : undefined;
}

/** Saves a launch seen while monitoring. A project that only lost containers is skipped: `compose down` may be under way. */
export async function rememberWatchedLaunch(env: NodeJS.ProcessEnv, launch: ProjectLaunch): Promise<void> {
  const { project, services, lastStart } = launch;
  // A change may have stored its start in the meantime, and only it knows which values its shell has set.
  if (launch.stored !== JSON.stringify(readLastStart(env, project.name))) return;
  const hasNewContainer = services.some(
    ({ containers, remembered }) => (containers[0]?.createdAt ?? 0) > (remembered?.createdAt ?? 0),
  );
  // A new container means a new start, whose profiles are inferred afresh.
  if (hasNewContainer || lastStart === null) return rememberLaunch(env, launch);

  const hasShrunk = services.some(({ containers, remembered }) => containers.length < (remembered?.scale ?? 0));
  if (hasShrunk) return;
  // Stopping a container switches no profile on or off, so the stored profiles are kept. The exception is an inactive
  // profile that only COMPOSE_PROFILES had switched on.
  const isStillOn = (profile: string): boolean =>
    launch.profiles.includes(profile) || !lastStart.configuredProfiles?.includes(profile);
  await rememberLaunch(env, launch, { ...lastStart, profiles: lastStart.profiles.filter(isStillOn) });
}
