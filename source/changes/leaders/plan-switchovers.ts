import type { SystemName } from '../../base/topology.ts';
import type { StackState } from '../../model/view.ts';
import type { PlannedSwitchover, ScaleDownContext } from '../../systems/contract/actions/scale-down.ts';
import { type SystemWithOperations, sortDependentsFirst } from '../operable-systems.ts';
import type { LiveSystemSettings } from '../profile/input.ts';

/** `blockers` holds messages that explain why members cannot be removed. */
export type LeadershipMovePlan = { readonly moves: readonly PlannedSwitchover[]; readonly blockers: readonly string[] };

/** Plans the switchovers needed so that only the `staying` services remain; none for a system that is removed. Pure. */
export function planLeadershipMoves(
  systems: readonly SystemWithOperations[],
  stackState: StackState,
  staying: ReadonlySet<string>,
  settings: LiveSystemSettings = {},
): LeadershipMovePlan {
  const isStaying = (system: SystemName, name: string) => staying.has(findService(stackState, system, name));
  const isKept = (system: SystemName) => stackState.report[system]?.members.some(({ name }) => isStaying(system, name));

  const contextFor = (system: SystemName): ScaleDownContext => ({
    stackState,
    remains: (name) => isStaying(system, name),
    hasDependents: systems.some((other) => other.dependsOn.includes(system) && isKept(other.system)),
    settings: settings[system] ?? {},
  });

  const sorted = sortDependentsFirst(systems);
  const obstacles = sorted.flatMap(({ system, scaleDown }) => scaleDown?.obstacle?.(contextFor(system)) ?? []);
  const movesOrBlockers = sorted.flatMap(
    ({ system, scaleDown }) => scaleDown?.planSwitchover?.(contextFor(system)) ?? [],
  );
  return {
    moves: movesOrBlockers.filter((result) => typeof result !== 'string'),
    blockers: [...obstacles, ...movesOrBlockers.filter((result) => typeof result === 'string')],
  };
}

/** Returns the Compose service of a member's container; profiles add and remove services, not members. */
function findService(state: StackState, system: SystemName, name: string): string {
  const container = state.snapshot[system]?.find((member) => member.name === name)?.container;
  return state.snapshot.containers.find((row) => row.name === container)?.service ?? name;
}
