import type { DrillReport } from '../../source/model/drills/report.ts';

/**
 * Asserts a limit that belongs to the behaviour under test: a documented deadline, or proof that a timeout was not
 * awaited. The limit must hold on a busy machine.
 */
export function expectWithinMs(tookMs: number | null | undefined, limitMs: number): void {
  const ms = requireDuration(tookMs);
  if (ms > limitMs) throw new Error(`it took ${Math.round(ms)} ms, and the limit is ${limitMs} ms`);
}

/**
 * Declares a speed goal, which only an idle machine can be held to. `npm run bench -- goals` runs the files that call
 * this, one at a time, prints each measurement and fails on a miss. Other runs only require that there is a measurement.
 */
export function checkSpeedGoal(name: string, tookMs: number | null | undefined, goalMs: number): void {
  const ms = requireDuration(tookMs);
  if (process.env.PAWS_TEST_SPEED_GOALS !== '1') return;
  process.stdout.write(`speed goal: ${name}: ${Math.round(ms)} ms (goal: ${goalMs} ms)\n`);
  expectWithinMs(ms, goalMs);
}

const timingCodes = ['drill.slow-recovery', 'drill.unexpected-downtime'];
const maxStallMs = 10_000;

/**
 * Returns a drill's codes, without those that a busy machine explains: a stall of a second counts as downtime. They
 * are kept if any downtime exceeds its prediction by more than a stall.
 */
export function listUnexplainedCodes({ codes = [], systems }: DrillReport): readonly string[] {
  const isTooSlow = systems.some(({ outageMs, predicted }) => (outageMs ?? 0) > predicted.maxMs + maxStallMs);
  return isTooSlow ? codes : codes.filter((code) => !timingCodes.includes(code));
}

function requireDuration(ms: number | null | undefined): number {
  if (typeof ms !== 'number') throw new Error('no duration was measured: the expected event never happened');
  return ms;
}
