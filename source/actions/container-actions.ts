import { fallbackOnStackError } from '../base/errors.ts';
import { formatList } from '../base/format.ts';
import type { ContainerState } from '../base/topology.ts';
import type { StackState } from '../model/view.ts';
import { requireCapability } from '../platform/platform.ts';
import { createActionPreview } from '../systems/contract/actions/preview.ts';
import { createTargetGoal, healthyTimeoutMs, waitUntilReady } from '../systems/contract/actions/ready.ts';
import { containerRowOfTarget, formatTargetNames } from '../systems/contract/actions/targets.ts';
import type {
  Action,
  ActionContext,
  ActionPreview,
  ActionRunContext,
  ActionTarget,
} from '../systems/contract/actions/types.ts';
import {
  type ContainerOperation,
  describeContainerChanges,
  previewContainerOperation,
  runContainerOperation,
} from './container-operation.ts';
import { waitUntilServing } from './service-wait.ts';
import type { ResumingVerb } from './start-in-order.ts';

const loadOrder = () => import('./start-in-order.ts');

const base = { scope: 'container', system: null, acceptsMultiple: true, prompt: null } as const;

/** Builds an availability check that returns null if the container is in one of `states`, or else the reason. */
export function createContainerStateCheck(states: readonly ContainerState[]) {
  return (target: ActionTarget, stackState: StackState): string | null => {
    const state = containerRowOfTarget(target, stackState)?.state ?? 'missing';
    if (states.includes(state)) return null;
    if (state === 'missing') return 'the container is missing; start its service';
    return `the container is ${state === 'exited' ? 'stopped' : state}`;
  };
}

/** Returns the target's container name, which the engine API accepts in place of an id. */
export const targetContainerName = ({ container, name }: ActionTarget): string => container ?? name;
/** Puts each target's container in a group of its own, for `describeContainerChanges`. */
export const toSingleContainerGroups = (targets: readonly ActionTarget[]): string[][] =>
  targets.map((target) => [targetContainerName(target)]);
const apiCall = (verb: string) => (target: ActionTarget) => [`POST /containers/${targetContainerName(target)}/${verb}`];

const stop: ContainerOperation = {
  verb: 'stop',
  isTemporary: false,
  isGraceful: true,
  commands: apiCall('stop'),
  apply: (target, { dependencies }) =>
    requireCapability(dependencies.platform, 'control').stop(targetContainerName(target)),
  pastParticiple: 'stopped',
};
export const restartOperation: ContainerOperation = {
  verb: 'restart',
  isTemporary: true,
  isGraceful: true,
  commands(target, { dependencies }) {
    const request = dependencies.platform.describeRestart?.(targetContainerName(target));
    return request === undefined ? apiCall('restart')(target) : [request];
  },
  apply: (target, { dependencies }) =>
    requireCapability(dependencies.platform, 'control').restart(targetContainerName(target)),
  pastParticiple: 'restarted',
  progressText: 'is restarting',
};
const pause: ContainerOperation = {
  verb: 'pause',
  isTemporary: false,
  isGraceful: false,
  commands: apiCall('pause'),
  apply: (target, { dependencies }) =>
    requireCapability(dependencies.platform, 'control').pause(targetContainerName(target)),
  pastParticiple: 'paused',
};

const disruptiveAction = (operation: ContainerOperation): Pick<Action, 'changes' | 'preview' | 'run'> => ({
  changes: async ({ targets }, choice) => describeContainerChanges(operation, toSingleContainerGroups(targets), choice),
  preview: (context) => previewContainerOperation(operation, context),
  run: (running) => runContainerOperation(operation, running),
});

/** `docker compose restart` would also restart the services that ask for it. A restart of one container does not. */
async function previewRestart(context: ActionContext): Promise<ActionPreview> {
  const { targets, stackState, dependencies } = context;
  const preview = await previewContainerOperation(restartOperation, context);
  const compose = await dependencies.compose().catch(fallbackOnStackError(null));
  const restarted = targets.map((target) => containerRowOfTarget(target, stackState)?.service);
  const running = stackState.report.containers.filter(({ state }) => state === 'running').map(({ service }) => service);
  const dependents = (compose?.project.file.services ?? [])
    .filter(({ dependsOn }) => dependsOn.some(({ service, restarts }) => restarts && restarted.includes(service)))
    .map(({ name }) => name)
    .filter((name) => running.includes(name) && !restarted.includes(name));
  if (dependents.length === 0) return preview;

  const note = `Does not restart ${formatList(dependents)}, although depends_on asks for that. To restart several rows, mark them with Space.`;
  return { ...preview, effects: [...preview.effects, note] };
}

/** Builds the work of start or unpause, which cause no downtime. `run` waits until each target is healthy. */
function resumingAction(verb: ResumingVerb, pastParticiple: string): Pick<Action, 'changes' | 'preview' | 'run'> {
  const limit = `up to ${healthyTimeoutMs / 1_000} s`;
  return {
    changes: async ({ dependencies, targets }) =>
      (await loadOrder()).describeResumeToGuard(dependencies, verb, targets.map(targetContainerName)),
    async preview({ dependencies, targets }: ActionContext) {
      const order = await (await loadOrder()).orderContainers(dependencies, targets.map(targetContainerName));
      return createActionPreview({
        effects: [
          ...order.losses,
          ...order.effects,
          `Waits ${limit}${targets.length > 1 ? ' each' : ''} for ${formatTargetNames(targets)} to become healthy.`,
        ],
        commands: targets.flatMap(apiCall(verb)),
        choices: [{ id: 'go', label: verb }],
      });
    },
    async run(running: ActionRunContext) {
      const { targets, log } = running;
      const since = Date.now();
      await (await loadOrder()).startInOrder(running, verb, targets.map(targetContainerName));

      for (const target of targets) {
        await waitUntilReady(running, createTargetGoal(target), { since, before: running.stackState });
        await waitUntilServing(running, target);
        log(`${target.name} is healthy`);
      }
      return `${formatTargetNames(targets)} ${pastParticiple} and healthy`;
    },
  };
}

export const containerActions: readonly Action[] = [
  {
    ...base,
    id: 'container.start',
    label: 'Start',
    description: 'Starts the container and waits until it is healthy.',
    danger: 'safe',
    unavailable: createContainerStateCheck(['exited', 'created', 'dead']),
    ...resumingAction('start', 'started'),
  },
  {
    ...base,
    id: 'container.restart',
    label: 'Restart',
    description: 'Restarts the container and waits until it is healthy. Several containers restart one at a time.',
    danger: 'disrupts',
    unavailable: createContainerStateCheck(['running', 'restarting']),
    ...disruptiveAction(restartOperation),
    preview: previewRestart,
  },
  {
    ...base,
    id: 'container.stop',
    label: 'Stop',
    description: 'Stops the container gracefully. For a leader, you can switch over first.',
    danger: 'disrupts',
    unavailable: createContainerStateCheck(['running', 'restarting']),
    ...disruptiveAction(stop),
  },
  {
    ...base,
    id: 'container.pause',
    label: 'Pause',
    description: "Freezes the container's processes. Its connections stay open, but it does not answer.",
    danger: 'disrupts',
    unavailable: createContainerStateCheck(['running']),
    ...disruptiveAction(pause),
  },
  {
    ...base,
    id: 'container.unpause',
    label: 'Unpause',
    description: "Resumes the container's frozen processes.",
    danger: 'safe',
    unavailable: createContainerStateCheck(['paused']),
    ...resumingAction('unpause', 'unpaused'),
  },
];
