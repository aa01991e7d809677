import { list } from '../../../base/format.ts';
import type { ScaleDownRules } from '../../kit/actions/scale-down.ts';

/** When Redis nodes or Sentinels are removed, the remaining Sentinels must be reset, or they count them as down forever. */
export const sentinelLeaving: ScaleDownRules = {
  /** Clients that find the master through Sentinel must be reconfigured when the Sentinels are removed. */
  effects(_seen, { leave, come, left }) {
    if (leave && left === 0) return ['no Sentinel is left to ask for the master: clients go to Redis itself'];
    return come ? ['Sentinels tell the master again, and replace it when it dies'] : [];
  },
  forget: {
    kind: 'sentinel-reset',
    step(names, gone, seen) {
      if (names.length === 0 || !(gone.has('redis') || gone.has('sentinel'))) return null;
      const literal = `SENTINEL RESET ${seen?.report.redis?.masterName ?? 'NAME'}`;
      return {
        kind: 'sentinel-reset',
        names,
        text: `${list(names)} forget who has left, one after the other`,
        literal,
      };
    },
    cures: (reasons) =>
      reasons.every(({ system, text }) => system === 'sentinel' && !text.includes('has not heard of'))
        ? 'SENTINEL RESET NAME, one after the other'
        : null,
    run: async (means, options) => (await import('./reset.ts')).resetSentinels(means, options),
  },
};
