import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { StackEvent } from '../../../source/base/events.ts';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { openRecording } from '../../../source/monitor/recording/recording.ts';
import type { SnapshotHistory } from '../../../source/monitor/types.ts';
import { assessSnapshot } from '../../../source/stack/assess.ts';
import { patroniLeaderKill } from '../../helpers/drill-reports.ts';
import { now } from '../../helpers/snapshots.ts';
import { eventAt, healthySnapshotAfter, openTestRecording, recorderAt, tempRecordingPath } from '../recordings.ts';

const withCode = (code: string) => expect.objectContaining({ code });

/** Records three minutes, with a snapshot every second and an event every 30 seconds. */
async function threeMinutes(): Promise<{ path: string; served: readonly Snapshot[] }> {
  const path = tempRecordingPath();
  const { recorder, publish } = recorderAt(path);
  const published: Snapshot[] = [];
  for (let second = 0; second < 180; second++) {
    const snapshot = healthySnapshotAfter(1_000 * second);
    published.push(snapshot);
    publish(snapshot, ...(second % 30 === 0 ? [eventAt(1_000 * second, `event ${second}`)] : []));
  }
  await recorder.stop();
  return { path, served: published };
}

/** Yields the timestamp of every recorded snapshot, oldest first. */
function* momentsOf(past: SnapshotHistory): Iterable<number> {
  for (let at = past.range?.from ?? null; at !== null; at = past.adjacentTime(at, 1)) yield at;
}

test('replay returns the recorded snapshot for every timestamp, in any access order', async () => {
  const { path, served } = await threeMinutes();
  const { past, events, meta, notes } = openTestRecording(path);
  expect(past.range).toEqual({ from: now, to: now + 179_000 });
  expect([...momentsOf(past)].map((at) => past.snapshotAt(at))).toEqual(served);
  for (const second of [179, 0, 90, 61, 60, 59, 150, 1]) {
    expect(JSON.stringify(past.snapshotAt(now + 1_000 * second + 999))).toBe(JSON.stringify(served[second]));
  }
  expect(past.snapshotAt(now - 1)).toBeNull();
  expect(past.snapshotAt(now + 1e9)).toEqual(served.at(-1));
  expect([past.adjacentTime(now, -1), past.adjacentTime(now + 179_000, 1)]).toEqual([null, null]);
  expect([past.adjacentTime(now + 500, -1), past.adjacentTime(now + 500, 1)]).toEqual([now, now + 1_000]);
  expect(events.map(({ text }) => text)).toEqual([0, 30, 60, 90, 120, 150].map((second) => `event ${second}`));
  expect(meta).toEqual({ version: '0.0.0', stack: 'paws', intervalMs: 1_000, startedAt: now });
  expect(notes).toEqual([]);
});

test('a recording is readable only by its owner, and an existing file is not overwritten', async () => {
  const { path } = await threeMinutes();
  expect(statSync(path).mode & 0o777).toBe(0o600);
  const before = readFileSync(path);
  expect(() => recorderAt(path)).toThrow(withCode('usage.file-exists'));
  expect(readFileSync(path)).toEqual(before);
});

test('the metric history at a past time contains only the samples known at that time', async () => {
  const { path } = await threeMinutes();
  const { historyAt } = openTestRecording(path);
  const at = (second: number) => historyAt(now + 1_000 * second).series('cpu:paws-etcd1-1');
  const whole = at(179);
  expect(whole.length).toBeGreaterThan(30);
  for (const earlier of [150, 90]) {
    expect(at(earlier).length).toBeLessThan(whole.length);
    expect(at(earlier)).toEqual(whole.slice(0, at(earlier).length));
  }
  expect(at(179)).toEqual(whole);
  expect(
    historyAt(now + 179_000)
      .until(now + 90_000)
      .series('cpu:paws-etcd1-1'),
  ).toEqual(at(90));
  expect(historyAt(now + 179_000).graph('cpu:paws-etcd1-1', '24h').points.length).toBeGreaterThan(0);
});

