import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { type PlatformWatcher, watchPlatform } from '../../source/monitor/platform-watch.ts';
import { details, type FakeEngine, fakeEngine } from '../helpers/fake-engine.ts';

let watch: PlatformWatcher;
afterEach(() => watch.stop());

function open(engine: FakeEngine): { changes: string[][] } {
  const changes: string[][] = [];
  watch = watchPlatform({
    connect: engine.connect,
    now: Date.now,
    onChange: (events) => changes.push(events.map(({ type }) => type)),
  });
  return { changes };
}

const states = (): Record<string, string> =>
  Object.fromEntries(watch.details.map(({ container }) => [container.service, container.state]));

const healthOf = (health: 'starting' | 'unhealthy') => {
  const { container, ...more } = details('a');
  return { ...more, container: { ...container, health } };
};

test('containers are listed once, then inspected only when an event affects them', async () => {
  const engine = fakeEngine([details('a'), details('b')]);
  const { changes } = open(engine);
  await watch.firstListing;
  engine.put(details('b', 'exited'));
  engine.emit({ containerId: 'b', type: 'signalled' });
  engine.emit({ containerId: 'b', type: 'exited' });
  // Published twice: first from the events, then after inspection.
  await expect.poll(() => changes).toEqual([[], ['signalled', 'exited'], ['signalled', 'exited']]);
  expect(states()).toEqual({ a: 'running', b: 'exited' });
  expect(engine.calls).toEqual({ connect: 1, list: 1, inspect: 1 });
});

test('changes that a silent event stream has missed are found within 30 s', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const engine = fakeEngine(['a', 'b', 'c', 'd'].map((id) => details(id)));
  const platform = await engine.connect();
  const listConditions = async () => {
    const containers = (await platform.list()).map(({ container }) => container);
    return new Map(containers.map(({ id, state, health }) => [id, { state, isUnhealthy: health === 'unhealthy' }]));
  };
  open({ ...engine, connect: async () => ({ ...platform, listConditions }) });
  await watch.firstListing;

  engine.put(healthOf('unhealthy'));
  engine.put(details('b', 'exited'));
  engine.remove('c');
  engine.put(details('e'));
  await vi.advanceTimersByTimeAsync(30_000);
  expect(states()).toEqual({ a: 'running', b: 'exited', d: 'running', e: 'running' });
  expect(watch.details[0]?.container.health).toBe('unhealthy');
  expect(engine.calls.inspect).toBe(4);
});

test('a SIGKILL marks a container as exited immediately, and the heartbeat corrects this if it survives', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const engine = fakeEngine([details('a'), details('b')]);
  const { changes } = open(engine);
  await watch.firstListing;
  for (const signal of [15, 9]) engine.emit({ containerId: 'a', type: 'signalled', signal });
  engine.emit({ containerId: 'b', type: 'signalled', signal: 9 });
  await vi.advanceTimersByTimeAsync(100);
  expect(states()).toEqual({ a: 'exited', b: 'exited' });
  await watch.resync(); // a resync must not revive them
  expect(states()).toEqual({ a: 'exited', b: 'exited' });
  engine.put(details('a', 'exited'));
  engine.emit({ containerId: 'a', type: 'exited', exitCode: 137 });
  await vi.advanceTimersByTimeAsync(100);
  expect(states()).toEqual({ a: 'exited', b: 'exited' });
  expect(changes.flat()).toContain('exited');
  await vi.advanceTimersByTimeAsync(10_100);
  expect(states()).toEqual({ a: 'exited', b: 'running' });
});

test('a removed container disappears after its destroy event', async () => {
  const engine = fakeEngine([details('a'), details('b')]);
  open(engine);
  await watch.firstListing;
  engine.remove('a');
  engine.emit({ containerId: 'a', type: 'removed' });
  await expect.poll(() => states()).toEqual({ b: 'running' });
});

test('changes made during the initial listing are not overwritten by the stale listing', async () => {
  const engine = fakeEngine([details('a'), details('b'), details('c')]);
  const list = engine.holdList();
  open(engine);
  await list.requested;
  engine.put(details('a', 'exited'));
  engine.remove('b');
  engine.put(details('d'));
  for (const id of ['a', 'b', 'd']) engine.emit({ containerId: id, type: 'renamed' });
  await expect.poll(() => engine.calls.inspect).toBe(3);
  list.release();
  await expect.poll(() => states()).toEqual({ a: 'exited', c: 'running', d: 'running' });
});

