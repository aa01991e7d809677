import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { toProblem } from '../../../source/base/errors.ts';
import {
  createContainerLogFollower,
  createReadThrottle,
  type InitialLogRange,
} from '../../../source/logs/follow/follow.ts';
import type { ContainerPlatform } from '../../../source/platform/platform.ts';
import { createFakeLogStore } from '../fake-log-store.ts';
import { buildLogFrame } from '../frame.ts';

function followed(
  engine: Pick<ContainerPlatform, 'logs'>,
  initialRange: InitialLogRange = {},
  onLine: (count: number) => void = () => {},
) {
  const texts: string[] = [];
  const follower = createContainerLogFollower({
    id: 'a',
    source: 0,
    initialRange,
    sink: ({ text }) => onLine(texts.push(Buffer.from(text).toString())),
    createEntryTracker: () => (_, at) => at,
    throttle: createReadThrottle(),
    now: () => 0,
  });
  /** Follows the log until `leave` is called. `ended` resolves with how the read ended. */
  const attach = (follow = true) => {
    const leave = new AbortController();
    const ended = follower
      .attach(engine as ContainerPlatform, { follow, signal: leave.signal })
      .then(() => 'ended')
      .catch((error: unknown) => toProblem(error).kind);
    return { ended, leave: () => leave.abort() };
  };
  return { follower, texts, attach };
}

test('a tail that starts within a second is not duplicated when timestamps are whole seconds', async () => {
  const wrote = ['a', 'b', 'c', 'd'];
  const logs: ContainerPlatform['logs'] = async (_, { tail = wrote.length }) => {
    const frames = wrote
      .slice(-tail)
      .map((text) => buildLogFrame('out', Buffer.from(`2026-12-25T00:18:22Z ${text}\n`)));
    return { stream: new PassThrough().end(Buffer.concat(frames)), framed: true, timestampsEachPart: true };
  };
  const { texts, attach } = followed({ logs }, { tail: 2 });
  await attach().ended;
  wrote.push('e');
  await attach().ended;
  expect(texts).toEqual(['c', 'd', 'e']);
});

const steps = fc.array(
  fc.oneof(
    {
      weight: 8,
      arbitrary: fc.record({ kind: fc.constantFrom('out' as const, 'err' as const), after: fc.nat({ max: 3 }) }),
    },
    { weight: 1, arbitrary: fc.record({ pause: fc.constantFrom(300, 1_000, 5_000) }) },
    { weight: 2, arbitrary: fc.constantFrom('cut', 'end', 'leave', 'settle') },
  ),
  { maxLength: 80 },
);

test('each line is delivered once and in sequence, however often the stream breaks, ends or is aborted', async () => {
  await fc.assert(
    fc.property(steps, async (all) => {
      const store = createFakeLogStore();
      const { texts, attach } = followed(store);
      const wrote: string[] = [];
      let now = 1_000_000;
      let current = attach();
      for (const step of all) {
        if (typeof step === 'string') {
          if (step === 'settle') await turn();
          else {
            if (step === 'cut') store.cut();
            else if (step === 'end') store.end('a');
            else current.leave();
            await turn();
            current.leave();
            await current.ended;
            current = attach();
          }
        } else if ('pause' in step) now += step.pause;
        else {
          // Many lines share a timestamp, and stderr lines are older than the lines before them.
          now += step.after === 3 ? 1 : 0;
          wrote.push(`${wrote.length}`);
          store.write('a', wrote.at(-1) ?? '', step.kind === 'err' ? now - 2 : now, step.kind);
        }
      }
      await expect.poll(() => texts).toHaveLength(wrote.length);
      expect(texts).toEqual(wrote);
      current.leave();
      await current.ended;
    }),
    { numRuns: 150 },
  );
});

test('later reads resume shortly before the last line, however long the log is', async () => {
  const store = createFakeLogStore();
  for (let line = 0; line < 100; line++) store.write('a', `${line}`, 1_000_000 + line * 400);
  const { texts, attach } = followed(store, { tail: 50 });
  await attach(false).ended;
  store.write('a', '100', 1_040_000);
  await attach(false).ended;
  expect(texts).toEqual(Array.from({ length: 51 }, (_, at) => `${at + 50}`));
  expect(store.requests).toEqual([
    { id: 'a', follow: false, tail: 50 },
    { id: 'a', follow: false, since: '1038.000000000' },
  ]);
});

test('new lines are not skipped in place of old lines that the engine has discarded', async () => {
  const [before, after] = [createFakeLogStore(), createFakeLogStore()];
  let store = before;
  const { texts, attach } = followed({ logs: (...range) => store.logs(...range) });
  for (let line = 0; line < 10; line++) before.write('a', `${line}`, 1_000_000 + line);
  await attach(false).ended;
  for (let line = 9; line < 20; line++) after.write('a', `${line}`, 1_000_000 + line);
  store = after;
  await attach(false).ended;
  expect(texts).toEqual(Array.from({ length: 20 }, (_, at) => `${at}`));
});

