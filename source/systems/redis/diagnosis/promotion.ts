/** Checks whether a replica could be promoted, and would then serve the master's clients. The Sentinels check neither. */
import { arrayOrEmpty, numberOrZero } from '../../../base/fields.ts';
import { formatBytes, formatList, plural } from '../../../base/format.ts';
import { quoteForRedis } from '../../../base/quoting.ts';
import { createObstacle } from '../../../model/member-reasons.ts';
import { expensiveCheckIntervalMs } from '../../contract/diagnosis/inspection.ts';
import type { Rule, RuleInput, Subject } from '../../contract/diagnosis/rule.ts';
import type { RedisCommand } from '../probes/client.ts';
import { sentinelFile } from '../sentinel/diagnosis/facts.ts';
import {
  connectedUsers,
  defineRedisFact,
  deniedCommands,
  type Fields,
  majorVersionOf,
  redisInfo,
  redisSettings,
  redisUsers,
} from './facts.ts';
import { hasSentinels } from './replication.ts';

type Input = RuleInput<'redis'>;
type Candidate = Subject<'redis'> & { readonly value: Fields };
/** `text` is worded to follow the member's name. A deliberate setting has no fix. */
type Obstacle = { readonly text: string; readonly fix: string | null };

export const promotionRules: readonly Rule<'redis'>[] = [
  {
    when: 'doctor',
    id: 'redis.no-candidate',
    what: 'at least one replica can be promoted',
    why: 'Sentinels never promote a replica with priority 0. If all replicas have priority 0, there is no failover candidate.',
    source: 'https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/ (replicas priority)',
    lists: ({ code, member }) => code === 'redis.failover-obstacle' && member === undefined,
    severity: 'bad',
  },
  {
    when: 'always',
    find(input) {
      const nodes = hasSentinels(input) ? input.readEach(redisInfo, input.members) : [];
      const candidates = nodes.filter(({ value }) => value.role === 'slave' && value.slave_priority !== '0');
      return candidates.flatMap((node) => {
        const obstacle =
          findCommandObstacle(node, input) ?? findWriteObstacle(node, input) ?? findUserObstacle(node, input);
        return obstacle === null ? [] : createObstacle('redis', node.name, obstacle.text, obstacle.fix);
      });
    },
  },
];

/** Sentinel promotes a replica with this transaction, which fails as a whole (src/sentinel.c, sentinelSendSlaveOf). */
const promotion: readonly RedisCommand[] = [
  ['multi'],
  ['slaveof', 'no', 'one'],
  ['config', 'rewrite'],
  ['client', 'kill', 'type', 'normal'],
  ['exec'],
];

/** The commands of the promotion that do not exist under their names, for which COMMAND INFO answers null. */
const renamedCommands = defineRedisFact(
  {
    name: 'redis.renamed',
    describe: (member) => `whether ${member} can be promoted`,
    maxAgeMs: expensiveCheckIntervalMs,
  },
  async (reader) => {
    const names = promotion.map(([name]) => name);
    const [infos] = await reader.send(['command', 'info', ...names]);
    return names.filter((_, index) => arrayOrEmpty(infos)[index] == null);
  },
);

/** Finds a command of the promotion that the Sentinels could not run, because it is renamed or an ACL denies it. */
function findCommandObstacle(node: Candidate, { read, readEach, membersOf, clustersOf }: Input): Obstacle | null {
  const renamed = read(renamedCommands, node);
  if (renamed === null) return null;

  const files = renamed.length === 0 ? [] : readEach(sentinelFile, membersOf('sentinel'));
  const unmapped = renamed
    .filter((name) => files.some(({ value }) => !value.renamedCommands.includes(name)))
    .map((name) => name.toUpperCase());
  if (unmapped.length > 0) {
    const cluster = clustersOf('redis').find(({ members }) => members.some(({ name }) => name === node.name));
    return {
      text: `cannot be promoted: ${formatList(unmapped)} ${unmapped.length > 1 ? 'are' : 'is'} renamed or disabled, and a Sentinel has no rename-command for that`,
      fix: `Run \`SENTINEL SET ${quoteForRedis(cluster?.masterName ?? 'NAME')} rename-command ${quoteForRedis(unmapped[0] ?? '')} NEW_NAME\` on every Sentinel, or use ACLs instead of renaming commands.`,
    };
  }

  const available = promotion.filter(([name]) => !renamed.includes(name));
  const users = majorVersionOf(node.value) >= 7 ? read(connectedUsers('pubsub'), node)?.sentinels : [];
  for (const user of users ?? []) {
    const [denied] = read(deniedCommands(user, available), node) ?? [];
    if (denied === undefined) continue;
    return {
      text: `cannot be promoted: the Sentinels' user ${user} may not run ${denied.slice(0, 2).join(' ').toUpperCase()}`,
      fix: `ACL SETUSER ${quoteForRedis(user)} +multi +slaveof +config|rewrite +client|kill +exec`,
    };
  }
  return null;
}

