import { sanitizeLine } from '../../base/format.ts';
import { explainPredictions } from '../../drills/report/prediction-view.ts';
import { formatPredictedRange, formatTimeLimit } from '../../model/drills/format.ts';
import { formatFault } from '../../systems/contract/drills/fault-kinds.ts';
import type { DrillPlan } from '../../systems/contract/drills/types.ts';
import { systemTitle } from '../../systems/systems.ts';

/** Formats a drill plan: the faults and their targets, the predicted downtime, and any blockers. */
export function formatDrillPlan(plan: DrillPlan): string {
  const { drill, breaks, predictions, tolerance, missing, warnings = [], commands = [] } = plan;
  const faults = breaks.map(({ fault, targets }) => {
    const names = targets
      .map(({ name, container }) => (container === '' ? name : `${name} (container ${container})`))
      .join(' and ');
    return `${formatFault(fault)}: ${names === '' ? 'no target' : names}`;
  });
  const explained = explainPredictions(predictions);
  const nameWidth = Math.max(...explained.map(({ system }) => systemTitle(system).length));
  const predicted = explained.map(({ system, prediction, why }) => {
    const target = formatTimeLimit(drill.limits?.[system]?.outageMs ?? drill.expects[system]?.targetMs ?? 0);
    return `  ${systemTitle(system).padEnd(nameWidth)}  ${formatPredictedRange(prediction)}, target ${target}: ${why}`;
  });
  const canLose = Object.entries(tolerance).map(([system, members]) => `${systemTitle(system)} can lose ${members}`);

  return [
    `${drill.id}: ${drill.does}`,
    ...faults.map((text) => `  ${text}`),
    ...(commands.length === 0 ? [] : ['commands:', ...commands.map((text) => `  ${text}`)]),
    ...(predicted.length === 0 ? [] : ['predicted downtime:', ...predicted]),
    `tolerance: ${canLose.join(', ')}`,
    ...warnings.map((text) => `warning: ${text}`),
    ...(missing.length === 0 ? [] : ['cannot run now:', ...missing.map((text) => `  ${text}`)]),
    '',
  ]
    .map(sanitizeLine)
    .join('\n');
}
