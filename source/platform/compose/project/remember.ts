import { type LastStart, type RememberedService, saveLastStart } from './last-start.ts';
import { type LaunchedService, listReplicaNumbers, type ProjectLaunch } from './launch.ts';
import { isAnonymousVolume } from './mounts.ts';

export type ProfileChoice = Pick<LastStart, 'profiles'> & Partial<Pick<LastStart, 'profilesOff'>>;

/** Saves how the project runs now. `choice` is what the user has just selected. @throws StackError `precondition` */
export async function rememberLaunch(
  env: NodeJS.ProcessEnv,
  launch: ProjectLaunch,
  choice?: ProfileChoice,
): Promise<void> {
  const { project, services, profiles, lastStart } = launch;
  const isDown = services.every(({ containers }) => containers.length === 0);
  if (project.isShipped || (isDown && choice === undefined)) return;

  // A service that was added to the file stays unknown until it is started, so that it counts as a change.
  const known = services.filter(
    ({ containers, remembered }) => lastStart === null || containers.length > 0 || remembered !== undefined,
  );
  const hasServer = (profile: string): boolean =>
    services.some(
      ({ declared, isJob, exit }) =>
        declared.profiles.includes(profile) && !(isJob && exit?.cause === 'ended-by-itself'),
    );
  const { path, overrides, folder, envFiles } = project;
  await saveLastStart(env, project.name, {
    files: { path, overrides, folder, envFiles },
    profiles: (choice?.profiles ?? profiles).filter(hasServer),
    profilesOff: choice?.profilesOff ?? lastStart?.profilesOff.filter((profile) => !profiles.includes(profile)) ?? [],
    services: known.map(toRememberedService),
  });
}

/** For a watcher, which also sees each stage of `docker compose down`: a project that only shrank is not saved. */
export async function rememberWatchedLaunch(env: NodeJS.ProcessEnv, launch: ProjectLaunch): Promise<void> {
  const { services } = launch;
  const hasShrunk = services.some(({ containers, remembered }) => containers.length < (remembered?.scale ?? 0));
  const hasNewContainer = services.some(
    ({ containers, remembered }) => (containers[0]?.createdAt ?? 0) > (remembered?.createdAt ?? 0),
  );
  if (hasShrunk && !hasNewContainer) return;
  // Stopping a container switches no profile on or off.
  await rememberLaunch(env, launch, hasNewContainer ? undefined : (launch.lastStart ?? undefined));
}

function toRememberedService({
  declared,
  containers,
  remembered,
  shellValues,
  exit,
}: LaunchedService): RememberedService {
  const [newest] = containers;
  const scale = listReplicaNumbers(containers).length;
  // An edit of the scale is a change until it has been applied.
  const isScaleAsBefore = remembered?.scale === scale && scale !== declared.scale;
  const volumes = newest?.mounts
    ?.map(({ name }) => name ?? '')
    .filter((name) => name !== '' && !isAnonymousVolume(name));
  return {
    name: declared.name,
    scale,
    declaredScale: isScaleAsBefore ? remembered.declaredScale : declared.scale,
    createdAt: newest?.createdAt ?? null,
    shellVariables: newest === undefined ? (remembered?.shellVariables ?? []) : Object.keys(shellValues),
    volumes: volumes ?? remembered?.volumes ?? [],
    exit,
  };
}
