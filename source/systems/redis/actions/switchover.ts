import { ignoreError } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { formatList } from '../../../base/format.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import { pollUntil, pollUntilTrue, retryOnce } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { RedisProbeResult } from '../types.ts';
import {
  demoteToReplica,
  findMonitoredRedisNodes,
  findNodeByAddress,
  openRedisNodes,
  type RedisAddress,
  type RedisNodeHandle,
  type RedisNodeHandles,
  readMonitoredMasterName,
  readReplicaPriority,
  readReplicationStatus,
  readSentinelMasterAddress,
  readSentinelReplicas,
} from './nodes.ts';
import { findRedisMasters, readReplicaPriorities, restoreReplicaPriorities } from './switchover-cleanup.ts';

/** A Sentinel asks a replica for its INFO every 10 s (redis src/sentinel.c, sentinel_info_period). */
const refreshTimeoutMs = 15_000;
const catchUpTimeoutMs = 1_500;
const promotionTimeoutMs = 4_000;
const convergenceTimeoutMs = 20_000;
/** How long writes are paused at most, even if paws-top dies. It exceeds the timeouts of the steps during the pause. */
const pauseMs = 8_000;

export type RedisSwitchoverOptions = {
  readonly access: readonly MemberAccess[];
  /** The master's name in Sentinel. Defaults to the only master that the Sentinels monitor. */
  readonly masterName?: string | null;
  /** The replica to promote; null selects the replica with the highest replication offset. */
  readonly candidate: string | null;
  /** Called just before writes are paused. The switchover waits for the promise and is cancelled if it rejects. */
  readonly beforePause?: () => Promise<void>;
  /** Cancels the switchover if it is aborted before writes are paused. */
  readonly signal?: AbortSignal;
  /** Progress callback; `at` is monotonic time in ms. */
  readonly onStep?: (step: { readonly at: number; readonly text: string }) => void;
};

/** `at` is when writes were paused, in epoch ms. Clients are not affected before that time. */
export type RedisSwitchoverResult = { readonly at: number; readonly text: string };

/**
 * Performs a planned switchover. Writes are paused on the old master until the new one has caught up and taken over,
 * and then fail with READONLY, so only one master ever accepts writes. No built-in command does this: SENTINEL FAILOVER
 * leaves the old master writable for about 10 s, and the Sentinels interfere with Redis' FAILOVER TO.
 * On failure, priorities are restored, and writes are unpaused unless the failover has begun; if it has, the caller must
 * run `cleanUpRedisSwitchover`, which determines the current master. @throws StackError
 */
export async function switchOverRedis(options: RedisSwitchoverOptions): Promise<RedisSwitchoverResult> {
  const { access, masterName, candidate, beforePause, signal, onStep } = options;
  const logStep = (text: string) => onStep?.({ at: performance.now(), text });
  const nodes = openRedisNodes(access);
  try {
    const plan = await planSwitchover(nodes, masterName ?? null, candidate);
    const originalPriorities = await readReplicaPriorities(nodes.redis);

    const restorePriorities = async (): Promise<void> => {
      for (const text of await restoreReplicaPriorities(nodes.redis, originalPriorities)) logStep(text);
    };

    try {
      const sentinel = await makeSentinelPreferTarget(nodes, plan, logStep, signal);
      await beforePause?.();
      signal?.throwIfAborted();

      const at = await swapMaster(plan, sentinel, logStep);
      await waitForConvergence(nodes, plan, logStep);
      await retryOnce(restorePriorities);
      return { at, text: `${plan.target.member.name} is now master (was ${plan.master.member.name})` };
    } catch (error) {
      await restorePriorities().catch(() => logStep('cannot restore replica-priority on some nodes'));
      throw error;
    }
  } finally {
    nodes.close();
  }
}

type LogStep = (text: string) => void;
type Plan = {
  readonly masterName: string;
  readonly master: RedisNodeHandle;
  readonly target: RedisNodeHandle;
  readonly others: readonly RedisNodeHandle[];
  readonly monitored: readonly RedisNodeHandle[];
};

