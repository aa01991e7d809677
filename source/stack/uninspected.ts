/** Judges the containers whose inspection failed. Pure. */

import { formatDuration } from '../base/format.ts';
import type { ProbedMember } from '../model/by-system.ts';
import type { Finding } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import type { InspectionFailure, Snapshot } from '../model/snapshot.ts';
import { describeFailedInspection } from '../platform/listing.ts';
import { systemNames } from '../systems/by-system.ts';
import { formatContainerLabel } from './container-rules.ts';

function labelOf({ container: name }: InspectionFailure, { containers }: Snapshot): string {
  return formatContainerLabel(
    containers.find((container) => container.name === name) ?? { name, id: '', service: null },
  );
}

const listNeverInspected = ({ uninspected = [] }: Snapshot): readonly InspectionFailure[] =>
  uninspected.filter(({ detailsAt }) => detailsAt === null);

/** A member without details has no route, and the failed inspection is the reason for that. */
export function withInspectionProblems(snapshot: Snapshot): Snapshot {
  const failures = listNeverInspected(snapshot);
  if (failures.length === 0) return snapshot;

  function reinterpret(member: ProbedMember<unknown>): ProbedMember<unknown> {
    const failure = failures.find(({ container }) => container === member.container);
    if (failure === undefined || member.reading.problem === null) return member;
    const message = describeFailedInspection('its container', failure.problem);
    const problem = { ...failure.problem, kind: 'unreachable', code: 'unreachable', message } as const;
    return { ...member, reading: { ...member.reading, problem } };
  }

  const present = systemNames.filter((name) => snapshot[name]);
  return { ...snapshot, ...Object.fromEntries(present.map((name) => [name, snapshot[name]?.map(reinterpret)])) };
}

/**
 * Adds a reason for each failed inspection. It replaces what was concluded about a running container without any
 * details, such as that it publishes no port.
 */
export function withInspectionReasons(reasons: readonly Finding[], snapshot: Snapshot): readonly Finding[] {
  const { uninspected, at, containers } = snapshot;
  if (uninspected === undefined) return reasons;

  const unknown = listNeverInspected(snapshot)
    .filter((failure) => containers.some(({ name, state }) => name === failure.container && state === 'running'))
    .flatMap((failure) => [failure.container, labelOf(failure, snapshot)]);
  const added = uninspected.map((failure) => {
    const label = labelOf(failure, snapshot);
    const age = failure.detailsAt === null ? '' : `; its details are ${formatDuration(at - failure.detailsAt)} old`;
    const text = `${describeFailedInspection(label, failure.problem)}${age}`;
    return createReason('engine.container-not-inspected', 'unknown', label, text);
  });
  return [...added, ...reasons.filter(({ member }) => member === undefined || !unknown.includes(member))];
}
