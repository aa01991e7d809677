/** Lists a project's services with their mounts and images. The project may run, be stopped, or be down. */

import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { formatFullList } from '../../base/format.ts';
import { displayName } from '../../base/replicas.ts';
import { needsOwnDirectory, type Startup } from '../../guard/directories.ts';
import { createRestartReader } from '../../guard/next-start.ts';
import { type ResolvedLaunchService, resolveServices } from '../../platform/compose/project/compare.ts';
import { readLaunch } from '../../platform/compose/project/launch.ts';
import { listMounts, listNextMounts, type Mounts } from '../../platform/compose/project/mounts.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { readBranch } from '../../platform/git.ts';
import type { ImageDetails, Platform } from '../../platform/platform.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import type { ActionDependencies } from '../../systems/contract/actions/types.ts';
import type { ReadContainerFile } from '../../systems/find/discovery-types.ts';
import { createNextReader, predictStartup } from '../compose/next-container.ts';
import { policyOfContainer, withOrigin } from '../included/policy.ts';
import { type Origin, readOrigin } from './origin.ts';
import { openVolumes } from './store.ts';

/** A container of the project, or a service that has none. */
export type Service = {
  readonly name: string;
  readonly details: ContainerDetails | null;
  /** Set if it has no container. */
  readonly definition: ResolvedLaunchService | null;
  readonly startup: Startup;
  readonly image: ImageDetails | null;
  /** Only the mounts that it can write to. */
  readonly mounts: Mounts;
  readonly read: ReadContainerFile;
};

type Project = {
  readonly services: readonly Service[];
  readonly folder: string | undefined;
  /** Why the services without a container are unknown. */
  readonly failure?: string;
};

export type ProjectServices = Project & {
  /** The images in which the copying may run, those of servers first. */
  readonly images: readonly string[];
  /** The included stack has no origin. */
  readonly origin: Origin | undefined;
  readonly branch: string | null;
};

/** @throws StackError */
export async function readServices(dependencies: ActionDependencies): Promise<ProjectServices> {
  const project = await readProject(dependencies);
  const servers = project.services.filter(({ startup }) => needsOwnDirectory(startup));
  // With the containerd image store, a build can remove a container's image. Its name then stands for the new one.
  const images = [...servers, ...project.services].flatMap(
    ({ image, details }) => image?.id ?? details?.container.image ?? [],
  );
  // The included stack's files are not the user's, whose branch is that of the current folder.
  const hasUserFiles = project.services.every(({ startup }) => policyOfContainer(startup).hasUserFiles);
  const [origin, branch] = await Promise.all([
    hasUserFiles ? readOrigin(dependencies.env, project.folder) : undefined,
    readBranch(dependencies.env, hasUserFiles ? project.folder : process.cwd()),
  ]);
  return { ...project, images: [...new Set(images)], origin, branch };
}

async function readProject(dependencies: ActionDependencies): Promise<Project> {
  const { platform, engine } = dependencies;
  await openVolumes(platform);
  const containers = assignReplicaNames(await dependencies.containers());
  const present = await Promise.all(containers.map((details) => describeContainer(platform, details)));
  const folder = containers.find(({ origin }) => origin.folder)?.origin.folder;
  try {
    const { project, containers: all, files } = await dependencies.compose();
    const hasContainer = (service: string): boolean =>
      containers.some(({ container, origin }) => container.service === service && !origin.isOneOff);
    if (project.file.services.every((service) => hasContainer(service.name))) return { services: present, folder };

    const launch = await readLaunch(engine, project, all, files);
    const resolved = await resolveServices(engine, launch, launch.profiles, 'keep');
    const absent = resolved.filter(({ declared }) => !hasContainer(declared.name));
    const unresolved = project.file.services
      .map(({ name }) => name)
      .filter((name) => !hasContainer(name) && !absent.some(({ declared }) => declared.name === name));
    return {
      services: [...present, ...absent.map((service) => describeAbsent(platform, service))],
      folder: project.folder,
      ...(unresolved.length > 0 && { failure: `Compose cannot resolve ${formatFullList(unresolved)}` }),
    };
  } catch (error) {
    // The containers know their own mounts, so a broken file must not keep their data from being saved.
    if (!(error instanceof StackError) || containers.length === 0) throw error;
    return { services: present, folder, failure: error.message };
  }
}

const omitPaths = (mounts: Mounts, paths: readonly string[]): Mounts =>
  new Map([...mounts].filter(([path]) => !paths.includes(path)));

async function describeContainer(platform: Platform, details: ContainerDetails): Promise<Service> {
  const readOnly = (details.mounts ?? []).filter(({ isReadOnly }) => isReadOnly).map(({ destination }) => destination);
  return {
    name: details.origin.isOneOff ? details.container.name : displayName(details.container),
    details,
    definition: null,
    startup: details,
    image: (await platform.inspectImage?.(details.imageId ?? details.container.image)) ?? null,
    mounts: omitPaths(listMounts(details), readOnly),
    read: createRestartReader(platform, details),
  };
}

function describeAbsent(platform: Platform, definition: ResolvedLaunchService): Service {
  const { declared, resolved, config, image, project } = definition;
  const mounts = listNextMounts(resolved, config, new Map(), { imageVolumes: image?.volumes ?? [] });
  const readOnly = (resolved.volumes ?? []).filter((volume) => volume.read_only).map(({ target }) => target);
  const predicted = predictStartup(definition);
  return {
    name: declared.name,
    details: null,
    definition,
    startup: withOrigin(predicted, project),
    image,
    mounts: omitPaths(mounts, readOnly),
    read: createNextReader(platform, definition, mounts, undefined, { mayUseHelper: true }),
  };
}

/**
 * Lists the volumes that the files declare, and do not mark as external; none if they cannot be read. A label proves
 * less: a volume that became external keeps it, and projects of one name share it.
 */
export function listOwnedVolumes({ engine, compose }: ActionDependencies): Promise<readonly string[]> {
  async function read(): Promise<readonly string[]> {
    const { project, containers, files } = await compose();
    const launch = await readLaunch(engine, project, containers, files);
    const resolved = await resolveServices(engine, launch, launch.profiles, 'keep');
    const declared = resolved.flatMap(({ config }) => Object.values(config.volumes ?? {}));
    return declared.filter(({ external }) => !external).flatMap(({ name }) => name ?? []);
  }
  return read().catch(fallbackOnStackError([]));
}

export const isLive = ({ container }: ContainerDetails): boolean =>
  ['running', 'paused', 'restarting'].includes(container.state);

export const nameContainer = ({ name, details, definition }: Service, project: string): string =>
  details?.container.name ?? definition?.resolved.container_name ?? `${project}-${name}-1`;