test('after the clock is set back, timestamps are shifted forward by whole minutes so that every snapshot stays reachable', async () => {
  const path = tempRecordingPath();
  const { recorder, publish } = recorderAt(path);
  const hour = 3_600_000;
  for (const ms of [0, 1_000]) publish(healthySnapshotAfter(ms), eventAt(ms, `${ms}`));
  // An event from just before the clock change is published together with the first snapshot on the new clock.
  publish(healthySnapshotAfter(2_000 - hour), eventAt(1_500, 'before'), eventAt(2_000 - hour, 'after'));
  for (let ms = 3_000; ms <= 70_000; ms += 1_000) publish(healthySnapshotAfter(ms - hour));
  publish(healthySnapshotAfter(90_000));
  await recorder.stop();
  const { past, events, notes, historyAt } = openTestRecording(path);
  expect([...momentsOf(past)].map((at) => at - now)).toEqual([
    ...Array.from({ length: 71 }, (_, second) => 1_000 * second),
    90_000,
  ]);
  // Ages within a snapshot are not affected by the shift.
  const shown = past.snapshotAt(now + 5_000);
  expect(shown?.at).toBe(now + 5_000);
  const ages = (snapshot: Snapshot) =>
    assessSnapshot(snapshot).containers.map(({ name, ageMs, uptimeMs, cpuPercent }) => ({
      name,
      ageMs,
      uptimeMs,
      cpuPercent,
    }));
  expect(shown && ages(shown)).toEqual(ages(healthySnapshotAfter(5_000 - hour)));
  expect(past.snapshotAt(now + 90_000)).toEqual(healthySnapshotAfter(90_000));
  expect(events.map(({ seenAt, text }) => [seenAt - now, text])).toEqual([
    [0, '0'],
    [1_000, '1000'],
    [1_500, 'before'],
    [2_000, 'after'],
  ]);
  const spark = historyAt(now + 70_000).series('cpu:paws-etcd1-1');
  expect([spark.length, spark.indexOf(null)]).toEqual([14, -1]);
  expect(notes).toEqual([expect.stringMatching(/clock.* 1h /)]);
});

test('drill reports are stored unchanged in the recording', async () => {
  const path = tempRecordingPath();
  let emitReport: (report: unknown) => void = () => {};
  let closed = 0;
  const { recorder, publish } = recorderAt(path, {
    drillReports: (received) => {
      emitReport = received;
      return { close: async () => void closed++ };
    },
  });
  publish(healthySnapshotAfter(0));
  emitReport(patroniLeaderKill);
  emitReport({ drill: 'not a report' });
  await recorder.stop();
  expect(closed).toBe(1);
  expect(openTestRecording(path).drills).toEqual([patroniLeaderKill]);
});

test('events from before the recording started are included, and each event is stored once', async () => {
  const path = tempRecordingPath();
  const { recorder, publish } = recorderAt(path);
  publish(healthySnapshotAfter(0), eventAt(-5_000, 'before'), eventAt(0, 'first'));
  publish(healthySnapshotAfter(0));
  publish(healthySnapshotAfter(1_000), eventAt(1_000, 'second'));
  await recorder.stop();
  expect(openTestRecording(path).events.map(({ text }) => text)).toEqual(['before', 'first', 'second']);
});

/** Records a few snapshots around a keyframe, of a stack small enough to test every byte position. */
async function fewSeconds(): Promise<{ bytes: Buffer; served: readonly Snapshot[] }> {
  const path = tempRecordingPath();
  const { recorder, publish } = recorderAt(path);
  const nothing = { containers: [], etcd: [], patroni: null, redis: null, sentinel: null };
  const published = [0, 1_000, 59_000, 60_000, 61_000].map((ms) => healthySnapshotAfter(ms, nothing));
  for (const snapshot of published) publish(snapshot, eventAt(0, 'x'));
  await recorder.stop();
  return { bytes: readFileSync(path), served: published };
}

function openWith(bytes: Uint8Array, path = tempRecordingPath('damaged')) {
  writeFileSync(path, bytes);
  const recording = openRecording(path);
  const shows = [...momentsOf(recording.past)].map((at) => recording.past.snapshotAt(at));
  recording.close();
  return { notes: recording.notes, shows };
}

test('a file truncated at any byte replays its complete snapshots and reports the rest as skipped', {
  timeout: 30_000,
}, async () => {
  const { bytes, served } = await fewSeconds();
  const path = tempRecordingPath('cut');
  const begins = bytes.indexOf('\n') + 1;
  const counts = new Set<number>();
  for (let length = begins; length <= bytes.length; length += 1) {
    let received: ReturnType<typeof openWith>;
    try {
      received = openWith(bytes.subarray(0, length), path);
    } catch (error) {
      expect(error).toEqual(withCode('precondition.empty-recording'));
      continue;
    }
    expect(JSON.stringify(received.shows)).toBe(JSON.stringify(served.slice(0, received.shows.length)));
    expect(received.notes.length).toBeLessThanOrEqual(1);
    for (const note of received.notes) expect(note).toMatch(/\d+ bytes? at the end/);
    counts.add(received.shows.length);
  }
  expect([...counts]).toEqual([1, 2, 3, 4, 5]);
});

