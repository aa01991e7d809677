import { describeToleratedLoss, type SystemOperations } from '../kit/actions/operations.ts';
import { redisEndSessionAction } from './actions/end-session.ts';
import { buildRedisConnectionStrings } from './connections.ts';
import { createRedisConsole } from './console.ts';
import { redisRestartRequirements } from './last-master.ts';
import { redisLeadership } from './leadership.ts';
import { redisScaleDownRules } from './scale-down.ts';

export const redisOperations: SystemOperations = {
  actions: { above: [redisEndSessionAction] },
  describeImpact: (names, outage) => describeToleratedLoss(names, 'the Redis master keeps accepting writes', outage),
  describeOutage: (left, { isTemporary }) =>
    isTemporary || left > 0 ? null : 'No Redis node would be left: reads and writes fail until one is started',
  dependencyLossImpact: () => 'a failed Redis master would not be replaced',
  leadership: redisLeadership,
  scaleDown: redisScaleDownRules,
  restartRequirements: redisRestartRequirements,
  console: createRedisConsole(6_379),
  connections: buildRedisConnectionStrings,
};
