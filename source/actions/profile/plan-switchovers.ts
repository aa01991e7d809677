import type { SystemName } from '../../base/topology.ts';
import type { PlannedSwitchover, ScaleDownContext } from '../../systems/kit/actions/scale-down.ts';
import type { StackState } from '../../systems/kit/types.ts';
import { type SystemWithOperations, sortDependentsFirst } from '../operable-systems.ts';
import type { LiveSystemSettings } from './plan-input.ts';

/** `blockers` holds messages that explain why members cannot be removed. */
export type LeadershipMoves = { readonly moves: readonly PlannedSwitchover[]; readonly blockers: readonly string[] };

/** Plans the switchovers needed when only the `staying` services remain. A system that goes entirely needs none. Pure. */
export function planLeadershipMoves(
  all: readonly SystemWithOperations[],
  stackState: StackState,
  staying: ReadonlySet<string>,
  settings: LiveSystemSettings = {},
): LeadershipMoves {
  const stays = (system: SystemName) => (name: string) => staying.has(serviceOf(stackState, system, name));
  const needed = (system: SystemName): boolean =>
    all.some(
      (one) =>
        one.dependsOn.includes(system) &&
        stackState.report[one.system]?.members.some(({ name }) => stays(one.system)(name)),
    );
  const collect = <T>(
    query: (one: SystemWithOperations, context: ScaleDownContext) => T | null | undefined,
  ): readonly T[] =>
    sortDependentsFirst(all).flatMap((one) => {
      const { system } = one;
      const context = {
        stackState,
        remains: stays(system),
        hasDependents: needed(system),
        settings: settings[system] ?? {},
      };
      return query(one, context) ?? [];
    });
  const obstacles = collect(({ scaleDown }, context) => scaleDown?.obstacle?.(context));
  const found = collect(({ scaleDown }, context) => scaleDown?.planSwitchover?.(context));
  return {
    moves: found.filter((one) => typeof one !== 'string'),
    blockers: [...obstacles, ...found.filter((one) => typeof one === 'string')],
  };
}

/** Returns the Compose service of a member's container; profiles add and remove services, not members. */
function serviceOf(seen: StackState, system: SystemName, name: string): string {
  const container = seen.snapshot[system]?.find((member) => member.name === name)?.container;
  return seen.snapshot.containers.find((row) => row.name === container)?.service ?? name;
}
