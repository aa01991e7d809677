/** Finds and loads a stack's project file (.paws-top.yaml), and applies what it says about the members. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { didYouMeanSuffix } from '../../base/nearest.ts';
import type { Member } from '../../base/topology.ts';
import { warnOnce } from '../../base/warnings.ts';
import type { ConfiguredConnectionSettings, ConfiguredService, ProjectFile } from '../../config/project-file.ts';
import { projectFileNames, startupEnvVarNames } from '../../config/startup.ts';
import type { Credentials, DiscoveredStack } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { isSamePath } from '../../platform/host-paths.ts';
import type { FileUse } from '../../trust/reach.ts';
import { recogniseContainerRole } from './recognise.ts';

export const [projectFileName] = projectFileNames;

/** Returns the directory of a project's compose file; null if no container records it. */
export const findComposeFolder = (containers: readonly ContainerDetails[]): string | null =>
  containers.find(({ origin }) => origin.folder !== undefined)?.origin.folder ?? null;

/** Returns the path of the project file in a directory; null if there is none. */
export const projectFileIn = (folder: string): string | null =>
  projectFileNames.map((name) => join(folder, name)).find(existsSync) ?? null;

/** Whether the project file is read from the current directory, as for the included stack and non-Compose containers. */
export const usesProjectFileInCwd = ({ origin }: ContainerDetails): boolean =>
  origin.isShipped === true || origin.folder === undefined;

/**
 * Loads the project file for the stack with these containers. It is read on every discovery, so changes apply at once.
 * `all`: every container of the engine. `folder`: the current directory, or null to read no file from it.
 * `uses`: the parts of the file that the caller needs, of those that can reach outside the containers, such as `app`
 * and `members`. They require the user's consent, and the other such parts are left out.
 * @throws StackError `usage`
 */
export async function loadStackProjectFile(
  containers: readonly ContainerDetails[],
  all: readonly ContainerDetails[] = containers,
  folder: string | null = process.cwd(),
  uses: readonly FileUse[] = [],
): Promise<ProjectFile | null> {
  const hostsFile = process.env[startupEnvVarNames.hostsFile];
  // For remote hosts or a cluster, the project file is named at startup, as their folders cannot be read from here.
  const paths = hostsFile === undefined ? await findProjectFiles(containers, all, folder) : [hostsFile];
  if (paths.length === 0) return null;

  const [{ readText }, { mergeProjectFiles, parseProjectFile }, { restrictFoundFile }] = await Promise.all([
    import('../../config/text-file.ts'),
    import('../../config/project-file.ts'),
    import('../../trust/found-file.ts'),
  ]);
  const files: ProjectFile[] = [];
  for (const path of paths) {
    const parsed = parseProjectFile(await readText(path), path, process.env);
    files.push(await restrictFoundFile(parsed, uses, process.env));
  }
  const file = files.reduce(mergeProjectFiles);
  return { ...file, isInCurrentFolder: folder !== null && isSamePath(dirname(file.path), folder) };
}

/** Returns the project file next to the compose file, then the one in the current directory if it applies to this stack. */
async function findProjectFiles(
  containers: readonly ContainerDetails[],
  all: readonly ContainerDetails[],
  currentFolder: string | null,
): Promise<readonly string[]> {
  const folders = new Set(containers.map(({ origin }) => origin.folder).filter((folder) => folder != null));
  const adjacent = [...folders]
    .map((folder) => projectFileIn(folder))
    .filter((path) => path != null)
    .slice(0, 1);
  const current = containers.length === 0 || currentFolder === null ? null : projectFileIn(currentFolder);
  if (current === null || adjacent.some((path) => isSamePath(path, current))) return adjacent;

  // The passwords, members and applications of one stack must not be used for another. So the current folder's file
  // applies only if no stack was started from that folder, or if the file names this stack as its `project`.
  const owner = all.find((details) => isSamePath(details.origin.folder, dirname(current)) && isMember(details));
  if (owner === undefined && containers.some(usesProjectFileInCwd)) return [...adjacent, current];

  const named = (await readProjectFileIn(dirname(current), process.env))?.project;
  if (containers.some(({ container }) => container.project === named)) return [...adjacent, current];

  const reason =
    owner === undefined
      ? `the project file for the monitored stack must be in ${[...folders].join(', ')}`
      : `it belongs to the project "${owner.container.project}"`;
  warnOnce(sanitizeLine(`${current} is ignored: ${reason}`));
  return adjacent;
}

/**
 * Reads a project file that may belong to another stack. An invalid file is ignored, unless its text has `neededKey`,
 * the key that the caller is looking for. A file that cannot be read may have that key, so it is an error.
 */
