import { list } from '../base/format.ts';
import { type Held, mended, newLeader } from '../systems/kit/drills/breakable.ts';
import { isNetworkFault } from '../systems/kit/drills/fault-kinds.ts';
import type { Drill, Expectation, Measured, Selector } from '../systems/kit/drills/types.ts';
import { systems, systemTitle } from '../systems/systems.ts';
import { breakables } from './breakables.ts';
import { measuredSystems, systemsInOrder, writesOf } from './measured.ts';

/** Applies `held` to a system's default expectation: recovery within its target, and no data loss if it guarantees that. */
export function expected(system: Measured, held: Held): Expectation {
  const { targetMs, loss } = writesOf(system);
  const { change, ...rest } = held;
  return { targetMs, change, loss, outage: 'expected', ...rest };
}

const own: readonly Drill[] = systemsInOrder().flatMap((name) =>
  (breakables.get(name)?.drills ?? []).map((sketch) => ({
    ...sketch,
    expects: Object.fromEntries(
      Object.entries(sketch.expects).map(([system, held]) => [system, expected(system, held)]),
    ),
  })),
);
/** True for drills that only degrade the network. */
const slows = ({ breaks }: Drill): boolean => breaks.every(({ fault }) => isNetworkFault(fault));

/** The leader role of each system that accepts writes, in registration order. */
const leaders = Object.keys(systems).flatMap((system) => {
  const [role] = Object.keys(breakables.get(system)?.roles ?? {});
  return role === undefined || !measuredSystems().includes(system) ? [] : [{ system, role }];
});
const cascade: Drill = {
  id: 'cascade',
  label: 'all at once',
  does: `Kills ${list(leaders.map(({ system, role }) => `the ${systemTitle(system)} ${role}`))} at once.`,
  breaks: leaders.map(({ system, role }) => ({
    fault: { kind: 'kill' },
    target: `${system}.${role}` satisfies Selector,
  })),
  expects: Object.fromEntries(leaders.map(({ system }) => [system, expected(system, newLeader)])),
  ...mended,
};

/** All built-in drills, in the order used wherever they are listed. */
export const catalogue: readonly Drill[] = [...own.filter((drill) => !slows(drill)), ...own.filter(slows), cascade];
