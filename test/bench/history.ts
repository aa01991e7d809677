import { setImmediate as turn } from 'node:timers/promises';
import { createMetricHistory } from '../../source/monitor/history.ts';
import { createSnapshotHistory } from '../../source/monitor/recording/snapshot-history.ts';
import { assessSnapshot as assess } from '../../source/stack/assess.ts';
import { simulatedSnapshot } from '../helpers/simulated.ts';
import { quantile } from './quantile.ts';

/**
 * Feeds days of one-second polls into the in-memory history on a simulated clock, so two days take a few minutes.
 * Prints the memory usage and the cost per poll every six simulated hours.
 * `npm run bench -- history [DAYS] [MORE CONTAINERS]`
 */
const [days = 2, more = 0] = process.argv.slice(2).map(Number);
const history = createMetricHistory();
const past = createSnapshotHistory();
const [recordMs, keepMs]: [number[], number[]] = [[], []];
const MiB = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(2)} MiB`;

async function printUsage(hours: number): Promise<void> {
  for (let wait = 0; wait < 20; wait += 1) await turn();
  // Compressed buffers are freed by a finalizer, one event loop turn after they are collected.
  for (let times = 0; times < 3; times += 1) {
    global.gc?.();
    await turn();
  }
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  const cost = (all: number[]): string =>
    `p50 ${quantile(all, 0.5)?.toFixed(3)}, p99 ${quantile(all, 0.99)?.toFixed(3)} ms`;
  process.stdout.write(
    `${String(hours).padStart(3)} h: history ${MiB(history.bytes())} (${cost(recordMs)} per poll), snapshots ${MiB(past.bytes())} ` +
      `(${cost(keepMs)}), heap ${MiB(heapUsed)}, buffers ${MiB(arrayBuffers)}\n`,
  );
  recordMs.length = 0;
  keepMs.length = 0;
}

for (let second = 0; second <= days * 86_400; second += 1) {
  const snapshot = simulatedSnapshot(second, more);
  const report = assess(snapshot);
  const started = performance.now();
  history.record(report, snapshot.at);
  const recorded = performance.now();
  past.keep(snapshot, report);
  recordMs.push(recorded - started);
  keepMs.push(performance.now() - recorded);
  // Background compression needs an event loop turn.
  if (second % 60 === 0) await turn();
  if (second > 0 && second % (6 * 3_600) === 0) await printUsage(second / 3_600);
}