test('a container that could not be inspected for the listing is inspected again until that succeeds', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const engine = fakeEngine([details('a', 'paused'), details('b')]);
  const { container, labels, origin, networks } = details('a');
  const failure = { kind: 'timeout', message: 'no answer', cause: null, tookMs: null } as const;
  Object.assign(await engine.connect(), {
    listAll: async () => [{ container, labels, origin, networks, failure }, details('b')],
  });
  const inspection = engine.holdInspect();
  open(engine);
  await watch.firstListing;
  await inspection.requested;
  inspection.fail(new Error('no answer'));
  expect(states()).toEqual({ b: 'running' });
  expect(watch.uninspected).toMatchObject([{ container: { id: container.id }, detailsAt: null }]);

  await vi.advanceTimersByTimeAsync(11_000);
  expect(states()).toEqual({ a: 'paused', b: 'running' });
  expect(watch.uninspected).toEqual([]);
  expect(engine.calls.inspect).toBe(2);
});

test.each([
  ['the engine gives up restarting', details('a', 'restarting'), details('a', 'exited')],
  ['health checks fail after a pause', healthOf('starting'), healthOf('unhealthy')],
])('a change without an engine event is detected: %s', async (_, before, after) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const engine = fakeEngine([before, details('b')]);
  open(engine);
  await watch.firstListing;
  engine.put(after);
  await vi.advanceTimersByTimeAsync(5_100);
  expect(watch.details).toContainEqual(after);
  expect(engine.calls.inspect).toBe(1);
});

test('a network event gets the container name that the engine omits', async () => {
  const engine = fakeEngine([details('a')]);
  const names: string[] = [];
  watch = watchPlatform({
    connect: engine.connect,
    now: Date.now,
    onChange: () => {},
    onEvent: ({ name }) => names.push(name),
  });
  await watch.firstListing;
  engine.emit({ containerId: 'a', type: 'network-disconnected', name: '' });
  await expect.poll(() => names).toEqual(['paws-a-1']);
});

test('a lost engine is reported immediately, and changes are picked up after reconnecting', async () => {
  const engine = fakeEngine([details('a')]);
  open(engine);
  await watch.firstListing;
  expect(watch.view).toMatchObject({ state: 'connected', version: 'Docker 99', problem: null });
  engine.lose();
  await expect.poll(() => watch.view.state).toBe('reconnecting');
  expect(watch.view.problem?.message).toMatch(/socket closed/);
  expect(states()).toEqual({ a: 'running' }); // the last known state, which the UI shows as stale
  engine.remove('a');
  engine.put(details('c'));
  engine.restore();
  await expect.poll(() => watch.view.state).toBe('connected');
  expect(states()).toEqual({ c: 'running' });
});

test('without an engine, the first update reports the connection error', async () => {
  const engine = fakeEngine([]);
  engine.lose();
  const { changes } = open(engine);
  await watch.firstListing;
  expect(changes).toEqual([[]]);
  expect(watch.view).toMatchObject({ state: 'reconnecting', problem: { message: 'connection refused' } });
});

test('an inspect response made stale by a newer event is ignored', async () => {
  const engine = fakeEngine([details('a')]);
  open(engine);
  await watch.firstListing;
  const slow = engine.holdInspect();
  engine.emit({ containerId: 'a', type: 'renamed' });
  await slow.requested;
  engine.put(details('a', 'exited'));
  engine.emit({ containerId: 'a', type: 'exited', exitCode: 137 });
  await expect.poll(() => states()).toEqual({ a: 'exited' });
  slow.answer(details('a'));
  await watch.resync();
  expect(states()).toEqual({ a: 'exited' });
});

test('resync retries an inspection that failed', async () => {
  const engine = fakeEngine([details('a')]);
  open(engine);
  await watch.firstListing;
  const slow = engine.holdInspect();
  engine.put(details('a', 'restarting'));
  engine.emit({ containerId: 'a', type: 'renamed' });
  await slow.requested;
  slow.fail(new Error('busy'));
  await watch.resync();
  expect(states()).toEqual({ a: 'restarting' });
});
