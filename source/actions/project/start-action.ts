/** Start all: the user's project, the included stack if there is no project, or containers that have no files. */

import { StackError } from '../../base/errors.ts';
import { formatFullList, plural } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { displayName } from '../../base/replicas.ts';
import type { StackChange } from '../../model/guard.ts';
import type { ContainerRow } from '../../model/report.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import { servicesInProfile } from '../../platform/compose/compose-file.ts';
import { formatPath, listOfferedFiles } from '../../platform/compose/project/advice.ts';
import { selectProject } from '../../platform/compose/project/select.ts';
import { openEngineInstaller } from '../../platform/providers.ts';
import { createActionPreview, refusedPreview } from '../../systems/contract/actions/preview.ts';
import type { ActionContext, ActionPreview, ActionRunContext } from '../../systems/contract/actions/types.ts';
import { listManualJobs } from '../jobs/answers.ts';
import { waitForStackHealthy } from '../stack-healthy.ts';
import { describeResumeToGuard, orderContainers, startInOrder } from '../start-in-order.ts';
import { defaultIncludedProfile } from './included/checks.ts';
import { createActionProgress } from './progress.ts';
import { createActionMover, createPlanStore, listStackChanges, previewChange, runChange } from './run-action.ts';
import { bringUp } from './up/bring-up.ts';

const request = { starts: 'all', replaces: 'none' } as const;

type Start =
  | { readonly kind: 'project' }
  | { readonly kind: 'included'; readonly project: ComposeProject }
  | {
      readonly kind: 'containers';
      readonly rows: readonly ContainerRow[];
      readonly skipped: readonly ContainerRow[];
      readonly reason: string;
    };

/** Decides, once for each dialog, which of the three kinds of start applies. */
const starts = createPlanStore(async ({ dependencies, stackState }, _: null): Promise<Start> => {
  const existing = stackState.report.containers.filter(({ state }) => state !== 'missing');
  const stopped = existing.filter(({ state }) => ['exited', 'created', 'dead'].includes(state));
  const rows = stopped.filter(({ isJob, exitCode }) => !(isJob && exitCode === 0));
  if (existing.length > 0 && existing.every(({ service }) => service === null))
    return { kind: 'containers', rows, skipped: [], reason: 'they belong to no Compose project' };

  try {
    const [{ project }] = await Promise.all([dependencies.compose(), dependencies.engine.compose()]);
    return project.isShipped && existing.length === 0 ? { kind: 'included', project } : { kind: 'project' };
  } catch (error) {
    // The files may be on the engine's machine, or Compose absent, as with podman-compose. Containers can still start.
    if (!(error instanceof StackError) || error.kind !== 'precondition' || rows.length === 0) throw error;
    const manualJobs = await findManualJobs(dependencies);
    const skipped = rows.filter(({ service }) => manualJobs.includes(service ?? ''));
    if (skipped.length === rows.length) throw error;
    return { kind: 'containers', rows: rows.filter((row) => !skipped.includes(row)), skipped, reason: error.message };
  }
});

/** Without Compose, the containers' labels tell in which folder the project file is. */
async function findManualJobs(dependencies: ActionContext['dependencies']): Promise<readonly string[]> {
  const folders = (await dependencies.containers()).map(({ origin }) => origin.folder);
  const folder = folders.find((path) => path !== undefined) ?? process.cwd();
  return listManualJobs(dependencies.env, dependencies.project, folder);
}

/** Begins the id of a choice that only selects another Compose file. The file's path follows. */
const fileChoicePrefix = 'file:';
/** A limit is needed, because the dialog's choices do not scroll. */
const maxOfferedFiles = 6;

/** Describes the start for the guard. A start replaces no container, except that of a job which has changed. */
export async function listStartChanges(context: ActionContext, choice: string): Promise<readonly StackChange[]> {
  if (choice.startsWith(fileChoicePrefix)) return [];
  const start = await starts.get(context, null);
  if (start.kind === 'containers') return describeResumeToGuard(context.dependencies, 'start', listNames(start.rows));
  return start.kind === 'project' ? listStackChanges(context, request) : [];
}

