/** The rules about etcd's disk, its space, and its list of members. */
import { formatDuration, formatList, plural } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import type { LimitRow } from '../../../model/evidence.ts';
import { type Finding, withoutFix } from '../../../model/finding.ts';
import { judgeLimit } from '../../../model/limits.ts';
import { createFinding, hasCode } from '../../contract/diagnosis/check.ts';
import { namesOf, type Rule, type RuleInput } from '../../contract/diagnosis/rule.ts';
import { isAlarm } from '../rules.ts';
import { dataDevice, etcdMetrics } from './facts.ts';
import { loneVoterRule } from './lone-voter.ts';

type Input = RuleInput<'etcd'>;

const docs = 'https://etcd.io/docs/v3.5';

/**
 * etcd recommends an fsync time below 10 ms (tuning.md), but laptop disks often exceed that without harm. Elections start
 * only above the heartbeat interval of 100 ms, and 128 ms is the first histogram bucket above that.
 */
const slowFsyncMs = 128;
/** The doctor warns from this fraction of the quota, before the verdict does. */
const nearlyFullRatio = 0.8;
/** Allows for a few drills. etcd's own alert fires at 4 changes in 15 min (contrib/mixin, etcdHighNumberOfLeaderChanges). */
const manyChangesPerHour = 10;
const hourMs = 3_600_000;

export const etcdRules: readonly Rule<'etcd'>[] = [
  {
    when: 'doctor',
    id: 'etcd.slow-disk',
    what: 'disk writes are fast enough',
    why: 'A majority of members must write each change to disk. If that takes longer than the heartbeat interval, members start elections and leases expire.',
    fix: 'Move the data to a faster disk or give each member its own disk, and keep image builds and large copies off that disk.',
    source: `${docs}/faq/ (wal_fsync_duration_seconds, p99 below 10 ms); ${docs}/tuning/#disk`,
    find: findSlowDisks,
  },
  {
    when: 'doctor',
    id: 'etcd.space',
    what: 'the database has room to grow',
    why: 'At its quota, etcd raises the NOSPACE alarm and rejects writes: Patroni keeps its leader but cannot fail over.',
    fix: 'In the UI, press `x` on etcd and choose "Free space". Or compact, defragment one member at a time (the leader last) and disarm the alarm. As a long-term fix, raise --quota-backend-bytes.',
    source: `${docs}/op-guide/maintenance/#space-quota`,
    lists: isAlarm,
    severity: 'bad',
    find: findNearlyFullQuotas,
  },
  {
    when: 'doctor',
    id: 'etcd.clusters',
    what: 'all members belong to one cluster',
    why: 'Members of different clusters never agree: each group elects its own leader, or no group has a quorum.',
    source: `${docs}/op-guide/clustering/ (initial-cluster-token)`,
    lists: hasCode('etcd.clusters'),
    severity: 'bad',
  },
  {
    when: 'doctor',
    id: 'etcd.term-churn',
    what: 'the leader is stable',
    why: 'Each leader change stops writes for a second or more and restarts every lease, which delays failovers.',
    fix: 'Check for a slow disk (fsync), an overloaded CPU or a slow network between the members.',
    source: `${docs}/metrics/ (leader_changes_seen_total); ${docs}/tuning/`,
    find: findLeaderChurn,
  },
  {
    when: 'doctor',
    id: 'etcd.even-voters',
    what: 'the number of voters is odd',
    why: 'An even number of voters adds no fault tolerance: four voters survive one failure, as three do, but need more votes for a majority.',
    fix: 'Add a member as a learner, which cannot cost the quorum: etcdctl member add NAME --peer-urls=URL --learner',
    source: `${docs}/faq/ (why an odd number of cluster members)`,
    find: (input) => (isMembershipDisputed(input) ? [] : findEvenVoterCounts(input)),
  },
  {
    when: 'doctor',
    id: 'etcd.learner',
    what: 'every member votes',
    why: 'A learner replicates all data but does not count toward the quorum until it is promoted.',
    fix: 'Run `etcdctl member promote ID` when the learner has caught up.',
    source: `${docs}/learning/design-learner/`,
    find: findLearners,
  },
  loneVoterRule,
];

function findSlowDisks({ members, readEach }: Input): readonly Finding[] {
  const slow = readEach(etcdMetrics, members).filter(({ value }) => (value.fsyncP99Ms ?? 0) > slowFsyncMs);
  if (slow.length === 0) return [];

  const devices = readEach(dataDevice, members);
  const device = devices.find(({ name }) => name === slow[0]?.name)?.value;
  const sharing = namesOf(devices.filter(({ value }) => value === device));
  const timings = slow.map(({ name, value }) => `${name} (${formatFsyncTime(value.fsyncP99Ms ?? 0)})`);
  const shared = sharing.length < 2 ? '' : `; ${formatList(sharing)} share one disk`;
  const text = `fsync is slow (99th percentile) on ${formatList(timings)}${shared}`;
  const evidence = 'GET /metrics: etcd_disk_wal_fsync_duration_seconds, since each member started';
  return [createFinding('etcd.slow-disk', 'warning', null, text, evidence)];
}

