import { list } from '../../../base/format.ts';
import type { DoctorFacts } from '../../../doctor/facts-types.ts';
import type { Check, CheckProblem } from '../../kit/check.ts';
import { clientBlockingProblems, memberCountOf, probeResultsOf, replicatedRedis } from '../../kit/facts-state.ts';
import type { RedisFacts } from './examined.ts';

const replication = 'https://redis.io/docs/latest/operate/oss_and_stack/management/replication/';

/** Doctor checks for the configuration of the Redis nodes. */
export const redisChecks: readonly Check[] = [
  {
    id: 'redis.masterauth',
    area: 'redis',
    what: 'every node can be the replica of another',
    why: 'A master that was replaced cannot follow the new one without its password: it comes back and stays behind.',
    mend: 'Set masterauth to the password of the others, in its configuration: every node is a replica some day.',
    source: `${replication} (setting a replica to authenticate to a master)`,
    find: (facts) =>
      replicatedRedis(facts).flatMap((nodes) => findMissingMasterauth(nodes, hasAutomaticFailover(facts))),
  },
  {
    id: 'redis.requirepass',
    area: 'redis',
    what: 'all nodes want a password, or none does',
    why: 'Clients, replicas and Sentinels use one password for all: after a failover they are refused, or let in without.',
    mend: 'Set the same requirepass on every node.',
    source: `${replication} (setting a replica to authenticate to a master)`,
    find: (facts) => replicatedRedis(facts).flatMap(findInconsistentPasswords),
  },
  {
    id: 'redis.persistence',
    area: 'redis',
    what: 'a master that restarts keeps its data',
    why: 'A master that restarts empty before anybody noticed is copied by its replicas, which then are empty too.',
    mend: 'CONFIG SET appendonly yes, then CONFIG REWRITE.',
    source: `${replication} (safety of replication when master has persistence turned off)`,
    find: (facts) => replicatedRedis(facts).flatMap(findMissingPersistence),
  },
  {
    id: 'redis.replica-writable',
    area: 'redis',
    what: 'replicas take no writes',
    why: 'What is written to a replica is on no other node, and gone when it next copies its master.',
    mend: 'CONFIG SET replica-read-only yes, then CONFIG REWRITE.',
    source: `${replication} (read-only replica)`,
    find: (facts) => replicatedRedis(facts).flatMap(findWritableReplicas),
  },
  {
    id: 'redis.no-candidate',
    area: 'redis',
    what: 'some replica may be promoted',
    why: 'Sentinels never promote a replica of priority 0: when all have it, the master has no successor.',
    mend: 'CONFIG SET replica-priority 100 on a replica, then CONFIG REWRITE.',
    source: 'https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/ (replicas priority)',
    find: (facts) =>
      hasAutomaticFailover(facts)
        ? replicatedRedis(facts).flatMap((nodes) => findMissingFailoverCandidate(nodes, facts))
        : [],
  },
  {
    id: 'redis.eviction',
    area: 'redis',
    what: 'keys stay until they are deleted',
    why: 'A full node then drops keys by itself: data that was acknowledged vanishes, and looks like a lost write.',
    mend: 'CONFIG SET maxmemory-policy noeviction, then CONFIG REWRITE; unless it is a cache and nothing else.',
    source: 'https://redis.io/docs/latest/develop/reference/eviction/',
    find: ({ redis }) => redis.flatMap(findEvictionPolicy),
  },
  {
    id: 'redis.writes',
    area: 'redis',
    what: 'the Redis master takes writes',
    why: 'It answers reads as if nothing was wrong, and refuses every write.',
    mend: 'Its log says why.',
    source:
      'redis.io/docs/latest/operate/oss_and_stack/management/persistence/; redis.conf (stop-writes-on-bgsave-error, min-replicas-to-write)',
    find: (facts) => clientBlockingProblems(facts, 'redis'),
  },
];

/** Without Sentinels, roles change only through manual intervention. */
const hasAutomaticFailover = (facts: DoctorFacts): boolean => memberCountOf(facts, 'sentinel') > 0;

function findMissingMasterauth(redis: readonly RedisFacts[], hasAutomaticFailover: boolean): readonly CheckProblem[] {
  if (!redis.some(({ requirepassSet }) => requirepassSet)) return [];
  return redis
    .filter(({ masterauthSet }) => !masterauthSet)
    .map(({ member }) => ({
      level: hasAutomaticFailover ? 'bad' : 'warning',
      subject: member,
      text: 'it has no masterauth, but the nodes want a password',
      how: 'CONFIG GET masterauth is empty',
    }));
}

function findInconsistentPasswords(redis: readonly RedisFacts[]): readonly CheckProblem[] {
  const passwordless = redis.filter(({ requirepassSet }) => !requirepassSet).map(({ member }) => member);
  if (passwordless.length === 0 || passwordless.length === redis.length) return [];
  const text = `no password on ${list(passwordless)}, one on the others`;
  return [{ level: 'bad', subject: null, text, how: 'CONFIG GET requirepass' }];
}

function findMissingPersistence(redis: readonly RedisFacts[]): readonly CheckProblem[] {
  return redis
    .filter(({ config }) => config.appendonly === 'no' && config.save === '')
    .map(({ member }) => ({
      level: 'bad',
      subject: member,
      text: 'it keeps nothing on disk: neither appendonly nor save is set',
      how: 'CONFIG GET appendonly; CONFIG GET save',
    }));
}

function findMissingFailoverCandidate(redis: readonly RedisFacts[], facts: DoctorFacts): readonly CheckProblem[] {
  const roles = new Map(probeResultsOf(facts, 'redis').map(({ member, claim }) => [member, claim.role]));
  const replicas = redis.filter(({ member }) => roles.get(member) === 'slave');
  const unpromotable = replicas.filter(({ config }) => config['replica-priority'] === '0').map(({ member }) => member);
  if (unpromotable.length === 0 || unpromotable.length < replicas.length) return [];
  const text = `no replica may be promoted: replica-priority is 0 on ${list(unpromotable)}`;
  return [{ level: 'bad', subject: null, text, how: 'CONFIG GET replica-priority' }];
}

function findEvictionPolicy({ member, config }: RedisFacts): readonly CheckProblem[] {
  const { maxmemory, 'maxmemory-policy': policy } = config;
  if (maxmemory === undefined || maxmemory === '0' || policy === undefined || policy === 'noeviction') return [];
  const text = `it drops keys when its memory is full (${policy})`;
  return [{ level: 'warning', subject: member, text, how: 'CONFIG GET maxmemory-policy' }];
}

function findWritableReplicas(redis: readonly RedisFacts[]): readonly CheckProblem[] {
  return redis
    .filter(({ config }) => config['replica-read-only'] === 'no')
    .map(({ member }) => ({
      level: 'warning',
      subject: member,
      text: 'it takes writes also as a replica',
      how: 'CONFIG GET replica-read-only',
    }));
}