/** While nothing exists, the dialog also offers the folder's other Compose files. Choosing one starts nothing yet. */
export async function previewStart(context: ActionContext): Promise<ActionPreview> {
  const { dependencies, stackState } = context;
  const isDown = stackState.report.containers.every(({ state }) => state === 'missing');
  if (!isDown || dependencies.selectComposeFile === undefined) return previewSelected(context);

  const { env, project } = dependencies;
  const used = (await selectProject({ project, containers: [], env }))?.files ?? null;
  const paths = await listOfferedFiles(process.cwd(), env, used);
  if (paths.length === 0) return previewSelected(context);

  const offers = paths
    .slice(0, maxOfferedFiles)
    .map((path) => ({ id: fileChoicePrefix + encodeURIComponent(path), label: `use ${formatPath(path)}` }));
  const preview = await previewSelected(context).catch((error: unknown) => {
    if (!(error instanceof StackError)) throw error;
    return refusedPreview(error.message);
  });
  const choices = preview.refused === null ? preview.choices : [];
  if (used !== null && preview.refused === null) return { ...preview, choices: [...choices, ...offers] };

  const problem =
    used === null ? 'This folder has no Compose file with a default name.' : `Cannot start: ${preview.refused}`;
  const effects = [problem, 'Choose a file to see its services. You can then start them.'];
  return createActionPreview({ effects, commands: [], choices: [...offers, ...choices] });
}

async function previewSelected(context: ActionContext): Promise<ActionPreview> {
  const start = await starts.renew(context, null);
  if (start.kind === 'project') return previewChange(context, request, 'start');
  if (start.kind === 'containers') {
    const order = await orderContainers(context.dependencies, listNames(start.rows));
    const wait = start.skipped.length === 0 ? ' and waits until the stack is healthy' : '';
    return createActionPreview({
      effects: [
        ...order.losses,
        ...order.effects,
        `Starts ${formatFullList(start.rows.map(displayName))}${wait}.`,
        `Their dependencies are unknown, and a job among them runs again: ${start.reason}.`,
        ...start.skipped.map((row) => `Does not run the manual job ${displayName(row)}.`),
      ],
      commands: start.rows.map(({ name }) => `POST /containers/${name}/start`),
      choices: [{ id: 'go', label: 'start' }],
    });
  }

  const names = servicesInProfile(start.project.file, defaultIncludedProfile).map(({ name }) => name);
  return createActionPreview({
    effects: [
      `Starts the included stack as the project "${start.project.name}": ${formatFullList(names)}.`,
      'The first start builds its images, which takes a few minutes.',
    ],
    commands: [shell`paws-top up ${defaultIncludedProfile} --project ${start.project.name}`],
    choices: [{ id: 'go', label: 'start the included stack' }],
  });
}

export async function runStart(running: ActionRunContext): Promise<string> {
  if (running.choice.startsWith(fileChoicePrefix)) {
    const path = decodeURIComponent(running.choice.slice(fileChoicePrefix.length));
    await running.dependencies.selectComposeFile?.(path);
    return `${formatPath(path)} is selected; close this panel, and press u to start it`;
  }

  const start = await starts.get(running, null);
  if (start.kind === 'project') return runChange(running, request);

  const count =
    start.kind === 'included'
      ? await startIncludedStack(running, start.project)
      : await startContainers(running, start.rows);
  // A manual job that has not completed would keep the verdict from becoming ok.
  if (start.kind === 'containers' && start.skipped.length > 0) return `${plural(count, 'container')} started`;
  await waitForStackHealthy(running, Date.now());
  return `${plural(count, 'container')} started; the stack is healthy`;
}

async function startContainers(running: ActionRunContext, rows: readonly ContainerRow[]): Promise<number> {
  await startInOrder(running, 'start', listNames(rows));
  return rows.length;
}

const listNames = (rows: readonly ContainerRow[]): readonly string[] => rows.map(({ name }) => name);

async function startIncludedStack(running: ActionRunContext, project: ComposeProject): Promise<number> {
  const { dependencies, log, signal } = running;
  const { env, platform } = dependencies;
  const options = { env, signal, project, profile: defaultIncludedProfile, progress: createActionProgress(running) };
  const installer = await openEngineInstaller({
    ...options,
    host: platform.address,
    install: false,
    connect: async () => platform,
  });
  try {
    await bringUp({
      ...options,
      setup: await installer.ensureEngine(),
      stderr: { write: (text) => log(text.trim()) },
      mover: createActionMover(running),
      request: {},
      lock: () => dependencies.journalUndo(`start of ${project.name}`, []),
      openDependencies: async () => ({ dependencies, close: () => {} }),
    });
    return (await dependencies.containers()).length;
  } finally {
    await installer.cleanUp();
  }
}
