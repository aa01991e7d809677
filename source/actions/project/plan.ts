/** Makes a plan from a request, and from what Compose's dry runs answer. It reads nothing by itself. */
import { formatList, sanitizeLine } from '../../base/format.ts';
import type { ComposeSteps } from '../../platform/compose/project/dry-run.ts';
import { completeCalls, type Draft, findImageWork, isIsolated, listImageCalls, listLoaded } from './calls.ts';
import { describePlan } from './describe.ts';
import { belongsTo, checkImageCall, type DryRun, type Preview, previewCreations } from './preview.ts';
import { listStagedSteps } from './recovery/stages.ts';
import { isAlive, selectServices } from './select.ts';
import type {
  Blocker,
  ContainerFacts,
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

  const changes = facts.services.flatMap((service) =>
    listChanges(draft, service, findDryRunSteps(draft, service, previews)),
  );
  const possibleChanges = listPossibleChanges(draft).filter((change) => !isCovered([change], changes));
  const changesToApply = changes.length > 0 ? changes : possibleChanges;
  const reconnections = listPlannedReconnections(facts, changes);
  const calls = [...imageCalls.flat(), ...listContainerCalls(draft, previews, changesToApply, reconnections)];

  const created = findServices(facts, [...changes, ...possibleChanges].filter(makesContainer));
  // The plan explains the kept values of these services. A request that may replace containers also covers unchanged
  // services, because the user needs to know why an edit has no effect.
  const concerned = request.replaces === 'none' ? created : [...new Set([...selection.open, ...selection.offeredJobs])];
  const unclear = [
    ...concerned.flatMap(({ unclearVariables }) => unclearVariables),
    ...created.flatMap(({ withheldVariables }) => withheldVariables),
  ];
  const certainlyCreated = findServices(facts, changes.filter(makesContainer));
  const blockers = [
    ...certainlyCreated.map((service) => findMissingVariableOrImage(service, request)),
    ...previews.map(({ blocker }) => blocker),
  ];
  return {
    project: facts.name,
    changes,
    possibleChanges,
    calls,
    reconnections,
    offeredJobs: selection.offeredJobs.map(({ name }) => name),
    unansweredJobs: selection.skippedJobs.filter(({ jobAnswer }) => !jobAnswer).map(({ name }) => name),
    unclearVariables: [...new Set(unclear)].sort(),
    ...describePlan({ ...draft, changes, possibleChanges, calls, reconnections, previews, created, concerned }),
    blockers: blockers.filter((blocker) => blocker !== null).slice(0, 1),
  };
}

/**
 * Whether `others` include each of `changes`; a replacement includes a start or a restart. Services are compared, not
 * containers, because the replica that Compose picks depends on their images.
 */
export function isCovered(changes: readonly PlannedChange[], others: readonly PlannedChange[]): boolean {
  return changes.every(({ service, kind, outcome }) => {
    const coveringKinds = ['start', 'restart', 'reconnect'].includes(kind) ? [kind, 'replace'] : [kind];
    return others.some(
      (other) => other.service === service && other.outcome === outcome && coveringKinds.includes(other.kind),
    );
  });
}

const makesContainer = ({ kind }: PlannedChange): boolean => kind === 'create' || kind === 'replace';
const findServices = ({ services }: ProjectFacts, changes: readonly PlannedChange[]): readonly ServiceFacts[] =>
  services.filter(({ name }) => changes.some(({ service }) => service === name));

/** A new container gets its networks from Compose. */
function listPlannedReconnections(facts: ProjectFacts, changes: readonly PlannedChange[]): readonly Reconnection[] {
  const kept = changes.filter((change) => !makesContainer(change) && change.outcome !== 'stopped');
  const all = facts.services.flatMap(({ reconnections = [] }) => reconnections);
  return all.filter(({ container }) => kept.some((change) => change.container === container));
}

