import { predictionOf, type Question, seconds, step } from '../kit/drills/prediction-steps.ts';
import type { Prediction } from '../kit/drills/types.ts';

/** Adds the time that a new primary needs to pass HAProxy's health checks before it gets traffic. */
export function predictHaproxy({ seen }: Question, behind: Prediction): Prediction {
  const routes = (seen.snapshot.haproxy ?? []).flatMap(({ reading }) => reading.value?.routes ?? []);
  const waits = routes.flatMap(({ wants, inAfterMs }) => (wants === 'writes' && inAfterMs !== null ? [inAfterMs] : []));
  if (behind.maxMs === 0 || waits.length === 0) return behind;
  const most = Math.max(...waits);
  return predictionOf([
    step(behind.minMs, behind.boundMs, behind.why),
    step(0, most, `HAProxy notices that by its checks, within ${seconds(most)}`),
  ]);
}
