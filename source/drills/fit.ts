import type { Drill, Expectation, Facts, Measured, Seen } from '../systems/kit/drills/types.ts';
import { breakables } from './breakables.ts';
import { hostCuts } from './host-cut.ts';
import { behind, measuredSystems, membersOf } from './measured.ts';
import { withLongerTarget } from './report/expectations.ts';

/** Adapts a drill to the live stack: the systems it can measure, their guarantees, and what the kernel supports. Idempotent. */
export function fitted(drill: Drill, seen: Seen, facts: Facts): Drill {
  // Recompute host partitions, because the leaders on a host change between runs.
  let changed = hostCuts(seen).find(({ id }) => id === drill.id) ?? drill;
  for (const { adapt } of breakables.values()) changed = adapt?.(changed, seen, facts) ?? changed;
  const expects: Record<Measured, Expectation> = {};
  for (const system of measuredSystems()) {
    if (membersOf(seen.snapshot, system).length === 0) continue;
    const own = changed.expects[system];
    const others = expects[behind(system)];
    if (own !== undefined) expects[system] = withLongerTarget(own, drill.limits?.[system]);
    // A proxy inherits its backend's expectation, except for the leader change, which is checked on the backend.
    else if (others !== undefined)
      expects[system] = withLongerTarget({ ...others, change: 'either' }, drill.limits?.[system]);
  }
  return { ...changed, expects };
}
