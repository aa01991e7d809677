import { formatBytes, formatCount, formatDuration, sanitizeLine } from '../base/format.ts';
import type { SystemName } from '../base/topology.ts';
import type { LimitRow } from '../model/evidence.ts';
import { createReason } from '../model/member-reasons.ts';
import type { Reason } from '../model/report.ts';
import type { Gauge } from '../systems/kit/inspection.ts';

export type SystemGauge = Gauge & { readonly system: SystemName };
type Sample = { readonly at: number; readonly used: number };

const trendWindowMs = 300_000;
/** Over a shorter time, one burst would determine the trend. */
const minTrendMs = 10_000;

/** Adds a trend to each gauge, from the samples of earlier calls. A gauge that is missing from a call is forgotten. */
export function createTrendTracker() {
  let history = new Map<string, readonly Sample[]>();
  return (gauges: readonly SystemGauge[], at: number): readonly LimitRow[] => {
    const before = history;
    history = new Map();
    return gauges.map(({ system, member, name, unit, used, limit }) => {
      const key = `${system} ${member} ${name}`;
      const samples = (before.get(key) ?? []).filter((sample) => at - sample.at <= trendWindowMs);
      history.set(key, [...samples, { at, used }]);
      const [first] = samples;
      const perMs = first === undefined || at - first.at < minTrendMs ? null : (used - first.used) / (at - first.at);
      const fullInMs = perMs !== null && perMs > 0 && limit !== null ? Math.max(0, limit - used) / perMs : null;
      const perSecond = perMs === null ? null : Math.round(perMs * 100_000) / 100;
      return { system, member, name, unit, used, limit, perSecond, fullInMs: fullInMs && Math.round(fullInMs) };
    });
  };
}

export const formatAmount = ({ unit }: Pick<LimitRow, 'unit'>, amount: number | null): string =>
  unit === 'bytes' ? formatBytes(amount) : formatCount(amount);

/** Returns the reason for a gauge that has reached or is close to its limit. */
export function limitReasons({ alarm }: Gauge, row: LimitRow): readonly Reason[] {
  const { system, member, name, used, limit, fullInMs } = row;
  if (alarm === undefined || limit === null || used < alarm.from) return [];
  const use = `${formatAmount(row, used)} of ${formatAmount(row, limit)} in use`;
  const forecast = fullInMs === null ? '' : `, full in ${formatDuration(fullInMs)} at this rate`;
  const [code, text] =
    used >= limit
      ? ([`${system}.limit-reached`, `${member} ${alarm.consequence}: ${use}`] as const)
      : ([`${system}.limit-near`, `${member} is running out of ${name}: ${use}${forecast}`] as const);
  return [{ ...createReason(code, 'degraded', member, sanitizeLine(text)), mend: alarm.fix }];
}
