/** Makes a plan from a request, and from what Compose's dry runs answer. It reads nothing by itself. */
import { formatList } from '../../base/format.ts';
import { type ComposeSteps, parseComposeSteps } from '../../platform/compose/project/dry-run.ts';
import { isolate, listCalls } from './calls.ts';
import { describePlan } from './describe.ts';
import { isAlive, type Selection, selectServices } from './select.ts';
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

export type DryRunAnswer = { readonly hasSucceeded: boolean; readonly output: string };
export type DryRun = (call: ComposeCall) => Promise<DryRunAnswer>;

/** `steps` is null if Compose was not asked, or has no dry run. */
type Prediction = { readonly call: ComposeCall; readonly steps: ComposeSteps | null; readonly blocker: Blocker | null };

export async function planProjectChange(
  facts: ProjectFacts,
  request: ProjectRequest,
  dryRun: DryRun,
): Promise<ProjectPlan> {
  const selection = selectServices(facts, request);
  const drafts = listCalls(facts, selection);
  const created = drafts.filter(({ step }) => step === 'create').flatMap(({ services }) => services);
  const providers = facts.services.filter(({ isProvider }) => isProvider).map(({ name }) => name);

  async function predict(call: ComposeCall): Promise<Prediction> {
    const isCovered = call.step !== 'start' || call.services.every((name) => created.includes(name));
    // A provider's program would run even in a dry run (docker/compose, pkg/compose/plugins.go).
    const hasProvider = call.services.some((name) => providers.includes(name));
    if ((call.step !== 'create' && isCovered) || hasProvider) return { call, steps: null, blocker: null };

    // A dry run that starts containers waits for their health checks, and for jobs that never end.
    const args = call.args.map((arg) => (arg === '--detach' ? '--no-start' : arg));
    const prediction = judgeDryRun(call, await dryRun({ ...call, args }), facts, selection);
    return prediction.blocker === null || call.args.includes('--no-deps') ? prediction : predict(isolate(call));
  }

  const predictions = await Promise.all(drafts.map(predict));
  const calls = predictions.map(({ call }) => call);
  const changes = facts.services.flatMap((service) => {
    const steps = predictions.find(({ call }) => call.step === 'create' && call.services.includes(service.name))?.steps;
    return listChanges(facts, service, selection, steps ?? null);
  });
  const blockers = predictions.map(({ blocker }) => blocker).filter((blocker) => blocker !== null);
  return {
    project: facts.name,
    changes,
    calls,
    ...describePlan({ facts, request, selection, changes, calls }),
    blockers: blockers.slice(0, 1),
  };
}

function judgeDryRun(
  call: ComposeCall,
  { hasSucceeded, output }: DryRunAnswer,
  facts: ProjectFacts,
  selection: Selection,
): Prediction {
  const steps = parseComposeSteps(output);
  const refuse = (code: Blocker['code'], message: string): Prediction => ({ call, steps, blocker: { code, message } });
  if (steps.deletedResources.length > 0) {
    const problem = `the ${formatList(steps.deletedResources)} has changed, and Compose would stop its containers to replace it`;
    return refuse(
      'precondition.side-effect',
      `${problem}; undo that edit, or take the project down and start it again`,
    );
  }
  // Before 2.18, Compose has no dry run. A call that leaves all dependencies out is safe without one.
  if (/unknown flag: --dry-run/.test(output) && call.args.includes('--no-deps'))
    return { call, steps: null, blocker: null };
  if (!hasSucceeded)
    return refuse('rejected.command-failed', `Compose's dry run failed: ${output.trim().split('\n').at(-1)}`);

  const named = facts.services.filter(({ name }) => call.services.includes(name));
  const listStrangers = (containers: readonly string[], services: readonly ServiceFacts[]): readonly string[] =>
    containers.filter((container) => !services.some((service) => belongsTo(facts, service, container)));
  const shrinking = named.filter((service) => selection.scaleOf(service) < service.containers.length);
  const strangers = [
    ...listStrangers(steps.created, named),
    ...listStrangers(
      steps.replaced,
      named.filter((service) => selection.replaced.has(service)),
    ),
    ...listStrangers(steps.removed, shrinking),
    ...steps.stopped,
  ];
  if (strangers.length === 0) return { call, steps, blocker: null };
  return refuse(
    'precondition.side-effect',
    `Compose would also change ${formatList(strangers)}; apply all changes of the file, or run docker compose yourself`,
  );
}

/** With COMPOSE_COMPATIBILITY, the parts of a name are joined by underscores. */
function belongsTo(facts: ProjectFacts, service: ServiceFacts, container: string): boolean {
  if (container === service.containerName || service.containers.some(({ name }) => name === container)) return true;
  const stem = container.replace(/[-_]\d+$/, '');
  return stem === `${facts.name}-${service.name}` || stem === `${facts.name}_${service.name}`;
}

function listChanges(
  facts: ProjectFacts,
  service: ServiceFacts,
  selection: Selection,
  steps: ComposeSteps | null,
): readonly PlannedChange[] {
  const mustRun = selection.running.has(service) || selection.restarted.has(service);
  if (service.isProvider || !(mustRun || selection.replaced.has(service))) return [];

  const isOwn = (container: string): boolean => belongsTo(facts, service, container);
  const expected = guessScaling(facts, service, selection);
  const created = steps?.created.filter(isOwn) ?? expected.created;
  const removed = steps?.removed.filter(isOwn) ?? expected.removed;

  function findKind(container: ContainerFacts): PlannedChange['kind'] | null {
    if (removed.includes(container.name)) return 'remove';
    if (selection.replaced.has(service)) return 'replace';
    if (!isAlive(container)) return 'start';
    if (selection.restarted.has(service)) return 'restart';
    return container.state === 'paused' ? 'resume' : null;
  }

  const outcomeOfStart = service.isJob ? 'completes' : 'runs';
  const toChange = (container: string, kind: PlannedChange['kind']): PlannedChange => ({
    container,
    service: service.name,
    kind,
    outcome: mustRun && kind !== 'remove' ? outcomeOfStart : 'stopped',
    differences: kind === 'replace' ? service.differences : [],
  });

  const changes: PlannedChange[] = [];
  for (const container of service.containers) {
    const kind = findKind(container);
    if (kind !== null) changes.push(toChange(container.name, kind));
  }
  return [...changes, ...created.map((name) => toChange(name, 'create'))];
}

/** For a service that no dry run covers. Compose numbers new replicas after the highest, and removes the highest first. */
function guessScaling(
  facts: ProjectFacts,
  service: ServiceFacts,
  selection: Selection,
): Pick<ComposeSteps, 'created' | 'removed'> {
  const { name, containers, containerName } = service;
  const scale = selection.running.has(service) ? selection.scaleOf(service) : containers.length;
  const firstNumber = (containers.at(-1)?.number ?? 0) + 1;
  const numbers = Array.from({ length: scale - containers.length }, (_, index) => firstNumber + index);
  return {
    created: numbers.map((number) => containerName ?? `${facts.name}-${name}-${number}`),
    removed: containers.slice(scale).map((container) => container.name),
  };
}
