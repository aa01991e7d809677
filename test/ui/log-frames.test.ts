import { expect, test } from 'vitest';
import type { LogFinder } from '../../source/logs/types.ts';
import { fakeLogs } from './screens/fake-logs.ts';
import { openScreen, viewOf } from './screens/screen.ts';

const line = (number: number) => ({ ago: 1_000 - number, service: 'backend', text: `line ${number}.` });
const countQueries = (raw: string): number => raw.split('\x1b[5n').length - 1;

async function opened() {
  const logs = fakeLogs([line(0)]);
  const screen = await openScreen({ logs });
  return { logs, screen, requests: () => countQueries(screen.raw()) };
}

test('status queries are sent only after log frames', async () => {
  const { screen, requests } = await opened();
  screen.show(viewOf());
  screen.type('jk');
  await screen.until(/Containers/);
  expect(requests()).toBe(0);

  screen.type('l');
  await screen.until(/line 0\./);
  await expect.poll(requests).toBeGreaterThan(0);

  screen.type('l');
  await screen.until(/Containers ──/);
  // Once the next frame is on screen, the query after the last log frame has been written.
  screen.type('?');
  await screen.until(/General/);
  const before = requests();
  screen.type('?');
  await screen.until(/Containers ──/);
  screen.type('jjk');
  screen.show(viewOf());
  screen.type('?');
  await screen.until(/General/);
  expect(requests()).toBe(before);
});

test('lines that arrive in quick succession are drawn in one frame, 150 ms after the previous one', async () => {
  const { logs, screen, requests } = await opened();
  screen.type('l');
  await screen.until(/line 0\./);
  screen.advanceTime(1_000);
  logs.addLines([line(1)]);
  await screen.until(/line 1\./);
  // Wait for the reply first, or the time advanced below would count as link latency.
  const isQuerySent = () => screen.raw().lastIndexOf('\x1b[5n') > screen.raw().lastIndexOf('line 1.');
  await expect.poll(() => isQuerySent() && requests() === screen.replies(), { timeout: 3_000 }).toBe(true);
  const timers = screen.timers();
  for (let number = 2; number < 50; number += 1) logs.addLines([line(number)]);
  screen.advanceTime(149);
  expect(screen.timers()).toBe(timers + 1);
  screen.advanceTime(1);
  await screen.until(/line 49\./);
  await expect.poll(() => screen.timers()).toBe(timers);
});

test('Esc is recognized even if a terminal reply follows it immediately', async () => {
  const { screen } = await opened();
  screen.type('l');
  await screen.until(/line 0\./);
  screen.type('\x1b\x1b[0n');
  await screen.until(/Containers ──/);
});

test('the stdin.read patch is removed on exit', async () => {
  const { screen } = await opened();
  screen.type('l');
  await screen.until(/line 0\./);
  expect(Object.hasOwn(screen.stdin, 'read')).toBe(true);
  screen.type('\x03');
  expect(await screen.ended).toBe(0);
  expect(Object.hasOwn(screen.stdin, 'read')).toBe(false);
});

test('a search result is drawn as soon as it arrives', async () => {
  const logs = fakeLogs([line(0)]);
  const listeners = new Set<() => void>();
  let caughtUp = false;
  const finder: LogFinder = {
    ...logs.finder,
    get state() {
      const { state } = logs.finder;
      return state && { ...state, hits: caughtUp ? state.hits : 0, caughtUp };
    },
    subscribe(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  const screen = await openScreen({ logs: { ...logs, finder } });
  screen.type('l');
  await screen.until(/line 0\./);
  screen.type('/line');
  await screen.until(/\/line▏/);
  await expect.poll(() => listeners.size).toBe(1);
  caughtUp = true;
  for (const listener of listeners) listener();
  await screen.until(/1 match/);
  expect(listeners.size).toBe(0);
});
