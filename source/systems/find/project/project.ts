/**
 * The part of discovery that reads a stack's Compose files. They show what the containers cannot: which services are
 * missing, and which containers no longer match their definition.
 */
import { statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Container, ProjectFacts, ServiceFacts } from '../../../base/topology.ts';
import type { ProjectFile } from '../../../config/project-file.ts';
import type { DiscoveredStack } from '../../../model/access.ts';
import type { ComposeFile } from '../../../platform/compose/compose-file.ts';
import { formatUpCommand, listNotices } from '../../../platform/compose/project/advice.ts';
import { haveFilesChanged } from '../../../platform/compose/project/file-times.ts';
import { readLastStart } from '../../../platform/compose/project/last-start.ts';
import { type Selection, selectProject } from '../../../platform/compose/project/select.ts';
import { isShippedFile } from '../../../platform/compose/shipped.ts';
import type { ContainerDetails, UninspectedContainer } from '../../../platform/container.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ExpectedServices } from '../discovery.ts';
import { projectFileIn } from '../project-config.ts';
import { type Definition, loadDefinition } from './definition.ts';
import { describeServices, listPossibleFinishedJobs, withServiceFacts } from './describe.ts';
import { areFilesUntouched, type ProjectWatch } from './watch.ts';

type Query = {
  readonly platform: Platform;
  readonly name: string;
  readonly containers: readonly ContainerDetails[];
  /** The project's containers that are not in `containers`, because they could not be inspected. */
  readonly uninspected?: readonly UninspectedContainer[];
  /** The containers of the whole engine. */
  readonly all: readonly ContainerDetails[];
  readonly projectFile: ProjectFile | null;
  /**
   * What the monitor remembers between discoveries. It also compares the containers with the files, in the background.
   * Undefined for a single discovery.
   */
  readonly watch: ProjectWatch | undefined;
  /** Do not wait for Compose to read the files, but ask for another discovery soon. */
  readonly skipSlowCompose: boolean;
};

export type DiscoveredProject = {
  readonly expectedServices: ExpectedServices | null;
  /** Null while Compose is still reading the files. */
  readonly serviceNames: readonly string[] | null;
  /** Null until the files have been read. */
  readonly file: ComposeFile | null;
  /** Whether a container is known to match the files. False while that is unknown. */
  readonly matchesFiles: (details: ContainerDetails) => boolean;
  /** Adds what the files say to the discovered stack. */
  readonly complete: (stack: DiscoveredStack) => DiscoveredStack;
};

/** How long a quick discovery waits for the files: enough for a cached model, but not for running Compose. */
const quickLoadMs = 150;

/** Returns what the project's files add to its containers; null if no files are known. */
export async function discoverProject(query: Query): Promise<DiscoveredProject | null> {
  const selection = await findSelection(query);
  if (!selection?.files) return null;

  const load = loadDefinition(selection.files, query.name, process.env);
  const mustWait = !query.skipSlowCompose || query.containers.length === 0;
  const remainingMs = Math.max(0, load.startedAt + quickLoadMs - performance.now());
  if (mustWait) await load.result;
  else if (!load.isDone) await Promise.race([load.result, sleep(remainingMs)]);

  const { latest, isDone } = load;
  const { files } = selection;
  const isShipped = isShippedFile(files.path);
  const advice = isShipped ? {} : await readAdvice(selection, query, load.startedAt);
  const project = latest === null ? null : await applyDefinition(latest, query, selection, advice);
  const comparing = query.watch?.comparing;
  const folder = latest?.project?.folder;
  const editedAt = readProjectFileTime(folder);
  const isOutdated = (): boolean =>
    latest !== null &&
    (haveFilesChanged(latest.times) ||
      readProjectFileTime(folder) !== editedAt ||
      project?.haveJobImagesChanged?.() === true);
  return {
    expectedServices: project?.expectedServices ?? null,
    serviceNames: project?.serviceNames ?? null,
    file: project?.file ?? null,
    matchesFiles: (details) => project?.matchesFiles(details) ?? false,
    complete: (stack) => ({
      ...(project?.complete(stack) ?? stack),
      ...(isDone ? { isOutdated } : { rediscoverAfterMs: quickLoadMs }),
      ...(comparing && { comparing }),
      ...(!isShipped && { folder: files.folder }),
    }),
  };
}

function readProjectFileTime(folder: string | undefined): number | undefined {
  const path = folder === undefined ? null : projectFileIn(folder);
  return path === null ? undefined : statSync(path, { throwIfNoEntry: false })?.mtimeMs;
}

