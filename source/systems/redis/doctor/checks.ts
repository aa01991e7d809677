import { formatDuration, formatList } from '../../../base/format.ts';
import type { Finding } from '../../../model/finding.ts';
import { countSystemMembers, listProbeResults } from '../../advice/facts-state.ts';
import { createFinding, type DoctorCheck } from '../../contract/diagnosis/check.ts';
import type { DoctorFacts } from '../../contract/diagnosis/doctor-facts.ts';
import type { SystemDoctor } from '../../system.ts';
import { listMissingMasterauth } from '../masterauth.ts';
import { findRedisReplicationSets } from '../replication-sets.ts';
import { excludedReplicaReasons } from '../rows.ts';
import { changedPasswordSearch, nonReplicatingRedisNodes, redisReplicationLinkChecks } from './checks-links.ts';
import { type RedisFacts, readRedisFacts } from './examine.ts';
import { savedConflictSearch } from './saved-conflict.ts';
import { waitingScriptSearch } from './waiting-scripts.ts';

const replication = 'https://redis.io/docs/latest/operate/oss_and_stack/management/replication/';

const redisChecks: readonly DoctorCheck[] = [
  {
    id: 'redis.masterauth',
    area: 'redis',
    what: 'every node has the password that it needs as a replica',
    why: 'Without the password, a former master cannot replicate from the new one after a failover, so it stays out of date.',
    fix: 'In the configuration file of every node, set masterauth to the password of the other nodes; any node can become a replica.',
    source: `${replication} (setting a replica to authenticate to a master)`,
    find: findMissingMasterauth,
  },
  {
    id: 'redis.requirepass',
    area: 'redis',
    what: 'either all nodes require a password or none does',
    why: 'Clients, replicas and Sentinels use one password for all nodes, so a failover either locks them out or leaves the master unprotected.',
    fix: 'Set the same requirepass on every node.',
    source: `${replication} (setting a replica to authenticate to a master)`,
    find: (facts) => redisFactsByReplicationSet(facts).flatMap(findInconsistentPasswords),
  },
  {
    id: 'redis.persistence',
    area: 'redis',
    what: 'a master that restarts keeps its data',
    why: 'If a master restarts without its data before a failover begins, its replicas copy the empty data set and lose their data too.',
    fix: 'CONFIG SET appendonly yes, then CONFIG REWRITE.',
    source: `${replication} (safety of replication when master has persistence turned off)`,
    find: (facts) => redisFactsByReplicationSet(facts).flatMap(findMissingPersistence),
  },
  {
    id: 'redis.restarted-empty',
    area: 'redis',
    what: 'no master has restarted without its data in the last 5 minutes',
    why: 'A master that is back before the Sentinels replace it stays master, and its replicas discard their data to copy it.',
    fix: 'Look for the lost keys in a backup. Keep the files of Redis on a volume, with appendonly yes.',
    source: `${replication} (safety of replication when master has persistence turned off)`,
    find: (facts) => redisFactsByReplicationSet(facts).flatMap((nodes) => findEmptyRestart(nodes, facts)),
  },
  {
    id: 'redis.replica-writable',
    area: 'redis',
    what: 'replicas are read-only',
    why: 'Data written to a replica exists on no other node and is lost at the next full resync.',
    fix: 'CONFIG SET replica-read-only yes, then CONFIG REWRITE.',
    source: `${replication} (read-only replica)`,
    find: (facts) => redisFactsByReplicationSet(facts).flatMap(findWritableReplicas),
  },
  {
    id: 'redis.no-candidate',
    area: 'redis',
    what: 'at least one replica can be promoted',
    why: 'Sentinels never promote a replica with priority 0. If all replicas have priority 0, there is no failover candidate.',
    fix: 'CONFIG SET replica-priority 100 on a replica, then CONFIG REWRITE.',
    source: 'https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/ (replicas priority)',
    find: (facts) => redisFactsByReplicationSet(facts).flatMap((nodes) => findMissingFailoverCandidate(nodes, facts)),
  },
  {
    id: 'redis.eviction',
    area: 'redis',
    what: 'keys are never evicted',
    why: 'With an eviction policy, a node deletes keys when its memory is full, so acknowledged writes can disappear.',
    fix: 'Unless Redis is only a cache, run CONFIG SET maxmemory-policy noeviction, then CONFIG REWRITE.',
    source: 'https://redis.io/docs/latest/develop/reference/eviction/',
    find: ({ redis }) => redis.flatMap(findEvictionPolicy),
  },
];

const hasAutomaticFailover = (facts: DoctorFacts): boolean => countSystemMembers(facts, 'sentinel') > 0;

function findMissingMasterauth(facts: DoctorFacts): readonly Finding[] {
  if (facts.stackState === null) return [];
  const text = 'masterauth is not set, but the nodes require a password';
  const evidence = 'CONFIG GET masterauth is empty';
  const severity = hasAutomaticFailover(facts) ? 'bad' : 'warning';
  const members = listMissingMasterauth(facts.redis, facts.stackState.snapshot);
  return members.map((member) => createFinding('redis.masterauth', severity, member, text, evidence));
}

