import { describeToleratedLoss, type Operations } from '../kit/actions/operations.ts';
import { endSession } from './actions/end-session.ts';
import { redisConnections } from './connections.ts';
import { redisConsole } from './console.ts';
import { redisRequirements } from './last-master.ts';
import { redisLeadership } from './leadership.ts';
import { redisLeaving } from './leaving.ts';

export const operations: Operations = {
  actions: { above: [endSession] },
  spares: (names, away) => describeToleratedLoss(names, 'the Redis master keeps accepting writes', away),
  breaks: (left, { passing }) =>
    passing || left > 0 ? null : 'No Redis node would be left: reads and writes fail until one is started',
  bereft: () => 'a failed Redis master would not be replaced',
  leadership: redisLeadership,
  leaving: redisLeaving,
  needed: redisRequirements,
  console: redisConsole(6_379),
  connections: redisConnections,
};