/** Identifies the current master and the replica to promote. @throws StackError `rejected` if either is unclear */
async function planSwitchover(
  nodes: RedisNodeHandles,
  givenMasterName: string | null,
  candidate: string | null,
): Promise<Plan> {
  const masterName = givenMasterName ?? (await readMonitoredMasterName(nodes.sentinels));
  const [masters, monitored] = await Promise.all([
    findRedisMasters(nodes.redis),
    findMonitoredRedisNodes(nodes, masterName),
  ]);
  const [master, ...otherMasters] = masters.filter((node) => monitored.includes(node));
  if (master === undefined) throw new StackError('rejected.no-leader', 'no responding Redis node is a master');
  if (otherMasters.length > 0) {
    const names = [master, ...otherMasters].map(({ member }) => member.name).join(' and ');
    const message = `split brain: ${names} are masters; wait until the Sentinels resolve it`;
    throw new StackError('rejected.split-brain', message);
  }

  const unrelated = await findUnrelatedReplicas(nodes.redis, monitored);
  const replicas = nodes.redis.filter((node) => !masters.includes(node) && !unrelated.includes(node));
  const candidates = replicas.filter(({ member }) => candidate === null || member.name === candidate);
  const target = await findMostAdvancedReplica(candidates);
  if (target === undefined) {
    const subject = candidate === null ? 'no replica is' : `${candidate} is not`;
    throw new StackError('rejected.no-candidate', `${subject} replicating from ${master.member.name}`);
  }
  return { masterName, master, target, others: replicas.filter((node) => node !== target), monitored };
}

/**
 * Returns the unmonitored nodes that replicate from another unmonitored node. Being unmonitored is not enough, because
 * the Sentinels take up to 10 s to discover a new replica.
 */
async function findUnrelatedReplicas(
  redis: readonly RedisNodeHandle[],
  monitored: readonly RedisNodeHandle[],
): Promise<readonly RedisNodeHandle[]> {
  const members = redis.map(({ member }) => member);
  const unmonitored = redis.filter((node) => !monitored.includes(node));
  const statuses = await Promise.all(
    unmonitored.map((node) => readReplicationStatus(node).catch(ignoreError("read a node's role", null))),
  );

  return unmonitored.filter((node, index) => {
    const master = findMemberByAddress(members, statuses[index]?.masterAddress ?? null);
    return unmonitored.some((other) => other !== node && other.member === master);
  });
}

/** Returns the replica with the highest replication offset, among those whose link to the master is up. */
async function findMostAdvancedReplica(replicas: readonly RedisNodeHandle[]): Promise<RedisNodeHandle | undefined> {
  const statuses = await Promise.all(
    replicas.map((node) => readReplicationStatus(node).catch(ignoreError("read a node's role", null))),
  );

  let best: { node: RedisNodeHandle; offset: number } | undefined;
  for (const [index, node] of replicas.entries()) {
    const status = statuses[index];
    if (status?.link !== 'up') continue;
    if (best === undefined || status.offset > best.offset) best = { node, offset: status.offset };
  }
  return best?.node;
}

/**
 * Gives the target the best replica priority and resolves with a Sentinel that has seen the change. One is enough: the
 * Sentinel that receives SENTINEL FAILOVER selects the replica without consulting the others.
 */
