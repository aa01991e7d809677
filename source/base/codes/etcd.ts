import type { CodeRows } from './row.ts';

/** The codes of the findings of etcd. */
export const etcdCodes = {
  'etcd.no-quorum': {
    levels: ['down'],
    meaning:
      'Fewer than a majority of the voters are running or connected, so etcd rejects writes and Patroni cannot renew its leader key.',
    fix: 'Start the stopped members or repair the network.',
    kind: 'leaderless',
    traits: ['normal-at-start'],
  },
  'etcd.clusters': {
    levels: ['degraded', 'down'],
    meaning:
      'Members that should form one cluster have different cluster IDs. The level is degraded if exactly one of the clusters has a leader.',
    fix: 'Compare them with `etcdctl endpoint status --write-out=json`.',
    kind: 'misidentified',
    traits: ['acceptable', 'lasting'],
  },
  'etcd.duplicate-id': {
    levels: ['degraded'],
    meaning: "A member runs on a copy of another's data, and so has its id.",
    fix: 'Give it a data directory of its own.',
    kind: 'misidentified',
    traits: ['lasting'],
  },
  'etcd.no-leader': {
    levels: ['down'],
    meaning: 'A majority of the voters respond but have not elected a leader.',
    fix: 'This is normal for a second or two; if it lasts, check the network between them.',
    kind: 'leaderless',
    traits: ['normal-at-start', 'election'],
  },
  'etcd.leader-down': {
    levels: ['degraded'],
    meaning: 'The leader is down, and the other members have not elected a new one yet.',
    fix: 'Wait for the election, which takes about a second, and start the member.',
    kind: 'stopped',
    traits: ['normal-at-start', 'election', 'failed-poll'],
    action: 'container.start',
  },
  'etcd.no-space': {
    levels: ['down'],
    meaning: 'The database reached its quota (NOSPACE alarm), so etcd rejects writes.',
    fix: 'Use the action "Free space". Or compact, defragment one member at a time (the leader last) and disarm the alarm. As a long-term fix, raise `--quota-backend-bytes`.',
    traits: ['lasting'],
    action: 'etcd.free-space',
  },
  'etcd.corrupt': {
    levels: ['down'],
    meaning: "A member's data differs from the others' (CORRUPT alarm).",
    fix: "Find the member whose hash differs from the majority's: `etcdctl endpoint hashkv --cluster`",
    traits: ['lasting'],
    action: 'etcd.rejoin',
  },
  'etcd.alarm': {
    levels: ['down'],
    meaning: 'A member raised another alarm.',
    fix: 'List the alarms with `etcdctl alarm list`.',
    action: 'etcd.disarm',
  },
  'etcd.leader-disagreement': {
    levels: ['degraded'],
    meaning: 'Members report different leaders.',
    fix: 'This is normal during an election; if it lasts, check for a network partition.',
    kind: 'misdirected',
  },
  'etcd.member-no-leader': {
    levels: ['degraded'],
    meaning: 'A member responds but has no leader.',
    fix: 'Check its connection to the other members.',
    kind: 'detached',
    traits: ['normal-at-start', 'out-of-service'],
  },
  'etcd.replica-lagging': {
    levels: ['degraded'],
    meaning: 'A member is more than 5,000 Raft entries behind.',
    fix: 'Check its disk and network.',
    kind: 'lagging',
    traits: ['normal-at-start', 'out-of-service'],
  },
  'etcd.not-a-member': {
    levels: ['degraded'],
    meaning: "A container runs etcd but is not in the cluster's member list.",
    fix: 'Compare its `--initial-cluster` with `etcdctl member list` on another member.',
    traits: ['lasting'],
    action: 'etcd.rejoin',
  },
  'etcd.unknown-voter': {
    also: ['etcd.unknown-learner'],
    levels: ['ok', 'degraded'],
    meaning: 'etcd lists an unmonitored member.',
    fix: 'Start it; `etcdctl member list` shows its address.',
  },
  'etcd.even-voters': {
    levels: [],
    meaning: 'The number of voters is even, so one of them adds no fault tolerance.',
    traits: ['acceptable'],
  },
  'etcd.learner': {
    levels: [],
    meaning: 'A member is a learner, and does not count toward the quorum.',
    traits: ['acceptable'],
  },
  'etcd.slow-disk': {
    levels: [],
    meaning: "A member's disk writes are slow enough to cause elections.",
    traits: ['acceptable'],
  },
  'etcd.term-churn': {
    levels: [],
    meaning: 'The leader changes often.',
    traits: ['acceptable'],
  },
} as const satisfies CodeRows;
