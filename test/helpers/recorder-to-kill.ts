import process from 'node:process';
import { createMetricHistory } from '../../source/monitor/history.ts';
import { startRecorder } from '../../source/monitor/recording/recorder.ts';
import { createStore } from '../../source/monitor/store.ts';
import { assessSnapshot as assess } from '../../source/stack/assess.ts';
import { healthySnapshot } from './snapshots.ts';

/** Records 20 snapshots per second to the given file until it is killed, and prints the time of each. */
const [path = ''] = process.argv.slice(2);
const store = createStore();
const history = createMetricHistory();
const healthy = healthySnapshot();
const report = assess(healthy);
startRecorder({
  ...{ path, store, now: Date.now, version: '0.0.0' },
  onEnd: (error) => {
    throw error;
  },
});
setInterval(() => {
  const snapshot = { ...healthy, at: Date.now() };
  store.publish({ snapshot, report, events: [], incidents: [], history });
  process.stdout.write(`${snapshot.at}\n`);
}, 50);
