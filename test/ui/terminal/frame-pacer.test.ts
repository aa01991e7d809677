import { expect, test } from 'vitest';
import { createFramePacer } from '../../../source/ui/terminal/frame-pacer.ts';

const statusQuery = '\x1b[5n';
const statusReply = '\x1b[0n';

/** Creates a frame pacer with a fake clock and a caller that requests frames continuously. */
function paced(frameBytes = 4_000, keyBytes = 4_000) {
  let now = 0;
  let bytes = 0;
  const timers = new Map<() => void, number>();
  const requests: number[] = [];
  const pace = createFramePacer({
    clock: {
      now: () => now,
      after(ms, callback) {
        const due = () => callback();
        timers.set(due, now + ms);
        return () => timers.delete(due);
      },
    },
    write: (text) => {
      expect(text).toBe(statusQuery);
      requests.push(now);
    },
    bytes: () => bytes,
  });
  const close = pace.open();
  const frames: number[] = [];
  const keyFrames: number[] = [];
  const draw = () => {
    frames.push(now);
    bytes += frameBytes;
    pace.frameWritten();
    pace.scheduleFrame(draw);
  };
  return {
    pace,
    frames,
    requests,
    close,
    begin: () => pace.scheduleFrame(draw),
    keyFrames,
    press: () =>
      pace.scheduleKeyFrame(() => {
        keyFrames.push(now);
        bytes += keyBytes;
        pace.frameWritten();
      }),
    timers: () => timers.size,
    /** Advances the clock one millisecond at a time, calling `each` after every step. */
    pass(ms: number, each: (now: number) => void = () => {}) {
      for (const until = now + ms; now < until;) {
        now += 1;
        for (const [callback, due] of timers) {
          if (due > now) continue;
          timers.delete(callback);
          callback();
        }
        each(now);
      }
    },
  };
}

/** Simulates a terminal that replies to each query after `delayMs`. */
const replyAfter = (subject: ReturnType<typeof paced>, delayMs: number) => (now: number) => {
  for (const at of subject.requests) if (at + delayMs === now) subject.pace.handleReport(statusReply);
};
const gaps = (times: readonly number[]) => times.slice(1).map((time, index) => time - (times[index] ?? 0));

test('the first frame is drawn immediately and later ones 150 ms apart', () => {
  const subject = paced();
  subject.begin();
  expect(subject.frames).toEqual([0]);
  subject.pass(1_000, replyAfter(subject, 2));
  expect(new Set(gaps(subject.frames))).toEqual(new Set([150]));
});

test('no queries are sent unless pacing is open', () => {
  const { close, press, pace, requests } = paced();
  close();
  press();
  pace.scheduleFrame(pace.frameWritten);
  expect(requests).toEqual([]);
});

test("a key's frame is drawn immediately, even while another frame is in flight", () => {
  const subject = paced();
  subject.begin();
  subject.pass(50, replyAfter(subject, 40));
  subject.pass(105, replyAfter(subject, 40));
  expect(subject.frames).toEqual([0, 150]);
  subject.press();
  expect(subject.keyFrames).toEqual([155]);
});

test('holding a key down on a slow link keeps at most two pages in flight', () => {
  const subject = paced();
  let freeAt = 0;
  let maxInFlight = 0;
  const due: number[] = [];
  subject.begin();
  subject.pass(20_000, (now) => {
    // At 20 kB/s each page takes 200 ms, and pages are sent sequentially.
    while (due.length < subject.requests.length) {
      freeAt = Math.max(freeAt, now) + 200;
      due.push(freeAt);
    }
    if (now > 1_000) maxInFlight = Math.max(maxInFlight, due.filter((at) => at > now).length);
    if (due.includes(now)) subject.pace.handleReport(statusReply);
    if (now % 33 === 0) subject.press();
  });
  expect(maxInFlight).toBe(2);
  // The link stays fully used.
  expect(subject.keyFrames.length + subject.frames.length).toBeGreaterThan(90);
});

test('cursor moves are never delayed, because their frames are small', () => {
  const subject = paced(4_000, 200);
  subject.begin();
  subject.pass(300, replyAfter(subject, 200));
  for (let press = 0; press < 8; press += 1) subject.press();
  expect(subject.keyFrames).toHaveLength(8);
});

test('an empty frame sends no query and causes no delay', () => {
  const subject = paced(0);
  subject.begin();
  subject.pass(300);
  expect(subject.frames).toEqual([0, 150, 300]);
  expect(subject.requests).toEqual([]);
});

