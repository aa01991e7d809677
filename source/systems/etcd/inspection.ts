/** etcd's part of an inspection: the database's size against its quota, and the log lines that matter. */
import { fallbackOnStackError } from '../../base/errors.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { LimitRow } from '../../model/evidence.ts';
import type { Finding } from '../../model/finding.ts';
import { judgeLimit } from '../../model/limits.ts';
import type { ExaminedMember } from '../clients/connection.ts';
import type { Gauge, InspectionContext, SystemInspection } from '../contract/diagnosis/inspection.ts';
import { readMemberConfig } from '../find/config.ts';
import { etcdDiscovery, etcdSetting } from './discovery.ts';
import { readQuota } from './doctor/examine.ts';
import { readEtcdClock, readEtcdPrerequisites } from './prerequisites.ts';

export const quotaGaugeName = 'database quota';
const quotaFix = 'In the UI, press `x` on etcd and choose "Free space", or raise --quota-backend-bytes.';

/** Reports a database that is near its quota. `thresholdBytes` overrides the size from which it is reported. */
export const judgeQuota = (row: LimitRow, thresholdBytes?: number): readonly Finding[] =>
  judgeLimit('has reached its quota, at which etcd rejects writes', quotaFix, thresholdBytes)(row);

/** The last quota read from each member. It changes only with a restart, so most inspections reuse it. */
const knownQuotas = new WeakMap<MemberAccess, number | null>();

export const etcdInspection: SystemInspection = {
  async inspect(context) {
    const gauges = await Promise.all(context.members.map((member) => quotaGauges(member, context)));
    return { gauges: gauges.flat() };
  },
  prerequisites: [readEtcdPrerequisites, readEtcdClock],
  async dataDirectory(platform, details) {
    const config = await readMemberConfig(platform, details, etcdDiscovery);
    return etcdSetting(config, 'data-dir') ?? '.';
  },
  // The log line of a requested stop. Exit code 0 is no proof: a member that was removed from its cluster exits with 0
  // too.
  stopRequest: /received (?:\w+ )?signal/,
  log: {
    // etcd warns of every request slower than 100 ms; the doctor judges the disk from its metrics instead.
    noise:
      /took too long|request stats|slow fdatasync|heartbeat on time|ReadIndex|rejected connection.*(?:EOF|reset by peer)|Failed to flush response|failed to (?:receive|send) (?:watch|lease)/,
    // These lines are about the cluster's own workings, and affect the verdict.
    machinery: /rafthttp|\bpeer\b|clock drift|cluster ID|no space left/i,
    // Patroni does not log a rejected update of its member key (patroni/dcs/etcd.py, catch_etcd_errors), but etcd does.
    obstacle: {
      pattern: /failed to apply request.*\bput:<key:\S*\/members\/([^\s\\"]+)/,
      system: 'patroni',
      text: 'cannot write to the DCS',
      fix: "Check the etcd login in Patroni's configuration, and that its role may write Patroni's keys.",
    },
  },
};

async function quotaGauges(
  { access }: ExaminedMember,
  { snapshot, checksCandidates }: InspectionContext,
): Promise<Gauge[]> {
  const member = access.member.name;
  const status = snapshot.etcd?.find(({ name }) => name === member)?.reading.value ?? null;
  if (status === null) return [];

  const cachedQuota = knownQuotas.get(access) ?? null;
  // `checksCandidates` is true in those inspections that also run the expensive checks for failover obstacles.
  const isDue = checksCandidates || cachedQuota === null;
  const limit = isDue ? await readQuota(access).catch(fallbackOnStackError(cachedQuota)) : cachedQuota;
  knownQuotas.set(access, limit);

  const gauge: Gauge = { member, name: quotaGaugeName, unit: 'bytes', used: status.dbBytes, limit };
  // A gauge without a judge is shown, but yields no finding. Once there is an alarm, polling reports the problem.
  return [status.alarms.length === 0 ? { ...gauge, judge: (row) => judgeQuota(row) } : gauge];
}