/** A huge value stands for the histogram's +Inf bucket, which begins at about 8 s. */
const formatFsyncTime = (ms: number): string => (ms > 10 * hourMs ? 'over 8 s' : `up to ${formatDuration(ms)}`);

export const quotaGaugeName = 'database quota';
const quotaFix = 'In the UI, press `x` on etcd and choose "Free space", or raise --quota-backend-bytes.';

/** Reports a database that is near its quota. `thresholdBytes` overrides the size from which it is reported. */
export const judgeQuota = (row: LimitRow, thresholdBytes?: number): readonly Finding[] =>
  judgeLimit('has reached its quota, at which etcd rejects writes', quotaFix, thresholdBytes)(row);

function findNearlyFullQuotas({ snapshot, report }: Input): readonly Finding[] {
  if (report.verdict.reasons.some(hasCode('etcd.no-space'))) return [];

  const evidence = ['GET /metrics: etcd_server_quota_backend_bytes'];
  return (snapshot.evidence?.limits ?? [])
    .flatMap((row) => (row.name === quotaGaugeName && row.limit ? judgeQuota(row, nearlyFullRatio * row.limit) : []))
    .map((finding) => ({ ...withoutFix(finding), evidence }));
}

function findLeaderChurn({ members, readEach }: Input): readonly Finding[] {
  const counted = readEach(etcdMetrics, members).flatMap(({ name: member, value: { leaderChanges, uptimeMs } }) => {
    if (leaderChanges === null || uptimeMs === null) return [];
    // An uptime of less than an hour counts as one hour. The first change is the initial election.
    const perHour = (leaderChanges - 1) / Math.max(1, uptimeMs / hourMs);
    return [{ member, changes: leaderChanges, uptimeMs, perHour }];
  });
  const [worstMember] = counted.toSorted((a, b) => b.perHour - a.perHour);
  if (worstMember === undefined || worstMember.perHour < manyChangesPerHour) return [];

  const text = `${worstMember.member} has seen ${plural(worstMember.changes, 'leader change')} in ${formatDuration(worstMember.uptimeMs)}`;
  return [
    createFinding('etcd.term-churn', 'warning', null, text, 'GET /metrics: etcd_server_leader_changes_seen_total'),
  ];
}

/** Whether the verdict has found a problem in the member list whose repair will change the number of voters. */
const isMembershipDisputed = ({ report }: Input): boolean =>
  report.verdict.reasons.some(
    (reason) =>
      (reason.code === 'etcd.unknown-voter' && reason.level !== 'ok') ||
      hasCode('etcd.duplicate-id', 'etcd.not-a-member', 'etcd.clusters')(reason),
  );

/** Without a quorum, no member can be added or promoted, as that is a write (etcd.io, "Runtime reconfiguration"). */
const lacksQuorum = ({ report }: Input): boolean => report.verdict.reasons.some(hasCode('etcd.no-quorum'));

/** Checks each distinct member list, because members that were split into separate clusters have different lists. */
function findEvenVoterCounts(input: Input): readonly Finding[] {
  const voterCountByList = new Map<string, number>();
  for (const { status } of input.members) {
    const voterIds = (status?.roster ?? []).filter(({ learner }) => !learner).map(({ memberId }) => memberId);
    voterCountByList.set(voterIds.toSorted().join(), voterIds.length);
  }

  const evenCounts = [...voterCountByList.values()].filter((count) => count > 0 && count % 2 === 0);
  const fix = lacksQuorum(input) ? 'Restore the quorum first, because no member can be added without it.' : undefined;
  return evenCounts.map((voters) => {
    const text = `the cluster has ${voters} voters and can lose ${voters / 2 - 1}, no more than a cluster of ${voters - 1}`;
    return createFinding('etcd.even-voters', 'warning', null, text, 'POST /v3/cluster/member/list', fix);
  });
}

function findLearners(input: Input): readonly Finding[] {
  const learners = input.members.flatMap(({ status }) => status?.roster ?? []).filter(({ learner }) => learner);
  // A member that has never started has no name yet.
  const ids = new Map(learners.map(({ name, memberId }) => [name || memberId, memberId]));
  return [...ids].map(([member, id]) => {
    const condition = lacksQuorum(input) ? 'etcd has a quorum again, and the learner' : 'the learner';
    const fix = `Run \`${shell`etcdctl member promote ${id}`}\` when ${condition} has caught up.`;
    const text = 'this member is a learner and cannot vote';
    return createFinding('etcd.learner', 'warning', member, text, 'POST /v3/cluster/member/list: isLearner', fix);
  });
}
