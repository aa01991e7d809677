/** Runs a plan's Compose commands, and checks that they did what it said. */

import { StackError } from '../../base/errors.ts';
import { formatList } from '../../base/format.ts';
import { pause, retryOnce } from '../../base/wait.ts';
import { warnOnce } from '../../base/warnings.ts';
import { retryOnConflict } from '../../platform/compose/compose.ts';
import { listComposePaths } from '../../platform/compose/compose-files.ts';
import {
  type ComposeInput,
  createInputRedactor,
  createInputRunner,
  type ProjectEngine,
} from '../../platform/compose/project/config.ts';
import { isModifiedSince } from '../../platform/compose/project/file-times.ts';
import { listServiceContainers } from '../../platform/compose/project/find.ts';
import { type ProjectLaunch, readLaunch } from '../../platform/compose/project/launch.ts';
import { type ProfileChoice, rememberLaunch } from '../../platform/compose/project/remember.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { type PreparedChange, prepareChange } from './prepare.ts';
import { type ChangeProgress, OutputError } from './progress.ts';
import { type AwaitedContainer, assertNoneFailed, waitForContainers } from './readiness.ts';
import type { ComposeCall, PlannedChange, ProjectPlan } from './types.ts';
import { findDeviations, findOutcome } from './verify.ts';

const callTimeoutMs = 3_600_000;
/** After a cancellation, a replacement that has begun gets this long to finish, so that the service is not left down. */
const replacementGraceMs = 15_000;
const failureLineCount = 20;

const isImageCall = ({ step }: ComposeCall): boolean => step === 'pull' || step === 'build';

/** @throws StackError with the first reason why the plan cannot run */
export function assertUnblocked({ blockers }: ProjectPlan): void {
  const [first] = blockers;
  if (first !== undefined) throw new StackError(first.code, blockers.map(({ message }) => message).join('\n'));
}

/** Pulls and builds. No container changes, so a failure or a cancellation leaves the project as it was. @throws StackError */
export async function makeImages(change: PreparedChange, progress: ChangeProgress): Promise<void> {
  assertUnblocked(change.plan);
  for (const call of change.plan.calls.filter(isImageCall)) {
    const isPulled =
      call.unlessPulled !== undefined && (await change.engine.platform.inspectImage?.(call.unlessPulled));
    if (!isPulled) await runCall(change, call, progress);
  }
}

/** Changes the containers, after `makeImages`. Returns those that it started, which may not be healthy yet. @throws StackError */
export async function changeContainers(
  confirmed: PreparedChange,
  progress: ChangeProgress,
): Promise<readonly AwaitedContainer[]> {
  const { engine, launch } = confirmed;
  const list = async () => listServiceContainers(await retryOnce(engine.platform.list), launch.project.name);
  const before = await list();
  const change = isOutdated(confirmed, before) ? await planAgain(confirmed) : confirmed;
  const { changes, calls } = change.plan;
  const listOutcomes = (after: readonly ContainerDetails[]) =>
    changes.map((planned) => findOutcome(planned, after)).filter((details) => details !== undefined);

  progress.signal?.throwIfAborted();
  const isReplacing = changes.some(({ kind }) => kind === 'replace');
  const running = { ...progress, signal: isReplacing ? delayAbort(progress.signal) : progress.signal };
  let after = before;
  try {
    for (const call of calls.filter((other) => !isImageCall(other))) {
      if (call.awaits.length > 0) await waitForContainers(engine.platform, findAwaited(call, await list()), running);
      await runCall(change, call, running);
    }
  } catch (error) {
    // Compose only says that a dependency has failed. Its log says why.
    const hasRun = (details: ContainerDetails): boolean =>
      !before.some(({ lastStartAt }) => lastStartAt === details.lastStartAt);
    if (!progress.signal?.aborted) await assertNoneFailed(engine.platform, listOutcomes(await list()).filter(hasRun));
    throw error;
  } finally {
    after = await list();
    await remember(engine, launch, after, { profiles: change.facts.profiles });
  }

  const deviations = findDeviations(changes, before, after);
  if (deviations.length > 0)
    throw new StackError(
      'rejected.plan-deviation',
      `the outcome differs from the plan: ${deviations.join('; ')}; check whether another program is changing the project`,
    );

  return changes
    .filter(({ outcome }) => outcome !== 'stopped')
    .map((planned) => ({
      ...(findOutcome(planned, after) as ContainerDetails).container,
      mustComplete: planned.outcome === 'completes',
    }));
}

