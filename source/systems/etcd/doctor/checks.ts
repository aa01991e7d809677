import { formatDuration, formatList, plural } from '../../../base/format.ts';
import { shell } from '../../../base/quoting.ts';
import type { LimitRow } from '../../../model/evidence.ts';
import type { Finding } from '../../../model/finding.ts';
import { describeCode, withoutFix } from '../../../model/finding.ts';
import { compareEtcdMembers } from '../../advice/risky-fixes/etcd.ts';
import { type CheckFinding, createFinding, type DoctorCheck } from '../../contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../contract/diagnosis/doctor-facts.ts';
import type { SystemDoctor } from '../../system.ts';
import { judgeQuota, quotaGaugeName } from '../inspection.ts';
import { isAlarm } from '../rules.ts';
import { type EtcdFacts, readEtcdFacts } from './examine.ts';
import { loneVoterSearch } from './lone-voter.ts';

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

const etcdChecks: readonly DoctorCheck[] = [
  {
    id: 'etcd.slow-disk',
    area: 'etcd',
    what: 'disk writes are fast enough',
    why: 'A majority of members must write each change to disk. If that takes longer than the heartbeat interval, members start elections and leases expire.',
    fix: 'Move the data to a faster disk or give each member its own disk, and keep image builds and large copies off that disk.',
    source: `${docs}/faq/ (wal_fsync_duration_seconds, p99 below 10 ms); ${docs}/tuning/#disk`,
    find: ({ etcd }) => findSlowDisks(etcd),
  },
  {
    id: 'etcd.space',
    area: 'etcd',
    what: 'the database has room to grow',
    why: 'At its quota, etcd raises the NOSPACE alarm and rejects writes: Patroni keeps its leader but cannot fail over.',
    fix: 'In the UI, press `x` on etcd and choose "Free space". Or compact, defragment one member at a time (the leader last) and disarm the alarm. As a long-term fix, raise --quota-backend-bytes.',
    source: `${docs}/op-guide/maintenance/#space-quota`,
    find: findSpaceProblems,
  },
  {
    id: 'etcd.clusters',
    area: 'etcd',
    what: 'all members belong to one cluster',
    why: 'Members of different clusters never agree: each group elects its own leader, or no group has a quorum.',
    fix: compareEtcdMembers,
    source: `${docs}/op-guide/clustering/ (initial-cluster-token)`,
    find: ({ stackState }) =>
      (stackState?.report.verdict.reasons ?? [])
        .filter(({ code, isAccepted }) => code === 'etcd.clusters' && !isAccepted)
        .map((reason) => ({ ...reason, level: 'down' })),
  },
  {
    id: 'etcd.term-churn',
    area: 'etcd',
    what: 'the leader is stable',
    why: 'Each leader change stops writes for a second or more and restarts every lease, which delays failovers.',
    fix: 'Check for a slow disk (fsync), an overloaded CPU or a slow network between the members.',
    source: `${docs}/metrics/ (leader_changes_seen_total); ${docs}/tuning/`,
    find: ({ etcd }) => findLeaderChurn(etcd),
  },
  {
    id: 'etcd.even-voters',
    area: 'etcd',
    what: 'the number of voters is odd',
    why: 'An even number of voters adds no fault tolerance: four voters survive one failure, as three do, but need more votes for a majority.',
    fix: 'Add a member as a learner, which cannot cost the quorum: etcdctl member add NAME --peer-urls=URL --learner',
    source: `${docs}/faq/ (why an odd number of cluster members)`,
    find: (facts) => (isMembershipDisputed(facts) ? [] : findEvenVoterCounts(facts.etcd, lacksQuorum(facts))),
  },
  {
    id: 'etcd.learner',
    area: 'etcd',
    what: 'every member votes',
    why: 'A learner replicates all data but does not count toward the quorum until it is promoted.',
    fix: 'Run `etcdctl member promote ID` when the learner has caught up.',
    source: `${docs}/learning/design-learner/`,
    find: (facts) => findLearners(facts.etcd, lacksQuorum(facts)),
  },
];

function findSlowDisks(etcd: readonly EtcdFacts[]): readonly Finding[] {
  const slow = etcd.filter(({ fsyncP99Ms }) => fsyncP99Ms !== null && fsyncP99Ms > slowFsyncMs);
  if (slow.length === 0) return [];

  const device = slow[0]?.device ?? null;
  const sharing = device === null ? [] : etcd.filter((member) => member.device === device);
  const timings = slow.map(({ member, fsyncP99Ms }) => `${member} (${formatFsyncTime(fsyncP99Ms ?? 0)})`);
  const shared = sharing.length < 2 ? '' : `; ${formatList(sharing.map(({ member }) => member))} share one disk`;
  const text = `fsync is slow (99th percentile) on ${formatList(timings)}${shared}`;
  const evidence = 'GET /metrics: etcd_disk_wal_fsync_duration_seconds, since each member started';
  return [createFinding('etcd.slow-disk', 'warning', null, text, evidence)];
}

