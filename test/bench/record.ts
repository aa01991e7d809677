import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { createMetricHistory } from '../../source/monitor/history.ts';
import { startRecorder } from '../../source/monitor/recording/recorder.ts';
import { openRecording } from '../../source/monitor/recording/recording.ts';
import { createStore } from '../../source/monitor/store.ts';
import type { SnapshotHistory } from '../../source/monitor/types.ts';
import { assessSnapshot as assess } from '../../source/stack/assess.ts';
import { cli } from '../helpers/pty.ts';
import { simulatedSnapshot } from '../helpers/simulated.ts';
import { quantile } from './quantile.ts';

/**
 * Records an hour and a day of a 13-member stack on a simulated clock, and measures CPU, file size and seek time. The
 * stack is simulated, or loops the real recording in FILE.
 * `npm run bench -- record [FILE]`. Exits 0 if all results are within the promised limits.
 */
const [file] = process.argv.slice(2);
const limits = { corePercent: 0.5, dayMB: 50, openMs: 300, showMs: 1_000 };
const secondsOfDay = 86_400;
const folder = mkdtempSync(join(tmpdir(), 'paws-top-bench-'));
process.once('exit', () => rmSync(folder, { recursive: true }));

const real = file === undefined ? null : snapshotsOf(openRecording(file).past);
const stackAt = (second: number): Snapshot =>
  real === null ? simulatedSnapshot(second) : loopedSnapshot(real, second);

/** Samples the recording's snapshots once per second. */
function snapshotsOf(past: SnapshotHistory): readonly Snapshot[] {
  const { from, to } = past.range ?? { from: 0, to: -1 };
  const taken: Snapshot[] = [];
  for (let at = from; at <= to; at += 1_000) {
    const snapshot = past.snapshotAt(at);
    if (snapshot !== null && snapshot !== taken.at(-1)) taken.push(snapshot);
  }
  return taken;
}

/** Loops the recorded snapshots, shifting their timestamps forward on each pass. */
function loopedSnapshot(taken: readonly Snapshot[], second: number): Snapshot {
  const [first, nth] = [taken[0], taken[second % taken.length]];
  if (first === undefined || nth === undefined) throw new Error('the recording is empty');
  const ms = first.at + second * 1_000 - nth.at;
  const later = (value: unknown): unknown => {
    if (typeof value === 'number') return value > 1e12 && value < 1e14 ? value + ms : value;
    if (Array.isArray(value)) return value.map(later);
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, later(inner)]));
  };
  return { ...(later(nth) as Snapshot), at: first.at + second * 1_000 };
}

/** Records `seconds` of snapshots. The CPU time excludes generating them. */
async function measureRecording(path: string, seconds: number): Promise<{ cpuMs: number; bytes: number }> {
  const store = createStore();
  const report = assess(stackAt(0));
  const history = createMetricHistory();
  const failed = (error: Error): never => {
    throw error;
  };
  const recorder = startRecorder({ path, store, now: () => stackAt(0).at, version: '0.0.0', onEnd: failed });
  let micros = 0;
  for (let from = 0; from < seconds; from += 60) {
    const minute = Array.from({ length: Math.min(60, seconds - from) }, (_, second) => stackAt(from + second));
    // Not measured: the UI keeps this history whether or not it is recording.
    for (const snapshot of minute) history.record(assess(snapshot), snapshot.at);
    const before = process.cpuUsage();
    for (const snapshot of minute) {
      store.publish({ snapshot, report, events: [], incidents: [], history });
      await turn();
    }
    const { user, system } = process.cpuUsage(before);
    micros += user + system;
  }
  await recorder.stop();
  return { cpuMs: micros / 1_000, bytes: statSync(path).size };
}

const median = (run: () => void): number =>
  quantile(
    Array.from({ length: 5 }, () => {
      const begun = performance.now();
      run();
      return performance.now() - begun;
    }),
    0.5,
  ) ?? Number.NaN;

await measureRecording(join(folder, 'warm'), 600);
const hour = await measureRecording(join(folder, 'hour'), 3_600);
const path = join(folder, 'day');
const day = await measureRecording(path, secondsOfDay);
const corePercent = (100 * hour.cpuMs) / 3_600_000;
const openMs = median(() => openRecording(path).close());
const middle = stackAt(0).at + 43_200_500;
const firstMs = median(() => {
  const recording = openRecording(path);
  recording.past.snapshotAt(middle);
  recording.close();
});
const later = (): void => {};
const graphMs = median(() => {
  const recording = openRecording(path);
  recording.historyAt(middle, later).graph('cpu:paws-etcd1-1', '24h');
  recording.close();
});
const sparksMs = median(() => {
  const recording = openRecording(path);
  recording.historyAt(middle, later).series('cpu:paws-etcd1-1');
  recording.close();
});
/** Measures the total run time of a command that prints a report. Throws if it prints none. */
const timeCommand = (args: readonly string[]): number =>
  median(() => {
    const { stdout, stderr } = spawnSync(process.execPath, [cli, ...args], { encoding: 'utf8', timeout: 20_000 });
    if (!stdout.startsWith('{')) throw new Error(`paws-top ${args.join(' ')} printed no report: ${stderr}`);
  });
const MB = (bytes: number): string => (bytes / 1e6).toFixed(2);
const print = (line: string): void => void process.stdout.write(`${line}\n`);
print(`recorded: ${real === null ? 'a simulated stack' : `${real.length} s of ${file}, looped`}`);
print(
  `cost: ${(hour.cpuMs / 3_600).toFixed(3)} ms of CPU per snapshot, ${corePercent.toFixed(3)} % of a core at one per second`,
);
print(
  `size: ${MB(hour.bytes)} MB per hour, ${MB(day.bytes)} MB per day (${(day.bytes / secondsOfDay).toFixed(0)} bytes per snapshot)`,
);
print(
  `opening one day: ${openMs.toFixed(0)} ms; seeking to its middle ${firstMs.toFixed(0)} ms, with sparklines ${sparksMs.toFixed(0)} ms, with a 24-hour graph ${graphMs.toFixed(0)} ms`,
);
const statusMs = timeCommand(['status', '--from', path, '--at', '+12h', '--json']);
print(`status --from, total run time: ${statusMs.toFixed(0)} ms`);
const replayMs = timeCommand(['replay', path, '--at', '+12h', '--json']);
print(`replay --json, total run time: ${replayMs.toFixed(0)} ms`);
const isWithinLimits =
  corePercent <= limits.corePercent &&
  day.bytes < limits.dayMB * 1e6 &&
  openMs < limits.openMs &&
  Math.max(statusMs, replayMs) < limits.showMs;
process.exit(isWithinLimits ? 0 : 1);