async function makeSentinelPreferTarget(
  { redis, sentinels }: RedisNodeHandles,
  plan: Plan,
  logStep: LogStep,
  signal: AbortSignal | undefined,
): Promise<RedisNodeHandle> {
  const { target, others } = plan;

  const findPreferringSentinel = async (): Promise<RedisNodeHandle | null> => {
    signal?.throwIfAborted();
    const wouldPromote = await Promise.all(
      sentinels.map((node) =>
        wouldPromoteTarget(node, redis, plan).catch(ignoreError('ask a Sentinel for its replicas', false)),
      ),
    );
    return sentinels.find((_, index) => wouldPromote[index]) ?? null;
  };

  // Check the nodes' own priorities first: a Sentinel with stale values could refresh them and select another replica.
  if (await hasTargetBestPriority(plan)) {
    const readySentinel = await findPreferringSentinel();
    if (readySentinel !== null) return readySentinel;
  }

  await target.session.send(['config', 'set', 'replica-priority', '1']);
  for (const node of others)
    await node.session.send(['config', 'set', 'replica-priority', '100']).catch(ignoreError('reset replica-priority'));
  logStep(`replica-priority of ${target.member.name} temporarily set to 1; the Sentinels notice within 10 s`);

  const what = `a Sentinel prefers ${target.member.name}`;
  const sentinel = await pollUntil(findPreferringSentinel, { intervalMs: 200, timeoutMs: refreshTimeoutMs, what });
  logStep(`${sentinel.member.name} now prefers ${target.member.name} as the failover candidate`);
  return sentinel;
}

/** Whether the Sentinel agrees on the current master, and would promote the target by the priorities that it has seen. */
async function wouldPromoteTarget(
  sentinel: RedisNodeHandle,
  redis: readonly RedisNodeHandle[],
  { masterName, master, target }: Plan,
): Promise<boolean> {
  const masterAddress = await readSentinelMasterAddress(sentinel, masterName);
  if (findNodeByAddress(redis, masterAddress) !== master) return false;

  const replicas = await readSentinelReplicas(sentinel, masterName);
  const targetReplica = replicas.find((replica) => findNodeByAddress(redis, replica) === target);
  // The lowest priority wins, except that a replica with priority 0 is never promoted.
  const rivals = replicas.filter((replica) => findNodeByAddress(redis, replica) !== target && replica.priority > 0);
  if (targetReplica === undefined || targetReplica.priority === 0) return false;
  return rivals.every(({ priority }) => priority > targetReplica.priority);
}

/** Whether the priorities configured on the nodes favor the target. A node that does not answer cannot be promoted. */
async function hasTargetBestPriority({ target, others }: Plan): Promise<boolean> {
  const targetPriority = await readReplicaPriority(target);
  const rivalPriorities = await Promise.all(
    others.map((node) => readReplicaPriority(node).catch(ignoreError('read replica-priority', 0))),
  );
  return targetPriority > 0 && rivalPriorities.every((priority) => priority === 0 || priority > targetPriority);
}

/**
 * Pauses writes, promotes the target, demotes the old master and unpauses. Resolves with the start time in epoch ms.
 * Demoting as soon as the target reports the master role, about 0.7 s before the Sentinel notices, shortens the pause and
 * the time with two masters. If the Sentinel then dies, the others find their master demoted and complete the failover.
 */
async function swapMaster(plan: Plan, sentinel: RedisNodeHandle, logStep: LogStep): Promise<number> {
  const { masterName, master, target } = plan;
  const address = await readTargetAddress(plan, sentinel);
  const { name } = target.member;
  let mayFailoverHaveBegun = false;

  try {
    const at = Date.now();
    await master.session.send(['client', 'pause', String(pauseMs), 'write']);
    logStep(`writes paused on ${master.member.name}`);

    // Every acknowledged write precedes this offset; only replication pings follow it.
    const { offset } = await readReplicationStatus(master);
    const hasCaughtUp = async () => (await readReplicationStatus(target)).offset >= offset;
    await pollUntilTrue(hasCaughtUp, { intervalMs: 10, timeoutMs: catchUpTimeoutMs, what: `${name} has caught up` });
    logStep(`${name} has caught up to offset ${offset}`);

    mayFailoverHaveBegun = true; // set first, because the command may run even if its reply never arrives
    await sentinel.session.send(['sentinel', 'failover', masterName]).catch((error: unknown) => {
      const isRefusal = error instanceof StackError && ['rejected', 'unauthorized'].includes(error.kind);
      if (!isRefusal) return; // the poll below shows whether the failover started

      mayFailoverHaveBegun = false;
      throw error;
    });

    const isPromoted = async () => (await readReplicationStatus(target)).role === 'master';
    await pollUntilTrue(isPromoted, { intervalMs: 10, timeoutMs: promotionTimeoutMs, what: `${name} is promoted` });
    logStep(`${name} promoted to master`);
    await demoteToReplica(master, address);
    logStep(`${master.member.name} now replicates from ${name} and rejects the paused writes`);
    await releaseClients(master);
    return at;
  } catch (error) {
    // If the failover may have begun, keep writes paused, because they could be lost. `cleanUpRedisSwitchover` unpauses them.
    if (!mayFailoverHaveBegun) {
      await master.session.send(['client', 'unpause']).catch(ignoreError('unpause clients')); // the pause also expires by itself
      logStep(`writes resumed on ${master.member.name}`);
    }
    throw error;
  }
}

