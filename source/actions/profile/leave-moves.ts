import type { System } from '../../base/topology.ts';
import type { Move, Parting } from '../../systems/kit/actions/leaving.ts';
import type { Seen } from '../../systems/kit/types.ts';
import { nearestFirst, type Operated } from '../operated.ts';
import type { Settings } from './facts.ts';

/** `missing` holds messages that explain why members cannot be removed. */
export type Moves = { readonly moves: readonly Move[]; readonly missing: readonly string[] };

/**
 * Plans which leaderships must move, and to which members, when only the `staying` services remain. A system with no
 * remaining members needs no move. Pure.
 */
export function movesFor(
  all: readonly Operated[],
  seen: Seen,
  staying: ReadonlySet<string>,
  settings: Settings = {},
): Moves {
  const stays = (system: System) => (name: string) => staying.has(serviceOf(seen, system, name));
  const needed = (system: System): boolean =>
    all.some(
      (one) =>
        one.standsOn.includes(system) && seen.report[one.system]?.members.some(({ name }) => stays(one.system)(name)),
    );
  const ask = <T>(question: (one: Operated, parting: Parting) => T | null | undefined): readonly T[] =>
    nearestFirst(all).flatMap((one) => {
      const { system } = one;
      const parting = { seen, stays: stays(system), needed: needed(system), settings: settings[system] ?? {} };
      return question(one, parting) ?? [];
    });
  const obstacles = ask(({ leaving }, parting) => leaving?.obstacle?.(parting));
  const found = ask(({ leaving }, parting) => leaving?.move?.(parting));
  return {
    moves: found.filter((one) => typeof one !== 'string'),
    missing: [...obstacles, ...found.filter((one) => typeof one === 'string')],
  };
}

/** Returns the Compose service of a member's container; profiles add and remove services, not members. */
function serviceOf(seen: Seen, system: System, name: string): string {
  const container = seen.snapshot[system]?.find((member) => member.name === name)?.container;
  return seen.snapshot.containers.find((row) => row.name === container)?.service ?? name;
}
