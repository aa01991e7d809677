import { formatList } from '../base/format.ts';
import type { MemberOutage } from '../systems/kit/actions/operations.ts';
import { memberOfTarget, respondingMembers } from '../systems/kit/actions/targets.ts';
import { cancelChoice } from '../systems/kit/preview.ts';
import type { ActionChoice, ActionPreview, ActionTarget, StackState } from '../systems/kit/types.ts';
import type { SystemWithOperations } from './operable-systems.ts';

/** Describes the impact of taking the targets down, and the choices offered to the user. */
export function describeOutageEffects(
  away: MemberOutage,
  targets: readonly ActionTarget[],
  seen: StackState,
  all: readonly SystemWithOperations[],
): Pick<ActionPreview, 'effects' | 'choices'> {
  const members = targets.flatMap((target) => memberOfTarget(target, seen) ?? []);
  const others = targets.filter((target) => memberOfTarget(target, seen) === null);
  const impacts = all.flatMap((one) => {
    const names = members.filter(({ system }) => system === one.system).map(({ name }) => name);
    return names.length === 0 ? [] : [systemEffects(away, one, names, seen, all)];
  });
  const effects = [
    ...impacts.flatMap(({ effects: some }) => some),
    ...(others.length === 0
      ? []
      : [`${formatList(others.map(({ name }) => name))}: unavailable to clients while down.`]),
    ...(targets.length > 1 ? ['The containers go down one at a time: least critical first, the leader last.'] : []),
  ];
  return { effects, choices: choicesFor(away, impacts) };
}

type SystemImpact = {
  readonly effects: readonly string[];
  readonly causesOutage: boolean;
  readonly canSwitchOver: boolean;
};

function choicesFor({ verb }: MemberOutage, impacts: readonly SystemImpact[]): readonly ActionChoice[] {
  const anyway = { id: 'anyway', label: `${verb} anyway` };
  const switchFirst = { id: 'handover', label: `switch over first, then ${verb}` };
  const handsOver = impacts.some((one) => one.canSwitchOver);
  if (impacts.some(({ causesOutage }) => causesOutage))
    return [cancelChoice, ...(handsOver ? [switchFirst] : []), anyway];
  return handsOver ? [switchFirst, anyway] : [{ id: 'go', label: verb }];
}

function systemEffects(
  outage: MemberOutage,
  { system, leadership, describeImpact, describeOutage }: SystemWithOperations,
  names: readonly string[],
  seen: StackState,
  all: readonly SystemWithOperations[],
): SystemImpact {
  const { report } = seen;
  // Members that restart one at a time are never down simultaneously.
  const together = outage.isTemporary ? names.slice(0, 1) : names;
  const failure = describeOutage(
    respondingMembers(system, seen).filter((name) => !together.includes(name)).length,
    outage,
    seen,
  );
  if (failure !== null) {
    const dependencyLossImpact = all.flatMap((one) =>
      one.dependsOn.includes(system) && report[one.system] != null ? (one.dependencyLossImpact?.(seen) ?? []) : [],
    );
    return { effects: [`${[failure, ...dependencyLossImpact].join('; ')}.`], causesOutage: true, canSwitchOver: false };
  }
  const leader = leadership?.leader(report) ?? null;
  if (leadership === undefined || leader === null || !names.includes(leader)) {
    return { effects: [describeImpact(names, outage, seen)], causesOutage: false, canSwitchOver: false };
  }
  const without = outage.isTemporary ? [] : names;
  const hasCandidate =
    leadership.candidates(seen, without).length > 0 || leadership.nextCandidate?.(seen, without) !== undefined;
  const stops =
    outage.alwaysSwitchesOver && hasCandidate
      ? `${leader} ${leadership.switchoverImpact}`
      : leadership.describeLeaderLoss(leader, { outage, hasCandidate }, seen);
  const confirming = names.filter((name) => leadership.isSyncStandby?.(name, report));
  const also = confirming.length === 0 ? [] : [describeImpact(confirming, outage, seen)];
  return { effects: [stops, ...also], causesOutage: !hasCandidate && !outage.isTemporary, canSwitchOver: hasCandidate };
}