test('lines that the engine repeats within a stream after a log rotation are dropped', async () => {
  const stream = new PassThrough();
  const stamped = (number: number): string => `2026-11-23T21:24:36.${String(number).padStart(9, '0')}Z ${number}\n`;
  for (const number of [0, 1, 2, 3, 2, 3, 4, 4, 5]) {
    stream.write(buildLogFrame(number === 1 ? 'err' : 'out', Buffer.from(stamped(number))));
  }
  stream.end();
  const { texts, attach } = followed({ logs: async () => ({ stream, framed: true, timestampsEachPart: false }) });
  await attach().ended;
  expect(texts).toEqual(['0', '1', '2', '3', '4', '5']);
});

test('resuming an aborted read of a tail returns no more lines than the requested tail', async () => {
  const store = createFakeLogStore();
  for (let line = 0; line < 100; line++) store.write('a', `${line}`, 1_000_000 + line);
  const { texts, attach } = followed(store, { tail: 50 }, (count) => {
    if (count === 20) first.leave();
  });
  const first = attach();
  await first.ended;
  expect(texts).toHaveLength(20);
  await attach(false).ended;
  expect(texts).toEqual(Array.from({ length: 50 }, (_, at) => `${at + 50}`));
});

test('since and until are both inclusive', async () => {
  const store = createFakeLogStore();
  for (let line = 0; line < 10; line++) store.write('a', `${line}`, 1_000_000 + line);
  const { texts, attach } = followed(store, { since: { ms: 1_000_002, ns: 0 }, until: { ms: 1_000_004, ns: 0 } });
  await attach(false).ended;
  expect(texts).toEqual(['2', '3', '4']);
});

test('a broken stream rejects with an error, but an aborted one does not', async () => {
  const store = createFakeLogStore();
  const { attach } = followed(store);
  const [cut, left] = [attach(), attach()];
  await turn();
  left.leave();
  expect(await left.ended).toBe('ended');
  store.cut();
  expect(await cut.ended).toBe('closed');
  expect(store.open).toBe(0);
});

test('a stream that opens after the read was aborted is closed', async () => {
  const { promise, resolve } = Promise.withResolvers<PassThrough>();
  const logs = async () => ({ stream: await promise, framed: true, timestampsEachPart: false });
  const { texts, attach } = followed({ logs });
  const { ended, leave } = attach();
  leave();
  const stream = new PassThrough();
  stream.write(buildLogFrame('out', Buffer.from('2026-11-23T21:24:36.000000000Z late\n')));
  resolve(stream);
  expect(await ended).toBe('ended');
  expect(stream.destroyed).toBe(true);
  expect(texts).toEqual([]);
});

const long = (number: number): Buffer =>
  buildLogFrame('out', Buffer.from(`2026-11-23T21:24:36.${String(number).padStart(9, '0')}Z ${'x'.repeat(1000)}\n`));

test('during a flood, the event loop runs after every 64 KB', async () => {
  const stream = new PassThrough({ highWaterMark: 64 * 1024 * 1024 });
  for (let sent = 0; sent < 5000; sent++) stream.write(long(sent));
  stream.end();
  const { texts, attach } = followed({ logs: async () => ({ stream, framed: true, timestampsEachPart: false }) });
  const { ended } = attach();
  const countsPerTurn: number[] = [];
  while (texts.length < 5000) {
    await turn();
    countsPerTurn.push(texts.length);
  }
  await ended;
  const maxLinesPerTurn = Math.max(...countsPerTurn.map((count, at) => count - (countsPerTurn[at - 1] ?? 0)));
  expect(maxLinesPerTurn * long(0).length).toBeLessThanOrEqual(64 * 1024 + 2 * long(0).length);
});

test('several flooding streams take turns', async () => {
  const throttle = createReadThrottle(10_000);
  const order: number[] = [];
  await Promise.all(
    [0, 1, 2].map((source) => {
      const stream = new PassThrough({ highWaterMark: 1024 * 1024 });
      for (let sent = 0; sent < 100; sent++) stream.write(long(sent));
      stream.end();
      const logs: ContainerPlatform['logs'] = async () => ({ stream, framed: true, timestampsEachPart: false });
      const sink = () => void order.push(source);
      const tracker = () => (_: Uint8Array, at: { ms: number; ns: number }) => at;
      const follower = createContainerLogFollower({
        id: 'a',
        source,
        initialRange: {},
        sink,
        createEntryTracker: tracker,
        throttle,
        now: () => 0,
      });
      return follower.attach({ logs } as ContainerPlatform, { follow: true, signal: new AbortController().signal });
    }),
  );
  expect(order).toHaveLength(300);
  const half = order.slice(0, 150);
  for (const source of [0, 1, 2]) expect(half.filter((each) => each === source).length).toBeGreaterThan(30);
});

test('a paused follower delivers nothing, and delivers everything once resumed', async () => {
  const store = createFakeLogStore();
  const { follower, texts, attach } = followed(store);
  const { leave, ended } = attach();
  store.write('a', 'one', 1_000_000);
  await expect.poll(() => texts).toEqual(['one']);
  follower.setPaused(true);
  for (let line = 0; line < 5; line++) store.write('a', `${line}`, 1_000_001 + line);
  for (let round = 0; round < 5; round++) await turn();
  expect(texts).toEqual(['one']);
  follower.setPaused(false);
  await expect.poll(() => texts).toEqual(['one', '0', '1', '2', '3', '4']);
  leave();
  await ended;
});
