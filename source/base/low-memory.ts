/**
 * V8 settings for a process that runs for hours and does a little work each second. V8 reads each of these flags when
 * it needs it, so they can change at run time (checked on Node.js 26). test/bench/README.md has their effects.
 */
import { setFlagsFromString } from 'node:v8';

/**
 * The launcher (build/launcher.mjs) turns the optimizing compilers off, because polling is no faster with them. This
 * turns TurboFan on again. Maglev stays off, because a build of Node.js may not include it.
 */
export function enableOptimizingCompiler(): void {
  setFlagsFromString('--turbofan');
}

/**
 * With its defaults, V8 lets the screen grow to over 200 MB, most of it garbage. Call this after startup, which has
 * grown the young generation enough that a poll's objects die in it.
 */
export function keepHeapSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1 --heap-growing-percent=30');
}