test('junk at the end is not searched through, and the file stays as it is', { timeout: 30_000 }, async () => {
  const { bytes, served } = await fewSeconds();
  const path = tempRecordingPath('junk');
  const records = bytes.subarray(bytes.indexOf('\n') + 1);
  const withJunk = Buffer.concat([bytes, Buffer.alloc(5 * 2 ** 20, 'junk'), records]);
  const { shows, notes } = openWith(withJunk, path);
  expect(JSON.stringify(shows)).toBe(JSON.stringify(served));
  expect(notes).toEqual([expect.stringMatching(/at the end .* 4 MiB of them are corrupt/)]);
  expect(statSync(path).size).toBe(withJunk.length);
});

test('a corrupt byte loses only the frames up to the next keyframe and is reported', { timeout: 30_000 }, async () => {
  const { bytes, served } = await fewSeconds();
  const texts = new Set(served.map((snapshot) => JSON.stringify(snapshot)));
  const path = tempRecordingPath('wrong');
  const begins = bytes.indexOf('\n') + 1;
  for (let place = begins; place < bytes.length; place += 3) {
    const wrong = Buffer.from(bytes);
    wrong.writeUInt8((wrong.readUInt8(place) + 1) % 256, place);
    const { shows, notes } = openWith(wrong, path);
    expect(shows.length).toBeGreaterThanOrEqual(2);
    const others = shows.filter((shown) => !texts.has(JSON.stringify(shown)));
    expect(others).toEqual([]);
    expect(notes.length).toBeGreaterThanOrEqual(1);
  }
});

test.each([
  ['an empty file', '', 'precondition.empty-recording'],
  ['a file of another type', 'PNG data\n', 'precondition.not-a-recording'],
  ['a truncated header', 'paws-top rec', 'precondition.not-a-recording'],
  ['a newer format', 'paws-top recording 2\n\0\0\0', 'precondition.unsupported-recording'],
  ['a recording without snapshots', 'paws-top recording 1\n', 'precondition.empty-recording'],
])('opening %s fails with an error that names the file', (_, content, code) => {
  const path = tempRecordingPath('odd');
  writeFileSync(path, content);
  expect(() => openRecording(path)).toThrow(expect.objectContaining({ code, message: expect.stringContaining(path) }));
});

test('a missing file, a directory and a named pipe each fail with a usage error', () => {
  const path = tempRecordingPath('nothing');
  expect(() => openRecording(path)).toThrow(withCode('usage.file-not-found'));
  execFileSync('mkfifo', [`${path}.pipe`]);
  expect(() => openRecording(`${path}.pipe`)).toThrow(withCode('usage.not-a-file'));
  mkdirSync(path);
  expect(() => openRecording(path)).toThrow(withCode('usage.not-a-file'));
  expect(() => recorderAt(`${path}/no/folder`)).toThrow(withCode('usage.file-not-writable'));
});

test('a recording of the released version, whose events have no codes, gets codes and keeps its incident', () => {
  const { events, incidents } = openTestRecording(join(import.meta.dirname, '../../fixtures/recordings/released.paws'));
  expect(events.slice(0, 4).map(({ code }) => code)).toEqual([
    'monitor.started',
    'monitor.recorded',
    'container.killed',
    'patroni.leader-lost',
  ]);
  expect(incidents).toMatchObject([{ cause: { code: 'container.killed', by: 'drill patroni-leader-kill' } }]);
});

test('in a recording without codes, the event that ends an action is recognised by its text', async () => {
  const path = tempRecordingPath();
  const { recorder, publish } = recorderAt(path);
  const legacyEvent = (text: string, more: Partial<StackEvent> = {}): StackEvent => {
    const { code: _, ...event } = { ...eventAt(0, text), source: 'paws-top', ...more };
    return event as StackEvent;
  };
  const started = legacyEvent('restart redis2', { mark: 'cause', by: 'action restart redis2' });
  publish(healthySnapshotAfter(0), started, legacyEvent('docker restart'), legacyEvent('restart redis2: done'));
  await recorder.stop();
  expect(openTestRecording(path).events.map(({ ends }) => ends)).toEqual([undefined, undefined, 'restart redis2']);
});
