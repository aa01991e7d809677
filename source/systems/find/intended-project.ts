/** Chooses the stack if the user gave no --project: usually the Compose project of the current folder. */
import { existsSync } from 'node:fs';
import { debug } from '../../base/debug.ts';
import { sanitizeLine } from '../../base/format.ts';
import { warnOnce } from '../../base/warnings.ts';
import { hasFileFlags } from '../../config/startup.ts';
import { listAncestors } from '../../platform/compose/project/folders.ts';
import type { Selection } from '../../platform/compose/project/select.ts';
import { isShippedFile } from '../../platform/compose/shipped.ts';
import type { ContainerDetails, ListedContainer } from '../../platform/container.ts';
import { listAllContainersOn, requireInspected } from '../../platform/listing.ts';
import type { Platform } from '../../platform/platform.ts';
import { isInspected } from '../../platform/platform.ts';
import { chooseStack, listStacks } from './choose-stack.ts';
import { readProjectFileIn } from './project-config.ts';
import { findLargestPossibleStack } from './uninspected.ts';

/** A chosen project. `source` says what has selected it, for the debug log. */
type Intent = { readonly project: string; readonly source: string };
type Containers = readonly ListedContainer[];
type Context = {
  readonly all: Containers;
  readonly env: NodeJS.ProcessEnv;
  readonly folder: string;
  /** The Compose project that the flags, the variables and the folder select; null if there is none. */
  readonly selection: Selection | null;
};

/**
 * Returns the project that the user probably means, which need not be running. Null leaves the choice to `chooseStack`.
 * @throws StackError `usage` for an invalid project file
 */
export async function findIntendedProject(
  all: Containers,
  env: NodeJS.ProcessEnv = process.env,
  folder: string = process.cwd(),
): Promise<string | null> {
  if (ignoresFolder(all, env)) return null;

  const context = await readContext(all, env, folder);
  return logIntent((await findNamedOrStarted(context)) ?? (await findWithoutContainers(context)));
}

/** Like `findIntendedProject`, but on a remote engine or a cluster, this folder's project must have containers there. */
export function findIntendedProjectOn(
  { local, machine, hosts, status }: Platform,
  ...query: Parameters<typeof findIntendedProject>
): Promise<string | null> {
  // Only a platform with several hosts has `hosts`, and only an orchestrator has `status`.
  const isOwnEngine = (local || machine.forwardsPorts === true) && hosts === undefined && status === undefined;
  return isOwnEngine ? findIntendedProject(...query) : findOwnProject(...query);
}

/**
 * Lists the containers for a command that works on `project`, or else on the stack that the user means.
 * @throws StackError `precondition` if one that cannot be inspected belongs to that stack, or may change the choice
 */
export async function listForStack(platform: Platform, project: string | null): Promise<readonly ContainerDetails[]> {
  if (project !== null) return platform.list(project);
  const all = await listAllContainersOn(platform);
  if (all.every(isInspected)) return all;

  const stack = (await findIntendedProjectOn(platform, all)) ?? findLargestPossibleStack(all);
  return requireInspected(platform, all, stack);
}

/**
 * Returns the project that the user has named, or that has containers and belongs to this folder. It never falls back
 * to another stack. @throws StackError `usage` for an invalid project file
 */
export async function findOwnProject(
  all: Containers,
  env: NodeJS.ProcessEnv = process.env,
  folder: string = process.cwd(),
): Promise<string | null> {
  if (ignoresFolder(all, env)) return null;

  return logIntent(await findNamedOrStarted(await readContext(all, env, folder)));
}

/** Like `findOwnProject`, but also returns a project of the user's that has no containers. */
export async function findFolderProject(all: Containers, env: NodeJS.ProcessEnv): Promise<string | null> {
  if (ignoresFolder(all, env)) return null;

  const context = await readContext(all, env, process.cwd());
  const { selection } = context;
  const declared = selection?.files && !isShippedFile(selection.files.path) ? selection.name : null;
  return logIntent(await findNamedOrStarted(context)) ?? declared;
}

