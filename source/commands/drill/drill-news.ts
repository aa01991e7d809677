import { seconds } from '../../drills/words.ts';
import type { DrillProgress } from '../../systems/kit/drills/types.ts';

/** Returns a progress callback that prints each stage and each timeline entry once. */
export function drillNews(stderr: { write(text: string): unknown }): (progress: DrillProgress) => void {
  let stage = '';
  // Track entries by text, not by index: the timeline is sorted by time, and late entries are inserted in the middle.
  const told = new Map<string, number>();
  return (progress) => {
    if (progress.stage !== stage && progress.waitsFor !== '') {
      stage = progress.stage;
      stderr.write(`${stage}: waiting for ${progress.waitsFor}\n`);
    }
    const seen = new Map<string, number>();
    for (const { atMs, source, text } of progress.timeline) {
      const words = `${source}: ${text}`;
      const times = (seen.get(words) ?? 0) + 1;
      seen.set(words, times);
      if (times <= (told.get(words) ?? 0)) continue;
      told.set(words, times);
      const at = progress.injectedAt === null ? '' : `${atMs >= 0 ? '+' : ''}${seconds(atMs)} `;
      stderr.write(`  ${at}${words}\n`);
    }
  };
}