/** A huge value stands for the histogram's +Inf bucket, which begins at about 8 s. */
const formatFsyncTime = (ms: number): string => (ms > 10 * hourMs ? 'over 8 s' : `up to ${formatDuration(ms)}`);

/** Lists etcd's alarms, which the verdict has found, and the databases that are close to their quota. */
function findSpaceProblems({ stackState }: DoctorFacts): readonly CheckFinding[] {
  const reasons = stackState?.report.verdict.reasons ?? [];
  const alarms = Map.groupBy(reasons.filter(isAlarm), ({ code }) => code);
  const findings = [...alarms].map(([code, raised]): CheckFinding => {
    const text = raised.map((reason) => reason.text).join('; ');
    const isFull = code === 'etcd.no-space';
    const evidence = 'POST /v3/maintenance/status: errors';
    const finding = createFinding(code, 'bad', null, text, evidence, isFull ? undefined : describeCode(code).fix);
    // The alarm also replaces a warning about the quota from an earlier inspection.
    const quotas = reasons.filter(({ gauge }) => isFull && gauge === quotaGaugeName);
    return { ...finding, explains: [...raised, ...quotas] };
  });
  if (alarms.has('etcd.no-space')) return findings;

  const limits = stackState?.snapshot.evidence?.limits ?? [];
  return [...findings, ...limits.flatMap(findNearlyFullQuota)];
}

function findNearlyFullQuota(row: LimitRow): readonly Finding[] {
  if (row.name !== quotaGaugeName || row.limit === null) return [];
  const evidence = ['GET /metrics: etcd_server_quota_backend_bytes'];
  return judgeQuota(row, nearlyFullRatio * row.limit).map((finding) => ({ ...withoutFix(finding), evidence }));
}

function findLeaderChurn(etcd: readonly EtcdFacts[]): readonly Finding[] {
  const counted = etcd.flatMap(({ member, leaderChanges, uptimeMs }) => {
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
const isMembershipDisputed = ({ stackState }: DoctorFacts): boolean =>
  stackState?.report.verdict.reasons.some(({ code, level }) =>
    code === 'etcd.unknown-voter' ? level !== 'ok' : /^etcd\.(?:duplicate-id|not-a-member|clusters)$/.test(code),
  ) === true;

/** Without a quorum, no member can be added or promoted, as that is a write (etcd.io, "Runtime reconfiguration"). */
const lacksQuorum = ({ stackState }: DoctorFacts): boolean =>
  stackState?.report.verdict.reasons.some(({ code }) => code === 'etcd.no-quorum') === true;

/** Checks each distinct member list, because members that were split into separate clusters have different lists. */
function findEvenVoterCounts(etcd: readonly EtcdFacts[], isQuorumLost: boolean): readonly Finding[] {
  const voterCountByList = new Map<string, number>();
  for (const { memberList } of etcd) {
    const voterIds = (memberList ?? []).filter(({ learner }) => !learner).map(({ memberId }) => memberId);
    voterCountByList.set(voterIds.toSorted().join(), voterIds.length);
  }

  const evenCounts = [...voterCountByList.values()].filter((count) => count > 0 && count % 2 === 0);
  const fix = isQuorumLost ? 'Restore the quorum first, because no member can be added without it.' : undefined;
  return evenCounts.map((voters) => {
    const text = `the cluster has ${voters} voters and can lose ${voters / 2 - 1}, no more than a cluster of ${voters - 1}`;
    return createFinding('etcd.even-voters', 'warning', null, text, 'POST /v3/cluster/member/list', fix);
  });
}

function findLearners(etcd: readonly EtcdFacts[], isQuorumLost: boolean): readonly Finding[] {
  const learners = etcd.flatMap(({ memberList }) => memberList ?? []).filter(({ learner }) => learner);
  // A member that has never started has no name yet.
  const ids = new Map(learners.map(({ name, memberId }) => [name || memberId, memberId]));
  return [...ids].map(([member, id]) => {
    const condition = isQuorumLost ? 'etcd has a quorum again, and the learner' : 'the learner';
    const fix = `Run \`${shell`etcdctl member promote ${id}`}\` when ${condition} has caught up.`;
    const text = 'this member is a learner and cannot vote';
    return createFinding('etcd.learner', 'warning', member, text, 'POST /v3/cluster/member/list: isLearner', fix);
  });
}

export const etcdDoctor: SystemDoctor<EtcdFacts> = {
  checks: etcdChecks,
  causeSearches: [loneVoterSearch],
  read: (member, { now, readFailures }) => readEtcdFacts(member, now, readFailures),
};
