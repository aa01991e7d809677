import type { DoctorCheck } from '../systems/kit/check.ts';
import type { System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';
import { journalChecks } from './checks-journal.ts';
import { restartChecks } from './checks-restarts.ts';

const systemChecks = await Promise.all(
  Object.values<System>(systems).map(async ({ doctor }) => (await doctor?.())?.checks ?? []),
);

/** The checks based on what the members report, the containers' last log lines, and the fault journal. */
export const stackChecks: readonly DoctorCheck[] = [...systemChecks.flat(), ...restartChecks, ...journalChecks];
