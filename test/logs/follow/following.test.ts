import { expect, onTestFinished, test } from 'vitest';
import { StackError } from '../../../source/base/errors.ts';
import { createStackLogFollower, type StackLogFollowerOptions } from '../../../source/logs/follow/following.ts';
import type { ContainerDetails } from '../../../source/platform/container.ts';
import { noControl } from '../../helpers/fake-control.ts';
import { details, type FakeEngine, fakeEngine } from '../../helpers/fake-engine.ts';
import { createFakeLogStore, type FakeLogStore } from '../fake-log-store.ts';

const began = 1_700_000_000_000;

function container(id: string, parts: Partial<ContainerDetails['container']> = {}): ContainerDetails {
  const found = details(id, parts.state);
  const startedAt = (parts.state ?? 'running') === 'running' ? began : null;
  return { ...found, container: { ...found.container, startedAt, finishedAt: null, ...parts } };
}

type Open = {
  readonly engine: FakeEngine;
  readonly store: FakeLogStore;
  readonly following: ReturnType<typeof createStackLogFollower>;
  /** Returns the lines as `SERVICE TEXT`, with notes in brackets, stably sorted by timestamp. */
  shown(): string[];
  states(): Record<string, string>;
  /** The pending timers. */
  readonly timers: Set<unknown>;
};

function open(
  containers: readonly ContainerDetails[],
  { chosen = null, ...options }: Partial<StackLogFollowerOptions> & { chosen?: readonly string[] | null } = {},
): Open {
  const store = createFakeLogStore();
  const engine = fakeEngine(containers, noControl, store.logs);
  const received: { text: string; at: number }[] = [];
  const timers = new Set<unknown>();
  const following = createStackLogFollower({
    connect: engine.connect,
    project: () => 'paws',
    maxLines: 100_000,
    now: Date.now,
    after(ms, callback) {
      const timer = setTimeout(() => {
        timers.delete(timer);
        callback();
      }, ms);
      timers.add(timer);
      return () => {
        timers.delete(timer);
        clearTimeout(timer);
      };
    },
    sink({ source, kind, at, text }) {
      const lineText = Buffer.from(text).toString();
      const { service } = following.sources.find((each) => each.source.index === source)?.source ?? { service: '?' };
      received.push({
        text: kind === 'note' ? `[${service} ${lineText}]` : `${service} ${lineText}`,
        at: at.ms + at.ns / 1e6,
      });
    },
    ...options,
  });
  onTestFinished(() => following.stop());
  for (const { container: each } of containers) store.write(each.id, 'first', began);
  following.select(chosen);
  return {
    engine,
    store,
    following,
    timers,
    shown: () => received.toSorted((a, b) => a.at - b.at).map(({ text }) => text),
    states: () => Object.fromEntries(following.sources.map(({ source, state }) => [source.service, state])),
  };
}

test('all containers of the project are followed, and stopped ones are read once', async () => {
  const { store, shown, states } = open([
    container('b'),
    container('a', { state: 'exited', finishedAt: began }),
    other,
  ]);
  await expect.poll(() => states()).toEqual({ a: 'waiting', b: 'following' });
  store.write('b', 'second', began + 1);
  await expect.poll(() => shown().toSorted()).toEqual(['a first', 'b first', 'b second']);
  expect(store.requests.map(({ id, follow, tail }) => [id, follow, tail])).toEqual([
    ['a', false, 100_000],
    ['b', true, 100_000],
  ]);
});
const other = container('other', { project: 'elsewhere' });

test.each([
  [1, 100_000, 100_000],
  [3, 100_000, 66_667],
  [13, 100_000, 15_385],
  [300, 100_000, 1_000],
  [2, 500, 500],
])('with %i containers and a bound of %i lines, %i lines of each are read', async (count, maxLines, tail) => {
  const { store } = open(
    Array.from({ length: count }, (_, at) => container(`c${at}`)),
    { maxLines },
  );
  await expect.poll(() => store.requests).toHaveLength(count);
  expect(new Set(store.requests.map((range) => range.tail))).toEqual(new Set([tail]));
});

