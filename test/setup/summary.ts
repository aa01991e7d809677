import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import process from 'node:process';
import type { TestError } from 'vitest';
import type { Reporter, TestCase, TestModule } from 'vitest/node';

/** The start time of `npm test`, including type check, lint and build; otherwise that of this process. */
const began = Number(process.env.TESTS_BEGAN ?? 0) * 1_000 || Date.now() - performance.now();

/** The machine's CPU times: user, nice, system, idle, iowait, irq, softirq and steal (proc_stat(5)). */
const readCpuTicks = (): number[] => readFileSync('/proc/stat', 'utf8').split(/\s+/, 9).slice(1).map(Number);
const ticksAtStart = process.platform === 'linux' ? readCpuTicks() : null;

/** Helps to tell a slow suite from a slow machine. */
function formatCpuUse(): string {
  if (ticksAtStart === null) return '';
  const ticks = readCpuTicks().map((now, index) => now - (ticksAtStart[index] ?? 0));
  const total = ticks.reduce((sum, each) => sum + each);
  const [, , , idle, , , , steal] = ticks.map((each) => Math.round((100 * each) / total));
  return ` (${idle} % idle, ${steal} % steal time)`;
}

function printFailure(name: string, errors: readonly TestError[]): void {
  const details = errors.map(({ message, diff = '', stacks = [] }) => {
    const places = stacks.slice(0, 3).map(({ file, line }) => `at ${file}:${line}`);
    return [message.slice(0, 4_000), diff.slice(0, 4_000), ...places].filter(Boolean).join('\n');
  });
  process.stdout.write(`\nFailed: ${name}\n${details.join('\n').replaceAll(/^/gm, '  | ')}\n\n`);
}

/** Stores each file's duration, and prints the longest. A duration includes imports and hooks, but not the wait for a slot. */
function reportDurations(modules: readonly TestModule[]): void {
  const files = modules.map((module) => {
    const { collectDuration, duration } = module.diagnostic();
    return { name: module.relativeModuleId, seconds: (collectDuration + duration) / 1_000 };
  });
  const longestFirst = files.toSorted((a, b) => b.seconds - a.seconds);
  const lines = longestFirst.map(({ name, seconds }) => `${seconds.toFixed(1).padStart(7)} s  ${name}\n`);

  const path = 'node_modules/.cache/test-durations.txt';
  const url = new URL(`../../${path}`, import.meta.url);
  mkdirSync(new URL('.', url), { recursive: true });
  writeFileSync(url, lines.join(''));
  if (lines.length > 20) process.stdout.write(`\nThe longest files (${path} has all):\n${lines.slice(0, 20).join('')}`);
}

/** Prints failures as they occur, and at the end the run's duration and one line for scripts to parse: `Tests: 120 passed, 0 failed, 0 skipped`. */
export const summary: Reporter = {
  // Vitest prints the details of failures only at the end, which a long run may never reach.
  onTestCaseResult(test: TestCase): void {
    const { state, errors = [] } = test.result();
    if (state === 'failed') printFailure(`${test.module.relativeModuleId} > ${test.fullName}`, errors);
  },
  onTestModuleEnd(module: TestModule): void {
    if (module.errors().length > 0) printFailure(module.relativeModuleId, module.errors());
  },
  onTestRunEnd(modules: readonly TestModule[], errors: readonly unknown[]): void {
    reportDurations(modules);
    const tests = modules.flatMap((module) => [...module.children.allTests()]);
    const count = (state: string) => tests.filter((test) => test.result().state === state).length;
    // A file that fails to load, or an error outside any test, is a failure that no test reports.
    const unloaded = modules.filter((module) => module.errors().length > 0).length + errors.length;
    const seconds = Math.round((Date.now() - began) / 1_000);
    process.stdout.write(
      `\n${Math.floor(seconds / 60)} min ${seconds % 60} s on ${availableParallelism()} cores${formatCpuUse()}\nTests: ${count('passed')} passed, ${count('failed') + unloaded} failed, ${count('skipped')} skipped\n`,
    );
  },
};
