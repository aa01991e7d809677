import type { Check } from '../systems/kit/check.ts';
import { containerChecks } from './checks-containers.ts';
import { machineChecks } from './checks-machine.ts';
import { stackChecks } from './checks-stack.ts';
import { tlsCheck } from './checks-tls.ts';

export const checks: readonly Check[] = [...machineChecks, tlsCheck, ...containerChecks, ...stackChecks];
