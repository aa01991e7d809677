import type { SystemDoctor } from '../../system.ts';
import { etcdChecks } from './checks.ts';
import { readEtcdFacts } from './examine.ts';
import type { EtcdFacts } from './facts.ts';

export const etcdDoctor: SystemDoctor<EtcdFacts> = {
  checks: etcdChecks,
  read: (member, { now, readFailures }) => readEtcdFacts(member, now, readFailures),
};
