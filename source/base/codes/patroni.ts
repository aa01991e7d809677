import type { CodeRows } from './row.ts';

/** The codes of the findings of Patroni. */
export const patroniCodes = {
  'patroni.no-leader': {
    levels: ['down'],
    meaning: 'No member holds the leader key or is primary, so writes fail.',
    fix: "This is normal for a few seconds during a failover. If it lasts, check the DCS and read the members' logs.",
    kind: 'leaderless',
    traits: ['normal-at-start', 'election'],
  },
  'patroni.no-candidate': {
    levels: ['down'],
    meaning:
      'There is no leader, and Patroni will promote none of the replicas: they are tagged `nofailover`, lag by more than `maximum_lag_on_failover`, or were not the sync standby.',
    fix: 'Bring the last leader back; `patronictl history` names it.',
    kind: 'leaderless',
  },
  'patroni.candidates-empty': {
    levels: ['down'],
    meaning: 'The last leader and its synchronous standby have no data, and Patroni promotes no other member.',
    fix: 'Bring the volumes back, or promote the remaining replica with the printed command.',
    traits: ['lasting'],
  },
  'patroni.data-missing': {
    levels: ['down'],
    meaning: 'No running member has data, and none runs initdb, because the DCS knows an earlier cluster.',
    fix: 'Bring the volumes back.',
    traits: ['lasting'],
  },
  'patroni.etcd-v2-off': {
    levels: ['degraded', 'down', 'unknown'],
    meaning: "Patroni is configured for etcd's v2 API, which etcd does not serve.",
    fix: 'Start etcd with `--enable-v2`.',
    traits: ['lasting'],
  },
  'patroni.etcd-address': {
    levels: ['degraded', 'down', 'unknown'],
    meaning: 'etcd advertises client URLs that Patroni cannot reach.',
    fix: 'Correct `--advertise-client-urls`.',
  },
  'patroni.duplicate-name': {
    levels: ['degraded', 'down', 'unknown'],
    meaning: 'Several members have the same name.',
    fix: 'Give each a `name` of its own.',
    traits: ['lasting'],
  },
  'patroni.advertised-address': {
    levels: ['degraded', 'down', 'unknown'],
    meaning: 'The leader advertises an address that its replicas cannot reach.',
    fix: 'Correct `postgresql.connect_address`.',
  },
  'patroni.leader-down': {
    levels: ['down'],
    meaning: 'The leader is stopped or disconnected, or both Patroni and PostgreSQL on it refuse connections.',
    fix: 'Start or reconnect it, or wait until its lease expires and a failover candidate takes over.',
    kind: 'stopped',
    traits: ['normal-at-start', 'election', 'failed-poll'],
    action: 'container.start',
  },
  'patroni.leader-unknown': {
    levels: ['unknown'],
    meaning: 'Some members answer, but none of them can read the cluster state.',
    fix: 'Check the DCS.',
    kind: 'leaderless',
    traits: ['normal-at-start', 'election'],
  },
  'patroni.leader-not-monitored': {
    levels: ['degraded'],
    meaning: 'The leader key is held by a member that paws-top does not monitor.',
    fix: 'Add that member or its host to the configuration.',
  },
  'patroni.split-brain': {
    levels: ['down'],
    meaning: 'Two or more PostgreSQL servers accept writes, and the writes to one side will be lost.',
    fix: 'Send all clients to the leader that `patronictl list` shows, and check why Patroni does not demote the other server.',
    kind: 'divided',
  },
  'patroni.multiple-primaries': {
    levels: ['degraded'],
    meaning: 'Two or more members report the primary role, but at most one is known to accept writes.',
    fix: 'Wait for the old leader to demote itself.',
    kind: 'divided',
  },
  'patroni.in-recovery': {
    levels: ['down'],
    meaning: "The leader's PostgreSQL is still in recovery.",
    fix: 'Wait for the promotion to finish or, if it has stepped down, restore the DCS.',
    kind: 'uncoordinated',
    traits: ['normal-at-start', 'election'],
  },
  'patroni.postgres-not-running': {
    levels: ['down'],
    meaning: "The leader's PostgreSQL is stopped, starting or crashed.",
    fix: 'If Patroni does not restart it, correct what its log reports.',
    kind: 'silent',
    traits: ['normal-at-start', 'unqueryable'],
  },
  'patroni.postgres-refused': {
    levels: ['degraded', 'down'],
    meaning: 'Patroni answers, but its PostgreSQL refuses connections (down on the leader).',
    fix: 'Correct what its log reports; `paws-top logs` has all of it.',
    kind: 'silent',
    traits: ['normal-at-start', 'failed-poll', 'unqueryable'],
  },
  'patroni.postgres-unavailable': {
    levels: ['degraded'],
    meaning: 'Patroni answers, but paws-top cannot query its PostgreSQL.',
    fix: 'The message gives the error; check the credentials, the port and the load.',
    traits: ['normal-at-start', 'failed-poll', 'unqueryable', 'login'],
  },
  'patroni.no-sync-standby': {
    levels: ['degraded'],
    meaning:
      'Synchronous mode is on, but Patroni has not picked a sync standby yet, so new writes are only on the leader.',
    fix: 'Wait for its next cycle, or remove a `nosync` tag if every replica has one.',
    kind: 'short',
    traits: ['normal-at-start', 'out-of-service'],
  },
  'patroni.sync-standby-missing': {
    levels: ['degraded', 'down'],
    meaning: 'Commits wait, or will wait, for a sync standby that is not connected.',
    fix: 'Start a replica.',
    kind: 'short',
  },
  'patroni.etcd-no-quorum': {
    levels: ['degraded'],
    meaning: 'The leader cannot renew its lease and will step down, unless failsafe mode is active.',
    fix: "Restore etcd's quorum.",
    kind: 'uncoordinated',
    traits: ['normal-at-start'],
  },
  'patroni.etcd-read-only': {
    levels: ['degraded'],
    meaning: 'etcd refuses writes, so no failover is possible.',
    fix: "Correct the cause of etcd's alarm.",
    kind: 'uncoordinated',
  },
  'patroni.dcs-no-quorum': {
    levels: ['degraded'],
    meaning: "Too few of Raft's voters are running, so no member can hold the leader key.",
    fix: 'Start the voters that are down.',
    kind: 'leaderless',
  },
  'patroni.dcs-unreachable': {
    levels: ['degraded'],
    meaning: 'No member has reached a DCS that paws-top does not monitor for 5 s.',
    fix: 'Check the DCS and the network.',
    see: 'verdicts.md#patroni',
    kind: 'uncoordinated',
    traits: ['election'],
  },
  'patroni.source-not-streaming': {
    levels: ['degraded'],
    meaning: 'The leader of a standby cluster receives no WAL from its source.',
    fix: 'Correct what its log reports; `paws-top logs` has all of it.',
    kind: 'detached',
  },
  'patroni.maintenance': {
    levels: ['degraded', 'down'],
    meaning:
      'Maintenance mode is on, so there is no automatic failover, and a stopped PostgreSQL is not started. It is down if no primary runs.',
    fix: 'Use the action "Maintenance off" or `patronictl resume`.',
    traits: ['acceptable', 'lasting', 'self-explaining'],
    action: 'patroni.resume',
  },
  'patroni.not-streaming': {
    levels: ['degraded'],
    meaning: 'A replica is not streaming from the leader.',
    fix: "Correct what its log or the leader's reports.",
    kind: 'detached',
    traits: ['normal-at-start', 'out-of-service'],
  },
  'patroni.stream-dropped': {
    levels: ['degraded'],
    meaning: 'A replica reports that it is streaming, but the leader does not list it and sends it nothing.',
    fix: 'Check the network between them, or restart the replica.',
    kind: 'detached',
    traits: ['out-of-service'],
  },
  'patroni.old-timeline': {
    levels: ['degraded'],
    meaning: 'A replica has not followed the last failover.',
    fix: 'If that lasts, read its log for what holds up its replay.',
    kind: 'detached',
  },
  'patroni.restricted-replica': {
    levels: ['ok'],
    meaning: 'A replica is deliberately delayed, or excluded from failovers by its tags.',
  },
  'patroni.slot-inactive': {
    levels: ['degraded'],
    meaning: 'No standby uses a permanent physical slot of a cluster that is watched by address.',
    fix: 'Start the standby.',
    kind: 'short',
    traits: ['acceptable'],
  },
  'patroni.member-dropped': {
    levels: ['degraded'],
    meaning: 'The leader keeps an inactive slot for a name that Patroni does not list.',
    fix: 'Start that member. Patroni 4 keeps the slot for `member_slots_ttl`; older versions drop it at once. Not reported for containers and pods.',
    traits: ['out-of-service'],
  },
  'patroni.bootstrap-ignored': {
    levels: ['ok'],
    meaning:
      '`bootstrap.dcs` has a setting that the running cluster lacks. Patroni reads that section only when it creates the cluster.',
    fix: 'Set it with `patronictl edit-config`.',
  },
  'patroni.not-checked': {
    levels: ['ok'],
    meaning: "A member's PostgreSQL refuses a view or function.",
    fix: 'The text says what is not checked.',
  },
  'patroni.async': {
    levels: [],
    meaning: 'Synchronous mode is off, so a failover can lose acknowledged writes.',
    traits: ['acceptable'],
  },
  'patroni.checksums': {
    levels: [],
    meaning: 'Data checksums are off, so corrupt pages go unnoticed.',
    traits: ['acceptable'],
  },
  'patroni.logical-slots': {
    levels: [],
    meaning: 'A logical replication slot would not survive a failover.',
    traits: ['acceptable'],
  },
  'patroni.patronictl': {
    levels: [],
    meaning: 'patronictl does not start in the container.',
    traits: ['acceptable'],
  },
  'patroni.pending-restart': {
    levels: [],
    meaning: 'A setting is waiting for a restart.',
    traits: ['acceptable'],
  },
  'patroni.rewind': {
    levels: [],
    meaning: 'A former leader cannot be rewound, so it may be unable to rejoin.',
    traits: ['acceptable'],
  },
  'patroni.synchronous-commit': {
    levels: [],
    meaning: 'Commits do not wait for the sync standby.',
    traits: ['acceptable'],
  },
  'patroni.ttl-rule': {
    levels: [],
    meaning: '`ttl` leaves the leader too little time to renew its key.',
    traits: ['acceptable'],
  },
  'patroni.archive-failing': {
    levels: [],
    meaning: 'The last attempt to archive WAL failed.',
  },
} as const satisfies CodeRows;
