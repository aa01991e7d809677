import { formatList, plural } from '../../../base/format.ts';
import { quoteForRedis } from '../../../base/quoting.ts';
import { majorityOf } from '../../../base/tolerance.ts';
import { describeToleratedLoss, type SystemOperations } from '../../contract/actions/operations.ts';
import type { ScaleDownRules } from '../../contract/actions/scale-down.ts';
import { createRedisConsole } from '../console.ts';
import { sentinelActions } from './actions.ts';

/** After members are removed, the remaining Sentinels must be reset; otherwise they list those members as down forever. */
const sentinelScaleDownRules: ScaleDownRules = {
  /** Clients that find the master through Sentinel must be reconfigured when the Sentinels are removed. */
  effects(_state, { removesMembers, addsMembers, remaining }) {
    if (removesMembers && remaining === 0) return ['no Sentinel remains: clients must connect to Redis directly'];
    return addsMembers ? ['Sentinels direct clients to the master again and fail over automatically'] : [];
  },
  forget: {
    kind: 'sentinel-reset',
    step(names, removedSystems, state) {
      if (names.length === 0 || !(removedSystems.has('redis') || removedSystems.has('sentinel'))) return null;
      const literal = `SENTINEL RESET ${quoteForRedis(state?.report.redis?.masterName ?? 'NAME')}`;
      const text = `reset ${formatList(names)} to forget the removed members`;
      return { kind: 'sentinel-reset', names, text, literal };
    },
    // Returns the remedy if a reset would end all of these findings, and otherwise null.
    resolves: (reasons) =>
      reasons.every(({ system, code }) => system === 'sentinel' && code !== 'sentinel.undiscovered-replica')
        ? 'running SENTINEL RESET NAME on each Sentinel in turn'
        : null,
    run: async (dependencies, options) => (await import('./reset.ts')).resetSentinels(dependencies, options),
  },
};

export const sentinelOperations: SystemOperations = {
  actions: { occasional: sentinelActions },
  describeImpact: (names, outage) => describeToleratedLoss(names, 'the other Sentinels keep their majority', outage),
  isRestartHarmless: true,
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
  console: createRedisConsole(26_379),
};
