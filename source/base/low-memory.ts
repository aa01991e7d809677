/**
 * V8 settings for a process that runs for hours and does a little work each second. V8 reads each of these flags when
 * it needs it, so they can change at run time (checked on Node.js 26). Changing its GC threads crashes V8.
 */
import { flushCompileCache } from 'node:module';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

let keepsHeapSmall = false;
let shortPauseRequests = 0;
let isOptimizing = false;
let hasExceededBudget = false;

/**
 * The launcher (see build.mjs) turns the optimizing compilers off, because polling is barely faster with them. This
 * turns TurboFan on again. Maglev stays off, because a build of Node.js may not include it.
 */
export function enableOptimizingCompiler(): void {
  isOptimizing = true;
  setFlagsFromString('--turbofan');
  applyHeapBudget();
}

/** Loading modules grows the young generation to 16 MB, and it can stay that large in a flood of log lines. */
export function stopYoungGenerationGrowth(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}

/** The screen loads its modules in waves: for the first frame, for the polls, and for the inspections. */
const cacheReleaseDelaysMs = [1_000, 4_000, 20_000];

/** Node.js keeps a copy of each module's cached code until it is flushed (compile_cache.cc), 4 MB in all. */
export function releaseCompileCacheSoon(): void {
  for (const ms of cacheReleaseDelaysMs) setTimeout(flushCompileCache, ms).unref();
}

/** Collects garbage early and keeps the young generation small. Call it after startup, which it would slow down. */
export function keepHeapSmall(): void {
  keepsHeapSmall = true;
  stopYoungGenerationGrowth();
  setFlagsFromString('--heap-growing-percent=20');
  // Frequent collections would also discard the bytecode of functions that run only every few seconds.
  if (!hasExceededBudget) setFlagsFromString('--no-flush-bytecode');
}

/**
 * A small heap needs frequent long collections, which a drill would measure as downtime. This trades memory for rarer
 * and shorter ones, until each caller has called the returned function once.
 */
export function preferShortPauses(): () => void {
  if (!keepsHeapSmall) return () => {};
  setFlagsFromString('--heap-growing-percent=0');
  shortPauseRequests += 1;
  applyHeapBudget();
  return () => {
    shortPauseRequests -= 1;
    if (shortPauseRequests === 0) keepHeapSmall();
    applyHeapBudget();
  };
}

/** A screen that watches 13 healthy containers has about 51 MB of heap. Node.js itself needs another 70 MB. */
const heapBudgetBytes = 56e6;
const budgetCheckIntervalMs = 5_000;

/**
 * Trades CPU time for memory from the moment that the heap is over its budget during a failure. Failures and their fixes
 * load and run much more code, which stays. A stack that is always healthy is left alone, however large it is, because
 * the collections add a third to an idle screen's CPU time.
 */
export function enforceHeapBudget(isStackHealthy: () => boolean, budgetBytes = heapBudgetBytes): void {
  setInterval(() => {
    // Actions and views load their modules at any time.
    flushCompileCache();
    if (hasExceededBudget || isStackHealthy() || getHeapStatistics().total_physical_size <= budgetBytes) return;
    hasExceededBudget = true;
    discardIdleCode();
    applyHeapBudget();
  }, budgetCheckIntervalMs).unref();
}

/**
 * Drops the code of functions that have not run for 30 s, V8's default, such as those of the start-up and of past
 * actions. It is never turned off again: a collection that is under way relies on it (V8, src/heap/mark-compact.cc).
 */
function discardIdleCode(): void {
  setFlagsFromString('--flush-code-based-on-time --flush-bytecode --flush-baseline-code');
}

/** Once over budget, makes V8 save memory, unless `enableOptimizingCompiler` or `preferShortPauses` asks for speed. */
function applyHeapBudget(): void {
  if (!hasExceededBudget) return;
  const savesMemory = !isOptimizing && shortPauseRequests === 0;
  // V8 otherwise lets at least 8 MB of garbage build up, and keeps machine code for every function that ran a few times.
  setFlagsFromString(savesMemory ? '--optimize-for-size --no-sparkplug' : '--no-optimize-for-size --sparkplug');
}
