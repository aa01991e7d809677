import { appendFileSync } from 'node:fs';
import process from 'node:process';
import { openMonitor } from '../../source/commands/open-monitor.ts';
import { createDrillReportWatcher } from '../../source/commands/recording/recording-drills.ts';
import { startRecorder } from '../../source/monitor/recording/recorder.ts';

/**
 * Works like `paws-top record FILE`, and also logs one JSON line per published view: its time, the report as printed by
 * `status --json`, and the number of events. Runs until it is killed.
 */
const [file = '', served = '', project = ''] = process.argv.slice(2);
const { env } = process;
const flags = { host: undefined, cluster: undefined, project, interval: 1_000, readOnly: false, heartbeat: false };
const monitor = openMonitor({ flags, env, isContinuous: true, keepsPast: true });
const { store } = monitor;
store.subscribe(() => {
  const view = store.get();
  if (view === null) return;
  const { snapshot, report, events } = view;
  appendFileSync(served, `${JSON.stringify({ at: snapshot.at, report, events: events.length })}\n`);
});
startRecorder({
  ...{ path: file, store, now: Date.now, version: '0.0.0' },
  drillReports: createDrillReportWatcher(env, () => project),
  onEnd: (error) => {
    throw error;
  },
});
monitor.start();