/** Returns the steps of the dry run that names the service, or else loads it as a dependency. Null if there are none. */
function findDryRunSteps(draft: Draft, service: ServiceFacts, previews: readonly Preview[]): ComposeSteps | null {
  const directPreview = previews.find(({ call }) => call.services.includes(service.name));
  const preview =
    directPreview ?? previews.find(({ call }) => !isIsolated(call) && listLoaded(draft, call).includes(service));
  const steps = preview?.blocker === null ? preview.steps : null;
  // The guard must hear of a forced replacement, however the dry run words it.
  const isForced = directPreview?.call.args.includes('--force-recreate') === true;
  return steps && isForced ? { ...steps, replaced: service.containers.map(({ name }) => name) } : steps;
}

/** A dry run cannot know what a build or a pull will yield. These are the changes if each yields a new image. */
function listPossibleChanges(draft: Draft): readonly PlannedChange[] {
  const { built, fetched } = findImageWork(draft);
  const images = [...built, ...fetched].map(({ image }) => image.name);
  if (images.length === 0) return [];

  const services = draft.facts.services.map(
    (service): ServiceFacts =>
      images.includes(service.image.name) ? { ...service, differences: [{ kind: 'newer-image' }] } : service,
  );
  const facts = { ...draft.facts, services };
  const draftWithNewImages = { ...draft, facts, selection: selectServices(facts, draft.request) };
  return services.flatMap((service) => listChanges(draftWithNewImages, service, null));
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
  const { order, services } = draft.facts;
  const isPlain = !order?.stages.length && reconnections.length === 0 && !services.some(({ isHeld }) => isHeld);
  if (isPlain) return completeCalls(draft, creationCalls, work);
  return listStagedSteps(draft, creationCalls, { ...work, changes, reconnections });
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

/** Lists the changes to a service's containers. Without a dry run's steps, predicts them from the selection. */
function listChanges(draft: Draft, service: ServiceFacts, dryRunSteps: ComposeSteps | null): readonly PlannedChange[] {
  const { facts, selection } = draft;
  if (service.isProvider) return [];
  const { created, replaced, removed, stopped } = dryRunSteps ?? predictSteps(draft, service);
  const mustRun = selection.running.has(service);

  function findKind(container: ContainerFacts): PlannedChange['kind'] | null {
    if (removed.includes(container.name)) return 'remove';
    if (replaced.includes(container.name)) return 'replace';
    if (service.isHeld) return null;
    if (!isAlive(container)) return mustRun || selection.restarted.has(service) ? 'start' : null;
    if (stopped.includes(container.name) || selection.restarted.has(service)) return 'restart';
    return mustRun ? findRepair(service, container) : null;
  }

  function toChange(container: string, kind: PlannedChange['kind']): PlannedChange {
    const isStopped = kind === 'remove' || (kind === 'replace' && !mustRun);
    const outcomeOfStart = service.isJob ? 'completes' : 'runs';
    const differences = kind === 'replace' ? service.differences : [];
    return { container, service: service.name, kind, outcome: isStopped ? 'stopped' : outcomeOfStart, differences };
  }

  const changes: PlannedChange[] = [];
  for (const container of service.containers) {
    const kind = findKind(container);
    if (kind !== null) changes.push(toChange(container.name, kind));
  }
  const added = created.filter((name) => belongsTo(facts, service, name));
  return [...changes, ...added.map((name) => toChange(name, 'create'))];
}

/** Returns what a container that has not stopped needs in order to serve again. */
function findRepair(
  { reconnections = [] }: ServiceFacts,
  { name, state }: ContainerFacts,
): PlannedChange['kind'] | null {
  if (state === 'paused') return 'resume';
  return reconnections.some(({ container }) => container === name) ? 'reconnect' : null;
}

/** Compose numbers new replicas after the highest, and removes the highest first. */
function predictSteps(
  { facts, selection }: Draft,
  service: ServiceFacts,
): Pick<ComposeSteps, 'created' | 'replaced' | 'removed' | 'stopped'> {
  const { name, containers, containerName } = service;
  const names = containers.map((container) => container.name);
  const scale = selection.running.has(service) ? selection.scaleOf(service) : containers.length;
  const firstNumber = (containers.at(-1)?.number ?? 0) + 1;
  const numbers = Array.from({ length: scale - containers.length }, (_, index) => firstNumber + index);
  return {
    created: numbers.map((number) => containerName ?? `${facts.name}-${name}-${number}`),
    replaced: selection.replaced.has(service) ? names : [],
    removed: names.slice(scale),
    stopped: [],
  };
}
