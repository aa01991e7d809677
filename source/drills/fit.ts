import type { Drill, DrillExpectation, DrillFacts, MeasuredSystem, StackState } from '../systems/kit/drills/types.ts';
import { drillSupportBySystem } from './breakables.ts';
import { hostPartitionDrills } from './host-partition.ts';
import { backendSystemOf, measuredSystems, membersOf } from './measured.ts';
import { extendRecoveryTarget } from './report/expectations.ts';

/** Adapts a drill to the live stack: the systems it can measure, their guarantees, and what the kernel supports. Idempotent. */
export function adaptDrillToStack(drill: Drill, state: StackState, facts: DrillFacts): Drill {
  // Recompute host partitions, because the leaders on a host change between runs.
  let adapted = hostPartitionDrills(state).find(({ id }) => id === drill.id) ?? drill;
  for (const { adapt } of drillSupportBySystem.values()) adapted = adapt?.(adapted, state, facts) ?? adapted;
  const expects: Record<MeasuredSystem, DrillExpectation> = {};
  for (const system of measuredSystems()) {
    if (membersOf(state.snapshot, system).length === 0) continue;
    const ownExpectation = adapted.expects[system];
    const backendExpectation = expects[backendSystemOf(system)];
    if (ownExpectation !== undefined) expects[system] = extendRecoveryTarget(ownExpectation, drill.limits?.[system]);
    // A proxy inherits its backend's expectation, except for the leader change, which is checked on the backend.
    else if (backendExpectation !== undefined)
      expects[system] = extendRecoveryTarget({ ...backendExpectation, change: 'either' }, drill.limits?.[system]);
  }
  return { ...adapted, expects };
}
