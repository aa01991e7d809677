/** Writes the steps of a start that Compose cannot do in one go: in stages, or with reconnections. Pure. */
import {
  createCall,
  createUpCall,
  type Draft,
  isolate,
  listLoaded,
  listRestartCalls,
  listStartCalls,
  splitByInput,
  type Work,
} from '../calls.ts';
import type { ComposeCall, PlannedChange, PlanStep, Reconnection, ServiceFacts } from '../types.ts';

type Services = readonly ServiceFacts[];

/** The services to unpause, start and restart, with each container's planned change and the networks to rejoin. */
export type Recovery = Work & {
  readonly changes: readonly PlannedChange[];
  readonly reconnections: readonly Reconnection[];
};

/**
 * Returns the steps for the stages of `facts.order`, the start order that keeps the newest data. Stage 0 also creates
 * all containers and networks. Each stage unpauses, reconnects and starts its services, and then runs its `task`, which
 * must end before the next stage. An extra stage at the end starts the services that depend on a member after stage 0.
 */
export function listStagedSteps(
  draft: Draft,
  creations: readonly ComposeCall[],
  recovery: Recovery,
): readonly PlanStep[] {
  const { facts, selection } = draft;
  const { changes, reconnections, resumed, started, restarted, needsCreation } = recovery;
  const stages = facts.order?.stages ?? [];
  const serviceOf = (container: string) => changes.find((change) => change.container === container)?.service;
  const findOrderedStage = ({ name }: ServiceFacts): number =>
    stages.findIndex(({ containers }) => containers.some((container) => serviceOf(container) === name));

  /** A service without a place in the order starts at once, unless it depends on one that comes later. */
  function findStage(service: ServiceFacts): number {
    const ordered = findOrderedStage(service);
    if (ordered >= 0) return ordered;
    const mustWait = selection.dependenciesOf([service]).some((dependency) => findOrderedStage(dependency) > 0);
    return mustWait && started.includes(service) ? stages.length : 0;
  }

  function listSteps(stage: number): readonly PlanStep[] {
    const inStage = facts.services.filter((service) => findStage(service) === stage);
    const select = (services: Services): Services => services.filter((service) => inStage.includes(service));
    const due = reconnections.filter(({ container }) => inStage.some(({ name }) => name === serviceOf(container)));
    const deferred = facts.services.filter((service) => findStage(service) > stage);
    const task = stages[stage]?.task;

    const steps: PlanStep[] = splitByInput(select(resumed)).map((group) =>
      createCall(draft, 'resume', ['unpause'], group),
    );
    if (stage === 0 && needsCreation) steps.push(...creations.flatMap((call) => sparePaused(draft, call, deferred)));
    if (stage === 0)
      steps.push(...listNetworkCreations(draft, reconnections).flatMap((call) => sparePaused(draft, call, deferred)));
    if (due.length > 0) steps.push({ step: 'reconnect', reconnections: due });
    steps.push(...listStartCalls(draft, select(started)).map((call) => withoutAwaiting(call, deferred)));
    if (task !== undefined) steps.push({ step: 'settle', task });
    return steps;
  }

  const all = Array.from({ length: stages.length + 1 }, (_, stage) => listSteps(stage));
  return [...all.flat(), ...listRestartCalls(draft, restarted)];
}

/**
 * Narrows a call so that it leaves out the `deferred` services that are paused. Any `up` fails if it loads a paused
 * container, even with `--no-start` (docker/compose, pkg/compose/convergence.go).
 */
function sparePaused(draft: Draft, call: ComposeCall, deferred: Services): readonly ComposeCall[] {
  const paused = deferred.filter(({ containers }) => containers.some(({ state }) => state === 'paused'));
  const loaded = call.args.includes('--no-deps')
    ? draft.facts.services.filter(({ name }) => call.services.includes(name))
    : listLoaded(draft, call);
  if (!loaded.some((service) => paused.includes(service))) return [call];

  // With `--no-deps`, which `isolate` adds, the call must itself name the dependencies that it may create (`open`).
  const isNamed = (service: ServiceFacts): boolean =>
    call.services.includes(service.name) || draft.selection.open.has(service);
  const services = loaded.filter((service) => isNamed(service) && !paused.includes(service)).map(({ name }) => name);
  const args = call.args.filter((arg) => arg !== '--no-deps');
  return services.length === 0 ? [] : [isolate({ ...call, args, services })];
}

/** An `up` that changes no container still creates the networks of its services. */
function listNetworkCreations(draft: Draft, reconnections: readonly Reconnection[]): readonly ComposeCall[] {
  const withMissingNetwork = reconnections.filter(({ isMissing }) => isMissing).map(({ container }) => container);
  const services = draft.facts.services.filter(({ containers }) =>
    containers.some(({ name }) => withMissingNetwork.includes(name)),
  );
  return splitByInput(services).map((group) => isolate(createUpCall(draft, ['--no-recreate'], group)));
}

/** Keeps a call from waiting for the `depends_on` conditions of services that have not been started yet. */
const withoutAwaiting = (call: ComposeCall, deferred: Services): ComposeCall => ({
  ...call,
  awaits: call.awaits.filter(({ service }) => !deferred.some(({ name }) => name === service)),
});
