import { syncBuiltinESMExports } from 'node:module';
import { setImmediate as turn } from 'node:timers/promises';
import zlib, { type CompressCallback, type InputType } from 'node:zlib';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import { createSnapshotHistory } from '../../../source/monitor/recording/snapshot-history.ts';
import { assessSnapshot as assess } from '../../../source/stack/assess.ts';
import { simulatedSnapshot } from '../../helpers/simulated.ts';
import { stopped, withChanges } from '../../helpers/snapshots.ts';

const [second, minute, hour] = [1_000, 60_000, 3_600_000];
const asJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

const some = Array.from({ length: 120 }, (_, index) => simulatedSnapshot(index));
const reports = some.map(assess);
const start = some[0]?.at ?? 0;
/** Returns one of two minutes of prebuilt snapshots, with its time set to `ms` after the start. */
const taken = (ms: number): Snapshot => ({ ...(some[Math.floor(ms / second) % 120] as Snapshot), at: start + ms });
const reportOf = (ms: number) => reports[Math.floor(ms / second) % 120] as (typeof reports)[number];
const downReport = assess(withChanges(simulatedSnapshot(0), stopped('etcd1'), stopped('etcd2')));

/** Fills a history with one snapshot every `everyMs`, yielding so that background compression can run. */
async function fillHistory(toMs: number, everyMs: number, past = createSnapshotHistory(), fromMs = 0) {
  for (let ms = fromMs; ms <= toMs; ms += everyMs) {
    past.keep(taken(ms), reportOf(ms));
    if (ms % minute === 0) await turn();
  }
  return past;
}

/** Returns when the snapshot shown at `ms` was taken, in ms from the start. */
const shownAt = (past: ReturnType<typeof createSnapshotHistory>, ms: number): number | null => {
  const shown = past.snapshotAt(start + ms);
  return shown === null ? null : shown.at - start;
};

test('an empty history has no range, snapshots or memory use', () => {
  const past = createSnapshotHistory();
  expect([past.range, past.snapshotAt(start), past.adjacentTime(start, 1), past.bytes()]).toEqual([
    null,
    null,
    null,
    0,
  ]);
});

test('every snapshot of the last ten minutes is restored exactly, for any time until the next one', async () => {
  const past = await fillHistory(11 * minute, second);
  expect(past.range).toEqual({ from: start, to: start + 11 * minute });
  for (const ms of [11 * minute, 10 * minute, 5 * minute + 17 * second, minute + second, 9 * minute + 59 * second]) {
    expect(past.snapshotAt(start + ms)).toEqual(asJson(taken(ms)));
    expect(past.snapshotAt(start + ms + 999)).toEqual(asJson(taken(ms)));
  }
  expect(past.snapshotAt(start + 20 * minute)?.at).toBe(start + 11 * minute);
  expect(past.snapshotAt(start - 1)).toBeNull();
  // Seek back and forth within one minute.
  for (const ms of [70, 62, 119, 61, 90]) {
    expect(JSON.stringify(past.snapshotAt(start + ms * second))).toBe(JSON.stringify(taken(ms * second)));
  }
  expect(past.snapshotAt(start + 90_100)).toBe(past.snapshotAt(start + 90_900));
});

test('older snapshots are kept every ten seconds, then every minute, then dropped', async () => {
  const end = 26 * hour;
  const past = await fillHistory(end - 6 * hour, 5 * minute);
  await fillHistory(end - 130 * minute, minute, past, end - 6 * hour + minute);
  await fillHistory(end - 20 * minute, 10 * second, past, end - 130 * minute + 10 * second);
  await fillHistory(end, 5 * second, past, end - 20 * minute + 5 * second);
  expect(shownAt(past, end - 7 * second)).toBe(end - 10 * second);
  expect(shownAt(past, end - 5 * second)).toBe(end - 5 * second);
  expect(shownAt(past, end - hour - second)).toBe(end - hour - 10 * second);
  expect(shownAt(past, end - 5 * hour - second)).toBe(end - 5 * hour - minute);
  expect(past.snapshotAt(start + end - 5 * hour)).toEqual(asJson(taken(end - 5 * hour)));
  const from = (past.range?.from ?? 0) - start;
  expect(from).toBeGreaterThanOrEqual(hour);
  expect(from).toBeLessThanOrEqual(2 * hour);
  expect(past.snapshotAt(start + from - 1)).toBeNull();
});

test('a step goes to the adjacent retained snapshot', async () => {
  const past = await fillHistory(50 * minute, minute);
  await fillHistory(170 * minute, 10 * second, past, 50 * minute + 10 * second);
  await fillHistory(3 * hour, second, past, 170 * minute + second);
  const beside = (ms: number, by: 1 | -1): number | null => {
    const at = past.adjacentTime(start + ms, by);
    return at === null ? null : at - start;
  };
  const end = 3 * hour;
  expect([beside(end, -1), beside(end, 1), beside(end - 500, 1)]).toEqual([end - second, null, end]);
  expect([beside(end - hour, -1), beside(end - hour, 1)]).toEqual([end - hour - 10_000, end - hour + 10_000]);
  expect([beside(30 * minute, -1), beside(30 * minute, 1)]).toEqual([29 * minute, 31 * minute]);
  expect([beside(0, -1), beside(-5, 1)]).toEqual([null, 0]);
});

