/**
 * Treats a member that has lost its network or its static address as down, and reports why. paws-top may still reach it
 * through a tunnel, but its clients cannot, so its answers are ignored. Pure.
 */

import { findWorstLevel } from '../base/levels.ts';
import { hostOfAddress } from '../base/members.ts';
import { type Container, isCutOff, type NetworkLoss, type SystemName } from '../base/topology.ts';
import type { ProbedMember } from '../model/by-system.ts';
import { adviceOf, conditionOf, type Finding, idOf, kindOf, withFix } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import { describeNetworkLoss } from '../model/presence.ts';
import type { Snapshot } from '../model/snapshot.ts';
import { listProbeKeys, systemNames } from '../systems/by-system.ts';
import type { System, SystemAssessment } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

type Member = ProbedMember<unknown>;

/** Marks the readings of members that clients cannot reach as absent, so that all rules treat them like stopped ones. */
export function discountCutOffMembers(snapshot: Snapshot): Snapshot {
  const displaced = snapshot.containers.filter(isCutOff);
  if (displaced.length === 0) return snapshot;

  // A system such as Sentinel may send clients to the new address, in which case the member still counts.
  const referred = Object.values<System>(systems).flatMap((system) => system.listReferrals?.(snapshot) ?? []);
  const isFoundByClients = ({ networkLoss }: Container): boolean =>
    referred.some((address) => hostOfAddress(address) === networkLoss?.address);
  const names = new Set(displaced.filter((container) => !isFoundByClients(container)).map(({ name }) => name));

  function discount(system: SystemName, member: Member): Member {
    if (!names.has(member.container)) return member;
    const readings = listProbeKeys(system).map(({ key }) => [key, { ...member[key as 'reading'], status: 'absent' }]);
    return { ...member, ...Object.fromEntries(readings) };
  }

  const present = systemNames.filter((system) => snapshot[system]);
  const entries = present.map((system) => [system, snapshot[system]?.map((member) => discount(system, member))]);
  return { ...snapshot, ...Object.fromEntries(entries) };
}

/** Lists the members whose readings `discountCutOffMembers` has discounted. */
export function listCutOffMembers(snapshot: Snapshot, system: SystemName): readonly Member[] {
  const names = snapshot.containers.filter(isCutOff).map(({ name }) => name);
  const members: readonly Member[] = snapshot[system] ?? [];
  return members.filter(({ container, reading }) => names.includes(container) && reading.status === 'absent');
}

/** Names the network as the cause for each member of a cluster that has lost it, whatever else is wrong. */
export function withNetworkFindings(
  system: SystemName,
  assessment: SystemAssessment,
  { containers }: Snapshot,
): SystemAssessment {
  const displaced = containers.filter(isCutOff);
  if (displaced.length === 0) return assessment;

  let { reasons } = assessment;
  for (const { name, container } of assessment.report.members) {
    const { state, networkLoss } = displaced.find((candidate) => candidate.name === container) ?? {};
    if (networkLoss !== undefined) reasons = addNetworkFinding(reasons, system, name, networkLoss, state === 'paused');
  }

  const verdict = findWorstLevel([{ level: assessment.report.verdict }, ...reasons]);
  return { ...assessment, reasons, report: { ...assessment.report, verdict } };
}

function addNetworkFinding(
  reasons: readonly Finding[],
  system: SystemName,
  member: string,
  loss: NetworkLoss,
  isPaused: boolean,
): readonly Finding[] {
  const code = `${system}.network-lost` as const;
  const cause = createReason(code, 'degraded', member, `${member} ${describeNetworkLoss(loss)}`, loss.fix);
  const outage = reasons.find((reason) => reason.member === member && kindOf(reason) === 'stopped');
  // A pause is a fault of its own, with another fix.
  if (outage === undefined || isPaused) return [cause, ...reasons];

  const others = reasons.filter((reason) => reason !== outage);
  // A `member-down` finding becomes the one about the network. If it has a fix of its own, the member's return would do
  // harm, so that fix wins.
  if (conditionOf(outage.code) === 'member-down')
    return [withFix({ ...outage, code }, adviceOf(outage) ?? loss.fix), ...others];
  // The loss of a leader stays a finding of its own, with the network as its cause.
  return [{ ...cause, level: outage.level }, { ...outage, cause: idOf(cause) }, ...others];
}
