/** Compares what has happened with the plan. Pure. */

import type { ContainerDetails } from '../../platform/container.ts';
import { makesContainer } from './changes.ts';
import { isAlive } from './select.ts';
import type { PlannedChange } from './types.ts';

type Containers = readonly ContainerDetails[];

/** Finds the container that a change has left. A replacement has another name if `container_name` was edited. */
export function findOutcome(
  { container: name, service, kind }: PlannedChange,
  after: Containers,
): ContainerDetails | undefined {
  const replicas = after.filter(({ container }) => container.service === service);
  const renamed = kind === 'replace' && replicas.length === 1 ? replicas[0] : undefined;
  return replicas.find(({ container }) => container.name === name) ?? renamed;
}

/** Returns a clause for each container that did not change as planned, or changed without a plan. */
export function findDeviations(
  changes: readonly PlannedChange[],
  before: Containers,
  after: Containers,
): readonly string[] {
  const previousByName = new Map(before.map((details) => [details.container.name, details]));
  const currentByName = new Map(after.map((details) => [details.container.name, details]));
  const unplanned = new Set([...previousByName.keys(), ...currentByName.keys()]);
  const deviations: string[] = [];

  for (const change of changes) {
    const current = findOutcome(change, after);
    unplanned.delete(change.container);
    unplanned.delete(current?.container.name ?? '');
    const problem = checkPlanned(change, previousByName.get(change.container), current);
    if (problem !== null) deviations.push(`${change.container} ${problem}`);
  }
  for (const name of unplanned) {
    const problem = checkUntouched(previousByName.get(name), currentByName.get(name));
    if (problem !== null) deviations.push(`${name} ${problem}`);
  }
  return deviations;
}

function checkPlanned(
  { kind, outcome }: PlannedChange,
  previous?: ContainerDetails,
  current?: ContainerDetails,
): string | null {
  if (kind === 'remove')
    return current === undefined || current.container.id !== previous?.container.id ? null : 'was not removed';
  if (current === undefined) return 'does not exist';

  const isNew = current.container.id !== previous?.container.id;
  if (isNew !== makesContainer({ kind })) return isNew ? 'was replaced' : 'was not replaced';
  if (kind === 'reconnect') return null; // that step checks its own result
  if (kind === 'resume') return current.container.state === 'paused' ? 'is still paused' : null;

  const hasStarted = isNew ? current.container.state !== 'created' : current.lastStartAt !== previous?.lastStartAt;
  if (hasStarted === (outcome !== 'stopped')) return null;
  return hasStarted ? 'was started' : 'was not started';
}

function checkUntouched(previous?: ContainerDetails, current?: ContainerDetails): string | null {
  if (previous === undefined) return 'was created';
  if (current === undefined) return 'was removed';
  if (current.container.id !== previous.container.id) return 'was replaced';

  const { state, exitCode, restarts } = current.container;
  // A restart policy, and a job that ends well, are the container's own affair.
  if (restarts > previous.container.restarts || previous.container.state === 'restarting') return null;
  if (current.lastStartAt !== previous.lastStartAt) return 'was started';
  return isAlive(previous.container) && state === 'exited' && exitCode !== 0
    ? `has exited with status ${exitCode}`
    : null;
}
