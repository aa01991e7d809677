import type { SystemName } from '../../base/topology.ts';
import { findBackendSystem, measuredSystems } from '../../ledger/measured-systems.ts';
import type { DowntimePrediction } from '../../model/drills/report.ts';
import type { StackState } from '../../model/view.ts';
import { isImitation, traitsOf } from '../../systems/contract/drills/fault-kinds.ts';
import { type PredictionInput, predictNoDowntime } from '../../systems/contract/drills/prediction-steps.ts';
import type { Drill, DrillFacts, DrillPlan } from '../../systems/contract/drills/types.ts';
import { drillSupportBySystem, predictorsByProxy } from '../drill-support.ts';
import { equivalentFault } from './offer.ts';

/** Shifts a prediction for staggered faults: the last fault determines recovery, but times count from the first. */
function shiftPrediction(prediction: DowntimePrediction, lastFaultMs: number): DowntimePrediction {
  if (lastFaultMs === 0 || prediction.maxMs === 0) return prediction;
  const { minMs, maxMs, boundMs } = prediction;
  const why = `the last fault is injected ${lastFaultMs / 1000} s after the first; ${prediction.why}`;
  return { ...prediction, minMs: minMs + lastFaultMs, maxMs: maxMs + lastFaultMs, boundMs: boundMs + lastFaultMs, why };
}

/** What a pod's preStop hook does is unknown. Helm charts use one to switch over first, so the predicted timeouts may never run. */
function allowForStopHooks(
  prediction: DowntimePrediction,
  breaks: DrillPlan['breaks'],
  { snapshot }: StackState,
): DowntimePrediction {
  const removed = breaks
    .filter(({ fault }) => traitsOf(fault)?.disruption === 'recreate')
    .flatMap(({ targets }) => targets);
  const hasHook = snapshot.containers.some(
    ({ name, hasStopHook }) => hasStopHook && removed.some(({ container }) => container === name),
  );
  if (!hasHook || prediction.minMs === 0) return prediction;
  return { ...prediction, minMs: 0, why: `the pod's preStop hook may hand over at once; if not, ${prediction.why}` };
}

/** Predicts each measured system's downtime, from the injection to the first write that survives. */
export function predictDowntime(
  drill: Drill,
  breaks: DrillPlan['breaks'],
  stackState: StackState,
  facts: DrillFacts,
): DrillPlan['predictions'] {
  const faultedMembers = breaks.flatMap(({ fault, targets }) =>
    targets.map(({ name, system }) => ({ fault: equivalentFault(fault, stackState), name, system })),
  );
  const input: PredictionInput = {
    faultedMembers,
    hold: drill.hold,
    stackState,
    facts,
    quorumOf: (system) => drillSupportBySystem.get(system)?.quorumImpact?.(input) ?? null,
    throughProxy: (proxy, backend) => predictorsByProxy.get(proxy)?.(input, backend) ?? backend,
  };
  const measured = measuredSystems().filter((system) => drill.expects[system] !== undefined);
  if (isImitation(drill)) {
    const unaffected = predictNoDowntime("only the applications' open connections are affected, not the test writes");
    return Object.fromEntries(measured.map((system) => [system, unaffected]));
  }

  const lastFaultMs = Math.max(0, ...breaks.map(({ afterMs = 0 }) => afterMs));
  const predictions: Record<string, DowntimePrediction> = {};
  for (const system of measured) {
    const backend = findBackendSystem(system, stackState.snapshot);
    // Predict for the database itself, and then add the effect of the proxy if `system` is one.
    const direct = drillSupportBySystem.get(backend)?.predict?.(input);
    if (direct === undefined) continue;

    const withHooks = allowForStopHooks(direct, breaks, stackState);
    const prediction = shiftPrediction(input.throughProxy(system as SystemName, withHooks), lastFaultMs);
    predictions[system] = direct.untilHealed ? { ...prediction, untilHealed: true } : prediction;
  }
  return predictions;
}

/** The default time for in-flight writes to finish after the injection, in ms. */
const defaultStopMs = 1000;
/** Returns the deadline for writes to stop, in ms since the last fault. It applies to drills that block writes until healed. */
export const writeStopDeadlineMs = (system: string, state: StackState): number =>
  drillSupportBySystem.get(findBackendSystem(system, state.snapshot))?.stopsByMs?.(state) ?? defaultStopMs;
