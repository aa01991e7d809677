import { describeToleratedLoss, type Operations } from '../kit/actions/operations.ts';
import { endSession } from './actions/end-session.ts';
import { redisConnections } from './connections.ts';
import { redisConsole } from './console.ts';
import { redisRequirements } from './last-master.ts';
import { redisLeadership } from './leadership.ts';
import { redisLeaving } from './leaving.ts';

export const operations: Operations = {
  actions: { above: [endSession] },
  spares: (names, away) => describeToleratedLoss(names, 'a replica, writes go on', away),
  breaks: (left, { passing }) =>
    passing || left > 0 ? null : 'No Redis would be left: nothing can be read or written until one is started',
  bereft: () => 'a dead Redis master would not be replaced',
  leadership: redisLeadership,
  leaving: redisLeaving,
  needed: redisRequirements,
  console: redisConsole(6_379),
  connections: redisConnections,
};
