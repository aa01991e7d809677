import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { internalErrors } from '../../base/internal-errors.ts';
import type { Level } from '../../base/levels.ts';
import { keepHeapSmall } from '../../base/low-memory.ts';
import { whenAborted } from '../../base/wait.ts';
import { createMetricCounters } from '../../metrics/counters.ts';
import { buildStackGauges } from '../../metrics/gauges.ts';
import { serveMetrics } from '../../metrics/server.ts';
import { isFirstPollComplete } from '../../monitor/store.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { openMonitor } from '../open-monitor.ts';
import { createDrillReportWatcher } from '../recording/recording-drills.ts';
import { rejectAmbiguousStack } from '../target/select.ts';
import type { MetricsFlags } from './declaration.ts';
import { acquireMetricsProcessLock } from './metrics-process.ts';
import { loadSelectedAlertReceivers, runAlertNotifiers } from './notifiers.ts';

/**
 * `paws-top metrics`: monitors without a UI until interrupted, serves Prometheus metrics and sends alerts. An
 * unreachable engine is reported like any other problem. Exits 0. @throws StackError `usage`, `precondition`
 */
export async function metricsCommand(dependencies: CommandDependencies<MetricsFlags>): Promise<number> {
  const { flags, env, program, stderr, createInterruptSignal } = dependencies;
  await rejectAmbiguousStack(dependencies);
  const receivers = await loadSelectedAlertReceivers({ flags, env });
  if (flags.listen === 'none' && receivers.length === 0)
    throw new StackError('usage.missing-flag', 'nothing to do: --listen none requires --notify');

  const log = (text: string): void => void stderr.write(`${new Date().toISOString()} ${sanitizeLine(text)}\n`);
  const monitor = openMonitor({ flags, env, program, isContinuous: true, keepsMetrics: false, sharesReports: true });
  const { store } = monitor;
  const stopLoggingErrors = internalErrors.subscribe((text) => text !== null && log(text));
  const counters = createMetricCounters();

  const readMetrics = () => {
    const view = store.get();
    return isFirstPollComplete(view) ? [...buildStackGauges(view), ...counters.families()] : null;
  };

  const server = flags.listen === 'none' ? null : await serveMetrics(flags.listen, readMetrics);
  if (server !== null) log(`serving metrics at ${server.url}`);
  // With --observe, this is the stack's one process for the included Prometheus, and ends when that has been removed.
  const signal = flags.observe
    ? AbortSignal.any([createInterruptSignal(), await acquireMetricsProcessLock(store, env, flags.project)])
    : createInterruptSignal();
  // After each poll, update the counters and log a change of the verdict. `level` is null until the first poll.
  let level: Level | null = null;
  store.subscribe(() => {
    const view = store.get();
    if (!isFirstPollComplete(view)) return;

    counters.observe(view, performance.now());
    const { stack, verdict } = view.report;
    if (verdict.level !== level) log([stack, verdict.level, verdict.reasons[0]?.text].filter(Boolean).join(': '));
    const isFirst = level === null;
    level = verdict.level;
    // If the stack is unhealthy from the start, add a `bad` event. It speeds up polling, so the recovery is timed precisely.
    if (!isFirst || level === 'ok') return;

    const text = `the stack was already ${level} when monitoring started`;
    const code = 'monitor.started-unhealthy';
    monitor.addEvent({ at: Date.now(), source: 'paws-top', subject: null, level: 'bad', code, text });
  });

  const watchDrillReports = createDrillReportWatcher(env, () => flags.project ?? store.get()?.snapshot.stack ?? '');
  const drillWatcher = watchDrillReports(counters.recordDrill);
  keepHeapSmall(); // keeps memory use low, because this process runs for days
  // The empty set turns off the sampling of the containers' resource usage.
  monitor.sampleOnly(new Set());
  monitor.start();

  try {
    await Promise.all([runAlertNotifiers(receivers, { flags, env, store, signal, log }), whenAborted(signal)]);
    return 0;
  } finally {
    stopLoggingErrors();
    server?.close();
    await Promise.all([drillWatcher.close(), monitor.stop()]);
  }
}
