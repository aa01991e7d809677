import type { Clock } from '../frame/use-view.ts';

/**
 * Limits the frame rate under heavy output, because a slow link can buffer seconds of it. After `open`, each frame is
 * followed by a status query that every terminal answers in sequence (DSR, `ESC[5n`: ECMA-48 8.3.35), and the next
 * frame waits for the reply. This bounds the data in flight and keeps the screen current.
 */
export type FramePacer = {
  /** Starts sending a query after each frame. Returns a function that stops it. */
  open(): () => void;
  /** Calls `draw` once, as soon as a background frame is allowed. Replaces any pending call. Returns a cancel function. */
  scheduleFrame(draw: () => void): () => void;
  /** Like `scheduleFrame`, for a frame caused by a key press. It is drawn immediately unless a lot of data is in flight. */
  scheduleKeyFrame(draw: () => void): void;
  /** Call this after each frame is written. */
  frameWritten(): void;
  /** Call this with each report from the terminal, whether it is a reply or unsolicited. */
  handleReport(report: string): void;
  /**
   * Stops sending queries. If mouse reports have just arrived, one final query is sent so that later ones are read too.
   * Resolves when all replies have arrived or timed out. Returns null if none is outstanding.
   */
  drain(): Promise<void> | null;
  /** Resumes after `drain`, once another program has returned the terminal. */
  resume(): void;
};

type Options = {
  readonly clock: Clock;
  readonly write: (text: string) => void;
  /** Returns the number of bytes written to the terminal so far, or null if unknown. */
  readonly bytes: () => number | null;
};

const statusQuery = '\x1b[5n';
const statusReply = '\x1b[0n';

/** The minimum frame interval. Log lines should appear within 200 ms, and reading and drawing take about 50 ms. */
const minIntervalMs = 120;
/** Larger frames are drawn less often to limit the data rate, but their size never delays them longer than this. */
const maxIntervalMs = 250;
const bytesPerMs = 38.5;
/** The frame interval is this multiple of the round-trip time, which leaves some bandwidth for key presses. */
const roundTripFactor = 1.2;
/** The frame for a key press is delayed while more bytes than this are unacknowledged, as after a full redraw. */
const maxBytesInFlight = 6_000;
/** The reply timeout until the terminal has answered once. After that, the longer `replyTimeoutMs` applies. */
const firstReplyTimeoutMs = 1_000;
const replyTimeoutMs = 5_000;
/** Number of unanswered queries after which the terminal is assumed never to reply. */
const maxMissedReplies = 2;
/** Maximum time to wait for a reply on exit. */
const exitTimeoutMs = 700;
/** How long to expect more mouse reports after receiving one, because trackpads keep scrolling after a swipe. */
const unsolicitedWindowMs = 300;

