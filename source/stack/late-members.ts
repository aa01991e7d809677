/** Tells a slow answer from a failure, so that a command on a busy machine waits instead of reporting a problem. */
import type { Reading } from '../base/reading.ts';
import type { SystemName } from '../base/topology.ts';
import { classifyAvailability, isKnownDown } from '../model/presence.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { listProbeKeys, systemNames } from '../systems/by-system.ts';

/**
 * Whether more polls may still change the verdict on these systems: an answer is overdue, as on a busy machine, and no
 * member is known to be down.
 */
export function isWaitingForAnswers(snapshot: Snapshot, systems: readonly string[] = systemNames): boolean {
  const probes = systemNames.filter((name) => systems.includes(name)).flatMap((name) => listProbes(snapshot, name));
  if (probes.some(isKnownDown)) return false;

  const { state, problem } = snapshot.engine;
  if (state !== 'connected') return problem?.kind === 'timeout';
  return probes.some(({ reading }) => isOverdue(reading));
}

/** Any error other than a timeout is an answer. */
const isOverdue = ({ status, problem }: Reading<unknown>): boolean =>
  status !== 'ok' && (problem === null || problem.kind === 'timeout');

function listProbes(snapshot: Snapshot, system: SystemName) {
  return (snapshot[system] ?? []).flatMap((member) => {
    const container = snapshot.containers.find(({ name }) => name === member.container) ?? null;
    return listProbeKeys(system).map(({ key }) => {
      const reading = member[key as 'reading'];
      return { reading, presence: classifyAvailability(reading, container) };
    });
  });
}

/** How long to wait for a slow response before concluding that a member or an application is unhealthy. */
export const slowResponseMs = 2_000;

/** How long to keep waiting for a member or an application whose only problem is that its answers are late. */
export const maxLateAnswerMs = 20_000;
