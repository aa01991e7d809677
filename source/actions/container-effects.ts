import { list } from '../base/format.ts';
import type { Away } from '../systems/kit/actions/operations.ts';
import { answering, memberBehind } from '../systems/kit/actions/targets.ts';
import { leaveIt } from '../systems/kit/preview.ts';
import type { Choice, Preview, Seen, Target } from '../systems/kit/types.ts';
import type { Operated } from './operated.ts';

/** Describes the impact of taking the targets down (affected members, downtime) and the choices offered to the user. */
export function effectsOf(
  away: Away,
  targets: readonly Target[],
  seen: Seen,
  all: readonly Operated[],
): Pick<Preview, 'effects' | 'choices'> {
  const members = targets.flatMap((target) => memberBehind(target, seen) ?? []);
  const others = targets.filter((target) => memberBehind(target, seen) === null);
  const told = all.flatMap((one) => {
    const names = members.filter(({ system }) => system === one.system).map(({ name }) => name);
    return names.length === 0 ? [] : [systemEffects(away, one, names, seen, all)];
  });
  const effects = [
    ...told.flatMap(({ effects: some }) => some),
    ...(others.length === 0 ? [] : [`${list(others.map(({ name }) => name))}: what it serves stops meanwhile.`]),
    ...(targets.length > 1 ? ['One after the other: those nobody waits for first, who leads last.'] : []),
  ];
  return { effects, choices: choicesFor(away, told) };
}

type Told = { readonly effects: readonly string[]; readonly breaks: boolean; readonly handsOver: boolean };

function choicesFor({ verb }: Away, told: readonly Told[]): readonly Choice[] {
  const anyway = { id: 'anyway', label: `${verb} anyway` };
  const first = { id: 'handover', label: `switch over first, then ${verb}` };
  const handsOver = told.some((one) => one.handsOver);
  if (told.some(({ breaks }) => breaks)) return [leaveIt, ...(handsOver ? [first] : []), anyway];
  return handsOver ? [first, anyway] : [{ id: 'go', label: verb }];
}

function systemEffects(
  away: Away,
  { system, leadership, spares, breaks }: Operated,
  names: readonly string[],
  seen: Seen,
  all: readonly Operated[],
): Told {
  const { report } = seen;
  // Members that restart one at a time are never down simultaneously.
  const together = away.passing ? names.slice(0, 1) : names;
  const broken = breaks(answering(system, seen).filter((name) => !together.includes(name)).length, away, seen);
  if (broken !== null) {
    const bereft = all.flatMap((one) =>
      one.standsOn.includes(system) && report[one.system] != null ? (one.bereft?.(seen) ?? []) : [],
    );
    return { effects: [`${[broken, ...bereft].join(': ')}.`], breaks: true, handsOver: false };
  }
  const leader = leadership?.leader(report) ?? null;
  if (leadership === undefined || leader === null || !names.includes(leader)) {
    return { effects: [spares(names, away, seen)], breaks: false, handsOver: false };
  }
  const without = away.passing ? [] : names;
  const heir = leadership.heirs(seen, without).length > 0 || leadership.nextHeir?.(seen, without) !== undefined;
  const stops =
    away.always && heir ? `${leader} ${leadership.handsOver}` : leadership.stops(leader, { away, heir }, seen);
  const confirming = names.filter((name) => leadership.confirms?.(name, report));
  const also = confirming.length === 0 ? [] : [spares(confirming, away, seen)];
  return { effects: [stops, ...also], breaks: !heir && !away.passing, handsOver: heir };
}
