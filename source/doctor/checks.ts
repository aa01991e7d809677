/** Lists all of the doctor's checks. */
import type { SystemName } from '../base/topology.ts';
import { toRuleInput } from '../evidence/rules/input.ts';
import { type Finding, subjectsOf } from '../model/finding.ts';
import { systemNames } from '../systems/by-system.ts';
import type { DoctorCheck } from '../systems/contract/diagnosis/check.ts';
import { toFactKey } from '../systems/contract/diagnosis/facts.ts';
import type { CheckRule } from '../systems/contract/diagnosis/rule.ts';
import { systems } from '../systems/systems.ts';
import { containerChecks } from './checks-containers.ts';
import { crashLoopCheck, recurringLogLineCheck } from './checks-logs.ts';
import { journalChecks, machineChecks } from './checks-machine.ts';
import { unverifiedConnectionCheck } from './checks-tls.ts';
import { createVerdictCheck, platformVerdictChecks } from './checks-verdict.ts';
import { inspections, listCheckRules } from './member-facts.ts';

/** A rule that also runs in an inspection has its finding in the verdict too, and the doctor lists it once. */
export function isSameProblem(finding: Finding, reason: Finding): boolean {
  if (finding.gauge !== undefined && finding.gauge !== reason.gauge) return false;
  // The verdict has at most one finding per replication slot, whatever its code.
  const isSameCondition = finding.slot === undefined ? finding.code === reason.code : finding.slot === reason.slot;
  if (!isSameCondition || finding.system !== reason.system) return false;

  const subjects = subjectsOf(reason);
  if (subjects.length === 0) return finding.member === undefined;
  return subjectsOf(finding).some((member) => subjects.includes(member));
}

const toDoctorCheck = (system: SystemName, rule: CheckRule<SystemName>): DoctorCheck => ({
  ...rule,
  replaces: isSameProblem,
  find({ stackState, containers, hasChangingAddresses = false, memberFacts }) {
    if (stackState === null) return [];
    const stack = { ...stackState, containers, platform: { hasChangingAddresses } };
    const input = toRuleInput(system, stack, (fact, member) => (memberFacts[toFactKey(fact, member)] ?? null) as never);
    return rule.find?.(input) ?? [];
  },
});

/** These list every finding of the verdict that no earlier check does. */
const verdictChecks: readonly DoctorCheck[] = [
  ...platformVerdictChecks,
  ...systemNames.map((name) =>
    createVerdictCheck(
      inspections.get(name)?.verdictCheckId ?? `${name}.inspection`,
      `status should find no problem in ${systems[name].title}`,
      ({ system }) => system === name,
    ),
  ),
];

/** The checks based on what the members report, their restarts and logs, and the fault journal. */
export const stackChecks: readonly DoctorCheck[] = [
  ...systemNames.flatMap((system) => listCheckRules(system).map((rule) => toDoctorCheck(system, rule))),
  crashLoopCheck,
  recurringLogLineCheck,
  ...journalChecks,
];

export const doctorChecks: readonly DoctorCheck[] = [
  ...machineChecks,
  unverifiedConnectionCheck,
  // The fixes of the container checks use the `docker` command, so they are skipped where that cannot reach the stack.
  ...containerChecks.map(
    (check): DoctorCheck => ({
      ...check,
      lists: (finding, state, facts) => !facts.lacksEngineCli && check.lists?.(finding, state, facts) === true,
      find: (facts) => (facts.lacksEngineCli ? [] : (check.find?.(facts) ?? [])),
    }),
  ),
  ...stackChecks,
  ...verdictChecks,
];
