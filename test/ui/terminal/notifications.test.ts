import { expect, test } from 'vitest';
import {
  type NotificationMethod,
  notificationSequence,
  notificationText,
  startVerdictNotifications,
} from '../../../source/ui/terminal/notifications.ts';
import { engineLost, healthySnapshot, stopped, withChanges } from '../../helpers/snapshots.ts';
import { openScreen, viewOf } from '../screens/screen.ts';

const ok = viewOf();
const broken = viewOf(withChanges(healthySnapshot(), stopped('redis3')));

/** Starts verdict notifications with a fake store and a fake clock. */
function startNotifications(method: NotificationMethod = 'osc9') {
  let time = 0;
  let view: typeof ok | null = null;
  const listeners = new Set<() => void>();
  const waiting = new Map<() => void, number>();
  const written: string[] = [];
  const close = startVerdictNotifications(method, {
    store: {
      get: () => view,
      subscribe(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    },
    clock: {
      now: () => time,
      after(ms, callback) {
        waiting.set(callback, time + ms);
        return () => waiting.delete(callback);
      },
    },
    env: { TERM: 'xterm-256color' },
    write: (sequence) => written.push(sequence),
  });
  return {
    written,
    close,
    left: () => listeners.size + waiting.size,
    show(next: typeof ok) {
      view = next;
      for (const listener of listeners) listener();
    },
    pass(ms: number) {
      time += ms;
      for (const [callback, due] of waiting) {
        if (due > time) continue;
        waiting.delete(callback);
        callback();
      }
    },
  };
}

test('notifies once when the verdict changes, and again when it returns to ok', () => {
  const { show, pass, written } = startNotifications();
  show(ok);
  pass(60_000);
  show(broken);
  show(broken);
  const [reason] = broken.report.verdict.reasons;
  expect(reason?.member).toBe('redis3');
  expect(written).toEqual([`\x1b]9;paws: degraded: ${reason?.text}\x07`]);
  pass(60_000);
  show(ok);
  expect(written.slice(1)).toEqual(['\x1b]9;paws: ok\x07']);
});

test('ignores verdict changes during the first polls after startup', () => {
  const { show, pass, written } = startNotifications();
  show(viewOf(withChanges(healthySnapshot(), engineLost(1_000))));
  pass(500);
  show(broken);
  pass(500);
  show(ok);
  pass(60_000);
  show(ok);
  expect(written).toEqual([]);
});

test('a flapping verdict notifies at most once in five seconds, with the verdict at that time', () => {
  const { show, pass, written } = startNotifications('bell');
  show(ok);
  pass(10_000);
  show(broken);
  for (let turn = 0; turn < 10; turn += 1) {
    pass(200);
    show(turn % 2 === 0 ? ok : broken);
  }
  expect(written).toHaveLength(1);
  // By now the verdict is back to the one that was last notified.
  pass(5_000);
  expect(written).toHaveLength(1);
  show(ok);
  expect(written).toHaveLength(2);
  pass(1_000);
  show(broken);
  expect(written).toHaveLength(2);
  pass(4_000);
  expect(written).toHaveLength(3);
});

test('closing removes the listener and the timer', () => {
  const { show, pass, left, close } = startNotifications();
  show(ok);
  pass(10_000);
  show(broken);
  pass(100);
  show(ok);
  expect(left()).toBe(2);
  close();
  expect(left()).toBe(0);
});

test('control characters in untrusted text never reach the terminal', () => {
  const reasons = [
    { system: 'redis', code: 'redis.no-leader', level: 'down', text: 'a\x1b]0;b\x07\u009cc; d\n' },
  ] as const;
  const nasty = { ...ok, report: { ...ok.report, stack: 'p\x1bq', verdict: { level: 'down' as const, reasons } } };
  const text = notificationText(nasty);
  expect(text).not.toMatch(/\p{Control}/u);
  expect(text).toContain('c; d');
  expect(notificationSequence('osc777', text, {})).toBe(`\x1b]777;notify;paws-top;${text.replaceAll(';', ',')}\x07`);
  expect(notificationText({ ...nasty, report: { ...nasty.report, stack: 'x'.repeat(9_000) } }).length).toBeLessThan(
    200,
  );
});

test('inside tmux a message is wrapped for passthrough, and a bell is sent unchanged', () => {
  expect(notificationSequence('osc9', 'x', { TMUX: '/tmp/tmux-0/default,1,0' })).toBe(
    '\x1b]9;x\x07\x1bPtmux;\x1b\x1b]9;x\x07\x1b\\',
  );
  expect(notificationSequence('bell', 'x', { TMUX: '/tmp/tmux-0/default,1,0' })).toBe('\x07');
});

test('the UI writes notifications outside its frames, and only if they are enabled', async () => {
  for (const notify of ['osc777', undefined] as const) {
    const screen = await openScreen(notify === undefined ? {} : { notify });
    screen.advanceTime(10_000);
    screen.show({ ...broken, snapshot: { ...broken.snapshot, at: broken.snapshot.at + 10_000 } });
    await screen.until(/DEGRADED/);
    expect(screen.raw().includes('\x1b]777;notify;paws-top;paws: degraded: redis3')).toBe(notify !== undefined);
    expect(screen.text()).not.toContain('notify');
  }
});
