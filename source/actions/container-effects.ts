import { list } from '../base/format.ts';
import type { MemberOutage } from '../systems/kit/actions/operations.ts';
import { memberOfTarget, respondingMembers } from '../systems/kit/actions/targets.ts';
import { cancelChoice } from '../systems/kit/preview.ts';
import type { ActionChoice, ActionPreview, StackState, Target } from '../systems/kit/types.ts';
import type { OperableSystem } from './operable-systems.ts';

/** Describes the impact of taking the targets down, and the choices offered to the user. */
export function describeOutageEffects(
  away: MemberOutage,
  targets: readonly Target[],
  seen: StackState,
  all: readonly OperableSystem[],
): Pick<ActionPreview, 'effects' | 'choices'> {
  const members = targets.flatMap((target) => memberOfTarget(target, seen) ?? []);
  const others = targets.filter((target) => memberOfTarget(target, seen) === null);
  const impacts = all.flatMap((one) => {
    const names = members.filter(({ system }) => system === one.system).map(({ name }) => name);
    return names.length === 0 ? [] : [systemEffects(away, one, names, seen, all)];
  });
  const effects = [
    ...impacts.flatMap(({ effects: some }) => some),
    ...(others.length === 0 ? [] : [`${list(others.map(({ name }) => name))}: unavailable to clients while down.`]),
    ...(targets.length > 1 ? ['The containers go down one at a time: least critical first, the leader last.'] : []),
  ];
  return { effects, choices: choicesFor(away, impacts) };
}

type SystemImpact = { readonly effects: readonly string[]; readonly breaks: boolean; readonly handsOver: boolean };

function choicesFor({ verb }: MemberOutage, impacts: readonly SystemImpact[]): readonly ActionChoice[] {
  const anyway = { id: 'anyway', label: `${verb} anyway` };
  const switchFirst = { id: 'handover', label: `switch over first, then ${verb}` };
  const handsOver = impacts.some((one) => one.handsOver);
  if (impacts.some(({ breaks }) => breaks)) return [cancelChoice, ...(handsOver ? [switchFirst] : []), anyway];
  return handsOver ? [switchFirst, anyway] : [{ id: 'go', label: verb }];
}

function systemEffects(
  away: MemberOutage,
  { system, leadership, spares, breaks }: OperableSystem,
  names: readonly string[],
  seen: StackState,
  all: readonly OperableSystem[],
): SystemImpact {
  const { report } = seen;
  // Members that restart one at a time are never down simultaneously.
  const together = away.passing ? names.slice(0, 1) : names;
  const failure = breaks(respondingMembers(system, seen).filter((name) => !together.includes(name)).length, away, seen);
  if (failure !== null) {
    const dependencyLossImpact = all.flatMap((one) =>
      one.standsOn.includes(system) && report[one.system] != null ? (one.bereft?.(seen) ?? []) : [],
    );
    return { effects: [`${[failure, ...dependencyLossImpact].join('; ')}.`], breaks: true, handsOver: false };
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
