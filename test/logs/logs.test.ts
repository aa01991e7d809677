import { expect, test, vi } from 'vitest';
import { createLogPipeline } from '../../source/logs/logs.ts';
import type { LogLine, LogPipeline, LogSink, StackLogFollower } from '../../source/logs/types.ts';

/** Creates the logs with a manual clock and fake streams. With `own`, the real follower is used instead. */
function setUp({ own = false } = {}) {
  let clock = 1_000_000.5;
  let timers: { readonly at: number; readonly run: () => void }[] = [];
  let sink: LogSink = () => {};
  const follower: { listener: () => void; stopped: number } = { listener: () => {}, stopped: 0 };
  const following: StackLogFollower = {
    select: () => {},
    sources: [],
    isListed: true,
    mask: (line) => line,
    error: null,
    subscribe(listener) {
      follower.listener = listener;
      return () => {
        follower.listener = () => {};
      };
    },
    stop: () => {
      follower.stopped += 1;
    },
  };
  const fakeFollow = (into: LogSink) => {
    sink = into;
    return following;
  };
  let connections = 0;
  const logs = createLogPipeline({
    async connect() {
      connections += 1;
      throw new Error('no engine here');
    },
    project: () => null,
    ...(own ? {} : { follow: fakeFollow }),
    now: () => clock,
    after(ms, run) {
      const timer = { at: clock + ms, run };
      timers.push(timer);
      return () => {
        timers = timers.filter((other) => other !== timer);
      };
    },
  });
  return {
    logs,
    get connections() {
      return connections;
    },
    follower,
    add: (line: LogLine) => sink(line),
    get timers() {
      return timers.length;
    },
    /** Advances the clock and runs the timers that become due. */
    pass(ms: number) {
      const end = clock + ms;
      for (;;) {
        const due = timers.filter((timer) => timer.at <= end).sort((a, b) => a.at - b.at)[0];
        if (due === undefined) break;
        timers = timers.filter((timer) => timer !== due);
        clock = Math.max(clock, due.at);
        due.run();
      }
      clock = end;
    },
  };
}

function line(ms: number, text: string, ns = 0): LogLine {
  const at = { ms, ns };
  return { source: 0, kind: 'out', at, entry: at, text: Buffer.from(text), cut: 0 };
}
const texts = ({ buffer }: LogPipeline) =>
  Array.from({ length: buffer.size }, (_, index) => buffer.text(buffer.slotAt(index)));

test('subscribers are notified promptly of the first line, then at most ten times per second', () => {
  const { logs, add, pass } = setUp();
  let notifications = 0;
  logs.subscribe(() => {
    notifications += 1;
    logs.settle();
  });
  add(line(1, 'a'));
  expect(notifications).toBe(0);
  pass(0);
  expect(notifications).toBe(1);
  for (let ms = 0; ms < 2_000; ms += 1) {
    add(line(ms, 'more'));
    pass(1);
  }
  expect(notifications).toBeGreaterThanOrEqual(20);
  expect(notifications).toBeLessThanOrEqual(21);
  expect(logs.buffer.size).toBeGreaterThan(1_900);
});

test('no timer runs while no lines arrive', () => {
  const all = setUp();
  expect(all.timers).toBe(0);
  all.add(line(1, 'a'));
  expect(all.timers).toBe(1);
  all.pass(1_000);
  expect(all.timers).toBe(0);
});

test('lines that are settled before the notification fires cause no notification', () => {
  const { logs, add, pass } = setUp();
  let notifications = 0;
  logs.subscribe(() => {
    notifications += 1;
  });
  add(line(1, 'a'));
  expect(logs.settle()).toBe(true);
  pass(1_000);
  expect(notifications).toBe(0);
});

test('setting the clock back does not stall notifications', () => {
  const { logs, add, pass } = setUp();
  let notifications = 0;
  logs.subscribe(() => {
    notifications += 1;
  });
  add(line(1, 'a'));
  pass(0);
  pass(-3_600_000);
  add(line(2, 'b'));
  pass(100);
  expect(notifications).toBe(2);
});

test('settle returns whether there is anything new to show', () => {
  const { logs, add, follower } = setUp();
  expect(logs.settle()).toBe(false);
  add(line(1, 'a'));
  expect(logs.settle()).toBe(true);
  expect(logs.settle()).toBe(false);
  follower.listener();
  expect(logs.settle()).toBe(true);
  logs.buffer.clear();
  expect(logs.settle()).toBe(true);
  expect(logs.settle()).toBe(false);
});

test('a marker gets the current time but always sorts after the existing lines, even with clock skew', () => {
  const { logs, add } = setUp();
  add(line(999_000, 'before'));
  logs.mark('first');
  add(line(1_000_000, 'in the same millisecond', 999_999));
  logs.mark('second');
  add(line(1_000_001, 'after', 1));
  logs.settle();
  expect(texts(logs)).toEqual(['before', 'first', 'in the same millisecond', 'second', 'after']);
  const slot = logs.buffer.slotAt(1);
  expect([logs.buffer.source(slot), logs.buffer.kind(slot)]).toEqual([-1, 'note']);
  expect([logs.buffer.ms(slot), logs.buffer.ns(slot)]).toEqual([1_000_000, 500_000]);
});

test('new lines are searched as they are settled', async () => {
  const { logs, add, pass } = setUp();
  let found = 0;
  logs.subscribe(() => {
    logs.settle();
    found = logs.finder.state?.hits ?? 0;
  });
  add(line(1, 'one error'));
  logs.settle();
  logs.finder.search('error');
  add(line(2, 'another error'));
  add(line(3, 'nothing'));
  try {
    await vi.waitFor(() => {
      pass(100);
      expect(found).toBe(2);
    }, 5_000);
  } finally {
    logs.close();
  }
});

test('the engine is not connected until services are selected', async () => {
  const all = setUp({ own: true });
  all.logs.mark('a marker');
  all.logs.settle();
  all.pass(10_000);
  expect(all.connections).toBe(0);
  all.logs.follower.select(['redis1']);
  await expect.poll(() => all.logs.follower.error).toBe('no engine here');
  expect(all.connections).toBe(1);
  all.logs.close();
});

test('close stops the streams and all notifications', () => {
  const all = setUp();
  let notifications = 0;
  all.logs.subscribe(() => {
    notifications += 1;
  });
  all.add(line(1, 'a'));
  all.logs.close();
  all.pass(1_000);
  expect(notifications).toBe(0);
  expect(all.timers).toBe(0);
  expect(all.follower.stopped).toBe(1);
});

test('levels are computed in small slices so that no frame is blocked', () => {
  const { logs, add, pass } = setUp();
  const text = Buffer.from(
    `2026-11-23 21:00:00.123 UTC [33] app@paws WARNING:  ${'there is a lot to read here '.repeat(9)}`,
  );
  const lines = 40_000;
  for (let number = 0; number < lines; number += 1) {
    const at = { ms: 1_000 + number, ns: 0 };
    add({ source: 0, kind: 'out', at, entry: at, text, cut: 0 });
  }
  logs.settle();
  const levelSpy = vi.spyOn(logs.buffer, 'level');
  logs.findLevels();
  expect(levelSpy.mock.calls.length).toBeLessThan(lines);
  logs.findLevels();
  pass(10_000);
  expect(new Set(levelSpy.mock.calls.map(([slot]) => slot)).size).toBe(lines);
  expect(levelSpy.mock.results.every(({ value }) => value === 'warning')).toBe(true);
});
