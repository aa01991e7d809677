import type { SystemName } from '../../base/topology.ts';
import type { LimitRow } from '../../model/evidence.ts';
import type { Gauge } from '../../systems/contract/diagnosis/inspection.ts';

export type SystemGauge = Gauge & { readonly system: SystemName };
type Sample = { readonly at: number; readonly used: number };

const trendWindowMs = 300_000;
/** Over a shorter time, one burst would determine the trend. */
const minTrendMs = 10_000;

function computeTrend(
  oldest: Sample | undefined,
  latest: Sample,
  limit: number | null,
): Pick<LimitRow, 'perSecond' | 'fullInMs'> {
  if (oldest === undefined || latest.at - oldest.at < minTrendMs) return { perSecond: null, fullInMs: null };

  const perMs = (latest.used - oldest.used) / (latest.at - oldest.at);
  const perSecond = Math.round(perMs * 100_000) / 100; // rounded to two decimals
  const isFillingUp = perMs > 0 && limit !== null;
  if (!isFillingUp) return { perSecond, fullInMs: null };

  const remaining = Math.max(0, limit - latest.used);
  return { perSecond, fullInMs: Math.round(remaining / perMs) };
}

/** Adds a trend to each gauge, from the samples of earlier calls. A gauge that is missing from a call is forgotten. */
export function createTrendTracker() {
  let history = new Map<string, readonly Sample[]>();
  return (gauges: readonly SystemGauge[], at: number): readonly LimitRow[] => {
    const before = history;
    history = new Map();
    return gauges.map(({ system, member, name, unit, used, limit }) => {
      const key = `${system} ${member} ${name}`;
      const samples = (before.get(key) ?? []).filter((sample) => at - sample.at <= trendWindowMs);
      const latest = { at, used };
      history.set(key, [...samples, latest]);

      return { system, member, name, unit, used, limit, ...computeTrend(samples[0], latest, limit) };
    });
  };
}
