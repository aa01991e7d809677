import type { DoctorFacts } from '../../source/doctor/facts-types.ts';
import { report } from '../../source/stack/assess.ts';
import type { Snapshot } from '../../source/stack/snapshot.ts';
import type { CheckProblem } from '../../source/systems/kit/check.ts';
import { alteredFacts, recordedMember, recordedStatusOf } from './healthy.ts';

/** One doctor test case: the healthy stack with a single change, and the expected findings. */
export type DoctorCase = {
  readonly id: string;
  readonly when: string;
  readonly facts: DoctorFacts;
  readonly found: readonly (Pick<CheckProblem, 'level' | 'subject'> & { readonly text: RegExp })[];
};

export const doctorCase = (
  id: string,
  when: string,
  [level, subject, text]: readonly [CheckProblem['level'], string | null, RegExp],
  change: Parameters<typeof alteredFacts>[0],
): DoctorCase => ({ id, when, facts: alteredFacts(change), found: [{ level, subject, text }] });

const leader = (facts: Parameters<Parameters<typeof alteredFacts>[0]>[0]) => {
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

const changePatroniConfig = (
  facts: Parameters<Parameters<typeof alteredFacts>[0]>[0],
  change: Record<string, unknown>,
) => {
  for (const member of facts.patroni) Object.assign(member.config ?? {}, change);
};
const changeMonitors = (facts: Parameters<Parameters<typeof alteredFacts>[0]>[0], change: Record<string, unknown>) => {
  for (const { monitors } of facts.sentinel) for (const each of monitors) Object.assign(each, change);
};
const quorumOf = (name: string, quorum: number) => (facts: Parameters<Parameters<typeof alteredFacts>[0]>[0]) => {
  for (const each of recordedMember(facts.sentinel, name).monitors) each.quorum = quorum;
};

const extraEtcdMember = { memberId: 'f00', name: 'etcd4', clientUrls: [], peerUrls: [] };

const breakReplicaLink = (facts: Parameters<Parameters<typeof alteredFacts>[0]>[0], lines: string[]) => {
  const row = facts.seen?.report.redis?.members.find(({ name }) => name === 'redis2');
  Object.assign(row ?? {}, { role: 'slave', link: 'down' });
  facts.lastLines[row?.container ?? ''] = lines;
};

const unusedSlot = (name: string) => ({ name, active: false, walStatus: 'extended', heldBytes: null, since: null });

/** A replica whose link has since recovered, on a machine that is too busy to answer. */
export const recoveredSlowReplica = alteredFacts((facts) => {
  breakReplicaLink(facts, [
    '7:S # Error condition on socket for SYNC: Connection refused',
    '7:S * MASTER <-> REPLICA sync: Finished with success',
  ]);
  const row = facts.seen?.report.redis?.members.find(({ name }) => name === 'redis2');
  Object.assign(row ?? {}, { reading: 'failed' });
});

/** Recomputes the report after a member's status has been changed. */
const recomputeReport = (facts: Parameters<Parameters<typeof alteredFacts>[0]>[0]) => {
  if (facts.seen !== null) Object.assign(facts.seen, { report: report(facts.seen.snapshot as Snapshot) });
};

export const cases: readonly DoctorCase[] = [
  doctorCase('machine.unhealed', 'an undo failed', ['bad', null, /partition: redis1/], (facts) => {
    Object.assign(facts.seen?.snapshot ?? {}, {
      unhealed: [{ what: 'partition: redis1', since: 0, error: 'no iptables' }],
    });
  }),
  doctorCase(
    'patroni.writes',
    'behind a lock',
    ['warning', primary, /has 4 sessions waiting for a lock, .* in the way is psql \(pid 17\)/],
    (facts) => {
      const row = facts.seen?.snapshot.patroni?.find(({ name }) => name === primary);
      const by = { pid: 17, application: 'psql', state: 'idle in transaction', ms: 60_000 };
      Object.assign(row?.postgres.value ?? {}, { held: { locks: { sessions: 4, ms: 50_000, by } } });
      recomputeReport(facts);
    },
  ),
  doctorCase(
    'redis.writes',
    'after a failed snapshot',
    ['bad', 'redis1', /refuses writes: its last snapshot could not be written/],
    (facts) => {
      Object.assign(recordedStatusOf(facts, 'redis', 'redis1'), { full: 'snapshot' });
      recomputeReport(facts);
    },
  ),
  doctorCase(
    'etcd.slow-disk',
    'one disk, slow for all',
    ['warning', null, /etcd1 \(up to 512 ms\), etcd2 .* and etcd3 .*; etcd1, etcd2 and etcd3 share one disk/],
    ({ etcd }) => {
      for (const member of etcd) member.fsyncP99Ms = 512;
    },
  ),
  doctorCase(
    'etcd.slow-disk',
    'a slow disk of its own',
    ['warning', null, /^one fsync in a hundred is slow on etcd2 \(over 8 s\)$/],
    ({ etcd }) =>
      Object.assign(recordedMember(etcd, 'etcd2'), { fsyncP99Ms: Number.MAX_SAFE_INTEGER, device: '65040' }),
  ),
  doctorCase(
    'etcd.space',
    'more than four fifths of the quota',
    ['warning', 'etcd3', /^its database has 240M, 93 % of its quota of 256M$/],
    ({ etcd }) => Object.assign(recordedMember(etcd, 'etcd3'), { dbBytes: 240 * 2 ** 20 }),
  ),
  doctorCase('etcd.space', 'the alarm', ['bad', null, /^etcd takes no writes: NOSPACE, raised by etcd1$/], (facts) => {
    const { memberId } = recordedStatusOf(facts, 'etcd', 'etcd1');
    for (const name of ['etcd1', 'etcd2'])
      recordedStatusOf(facts, 'etcd', name).alarms = [{ memberId, alarm: 'NOSPACE' }];
  }),
  doctorCase(
    'etcd.clusters',
    'another id',
    ['bad', null, /of 2 clusters: etcd1 and etcd2 of \w+, etcd3 of beef$/],
    ({ etcd }) => Object.assign(recordedMember(etcd, 'etcd3'), { clusterId: 'beef' }),
  ),
  doctorCase(
    'etcd.term-churn',
    'in the first hour',
    ['warning', null, /^etcd1 has seen 12 changes of leader in 5m$/],
    ({ etcd }) => Object.assign(recordedMember(etcd, 'etcd1'), { leaderChanges: 12, uptimeMs: 300_000 }),
  ),
  doctorCase(
    'etcd.term-churn',
    'all day long',
    ['warning', null, /^etcd2 has seen 400 changes of leader in 1d$/],
    ({ etcd }) => Object.assign(recordedMember(etcd, 'etcd2'), { leaderChanges: 400, uptimeMs: 86_400_000 }),
  ),
  doctorCase(
    'etcd.even-voters',
    'a fourth voter',
    ['warning', null, /^4 members vote: 1 may be lost, as with 3$/],
    (facts) => {
      for (const { roster } of facts.etcd) roster?.push({ ...extraEtcdMember, learner: false });
    },
  ),
  doctorCase('etcd.learner', 'one that was never promoted', ['warning', 'etcd4', /^it is a learner/], (facts) => {
    for (const { roster } of facts.etcd) roster?.push({ ...extraEtcdMember, learner: true });
  }),
  doctorCase(
    'patroni.ttl-rule',
    'a long patience',
    ['bad', null, /^ttl is 20 s, .* loop_wait 2 s .* 10 s take 22 s$/],
    (facts) => changePatroniConfig(facts, { retry_timeout: 10 }),
  ),
  doctorCase(
    'patroni.async',
    'asynchronous',
    ['warning', null, /may lose 1\.0M of WAL .* in the last 20 s before it/],
    (facts) => changePatroniConfig(facts, { synchronous_mode: false }),
  ),
  doctorCase('patroni.synchronous-commit', 'off', ['bad', primary, /^synchronous_commit is off/], (facts) => {
    leader(facts).postgres.settings.synchronous_commit = 'off';
  }),
  doctorCase('patroni.rewind', 'not wanted', ['warning', null, /^pg_rewind is not used by patroni\d$/], ({ patroni }) =>
    Object.assign(recordedMember(patroni, replica), { usesRewind: false }),
  ),
  doctorCase(
    'patroni.rewind',
    'not possible',
    ['bad', replica, /neither data checksums nor wal_log_hints/],
    ({ patroni }) =>
      Object.assign(recordedMember(patroni, replica).postgres ?? {}, { dataChecksums: false, walLogHints: false }),
  ),
  doctorCase('patroni.checksums', 'off', ['warning', replica, /^its data has no checksums$/], ({ patroni }) =>
    Object.assign(recordedMember(patroni, replica).postgres ?? {}, { dataChecksums: false }),
  ),
  doctorCase(
    'patroni.pending-restart',
    'with its reason',
    ['warning', replica, /^it waits for a restart: max_connections 50 → 60$/],
    ({ patroni }) => {
      recordedMember(patroni, replica).pendingRestart = { max_connections: { old: '50', new: '60' } };
    },
  ),
  doctorCase(
    'patroni.pending-restart',
    'of Patroni 3',
    ['warning', replica, /^it waits for a restart$/],
    ({ patroni }) => {
      recordedMember(patroni, replica).pendingRestart = {};
    },
  ),
  doctorCase('patroni.paused', 'by the settings', ['bad', null, /^the cluster is in maintenance mode/], (facts) =>
    changePatroniConfig(facts, { pause: true }),
  ),
  doctorCase('patroni.paused', 'as a member says', ['bad', null, /^the cluster is in maintenance mode/], (facts) => {
    recordedStatusOf(facts, 'patroni', replica).paused = true;
  }),
  doctorCase(
    'patroni.nofailover',
    'everywhere',
    ['bad', null, /^no replica may take over: \w+ and \w+ tagged nofailover$/],
    (facts) => {
      for (const name of replicas) recordedStatusOf(facts, 'patroni', name).tags = { nofailover: true };
    },
  ),
  doctorCase(
    'patroni.nofailover',
    'on one, by priority',
    ['warning', null, /^not every replica may take over: \w+ tagged/],
    (facts) => {
      recordedStatusOf(facts, 'patroni', replica).tags = { failover_priority: 0 };
    },
  ),
  doctorCase(
    'patroni.patronictl',
    'a module is missing',
    ['warning', 'patroni1', /^patronictl does not start: the Python module cdiff is missing$/],
    ({ patroni }) => {
      recordedMember(patroni, 'patroni1').patronictl = {
        works: false,
        said: "ModuleNotFoundError: No module named 'cdiff'",
      };
    },
  ),
  doctorCase(
    'patroni.patronictl',
    'it is not there',
    ['warning', 'patroni1', /^patronictl does not start: .* not found$/],
    ({ patroni }) => {
      recordedMember(patroni, 'patroni1').patronictl = {
        works: false,
        said: 'exec: "patronictl": executable file not found',
      };
    },
  ),
  doctorCase(
    'patroni.timeline',
    'ahead of the leader',
    ['bad', replica, /^it is on timeline 99, \w+ leads on \d+ \(it says: \w+\)$/],
    ({ patroni }) => Object.assign(recordedMember(patroni, replica), { timeline: 99, streaming: false }),
  ),
  doctorCase('patroni.timeline', 'left behind', ['bad', other, /^it is on timeline 0, /], ({ patroni }) =>
    Object.assign(recordedMember(patroni, other), { timeline: 0, streaming: false }),
  ),
  doctorCase(
    'patroni.slots',
    'held for nobody, long before the limit',
    [
      'warning',
      primary,
      /^it keeps 100M of WAL for the slot cdc, from which nobody has read for 12m; from 256M on it is/,
    ],
    (facts) => {
      const since = (facts.seen?.snapshot.at ?? 0) - 720_000;
      leader(facts).postgres.slots.push({ ...unusedSlot('cdc'), heldBytes: 100 * 2 ** 20, since });
    },
  ),
  doctorCase(
    'patroni.slots',
    'of a member that is away, near the limit',
    ['warning', primary, new RegExp(`^it keeps 200M of WAL for ${replica}, which has been away; from 256M on`)],
    (facts) => {
      const slot = leader(facts).postgres.slots.find(({ name }) => name === replica);
      Object.assign(slot ?? {}, { active: false, heldBytes: 200 * 2 ** 20 });
    },
  ),
  doctorCase(
    'patroni.slots',
    'given up',
    ['bad', primary, /^it drops, or has dropped, WAL that the slot cdc still needs$/],
    (facts) => {
      leader(facts).postgres.slots.push({ ...unusedSlot('cdc'), walStatus: 'lost' });
    },
  ),
  doctorCase(
    'patroni.archive',
    'failing',
    ['bad', primary, /^its last WAL segment could not be archived$/],
    (facts) => {
      leader(facts).postgres.archiveFailing = true;
    },
  ),
  doctorCase('redis.masterauth', 'missing', ['bad', 'redis1', /^it has no masterauth/], ({ redis }) =>
    Object.assign(recordedMember(redis, 'redis1'), { masterauthSet: false }),
  ),
  doctorCase('redis.requirepass', 'on some', ['bad', null, /^no password on redis2, one on the others$/], ({ redis }) =>
    Object.assign(recordedMember(redis, 'redis2'), { requirepassSet: false }),
  ),
  doctorCase('redis.persistence', 'off', ['bad', 'redis1', /^it keeps nothing on disk/], ({ redis }) =>
    Object.assign(recordedMember(redis, 'redis1').config, { appendonly: 'no', save: '' }),
  ),
  doctorCase(
    'redis.replica-writable',
    'no',
    ['warning', 'redis3', /^it takes writes also as a replica$/],
    ({ redis }) => Object.assign(recordedMember(redis, 'redis3').config, { 'replica-read-only': 'no' }),
  ),
  doctorCase(
    'redis.no-candidate',
    'priority 0',
    ['bad', null, /^no replica may be promoted: .* is 0 on redis\d and redis\d$/],
    (facts) => {
      for (const { member, config } of facts.redis) {
        if (recordedStatusOf(facts, 'redis', member).role === 'slave') config['replica-priority'] = '0';
      }
    },
  ),
  doctorCase(
    'redis.password',
    'changed at the master, which was replaced',
    [
      'bad',
      'redis2',
      /^it wants another password .* started with; if it was master before redis\d, what it still takes/,
    ],
    (facts) => {
      const row = facts.seen?.snapshot.redis?.find(({ name }) => name === 'redis2');
      Object.assign(row?.reading ?? {}, { problem: { kind: 'unauthorized', message: 'WRONGPASS invalid' } });
      Object.assign(recordedStatusOf(facts, 'redis', 'redis2'), { role: 'master' });
      Object.assign(facts.seen?.report.redis ?? {}, { master: 'redis3' });
    },
  ),
  doctorCase(
    'redis.link',
    'its password refused',
    ['bad', 'redis2', /^it has no link to its master: its master refuses the password that it has \(masterauth\)$/],
    (facts) =>
      breakReplicaLink(facts, [
        '1:S 22 Dec 2026 05:00:00.000 * MASTER <-> REPLICA sync started',
        '1:S 22 Dec 2026 05:00:00.001 # Unable to AUTH to MASTER: -WRONGPASS invalid username-password pair or user is disabled.',
      ]),
  ),
  doctorCase(
    'redis.link',
    'cut off again and again',
    ['bad', 'redis2', /^it copies all of its master again and again/],
    (facts) =>
      breakReplicaLink(
        facts,
        Array(3).fill('1:S 22 Dec 2026 05:00:00.000 * MASTER <-> REPLICA sync: Loading DB in memory'),
      ),
  ),
  doctorCase(
    'redis.link',
    'silent while it tries to copy into a folder that it may not write',
    [
      'bad',
      'redis2',
      /^it has no link to its master: it cannot write what it copies from its master: Permission denied$/,
    ],
    (facts) => {
      breakReplicaLink(facts, [
        '5:S # Opening the temp file needed for MASTER <-> REPLICA synchronization: Permission denied',
      ]);
      const row = facts.seen?.report.redis?.members.find(({ name }) => name === 'redis2');
      Object.assign(row ?? {}, { reading: 'failed', role: null, link: null });
    },
  ),
  doctorCase('redis.eviction', 'a cache', ['warning', 'redis2', /^it drops keys .* \(allkeys-lru\)$/], ({ redis }) =>
    Object.assign(recordedMember(redis, 'redis2').config, { 'maxmemory-policy': 'allkeys-lru' }),
  ),
  doctorCase(
    'sentinel.host-names',
    'monitored',
    ['bad', 'sentinel1', /^it knows the master of paws as redis1$/],
    ({ sentinel }) => {
      for (const each of recordedMember(sentinel, 'sentinel1').monitors) each.host = 'redis1';
    },
  ),
  doctorCase(
    'sentinel.host-names',
    'announced',
    ['warning', 'sentinel2', /^it tells others names instead/],
    ({ sentinel }) => Object.assign(recordedMember(sentinel, 'sentinel2'), { announceHostnames: true }),
  ),
  doctorCase(
    'sentinel.host-names',
    'taken',
    ['warning', 'sentinel2', /^it takes names for addresses$/],
    ({ sentinel }) => Object.assign(recordedMember(sentinel, 'sentinel2'), { resolveHostnames: true }),
  ),
  doctorCase(
    'sentinel.config-lost',
    'in the container',
    ['bad', 'sentinel1', /^its configuration, \/data\/sentinel.conf, goes/],
    ({ sentinel }) => Object.assign(recordedMember(sentinel, 'sentinel1'), { configKept: false }),
  ),
  doctorCase(
    'sentinel.config-file-mount',
    'one file',
    ['bad', 'sentinel1', /^its \/data\/sentinel.conf is mounted by itself/],
    ({ sentinel }) => Object.assign(recordedMember(sentinel, 'sentinel1'), { configMountedAlone: true }),
  ),
  doctorCase('sentinel.auth-pass', 'missing', ['bad', 'sentinel3', /^it has no auth-pass for paws/], ({ sentinel }) => {
    for (const each of recordedMember(sentinel, 'sentinel3').monitors) each.authPassSet = false;
  }),
  doctorCase(
    'sentinel.timings',
    'hasty',
    ['warning', null, /is 500 ms: a pause of that length is a failover \(sentinel1, /],
    (facts) => changeMonitors(facts, { downAfterMs: 500 }),
  ),
  doctorCase('sentinel.timings', 'patient', ['warning', null, /is 2m: so long nobody notices/], (facts) =>
    changeMonitors(facts, { downAfterMs: 120_000, failoverTimeoutMs: 600_000 }),
  ),
  doctorCase(
    'sentinel.timings',
    'no time for a failover',
    ['warning', null, /^failover-timeout of paws, 10 s, is less than 3 times .* 5 s/],
    (facts) => changeMonitors(facts, { downAfterMs: 5_000 }),
  ),
  doctorCase('sentinel.tilt', 'tilted', ['warning', 'sentinel2', /^it is in TILT/], (facts) => {
    recordedStatusOf(facts, 'sentinel', 'sentinel2').tilt = true;
  }),
  doctorCase(
    'sentinel.masters-differ',
    'one of three',
    ['bad', null, /sentinel3 says 10\.9\.9\.9:6379, the others redis\d$/],
    (facts) => {
      for (const each of recordedStatusOf(facts, 'sentinel', 'sentinel3').masters as { address: string }[]) {
        each.address = '10.9.9.9:6379';
      }
    },
  ),
  doctorCase(
    'sentinel.stale',
    'a replica that is gone',
    [
      'warning',
      '10.9.9.9:6379',
      /^a replica of paws, silent for 10m, but not forgotten by sentinel1, sentinel2 and sentinel3$/,
    ],
    (facts) => changeMonitors(facts, { silent: [{ kind: 'replica', address: '10.9.9.9:6379', ms: 600_000 }] }),
  ),
  doctorCase('sentinel.few', 'two', ['warning', null, /^only 2 Sentinels watch paws$/], (facts) =>
    changeMonitors(facts, { voters: 2 }),
  ),
  doctorCase(
    'sentinel.even-voters',
    'four',
    ['warning', null, /^4 Sentinels vote on paws: 1 may be lost, as with 3$/],
    (facts) => changeMonitors(facts, { voters: 4 }),
  ),
  doctorCase(
    'sentinel.quorum',
    'below a majority',
    ['warning', null, /^quorum 1 for paws on every Sentinel, of 3 voters: a majority is 2$/],
    (facts) => changeMonitors(facts, { quorum: 1 }),
  ),
  doctorCase(
    'sentinel.quorum',
    'all of them',
    ['warning', null, /^quorum 3 for paws on every .*: losing one stops every failover$/],
    (facts) => changeMonitors(facts, { quorum: 3 }),
  ),
  doctorCase(
    'sentinel.quorum',
    'more than there are',
    ['bad', null, /^quorum 5 for paws on sentinel2, of 3 voters: .* never replaced$/],
    quorumOf('sentinel2', 5),
  ),
  doctorCase(
    'sentinel.voters-differ',
    'a phantom',
    ['warning', null, /^voters for paws is 3 on sentinel1, 5 on sentinel2 and 3 on sentinel3$/],
    ({ sentinel }) => {
      for (const each of recordedMember(sentinel, 'sentinel2').monitors) each.voters = 5;
    },
  ),
  doctorCase(
    'sentinel.settings-differ',
    'one was set',
    ['warning', null, /^quorum for paws is 2 on sentinel1, 3 on sentinel2 and 2 on sentinel3$/],
    quorumOf('sentinel2', 3),
  ),
  doctorCase(
    'patroni.stream',
    'its password refused',
    ['bad', replica, /^it cannot stream: its leader refuses the password of replicator$/],
    (facts) => {
      const row = facts.seen?.report.patroni?.members.find(({ name }) => name === replica);
      if (row === undefined) throw new Error(`${replica} is not in the report`);
      Object.assign(row, { state: 'running' });
      facts.lastLines[row.container ?? ''] = [
        'FATAL:  could not connect to the primary server: FATAL:  password authentication failed for user "replicator"',
        'LOG:  waiting for WAL to become available at 0/6000000',
      ];
    },
  ),
  doctorCase(
    'containers.restart-loop',
    'with its cause',
    ['bad', 'paws-sentinel1-1', /^it starts again and again \(7 restarts\): Sentinel cannot resolve the host name/],
    (facts) => {
      for (const { container } of facts.containers) {
        if (container.service === 'sentinel1') Object.assign(container, { state: 'restarting', restarts: 7 });
      }
      facts.lastLines['paws-sentinel1-1'] = ["# Can't resolve instance hostname.", 'Failed to configure'];
    },
  ),
];
