/** Tells from codes and subjects whether the verdict already reports what a check has found. */

import { conditionOf, type Finding } from '../model/finding.ts';
import type { Report } from '../model/report.ts';
import { kindOf } from '../stack/causes/kinds.ts';
import type { CheckFinding } from '../systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../systems/contract/diagnosis/doctor-facts.ts';
import { listSubjectNames } from './doctor-hints.ts';

/** For a check that has found why a container does not serve. The verdict decides how that shows, by role and by moment. */
export function explainOutage(finding: Finding, { stackState }: DoctorFacts): CheckFinding {
  if (stackState === null) return finding;
  const { report } = stackState;
  const outages = report.verdict.reasons.filter(isOutage);
  return { ...finding, explains: outages.filter((reason) => hasSameSubject(finding, reason, report)) };
}

function isOutage(reason: Finding): boolean {
  const kind = kindOf(reason);
  return kind === 'stopped' || kind === 'silent' || kind === 'absent' || kind === 'closed';
}

export function isSameProblem(finding: CheckFinding, reason: Finding, report: Report): boolean {
  if (finding.explains?.includes(reason)) return true;
  // Without an engine, or a server at the given address, the verdict can only say that it sees nothing.
  if (finding.code === 'machine.engine' || finding.code === 'machine.listed-member')
    return reason.system === 'engine' && reason.code !== 'engine.nothing-to-watch';
  return hasSameCondition(finding, reason) && hasSameSubject(finding, reason, report);
}

function hasSameCondition(finding: Finding, reason: Finding): boolean {
  // A container's problem shows in the system of the member that it runs.
  if (finding.system !== reason.system && finding.system !== 'containers') return false;

  if (finding.gauge !== undefined && finding.gauge !== reason.gauge) return false;
  // The verdict has at most one finding about a slot, and one about a replica that does not follow its leader.
  if (finding.slot !== undefined) return finding.slot === reason.slot;
  if (kindOf(finding) === 'detached') return kindOf(reason) === 'detached';

  const found = conditionOf(finding.code);
  return [found, `member-${found}`].includes(conditionOf(reason.code));
}

const membersOf = ({ member, members = [] }: Finding): readonly string[] => (member === undefined ? members : [member]);

function hasSameSubject(finding: Finding, reason: Finding, report: Report): boolean {
  const names = membersOf(reason).flatMap((member) => listSubjectNames({ system: reason.system, member }, report));
  if (names.length === 0) return finding.member === undefined;
  return membersOf(finding).some((member) => names.includes(member));
}