describe('snapshots between the regularly retained ones', () => {
  test('are kept if a verdict changed', async () => {
    const past = await fillHistory(5 * minute, 10 * second);
    const [gone, back] = [5 * minute + 13 * second, 5 * minute + 26 * second];
    for (let ms = 5 * minute + second; ms < 6 * minute; ms += second)
      past.keep(taken(ms), ms >= gone && ms < back ? downReport : reportOf(ms));
    await fillHistory(18 * minute, 10 * second, past, 6 * minute);
    expect([shownAt(past, gone - 1), shownAt(past, gone), shownAt(past, gone + 900)]).toEqual([
      5 * minute + 10 * second,
      gone,
      gone,
    ]);
    expect(shownAt(past, back + 2_000)).toBe(back);
    expect(past.adjacentTime(start + back, 1)).toBe(start + 5 * minute + 30 * second);
  });

  test('are limited in number if a verdict keeps flapping', async () => {
    const past = createSnapshotHistory();
    for (let ms = 0; ms < 10 * minute; ms += second) past.keep(taken(ms), ms % 2_000 === 0 ? downReport : reportOf(ms));
    await fillHistory(22 * minute, 10 * second, past, 10 * minute);
    let amount = 0;
    for (
      let at = past.adjacentTime(start - 1, 1);
      at !== null && at < start + 10 * minute;
      at = past.adjacentTime(at, 1)
    )
      amount += 1;
    expect(amount).toBe(60 + 60);
  });
});

test('an unchanged snapshot within one poll interval is not stored again, but a changed one is', () => {
  const past = createSnapshotHistory();
  past.keep(taken(0), reportOf(0));
  const bytes = past.bytes();
  past.keep({ ...taken(0), at: start + 40 }, reportOf(0));
  past.keep({ ...taken(0), at: start + 40, containers: [...taken(0).containers] }, reportOf(0));
  expect(past.bytes()).toBe(bytes);
  past.keep({ ...taken(0), at: start + 60, profile: 'backend' }, reportOf(0));
  past.keep({ ...taken(0), at: start + 1_000, profile: 'backend' }, reportOf(0));
  expect(past.adjacentTime(start, 1)).toBe(start + 60);
  expect(past.adjacentTime(start + 60, 1)).toBe(start + 1_000);
});

test('setting the clock back drops the snapshots now in the future, and a suspend leaves only a gap', async () => {
  const past = await fillHistory(30 * minute, 10 * second);
  const back = 20 * minute + 400;
  past.keep({ ...taken(7_000), at: start + back }, reportOf(0));
  expect(past.range?.to).toBe(start + back);
  expect([shownAt(past, hour), shownAt(past, back - 1)]).toEqual([back, 20 * minute]);
  // Snapshots older than ten minutes are unchanged.
  expect(past.snapshotAt(start + 15 * minute)).toEqual(asJson(taken(15 * minute)));
  for (let ms = back + second; ms < back + 2 * minute; ms += second)
    past.keep({ ...taken(ms), at: start + ms }, reportOf(ms));
  expect(past.snapshotAt(start + back + minute)).toEqual(asJson(taken(back + minute)));

  const slept = back + 20 * hour;
  await fillHistory(slept + 3 * minute, second, past, slept);
  expect(shownAt(past, slept - 1)).toBe(back + 119 * second - ((119 * second) % minute));
  await fillHistory(slept + 40 * hour, hour, past, slept + 40 * hour);
  expect(past.range).toEqual({ from: start + slept + 40 * hour, to: start + slept + 40 * hour });
});

/** Returns a list that gets a promise for the end of each compression, which runs on another thread. */
function watchCompressions(): readonly Promise<void>[] {
  const { deflate } = zlib;
  const compressions: Promise<void>[] = [];
  function compress(data: InputType, done: CompressCallback): void {
    compressions.push(new Promise((resolve) => deflate(data, (error, packed) => resolve(done(error, packed)))));
  }
  const spy = vi.spyOn(zlib, 'deflate').mockImplementation(compress as typeof deflate);
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  return compressions;
}

test('the second day uses no more memory than the first', async () => {
  const compressions = watchCompressions();
  const past = createSnapshotHistory();
  const sizes: number[] = [];
  for (const day of [0, 1]) {
    await fillHistory((day + 1) * 24 * hour - 3 * minute, 3 * minute, past, day * 24 * hour);
    expect(compressions).not.toHaveLength(0);
    await Promise.all(compressions);
    sizes.push(past.bytes());
    expect(sizes.at(-1)).toBeLessThan(8 * 2 ** 20);
  }
  expect(sizes[1]).toBeLessThan((sizes[0] ?? 0) * 1.15);
}, 30_000);