/** Creates the frame pacer for one terminal. All times are in ms and come from `clock`. */
export function createFramePacer({ clock, write, bytes }: Options): FramePacer {
  let opened = 0;
  let closed = false;
  let terminal: 'unknown' | 'responsive' | 'unresponsive' = 'unknown';
  /** Frames that are waiting for their reply, oldest first. */
  let inFlight: { readonly at: number; readonly bytes: number; readonly isPaced: boolean }[] = [];
  /** Whether a reply from the terminal is expected. Reset to false when the wait times out. */
  let expecting = false;
  let missed = 0;
  /** When the current wait for a reply began: the time of the last reply, or of the first query sent after it. */
  let lastReplyAt = 0;
  let writtenBytes = 0;

  let waiting: (() => void) | null = null;
  let keyWaiting: (() => void) | null = null;
  let cancel = () => {};
  let drawnAt = Number.NEGATIVE_INFINITY;
  /** True while a frame scheduled through `scheduleFrame` is being drawn. */
  let drawing = false;
  let frameBytes = 0;
  let roundTripMs = 0;
  let onDrained: (() => void) | null = null;
  let unsolicitedAt = Number.NEGATIVE_INFINITY;

  const interval = (): number => {
    const byBytes = Math.min(maxIntervalMs, frameBytes / bytesPerMs);
    const minMs = terminal === 'unresponsive' ? maxIntervalMs : minIntervalMs;
    return Math.max(minMs, byBytes, roundTripMs * roundTripFactor);
  };
  const isBusy = (): boolean =>
    terminal === 'responsive' && expecting && inFlight.reduce((sum, frame) => sum + frame.bytes, 0) > maxBytesInFlight;

  const sendQuery = (size: number, isPaced: boolean): void => {
    inFlight.push({ at: clock.now(), bytes: size, isPaced });
    if (!expecting) lastReplyAt = clock.now();
    expecting = true;
    write(statusQuery);
  };

  const giveUp = (): void => {
    expecting = false;
    missed += 1;
    // If the terminal has replied before, assume that the replies were lost. Otherwise they may just be late.
    if (terminal === 'responsive') inFlight = [];
    else if (missed >= maxMissedReplies) terminal = 'unresponsive';
  };

  const schedule = (): void => {
    cancel();
    cancel = () => {};
    if (closed || (waiting === null && keyWaiting === null)) return;
    const now = clock.now();
    const timeoutMs = terminal === 'responsive' ? Math.max(replyTimeoutMs, roundTripMs * 3) : firstReplyTimeoutMs;
    if (expecting && now - lastReplyAt >= timeoutMs) giveUp();
    if (keyWaiting !== null && !isBusy()) {
      const draw = keyWaiting;
      keyWaiting = null;
      draw();
    }
    if (waiting === null && keyWaiting === null) return;
    const dueAt = expecting ? lastReplyAt + timeoutMs : drawnAt + interval();
    if (dueAt > now) {
      cancel = clock.after(Math.ceil(dueAt - now), schedule);
      return;
    }
    const draw = waiting;
    waiting = null;
    drawnAt = now;
    drawing = true;
    draw?.();
  };

  return {
    open() {
      opened += 1;
      let isReleased = false;
      return () => {
        if (!isReleased) opened -= 1;
        isReleased = true;
      };
    },

    scheduleFrame(draw) {
      waiting = draw;
      schedule();
      return () => {
        if (waiting === draw) waiting = null;
      };
    },

    scheduleKeyFrame(draw) {
      keyWaiting = draw;
      schedule();
    },

    frameWritten() {
      const total = bytes();
      const size = total === null ? null : total - writtenBytes;
      writtenBytes = total ?? 0;
      const isPaced = drawing;
      drawing = false;
      if (opened === 0 || closed || size === 0) return;
      // Smooth over recent frames, so that one small frame does not raise the frame rate too much.
      if (isPaced && size !== null) frameBytes = Math.max(size, frameBytes * 0.7 + size * 0.3);
      if (terminal === 'unresponsive') return;
      sendQuery(size ?? 0, isPaced);
      writtenBytes = bytes() ?? 0;
    },

    handleReport(report) {
      if (report !== statusReply) {
        unsolicitedAt = clock.now();
        return;
      }
      terminal = 'responsive';
      lastReplyAt = clock.now();
      const frame = inFlight.shift();
      // Measure the round trip only for frames from `scheduleFrame`, because no other frame was queued ahead of them.
      if (frame?.isPaced) roundTripMs = lastReplyAt - frame.at;
      expecting = inFlight.length > 0;
      if (!expecting) onDrained?.();
      schedule();
    },

    drain() {
      closed = true;
      cancel();
      if (clock.now() - unsolicitedAt < unsolicitedWindowMs && terminal !== 'unresponsive') sendQuery(0, false);
      if (!expecting) return null;
      // Wait 1.5 times the last round-trip time, but at least 300 ms and at most `exitTimeoutMs`.
      const ms = Math.min(exitTimeoutMs, Math.max(300, roundTripMs * 1.5));
      return new Promise((resolve) => {
        onDrained = resolve;
        clock.after(ms, resolve);
      });
    },

    resume() {
      closed = false;
      onDrained = null;
      // Whatever was in flight has by now arrived or been lost.
      inFlight = [];
      expecting = false;
      schedule();
    },
  };
}
