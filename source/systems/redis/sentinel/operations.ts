import { plural } from '../../../base/format.ts';
import { majorityOf } from '../../../base/tolerance.ts';
import { describeToleratedLoss, type Operations } from '../../kit/actions/operations.ts';
import { redisConsole } from '../console.ts';
import { sentinelActions } from './actions.ts';
import { sentinelLeaving } from './leaving.ts';

export const operations: Operations = {
  actions: { below: sentinelActions },
  spares: (names, away) => describeToleratedLoss(names, 'the other Sentinels keep their majority', away),
  breaks(left, { passing }, { report }) {
    const majority = majorityOf(report.sentinel?.quorum.size ?? 0);
    if (left >= majority) return null;
    return `Only ${plural(left, 'Sentinel')} would be left${passing ? ' during the operation' : ''}, but a failover requires ${majority}`;
  },
  asleep: {
    before: () => 'After you resume, the Sentinels stay in TILT mode for 30 s and cannot fail over.',
    after: 'Sentinels stay in TILT mode for 30 s and cannot fail over',
    dazed: ({ sentinel }) => sentinel?.tilt === true,
  },
  leaving: sentinelLeaving,
  console: redisConsole(26_379),
};
