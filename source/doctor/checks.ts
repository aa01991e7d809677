/** Lists all of the doctor's checks. */
import type { SystemName } from '../base/topology.ts';
import { toRuleInput } from '../evidence/rules/input.ts';
import { systemNames } from '../systems/by-system.ts';
import type { DoctorCheck } from '../systems/contract/diagnosis/check.ts';
import { toFactKey } from '../systems/contract/diagnosis/facts.ts';
import type { CheckRule } from '../systems/contract/diagnosis/rule.ts';
import { systems } from '../systems/systems.ts';
import { containerChecks } from './checks-containers.ts';
import { recurringLogLineCheck } from './checks-logs.ts';
import { journalChecks, machineChecks } from './checks-machine.ts';
import { crashLoopChecks } from './checks-restarts.ts';
import { unverifiedConnectionCheck } from './checks-tls.ts';
import { createVerdictCheck, platformVerdictChecks } from './checks-verdict.ts';
import { inspections, listCheckRules } from './member-facts.ts';

const toDoctorCheck = (system: SystemName, rule: CheckRule<SystemName>): DoctorCheck => ({
  ...rule,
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

/** The checks based on what the members report, the containers' last log lines, and the fault journal. */
export const stackChecks: readonly DoctorCheck[] = [
  ...systemNames.flatMap((system) => listCheckRules(system).map((rule) => toDoctorCheck(system, rule))),
  ...crashLoopChecks,
  recurringLogLineCheck,
  ...journalChecks,
];

export const doctorChecks: readonly DoctorCheck[] = [
  ...machineChecks,
  unverifiedConnectionCheck,
  // The fixes of the container checks use the `docker` command, so they are skipped where that cannot reach the stack.
  ...containerChecks.map(
    (check): DoctorCheck => ({ ...check, find: (facts) => (facts.lacksEngineCli ? [] : (check.find?.(facts) ?? [])) }),
  ),
  ...stackChecks,
  ...verdictChecks,
];