/** The target's address as the Sentinel knows it. The other nodes will replicate from this address. */
async function readTargetAddress({ masterName, target }: Plan, sentinel: RedisNodeHandle): Promise<RedisAddress> {
  const reportedReplicas = await readSentinelReplicas(sentinel, masterName);
  const address = reportedReplicas.find((replica) => findNodeByAddress([target], replica) !== null);
  if (address !== undefined) return address;
  throw new StackError('rejected.unknown-replica', `${sentinel.member.name} has not discovered ${target.member.name}`);
}

/**
 * Unpauses writes, then disconnects clients so that they rediscover the master, as a Sentinel does after a role change.
 * The order matters: a client that is disconnected first cannot know whether its write was applied.
 */
export async function releaseClients({ session }: RedisNodeHandle): Promise<void> {
  await session.send(['client', 'unpause']);
  await session.send(['client', 'kill', 'type', 'normal', 'skipme', 'yes']);
}

/**
 * Waits until all responding Sentinels report the new master and all other responding nodes replicate from it. A member
 * that is down must not fail the switchover, but at least one Sentinel must confirm it.
 */
async function waitForConvergence(nodes: RedisNodeHandles, plan: Plan, logStep: LogStep): Promise<void> {
  const { masterName, target, master, others, monitored } = plan;
  const replicas = [master, ...others];
  const members = nodes.redis.map(({ member }) => member);

  /** The Sentinels reconfigure only the nodes that they monitor, so another may keep following a replica. */
  function hasSwitched(node: RedisNodeHandle, { link, masterAddress }: RedisProbeResult): boolean {
    const followsTarget = findMemberByAddress(members, masterAddress) === target.member;
    return link === 'up' && (followsTarget || !monitored.includes(node));
  }

  /** Returns the members that do not answer, or null if the others have not converged. */
  async function checkConvergence(): Promise<readonly RedisNodeHandle[] | null> {
    const addresses = await Promise.all(
      nodes.sentinels.map((node) =>
        readSentinelMasterAddress(node, masterName).catch(ignoreError('ask a Sentinel for the master', null)),
      ),
    );
    const answers = addresses.filter((address) => address !== null);
    const isAgreed = answers.every((address) => findNodeByAddress(nodes.redis, address) === target);
    if (answers.length === 0 || !isAgreed) return null;

    const silent = nodes.sentinels.filter((_, index) => addresses[index] === null);
    const statuses = await Promise.all(
      replicas.map((node) => readReplicationStatus(node).catch(ignoreError("read a node's role", null))),
    );
    for (const [index, node] of replicas.entries()) {
      const status = statuses[index];
      if (status == null) silent.push(node);
      else if (!hasSwitched(node, status)) return null;
    }
    return silent;
  }

  const what = `all nodes and Sentinels have switched to ${target.member.name}`;
  const silent = await pollUntil(checkConvergence, { intervalMs: 100, timeoutMs: convergenceTimeoutMs, what });
  const names = formatList(silent.map(({ member }) => member.name));
  const exception = silent.length === 0 ? '' : `; there is no answer from ${names}`;
  logStep(`the Sentinels agree on ${target.member.name}, and the other nodes replicate from it${exception}`);
}
