import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { StackEvent } from '../../source/base/events.ts';
import type { Snapshot } from '../../source/model/snapshot.ts';
import { createMetricHistory } from '../../source/monitor/history.ts';
import { type RecorderOptions, type SessionRecorder, startRecorder } from '../../source/monitor/recording/recorder.ts';
import { type OpenedRecording, openRecording } from '../../source/monitor/recording/recording.ts';
import { createStore } from '../../source/monitor/store.ts';
import { assessSnapshot } from '../../source/stack/assess.ts';
import { eventOf } from '../helpers/events.ts';
import { healthySnapshot, now } from '../helpers/snapshots.ts';
import { createTestFolder } from '../helpers/temporary-folder.ts';

/** Returns a path in a temporary directory that is removed after the test. */
export function tempRecordingPath(name = 'recording'): string {
  const folder = createTestFolder();
  return join(folder, name);
}

/** Returns a snapshot of the healthy stack `ms` later, with changed metrics. */
export function healthySnapshotAfter(ms: number, change: Partial<Snapshot> = {}): Snapshot {
  const healthy = healthySnapshot();
  const containers = healthy.containers.map((row, index) => ({
    ...row,
    usage: {
      ...row.usage,
      at: now + ms - 3,
      value: row.usage.value && {
        ...row.usage.value,
        cpuPercent: ((ms * 7 + index * 31) % 400) / 100,
        memoryBytes: row.usage.value.memoryBytes + 4096 * ((ms + index) % 50),
      },
    },
  }));
  return { ...healthy, containers, at: now + ms, ...change };
}

let ids = 0;
export const eventAt = (ms: number, text: string): StackEvent => eventOf({ id: ++ids, at: now + ms, text });

/** Starts a recorder with its own store. */
export function recorderAt(path: string, options: Partial<RecorderOptions> = {}) {
  const store = createStore();
  const history = createMetricHistory();
  let events: readonly StackEvent[] = [];
  const recorder: SessionRecorder = startRecorder({
    ...{ path, store, now: () => now, version: '0.0.0', onEnd: rethrow },
    ...options,
  });
  onTestFinished(() => recorder.stop());
  return {
    recorder,
    publish(snapshot: Snapshot, ...more: readonly StackEvent[]): void {
      if (more.length > 0) events = [...events, ...more];
      const assessed = assessSnapshot(snapshot);
      history.record(assessed, snapshot.at);
      store.publish({ snapshot, report: assessed, events, incidents: [], history });
    },
  };
}

function rethrow(error: Error): never {
  throw error;
}

/** Opens a recording and closes it when the test ends. */
export function openTestRecording(path: string): OpenedRecording {
  const recording = openRecording(path);
  onTestFinished(() => recording.close());
  return recording;
}