test('a kill and restart add an exit note, and a restart note before the first new line even if that predates the event', async () => {
  const { engine, store, shown, states } = open([container('a')]);
  await expect.poll(() => states()).toEqual({ a: 'following' });
  engine.emit({ containerId: 'a', type: 'signalled', at: began + 9, signal: 9 });
  engine.emit({ containerId: 'a', type: 'exited', at: began + 10, exitCode: 137 });
  engine.put(container('a', { state: 'exited', exitCode: 137 }));
  store.write('a', 'last words', began + 8);
  store.end('a');
  await expect.poll(() => states()).toEqual({ a: 'waiting' });
  engine.put(container('a', { startedAt: began + 20 }));
  store.write('a', 'second', began + 20);
  engine.emit({ containerId: 'a', type: 'started', at: began + 21 });
  await expect.poll(() => states()).toEqual({ a: 'following' });
  engine.emit({ containerId: 'a', type: 'exited', at: began + 30, exitCode: 3 });
  engine.emit({ containerId: 'a', type: 'started', at: began + 40 });
  await expect
    .poll(() => shown())
    .toEqual([
      'a first',
      'a last words',
      '[a killed]',
      '[a restarted]',
      'a second',
      '[a exited (3)]',
      '[a restarted]', // no line follows, so this note appears after the wait times out
    ]);
});

test('out of memory, pause and unpause events add notes', async () => {
  const { engine, shown, states } = open([container('a')]);
  await expect.poll(() => states()).toEqual({ a: 'following' });
  for (const [at, type] of (['paused', 'resumed', 'out-of-memory', 'exited'] as const).entries()) {
    engine.emit({ containerId: 'a', type, at: began + 1 + at, exitCode: 137 });
  }
  await expect.poll(() => shown()).toEqual(['a first', '[a paused]', '[a unpaused]', '[a killed: out of memory]']);
});

test('a container that Compose recreates under a temporary name remains the same source', async () => {
  const { engine, store, following, shown, states } = open([container('a'), container('b')]);
  await expect.poll(() => states()).toEqual({ a: 'following', b: 'following' });
  const successor = { service: 'a', state: 'created', startedAt: null } as const;
  engine.put(container('a2', { ...successor, name: '0123456789ab_paws-a-1' }));
  engine.emit({ containerId: 'a2', name: '0123456789ab_paws-a-1', type: 'created', at: began + 1 });
  engine.emit({ containerId: 'a', type: 'exited', at: began + 2, exitCode: 0 });
  store.end('a');
  engine.remove('a');
  engine.emit({ containerId: 'a', type: 'removed', at: began + 3 });
  engine.put(container('a2', { ...successor, name: 'paws-a-1' }));
  engine.emit({ containerId: 'a2', name: 'paws-a-1', type: 'renamed', at: began + 4 });
  engine.put(container('a2', { service: 'a', name: 'paws-a-1', startedAt: began + 5 }));
  engine.emit({ containerId: 'a2', name: 'paws-a-1', type: 'started', at: began + 5 });
  store.write('a2', 'new', began + 6);
  await expect.poll(() => shown()).toContain('a new');
  expect(shown().filter((line) => !line.includes('b '))).toEqual([
    'a first',
    '[a exited (0)]',
    '[a recreated]',
    'a new',
  ]);
  expect(following.sources.map(({ source }) => source)).toEqual([
    { index: 0, container: 'paws-a-1', service: 'a' },
    { index: 1, container: 'paws-b-1', service: 'b' },
  ]);
});

test('a new container is followed if all services are selected, and otherwise only listed', async () => {
  for (const chosen of [null, ['a']]) {
    const { engine, store, shown, states } = open([container('a')], { chosen });
    await expect.poll(() => states()).toEqual({ a: 'following' });
    engine.put(container('late'));
    store.write('late', 'hello', began + 2);
    engine.emit({ containerId: 'late', type: 'started', at: began + 1 });
    await expect.poll(() => states()).toEqual({ a: 'following', late: chosen === null ? 'following' : 'waiting' });
    expect(shown()).toEqual(['a first', ...(chosen === null ? ['late hello'] : [])]);
  }
});

test('a deselected service stops, and later resumes where it was, with notes for what happened meanwhile', async () => {
  const { engine, store, following, shown, states } = open([container('a'), container('b')]);
  await expect.poll(() => states()).toEqual({ a: 'following', b: 'following' });
  following.select(['b']);
  await expect.poll(() => store.open).toBe(1);
  store.write('a', 'missed', began + 1);
  engine.emit({ containerId: 'a', type: 'exited', at: began + 2, exitCode: 1 });
  engine.emit({ containerId: 'a', type: 'started', at: began + 4 });
  store.write('a', 'again', began + 5);
  store.write('b', 'second', began + 6);
  await expect.poll(() => shown()).toContain('b second');
  expect(shown().toSorted()).toEqual(['a first', 'b first', 'b second']);
  expect(states()).toEqual({ a: 'waiting', b: 'following' });
  following.select(['a', 'b']);
  await expect.poll(() => shown()).toContain('a again');
  expect(shown().filter((line) => !line.includes('b '))).toEqual([
    'a first',
    'a missed',
    '[a exited (1)]',
    '[a restarted]',
    'a again',
  ]);
});

