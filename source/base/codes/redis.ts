import type { CodeRows } from './row.ts';

/** The codes of the findings of Redis. */
export const redisCodes = {
  'redis.leader-down': {
    levels: ['down'],
    meaning: 'The master is down and has not been replaced.',
    fix: 'Start or resume it before any stopped replica. `paws-top up` starts the node with the newest data first.',
    kind: 'stopped',
    traits: ['normal-at-start', 'election', 'failed-poll'],
    action: 'container.start',
  },
  'redis.not-checked': {
    levels: ['ok'],
    meaning: "`INFO` is renamed or denied, so only the master's role is known.",
  },
  'redis.masterauth': {
    levels: ['ok'],
    meaning: 'A node requires a password but has no `masterauth`, so it could not replicate after a failover.',
    fix: 'Set `masterauth` on every node.',
    traits: ['acceptable'],
  },
  'redis.no-leader': {
    levels: ['down'],
    meaning: 'Every responding node is a replica.',
    fix: 'Check the Sentinels, and compare `master_host` and the offsets in `INFO replication` on each node.',
    kind: 'leaderless',
    traits: ['normal-at-start', 'election'],
  },
  'redis.choice-needed': {
    levels: ['degraded', 'down'],
    meaning: 'A node of the included stack waits, because no node is known to have every write.',
    fix: 'Start the other nodes, or choose with `paws-top up --leader NAME`.',
    see: 'data-safety.md#the-order-of-a-start',
    traits: ['lasting'],
  },
  'redis.split-brain': {
    levels: ['down'],
    meaning: 'Two or more masters that belong together accept writes, and the writes to all but one will be lost.',
    fix: "Send all clients to one master, and save the other's data with `redis-cli --rdb FILE`. If the Sentinels do not demote it within about 10 s, check that they can reach it and log in.",
    see: 'verdicts.md#split-brains',
  },
  'redis.multiple-primaries': {
    levels: ['degraded'],
    meaning: 'A second node reports being master but rejects writes.',
    fix: 'Wait for the Sentinels to demote it.',
  },
  'redis.leader-disagreement': {
    levels: ['degraded', 'down'],
    meaning:
      'A node reports being master, but the Sentinels name another. The level is down if their master is down, is a replica that they have flagged, or is outside the stack and does not answer them.',
    fix: 'Wait for the failover to end; if it lasts, compare `INFO replication` on each node.',
    kind: 'misdirected',
  },
  'redis.leader-not-monitored': {
    levels: ['ok', 'degraded'],
    meaning: 'The replicas replicate from a master that is not a Redis server in this stack.',
    fix: 'Add it to the stack; on a managed service, this is only a note.',
  },
  'redis.link-down': {
    levels: ['degraded'],
    meaning: 'A replica (or a KeyDB active replica) has lost its replication link, or has not yet established it.',
    fix: "Correct what its log or the master's reports.",
    kind: 'detached',
    traits: ['normal-at-start', 'out-of-service', 'hinders-clients'],
  },
  'redis.wrong-master': {
    levels: ['degraded'],
    meaning: 'A replica replicates from a node other than the master.',
    fix: 'The Sentinels normally correct this; otherwise check `replicaof` in its configuration.',
  },
  'redis.replica-lagging': {
    levels: ['degraded'],
    meaning: 'A replica is more than 16 MB behind.',
    fix: 'Check its load and network.',
    kind: 'lagging',
    traits: ['normal-at-start', 'out-of-service'],
  },
  'redis.not-serving': {
    levels: ['degraded', 'down'],
    meaning:
      'A server answers every new client with an error, such as `BUSY` or `max number of clients reached`; down if it is a master or the only server.',
    fix: 'Stop a script with `SCRIPT KILL` or `FUNCTION KILL`, or raise `maxclients`.',
    kind: 'silent',
  },
  'redis.loading': {
    levels: ['degraded', 'down'],
    meaning: 'A node is loading its data; down if it is the master.',
    fix: 'Wait for it to finish.',
    kind: 'silent',
    traits: ['normal-at-start'],
  },
  'redis.writes-unacknowledged': {
    levels: ['degraded', 'down'],
    meaning: "The master does not acknowledge paws-top's test writes (down after 10 s).",
    fix: "Correct what the error names, or read the master's log.",
    kind: 'clients',
    traits: ['hinders-clients'],
  },
  'redis.out-of-memory': {
    levels: ['degraded', 'down'],
    meaning: 'The master reached `maxmemory` with the policy `noeviction` and rejects writes.',
    fix: 'Raise `maxmemory`.',
    traits: ['lasting'],
  },
  'redis.disk-error': {
    levels: ['degraded', 'down'],
    meaning: 'The master cannot write its append-only file and rejects writes.',
    fix: 'Free up disk space.',
    traits: ['lasting'],
  },
  'redis.snapshot-failed': {
    levels: ['degraded', 'down'],
    meaning: 'The last snapshot failed and `stop-writes-on-bgsave-error` is on.',
    fix: 'Make the data directory writable, free up space, and run `BGSAVE`.',
    traits: ['lasting'],
  },
  'redis.too-few-replicas': {
    levels: ['degraded', 'down'],
    meaning: 'Fewer replicas than `min-replicas-to-write` are in sync, so the master rejects writes.',
    fix: 'Start the replicas.',
    kind: 'short',
  },
  'redis.stale-address': {
    levels: ['down'],
    meaning: 'The nodes of a Redis Cluster look for each other at addresses that they no longer have.',
    fix: 'Run CLUSTER MEET with the current addresses.',
    kind: 'stale',
    traits: ['hinders-clients'],
  },
  'redis.cluster-down': {
    levels: ['down'],
    meaning: 'A Redis Cluster rejects commands (CLUSTERDOWN) because some hash slots have no node.',
    fix: 'Start the missing nodes.',
    kind: 'leaderless',
  },
  'redis.stale-peers': {
    levels: ['ok', 'degraded'],
    meaning:
      "A Redis Cluster lists failed nodes that are not in the stack. The level is degraded if one of them ran in a current member's container.",
    fix: 'Start them.',
    traits: ['hinders-clients'],
  },
  'redis.no-replica': {
    levels: ['degraded'],
    meaning: 'A master in a Redis Cluster has no working replica, so its keys would be lost if it failed.',
    fix: 'Start its replica.',
    kind: 'short',
  },
  'redis.eviction': {
    levels: [],
    meaning: 'A node deletes keys when its memory is full.',
    traits: ['acceptable'],
  },
  'redis.modules-twice': {
    levels: [],
    meaning: 'After a failover, a node would load its modules twice, and so not start again.',
    traits: ['acceptable'],
  },
  'redis.persistence': {
    levels: [],
    meaning: 'A master that restarts would not keep its data.',
    traits: ['acceptable'],
  },
  'redis.replica-writable': {
    levels: [],
    meaning: 'A replica accepts writes, which are lost at its next full resync.',
    traits: ['acceptable'],
  },
  'redis.requirepass': {
    levels: [],
    meaning: 'Only some of the nodes require a password.',
    traits: ['acceptable'],
  },
  'redis.restarted-empty': {
    levels: [],
    meaning: 'A master has restarted without its data in the last 5 minutes.',
    traits: ['acceptable'],
  },
} as const satisfies CodeRows;
