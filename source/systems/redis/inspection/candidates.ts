/** Checks whether a replica could be promoted, and would then serve the master's clients. The Sentinels check neither. */

import { arrayOrEmpty, numberOrZero, stringOrEmpty } from '../../../base/fields.ts';
import { formatBytes, formatList, plural } from '../../../base/format.ts';
import { quoteForRedis } from '../../../base/quoting.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Finding } from '../../../model/finding.ts';
import { createObstacle } from '../../../model/member-reasons.ts';
import { requireCapability } from '../../../platform/platform.ts';
import type { InspectionContext } from '../../contract/diagnosis/inspection.ts';
import { parseInfoReply, type RedisCommand } from '../probes/client.ts';
import { type RedisReader, withRedisReader } from '../probes/reader.ts';
import { findDeniedCommand, supportsAclDryrun } from './sentinel-rights.ts';
import { findUserDifference } from './users.ts';

type Candidate = {
  readonly member: string;
  readonly reader: RedisReader;
  readonly info: ReadonlyMap<string, string>;
  /** Null if the master is not responding. */
  readonly master: MemberAccess | null;
  /** How many replicas it would have as the new master. */
  readonly otherReplicas: number;
};

/** Sentinel promotes a replica with this transaction, which fails as a whole (src/sentinel.c, sentinelSendSlaveOf). */
const promotion: readonly RedisCommand[] = [
  ['multi'],
  ['slaveof', 'no', 'one'],
  ['config', 'rewrite'],
  ['client', 'kill', 'type', 'normal'],
  ['exec'],
];

/** Returns the first obstacle that is found, or null. @throws StackError */
export const findCandidateObstacle = async (
  candidate: Candidate,
  context: InspectionContext,
): Promise<Finding | null> =>
  (await findCommandObstacle(candidate, context)) ??
  (await findWriteObstacle(candidate)) ??
  (await findUserObstacle(candidate));

/** Applies the checks that only a master makes before a write (src/server.c, processCommand). */
async function findWriteObstacle({ member, reader, info, otherReplicas }: Candidate): Promise<Finding | null> {
  const infoNumber = (name: string): number => numberOrZero(info.get(name));
  const readSetting = async (name: string): Promise<unknown> => {
    const [reply] = await reader.send(['config', 'get', name]);
    const [, value] = arrayOrEmpty(reply);
    return value;
  };
  const describeRejection = (why: string): string => `would reject writes after a promotion: ${why}`;

  const used = infoNumber('used_memory') - infoNumber('mem_not_counted_for_evict');
  const limit = infoNumber('maxmemory');
  if (limit > 0 && used >= limit && info.get('maxmemory_policy') === 'noeviction') {
    const text = describeRejection(`it holds ${formatBytes(used)}, and its maxmemory is ${formatBytes(limit)}`);
    return createObstacle('redis', member, text, "Raise its maxmemory to at least the master's.");
  }
  if (info.get('rdb_last_bgsave_status') === 'err' && (await readSetting('stop-writes-on-bgsave-error')) === 'yes') {
    const text = describeRejection('its last snapshot failed (stop-writes-on-bgsave-error)');
    return createObstacle('redis', member, text, 'Fix the cause, which is in its log, and run BGSAVE on it.');
  }

  // INFO has this field only if min-replicas-to-write is in effect.
  const required = info.has('min_slaves_good_slaves') ? numberOrZero(await readSetting('min-replicas-to-write')) : 0;
  if (required <= otherReplicas) return null;

  const text = describeRejection(
    `min-replicas-to-write is ${required}, and it would have ${plural(otherReplicas, 'replica')}`,
  );
  return createObstacle('redis', member, text, null);
}

async function findUserObstacle({ member, reader, info, master }: Candidate): Promise<Finding | null> {
  const hasAcl = Number.parseInt(info.get('redis_version') ?? '', 10) >= 6;
  if (master === null || !hasAcl) return null;

  const difference = await withRedisReader(master, (masterReader) =>
    findUserDifference(masterReader, reader, supportsAclDryrun(info)),
  );
  if (difference === null) return null;

  const { user, problem } = difference;
  const text = `would reject a client after a promotion: the master's user ${user} ${problem}`;
  const fix = `ACL users are not replicated. Give ${user} the same passwords and rules on every node (ACL SETUSER).`;
  return createObstacle('redis', member, text, fix);
}

/** Finds a command of the promotion that the Sentinels could not run, because it is renamed or an ACL denies it. */
async function findCommandObstacle(
  { member, reader, info }: Candidate,
  context: InspectionContext,
): Promise<Finding | null> {
  const [commandInfos] = await reader.send(['command', 'info', ...promotion.map(([name]) => name)]);
  // COMMAND INFO answers null for a command that does not exist under that name.
  const available = promotion.filter((_, index) => arrayOrEmpty(commandInfos)[index] != null);
  const renamed = promotion.filter((command) => !available.includes(command)).map(([name]) => name.toUpperCase());
  const unmapped = renamed.length === 0 ? [] : await commandsUnknownToSentinels(renamed, context);
  if (unmapped.length > 0) {
    const verb = unmapped.length > 1 ? 'are' : 'is';
    const text = `cannot be promoted: ${formatList(unmapped)} ${verb} renamed or disabled, and a Sentinel has no rename-command for that`;
    const fix = `Run \`SENTINEL SET NAME rename-command ${quoteForRedis(unmapped[0] ?? '')} NEW_NAME\` on every Sentinel, or use ACLs instead of renaming commands.`;
    return createObstacle('redis', member, text, fix);
  }

  // The Sentinels' user is learned from their pub/sub connections to this replica.
  const denied = supportsAclDryrun(info) ? await findDeniedCommand(reader, 'pubsub', available) : null;
  if (denied === null) return null;

  const commandName = denied.command.slice(0, 2).join(' ').toUpperCase();
  const text = `cannot be promoted: the Sentinels' user ${denied.user} may not run ${commandName}`;
  const fix = `ACL SETUSER ${quoteForRedis(denied.user)} +multi +slaveof +config|rewrite +client|kill +exec`;
  return createObstacle('redis', member, text, fix);
}

/**
 * Returns the commands whose new name at least one Sentinel does not know. No command shows a Sentinel's rename-command
 * settings, but it saves them to its file at once. @throws StackError
 */
async function commandsUnknownToSentinels(names: readonly string[], context: InspectionContext): Promise<string[]> {
  const { platform, access, snapshot, containers, unchecked } = context;
  const responding = (snapshot.sentinel ?? []).filter(({ reading }) => reading.status === 'ok');
  const files = responding.map(async ({ name, container }) => {
    const sentinel = access.find(({ member }) => member.system === 'sentinel' && member.name === name);
    const id = containers.find((details) => details.container.name === container)?.container.id;
    if (sentinel !== undefined && id !== undefined) {
      const [info] = await withRedisReader(sentinel, (reader) => reader.send(['info', 'server']));
      const readFile = requireCapability(platform, 'readFile');
      const configPath = parseInfoReply(stringOrEmpty(info)).get('config_file') ?? '';
      return readFile(id, configPath);
    }

    unchecked.add(`whether ${name} knows the renamed commands of Redis: its configuration file cannot be read`);
    return null;
  });
  const texts = (await Promise.all(files)).filter((text) => text !== null);

  const isMapped = (name: string, text: string) =>
    new RegExp(`^\\s*sentinel\\s+rename-command\\s+\\S+\\s+"?${name}"?\\s`, 'im').test(text);
  return names.filter((name) => !texts.every((text) => isMapped(name, text)));
}
