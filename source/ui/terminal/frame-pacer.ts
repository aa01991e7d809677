import type { Clock } from '../frame/use-view.ts';

/**
 * Limits the frame rate under heavy output, because a slow link can buffer seconds of it. After `open`, each frame is
 * followed by a status query that every terminal answers in sequence (DSR, `ESC[5n`: ECMA-48 8.3.35), and the next
 * frame waits for the reply. This bounds the data in flight and keeps the screen current. A *background* frame is one
 * that new data has caused, such as log lines, and a *key* frame is one that a key press has caused.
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
const minIntervalMs = 150;
/** Larger frames are drawn less often to limit the data rate, but their size never delays them longer than this. */
const maxIntervalMs = 250;
/** The data rate that background frames should stay under. */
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
/** On exit, a reply is awaited for a multiple of the last round-trip time, within these limits. */
const exitWait = { roundTrips: 1.5, minMs: 300, maxMs: 700 };
/** How long to expect more mouse reports after receiving one, because trackpads keep scrolling after a swipe. */
const unsolicitedWindowMs = 300;

/** Creates the frame pacer for one terminal. All times are in ms and come from `clock`. */
export function createFramePacer(options: Options): FramePacer {
  return new StatusQueryPacer(options);
}

class StatusQueryPacer implements FramePacer {
  readonly #clock: Clock;
  readonly #write: Options['write'];
  readonly #bytes: Options['bytes'];

  /** How many callers of `open` have not stopped yet. Queries are sent only while there is one. */
  #openCount = 0;
  /** True from `drain` until `resume`. */
  #isSuspended = false;
  /** Whether the terminal answers the queries. */
  #terminal: 'unknown' | 'responsive' | 'unresponsive' = 'unknown';
  /** Frames that are waiting for their reply, oldest first. `isBackground` marks those that came from `scheduleFrame`. */
  #inFlight: { readonly at: number; readonly bytes: number; readonly isBackground: boolean }[] = [];
  /** Whether a reply from the terminal is expected. Reset to false when the wait times out. */
  #isExpectingReply = false;
  #missedReplies = 0;
  /** When the current wait for a reply began: the time of the last reply, or of the first query sent after it. */
  #waitingSince = 0;
  /** The terminal's byte count after the last frame, from which the next frame's size is computed. */
  #writtenBytes = 0;

  #pendingBackgroundFrame: (() => void) | null = null;
  #pendingKeyFrame: (() => void) | null = null;
  #cancelTimer = () => {};
  #lastBackgroundFrameAt = Number.NEGATIVE_INFINITY;
  /** True while a frame scheduled through `scheduleFrame` is being drawn. */
  #isDrawingBackground = false;
  #smoothedFrameBytes = 0;
  #roundTripMs = 0;
  #onDrained: (() => void) | null = null;
  /** When the last report arrived that was not a reply, such as a mouse event. */
  #unsolicitedAt = Number.NEGATIVE_INFINITY;

  constructor({ clock, write, bytes }: Options) {
    this.#clock = clock;
    this.#write = write;
    this.#bytes = bytes;
  }

  open(): () => void {
    this.#openCount += 1;
    let isReleased = false;
    return () => {
      if (!isReleased) this.#openCount -= 1;
      isReleased = true;
    };
  }

