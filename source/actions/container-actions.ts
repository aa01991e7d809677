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
    return state === 'missing' ? 'its container is gone: recreate it' : `it is ${state}`;
  };
}

/** Returns the target's container name, which the engine API accepts in place of an id. */
export const targetContainerName = ({ container, name }: Target): string => container ?? name;
const apiCall = (what: string) => (target: Target) => [`POST /containers/${targetContainerName(target)}/${what}`];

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
  begins: 'restarts',
};
const pause: ContainerOperation = {
  verb: 'pause',
  passing: false,
  orderly: false,
  literal: apiCall('pause'),
  does: (target, { means }) => means.engine.control.pause(targetContainerName(target)),
  done: 'paused',
};

/** Builds `preview` and `run` for an action that stops, pauses or restarts containers. */
const disruptiveAction = (taking: ContainerOperation): Pick<Action, 'preview' | 'run'> => ({
  preview: (given) => previewContainerOperation(taking, given),
  run: (running) => runContainerOperation(taking, running),
});

/** Builds `preview` and `run` for start or unpause. These cause no downtime; each target is awaited until healthy. */
function resumingAction(what: 'start' | 'unpause', done: string): Pick<Action, 'preview' | 'run'> {
  return {
    preview: async ({ targets }: ActionContext) =>
      previewOf({
        effects: [
          `${namesOf(targets)}: awaited until healthy, ${healthyTimeoutMs / 1_000} s at most${targets.length > 1 ? ' each' : ''}.`,
        ],
        literal: targets.flatMap(apiCall(what)),
        choices: [{ id: 'go', label: what }],
      }),
    async run(running: ActionRunContext) {
      const { targets, means, say, signal } = running;
      const since = Date.now();
      // Start all targets before waiting: an etcd or Patroni member that starts alone waits for its peers.
      for (const target of targets) {
        signal.throwIfAborted();
        await means.engine.control[what](targetContainerName(target));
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
    does: 'Stops and starts the container and waits until it is healthy; several one after the other.',
    danger: 'disrupts',
    unavailable: requireContainerState(['running', 'restarting']),
    ...disruptiveAction(restartOperation),
  },
  {
    ...base,
    id: 'container.stop',
    label: 'Stop',
    does: 'Stops the container in good order; who leads can switch over first.',
    danger: 'disrupts',
    unavailable: requireContainerState(['running', 'restarting']),
    ...disruptiveAction(stop),
  },
  {
    ...base,
    id: 'container.pause',
    label: 'Pause',
    does: 'Freezes the processes of the container: it keeps its connections and answers nobody.',
    danger: 'disrupts',
    unavailable: requireContainerState(['running']),
    ...disruptiveAction(pause),
  },
  {
    ...base,
    id: 'container.unpause',
    label: 'Unpause',
    does: 'Lets the processes of the container go on.',
    danger: 'safe',
    unavailable: requireContainerState(['paused']),
    ...resumingAction('unpause', 'goes on'),
  },
];
