import type { Examination } from '../../system.ts';
import { etcdChecks } from './checks.ts';
import { readEtcd } from './examine.ts';
import type { EtcdFacts } from './facts.ts';

export const examination: Examination<EtcdFacts> = {
  checks: etcdChecks,
  read: (member, { now, unread }) => readEtcd(member, now, unread),
};
