import { spawnSync } from 'node:child_process';

/** Node's startup time on the machines that the time limits were chosen for. */
const baselineStartMs = 50;
/** The largest allowance for a slow machine. Timings from an even slower one are meaningless. */
const maxSlowdown = 6;

/**
 * Asserts that a real operation met a time limit. The speed of shared machines varies, so on a miss the machine is
 * measured: if Node starts three times slower than normal, the limit is tripled and a note is printed. A test that
 * misses that limit too is retried once before it fails (see vitest.config.ts).
 */
export function expectWithinMs(tookMs: number | null | undefined, limitMs: number): void {
  if (typeof tookMs !== 'number') throw new Error('no duration was measured: the expected event never happened');
  if (tookMs <= limitMs) return;
  const startMs = Math.min(...Array.from({ length: 3 }, nodeStart));
  const slowness = Math.min(maxSlowdown, Math.max(1, startMs / baselineStartMs));
  const detail = `it took ${Math.round(tookMs)} ms, and Node takes ${Math.round(startMs)} ms to start here`;
  if (tookMs > limitMs * slowness) throw new Error(`not within ${limitMs} ms: ${detail}`);
  process.stdout.write(`slow machine: the limit is ${limitMs} ms, ${detail}\n`);
}

function nodeStart(): number {
  const begun = performance.now();
  spawnSync(process.execPath, ['-e', '0']);
  return performance.now() - begun;
}
