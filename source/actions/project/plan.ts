/** Makes a plan from a request, and from what Compose's dry runs answer. It reads nothing by itself. */
import { formatList, sanitizeLine } from '../../base/format.ts';
import type { ComposeSteps } from '../../platform/compose/project/dry-run.ts';
import { completeCalls, type Draft, findImageWork, isIsolated, listImageCalls, listLoaded } from './calls.ts';
import { describePlan } from './describe.ts';
import { belongsTo, checkImageCall, type DryRun, type Preview, previewCreations } from './preview.ts';
import { isAlive, selectServices } from './select.ts';
import type {
  Blocker,
  ComposeCall,
  ContainerFacts,
  PlannedChange,
  ProjectFacts,
  ProjectPlan,
  ProjectRequest,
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

  const changes = facts.services.flatMap((service) => listChanges(draft, service, findSteps(draft, service, previews)));
  const possibleChanges = listPossibleChanges(draft).filter((change) => !isCovered([change], changes));
  const calls = [
    ...imageCalls.flat(),
    ...listContainerCalls(draft, previews, changes.length > 0 ? changes : possibleChanges),
  ];
  const created = findServices(facts, [...changes, ...possibleChanges].filter(makesContainer));
  // Someone who applies the files needs to know why a part of them has no effect.
  const concerned = request.replaces === 'none' ? created : [...new Set([...selection.open, ...selection.offeredJobs])];
  const blockers = [
    ...findServices(facts, changes.filter(makesContainer)).map((service) => findMissingPart(service, request)),
    ...previews.map(({ blocker }) => blocker),
  ];
  return {
    project: facts.name,
    changes,
    possibleChanges,
    calls,
    offeredJobs: selection.offeredJobs.map(({ name }) => name),
    unclearVariables: [...new Set(concerned.flatMap((service) => service.unclearVariables))].sort(),
    ...describePlan({ ...draft, changes, possibleChanges, calls, previews, created, concerned }),
    blockers: blockers.filter((blocker) => blocker !== null).slice(0, 1),
  };
}

/** Whether these changes do no more than the others. Which replica Compose picks depends on their images, and does not count. */
export function isCovered(changes: readonly PlannedChange[], others: readonly PlannedChange[]): boolean {
  return changes.every(({ service, kind, outcome }) => {
    const kinds = kind === 'start' || kind === 'restart' ? [kind, 'replace'] : [kind];
    return others.some((other) => other.service === service && other.outcome === outcome && kinds.includes(other.kind));
  });
}

const makesContainer = ({ kind }: PlannedChange): boolean => kind === 'create' || kind === 'replace';
const findServices = ({ services }: ProjectFacts, changes: readonly PlannedChange[]): readonly ServiceFacts[] =>
  services.filter(({ name }) => changes.some(({ service }) => service === name));

function findSteps(draft: Draft, service: ServiceFacts, previews: readonly Preview[]): ComposeSteps | null {
  const naming = previews.find(({ call }) => call.services.includes(service.name));
  const preview = naming ?? previews.find(({ call }) => !isIsolated(call) && listLoaded(draft, call).includes(service));
  const steps = preview?.blocker === null ? preview.steps : null;
  // The guard must hear of a forced replacement, however the dry run words it.
  const isForced = naming?.call.args.includes('--force-recreate') === true;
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
  const renewed = { ...draft, facts, selection: selectServices(facts, draft.request) };
  return services.flatMap((service) => listChanges(renewed, service, null));
}

function listContainerCalls(
  draft: Draft,
  previews: readonly Preview[],
  changes: readonly PlannedChange[],
): readonly ComposeCall[] {
  const stopped = previews.flatMap(({ steps }) => steps?.stopped ?? []);
  const needsRestart = ({ kind, container }: PlannedChange): boolean =>
    kind === 'restart' && !stopped.includes(container);
  const isByCreation = (change: PlannedChange): boolean =>
    makesContainer(change) || change.kind === 'remove' || stopped.includes(change.container);
  const filterServices = (test: (change: PlannedChange) => boolean) => findServices(draft.facts, changes.filter(test));
  return completeCalls(
    draft,
    previews.map(({ call }) => call),
    {
      needsCreation: changes.some(isByCreation) || previews.some(({ steps }) => steps?.createdResources.length),
      resumed: filterServices(({ kind }) => kind === 'resume'),
      started: filterServices(
        (change) => change.outcome !== 'stopped' && change.kind !== 'resume' && !needsRestart(change),
      ),
      restarted: filterServices(needsRestart),
    },
  );
}

/** Compose may notice these only when it has stopped the old container. */
function findMissingPart({ name, image, missingVariables }: ServiceFacts, request: ProjectRequest): Blocker | null {
  if (missingVariables.length > 0) {
    const message = `cannot create ${name} without a value for ${formatList(missingVariables)}; set it in this shell or in .env`;
    return { code: 'precondition.missing-variable', message };
  }
  if (!request.hasImages || image.exists || image.isBuilt) return null;
  const message = `cannot create ${name}: the image ${image.name} is missing and was not pulled; pull it, or allow that with --pull missing`;
  return { code: 'precondition.missing-image', message: sanitizeLine(message) };
}

/** Without Compose's own steps, goes by what the selection expects. */
function listChanges(draft: Draft, service: ServiceFacts, answer: ComposeSteps | null): readonly PlannedChange[] {
  const { facts, selection } = draft;
  if (service.isProvider) return [];
  const { created, replaced, removed, stopped } = answer ?? predictSteps(draft, service);
  const mustRun = selection.running.has(service);

  function findKind(container: ContainerFacts): PlannedChange['kind'] | null {
    if (removed.includes(container.name)) return 'remove';
    if (replaced.includes(container.name)) return 'replace';
    if (!isAlive(container)) return mustRun || selection.restarted.has(service) ? 'start' : null;
    if (stopped.includes(container.name) || selection.restarted.has(service)) return 'restart';
    return mustRun && container.state === 'paused' ? 'resume' : null;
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