  scheduleFrame(draw: () => void): () => void {
    this.#pendingBackgroundFrame = draw;
    this.#schedule();
    return () => {
      if (this.#pendingBackgroundFrame === draw) this.#pendingBackgroundFrame = null;
    };
  }

  scheduleKeyFrame(draw: () => void): void {
    this.#pendingKeyFrame = draw;
    this.#schedule();
  }

  /** A property, so that it can be passed as a callback. */
  readonly frameWritten = (): void => {
    const total = this.#bytes();
    const size = total === null ? null : total - this.#writtenBytes;
    this.#writtenBytes = total ?? 0;
    const isBackground = this.#isDrawingBackground;
    this.#isDrawingBackground = false;
    if (this.#openCount === 0 || this.#isSuspended || size === 0) return;

    // Smooth over recent frames, so that one small frame does not raise the frame rate too much.
    if (isBackground && size !== null)
      this.#smoothedFrameBytes = Math.max(size, this.#smoothedFrameBytes * 0.7 + size * 0.3);
    if (this.#terminal === 'unresponsive') return;

    this.#sendQuery({ bytes: size ?? 0, isBackground });
    this.#writtenBytes = this.#bytes() ?? 0; // so that the query does not count towards the next frame
  };

  handleReport(report: string): void {
    if (report !== statusReply) {
      this.#unsolicitedAt = this.#clock.now();
      return;
    }

    this.#terminal = 'responsive';
    const now = this.#clock.now();
    this.#waitingSince = now;
    const frame = this.#inFlight.shift();
    // Measure the round trip only for frames from `scheduleFrame`, because no other frame was queued ahead of them.
    if (frame?.isBackground) this.#roundTripMs = now - frame.at;
    this.#isExpectingReply = this.#inFlight.length > 0;
    if (!this.#isExpectingReply) this.#onDrained?.();
    this.#schedule();
  }

  drain(): Promise<void> | null {
    this.#isSuspended = true;
    this.#cancelTimer();
    const expectsMoreReports = this.#clock.now() - this.#unsolicitedAt < unsolicitedWindowMs;
    if (expectsMoreReports && this.#terminal !== 'unresponsive') this.#sendQuery({ bytes: 0, isBackground: false });
    if (!this.#isExpectingReply) return null;

    const ms = Math.min(exitWait.maxMs, Math.max(exitWait.minMs, this.#roundTripMs * exitWait.roundTrips));
    return new Promise((resolve) => {
      this.#onDrained = resolve;
      this.#clock.after(ms, resolve);
    });
  }

  resume(): void {
    this.#isSuspended = false;
    this.#onDrained = null;
    // Whatever was in flight has by now arrived or been lost.
    this.#inFlight = [];
    this.#isExpectingReply = false;
    this.#schedule();
  }

  #hasPendingFrame(): boolean {
    return this.#pendingBackgroundFrame !== null || this.#pendingKeyFrame !== null;
  }

  /** Returns the minimum time between two background frames. */
  #interval(): number {
    const byBytes = Math.min(maxIntervalMs, this.#smoothedFrameBytes / bytesPerMs);
    const minMs = this.#terminal === 'unresponsive' ? maxIntervalMs : minIntervalMs;
    return Math.max(minMs, byBytes, this.#roundTripMs * roundTripFactor);
  }

  #isLinkBusy(): boolean {
    if (this.#terminal !== 'responsive' || !this.#isExpectingReply) return false;
    return this.#inFlight.reduce((sum, frame) => sum + frame.bytes, 0) > maxBytesInFlight;
  }

  #sendQuery(frame: { readonly bytes: number; readonly isBackground: boolean }): void {
    this.#inFlight.push({ at: this.#clock.now(), ...frame });
    if (!this.#isExpectingReply) this.#waitingSince = this.#clock.now();
    this.#isExpectingReply = true;
    this.#write(statusQuery);
  }

  #stopWaitingForReply(): void {
    this.#isExpectingReply = false;
    this.#missedReplies += 1;
    // If the terminal has replied before, assume that the replies were lost. Otherwise they may just be late.
    if (this.#terminal === 'responsive') this.#inFlight = [];
    else if (this.#missedReplies >= maxMissedReplies) this.#terminal = 'unresponsive';
  }

  /**
   * Draws what is due, and sets a timer for the rest. A key's frame waits only while the link is busy. A background
   * frame waits for all replies, or their timeout, and then for the frame interval. Every reply calls this again.
   */
  #schedule(): void {
    this.#cancelTimer();
    this.#cancelTimer = () => {};
    if (this.#isSuspended || !this.#hasPendingFrame()) return;

    const now = this.#clock.now();
    const timeoutMs =
      this.#terminal === 'responsive' ? Math.max(replyTimeoutMs, this.#roundTripMs * 3) : firstReplyTimeoutMs;
    if (this.#isExpectingReply && now - this.#waitingSince >= timeoutMs) this.#stopWaitingForReply();

    if (this.#pendingKeyFrame !== null && !this.#isLinkBusy()) {
      const draw = this.#pendingKeyFrame;
      this.#pendingKeyFrame = null;
      draw();
    }
    if (!this.#hasPendingFrame()) return;

    const dueAt = this.#isExpectingReply
      ? this.#waitingSince + timeoutMs
      : this.#lastBackgroundFrameAt + this.#interval();
    if (dueAt > now) {
      this.#cancelTimer = this.#clock.after(Math.ceil(dueAt - now), () => this.#schedule());
      return;
    }

    const draw = this.#pendingBackgroundFrame;
    this.#pendingBackgroundFrame = null;
    this.#lastBackgroundFrameAt = now;
    this.#isDrawingBackground = true;
    draw?.();
  }
}