test('the next frame waits for the reply plus a fifth of the round trip, leaving room for keys', () => {
  const subject = paced();
  subject.begin();
  subject.pass(4_000, replyAfter(subject, 300));
  expect(new Set(gaps(subject.frames))).toEqual(new Set([360]));
});

test('larger frames are drawn less often, but at least four times per second', () => {
  const larger = paced(7_700);
  larger.begin();
  larger.pass(2_000, replyAfter(larger, 1));
  expect(new Set(gaps(larger.frames))).toEqual(new Set([200]));
  const huge = paced(90_000);
  huge.begin();
  huge.pass(2_000, replyAfter(huge, 1));
  expect(new Set(gaps(huge.frames))).toEqual(new Set([250]));
});

test('a terminal that never replies is queried twice, then redrawn four times per second', () => {
  const subject = paced();
  subject.begin();
  subject.pass(4_000);
  expect(subject.requests).toHaveLength(2);
  expect(subject.frames.slice(0, 3)).toEqual([0, 1_000, 2_000]);
  expect(new Set(gaps(subject.frames.slice(2)))).toEqual(new Set([250]));
});

test('a link that takes 3 s per frame is treated as slow, not unresponsive, so frames do not pile up', () => {
  const subject = paced();
  subject.begin();
  let inFlight = 0;
  const due: number[] = [];
  let freeAt = 0;
  let maxInFlight = 0;
  subject.pass(60_000, (now) => {
    while (due.length < subject.requests.length) {
      freeAt = Math.max(freeAt, now) + 3_000;
      due.push(freeAt);
    }
    inFlight = due.filter((at) => at > now).length;
    if (now > 20_000) maxInFlight = Math.max(maxInFlight, inFlight);
    if (due.includes(now)) subject.pace.handleReport(statusReply);
  });
  expect(maxInFlight).toBe(1);
  expect(subject.frames.length).toBeGreaterThan(10);
});

test('other terminal reports are not mistaken for a reply', () => {
  const { pace, begin } = paced();
  begin();
  pace.handleReport('\x1b[3n');
  expect(pace.drain()).not.toBe(null);
});

test('on exit, an outstanding reply is awaited for up to 300 ms', async () => {
  const subject = paced();
  subject.begin();
  subject.pass(100);
  let quiet = false;
  const leaving = subject.pace.drain()?.then(() => {
    quiet = true;
  });
  subject.pass(150);
  await Promise.resolve();
  expect(quiet).toBe(false);
  subject.pace.handleReport(statusReply);
  await leaving;
  expect(quiet).toBe(true);

  const mute = paced();
  mute.begin();
  const given = mute.pace.drain();
  mute.pass(300);
  await given;
});

test('exit does not wait if no reply is expected', () => {
  const answered = paced();
  answered.begin();
  answered.pace.handleReport(statusReply);
  expect(answered.pace.drain()).toBe(null);
  const mute = paced();
  mute.begin();
  mute.pass(5_000);
  expect(mute.pace.drain()).toBe(null);
});

test('during exit nothing is drawn or queried, and no timer remains', () => {
  const subject = paced();
  subject.begin();
  subject.pass(10, replyAfter(subject, 1));
  expect(subject.pace.drain()).toBe(null);
  subject.pass(1_000);
  expect(subject.frames).toHaveLength(1);
  expect(subject.requests).toHaveLength(1);
  expect(subject.timers()).toBe(0);
});

test('a requested frame can be cancelled', () => {
  const subject = paced();
  subject.begin();
  const drawn: string[] = [];
  const cancel = subject.pace.scheduleFrame(() => drawn.push('forgotten'));
  cancel();
  subject.pass(1_000, replyAfter(subject, 1));
  expect(drawn).toEqual([]);
});

test('during a terminal handover no queries are sent, and frames then resume without waiting for lost replies', async () => {
  const { pace, begin, frames, requests, pass } = paced();
  begin();
  pass(10);
  pace.handleReport(statusReply);
  pass(200);
  const [drawn, questions] = [frames.length, requests.length];
  void pace.drain();
  pass(3_000);
  expect([frames.length, requests.length]).toEqual([drawn, questions]);
  pace.resume();
  pass(1);
  expect([frames.length, requests.length]).toEqual([drawn + 1, questions + 1]);
});
