/**
 * A switchover changes `replica-priority` to steer the Sentinels, pauses writes, and briefly leaves two masters. The
 * priorities are saved in a journal entry first, so that all of this can be repaired after an interruption.
 */

import { ignoreError } from '../../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { mostFrequent } from '../../../base/members.ts';
import { pollUntilTrue, retryOnce, waitUntil } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { RedisSwitchoverUndo } from '../../contract/actions/types.ts';
import type { RunUndo } from '../../system.ts';
import { isWaitingForRole } from '../included/label.ts';
import {
  demoteToReplica,
  findMonitoredRedisNodes,
  findNodeByAddress,
  isFailoverInProgress,
  openRedisNodes,
  type RedisNodeHandle,
  type RedisNodeHandles,
  readMonitoredMasterName,
  readReplicaPriority,
  readReplicationStatus,
  readSentinelMasterAddress,
  setReplicaPriority,
} from './nodes.ts';

type Priorities = RedisSwitchoverUndo['priorities'];

/** Builds the undo entry from each Redis server's `replica-priority`. @throws StackError if a server does not answer */
export async function createRedisSwitchoverUndo(access: readonly MemberAccess[]): Promise<RedisSwitchoverUndo> {
  const nodes = openRedisNodes(access);
  try {
    await Promise.all(nodes.redis.map(waitForConfiguredPriority));
    return { op: 'redis-settle', name: 'replica-priority', priorities: await readReplicaPriorities(nodes.redis) };
  } finally {
    nodes.close();
  }
}

/**
 * Waits until the included stack's start script has replaced its temporary priority 0. Otherwise the script would
 * overwrite the switchover's priority, and the undo would restore the 0. @throws StackError if the node cannot be read,
 * or is still starting
 */
async function waitForConfiguredPriority(node: RedisNodeHandle): Promise<void> {
  const isHeld = async () => (await readReplicaPriority(node)) === 0 && isWaitingForRole(node.session);
  if (await waitUntil(async () => !(await retryOnce(isHeld)), { intervalMs: 200, timeoutMs: 20_000 })) return;

  const message = `cannot switch the Redis master, because ${node.member.name} has not finished its start; read its log, and try again`;
  throw new StackError('precondition.unhealthy', message);
}

export async function readReplicaPriorities(redis: readonly RedisNodeHandle[]): Promise<Priorities> {
  return Promise.all(
    redis.map(async (node) => {
      const priority = await retryOnce(() => readReplicaPriority(node));
      return { member: node.member.name, priority };
    }),
  );
}

/**
 * Cleans up after an interrupted switchover: demotes a second master, unpauses writes and restores priorities.
 * Idempotent. Resolves with a summary of the changes, or null if there were none.
 * @throws StackError if a member could not be reached, after the other members have been repaired
 */
export async function cleanUpRedisSwitchover(undo: RedisSwitchoverUndo, access: readonly MemberAccess[]) {
  const nodes = openRedisNodes(access);
  try {
    const affectedNodes = nodes.redis.filter(({ member }) =>
      undo.priorities.some((entry) => entry.member === member.name),
    );
    const masterName = await readMonitoredMasterName(nodes.sentinels).catch(fallbackOnStackError(null));
    const demoted = masterName === null ? [] : await demoteSecondMasters(nodes, masterName);
    // Unpause only after the demotion, so that a second master does not accept the paused writes.
    await Promise.all(
      affectedNodes.map(({ session }) => session.send(['client', 'unpause']).catch(ignoreError('unpause clients'))),
    );
    const restored = await restoreReplicaPriorities(affectedNodes, undo.priorities);

    const messages = [...demoted, ...restored];
    return messages.length === 0 ? null : messages.join(', ');
  } finally {
    nodes.close();
  }
}

/** Runs the clean-up from a journal entry, whose `data` has the earlier priority of each member. */
export const undoRedisSwitchover: RunUndo = async ({ name, data }, { platform, access }) => {
  const priorities = Object.entries(data).map(([member, priority]) => ({ member, priority: Number(priority) }));
  const summary = await cleanUpRedisSwitchover({ op: 'redis-settle', name, priorities }, access);
  // A member may be missing only because its host is down. `hosts.all()` then throws, so the entry is kept.
  const present = new Set(access.map(({ member }) => member.name));
  if (priorities.some(({ member }) => !present.has(member))) await platform.hosts?.all();
  return summary;
};

