import { StackError } from '../../../base/errors.ts';
import type { Access } from '../../../engine/types.ts';
import { pollUntil, retryOnce } from '../../kit/until.ts';
import {
  makeReplicaOf,
  monitoredMasterName,
  monitoredRedisNodes,
  nodeAt,
  openRedisNodes,
  priorityOf,
  type RedisAddress,
  type RedisNodeHandle,
  type RedisNodeHandles,
  readSentinelMasterAddress,
  readSentinelReplicas,
  replicationOf,
} from './nodes.ts';
import { mastersAmong, readPriorities, restoreReplicaPriorities } from './switchover-cleanup.ts';

/** A Sentinel asks a replica for its INFO every 10 s (redis src/sentinel.c, sentinel_info_period). */
const sentinelRefreshTimeoutMs = 15_000;
const catchUpTimeoutMs = 1_500;
const promotionTimeoutMs = 4_000;
const convergenceTimeoutMs = 20_000;
/** The write pause expires by itself if paws-top dies. It is longer than the timeouts of the steps that run during it. */
const pauseMs = 8_000;

export type RedisSwitchoverOptions = {
  readonly access: readonly Access[];
  /** The master's name in Sentinel. Defaults to the only master that the Sentinels monitor. */
  readonly masterName?: string | null;
  /** The replica to promote; null selects the replica with the highest replication offset. */
  readonly candidate: string | null;
  /** Awaited after a Sentinel prefers the candidate and before writes are paused. A rejection cancels the switchover. */
  readonly before?: () => Promise<void>;
  /** Cancels the switchover if it is aborted before writes are paused. */
  readonly signal?: AbortSignal;
  /** Progress callback; `at` is monotonic time in ms. */
  readonly onStep?: (step: { readonly at: number; readonly text: string }) => void;
};

/** `at` is when writes were paused, in epoch ms. Clients are not affected before that time. */
export type RedisSwitchoverResult = { readonly at: number; readonly text: string };

/**
 * Performs a planned switchover of Redis with Sentinel. Writes are paused on the old master until the new master has
 * caught up and the old one replicates from it, so only one master ever accepts writes. Paused writes then fail with
 * READONLY.
 * On failure, priorities are restored, and writes are unpaused if the failover has not begun. If it has begun, the
 * caller must run `cleanUpRedisSwitchover`, which determines the current master.
 * No built-in command does this: SENTINEL FAILOVER leaves the old master writable for about 10 s, and the Sentinels
 * work against Redis' own FAILOVER TO. @throws StackError
 */