/** Finds the project's files. A watch keeps the last ones that were found, because Compose forgets them at `down`. */
async function findSelection({ name: project, containers, uninspected = [], watch }: Query): Promise<Selection | null> {
  const selection = await selectProject({ project, containers: [...containers, ...uninspected], env: process.env });
  if (watch === undefined) return selection;

  if (selection?.files) watch.lastSelection = selection;
  return watch.lastSelection?.name === project ? watch.lastSelection : null;
}

type Advice = Pick<ProjectFacts, 'upCommand' | 'notice'>;

/**
 * For a project with containers, finds the command that applies its files. For one that is down, returns a notice of
 * how its next start would differ from Compose's own. `loadedAt` changes whenever the files are read again.
 */
async function readAdvice(
  selection: Selection,
  { name, containers, all, watch }: Query,
  loadedAt: number,
): Promise<Advice> {
  const query = { project: name, containers: all, env: process.env };
  if (containers.length > 0) {
    const projects = [...new Set(all.map(({ container }) => container.project))].sort();
    const key = JSON.stringify([name, loadedAt, selection.composeFiles, selection.otherFolder, projects]);
    const text = watch?.upCommand?.key === key ? watch.upCommand.text : await formatUpCommand(name, query);
    if (watch) watch.upCommand = { key, text };
    return { upCommand: text };
  }

  const notices = await listNotices(selection, query);
  return notices.length === 0 ? {} : { notice: notices.join(' ') };
}

/** Compares the parsed files with the containers. If the files have never been readable, it adds only their problem. */
async function applyDefinition(
  { project, problem, times, ...definition }: Definition,
  query: Query,
  { explicit }: Selection,
  advice: Advice,
): Promise<DiscoveredProject & { readonly haveJobImagesChanged?: () => boolean }> {
  if (project === null) {
    const remark =
      problem === null ? definition.unchecked && { unchecked: definition.unchecked } : { fileProblem: problem };
    const facts = remark ? { project: { profiles: [], inactiveServices: [], ...remark } } : {};
    const complete = (stack: DiscoveredStack) => ({ ...stack, topology: { ...stack.topology, ...facts } });
    return { expectedServices: null, serviceNames: [], file: null, matchesFiles: () => false, complete };
  }

  const { platform, containers, projectFile, watch } = query;
  const stored = project.isShipped ? null : readLastStart(process.env, project.name);
  const lastStart = stored?.files.path === project.path ? stored : null;
  const { facts, ...expectedServices } = describeServices({ project, containers, lastStart, projectFile });
  // A comparison also records the started services, so it is skipped while some of them cannot be inspected.
  if (problem === null && !project.isShipped && !query.uninspected?.length)
    watch?.compare({ platform, project: { ...project, explicit }, containers, times });

  const fileProblem = problem ?? watch?.comparison.problem;
  // A missing service differs from the files if it was added to them after the running project was started.
  const isAdded = ({ service }: Container): boolean =>
    containers.length > 0 && lastStart?.services.every(({ name }) => name !== service) === true;
  const differs = (container: Container): boolean =>
    container.state === 'missing' ? isAdded(container) : watch?.comparison.changedIds.has(container.id) === true;

  const jobs = project.isShipped ? [] : listPossibleFinishedJobs(project.file, facts.profiles, containers);
  const jobSubject = { platform, jobs, containers };
  const outdated = (await watch?.jobImages.read(jobSubject)) ?? { ids: [] };
  // A finished job's image is old if a newer one has its name (`outdated`), or if the files now name another (retagged).
  const hasOldImage = ({ id }: Container): boolean =>
    jobs.some(({ container }) => container.id === id) &&
    (outdated.ids.includes(id) || watch?.comparison.retaggedIds.has(id) === true);
  const findDifferences = (container: Container): ServiceFacts => ({
    ...(differs(container) && { differsFromFile: true }),
    ...(watch?.comparison.orphanIds.has(container.id) && { isOrphan: true }),
    ...(hasOldImage(container) && { hasOldImage: true }),
  });
  const { unchecked } = outdated;
  return {
    haveJobImagesChanged: () => watch?.jobImages.hasChanged(jobSubject, outdated) === true,
    expectedServices,
    serviceNames: project.file.services.map(({ name }) => name),
    file: project.file,
    matchesFiles: (details) =>
      areFilesUntouched(details, { ...project, explicit }, times) || watch?.hasConfirmed(details, times) === true,
    complete: ({ topology, ...stack }) => ({
      ...stack,
      topology: {
        ...topology,
        containers: withServiceFacts(topology, project.file, findDifferences, containers),
        project: { ...facts, ...advice, ...(fileProblem && { fileProblem }), ...(unchecked && { unchecked }) },
      },
    }),
  };
}
