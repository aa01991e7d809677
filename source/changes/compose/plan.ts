/** Makes a plan from a request, and from what Compose's dry runs answer. It reads nothing by itself. */
import { formatList, sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import type { Blocker } from '../blockers.ts';
import { completeCalls, type Draft, listImageCalls } from './calls.ts';
import { listCertainChanges, listPossibleChanges, makesContainer } from './changes.ts';
import { describePlan } from './describe.ts';
import { checkImageCall, type DryRun, type Preview, previewCreations } from './preview.ts';
import { listStagedSteps } from './recovery/stages.ts';
import { exists, hasFinished, selectServices } from './select.ts';
import type {
  PlannedChange,
  PlanStep,
  ProjectFacts,
  ProjectPlan,
  ProjectRequest,
  Reconnection,
  ServiceFacts,
} from './types.ts';

export async function planProjectChange(
  facts: ProjectFacts,
  request: ProjectRequest,
  dryRun: DryRun,
): Promise<ProjectPlan> {
  const selection = selectServices(facts, request);
  const draft = { facts, request, selection };
  const [previews, imageCalls] = await Promise.all([
    previewCreations(draft, dryRun),
    Promise.all(listImageCalls(draft).map((call) => checkImageCall(draft, call, dryRun))),
  ]);

  const changes = listCertainChanges(draft, previews);
  const possibleChanges = listPossibleChanges(draft, changes);
  const reconnections = listPlannedReconnections(facts, changes);
  // If nothing changes for certain, the plan shows the commands that a new image would need.
  const containerCalls = listContainerCalls(
    draft,
    previews,
    changes.length > 0 ? changes : possibleChanges,
    reconnections,
  );
  // Orphans go first, as with Compose, because a successor may need their port, their name or their volume.
  const orphans = request.removesOrphans ? facts.orphans : [];
  const removals = orphans.map(
    (orphan): PlannedChange => ({ ...orphan, kind: 'remove', outcome: 'stopped', differences: [] }),
  );
  const removal = { step: 'remove', containers: orphans.map(({ container }) => container) } as const;
  const calls = [...imageCalls.flat(), ...(orphans.length > 0 ? [removal] : []), ...containerCalls];
  const steps = { changes: [...removals, ...changes], possibleChanges, calls, reconnections };

  const created = findServices(facts, [...changes, ...possibleChanges].filter(makesContainer));
  const explained = listExplainedServices(draft, created);
  const blocker = findBlocker(draft, changes, previews);
  return {
    project: facts.name,
    ...steps,
    createdResources: previews.flatMap(({ steps }) => steps?.createdResources ?? []),
    offeredJobs: selection.offeredJobs.map(({ name }) => name),
    absentJobs: selection.keptJobs.filter((job) => !exists(job)).map(({ name }) => name),
    ...describePlan({ ...draft, ...steps, previews, created, explained }),
    blockers: blocker === null ? [] : [blocker],
  };
}

const findServices = ({ services }: ProjectFacts, changes: readonly PlannedChange[]): readonly ServiceFacts[] =>
  services.filter(({ name }) => changes.some(({ service }) => service === name));

/**
 * Lists the lost networks of the containers that the plan keeps and runs. A new container gets its networks from
 * Compose.
 */
function listPlannedReconnections(facts: ProjectFacts, changes: readonly PlannedChange[]): readonly Reconnection[] {
  const kept = changes.filter((change) => !makesContainer(change) && change.outcome !== 'stopped');
  const all = facts.services.flatMap(({ reconnections = [] }) => reconnections);
  return all.filter(({ container }) => kept.some((change) => change.container === container));
}

/** Lists the Compose commands that create, resume, start and restart containers for these changes. */
function listContainerCalls(
  draft: Draft,
  previews: readonly Preview[],
  changes: readonly PlannedChange[],
  reconnections: readonly Reconnection[],
): readonly PlanStep[] {
  const creationCalls = previews.map(({ call }) => call);
  // A container that the creation calls stop needs only a start to complete its restart.
  const stoppedByCreation = previews.flatMap(({ steps }) => steps?.stopped ?? []);
  const createsResources = previews.some(({ steps }) => steps?.createdResources.length);

  const needsCreation = (change: PlannedChange): boolean =>
    makesContainer(change) || change.kind === 'remove' || stoppedByCreation.includes(change.container);
  const needsResume = ({ kind }: PlannedChange): boolean => kind === 'resume';
  const needsRestart = ({ kind, container }: PlannedChange): boolean =>
    kind === 'restart' && !stoppedByCreation.includes(container);
  const needsStart = (change: PlannedChange): boolean =>
    change.outcome !== 'stopped' && change.kind !== 'reconnect' && !needsResume(change) && !needsRestart(change);

  const work = {
    needsCreation: changes.some(needsCreation) || createsResources,
    resumed: findServices(draft.facts, changes.filter(needsResume)),
    started: findServices(draft.facts, changes.filter(needsStart)),
    restarted: findServices(draft.facts, changes.filter(needsRestart)),
  };
  const { order } = draft.facts;
  const isPlain = !order?.stages.length && reconnections.length === 0;
  if (isPlain) return completeCalls(draft, creationCalls, work);
  return listStagedSteps(draft, creationCalls, { ...work, changes, reconnections });
}

/**
 * Returns the services for which the plan mentions the variables and scales that it keeps although the files differ. If
 * the request may replace containers, that includes unchanged services (`open` has all that Compose may replace),
 * because the user needs to know why an edit has no effect.
 */
function listExplainedServices(
  { request, selection }: Draft,
  created: readonly ServiceFacts[],
): readonly ServiceFacts[] {
  if (request.replaces === 'none') return created;
  return [...selection.open];
}

/** Returns the first reason why the plan cannot run. */
function findBlocker(draft: Draft, changes: readonly PlannedChange[], previews: readonly Preview[]): Blocker | null {
  const { facts, request } = draft;
  for (const service of findServices(facts, changes.filter(makesContainer))) {
    const blocker = findMissingVariableOrImage(service, request);
    if (blocker !== null) return blocker;
  }
  return findUnfinishedJob(draft, changes) ?? previews.find(({ blocker }) => blocker !== null)?.blocker ?? null;
}

/** A service does not start without a job that it waits for, if that job's container shows that its work is not done. */
function findUnfinishedJob({ facts, selection }: Draft, changes: readonly PlannedChange[]): Blocker | null {
  const starts = changes.filter(
    (change) => change.outcome !== 'stopped' && (makesContainer(change) || change.kind === 'start'),
  );
  for (const { name } of selection.keptJobs.filter((job) => exists(job) && !hasFinished(job))) {
    const waiting = findServices(facts, starts).find(({ dependsOn }) =>
      dependsOn.some(
        ({ service, condition, isRequired }) => service === name && condition === 'completed' && isRequired,
      ),
    );
    if (waiting === undefined) continue;
    const problem = `cannot start ${waiting.name}: it waits for the manual job ${name}, which has not completed`;
    const hint = `that job may change the project's data, so select it with "Start service" or ${shell`up --service ${name}`}, or use up --run-jobs`;
    return { code: 'precondition.manual-job', message: sanitizeLine(`${problem}; ${hint}`) };
  }
  return null;
}

/** Compose may notice a missing variable or image only after it has stopped the old container. */
function findMissingVariableOrImage(
  { name, image, missingVariables }: ServiceFacts,
  request: ProjectRequest,
): Blocker | null {
  if (missingVariables.length > 0) {
    const message = `cannot create ${name} without a value for ${formatList(missingVariables)}; set it in this shell or in .env`;
    return { code: 'precondition.missing-variable', message };
  }
  if (!request.hasImages || image.exists || image.isBuilt) return null;
  const message = `cannot create ${name}: the image ${image.name} is missing and was not pulled; pull it, or allow that with --pull missing`;
  return { code: 'precondition.missing-image', message: sanitizeLine(message) };
}
