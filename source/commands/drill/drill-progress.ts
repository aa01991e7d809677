import { formatDrillDuration } from '../../drills/format-durations.ts';
import type { DrillProgress } from '../../systems/kit/drills/types.ts';

/** Returns a progress callback that prints each stage and each timeline entry once. */
export function createProgressPrinter(stderr: { write(text: string): unknown }): (progress: DrillProgress) => void {
  let stage = '';
  // Track entries by text, not by index: the timeline is sorted by time, and late entries are inserted in the middle.
  const printed = new Map<string, number>();
  return (progress) => {
    if (progress.stage !== stage && progress.waitsFor !== '') {
      stage = progress.stage;
      stderr.write(`${stage}: waiting for ${progress.waitsFor}\n`);
    }
    const occurrences = new Map<string, number>();
    for (const { atMs, source, text } of progress.timeline) {
      const entry = `${source}: ${text}`;
      const times = (occurrences.get(entry) ?? 0) + 1;
      occurrences.set(entry, times);
      if (times <= (printed.get(entry) ?? 0)) continue;
      printed.set(entry, times);
      const at = progress.injectedAt === null ? '' : `${atMs >= 0 ? '+' : ''}${formatDrillDuration(atMs)} `;
      stderr.write(`  ${at}${entry}\n`);
    }
  };
}