/** The memory that counts towards maxmemory. */
export const usedMemoryOf = (info: Fields): number =>
  numberOrZero(info.used_memory) - numberOrZero(info.mem_not_counted_for_evict);

const findCluster = (node: Candidate, { clustersOf }: Input) =>
  clustersOf('redis').find(({ members }) => members.some(({ name }) => name === node.name));

/** Applies the checks that only a master makes before a write (src/server.c, processCommand). */
function findWriteObstacle(node: Candidate, input: Input): Obstacle | null {
  const info = node.value;
  const settings = input.read(redisSettings, node) ?? {};
  const reject = (why: string, fix: string | null): Obstacle => ({
    text: `would reject writes after a promotion: ${why}`,
    fix,
  });

  const used = usedMemoryOf(info);
  const limit = numberOrZero(info.maxmemory);
  if (limit > 0 && used >= limit && info.maxmemory_policy === 'noeviction')
    return reject(
      `it holds ${formatBytes(used)}, and its maxmemory is ${formatBytes(limit)}`,
      "Raise its maxmemory to at least the master's.",
    );
  if (info.rdb_last_bgsave_status === 'err' && settings['stop-writes-on-bgsave-error'] === 'yes')
    return reject(
      'its last snapshot failed (stop-writes-on-bgsave-error)',
      'Fix the cause, which is in its log, and run BGSAVE on it.',
    );

  // INFO has this field only if min-replicas-to-write is in effect.
  const required = 'min_slaves_good_slaves' in info ? numberOrZero(settings['min-replicas-to-write']) : 0;
  const others =
    findCluster(node, input)?.members.filter(({ name, link }) => name !== node.name && link === 'up') ?? [];
  if (required <= others.length) return null;
  return reject(`min-replicas-to-write is ${required}, and it would have ${plural(others.length, 'replica')}`, null);
}

/** What a master must allow: writes by applications, and replication. */
const neededCommands: readonly RedisCommand[] = [
  ['set', 'paws-top:probe', '1'],
  ['psync', '?', '-1'],
];

/** Finds a user with which a client writes to or replicates from the master. Users are not replicated (redis/redis#6738). */
function findUserObstacle(node: Candidate, input: Input): Obstacle | null {
  const { read } = input;
  const version = majorVersionOf(node.value);
  const master = input.members.find(({ name }) => name === findCluster(node, input)?.master);
  if (!master?.isResponding || !(version >= 6)) return null;

  const onMaster = read(redisUsers, master);
  const onReplica = read(redisUsers, node);
  if (onMaster === null || onReplica === null) return null;

  for (const [user, rules] of onMaster) {
    if (rules.join() === onReplica.get(user)?.join() || !read(connectedUsers('all'), master)?.all.includes(user))
      continue;

    // The replica need only allow what the master allows. Before Redis 7, only the login is compared.
    const listDenied = (server: Subject) =>
      version >= 7 ? read(deniedCommands(user, neededCommands), server)?.map(([name]) => name) : [];
    const deniedOnMaster = listDenied(master);
    if (deniedOnMaster === undefined || deniedOnMaster.length === neededCommands.length) continue;

    const loginProblem = describeLoginProblem(rules, onReplica.get(user));
    const denied = loginProblem === null ? listDenied(node)?.find((name) => !deniedOnMaster.includes(name)) : undefined;
    const problem = denied === undefined ? loginProblem : `may not run ${denied.toUpperCase()} there`;
    if (problem === null) continue;
    return {
      text: `would reject a client after a promotion: the master's user ${user} ${problem}`,
      fix: `ACL users are not replicated. Give ${user} the same passwords and rules on every node (ACL SETUSER).`,
    };
  }
  return null;
}

function describeLoginProblem(onMaster: readonly string[], onReplica: readonly string[] | undefined): string | null {
  if (onReplica === undefined) return 'does not exist there';
  if (onReplica.includes('off') && !onMaster.includes('off')) return 'is disabled there';
  const canLogIn = onReplica.some((rule) => rule === 'nopass' || (rule.startsWith('#') && onMaster.includes(rule)));
  return canLogIn ? null : 'has another password there';
}
