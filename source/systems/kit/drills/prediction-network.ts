import { isNetworkDegradation } from './fault-kinds.ts';
import { type FaultedMember, predictionStep, predictNoDowntime, sumPredictionSteps } from './prediction-steps.ts';
import type { DowntimePrediction, Fault } from './types.ts';

/** Delay in ms for four lost segments in a row: TCP retransmits after 0.2 s, then doubles (RFC 6298; Linux TCP_RTO_MIN). */
const fourRetransmitsMs = 3000;
/** A longer delay than this counts as downtime, in ms. */
const maxTolerableDelayMs = 1000;

/** Predicts the effect of delay, loss and rate faults; null if there are none. `traffic` names what a write waits for. */
export function predictDegradedNetworkDowntime(
  members: readonly FaultedMember[],
  traffic: string,
): DowntimePrediction | null {
  const faults = members.map(({ fault }) => fault).filter(isNetworkDegradation);
  if (faults.length === 0) return null;
  if (faults.some(({ kind }) => kind === 'loss')) {
    const text = `lost ${traffic} are retransmitted after 0.2 s, doubling each time; four losses in a row take 3 s`;
    return sumPredictionSteps([predictionStep(0, fourRetransmitsMs, text)]);
  }
  const worst = Math.max(...faults.map(connectDelayMs));
  const why = `no failover is expected; ${traffic} are only delayed`;
  return worst <= maxTolerableDelayMs ? predictNoDowntime(why) : sumPredictionSteps([predictionStep(0, worst, why)]);
}

/** The added delay for a new connection, which takes a few round trips. */
const connectDelayMs = (fault: Fault): number => (fault.kind === 'delay' ? 4 * (fault.ms + fault.jitterMs) : 0);
