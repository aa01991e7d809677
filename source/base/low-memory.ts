/**
 * V8 settings for a process that runs for hours and does a little work each second. V8 reads each of these flags when
 * it needs it, so they can change at run time (checked on Node.js 22, 24 and 26). Changing its GC threads crashes V8.
 */
import module from 'node:module';
import { setFlagsFromString } from 'node:v8';

/**
 * The launcher (see build.mjs) turns the optimizing compilers off, because polling is barely faster with them. This
 * turns TurboFan on again. Maglev stays off, because a build of Node.js may not include it.
 */
export function enableOptimizingCompiler(): void {
  setFlagsFromString('--turbofan');
}

/** Loading modules grows the young generation to 16 MB, and it can stay that large in a flood of log lines. */
export function stopYoungGenerationGrowth(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}

/** The screen loads its modules in waves: for the first frame, for the polls, and for the inspections. */
const cacheReleaseDelaysMs = [1_000, 4_000, 20_000];

/** Node.js keeps a copy of each module's cached code until it is flushed (compile_cache.cc), 4 MB in all. Needs 22.10. */
export function releaseCompileCacheSoon(): void {
  for (const ms of cacheReleaseDelaysMs) setTimeout(() => module.flushCompileCache?.(), ms).unref();
}

let keepsHeapSmall = false;
let shortPauseRequests = 0;

/** Collects garbage early and keeps the young generation small. Call it after startup, which it would slow down. */
export function keepHeapSmall(): void {
  keepsHeapSmall = true;
  stopYoungGenerationGrowth();
  // --optimize-for-size would save 13 MB more, but its collections add a third to the screen's CPU time.
  // Frequent collections would also discard the bytecode of functions that run only every few seconds.
  for (const flag of ['--heap-growing-percent=20', '--no-flush-bytecode']) setFlagsFromString(flag);
}

/**
 * A small heap needs frequent long collections, which a drill would measure as downtime. This trades memory for rarer
 * and shorter ones, until each caller has called the returned function once.
 */
export function preferShortPauses(): () => void {
  if (!keepsHeapSmall) return () => {};
  setFlagsFromString('--heap-growing-percent=0');
  shortPauseRequests += 1;
  return () => {
    shortPauseRequests -= 1;
    if (shortPauseRequests === 0) keepHeapSmall();
  };
}
