import { quoteForRedis } from '../../base/quoting.ts';
import { compareByName } from '../../base/topology.ts';
import type { MemberAccess } from '../../model/access.ts';
import {
  type PlannedSwitchover,
  redundancyWarnings,
  type ScaleDownContext,
  type ScaleDownRules,
} from '../contract/actions/scale-down.ts';
import { hasOnlyIndependentServers } from './replication-sets.ts';
import { sentinelTiltMessage } from './sentinel/event-builders.ts';
import type { RedisRow } from './types.ts';

export const redisScaleDownRules: ScaleDownRules = {
  switchedOverBy: 'sentinel',
  planSwitchover,
  effects: (_state, sizes) => redundancyWarnings('Redis', sizes),
};

/**
 * Plans the move of the master to a node that remains when members are removed. Returns null if no switchover is
 * needed, or a message that says why it is impossible.
 */
function planSwitchover({ stackState: { report }, remains }: ScaleDownContext): PlannedSwitchover | string | null {
  const { redis, sentinel } = report;
  const members = redis?.members ?? [];
  const staying = members.filter(({ name }) => remains(name));
  if (redis === null || staying.length === members.length || staying.length === 0) return null;

  const { master } = redis;
  if (master === null && hasOnlyIndependentServers(redis)) return null;
  if (master === null) return 'Redis has no master, so the remaining nodes may be missing data: wait for a master';
  if (remains(master)) return null;
  if (sentinel === null || !sentinel.members.some(({ reading }) => reading === 'ok')) {
    return `cannot remove the Redis master ${master}: a switchover is needed, but no Sentinel is responding; start one`;
  }
  if (sentinel.tilt) return sentinelTiltMessage;

  const [to] = staying.toSorted(compareCandidates);
  if (to === undefined) return null;

  return {
    system: 'redis',
    from: master,
    to: to.name,
    ready: to.reading === 'ok' && to.link === 'up',
    effect: `${to.name} replaces ${master} as the Redis master: writes pause for about 1 s, and connections to ${master} are closed`,
    steps: () => [
      {
        kind: 'redis-switchover',
        names: [to.name, master],
        text: `${to.name} replaces ${master} as the Redis master`,
        literal: `CONFIG SET replica-priority 1 on ${to.name}; CLIENT PAUSE on ${master} until ${to.name} has caught up; SENTINEL FAILOVER ${quoteForRedis(redis.masterName ?? 'NAME')}; REPLICAOF ${to.name} on ${master}; CLIENT UNPAUSE`,
      },
    ],
    begin: (access) => prepareRedisSwitchover(access, to.name),
  };
}

/** Orders replicas from best to worst: connected ones first, then by lag, then by name. */
function compareCandidates(a: RedisRow, b: RedisRow): number {
  const byLink = Number(b.link === 'up') - Number(a.link === 'up');
  const byLag = (a.lagBytes ?? 0) - (b.lagBytes ?? 0);
  return byLink || byLag || compareByName(a, b);
}

/** Prepares a switchover. Its `run` waits for the Sentinels first, so other systems can switch over in the meantime. */
export async function prepareRedisSwitchover(
  all: readonly MemberAccess[],
  candidate: string,
): ReturnType<PlannedSwitchover['begin']> {
  const { excludeUnresponsiveRedis } = await import('./actions/nodes.ts');
  const { switchOverRedis } = await import('./actions/switchover.ts');
  const { cleanUpRedisSwitchover, createRedisSwitchoverUndo } = await import('./actions/switchover-cleanup.ts');
  const access = await excludeUnresponsiveRedis(all);
  const undo = await createRedisSwitchoverUndo(access);
  return {
    undo,
    revert: () => cleanUpRedisSwitchover(undo, access),
    async run({ log, signal, onStep, waitForTurn }) {
      const beforePause = async () => {
        await waitForTurn();
        onStep('redis-switchover');
      };
      await switchOverRedis({ access, candidate, signal, beforePause, onStep: ({ text }) => log(text) });
    },
  };
}
