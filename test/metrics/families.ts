import { createMetricCounters } from '../../source/metrics/counters.ts';
import type { MetricFamily } from '../../source/metrics/exposition.ts';
import { buildStackGauges } from '../../source/metrics/gauges.ts';
import { type AlertScenarioStep, hostileName, simulateMonitorViews } from '../alerts/scenario.ts';
import { patroniLeaderKill } from '../helpers/drill-reports.ts';

/** Returns all metric families after the scenes and after 500 drills with distinct names. */
export function metricFamiliesAfter(...scenes: readonly AlertScenarioStep[]): readonly MetricFamily[] {
  const counters = createMetricCounters();
  const views = [...simulateMonitorViews(...scenes)];
  for (const view of views) counters.observe(view, view.at);
  for (let index = 0; index < 500; index += 1)
    counters.recordDrill({ ...patroniLeaderKill, drill: `${hostileName}${index}` });
  return [...views.slice(-1).flatMap(buildStackGauges), ...counters.families()];
}
