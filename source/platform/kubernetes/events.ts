/** Derives container events from the changes of pods, and from Kubernetes' own events. */
import { sanitizeLine } from '../../base/format.ts';
import type { ContainerEvent } from '../container.ts';
import type { Event } from './objects.ts';
import { healthOf, type Instance, lastExitOf, startTimeOf, stateOf } from './pods.ts';

type Change = Pick<ContainerEvent, 'type' | 'exitCode' | 'signal'>;

const sigterm = 15;

const eventAbout = ({ id, name }: Instance, project: string, at: number) => ({
  containerId: id,
  name,
  service: name,
  project,
  at,
});

function exitChanges(instance: Instance): readonly Change[] {
  const exit = lastExitOf(instance);
  if (exit === undefined) return [];

  const exited: Change = { type: 'exited', exitCode: exit.exitCode };
  return exit.reason === 'OOMKilled' ? [{ type: 'out-of-memory' }, exited] : [exited];
}

/** Summarises the fields whose change is an event. It omits annotations, which Patroni rewrites with every new WAL position. */
const fingerprintOf = ({ pod: { metadata, spec, status }, cluster }: Instance): string =>
  JSON.stringify([metadata.labels, metadata.deletionTimestamp, spec.nodeName, status, cluster?.spec]);

/** Compares two states of an instance, which is one container of one pod. */
function changesBetween(previous: Instance | undefined, current: Instance): readonly Change[] {
  const isRunning = stateOf(current) === 'running';
  if (previous === undefined) return [{ type: isRunning ? 'started' : 'created' }];
  const hasSameObjects = previous.pod === current.pod && previous.cluster === current.cluster;
  if (hasSameObjects || fingerprintOf(previous) === fingerprintOf(current)) return [];

  const wasRunning = stateOf(previous) === 'running';
  // The kubelet may report an exit and the next start at once.
  const hasRestarted = previous.status?.containerID !== current.status?.containerID;
  const health = healthOf(current);
  const changes: Change[] = [];
  const hasDeletionBegun = !previous.pod.metadata.deletionTimestamp && Boolean(current.pod.metadata.deletionTimestamp);
  if (wasRunning && hasDeletionBegun) changes.push({ type: 'signalled', signal: sigterm });

  // In a crash loop, a run may be too short to be reported as running.
  const hasExited = wasRunning
    ? hasRestarted || !isRunning
    : lastExitOf(previous)?.finishedAt !== lastExitOf(current)?.finishedAt;
  if (hasExited) changes.push(...exitChanges(current));
  if (isRunning && (hasRestarted || !wasRunning)) changes.push({ type: 'started' });
  if (health !== healthOf(previous) && (health === 'healthy' || health === 'unhealthy')) changes.push({ type: health });
  return changes.length === 0 ? [{ type: 'updated' }] : changes;
}

/**
 * Lists the events that lead from one list of instances to the next. They get the time of their arrival, because the API's
 * own times are in whole seconds, and come from other clocks.
 */
export function eventsBetween(
  before: readonly Instance[],
  after: readonly Instance[],
  project: string,
): readonly ContainerEvent[] {
  const unmatched = new Map(before.map((instance) => [instance.id, instance]));
  const at = Date.now();
  const changed = after.flatMap((instance) => {
    const changes = changesBetween(unmatched.get(instance.id), instance);
    unmatched.delete(instance.id);
    return changes.map((change) => ({ ...eventAbout(instance, project, at), ...change }));
  });
  const removed = [...unmatched.values()].map(
    (instance): ContainerEvent => ({ ...eventAbout(instance, project, at), type: 'removed' }),
  );
  return [...removed, ...changed];
}

/** What a container's status still tells about the past: its last exit and its start. */
export function derivePastEvents(instance: Instance, project: string): readonly ContainerEvent[] {
  const exitedAt = Date.parse(lastExitOf(instance)?.finishedAt ?? '');
  const startedAt = startTimeOf(instance);
  const exits = exitChanges(instance).map((change) => ({ ...eventAbout(instance, project, exitedAt), ...change }));
  return startedAt === null ? exits : [...exits, { ...eventAbout(instance, project, startedAt), type: 'started' }];
}

/** Whether to show a Kubernetes event. Most events of the type Normal only repeat what the containers' states show. */
export const isNoteworthy = ({ type, reason = '' }: Event): boolean =>
  type === 'Warning' || ['Scheduled', 'Killing', 'Preempted', 'TaintManagerEviction'].includes(reason);

/** Converts a Kubernetes event about a pod or its StatefulSet; null if that is not part of the stack. */
export function toNotice(event: Event, instances: readonly Instance[], project: string): ContainerEvent | null {
  const { kind, name, fieldPath = '' } = event.involvedObject;
  const involved = instances.filter(({ pod: { metadata } }) =>
    kind === 'Pod' ? metadata.name === name : metadata.ownerReferences?.some((owner) => owner.name === name),
  );
  // An event about one container has a field path such as `spec.containers{postgres}`.
  // Otherwise prefer the placeholder for a pod that should exist but is missing, and then any container.
  const instance =
    involved.find(({ spec }) => fieldPath.endsWith(`{${spec.name}}`)) ??
    involved.find((candidate) => stateOf(candidate) === 'missing') ??
    involved[0];
  if (instance === undefined) return null;

  const at = Date.parse(event.lastTimestamp ?? event.eventTime ?? event.metadata.creationTimestamp ?? '');
  const text = sanitizeLine(`${event.reason}: ${event.message ?? ''}`.slice(0, 300));
  return { ...eventAbout(instance, project, at), type: event.type === 'Warning' ? 'warning' : 'notice', text };
}
