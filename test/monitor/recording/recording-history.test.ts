import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import type { MetricHistory } from '../../../source/model/view.ts';
import { createMetricHistory } from '../../../source/monitor/history.ts';
import {
  encodeRecord,
  openRecordingFile,
  recordingHeaderLine,
  recordKinds,
} from '../../../source/monitor/recording/recording-file.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { healthySnapshot, now } from '../../helpers/snapshots.ts';
import { openTestRecording, recorderAt, tempRecordingPath } from '../recordings.ts';

const rows = healthySnapshot().containers.slice(0, 1);
const key = `cpu:${rows[0]?.name}`;
const at = (second: number): number => now + 1_000 * second;

/** A snapshot of one container that is busy for 45 s and for one second in every seven. */
function busy(second: number): Snapshot {
  const cpuPercent = (second >= 310 && second < 355) || second % 7 === 3 ? 95 : 2;
  const containers = rows.map((row) => ({
    ...row,
    usage: { ...row.usage, at: at(second), value: row.usage.value && { ...row.usage.value, cpuPercent } },
  }));
  return healthySnapshot({ at: at(second), containers, etcd: null, patroni: null, redis: null, sentinel: null });
}

const sampledSeconds = [400, 900, 1_200, 1_499];

/** Records 25 minutes of those snapshots, and captures the graphs that the live UI showed at the time. */
async function record() {
  const path = tempRecordingPath();
  const live = createMetricHistory();
  const shown = new Map<number, ReturnType<typeof drawn>>();
  const { recorder, publish } = recorderAt(path);
  for (let second = 0; second < 1_500; second += 1) {
    const snapshot = busy(second);
    live.record(assessSnapshot(snapshot), snapshot.at);
    publish(snapshot);
    if (sampledSeconds.includes(second)) shown.set(second, drawn(live));
  }
  await recorder.stop();
  return { bytes: readFileSync(path), shown };
}

let recording: ReturnType<typeof record> | undefined;

/** Returns the test's own copy of the recording, which is made only once. */
async function recorded() {
  recording ??= record();
  const { bytes, shown } = await recording;
  const path = tempRecordingPath();
  writeFileSync(path, bytes);
  return { path, shown };
}

/** Copies a recording without its metrics records, as older versions wrote it. */
function older(path: string): string {
  const file = openRecordingFile(path);
  const parts: Uint8Array[] = [Buffer.from(recordingHeaderLine)];
  file.scan(
    ({ kind, at }, payload) => {
      if (kind !== recordKinds.metrics) parts.push(encodeRecord(kind as 1, at, payload));
    },
    () => expect.unreachable(),
  );
  file.close();
  const without = tempRecordingPath('older');
  writeFileSync(without, Buffer.concat(parts));
  return without;
}

/** Returns all graphs of the metric, rounded. The first point is dropped, because its slot may be only partly filled. */
function drawn(history: MetricHistory) {
  const round = (points: readonly (number | null)[]) =>
    points.slice(1).map((point) => point && Math.round(point * 100) / 100);
  const graph = (span: '10m' | '2h' | '24h') => {
    const { to, points } = history.graph(key, span);
    return { to, points: round(points) };
  };
  return { spark: round(history.series(key)), near: graph('10m'), hours: graph('2h'), day: graph('24h') };
}

test('replayed graphs match the live graphs, including spikes shorter than a minute', async () => {
  const { path, shown } = await recorded();
  const { historyAt } = openTestRecording(path);
  for (const second of sampledSeconds.toReversed()) expect(drawn(historyAt(at(second)))).toEqual(shown.get(second));
  expect(Math.max(...drawn(historyAt(at(1_499))).hours.points.map(Number))).toBe(95);
});

test('the graphs at a given time are the same after playing on and seeking back, also in an older file', async () => {
  const { path } = await recorded();
  for (const file of [path, older(path)]) {
    const { historyAt } = openTestRecording(file);
    const before = drawn(historyAt(at(700)));
    for (let second = 760; second < 1_500; second += 60) drawn(historyAt(at(second)));
    expect(drawn(historyAt(at(700)))).toEqual(before);
  }
});

test('the first frame does not wait for snapshots, and the callback fires when finer data has loaded', async () => {
  const { path, shown } = await recorded();
  const { historyAt } = openTestRecording(path);
  let notifications = 0;
  const history = historyAt(at(1_200), () => {
    notifications += 1;
  });
  const wanted = shown.get(1_200);
  const first = drawn(history);
  expect({ ...first, near: null }).toEqual({ ...wanted, near: null });
  expect(first.near.points).not.toEqual(wanted?.near.points);
  expect(first.near.points).toHaveLength(599);
  await expect.poll(() => notifications).toBe(1);
  expect(drawn(history)).toEqual(wanted);
});
