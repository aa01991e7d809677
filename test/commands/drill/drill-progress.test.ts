import { expect, test } from 'vitest';
import { createProgressPrinter } from '../../../source/commands/drill/drill.ts';
import type { DrillProgress } from '../../../source/systems/contract/drills/types.ts';

/** Returns the output printed for these successive timelines. */
function written(...timelines: readonly DrillProgress['timeline'][]): string {
  let text = '';
  const printProgress = createProgressPrinter({
    write(more) {
      text += more;
    },
  });
  for (const timeline of timelines) {
    printProgress({ stage: 'breaking', waitsFor: '', injectedAt: 1, timeline } as unknown as DrillProgress);
  }
  return text;
}
const kill = { atMs: 0, source: 'docker', text: 'kill: redis1' };
const down = { atMs: 2_100, source: 'sentinel1', text: 'redis1 does not answer' };

test('a late timeline entry is printed when it arrives, and no entry is printed twice', () => {
  expect(written([down], [kill, down], [kill, down, { ...down, atMs: 9_000 }])).toBe(
    '  +2.1 s sentinel1: redis1 does not answer\n  +0 ms docker: kill: redis1\n  +9.0 s sentinel1: redis1 does not answer\n',
  );
});
