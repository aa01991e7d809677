import { setTimeout as pause } from 'node:timers/promises';
import { now, openTerminal, type PtyTerminal } from '../helpers/pty.ts';
import { containersCpuMeter, countWakeUps, cpuMeter, engineProcesses, memory } from './processes.ts';
import { quantile } from './quantile.ts';

/** A program to be measured in a terminal of 120×40. */
export type BenchmarkSubject = {
  readonly name: string;
  readonly command?: string;
  readonly args?: readonly string[];
  /** Whether all of its data is on screen. */
  readonly live: (screen: string) => boolean;
  /** Two keys that move the selection forward and back; null if the program takes no keys. */
  readonly keys: { readonly forward: string; readonly back: string } | null;
  readonly quit: string;
  /** Brings the program into the state to be measured. */
  readonly prepare?: (terminal: PtyTerminal) => Promise<unknown>;
  /** Input that is sent every 20 s during the measurement. */
  readonly repeatedInput?: string;
};

/** Times are in ms, rates per second, sizes in bytes and CPU in percent of one core. null means not applicable. */
export type BenchmarkMetrics = {
  readonly firstFrameMs: number;
  readonly liveMs: number;
  readonly ownCpu: number;
  readonly engineCpu: number;
  readonly containersCpu: number;
  readonly bytesPerSecond: number;
  readonly residentBytes: number;
  readonly peakBytes: number;
  readonly shareBytes: number;
  readonly keyP50Ms: number | null;
  readonly keyP99Ms: number | null;
};

const settleMs = 3_000;
const presses = 100;

/** Measures the CPU usage of the engine and the containers while nothing watches them. */
export async function idleCpu(seconds: number): Promise<{ engine: number; containers: number }> {
  return (await measureWindow(seconds, null)).percent;
}

/** Starts the program, lets it settle, measures it for `seconds`, then measures key latency. */
export async function measure(subject: BenchmarkSubject, seconds: number): Promise<BenchmarkMetrics> {
  const begun = now();
  const terminal = openTerminal({
    ...(subject.command === undefined ? {} : { command: subject.command }),
    args: subject.args ?? [],
  });
  let repeating: NodeJS.Timeout | undefined;
  try {
    const firstFrameMs = (await terminal.waitFor(/\S/, 30_000)) - begun;
    const liveMs = (await terminal.waitFor(subject.live, 60_000)) - begun;
    await subject.prepare?.(terminal);
    const { repeatedInput } = subject;
    if (repeatedInput !== undefined) repeating = setInterval(() => terminal.press(repeatedInput), 20_000);
    await pause(settleMs); // exclude the startup cost
    const bytesBefore = terminal.bytes();
    const { percent, seconds: measured } = await measureWindow(seconds, terminal.pid);
    const bytesPerSecond = (terminal.bytes() - bytesBefore) / measured;
    const latencies = subject.keys === null ? [] : await pressKeys(terminal, subject.keys);
    const used = memory(terminal.pid);
    terminal.press(subject.quit);
    // With the names of containers, `docker stats` ignores a single Ctrl+C.
    await Promise.race([terminal.exit, pause(2_000)]);
    return {
      firstFrameMs,
      liveMs,
      ownCpu: percent.own,
      engineCpu: percent.engine,
      containersCpu: percent.containers,
      bytesPerSecond,
      ...used,
      keyP50Ms: quantile(latencies, 0.5),
      keyP99Ms: quantile(latencies, 0.99),
    };
  } finally {
    clearInterval(repeating);
    await terminal.close();
  }
}

/** `percent` is the CPU use in percent of one core. `wakeUps` is per second, and counts those of the main thread. */
export type MeasuredWindow = {
  readonly seconds: number;
  readonly percent: Readonly<{ own: number; engine: number; containers: number }>;
  readonly wakeUps: number;
};

/** Measures a program, if there is one, and the engine and the containers over a time window. */
export async function measureWindow(seconds: number, pid: number | null): Promise<MeasuredWindow> {
  const containers = await containersCpuMeter();
  const engine = cpuMeter(engineProcesses());
  const own = cpuMeter(pid === null ? [] : [pid]);
  const readWakeUps = (): number => {
    const count = pid === null ? 0 : countWakeUps(pid);
    if (count === null) throw new Error('the program exited during the measurement');
    return count;
  };
  const [wakeUpsBefore, begun] = [readWakeUps(), performance.now()];
  await pause(seconds * 1_000);
  const elapsed = (performance.now() - begun) / 1_000;
  const toPercent = (ms: number): number => ms / elapsed / 10;
  return {
    seconds: elapsed,
    wakeUps: (readWakeUps() - wakeUpsBefore) / elapsed,
    percent: { own: toPercent(own()), containers: toPercent(containers()), engine: toPercent(engine()) },
  };
}

/** Measures the latency from each key press to its output, at irregular times independent of the frame rate. */
async function pressKeys(terminal: PtyTerminal, keys: NonNullable<BenchmarkSubject['keys']>): Promise<number[]> {
  const latencies: number[] = [];
  for (let press = 0; press < presses; press++) {
    await pause(37 + ((press * 61) % 97));
    const was = terminal.inverseRow();
    const pressed = terminal.press(press % 2 === 0 ? keys.forward : keys.back);
    latencies.push((await terminal.waitFor(() => terminal.inverseRow() !== was, 5_000)) - pressed);
  }
  return latencies;
}
