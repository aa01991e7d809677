import { plural } from '../../../base/format.ts';
import { majorityOf } from '../../../base/tolerance.ts';
import { describeToleratedLoss, type SystemOperations } from '../../kit/actions/operations.ts';
import { redisConsole } from '../console.ts';
import { sentinelActions } from './actions.ts';
import { sentinelScaleDownRules } from './leaving.ts';

export const sentinelOperations: SystemOperations = {
  actions: { below: sentinelActions },
  describeImpact: (names, away) => describeToleratedLoss(names, 'the other Sentinels keep their majority', away),
  describeOutage(left, { isTemporary }, { report }) {
    const majority = majorityOf(report.sentinel?.quorum.size ?? 0);
    if (left >= majority) return null;
    return `Only ${plural(left, 'Sentinel')} would be left${isTemporary ? ' during the operation' : ''}, but a failover requires ${majority}`;
  },
  pauseImpact: {
    before: () => 'After you resume, the Sentinels stay in TILT mode for 30 s and cannot fail over.',
    after: 'Sentinels stay in TILT mode for 30 s and cannot fail over',
    isRecovering: ({ sentinel }) => sentinel?.tilt === true,
  },
  scaleDown: sentinelScaleDownRules,
  console: redisConsole(26_379),
};
