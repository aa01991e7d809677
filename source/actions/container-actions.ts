import type { ContainerState } from '../base/topology.ts';
import { healthyTimeoutMs, waitUntilHealthy } from '../systems/kit/actions/health.ts';
import { containerRow, namesOf } from '../systems/kit/actions/targets.ts';
import { previewOf } from '../systems/kit/preview.ts';
import type { Action, ActionContext, ActionRunContext, StackState, Target } from '../systems/kit/types.ts';
import { type ContainerOperation, previewContainerOperation, runContainerOperation } from './container-operation.ts';

const base = { scope: 'container', system: null, many: true, ask: null } as const;

/** Builds an availability check that returns null if the container is in one of `states`, or else the reason. */
export function requireContainerState(states: readonly ContainerState[]) {
  return (target: Target, seen: StackState): string | null => {
    const state = containerRow(target, seen)?.state ?? 'missing';
    if (states.includes(state)) return null;
    if (state === 'missing') return 'the container is missing; recreate it';
    return `the container is ${state === 'exited' ? 'stopped' : state}`;
  };
}

/** Returns the target's container name, which the engine API accepts in place of an id. */
export const targetContainerName = ({ container, name }: Target): string => container ?? name;
const apiCall = (verb: string) => (target: Target) => [`POST /containers/${targetContainerName(target)}/${verb}`];

const stop: ContainerOperation = {
  verb: 'stop',
  passing: false,
  orderly: true,
  literal: apiCall('stop'),
  does: (target, { means }) => means.engine.control.stop(targetContainerName(target)),
  done: 'stopped',
};
export const restartOperation: ContainerOperation = {
  verb: 'restart',
  passing: true,
  orderly: true,
  literal: apiCall('restart'),
  does: (target, { means }) => means.engine.control.restart(targetContainerName(target)),
  done: 'restarted',
  begins: 'is restarting',
};
const pause: ContainerOperation = {
  verb: 'pause',
  passing: false,
  orderly: false,
  literal: apiCall('pause'),
  does: (target, { means }) => means.engine.control.pause(targetContainerName(target)),
  done: 'paused',
};

const disruptiveAction = (operation: ContainerOperation): Pick<Action, 'preview' | 'run'> => ({
  preview: (given) => previewContainerOperation(operation, given),
  run: (running) => runContainerOperation(operation, running),
});

/** Builds `preview` and `run` for start or unpause. These cause no downtime; each target is awaited until healthy. */
function resumingAction(verb: 'start' | 'unpause', done: string): Pick<Action, 'preview' | 'run'> {
  const limit = `up to ${healthyTimeoutMs / 1_000} s`;
  return {
    preview: async ({ targets }: ActionContext) =>
      previewOf({
        effects: [`Waits ${limit}${targets.length > 1 ? ' each' : ''} for ${namesOf(targets)} to become healthy.`],
        literal: targets.flatMap(apiCall(verb)),
        choices: [{ id: 'go', label: verb }],
      }),
    async run(running: ActionRunContext) {
      const { targets, means, say, signal } = running;
      const since = Date.now();
      // Start all targets before waiting: an etcd or Patroni member that starts alone waits for its peers.
      for (const target of targets) {
        signal.throwIfAborted();
        await means.engine.control[verb](targetContainerName(target));
        say(`${target.name} ${done}`);
      }
      for (const target of targets) {
        await waitUntilHealthy(running, target, since);
        say(`${target.name} is healthy`);
      }
      return `${namesOf(targets)} ${done} and healthy`;
    },
  };
}

export const containerActions: readonly Action[] = [
  {
    ...base,
    id: 'container.start',
    label: 'Start',
    does: 'Starts the container and waits until it is healthy.',
    danger: 'safe',
    unavailable: requireContainerState(['exited', 'created', 'dead']),
    ...resumingAction('start', 'started'),
  },
  {
    ...base,
    id: 'container.restart',
    label: 'Restart',
    does: 'Restarts the container and waits until it is healthy. Several containers restart one at a time.',
    danger: 'disrupts',
    unavailable: requireContainerState(['running', 'restarting']),
    ...disruptiveAction(restartOperation),
  },
  {
    ...base,
    id: 'container.stop',
    label: 'Stop',
    does: 'Stops the container gracefully. A leader can switch over first.',
    danger: 'disrupts',
    unavailable: requireContainerState(['running', 'restarting']),
    ...disruptiveAction(stop),
  },
  {
    ...base,
    id: 'container.pause',
    label: 'Pause',
    does: "Freezes the container's processes. Its connections stay open, but it does not answer.",
    danger: 'disrupts',
    unavailable: requireContainerState(['running']),
    ...disruptiveAction(pause),
  },
  {
    ...base,
    id: 'container.unpause',
    label: 'Unpause',
    does: "Resumes the container's frozen processes.",
    danger: 'safe',
    unavailable: requireContainerState(['paused']),
    ...resumingAction('unpause', 'unpaused'),
  },
];
