import type { Snapshot } from '../../source/model/snapshot.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import type { DoctorEntry } from '../../source/systems/contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../source/systems/contract/diagnosis/doctor-facts.ts';
import { alteredFacts, recordedMember, recordedStatusOf } from './healthy.ts';

type DraftFacts = Parameters<Parameters<typeof alteredFacts>[0]>[0];

/** One doctor test case: the healthy stack with a single change, and the expected findings. */
export type DoctorCase = {
  readonly id: string;
  readonly when: string;
  readonly facts: DoctorFacts;
  readonly expected: readonly (Pick<DoctorEntry, 'level' | 'subject'> & { readonly text: RegExp })[];
};

export const doctorCase = (
  id: string,
  when: string,
  [level, subject, text]: readonly [DoctorEntry['level'], string | null, RegExp],
  change: Parameters<typeof alteredFacts>[0],
): DoctorCase => ({ id, when, facts: alteredFacts(change), expected: [{ level, subject, text }] });

const leader = (facts: DraftFacts) => {
  const found = facts.patroni.find(({ postgres }) => postgres?.inRecovery === false);
  if (!found?.postgres) throw new Error('no leader was recorded');
  return { ...found, postgres: found.postgres };
};
const leaderName = (): string => {
  let name = '';
  alteredFacts((facts) => {
    name = leader(facts).member;
  });
  return name;
};
const primary = leaderName();
const replicas = ['patroni1', 'patroni2', 'patroni3'].filter((name) => name !== primary);
const [replica = '', other = ''] = replicas;

const changePatroniConfig = (facts: DraftFacts, change: Record<string, unknown>) => {
  for (const member of facts.patroni) Object.assign(member.config ?? {}, change);
};
const changeMonitors = (facts: DraftFacts, change: Record<string, unknown>) => {
  for (const { monitors } of facts.sentinel) for (const each of monitors) Object.assign(each, change);
};
const quorumOf = (name: string, quorum: number) => (facts: DraftFacts) => {
  for (const each of recordedMember(facts.sentinel, name).monitors) each.quorum = quorum;
};

const extraEtcdMember = { memberId: 'f00', name: 'etcd4', clientUrls: [], peerUrls: [] };

const breakReplicaLink = (facts: DraftFacts, lines: string[]) => {
  const row = facts.stackState?.report.redis?.members.find(({ name }) => name === 'redis2');
  Object.assign(row ?? {}, { role: 'slave', link: 'down' });
  facts.lastLogLines[row?.container ?? ''] = lines;
};

const unusedSlot = (name: string) => ({
  name,
  active: false,
  walStatus: 'extended',
  heldBytes: null,
  since: null,
  database: null,
  plugin: null,
});

/** A replica whose link has since recovered, on a machine that is too busy to answer. */
export const recoveredSlowReplica = alteredFacts((facts) => {
  breakReplicaLink(facts, [
    '7:S # Error condition on socket for SYNC: Connection refused',
    '7:S * MASTER <-> REPLICA sync: Finished with success',
  ]);
  const row = facts.stackState?.report.redis?.members.find(({ name }) => name === 'redis2');
  Object.assign(row ?? {}, { reading: 'failed' });
});

/** Recomputes the report after a member's status has been changed. */
const recomputeReport = (facts: DraftFacts) => {
  if (facts.stackState !== null)
    Object.assign(facts.stackState, { report: assessSnapshot(facts.stackState.snapshot as Snapshot) });
};

const detachOnTimeline = (name: string, timeline: number) => (facts: DraftFacts) => {
  Object.assign(recordedStatusOf(facts, 'patroni', name), { timeline, replicationState: 'in archive recovery' });
  recomputeReport(facts);
};

