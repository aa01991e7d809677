/** Tells the problems that only a person can end from those that pass by themselves, such as a start or an election. */

import type { ContainerState } from '../../base/topology.ts';
import { conditionOf, type Finding, hasTrait, kindOf } from '../../model/finding.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { hasEvidence } from './explanations.ts';
import { groupByCause } from './groups.ts';
import { findContainer } from './place.ts';

/** A container that its restart policy will start again is `restarting`, and one that Compose has yet to start is `created`. */
const abandonedStates: readonly ContainerState[] = ['exited', 'paused', 'dead', 'missing'];

/**
 * Whether a finding is about a container that is stopped or disconnected, and that nothing will bring back by itself.
 */
function isLeftDown(finding: Finding, snapshot: Snapshot): boolean {
  // Docker never connects a container to a network again by itself.
  if (kindOf(finding) === 'disconnected') return true;
  if (kindOf(finding) !== 'stopped' && finding.code !== 'containers.not-running') return false;
  const member = finding.member ?? finding.members?.[0];
  const container = member === undefined ? undefined : findContainer({ ...finding, member }, snapshot);
  if (container === undefined) return false;

  // A fix with a `risk` means that the quoted error can be repaired only by replacing data, so no restart will help.
  if (container.state === 'restarting')
    return conditionOf(finding.code) === 'member-down' && hasEvidence(finding) && finding.risk !== undefined;
  return container.hasController !== true && abandonedStates.includes(container.state);
}

/** An orchestrator that is deploying the stack will create or replace every container that does not run. */
export type Supervision = 'none' | 'orchestrator';

/** Returns the root causes of those problems that waiting will not end. */
export function listLastingCauses(
  problems: readonly Finding[],
  snapshot: Snapshot,
  supervision: Supervision = 'none',
): readonly Finding[] {
  // A lasting code counts only once every member of its system has answered, because the answer of one that is still
  // starting may change what the cluster's state means.
  const unanswered = problems.filter(
    ({ code }) => conditionOf(code) === 'member-starting' || conditionOf(code) === 'member-not-polled',
  );
  const haveAllAnswered = ({ system }: Finding): boolean => !unanswered.some((other) => other.system === system);
  const isLasting = (finding: Finding): boolean =>
    (supervision === 'none' && isLeftDown(finding, snapshot)) ||
    ((finding.isLasting === true || hasTrait(finding, 'lasting')) && haveAllAnswered(finding));

  return groupByCause(problems)
    .filter(({ roots, consequences }) => [...roots, ...consequences].some(isLasting))
    .flatMap(({ roots }) => roots);
}

/** Whether an inspection is likely to find a lasting cause. Only the log tells why a container keeps restarting. */
export const mayHaveLastingCause = (problems: readonly Finding[], snapshot: Snapshot): boolean =>
  snapshot.containers.some(({ state }) => state === 'restarting') || listLastingCauses(problems, snapshot).length > 0;