export async function readProjectFileIn(
  folder: string,
  env: NodeJS.ProcessEnv,
  neededKey: 'project' | 'jobs' | 'snapshots' = 'project',
): Promise<ProjectFile | null> {
  const path = projectFileIn(folder);
  if (path === null) return null;

  const { readText } = await import('../../config/text-file.ts');
  const { parseProjectFile } = await import('../../config/project-file.ts');
  const text = await readText(path);
  try {
    return parseProjectFile(text, path, env);
  } catch (error) {
    const keyOutsideComment = new RegExp(`^[^#\\n]*\\b${neededKey}["']?\\s*:`, 'm');
    // With a misspelt key, a job that the user has marked `manual` would run.
    if (keyOutsideComment.test(text) || (neededKey === 'jobs' && /^[^#\n]*\bmanual\b/m.test(text))) throw error;
    // Likewise, a snapshot would lack the folders that the user has listed.
    if (neededKey === 'snapshots' && /^[^#\n]*\b(in|ex)clude["']?\s*:/m.test(text)) throw error;
    if (neededKey !== 'project' && error instanceof StackError)
      warnOnce(`the project file is ignored: ${error.message}`);
    return fallbackOnStackError(null)(error);
  }
}

const isMember = (details: ContainerDetails): boolean => ![null, 'backend'].includes(recogniseContainerRole(details));

/** Returns a container's entry in the project file. Containers of other projects get none, even if their name matches. */
export function findServiceConfig(
  { path, project, services, isInCurrentFolder }: ProjectFile,
  details: ContainerDetails,
): ConfiguredService | undefined {
  const { container, origin } = details;
  const applies =
    isSamePath(origin.folder, dirname(path)) ||
    container.project === project ||
    path === process.env[startupEnvVarNames.hostsFile] ||
    (usesProjectFileInCwd(details) && isInCurrentFolder);
  return applies ? (services[container.service ?? ''] ?? services[container.name]) : undefined;
}

/** Warns about entries under `services` that match no container and no service in the compose file (`declared`). */
export function warnOfUnknownServices(
  { services, describeService }: ProjectFile,
  containers: readonly ContainerDetails[],
  declared: readonly string[],
): void {
  const names = [...new Set([...declared, ...containers.map(({ container }) => container.service ?? container.name)])];
  for (const name of Object.keys(services)) {
    if (names.includes(name) || containers.some(({ container }) => container.name === name)) continue;
    const problem = sanitizeLine(`unknown service "${name}"${didYouMeanSuffix(name, names)}`);
    warnOnce(describeService?.(name, problem) ?? problem);
  }
}

/** Labels containers with the system that the project file assigns to them. */
export const labelConfiguredMembers = (
  configured: ProjectFile,
  containers: readonly ContainerDetails[],
): readonly ContainerDetails[] =>
  containers.map((details) => {
    const system = findServiceConfig(configured, details)?.system ?? null;
    // A label would hide other systems that run in an already recognised container.
    if (system === null || system === recogniseContainerRole(details)) return details;
    return { ...details, origin: { ...details.origin, system } };
  });

/** Builds a stack from the members that a file lists by address. */
export async function discoverListedStack(file: ProjectFile): Promise<DiscoveredStack> {
  const { discoverListedMembers } = await import('./listed-members.ts');
  const stack = await discoverListedMembers(file);
  // A Patroni member is listed by its REST API. Unless the file gives PostgreSQL's port, Patroni is asked for it.
  const { patroni } = file.systems;
  if (patroni === undefined || patroni.settings.postgres?.port !== undefined) return stack;

  const { resolvePostgresPorts } = await import('../patroni/probes/postgres-ports.ts');
  return resolvePostgresPorts(stack);
}

/** Adds the members listed by address. A listed member that was also discovered is queried through its container. */
export async function addListedMembers(discovered: DiscoveredStack, configured: ProjectFile): Promise<DiscoveredStack> {
  if (Object.keys(configured.systems).length === 0) return discovered;

  const { access, rediscoverAfterMs } = await discoverListedStack(configured);
  const isKnown = ({ system, name }: Member) =>
    discovered.topology.members.some((member) => member.system === system && member.name === name);
  const others = access.filter(({ member }) => !isKnown(member));

  return {
    ...(rediscoverAfterMs === undefined ? {} : { rediscoverAfterMs }),
    ...discovered,
    topology: {
      ...discovered.topology,
      members: [...discovered.topology.members, ...others.map(({ member }) => member)],
    },
    access: [...discovered.access, ...others],
  };
}

/** Returns the project file's connection settings for a member and its PostgreSQL. Ports are container ports. */
export function findListenOverrides(
  configured: ProjectFile | null,
  details: ContainerDetails,
): { readonly own?: ListenOverrides; readonly postgres?: ListenOverrides } {
  const settings = configured === null ? undefined : findServiceConfig(configured, details)?.settings;
  if (settings === undefined) return {};
  const { postgres } = settings;
  return { own: toListenOverrides(settings), ...(postgres && { postgres: toListenOverrides(postgres) }) };
}

type ListenOverrides = {
  readonly port?: number;
  readonly tls?: boolean;
  readonly database?: string;
  readonly credentials: Partial<Credentials>;
};

const toListenOverrides = ({ port, tls, database, user, password }: ConfiguredConnectionSettings): ListenOverrides => ({
  ...(port === undefined ? {} : { port }),
  ...(tls === undefined ? {} : { tls }),
  ...(database === undefined ? {} : { database }),
  credentials: { ...(user === undefined ? {} : { username: user }), ...(password === undefined ? {} : { password }) },
});

export const applyListenOverrides = <Settings extends { readonly credentials: Credentials }>(
  discovered: Settings,
  configured?: ListenOverrides,
): Settings =>
  configured === undefined
    ? discovered
    : { ...discovered, ...configured, credentials: { ...discovered.credentials, ...configured.credentials } };
