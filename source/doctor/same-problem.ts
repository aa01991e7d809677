/** Matches a doctor check's findings with those of the verdict (what `status` reports), to list a problem once. */

import { conditionOf, type Finding, kindOf } from '../model/finding.ts';
import type { Report } from '../model/report.ts';
import type { CheckFinding } from '../systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../systems/contract/diagnosis/doctor-facts.ts';
import { listSubjectNames } from './doctor-hints.ts';

/** Marks a finding as the explanation of every outage that the verdict reports for the same container or member. */
export function explainOutage(finding: Finding, { stackState }: DoctorFacts): CheckFinding {
  if (stackState === null) return finding;
  const { report } = stackState;
  const outages = report.verdict.reasons.filter(isOutage);
  return { ...finding, explains: outages.filter((reason) => hasSameSubject(finding, reason, report)) };
}

/** If the engine or a given address is unreachable, the verdict reports that as a problem of the engine. */
export const explainEngineProblems = (finding: Finding, { stackState }: DoctorFacts): CheckFinding => ({
  ...finding,
  explains:
    stackState?.report.verdict.reasons.filter(
      ({ system, code }) => system === 'engine' && code !== 'engine.nothing-to-watch',
    ) ?? [],
});

/** Whether a finding says that a member or a service is stopped, or runs without serving. See `codesByKind`. */
function isOutage(reason: Finding): boolean {
  const kind = kindOf(reason);
  return kind === 'stopped' || kind === 'silent' || kind === 'absent' || kind === 'closed';
}

export function isSameProblem(finding: CheckFinding, reason: Finding, report: Report): boolean {
  if (finding.explains?.includes(reason)) return true;
  return hasSameCondition(finding, reason) && hasSameSubject(finding, reason, report);
}

function hasSameCondition(finding: Finding, reason: Finding): boolean {
  // The systems must match, except that the verdict reports a container's problem under its member's system.
  if (finding.system !== reason.system && finding.system !== 'containers') return false;

  // A member has several limits, and `gauge` names the one that a finding is about.
  if (finding.gauge !== undefined && finding.gauge !== reason.gauge) return false;
  // The codes need not match here: the verdict has at most one finding per replication slot.
  if (finding.slot !== undefined) return finding.slot === reason.slot;

  // The condition is a code without its system. A container's `unhealthy` is `member-unhealthy` in the verdict.
  const condition = conditionOf(finding.code);
  return [condition, `member-${condition}`].includes(conditionOf(reason.code));
}

const membersOf = ({ member, members = [] }: Finding): readonly string[] => (member === undefined ? members : [member]);

function hasSameSubject(finding: Finding, reason: Finding, report: Report): boolean {
  const names = membersOf(reason).flatMap((member) => listSubjectNames({ system: reason.system, member }, report));
  if (names.length === 0) return finding.member === undefined;
  return membersOf(finding).some((member) => names.includes(member));
}