export const stackCases: readonly DoctorCase[] = [
  doctorCase('machine.unhealed', 'an undo failed', ['bad', null, /partition: redis1/], (facts) => {
    Object.assign(facts.stackState?.snapshot ?? {}, {
      unhealed: [{ what: 'partition: redis1', since: 0, error: 'no iptables' }],
    });
  }),
  doctorCase('containers.kubernetes', 'a pod is Pending', ['warning', null, /db-0 is Pending/], (facts) => {
    const problems = [{ code: 'containers.pending', level: 'degraded', text: 'db-0 is Pending' }];
    const orchestrator = {
      name: 'Kubernetes',
      problems,
      leaderRoutes: [],
      unreachableHosts: [],
      zones: {},
    };
    Object.assign(facts.stackState?.snapshot.engine ?? {}, { state: 'connected', orchestrator });
    recomputeReport(facts);
  }),
  doctorCase(
    'patroni.writes',
    'sessions wait for a lock',
    ['warning', primary, /4 sessions .* lock.* psql \(pid 17\)/],
    (facts) => {
      const row = facts.stackState?.snapshot.patroni?.find(({ name }) => name === primary);
      const by = { pid: 17, kind: 'client', application: 'psql', state: 'idle in transaction', ms: 60_000 };
      Object.assign(row?.postgres.value ?? {}, { held: { locks: { sessions: 4, ms: 50_000, by } } });
      recomputeReport(facts);
    },
  ),
  doctorCase('redis.writes', 'a snapshot failed', ['bad', 'redis1', /stop-writes-on-bgsave-error/], (facts) => {
    Object.assign(recordedStatusOf(facts, 'redis', 'redis1'), { full: 'snapshot' });
    recomputeReport(facts);
  }),
  doctorCase(
    'etcd.slow-disk',
    'all members share a slow disk',
    ['warning', null, /etcd1 .*512 ms.* etcd2 .* etcd3 .*; etcd1, etcd2 and etcd3 share/],
    ({ etcd }) => {
      for (const member of etcd) member.fsyncP99Ms = 512;
    },
  ),
  doctorCase('etcd.slow-disk', 'one member has a slow disk', ['warning', null, /on etcd2 \(over 8 s\)$/], ({ etcd }) =>
    Object.assign(recordedMember(etcd, 'etcd2'), { fsyncP99Ms: Number.MAX_SAFE_INTEGER, device: '65040' }),
  ),
  doctorCase('etcd.space', 'over 80 % of the quota is used', ['warning', 'etcd3', /210M of 256M/], (facts) => {
    const limits = [
      {
        system: 'etcd',
        member: 'etcd3',
        name: 'database quota',
        unit: 'bytes',
        fullInMs: null,
        used: 210 * 2 ** 20,
        limit: 256 * 2 ** 20,
      },
    ];
    Object.assign(facts.stackState?.snapshot ?? {}, { evidence: { limits } });
  }),
  doctorCase('etcd.space', 'the NOSPACE alarm is raised', ['bad', null, /^etcd1 .*NOSPACE/], (facts) => {
    const { memberId } = recordedStatusOf(facts, 'etcd', 'etcd1');
    for (const name of ['etcd1', 'etcd2'])
      recordedStatusOf(facts, 'etcd', name).alarms = [{ memberId, alarm: 'NOSPACE' }];
    recomputeReport(facts);
  }),
  doctorCase(
    'etcd.clusters',
    'a member has a different cluster ID',
    ['bad', null, /2 separate clusters: one with etcd1 and etcd2, one with etcd3$/],
    (facts) => {
      for (const name of ['etcd1', 'etcd2', 'etcd3']) {
        const status = recordedStatusOf(facts, 'etcd', name);
        Object.assign(status, { clusterId: name === 'etcd3' ? 'beef' : 'a1', roster: status.memberList });
      }
      if (facts.stackState)
        Object.assign(facts.stackState, { report: assessSnapshot(facts.stackState.snapshot as Snapshot) });
    },
  ),
  doctorCase(
    'etcd.term-churn',
    'many leader changes in the first hour',
    ['warning', null, /^etcd1 .* 12 .* 5m$/],
    ({ etcd }) => Object.assign(recordedMember(etcd, 'etcd1'), { leaderChanges: 12, uptimeMs: 300_000 }),
  ),
  doctorCase(
    'etcd.term-churn',
    'many leader changes over a day',
    ['warning', null, /^etcd2 .* 400 .* 1d$/],
    ({ etcd }) => Object.assign(recordedMember(etcd, 'etcd2'), { leaderChanges: 400, uptimeMs: 86_400_000 }),
  ),
  doctorCase('etcd.even-voters', 'there are four voters', ['warning', null, /\b4\b.*\b1\b.*\b3\b/], (facts) => {
    for (const { memberList } of facts.etcd) memberList?.push({ ...extraEtcdMember, learner: false });
  }),
  doctorCase('etcd.learner', 'a learner was never promoted', ['warning', 'etcd4', /learner/], (facts) => {
    for (const { memberList } of facts.etcd) memberList?.push({ ...extraEtcdMember, learner: true });
  }),
  doctorCase(
    'patroni.ttl-rule',
    'retry_timeout is too long',
    ['bad', null, /ttl .*20 s.*loop_wait 2 s .*retry_timeout 10 s .*22 s$/],
    (facts) => changePatroniConfig(facts, { retry_timeout: 10 }),
  ),
  doctorCase('patroni.async', 'synchronous mode is off', ['warning', null, /1\.0M of WAL .* 20 s/], (facts) =>
    changePatroniConfig(facts, { synchronous_mode: false }),
  ),
  doctorCase(
    'patroni.synchronous-commit',
    'the setting is off',
    ['bad', primary, /synchronous_commit .*off/],
    (facts) => {
      leader(facts).postgres.settings.synchronous_commit = 'off';
    },
  ),
  doctorCase(
    'patroni.rewind',
    'a member does not use pg_rewind',
    ['warning', null, /pg_rewind .* patroni\d$/],
    ({ patroni }) => Object.assign(recordedMember(patroni, replica), { usesRewind: false }),
  ),
  doctorCase(
    'patroni.rewind',
    'the prerequisites of pg_rewind are off',
    ['bad', replica, /checksums .*wal_log_hints/],
    ({ patroni }) =>
      Object.assign(recordedMember(patroni, replica).postgres ?? {}, { dataChecksums: false, walLogHints: false }),
  ),
  doctorCase('patroni.checksums', 'checksums are off', ['warning', replica, /checksums/], ({ patroni }) =>
    Object.assign(recordedMember(patroni, replica).postgres ?? {}, { dataChecksums: false }),
  ),
  doctorCase(
    'patroni.pending-restart',
    'the changed setting is known',
    ['warning', replica, /: max_connections 50 → 60$/],
    ({ patroni }) => {
      recordedMember(patroni, replica).pendingRestart = { max_connections: { old: '50', new: '60' } };
    },
  ),
  doctorCase(
    'patroni.pending-restart',
    'Patroni 3 does not name the setting',
    ['warning', replica, /^[^:]*restart[^:]*$/],
    ({ patroni }) => {
      recordedMember(patroni, replica).pendingRestart = {};
    },
  ),
  doctorCase('patroni.paused', 'the configuration sets pause', ['bad', null, /maintenance mode/], (facts) => {
    for (const { member } of facts.patroni)
      Object.assign(recordedStatusOf(facts, 'patroni', member).cluster ?? {}, { paused: true });
    recomputeReport(facts);
  }),
  doctorCase('patroni.paused', 'a member reports the pause', ['bad', null, /maintenance mode/], (facts) => {
    recordedStatusOf(facts, 'patroni', replica).paused = true;
    recomputeReport(facts);
  }),
  doctorCase(
    'patroni.nofailover',
    'every replica is tagged',
    ['bad', null, /^no replica.* patroni\d and patroni\d$/],
    (facts) => {
      for (const name of replicas) recordedStatusOf(facts, 'patroni', name).tags = { nofailover: true };
    },
  ),
  doctorCase(
    'patroni.patronictl',
    'a Python module is missing',
    ['warning', 'patroni1', /Python module cdiff/],
    ({ patroni }) => {
      recordedMember(patroni, 'patroni1').patronictl = {
        works: false,
        lastOutputLine: "ModuleNotFoundError: No module named 'cdiff'",
      };
    },
  ),
  doctorCase(
    'patroni.patronictl',
    'the executable is missing',
    ['warning', 'patroni1', /executable file not found$/],
    ({ patroni }) => {
      recordedMember(patroni, 'patroni1').patronictl = {
        works: false,
        lastOutputLine: 'exec: "patronictl": executable file not found',
      };
    },
  ),
  doctorCase(
    'patroni.timeline',
    'a replica is ahead of the leader',
    ['bad', replica, new RegExp(`timeline 99 \\(state: \\w+\\).* ${primary} .* \\d+$`)],
    detachOnTimeline(replica, 99),
  ),
  doctorCase(
    'patroni.timeline',
    'a replica is behind the leader',
    ['bad', other, /timeline 0 /],
    detachOnTimeline(other, 0),
  ),
  doctorCase(
    'patroni.slots',
    'an unused slot is far below the limit',
    ['warning', primary, /100M .* slot cdc\b.* 12m\b.* 256M/],
    (facts) => {
      const since = (facts.stackState?.snapshot.at ?? 0) - 720_000;
      leader(facts).postgres.slots.push({ ...unusedSlot('cdc'), heldBytes: 100 * 2 ** 20, since });
    },
  ),
  doctorCase(
    'patroni.slots',
    'the slot of a disconnected member is near the limit',
    ['warning', primary, new RegExp(`200M .* for ${replica}\\b.* 256M`)],
    (facts) => {
      const slot = leader(facts).postgres.slots.find(({ name }) => name === replica);
      Object.assign(slot ?? {}, { active: false, heldBytes: 200 * 2 ** 20 });
    },
  ),
  doctorCase('patroni.slots', 'a slot has lost its WAL', ['bad', primary, /slot cdc .* removed/], (facts) => {
    leader(facts).postgres.slots.push({ ...unusedSlot('cdc'), walStatus: 'lost' });
  }),
  doctorCase('patroni.archive', 'archiving fails', ['bad', primary, /archive/], (facts) => {
    leader(facts).postgres.archiveFailing = true;
  }),
  doctorCase('redis.masterauth', 'masterauth is missing', ['bad', 'redis1', /masterauth/], ({ redis }) =>
    Object.assign(recordedMember(redis, 'redis1'), { masterauthSet: false }),
  ),
  doctorCase('redis.requirepass', 'one node has no password', ['bad', null, /\bredis2\b/], ({ redis }) =>
    Object.assign(recordedMember(redis, 'redis2'), { requirepassSet: false }),
  ),
  doctorCase('redis.persistence', 'persistence is off', ['bad', 'redis1', /appendonly .*save/], ({ redis }) =>
    Object.assign(recordedMember(redis, 'redis1').config, { appendonly: 'no', save: '' }),
  ),
  doctorCase(
    'redis.replica-writable',
    'replica-read-only is off',
    ['warning', 'redis3', /accepts writes/],
    ({ redis }) => Object.assign(recordedMember(redis, 'redis3').config, { 'replica-read-only': 'no' }),
  ),
  doctorCase(
    'redis.no-candidate',
    'every replica has priority 0',
    ['bad', null, /replica-priority .*0 .*redis\d and redis\d$/],
    (facts) => {
      for (const { member } of facts.redis) {
        const status = recordedStatusOf(facts, 'redis', member);
        if (status.role === 'slave') status.neverMaster = true;
      }
    },
  ),
  doctorCase(
    'redis.password',
    'the password of a former master was changed',
    ['bad', 'redis2', /password.* before redis\d.* lost/],
    (facts) => {
      const row = facts.stackState?.snapshot.redis?.find(({ name }) => name === 'redis2');
      Object.assign(row?.reading ?? {}, { problem: { kind: 'unauthorized', message: 'WRONGPASS invalid' } });
      Object.assign(recordedStatusOf(facts, 'redis', 'redis2'), { role: 'master' });
      Object.assign(facts.stackState?.report.redis ?? {}, { master: 'redis3' });
    },
  ),
  doctorCase('redis.link', 'the master rejects the password', ['bad', 'redis2', /\(masterauth\)$/], (facts) =>
    breakReplicaLink(facts, [
      '1:S 22 Dec 2026 05:00:00.000 * MASTER <-> REPLICA sync started',
      '1:S 22 Dec 2026 05:00:00.001 # Unable to AUTH to MASTER: -WRONGPASS invalid username-password pair or user is disabled.',
    ]),
  ),
  doctorCase('redis.link', 'the replica is in a resync loop', ['bad', 'redis2', /full resync/], (facts) => {
    facts.stackState?.report.verdict.reasons.push({
      system: 'redis',
      code: 'redis.starting-over',
      level: 'degraded',
      member: 'redis2',
      text: 'redis2 keeps starting over: 3 full resynchronisations in 20 s, the last one 2 s ago',
    });
  }),
  doctorCase(
    'redis.link',
    'an unresponsive replica cannot write to its data directory',
    ['bad', 'redis2', /disk: Permission denied$/],
    (facts) => {
      breakReplicaLink(facts, [
        '5:S # Opening the temp file needed for MASTER <-> REPLICA synchronization: Permission denied',
      ]);
      const row = facts.stackState?.report.redis?.members.find(({ name }) => name === 'redis2');
      Object.assign(row ?? {}, { reading: 'failed', role: null, link: null });
    },
  ),
  doctorCase('redis.eviction', 'an eviction policy is set', ['warning', 'redis2', /allkeys-lru/], ({ redis }) =>
    Object.assign(recordedMember(redis, 'redis2').config, { 'maxmemory-policy': 'allkeys-lru' }),
  ),
  doctorCase(
    'sentinel.host-names',
    'the master is monitored by host name',
    ['bad', 'sentinel1', /paws .* redis1$/],
    ({ sentinel }) => {
      for (const each of recordedMember(sentinel, 'sentinel1').monitors) each.host = 'redis1';
    },
  ),
  doctorCase('sentinel.host-names', 'announce-hostnames is on', ['warning', 'sentinel2', /announces/], ({ sentinel }) =>
    Object.assign(recordedMember(sentinel, 'sentinel2'), { announceHostnames: true }),
  ),
  doctorCase('sentinel.host-names', 'resolve-hostnames is on', ['warning', 'sentinel2', /accepts/], ({ sentinel }) =>
    Object.assign(recordedMember(sentinel, 'sentinel2'), { resolveHostnames: true }),
  ),
  doctorCase(
    'sentinel.config-lost',
    'the file is not on a volume',
    ['bad', 'sentinel1', /\/data\/sentinel.conf/],
    ({ sentinel }) => Object.assign(recordedMember(sentinel, 'sentinel1'), { isConfigPersistent: false }),
  ),
  doctorCase(
    'sentinel.config-file-mount',
    'the file itself is mounted',
    ['bad', 'sentinel1', /\/data\/sentinel.conf/],
    ({ sentinel }) => Object.assign(recordedMember(sentinel, 'sentinel1'), { isConfigSingleFileMount: true }),
  ),
  doctorCase(
    'sentinel.auth-pass',
    'auth-pass is missing',
    ['bad', 'sentinel3', /auth-pass .* paws/],
    ({ sentinel }) => {
      for (const each of recordedMember(sentinel, 'sentinel3').monitors) each.authPassSet = false;
    },
  ),
  doctorCase(
    'sentinel.timings',
    'down-after-milliseconds is too short',
    ['warning', null, /500 ms: .* triggers a failover \(sentinel1, /],
    (facts) => changeMonitors(facts, { downAfterMs: 500 }),
  ),
  doctorCase(
    'sentinel.timings',
    'down-after-milliseconds is too long',
    ['warning', null, /2m: .* undetected/],
    (facts) => changeMonitors(facts, { downAfterMs: 120_000, failoverTimeoutMs: 600_000 }),
  ),
  doctorCase(
    'sentinel.timings',
    'failover-timeout is too short',
    ['warning', null, /^failover-timeout .* 10 s.* 3 times .* 5 s/],
    (facts) => changeMonitors(facts, { downAfterMs: 5_000 }),
  ),
  doctorCase('sentinel.tilt', 'a Sentinel is in TILT mode', ['warning', 'sentinel2', /TILT/], (facts) => {
    recordedStatusOf(facts, 'sentinel', 'sentinel2').tilt = true;
    recomputeReport(facts);
  }),
  doctorCase(
    'sentinel.masters-differ',
    'one of three Sentinels disagrees',
    ['bad', null, / redis\d; sentinel3 \w+ 10\.9\.9\.9:6379$/],
    (facts) => {
      for (const each of recordedStatusOf(facts, 'sentinel', 'sentinel3').masters as { address: string }[]) {
        each.address = '10.9.9.9:6379';
      }
      recomputeReport(facts);
    },
  ),
  doctorCase(
    'sentinel.stale',
    'a removed replica is still listed',
    ['warning', '10.9.9.9:6379', /replica of paws.* 10m\b.* sentinel1, sentinel2 and sentinel3$/],
    (facts) => changeMonitors(facts, { downPeers: [{ kind: 'replica', address: '10.9.9.9:6379', ms: 600_000 }] }),
  ),
  doctorCase('sentinel.few', 'there are two Sentinels', ['warning', null, /2 Sentinels .*paws/], (facts) =>
    changeMonitors(facts, { voters: 2 }),
  ),
  doctorCase(
    'sentinel.even-voters',
    'there are four Sentinels',
    ['warning', null, /paws .*\b4\b.*\b1\b.*\b3\b/],
    (facts) => changeMonitors(facts, { voters: 4 }),
  ),
  doctorCase(
    'sentinel.quorum',
    'the quorum is below a majority',
    ['warning', null, /paws .*1 of 3 on every .* majority .*2$/],
    (facts) => changeMonitors(facts, { quorum: 1 }),
  ),
  doctorCase(
    'sentinel.quorum',
    'the quorum requires every Sentinel',
    ['warning', null, /paws .*3 of 3 on every .* losing 1/],
    (facts) => changeMonitors(facts, { quorum: 3 }),
  ),
  doctorCase(
    'sentinel.quorum',
    'the quorum exceeds the number of Sentinels',
    ['bad', null, /paws .*5 of 3 on sentinel2: .* never/],
    quorumOf('sentinel2', 5),
  ),
  doctorCase(
    'sentinel.voters-differ',
    'one Sentinel counts removed peers',
    ['warning', null, /voters .* 3 on sentinel1, 5 on sentinel2 and 3 on sentinel3$/],
    ({ sentinel }) => {
      for (const each of recordedMember(sentinel, 'sentinel2').monitors) each.voters = 5;
    },
  ),
  doctorCase(
    'sentinel.settings-differ',
    'one Sentinel has a different quorum',
    ['warning', null, /quorum .* 2 on sentinel1, 3 on sentinel2 and 2 on sentinel3$/],
    quorumOf('sentinel2', 3),
  ),
  doctorCase(
    'patroni.stream',
    'the leader rejects the password',
    ['bad', replica, /password .* replicator$/],
    (facts) => {
      const row = facts.stackState?.report.patroni?.members.find(({ name }) => name === replica);
      if (row === undefined) throw new Error(`${replica} is not in the report`);
      Object.assign(row, { state: 'running' });
      facts.lastLogLines[row.container ?? ''] = [
        'FATAL:  could not connect to the primary server: FATAL:  password authentication failed for user "replicator"',
        'LOG:  waiting for WAL to become available at 0/6000000',
      ];
    },
  ),
  doctorCase(
    'containers.restart-loop',
    'the log shows the cause',
    ['bad', 'paws-sentinel1-1', /\(7 restarts\): .* resolve/],
    (facts) => {
      for (const container of facts.stackState?.snapshot.containers ?? []) {
        if (container.service === 'sentinel1') Object.assign(container, { state: 'restarting', restarts: 7 });
      }
      facts.lastLogLines['paws-sentinel1-1'] = ["# Can't resolve instance hostname.", 'Failed to configure'];
    },
  ),
];
