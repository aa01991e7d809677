/** The keys for single containers. */
import type { ContainerState } from '../../base/topology.ts';
import type { ContainersRequest } from '../../changes/request.ts';
import type { StackState } from '../../model/view.ts';
import { containerRowOfTarget } from '../../systems/contract/actions/targets.ts';
import type { Action, ActionTarget } from '../../systems/contract/actions/types.ts';
import { toWork } from './work.ts';

const base = { scope: 'container', system: null, acceptsMultiple: true, prompt: null } as const;

/** Builds an availability check that returns null if the container is in one of `states`, or else the reason. */
function createContainerStateCheck(states: readonly ContainerState[]) {
  return (target: ActionTarget, stackState: StackState): string | null => {
    const state = containerRowOfTarget(target, stackState)?.state ?? 'missing';
    if (states.includes(state)) return null;
    if (state === 'missing') return 'the container is missing; start its service';
    return `the container is ${state === 'exited' ? 'stopped' : state}`;
  };
}

const disrupt = (verb: ContainersRequest['verb']) =>
  toWork(({ targets }) => ({ request: { kind: 'containers', verb, targets, followsDependents: verb === 'restart' } }));
const resume = toWork(({ targets }) => ({ request: { kind: 'resume', targets, awaits: 'targets' } }));

export const containerActions: readonly Action[] = [
  {
    ...base,
    id: 'container.start',
    label: 'Start',
    description: 'Starts the container and waits until it is healthy.',
    danger: 'safe',
    unavailable: createContainerStateCheck(['exited', 'created', 'dead']),
    ...resume,
  },
  {
    ...base,
    id: 'container.restart',
    label: 'Restart',
    description: 'Restarts the container and waits until it is healthy. Several containers restart one at a time.',
    danger: 'disrupts',
    unavailable: createContainerStateCheck(['running', 'restarting']),
    ...disrupt('restart'),
  },
  {
    ...base,
    id: 'container.stop',
    label: 'Stop',
    description: 'Stops the container gracefully. For a leader, you can switch over first.',
    danger: 'disrupts',
    unavailable: createContainerStateCheck(['running', 'restarting']),
    ...disrupt('stop'),
  },
  {
    ...base,
    id: 'container.pause',
    label: 'Pause',
    description: "Freezes the container's processes. Its connections stay open, but it does not answer.",
    danger: 'disrupts',
    unavailable: createContainerStateCheck(['running']),
    ...disrupt('pause'),
  },
  {
    ...base,
    id: 'container.unpause',
    label: 'Unpause',
    description: "Resumes the container's frozen processes.",
    danger: 'safe',
    unavailable: createContainerStateCheck(['paused']),
    ...resume,
  },
];

export const removeAction: Action = {
  ...base,
  id: 'container.remove',
  label: 'Remove',
  description: 'Stops and removes the container. Named volumes are kept.',
  danger: 'disrupts',
  unavailable: createContainerStateCheck(['running', 'restarting', 'exited', 'created', 'dead']),
  ...disrupt('remove'),
};
