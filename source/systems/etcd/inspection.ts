/** etcd's part of an inspection: the database's size against its quota, and the log lines that matter. */
import type { ReadFact } from '../contract/diagnosis/facts.ts';
import type { Gauge, InspectionContext, SystemInspection } from '../contract/diagnosis/inspection.ts';
import { readMemberConfig } from '../find/config.ts';
import { etcdMetrics } from './diagnosis/facts.ts';
import { etcdRules, judgeQuota, quotaGaugeName } from './diagnosis/rules.ts';
import { etcdDiscovery, etcdSetting } from './discovery.ts';
import { readEtcdClock, readEtcdPrerequisites } from './prerequisites.ts';

export const etcdInspection: SystemInspection = {
  rules: etcdRules,
  inspect: (context) => context.facts.settle((read) => ({ gauges: listQuotaGauges(context, read) })),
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

function listQuotaGauges({ members, snapshot }: InspectionContext, read: ReadFact): readonly Gauge[] {
  return members.flatMap(({ access: { member } }) => {
    const status = snapshot.etcd?.find(({ name }) => name === member.name)?.reading.value;
    if (status == null) return [];

    const limit = read(etcdMetrics, member)?.quotaBytes ?? null;
    const gauge: Gauge = { member: member.name, name: quotaGaugeName, unit: 'bytes', used: status.dbBytes, limit };
    // A gauge without a judge is shown, but yields no finding. Once there is an alarm, polling reports the problem.
    return status.alarms.length === 0 ? { ...gauge, judge: (row) => judgeQuota(row) } : gauge;
  });
}
