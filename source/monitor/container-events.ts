import type { ContainerDetails, EngineEvent } from '../engine/types.ts';

/** Converts a SIGKILL event to the `die` event that must follow 50 to 150 ms later. Returns null for any other event. */
export function sigkillToDieEvent(event: EngineEvent): EngineEvent | null {
  if (event.action !== 'kill' || event.attributes.signal !== '9') return null;
  return { ...event, action: 'die', attributes: { ...event.attributes, exitCode: '137' } };
}

/**
 * Applies an event to a container's details without inspecting it; null if the event carries too little information.
 * Docker blocks inspect calls for a container that has just died until its network is torn down, 120 ms later (it holds
 * the container's lock: moby daemon/monitor.go), so until then the event is the only source.
 */
export function applyContainerEvent(details: ContainerDetails, event: EngineEvent): ContainerDetails | null {
  const { action, attributes } = event;
  const { container } = details;
  if (action === 'pause') return { ...details, container: { ...container, state: 'paused' } };
  if (action === 'unpause') return { ...details, container: { ...container, state: 'running' } };
  if (action !== 'die') return null;
  const code = Number.parseInt(attributes.exitCode ?? '', 10);
  const exitCode = Number.isNaN(code) ? null : code;
  return { ...details, pid: null, container: { ...container, state: 'exited', startedAt: null, exitCode } };
}