export async function switchOverRedis({
  access,
  masterName,
  candidate,
  before: turn,
  signal,
  onStep,
}: RedisSwitchoverOptions): Promise<RedisSwitchoverResult> {
  const logStep = (text: string) => onStep?.({ at: performance.now(), text });
  const nodes = openRedisNodes(access);
  try {
    const plan = await planFor(nodes, masterName ?? null, candidate);
    const before = await readPriorities(nodes.redis);
    const restorePriorities = async (): Promise<void> => {
      for (const text of await restoreReplicaPriorities(nodes.redis, before)) logStep(text);
    };
    try {
      const sentinel = await makeSentinelPreferTarget(nodes, plan, logStep, signal);
      await turn?.();
      signal?.throwIfAborted();
      const at = await swapMaster(plan, sentinel, logStep);
      await waitForConvergence(nodes, plan, logStep);
      await retryOnce(restorePriorities);
      return { at, text: `${plan.target.member.name} is master instead of ${plan.master.member.name}` };
    } catch (error) {
      await restorePriorities().catch(() => logStep('not every replica-priority could be put back'));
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
};

/** Identifies the current master and the replica to promote. @throws StackError `rejected` if either is unclear */
async function planFor(nodes: RedisNodeHandles, named: string | null, candidate: string | null): Promise<Plan> {
  const masterName = named ?? (await monitoredMasterName(nodes.sentinels));
  const [masters, watched] = await Promise.all([mastersAmong(nodes.redis), monitoredRedisNodes(nodes, masterName)]);
  const [master, ...more] = masters.filter((node) => watched.includes(node));
  if (master === undefined) throw new StackError('rejected', 'no Redis that answers is a master');
  if (more.length > 0) {
    const names = [master, ...more].map(({ member }) => member.name).join(' and ');
    throw new StackError('rejected', `${names} are masters at once; the Sentinels settle that first`);
  }
  const replicas = nodes.redis.filter((node) => !masters.includes(node));
  const statuses = await Promise.all(
    replicas
      .filter(({ member }) => candidate === null || member.name === candidate)
      .map(async (node) => ({ node, claim: await replicationOf(node).catch(() => null) })),
  );
  const linked = statuses.flatMap(({ node, claim }) => (claim?.link === 'up' ? [{ node, offset: claim.offset }] : []));
  const target = linked.sort((a, b) => b.offset - a.offset)[0]?.node;
  if (target === undefined)
    throw new StackError(
      'rejected',
      `${candidate === null ? 'no replica follows' : `${candidate} does not follow`} ${master.member.name}`,
    );
  return { masterName, master, target, others: replicas.filter((node) => node !== target) };
}

/**
 * Sets replica priorities in favor of the target and resolves with a Sentinel that has noticed. One is enough: the
 * Sentinel that receives SENTINEL FAILOVER selects the replica without consulting the others.
 */
async function makeSentinelPreferTarget(
  { redis, sentinels }: RedisNodeHandles,
  plan: Plan,
  logStep: LogStep,
  signal: AbortSignal | undefined,
): Promise<RedisNodeHandle> {
  const { masterName, master, target, others } = plan;
  const ifPrefersTarget = async (node: RedisNodeHandle): Promise<RedisNodeHandle | null> => {
    if (nodeAt(redis, await readSentinelMasterAddress(node, masterName)) !== master) return null;
    const reportedReplicas = (await readSentinelReplicas(node, masterName)).map((replica) => ({
      ...replica,
      node: nodeAt(redis, replica),
    }));
    const wanted = reportedReplicas.find((replica) => replica.node === target);
    // The lowest priority wins, except that a replica with priority 0 is never promoted.
    const rivals = reportedReplicas.filter((replica) => replica.node !== target && replica.priority > 0);
    if (wanted === undefined || wanted.priority === 0) return null;
    return rivals.every(({ priority }) => priority > wanted.priority) ? node : null;
  };
  const findPreferringSentinel = async (): Promise<RedisNodeHandle | null> => {
    signal?.throwIfAborted();
    const found = await Promise.all(sentinels.map((node) => ifPrefersTarget(node).catch(() => null)));
    return found.find((node) => node !== null) ?? null;
  };
  // Check the nodes' own priorities first: a Sentinel with stale values could refresh them and select another replica.
  const ready = (await isPreferred(plan)) ? await findPreferringSentinel() : null;
  if (ready !== null) return ready;

  await target.session.ask(['config', 'set', 'replica-priority', '1']);
  for (const node of others)
    await node.session.ask(['config', 'set', 'replica-priority', '100']).catch(() => undefined);
  logStep(`replica-priority of ${target.member.name} is 1 for now; a Sentinel looks every 10 s`);
  const what = `a Sentinel that prefers ${target.member.name}`;
  const sentinel = await pollUntil(findPreferringSentinel, {
    everyMs: 200,
    deadlineMs: sentinelRefreshTimeoutMs,
    what,
  });
  logStep(`${sentinel.member.name} prefers ${target.member.name}`);
  return sentinel;
}

/** Whether the priorities configured on the nodes favor the target. A node that does not answer cannot be promoted. */
async function isPreferred({ target, others }: Plan): Promise<boolean> {
  const wanted = await priorityOf(target);
  const rivals = await Promise.all(others.map((node) => priorityOf(node).catch(() => 0)));
  return wanted > 0 && rivals.every((priority) => priority === 0 || priority > wanted);
}

/**
 * Pauses writes, promotes the target, demotes the old master and unpauses. Resolves with the start time in epoch ms.
 *
 * The old master is demoted as soon as the target reports the master role, about 0.7 s before the Sentinel notices.
 * This shortens both the period with two masters and the write pause. If the Sentinel dies in between, the other
 * Sentinels find that their master is a replica and complete the failover.
 */
async function swapMaster(plan: Plan, sentinel: RedisNodeHandle, logStep: LogStep): Promise<number> {
  const { masterName, master, target } = plan;
  const address = await addressOf(plan, sentinel);
  let begun = false;
  try {
    const at = Date.now();
    await master.session.ask(['client', 'pause', String(pauseMs), 'write']);
    logStep(`${master.member.name} lets writes wait`);
    // Every acknowledged write precedes this offset; only replication pings follow it.
    const { offset } = await replicationOf(master);
    const hasCaughtUp = async () => ((await replicationOf(target)).offset >= offset ? true : null);
    await pollUntil(hasCaughtUp, {
      everyMs: 10,
      deadlineMs: catchUpTimeoutMs,
      what: `${target.member.name} has everything`,
    });
    logStep(`${target.member.name} has everything, up to offset ${offset}`);
    begun = true; // even if the reply never arrives
    await sentinel.session.ask(['sentinel', 'failover', masterName]).catch((error: unknown) => {
      begun = !(error instanceof StackError && ['rejected', 'unauthorized'].includes(error.kind));
      if (!begun) throw error; // otherwise it may have run; the poll below finds out
    });
    const isPromoted = async () => ((await replicationOf(target)).role === 'master' ? true : null);
    await pollUntil(isPromoted, {
      everyMs: 10,
      deadlineMs: promotionTimeoutMs,
      what: `${target.member.name} is promoted`,
    });
    logStep(`${target.member.name} is promoted`);
    await makeReplicaOf(master, address);
    logStep(`${master.member.name} follows ${target.member.name}, and refuses the writes that waited`);
    await releaseClients(master);
    return at;
  } catch (error) {
    // Once the failover has begun, stay paused: the old master's writes could be lost. `cleanUpRedisSwitchover` cleans up.
    if (!begun) {
      await master.session.ask(['client', 'unpause']).catch(() => undefined); // expires anyway
      logStep(`${master.member.name} lets no write wait any more`);
    }
    throw error;
  }
}

/** The target's address as the Sentinel knows it. The other nodes will replicate from this address. */
async function addressOf({ masterName, target }: Plan, sentinel: RedisNodeHandle): Promise<RedisAddress> {
  const reportedReplicas = await readSentinelReplicas(sentinel, masterName);
  const found = reportedReplicas.find((replica) => nodeAt([target], replica) !== null);
  if (found === undefined)
    throw new StackError('rejected', `${sentinel.member.name} does not know ${target.member.name}`);
  return found;
}

/**
 * Unpauses writes, then disconnects clients so that they rediscover the master, as a Sentinel does after a role change.
 * The order matters: a client that is disconnected first cannot know whether its write was applied.
 */
async function releaseClients({ session }: RedisNodeHandle): Promise<void> {
  await session.ask(['client', 'unpause']);
  await session.ask(['client', 'kill', 'type', 'normal', 'skipme', 'yes']);
}

/** Waits until all responding Sentinels report the new master and all other responding nodes replicate from it. */
async function waitForConvergence(
  { redis, sentinels }: RedisNodeHandles,
  { masterName, target, master, others }: Plan,
  logStep: LogStep,
): Promise<void> {
  const agreed = async (): Promise<true | null> => {
    const named = await Promise.all(
      sentinels.map((node) => readSentinelMasterAddress(node, masterName).catch(() => null)),
    );
    if (!named.every((address) => address === null || nodeAt(redis, address) === target)) return null;
    const statuses = await Promise.all([master, ...others].map((node) => replicationOf(node).catch(() => null)));
    return statuses.every((claim) => claim === null || claim.link === 'up') ? true : null;
  };
  const what = `all follow ${target.member.name}`;
  await pollUntil(agreed, { everyMs: 100, deadlineMs: convergenceTimeoutMs, what });
  logStep(`the Sentinels agree on ${target.member.name}, and the others follow it`);
}
