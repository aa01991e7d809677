import type { DoctorCheck } from '../systems/kit/check.ts';
import { containerChecks } from './checks-containers.ts';
import { machineChecks } from './checks-machine.ts';
import { stackChecks } from './checks-stack.ts';
import { unverifiedConnectionCheck } from './checks-tls.ts';

export const doctorChecks: readonly DoctorCheck[] = [
  ...machineChecks,
  unverifiedConnectionCheck,
  ...containerChecks,
  ...stackChecks,
];
