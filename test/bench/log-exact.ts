import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { generatedLinePattern, startGenerator } from '../helpers/log-generator.ts';
import { cli, plainEnvironment } from '../helpers/pty.ts';
import { cpuMeter, memory } from './processes.ts';

export type LogAccuracyMetrics = {
  readonly lines: number;
  readonly missing: number;
  readonly duplicated: number;
  /** The number of lines that arrived after a line that was written later. */
  readonly misplaced: number;
  readonly ownCpu: number;
  readonly peakBytes: number;
};

/** Checks by sequence number that `paws-top logs --json` prints every line of a log flood exactly once. */
export async function measureLogAccuracy(rate: number, seconds: number): Promise<LogAccuracyMetrics> {
  const generator = await startGenerator({ rate, seconds });
  const child = spawn(process.execPath, [cli, 'logs', generator.service, '--json', '--project', 'paws'], {
    env: plainEnvironment(),
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const late = setTimeout(() => child.kill(), (seconds + 30) * 1_000);
  try {
    const { pid } = child;
    if (pid === undefined) throw new Error('paws-top logs did not start');
    const seen = new Uint8Array(generator.lines);
    const cpu = cpuMeter([pid]);
    const begun = performance.now();
    let [duplicated, misplaced, newest, peakBytes] = [0, 0, -1, 0];
    for await (const line of createInterface(child.stdout)) {
      const number = Number(generatedLinePattern.exec(line)?.[1] ?? Number.NaN);
      if (Number.isNaN(number)) continue;
      if (seen[number] === 1) duplicated += 1;
      seen[number] = 1;
      if (number < newest) misplaced += 1;
      newest = Math.max(newest, number);
      if (number % rate === 0) peakBytes = Math.max(peakBytes, memory(pid).residentBytes);
      if (number === generator.lines - 1) break;
    }
    const ownCpu = (cpu() / (performance.now() - begun)) * 100;
    const missing = seen.reduce((sum, times) => sum + (times === 0 ? 1 : 0), 0);
    return { lines: generator.lines, missing, duplicated, misplaced, ownCpu, peakBytes };
  } finally {
    clearTimeout(late);
    child.kill();
    await generator.remove();
  }
}
