/**
 * The parts from which a system predicts a drill's downtime: it lists the steps of its recovery, and their times are
 * added.
 */
import type { SystemName } from '../../../base/topology.ts';
import type { DominantSetting, DowntimePrediction } from '../../../model/drills/report.ts';
import type { StackState } from '../../../model/view.ts';
import { isNetworkDegradation, traitsOf } from './fault-kinds.ts';
import type { Drill, DrillFacts, Fault } from './types.ts';

/** One step that must finish before writes resume. Steps are sequential, so their times (ms) add up. */
export type PredictionStep = {
  readonly minMs: number;
  readonly maxMs: number;
  readonly text: string;
  /** The step waits for the drill to undo the fault, because writes cannot resume by themselves. */
  readonly isHealing?: true;
  readonly setting?: DominantSetting | undefined;
};

export const predictionStep = (minMs: number, maxMs: number, text: string): PredictionStep => ({ minMs, maxMs, text });

/** Marks a step as governed by a setting, whose value is a time. */
export const governedBy = (step: PredictionStep, name: string, valueMs: number, tradeOff: string): PredictionStep => ({
  ...step,
  setting: { name, value: formatSecondsRange(valueMs), tradeOff },
});

/**
 * Turns the prediction for a proxy's backend into the first step of the proxy's own. It takes `boundMs`, the maximum
 * without the client allowance, so that the allowance is added only once.
 */
export const upstreamStep = ({ minMs, boundMs, why, dominantSetting }: DowntimePrediction): PredictionStep => ({
  ...predictionStep(minMs, boundMs, why),
  setting: dominantSetting,
});

/** Extra time in ms for a client to find the new primary and for delays on a busy machine. */
const clientAllowanceMs = 1000;

/** Adds up the steps. The maximum includes a client allowance of one second, capped at half of the computed bound. */
export function sumPredictionSteps(steps: readonly PredictionStep[]): DowntimePrediction {
  const sum = (key: 'minMs' | 'maxMs') => Math.round(steps.reduce((total, step) => total + step[key], 0));
  const boundMs = sum('maxMs');
  const midpointMs = ({ minMs, maxMs }: PredictionStep): number => (minMs + maxMs) / 2;
  const [longest] = steps.toSorted((a, b) => midpointMs(b) - midpointMs(a));
  const texts = steps.map(({ text }) => text).filter(Boolean);

  return {
    minMs: sum('minMs'),
    maxMs: Math.floor(Math.min(boundMs * 1.5, boundMs + clientAllowanceMs)),
    boundMs,
    why: texts.join('; '),
    ...(longest?.setting && { dominantSetting: longest.setting }),
    ...(steps.some(({ isHealing }) => isHealing) ? { untilHealed: true } : {}),
  };
}

export const predictNoDowntime = (why: string): DowntimePrediction => ({ minMs: 0, maxMs: 0, boundMs: 0, why });

/** Formats a time or range in seconds with at most one decimal: `18–20 s`, `0.5 s`, `20 s`. */
export function formatSecondsRange(minMs: number, maxMs: number = minMs): string {
  const toSeconds = (ms: number): string => String(Math.round(ms / 100) / 10);
  const from = toSeconds(minMs);
  const to = toSeconds(maxMs);
  return from === to ? `${from} s` : `${from}–${to} s`;
}

export type FaultedMember = { readonly fault: Fault; readonly name: string; readonly system: SystemName };

export type PredictionInput = {
  readonly faultedMembers: readonly FaultedMember[];
  readonly hold: Drill['hold'];
  readonly stackState: StackState;
  readonly facts: DrillFacts;
  /** Returns what the faults do to another system's quorum; null if that system has none. */
  readonly quorumOf: (system: SystemName) => QuorumImpact | null;
  /** Adds the delay of another proxy to a prediction. */
  readonly throughProxy: (proxy: SystemName, backend: DowntimePrediction) => DowntimePrediction;
};

export type QuorumImpact = {
  readonly hasQuorum: boolean;
  /** The fault that takes the leader down; null if it stays. */
  readonly leaderFault: Fault | null;
  readonly electionTimeoutMs: number;
  /** The election after the loss of the leader, and the one after a lost quorum has returned. */
  readonly election: PredictionStep;
  readonly reelection: PredictionStep;
};

/** The step that covers holding the fault and then undoing it. */
export function healingPredictionStep({ hold, faultedMembers }: PredictionInput): PredictionStep {
  const holdMs = typeof hold === 'object' ? hold.ms : 0;
  const needsStart = faultedMembers.some(({ fault }) => traitsOf(fault)?.disruption === 'stop');
  const holdText =
    holdMs === 0 ? 'the fault lasts until the drill undoes it' : `the fault is held for ${formatSecondsRange(holdMs)}`;
  const undoText = needsStart ? 'the restart takes up to 5 s' : 'the undo takes up to 1.5 s';
  const undoMs = needsStart ? 5000 : 1500;

  const step = predictionStep(holdMs, holdMs + undoMs, `${holdText}, then ${undoText}`);
  return { ...step, isHealing: true };
}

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
    const text = `lost ${traffic} are retransmitted after 0.2 s, and the wait doubles each time; four losses in a row take 3 s`;
    return sumPredictionSteps([predictionStep(0, fourRetransmitsMs, text)]);
  }

  const worstDelayMs = Math.max(...faults.map(connectDelayMs));
  const why = `no failover is expected; ${traffic} are only delayed`;
  if (worstDelayMs <= maxTolerableDelayMs) return predictNoDowntime(why);
  return sumPredictionSteps([predictionStep(0, worstDelayMs, why)]);
}

/** The added delay for a new connection, which takes a few round trips. */
const connectDelayMs = (fault: Fault): number => (fault.kind === 'delay' ? 4 * (fault.ms + fault.jitterMs) : 0);