/** Loads the code for Compose on first use, because servers that are given by address never need it. */
async function readContext(all: Containers, env: NodeJS.ProcessEnv, folder: string): Promise<Context> {
  const { selectProject } = await import('../../platform/compose/project/select.ts');
  return { all, env, folder, selection: await selectProject({ project: null, containers: all, env, cwd: folder }) };
}

/** The folder is ignored for containers in a namespace, and by our own `npm start`, which shows the stack it started. */
function ignoresFolder(all: Containers, env: NodeJS.ProcessEnv): boolean {
  const isOwnNpmStart = env.npm_package_name === 'paws-top' && env.npm_lifecycle_event === 'start';
  return (isOwnNpmStart && !hasFileFlags(env)) || all.some(({ origin }) => origin.isNamespaced);
}

function logIntent(intent: Intent | null): string | null {
  if (intent !== null) debug?.writeIfNew('discovery', `${intent.source} selects the project "${intent.project}"`);
  return intent?.project ?? null;
}

/** Returns the project that a flag, a variable or a project file names, or else the folder's own if it has containers. */
async function findNamedOrStarted({ all, env, folder, selection }: Context): Promise<Intent | null> {
  if (selection !== null && hasFileFlags(env)) return { project: selection.name, source: 'a flag' };

  // `start` describes the project's containers. If it is only `remembered`, they no longer exist.
  const start = selection?.start?.state === 'remembered' ? undefined : selection?.start;
  const hasContainers = start !== undefined;
  // Without containers, the variable's project is chosen only to keep another of the user's from being shown instead.
  if (env.COMPOSE_PROJECT_NAME && (hasContainers || listLargestUserProject(all).length > 0))
    return { project: env.COMPOSE_PROJECT_NAME, source: 'COMPOSE_PROJECT_NAME' };

  for (const parent of listAncestors(folder, start?.folder)) {
    const file = await readProjectFileIn(parent, env);
    if (file?.project) return { project: file.project, source: file.path };
  }
  if (selection === null || !hasContainers) return null;
  return { project: chooseAmongRivals(selection, all), source: `the folder ${folder}` };
}

/** If several projects were started from this folder (`rivals`), chooses the largest, and warns of the choice. */
function chooseAmongRivals({ name, rivals }: Selection, all: Containers): string {
  if (rivals.length === 0) return name;

  const names = [name, ...rivals];
  const largest = listStacks(all.filter(isInspected)).find((stack) => names.includes(stack.name))?.name ?? name;
  const problem = `several projects belong to this folder: ${names.toSorted().join(', ')}`;
  warnOnce(sanitizeLine(`${problem}; using "${largest}", select another with --project`));
  return largest;
}

/**
 * Returns the folder's project although it is down, so that an unrelated running project is not shown in its place. A
 * running included stack takes precedence.
 */
async function findWithoutContainers({ all, env, folder, selection }: Context): Promise<Intent | null> {
  // Swarm's containers (`isReplaceable`) record no folder, so they may come from this folder's files.
  if (all.some(({ origin }) => origin.isReplaceable)) return null;

  const source = `the folder ${folder}`;
  if (!selection?.files) {
    // Continue only if the largest project belongs to another folder of this machine. Inside a dev container, the
    // container's own project has a folder of the host, which does not exist there.
    const isFromOtherFolder = listLargestUserProject(all).some(({ origin }) => existsSync(origin.folder ?? ''));
    if (!isFromOtherFolder) return null;

    const { nameUnchosenProject } = await import('../../platform/compose/project/advice.ts');
    const project = await nameUnchosenProject(folder, env);
    return project === null ? null : { project, source };
  }
  if (isShippedFile(selection.files.path)) return null;

  const running = listStacks(all.filter(isInspected)).filter(({ containers }) =>
    containers.some(({ details }) => details.container.startedAt !== null),
  );
  const included = running.find(({ containers }) => containers.every(({ details }) => details.origin.isShipped));
  if (included === undefined) return { project: selection.name, source };
  return { project: included.name, source: `${source}, whose own project is down,` };
}

/** Lists the containers of the largest stack, if that is one of the user's Compose projects. */
function listLargestUserProject(all: Containers): Containers {
  const containers = chooseStack(all.filter(isInspected), null).containers.map(({ details }) => details);
  return containers.filter(({ container, origin }) => container.project !== null && !origin.isShipped);
}
