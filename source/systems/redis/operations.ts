/** What the actions need to know about Redis: the impact of losing a node, and how to switch the master over. */

import { formatDuration } from '../../base/format.ts';
import { quoteForRedis } from '../../base/quoting.ts';
import {
  describeDowntimeEnd,
  describeToleratedLoss,
  type LeadershipOperations,
  type SystemOperations,
} from '../contract/actions/operations.ts';
import { undoLeftoverChanges, withTemporaryChanges } from '../contract/actions/rollback.ts';
import { redisEndSessionAction } from './actions/end-session.ts';
import { buildRedisConnectionStrings } from './connections.ts';
import { createRedisConsole } from './console.ts';
import { redisRestartRequirements } from './last-master.ts';
import { redisScaleDownRules } from './scale-down.ts';
import { longestSentinelTimeouts } from './sentinel/rules.ts';

/** The estimate for the Sentinels' agreement, vote and promotion, after they have detected a failure. */
const failoverMs = 3_000;

const redisLeadership: LeadershipOperations = {
  leader: ({ redis }) => redis?.master ?? null,
  candidates: ({ report: { redis } }, excluded) =>
    (redis?.members ?? [])
      .filter(({ name, reading, link }) => reading === 'ok' && link === 'up' && name !== redis?.master)
      .map(({ name }) => name)
      .filter((name) => !excluded.includes(name)),
  describeLeaderLoss(leader, { outage, hasCandidate }, state) {
    if (!hasCandidate)
      return `${leader} is the master and no replica can take over: writes stop ${describeDowntimeEnd(outage)}.`;
    const detectionMs = longestSentinelTimeouts(state)?.downAfterMs;
    const duration = detectionMs == null ? 'an unknown time' : `about ${formatDuration(detectionMs + failoverMs)}`;
    return `${leader} is the master: writes stop for ${duration}, and some acknowledged writes may be lost; a switchover pauses writes for about 1 s and loses none.`;
  },
  switchoverImpact: 'is the master and switches over first: writes pause for about 1 s, with no data loss.',
  switchoverCommands: ({ leader, candidate }, { report }) => [
    `CONFIG SET replica-priority 1   # on ${candidate}; 100 on the others; restored afterwards`,
    `CLIENT PAUSE 8000 WRITE   # on ${leader}`,
    `SENTINEL FAILOVER ${quoteForRedis(report.redis?.masterName ?? 'mymaster')}`,
    `REPLICAOF ${quoteForRedis(candidate)}   # on ${leader}`,
  ],
  async switchover({ dependencies, log }, { candidate }) {
    const { prepareRedisSwitchover } = await import('./scale-down.ts');
    await undoLeftoverChanges(dependencies);
    const prepared = await prepareRedisSwitchover(await dependencies.access(), candidate);
    const { signal } = new AbortController(); // never aborted, so that the switchover is not left half done
    await withTemporaryChanges({ dependencies, log }, `planned switchover to ${candidate}`, [prepared], () =>
      prepared.run({ dependencies, log, signal, onStep: () => {}, waitForTurn: async () => {} }),
    );
  },
};

export const redisOperations: SystemOperations = {
  actions: { common: [redisEndSessionAction] },
  describeImpact: (names, outage) => describeToleratedLoss(names, 'the Redis master keeps accepting writes', outage),
  describeOutage: (left, { isTemporary }) =>
    isTemporary || left > 0 ? null : 'No Redis node would be left: reads and writes fail until one is started',
  dependencyLossImpact: () => 'a failed Redis master would not be replaced',
  leadership: redisLeadership,
  scaleDown: redisScaleDownRules,
  coldStartRequirements: redisRestartRequirements,
  console: createRedisConsole(6_379),
  connections: buildRedisConnectionStrings,
};
