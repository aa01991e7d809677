import { formatList } from '../../../base/format.ts';
import type { ScaleDownRules } from '../../kit/actions/scale-down.ts';

/** When Redis nodes or Sentinels are removed, the remaining Sentinels must be reset, or they count them as down forever. */
export const sentinelScaleDownRules: ScaleDownRules = {
  /** Clients that find the master through Sentinel must be reconfigured when the Sentinels are removed. */
  effects(_seen, { removesMembers, addsMembers, remaining }) {
    if (removesMembers && remaining === 0) return ['no Sentinel remains: clients must connect to Redis directly'];
    return addsMembers ? ['Sentinels direct clients to the master again and fail over automatically'] : [];
  },
  forget: {
    kind: 'sentinel-reset',
    step(names, gone, seen) {
      if (names.length === 0 || !(gone.has('redis') || gone.has('sentinel'))) return null;
      const literal = `SENTINEL RESET ${seen?.report.redis?.masterName ?? 'NAME'}`;
      return {
        kind: 'sentinel-reset',
        names,
        text: `reset ${formatList(names)} to forget the removed members`,
        literal,
      };
    },
    resolves: (reasons) =>
      reasons.every(({ system, code }) => system === 'sentinel' && code !== 'sentinel.undiscovered-replica')
        ? 'running SENTINEL RESET NAME on each Sentinel in turn'
        : null,
    run: async (means, options) => (await import('./reset.ts')).resetSentinels(means, options),
  },
};
