import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Snapshot } from '../../../source/model/snapshot.ts';
import {
  createSnapshotDecoder,
  createSnapshotEncoder,
  type SnapshotFrame,
} from '../../../source/monitor/recording/snapshot-codec.ts';
import * as situations from '../../helpers/situations.ts';
import { healthySnapshot, now, withChanges } from '../../helpers/snapshots.ts';

const asJson = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

/** Round-trips the snapshots through a new encoder and decoder. Results are JSON text, so that key order is compared too. */
function roundTrip(snapshots: readonly Snapshot[]): { frames: readonly SnapshotFrame[]; decoded: readonly string[] } {
  const encoder = createSnapshotEncoder();
  const decoder = createSnapshotDecoder();
  const frames = snapshots.map((snapshot) => encoder.encode(snapshot));
  return { frames, decoded: frames.map((frame) => JSON.stringify(decoder.decode(frame))) };
}

/** Returns the same stack `ms` later, with slightly changed metrics. */
function later(snapshot: Snapshot, ms: number): Snapshot {
  return {
    ...snapshot,
    at: snapshot.at + ms,
    containers: snapshot.containers.map((row, index) => ({
      ...row,
      usage: {
        ...row.usage,
        at: snapshot.at + ms - index,
        value: row.usage.value && {
          ...row.usage.value,
          cpuPercent: Math.round(137 * (index + 1) + ms) / 100,
          memoryBytes: row.usage.value.memoryBytes + 4096 * index,
          receivedBytesPerSecond: index === 3 ? null : 1_000 / 3 + index,
        },
      },
    })),
  };
}

test('a series of different stack states round-trips exactly, with only the first frame as a keyframe', () => {
  const healthy = healthySnapshot();
  const inputs = [
    healthy,
    withChanges(healthy, situations.stopped('patroni2')),
    withChanges(healthy, situations.stopped('patroni2'), situations.noLeader),
    withChanges(healthy, situations.missing('redis1'), situations.twoMasters()),
    withChanges(healthy, situations.silent('etcd1'), situations.leaderless('etcd2')),
    situations.engineLost(2_000)(healthy),
    healthySnapshot({ profile: 'minimal' }),
    { ...healthy, etcd: null, patroni: [], stack: 'another "stack" ☃' },
    later(healthy, 990),
    later(later(healthy, 990), 20),
  ].map((snapshot, index) => ({ ...snapshot, at: now + 1_000 * index }));
  const { frames, decoded } = roundTrip(inputs);
  expect(decoded).toEqual(inputs.map((snapshot) => JSON.stringify(snapshot)));
  expect(frames.map(({ key }) => key)).toEqual(inputs.map((_, index) => index === 0));
});

/** Generates every kind of number that a metric can be. */
const anyNumber = fc.oneof(
  fc.integer(),
  fc.maxSafeInteger(),
  fc.double(),
  fc.constantFrom(
    0,
    -0,
    0.1,
    1.005,
    -2.25,
    1e21,
    5e-324,
    Number.NaN,
    Number.POSITIVE_INFINITY,
    2 ** 53 - 1,
    -(2 ** 53),
  ),
  fc.integer({ min: -1e6, max: 1e6 }).map((hundredths) => hundredths / 100),
  fc.integer({ min: 0, max: 1e6 }).map((ms) => now + ms),
);
const anyString = fc.oneof(
  fc.string(),
  fc.string({ unit: 'binary' }),
  fc.constantFrom('__proto__', 'at', '\ud800', ''),
);
/** After parsing the key `\\`, V8 (Node 24) mistakes any other key that starts with an escape for it. */
const key = anyString.filter((text) => !text.includes('\\'));
const { tree } = fc.letrec<{ tree: unknown }>((again) => ({
  tree: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    anyNumber,
    anyString,
    fc.constantFrom(null, true, false, undefined),
    fc.array(again('tree'), { maxLength: 5 }),
    fc.dictionary(key, again('tree'), { maxKeys: 5 }),
  ),
}));

test('arbitrary values round-trip as they would through JSON, even when the structure changes', async () => {
  const snapshot = fc.record({ passed: fc.integer({ min: 0, max: 9_000 }), tree });
  await fc.assert(
    fc.property(fc.array(snapshot, { minLength: 1, maxLength: 8 }), (steps) => {
      let at = now;
      const inputs = steps.map((step) => {
        at += step.passed;
        return { at, tree: step.tree } as unknown as Snapshot;
      });
      expect(roundTrip(inputs).decoded).toEqual(inputs.map((input) => JSON.stringify(input)));
    }),
    { numRuns: 1_000 },
  );
});

test('numbers that change within the same structure round-trip exactly', async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(anyNumber, { minLength: 4, maxLength: 4 }), { maxLength: 12 }), (rows) => {
      const inputs = rows.map((row, index) => ({ at: now + 250 * index, row, same: 'word' }) as unknown as Snapshot);
      const { frames, decoded } = roundTrip(inputs);
      expect(decoded).toEqual(inputs.map((input) => JSON.stringify(input)));
      expect(frames.slice(1).every(({ key }) => !key)).toBe(true);
    }),
    { numRuns: 1_000 },
  );
});

test('a keyframe is written every minute, on request, and after the clock is set back', () => {
  const encoder = createSnapshotEncoder();
  const at = (ms: number, asKey?: boolean) => encoder.encode({ ...healthySnapshot(), at: now + ms }, asKey).key;
  expect([at(0), at(1_000), at(59_999), at(60_000), at(61_000)]).toEqual([true, false, false, true, false]);
  expect([at(62_000, true), at(63_000), at(5_000), at(6_000)]).toEqual([true, false, true, false]);
});

test('unchanged parts keep their object identity in the next decoded snapshot', () => {
  const decoder = createSnapshotDecoder();
  const encoder = createSnapshotEncoder();
  const healthy = healthySnapshot();
  const first = decoder.decode(encoder.encode(healthy));
  const second = decoder.decode(encoder.encode(asJson({ ...healthy, at: now + 1_000 }) as Snapshot));
  expect(second.at).toBe(now + 1_000);
  expect(second.patroni).toBe(first.patroni);
});

test('a delta frame with typical metric changes is smaller than one kilobyte', () => {
  const { frames } = roundTrip([healthySnapshot(), later(healthySnapshot(), 1_000), later(healthySnapshot(), 2_003)]);
  expect(frames[2]?.bytes.length).toBeLessThan(1_000);
});

test('invalid frames are rejected', () => {
  expect(() => createSnapshotDecoder().decode({ key: false, bytes: Buffer.from([0, 0]) })).toThrow();
  const decoder = createSnapshotDecoder();
  decoder.decode(createSnapshotEncoder().encode(healthySnapshot()));
  expect(() => decoder.decode({ key: false, bytes: Buffer.from([0, 1, 15, 0]) })).toThrow(/kind 15/);
  expect(() => decoder.decode({ key: false, bytes: Buffer.from([0, 1, 11, 200, 1]) })).toThrow();
});