test('a lost engine connection is reported, and missed lines and events are recovered after reconnecting', async () => {
  const { engine, store, following, shown, states } = open([container('a'), container('b')]);
  await expect.poll(() => states()).toEqual({ a: 'following', b: 'following' });
  let notifications = 0;
  following.subscribe(() => notifications++);
  engine.lose();
  store.cut();
  await expect.poll(() => following.error).toMatch(/socket closed|connection refused/);
  expect(states()).toEqual({ a: 'lost', b: 'lost' });
  expect(notifications).toBeGreaterThan(0);
  store.write('a', 'missed', began + 1);
  engine.put(container('a', { startedAt: began + 5 }));
  store.write('a', 'again', began + 6);
  engine.put(container('b', { state: 'exited', exitCode: 2, finishedAt: began + 7 }));
  engine.restore();
  await expect.poll(() => states()).toEqual({ a: 'following', b: 'waiting' });
  expect(following.error).toBe(null);
  expect(shown().toSorted()).toEqual(
    ['a first', 'a missed', '[a restarted]', 'a again', 'b first', '[b exited (2)]'].toSorted(),
  );
});

test('an unreadable log is reported and retried without blocking other logs', async () => {
  const refused = new StackError('rejected', 'the engine refused (read logs)');
  const { store, following, shown, states } = open([container('a'), container('b')], { chosen: [] });
  store.refuse('a', refused);
  following.select(null);
  await expect.poll(() => states()).toEqual({ a: 'lost', b: 'following' });
  expect(following.error).toContain(` a: ${refused.message}`);
  // Retries do not change the state.
  const observedStates = new Set<string | undefined>();
  const unsubscribe = following.subscribe(() => observedStates.add(states().a));
  const attempts = () => store.requests.filter(({ id }) => id === 'a').length;
  const before = attempts();
  await expect.poll(() => attempts()).toBeGreaterThan(before);
  unsubscribe();
  expect([...observedStates]).toEqual([]);
  store.refuse('a', null);
  await expect.poll(() => states()).toEqual({ a: 'following', b: 'following' });
  expect(following.error).toBe(null);
  expect(shown().toSorted()).toEqual(['a first', 'b first']);
});

test('a stream that ends while its container runs is reopened after a delay', async () => {
  const { store, shown, states } = open([container('a')]);
  await expect.poll(() => states()).toEqual({ a: 'following' });
  const since = Date.now();
  for (let line = 0; line < 3; line++) {
    store.end('a');
    store.write('a', `${line}`, began + line);
    await expect.poll(() => shown()).toHaveLength(2 + line);
  }
  expect(shown()).toEqual(['a first', 'a 0', 'a 1', 'a 2']);
  // The delays are 50 ms, then 100 ms; the first stream had lasted long enough to need none.
  expect(store.requests.length).toBeLessThanOrEqual(2 + (Date.now() - since) / 50);
});

test('without follow, each source is read once and done resolves', async () => {
  const { engine, store, following, shown, timers } = open([container('a'), container('b', { state: 'exited' })], {
    follow: false,
    since: { ms: began, ns: 0 },
  });
  await following.done;
  expect(shown().toSorted()).toEqual(['a first', 'b first']);
  expect(store.requests.map(({ follow, since, tail }) => ({ follow, since, tail }))).toEqual([
    { follow: false, since: '1700000000.000000000', tail: undefined },
    { follow: false, since: '1700000000.000000000', tail: undefined },
  ]);
  await expect.poll(() => timers.size).toBe(0);
  expect(engine.calls.connect).toBe(1);
});

test('nothing connects before services are selected, and after stop no lines arrive and no timers remain', async () => {
  const store = createFakeLogStore();
  const engine = fakeEngine([container('a')], noControl, store.logs);
  const unused = createStackLogFollower({
    connect: engine.connect,
    project: () => null,
    maxLines: 1,
    now: Date.now,
    after: () => expect.fail('no timer should be set'),
    sink: () => expect.fail('no service was selected'),
  });
  unused.stop();
  expect(engine.calls.connect).toBe(0);

  const { following, store: logs, shown, states, timers } = open([container('a')]);
  await expect.poll(() => states()).toEqual({ a: 'following' });
  following.stop();
  await expect.poll(() => ({ open: logs.open, timers: timers.size })).toEqual({ open: 0, timers: 0 });
  logs.write('a', 'late', began + 1);
  expect(shown()).toEqual(['a first']);
});

test('a container that was created during a gap in the events is followed', async () => {
  const { engine, states } = open([container('a')], {
    after(ms, callback) {
      const timer = setTimeout(callback, ms / 100);
      return () => clearTimeout(timer);
    },
  });
  await expect.poll(states).toEqual({ a: 'following' });
  engine.put(container('b'));
  engine.reopen();
  await expect.poll(states).toEqual({ a: 'following', b: 'following' });
});