/** A build or a prompt can take minutes, in which the user may edit a file or run Compose. */
function isOutdated({ launch, inputs, plannedAt }: PreparedChange, current: readonly ContainerDetails[]): boolean {
  const identify = (all: readonly ContainerDetails[]): string =>
    all
      .map(({ container }) => `${container.id} ${container.state}`)
      .sort()
      .join();
  const planned = [...launch.services.flatMap(({ containers }) => containers), ...launch.orphans];
  const paths = inputs.flatMap(({ project }) => [...listComposePaths(project), ...project.envFiles]);
  // The files of `include` and `env_file` are not known here.
  const isOld = Date.now() - plannedAt > trustedAgeMs;
  return isOld || identify(planned) !== identify(current) || paths.some((path) => isModifiedSince(path, plannedAt));
}

const trustedAgeMs = 10_000;

async function planAgain(confirmed: PreparedChange): Promise<PreparedChange> {
  const current = await prepareChange(confirmed.engine, confirmed.launch.project, confirmed.request);
  assertUnblocked(current.plan);
  assertConfirmed(current.plan.changes, confirmed.plan.changes);
  return current;
}

/** @throws StackError `precondition` if one of the changes is not among the confirmed ones */
export function assertConfirmed(changes: readonly PlannedChange[], confirmed: readonly PlannedChange[]): void {
  // The plan's own build makes the image newer.
  const identify = (change: PlannedChange): string =>
    JSON.stringify({ ...change, differences: change.differences.filter(({ kind }) => kind !== 'newer-image') });
  const known = new Set(confirmed.map(identify));
  const names = changes.filter((change) => !known.has(identify(change))).map(({ container }) => container);
  if (names.length === 0) return;
  throw new StackError(
    'precondition.plan-changed',
    `the plan for ${formatList(names)} is out of date and was not applied; try again to get a new plan`,
  );
}

function delayAbort(signal: AbortSignal | undefined): AbortSignal {
  const delayed = new AbortController();
  const abortLater = () => void pause(replacementGraceMs).then(() => delayed.abort(signal?.reason));
  signal?.addEventListener('abort', abortLater, { once: true });
  return delayed.signal;
}

const findAwaited = ({ awaits }: ComposeCall, containers: readonly ContainerDetails[]): readonly AwaitedContainer[] =>
  containers
    .map(({ container }) => ({ container, conditions: awaits.filter(({ service }) => service === container.service) }))
    .filter(({ conditions }) => conditions.length > 0)
    .map(({ container, conditions }) => ({
      ...container,
      mustComplete: conditions.some(({ condition }) => condition === 'completed'),
    }));

const gerunds: Readonly<Record<ComposeCall['step'], string>> = {
  pull: 'pulling',
  build: 'building',
  create: 'creating',
  resume: 'resuming',
  start: 'starting',
  restart: 'restarting',
};

async function runCall(
  { engine, inputs }: PreparedChange,
  call: ComposeCall,
  { note, detail, signal }: ChangeProgress,
): Promise<void> {
  const input = inputs[call.input] as ComposeInput;
  const compose = createInputRunner(engine, input, call.profiles);
  const redact = createInputRedactor(input);
  const what = `${gerunds[call.step]} ${formatList(call.services)}`;
  note(what);

  let lastLines: readonly string[] = [];
  function onLine(line: string): void {
    if (line.trim() === '') return;
    const text = redact(line);
    lastLines = [...lastLines.slice(1 - failureLineCount), text];
    detail(text);
  }

  const run = () => compose([...call.args, ...call.services], { signal, onLine, timeoutMs: callTimeoutMs });
  // A second attempt would repeat the jobs that the first one has run, and the included stack has none.
  const { exitCode } = await (input.project.isShipped ? retryOnConflict(run, signal) : run());
  if (exitCode === 0) return;
  const summary = isImageCall(call) ? `${what} failed; no container was changed` : `${what} failed`;
  throw new OutputError('rejected.command-failed', summary, lastLines);
}

/** Saves how the project now runs. A failure costs only that memory, so it is a warning. */
export async function remember(
  engine: ProjectEngine,
  { project }: Pick<ProjectLaunch, 'project'>,
  containers: readonly ContainerDetails[],
  choice?: ProfileChoice,
): Promise<void> {
  if (project.isShipped) return;
  try {
    await rememberLaunch(engine.env, await readLaunch(engine, project, containers), choice);
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    warnOnce(`cannot remember how "${project.name}" was started: ${error.message}`);
  }
}
