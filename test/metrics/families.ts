import { createMetricCounters } from '../../source/metrics/counters.ts';
import type { MetricFamily } from '../../source/metrics/exposition.ts';
import { gaugesOf } from '../../source/metrics/gauges.ts';
import { hostileName, type Scene, viewsOf } from '../alerts/story.ts';
import { patroniLeaderKill } from '../helpers/drill-reports.ts';

/** Returns all metric families after the scenes and after 500 drills with distinct names. */
export function familiesAfter(...scenes: readonly Scene[]): readonly MetricFamily[] {
  const counters = createMetricCounters();
  const views = [...viewsOf(...scenes)];
  for (const view of views) counters.see(view, view.at);
  for (let index = 0; index < 500; index += 1)
    counters.drilled({ ...patroniLeaderKill, drill: `${hostileName}${index}` });
  return [...views.slice(-1).flatMap(gaugesOf), ...counters.families()];
}
