import { formatList } from '../../base/format.ts';
import type { StackState } from '../../model/view.ts';
import type { MemberOutage } from '../../systems/contract/actions/operations.ts';
import { cancelChoice } from '../../systems/contract/actions/preview.ts';
import { memberOfTarget, respondingMemberNames } from '../../systems/contract/actions/targets.ts';
import type { ActionChoice, ActionPreview, ActionTarget } from '../../systems/contract/actions/types.ts';
import type { SystemWithOperations } from '../operable-systems.ts';

/** Describes the impact of taking the targets down, and the choices offered to the user. */
export function describeOutageEffects(
  outage: MemberOutage,
  targets: readonly ActionTarget[],
  state: StackState,
  systems: readonly SystemWithOperations[],
): Required<Pick<ActionPreview, 'effects' | 'losses' | 'choices'>> {
  const members = targets.map((target) => memberOfTarget(target, state)).filter((member) => member != null);
  const nonMembers = targets.filter((target) => memberOfTarget(target, state) === null).map(({ name }) => name);
  const impacts: SystemImpact[] = [];
  for (const operations of systems) {
    const names = members.filter(({ system }) => system === operations.system).map(({ name }) => name);
    if (names.length > 0) impacts.push(assessSystemImpact(outage, operations, names, state, systems));
  }

  const effects = impacts.flatMap((impact) => impact.effects);
  if (nonMembers.length > 0) effects.push(`Clients cannot use ${formatList(nonMembers)} during the downtime.`);
  if (targets.length > 1) effects.push('The containers go down one at a time, and a leader after the other members.');
  const losses = impacts.filter(({ isHarmless }) => !isHarmless).flatMap((impact) => impact.effects);
  return { effects, losses, choices: listChoices(outage, impacts) };
}

type SystemImpact = {
  readonly effects: readonly string[];
  /** Writes do not notice it, and the redundancy returns by itself. */
  readonly isHarmless?: boolean;
  readonly causesOutage: boolean;
  readonly canSwitchOver: boolean;
};

/** The first choice is the default, so "cancel" comes first if a system would stop working. */
function listChoices({ verb }: MemberOutage, impacts: readonly SystemImpact[]): readonly ActionChoice[] {
  const anyway = { id: 'anyway', label: `${verb} anyway` };
  const switchFirst = { id: 'handover', label: `switch over first, then ${verb}` };
  const canSwitchOver = impacts.some((impact) => impact.canSwitchOver);
  if (impacts.some(({ causesOutage }) => causesOutage))
    return [cancelChoice, ...(canSwitchOver ? [switchFirst] : []), anyway];
  return canSwitchOver ? [switchFirst, anyway] : [{ id: 'go', label: verb }];
}

/**
 * Describes what taking the members in `names` down does to one system. There are three cases, worst first: too few
 * members remain for it to work, only followers go down, or its leader goes down.
 */
function assessSystemImpact(
  outage: MemberOutage,
  { system, leadership, describeImpact, describeOutage, isRestartHarmless }: SystemWithOperations,
  names: readonly string[],
  state: StackState,
  systems: readonly SystemWithOperations[],
): SystemImpact {
  const { report } = state;
  // Members that restart one at a time are never down simultaneously.
  const downTogether = outage.isTemporary ? names.slice(0, 1) : names;
  const remaining = respondingMemberNames(system, state).filter((name) => !downTogether.includes(name));
  const failure = describeOutage(remaining.length, outage, state);
  if (failure !== null) {
    const dependencyLossImpact = systems
      .filter((other) => other.dependsOn.includes(system) && report[other.system] != null)
      .flatMap((other) => other.dependencyLossImpact?.(state) ?? []);
    return { effects: [`${[failure, ...dependencyLossImpact].join('; ')}.`], causesOutage: true, canSwitchOver: false };
  }

  const leader = leadership?.leader(report) ?? null;
  const syncStandbys = names.filter((name) => leadership?.isSyncStandby?.(name, report));
  if (leadership === undefined || leader === null || !names.includes(leader)) {
    const sparesWrites = isRestartHarmless ?? (leader !== null && syncStandbys.length === 0);
    const isHarmless = outage.isTemporary && sparesWrites;
    return { effects: [describeImpact(names, outage, state)], isHarmless, causesOutage: false, canSwitchOver: false };
  }

  // Members that only restart are back before the leader goes down, so they can still take over.
  const excluded = outage.isTemporary ? [] : names;
  const hasCandidate =
    leadership.candidates(state, excluded).length > 0 || leadership.nextCandidate?.(state, excluded) !== undefined;
  const leaderImpact =
    outage.alwaysSwitchesOver && hasCandidate
      ? `${leader} ${leadership.switchoverImpact}`
      : leadership.describeLeaderLoss(leader, { outage, hasCandidate }, state);
  const standbyImpact = syncStandbys.length === 0 ? [] : [describeImpact(syncStandbys, outage, state)];
  const causesOutage = !hasCandidate && !outage.isTemporary;
  return { effects: [leaderImpact, ...standbyImpact], causesOutage, canSwitchOver: hasCandidate };
}
