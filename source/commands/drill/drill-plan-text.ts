import { formatPredictedRange, formatTimeLimit } from '../../drills/format-durations.ts';
import { measuredSystems } from '../../drills/measured.ts';
import { faultName } from '../../systems/kit/drills/fault-kinds.ts';
import type { DrillPlan } from '../../systems/kit/drills/types.ts';

/** Formats a drill plan: the faults and their targets, the predicted downtime, and any blockers. */
export function formatDrillPlan({ drill, breaks, predictions, tolerance, missing }: DrillPlan): string {
  const faults = breaks.map(({ fault, targets }) => {
    const names = targets.map(({ name, container }) => `${name} (container ${container})`).join(' and ');
    return `${faultName(fault)}: ${names === '' ? 'no target' : names}`;
  });
  const predicted = measuredSystems().flatMap((system) => {
    const prediction = predictions[system];
    if (prediction === undefined) return [];
    const target = formatTimeLimit(drill.expects[system]?.targetMs ?? 0);
    return [`  ${system.padEnd(8)} ${formatPredictedRange(prediction)}, target ${target}: ${prediction.why}`];
  });
  const canLose = Object.entries(tolerance).map(([system, members]) => `${system} can lose ${members}`);
  return [
    `${drill.id}: ${drill.does}`,
    ...faults.map((text) => `  ${text}`),
    'predicted downtime:',
    ...predicted,
    `tolerance: ${canLose.join(', ')}`,
    ...(missing.length === 0 ? [] : ['cannot run now:', ...missing.map((text) => `  ${text}`)]),
    '',
  ].join('\n');
}