function findInconsistentPasswords(redis: readonly RedisFacts[]): readonly Finding[] {
  const passwordless = redis.filter(({ requirepassSet }) => !requirepassSet).map(({ member }) => member);
  if (passwordless.length === 0 || passwordless.length === redis.length) return [];
  const text = `no password is set on ${formatList(passwordless)}, but the other nodes require one`;
  return [createFinding('redis.requirepass', 'bad', null, text, 'CONFIG GET requirepass')];
}

function findMissingPersistence(redis: readonly RedisFacts[]): readonly Finding[] {
  const text = 'persistence is off: neither appendonly nor save is set';
  return redis
    .filter(({ config }) => config.appendonly === 'no' && config.save === '')
    .map(({ member }) =>
      createFinding('redis.persistence', 'bad', member, text, 'CONFIG GET appendonly; CONFIG GET save'),
    );
}

const recentStartMs = 300_000;
/** Replicas that start together with their master also copy an empty data set, and lose nothing. */
const minHeadStartMs = 10_000;

/**
 * Finds a master that restarted empty and so wiped its replicas. It started recently, it refused a partial resync,
 * which forces a full copy, and the replicas have run for longer than it has.
 */
function findEmptyRestart(redis: readonly RedisFacts[], facts: DoctorFacts): readonly Finding[] {
  const masters = listProbeResults(facts, 'redis').filter(({ status }) => status.role === 'master');
  const master = redis.find(({ member }) => masters.some((other) => other.member === member));
  if (master?.history === undefined) return [];

  const { uptimeMs, refusedPartialSyncs, hasStartedEmpty } = master.history;
  if (uptimeMs > recentStartMs || refusedPartialSyncs === 0) return [];

  // An application may write a few keys before the replicas connect, so they need not have copied an empty data set.
  const emptied = redis.filter(
    ({ history }) =>
      history && (hasStartedEmpty || history.keysLoaded === 0) && history.uptimeMs > uptimeMs + minHeadStartMs,
  );
  if (emptied.length === 0) return [];

  const names = formatList(emptied.map(({ member }) => member));
  const text = `the master restarted empty ${formatDuration(uptimeMs)} ago, and ${names} copied that: any earlier keys are lost`;
  return [
    createFinding(
      'redis.restarted-empty',
      'bad',
      master.member,
      text,
      'INFO: uptime_in_seconds, rdb_last_load_keys_loaded',
    ),
  ];
}

function findMissingFailoverCandidate(redis: readonly RedisFacts[], facts: DoctorFacts): readonly Finding[] {
  if (!hasAutomaticFailover(facts)) return [];

  const replicas = listProbeResults(facts, 'redis')
    .filter(({ member, status }) => status.role === 'slave' && redis.some((node) => node.member === member))
    .map(({ member, status }) => ({ name: member, status }));
  return excludedReplicaReasons(replicas).map(({ code, text }) =>
    createFinding(code, 'bad', null, text, 'INFO replication: slave_priority'),
  );
}

function findEvictionPolicy({ member, config }: RedisFacts): readonly Finding[] {
  const { maxmemory, 'maxmemory-policy': policy } = config;
  if (maxmemory === undefined || maxmemory === '0' || policy === undefined || policy === 'noeviction') return [];
  const text = `the node evicts keys when its memory is full (${policy})`;
  return [createFinding('redis.eviction', 'warning', member, text, 'CONFIG GET maxmemory-policy')];
}

function findWritableReplicas(redis: readonly RedisFacts[]): readonly Finding[] {
  const text = 'the node accepts writes even as a replica';
  return redis
    .filter(({ config }) => config['replica-read-only'] === 'no')
    .map(({ member }) =>
      createFinding('redis.replica-writable', 'warning', member, text, 'CONFIG GET replica-read-only'),
    );
}

/** Rewords a fix for a server without a configuration file, where CONFIG REWRITE fails (redis.io, "CONFIG REWRITE"). */
function withoutFailingRewrite(check: DoctorCheck): DoctorCheck {
  const fix = check.fix.replace(
    'then CONFIG REWRITE',
    "then add it to the server's command, as it has no configuration file",
  );
  if (fix === check.fix) return check;

  // For a finding that names no member, a file on any node counts.
  const hasFile = ({ member }: Finding, { redis }: DoctorFacts): boolean =>
    redis.some((node) => (member == null || node.member === member) && node.configFile !== null);
  const find: DoctorCheck['find'] = (facts) =>
    check.find(facts).map((finding) => (hasFile(finding, facts) ? finding : { ...finding, fix }));
  return { ...check, find };
}

export const redisDoctor: SystemDoctor<RedisFacts> = {
  checks: [...redisChecks.map(withoutFailingRewrite), ...redisReplicationLinkChecks],
  causeSearches: [changedPasswordSearch, savedConflictSearch, waitingScriptSearch],
  verdictCheckId: 'redis.writes',
  brokenReplicas: nonReplicatingRedisNodes,
  read: ({ access }, { readFailures }) =>
    readFailures.attempt(`Settings of ${access.member.name}`, () => readRedisFacts(access)),
};

/** Groups the Redis nodes into replication sets, whose nodes hold the same data and can replace each other. */
function redisFactsByReplicationSet(facts: Pick<DoctorFacts, 'stackState' | 'redis'>): readonly RedisFacts[][] {
  const { stackState, redis } = facts;
  const sets = stackState === null ? [] : findRedisReplicationSets(stackState.snapshot);
  return sets.filter((set) => set.length > 1).map((set) => redis.filter(({ member }) => set.includes(member)));
}
