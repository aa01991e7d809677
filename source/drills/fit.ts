import type { Drill, Expectation, Facts, Measured, Seen } from '../systems/kit/drills/types.ts';
import { breakables } from './breakables.ts';
import { hostCuts } from './host-cut.ts';
import { behind, measuredSystems, membersOf } from './measured.ts';
import { withLongerTarget } from './report/expectations.ts';

/**
 * What the live stack changes of a drill: who there is to watch, what is promised, and what the kernel can do. Fitting what
 * is fitted changes nothing.
 */
export function fitted(drill: Drill, seen: Seen, facts: Facts): Drill {
  // Who leads on a host changes from one run to the next.
  let changed = hostCuts(seen).find(({ id }) => id === drill.id) ?? drill;
  for (const { adapt } of breakables.values()) changed = adapt?.(changed, seen, facts) ?? changed;
  const expects: Record<Measured, Expectation> = {};
  for (const system of measuredSystems()) {
    if (membersOf(seen.snapshot, system).length === 0) continue;
    const own = changed.expects[system];
    const others = expects[behind(system)];
    if (own !== undefined) expects[system] = withLongerTarget(own, drill.limits?.[system]);
    // Its clients are promised what the system behind is held to; who leads there is that one's business.
    else if (others !== undefined)
      expects[system] = withLongerTarget({ ...others, change: 'either' }, drill.limits?.[system]);
  }
  return { ...changed, expects };
}
