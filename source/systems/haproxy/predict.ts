import type { DowntimePrediction } from '../../model/drills/report.ts';
import {
  formatSecondsRange,
  governedBy,
  type PredictionInput,
  predictionStep,
  sumPredictionSteps,
  upstreamStep,
} from '../contract/drills/prediction-steps.ts';

/** Adds the time that a new primary needs to pass HAProxy's health checks before it gets traffic. */
export function predictHaproxyDowntime(
  { stackState }: PredictionInput,
  databasePrediction: DowntimePrediction,
): DowntimePrediction {
  const routes = (stackState.snapshot.haproxy ?? []).flatMap(({ reading }) => reading.value?.routes ?? []);
  const waits = routes
    .filter(({ wants }) => wants === 'writes')
    .map(({ inAfterMs }) => inAfterMs)
    .filter((ms) => ms !== null);
  if (databasePrediction.maxMs === 0 || waits.length === 0) return databasePrediction;

  const maxWaitMs = Math.max(...waits);
  const why = `HAProxy’s health checks detect the new leader within ${formatSecondsRange(maxWaitMs)}`;
  const tradeOff =
    'Fewer or more frequent health checks find the new leader sooner, but load the members more and let a flapping one back in.';
  const healthCheckStep = governedBy(predictionStep(0, maxWaitMs, why), 'rise × inter', maxWaitMs, tradeOff);
  return sumPredictionSteps([upstreamStep(databasePrediction), healthCheckStep]);
}
