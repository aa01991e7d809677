/** Lists all of the doctor's checks. */
import { systemNames } from '../systems/by-system.ts';
import type { DoctorCheck } from '../systems/contract/diagnosis/check.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { containerChecks } from './checks-containers.ts';
import { recurringLogLineCheck } from './checks-logs.ts';
import { journalChecks, machineChecks } from './checks-machine.ts';
import { crashLoopChecks } from './checks-restarts.ts';
import { unverifiedConnectionCheck } from './checks-tls.ts';
import { createVerdictCheck, platformVerdictChecks } from './checks-verdict.ts';

const doctors = await Promise.all(systemNames.map((name) => (systems[name] as System).doctor?.()));

/** Between them, these checks list every finding of the verdict once. */
const verdictChecks: readonly DoctorCheck[] = [
  ...platformVerdictChecks,
  ...systemNames.map((name, index) => {
    const id = doctors[index]?.verdictCheckId ?? `${name}.inspection`;
    return createVerdictCheck(
      id,
      name,
      `status should find no problem in ${systems[name].title}`,
      ({ system }) => system === name,
    );
  }),
];

/** The checks based on what the members report, the containers' last log lines, and the fault journal. */
export const stackChecks: readonly DoctorCheck[] = [
  ...doctors.flatMap((doctor) => doctor?.checks ?? []),
  ...crashLoopChecks,
  recurringLogLineCheck,
  ...journalChecks,
];

export const doctorChecks: readonly DoctorCheck[] = [
  ...machineChecks,
  unverifiedConnectionCheck,
  // The fixes of the container checks use the `docker` command, so they are skipped where that cannot reach the stack.
  ...containerChecks.map(
    (check): DoctorCheck => ({ ...check, find: (facts) => (facts.lacksEngineCli ? [] : check.find(facts)) }),
  ),
  ...stackChecks,
  ...verdictChecks,
];