/** Restores priorities and returns one message per change. @throws StackError for the first failure, after trying all */
export async function restoreReplicaPriorities(
  redis: readonly RedisNodeHandle[],
  priorities: Priorities,
): Promise<readonly string[]> {
  const results = await Promise.allSettled(
    priorities.map(async ({ member, priority }) => {
      const node = redis.find((other) => other.member.name === member);
      if (node === undefined || (await readReplicaPriority(node)) === priority) return null; // removed or unchanged

      await setReplicaPriority(node, priority);
      const actual = await readReplicaPriority(node);
      if (actual === priority) return `replica-priority of ${member} restored to ${priority}`;

      const message = `cannot restore replica-priority on ${member} to ${priority}: the value is still ${actual}`;
      throw new StackError('rejected.not-restored', message);
    }),
  );
  const failed = results.find((result) => result.status === 'rejected');
  if (failed !== undefined) throw failed.reason;

  return results
    .filter((result) => result.status === 'fulfilled')
    .map(({ value }) => value)
    .filter((value) => value !== null);
}

/** Waits for a running failover to end: it cannot be aborted, and the resulting roles are known only afterwards. */
async function waitForFailoverEnd({ sentinels }: RedisNodeHandles, masterName: string): Promise<void> {
  const hasFailoverEnded = async (): Promise<boolean> => {
    const inProgress = await Promise.all(
      sentinels.map((node) =>
        isFailoverInProgress(node, masterName).catch(ignoreError('ask whether a failover is in progress', false)),
      ),
    );
    return !inProgress.includes(true);
  };
  // Give up on a stuck failover: the Sentinels' own failover timeout is much longer than callers can wait.
  await pollUntilTrue(hasFailoverEnded, { intervalMs: 100, timeoutMs: 5_000, what: 'the failover has finished' }).catch(
    ignoreError('see the failover end'),
  );
}

/** Demotes all masters except the one that a majority of Sentinels report. Does nothing if they agree on none of them. */
async function demoteSecondMasters(nodes: RedisNodeHandles, masterName: string): Promise<string[]> {
  const { sentinels } = nodes;
  await waitForFailoverEnd(nodes, masterName);
  const monitoredNodes = await findMonitoredRedisNodes(nodes, masterName);
  const masters = await findRedisMasters(monitoredNodes);
  if (masters.length < 2) return [];

  const addresses = await Promise.all(
    sentinels.map((sentinel) =>
      readSentinelMasterAddress(sentinel, masterName).catch(ignoreError('ask a Sentinel for the master', null)),
    ),
  );
  const mostReported = mostFrequent(
    addresses.map((address) => (address === null ? null : `${address.ip} ${address.port}`)),
  );
  if (mostReported === null || mostReported.votes <= sentinels.length / 2) return [];

  const [ip = '', port = ''] = mostReported.value.split(' ');
  const electedMaster = findNodeByAddress(masters, { ip, port });
  if (electedMaster === null) return [];

  const staleMasters = masters.filter((node) => node !== electedMaster);
  for (const node of staleMasters) await demoteToReplica(node, { ip, port });
  const [remainingMaster] = await findRedisMasters(staleMasters);
  if (remainingMaster !== undefined)
    throw new StackError('rejected.split-brain', `split brain: cannot demote ${remainingMaster.member.name}`);
  return staleMasters.map((node) => `${node.member.name} now replicates from ${electedMaster.member.name}`);
}

/** Returns the nodes that report the master role. Nodes that do not answer are left out. */
export async function findRedisMasters(redis: readonly RedisNodeHandle[]): Promise<readonly RedisNodeHandle[]> {
  const statuses = await Promise.all(
    redis.map((node) => readReplicationStatus(node).catch(fallbackOnStackError(null))),
  );
  return redis.filter((_, index) => statuses[index]?.role === 'master');
}
