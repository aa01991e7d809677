import { countdown } from '../base/countdown.ts';
import type { Answer, LedgerStore, Line } from '../systems/kit/drills/ledger-store.ts';
import { messageOf } from '../systems/kit/failures.ts';
import type { Notebook, Noted } from './ledger-notes.ts';

/** The write interval after so many consecutive timeouts that the server might run out of processes. */
const hungEveryMs = { primary: 2000, old: 5000 };
/**
 * If any member accepts writes, a write that hangs this long no longer blocks the next. A write sent while there was no
 * leader may never be answered, and would stretch the measured outage to its timeout.
 */
const movesOnMs = 150;

export type Writer = {
  readonly member: string;
  isBusy(): boolean;
  /** Starts a turn (a write or a writability check) unless one is in progress. Returns true if it began with a write attempt. */
  turn(): boolean;
  insist(): void;
  /** Resolves when no operation is in progress, which takes at most the timeout. */
  stop(): Promise<void>;
  close(): void;
};

type Circumstances = {
  readonly store: LedgerStore;
  readonly member: string;
  readonly deadlineMs: number;
  readonly notebook: Notebook;
};

/**
 * Writes to one member over one connection, one operation at a time unless one hangs. Each turn attempts a write if the
 * member is believed to be writable, and otherwise checks whether it has become writable.
 */
export function openWriter({ store, member, deadlineMs, notebook }: Circumstances): Writer {
  const stopping = new AbortController();
  const running = new Set<Promise<void>>();
  let line: Line | null = null;
  /** The connections that have passed the writability check. */
  const standing = new WeakSet<Line>();
  /** A connection opened while the member was healthy, which `insist` uses for writes without a timeout. */
  let spare: { readonly line: Line; readonly ready: Promise<boolean> } | null = null;
  let patient: Line | null = null;
  /** A token for the turn in progress. */
  let busy: object | null = null;
  let patientBusy = false;
  let writable = false;
  let insisted = false;
  let hung = { inRow: 0, at: 0 };

  const drop = (one = line) => {
    one?.close();
    if (one === line) line = null;
  };
  /** After `movesOnMs`, lets the next turn start without waiting for this one. */
  const movingOn = (one: Line, free: () => void) =>
    setTimeout(() => {
      if (line === one) line = null;
      free();
    }, movesOnMs);
  const begin = (work: Promise<void>) => {
    running.add(work);
    work.finally(() => running.delete(work));
  };

  const isSpared = () =>
    hung.inRow >= store.mostHung &&
    performance.now() - hung.at < (notebook.isSuperseded(member) ? hungEveryMs.old : hungEveryMs.primary);

  function turn(): boolean {
    if (stopping.signal.aborted) return false;
    if (patient !== null && !patientBusy) begin(patientTurn(patient));
    if (busy !== null || isSpared()) return false;
    if (line?.isDead()) drop();
    // Once another member accepts writes, an unreachable member is no longer assumed to be the primary.
    if (line === null && notebook.isSuperseded(member)) writable = false;
    const attempt = writable || insisted ? notebook.note(member, insisted) : null;
    if (attempt === null && notebook.isFull()) return false;
    const own = {};
    busy = own;
    const free = () => {
      if (busy === own) busy = null;
    };
    begin(impatientTurn(attempt, free).finally(free));
    return attempt !== null;
  }

  async function impatientTurn(noted: Noted | null, free: () => void): Promise<void> {
    let attempt = noted;
    let until = performance.now() + deadlineMs;
    const fresh = line === null;
    const over = line ?? store.connect(member);
    line = over;
    if (fresh || attempt === null) {
      const movesOn = store.passes ? movingOn(over, free) : undefined;
      try {
        writable = await before(over.check(), until);
      } catch (error) {
        drop(over);
        if (attempt !== null) notebook.end(attempt, { outcome: 'failed', why: `not sent: ${messageOf(error)}` });
        return;
      } finally {
        clearTimeout(movesOn);
      }
      // Keep the first connection that succeeds. Otherwise a slow link would reconnect for every write.
      if (writable) {
        if (store.passes && (line === null || !standing.has(line))) line = over;
        standing.add(over);
      }
      if (!writable && !insisted) {
        if (store.passes) turnedAway(over);
        if (attempt !== null) notebook.end(attempt, { outcome: 'failed', why: 'not sent: it takes no writes' });
        return;
      }
      if (attempt === null) {
        if (store.spread || stopping.signal.aborted) {
          if (over !== line) over.close();
          return;
        }
        until = performance.now() + deadlineMs;
        attempt = notebook.note(member, insisted);
        if (attempt === null) return;
      }
    }
    // Through a proxy, a write hangs on the single backend server, just as it would on a direct connection.
    const movesOn = store.spread && !store.passes ? movingOn(over, free) : undefined;
    const answer = await before(over.write(attempt.id), until).catch(
      (): Answer => ({ outcome: 'indeterminate', why: `no answer within ${deadlineMs} ms` }),
    );
    clearTimeout(movesOn);
    settle(attempt, answer, over);
  }

  function settle(attempt: Noted, answer: Answer, over: Line): void {
    notebook.end(attempt, answer);
    if (over !== line) over.close();
    if (answer.outcome === 'acked') {
      hung = { inRow: 0, at: 0 };
      if (spare === null && !store.spread) holdSpare();
      return;
    }
    if (answer.outcome === 'indeterminate') {
      hung = { inRow: hung.inRow + 1, at: performance.now() };
      drop(over);
    } else if (answer.readOnly) {
      writable = false;
      if (store.passes) turnedAway(over);
    }
  }

  /** The proxy routed to a read-only server. Drop the connection, since the next one may reach another server. */
  function turnedAway(over: Line): void {
    drop(over);
    writable = true;
  }

  function holdSpare() {
    const opened = store.connect(member);
    const ready = before(opened.check(), performance.now() + deadlineMs).then(
      () => true,
      () => {
        opened.close();
        return false;
      },
    );
    spare = { line: opened, ready };
    return spare;
  }

  async function patientTurn(over: Line): Promise<void> {
    const attempt = over.isDead() ? null : notebook.note(member, true);
    patientBusy = true;
    const answer = attempt === null ? null : await untilStopped(over.write(attempt.id), attempt.sentAt);
    if (attempt !== null && answer !== null) notebook.end(attempt, answer);
    if (answer?.outcome !== 'acked') {
      over.close();
      patient = null;
    }
    patientBusy = false;
  }

  /** Waits without a timeout until writing stops, then for the remainder of the normal timeout. */
  function untilStopped(write: Promise<Answer>, sentAt: number): Promise<Answer> {
    return new Promise((resolve) => {
      let stop = () => {};
      const onStop = () => {
        const left = Math.max(0, sentAt + deadlineMs - performance.now());
        stop = countdown(left, () => resolve({ outcome: 'indeterminate', why: 'no answer until writing ended' }));
      };
      if (stopping.signal.aborted) onStop();
      else stopping.signal.addEventListener('abort', onStop, { once: true });
      write.then((answer) => {
        stop();
        stopping.signal.removeEventListener('abort', onStop);
        resolve(answer);
      });
    });
  }

  return {
    member,
    isBusy: () => busy !== null,
    turn,
    insist() {
      if (insisted || store.spread) return;
      insisted = true;
      const held = spare === null || spare.line.isDead() ? holdSpare() : spare;
      held.ready.then((ready) => {
        if (ready && !stopping.signal.aborted) patient = held.line;
      });
    },
    async stop() {
      stopping.abort();
      while (running.size > 0) await Promise.all(running);
    },
    close() {
      stopping.abort();
      for (const one of [line, spare?.line, patient]) one?.close();
    },
  };
}

/** The minimum timeout, so that an operation has a chance to finish even if earlier steps used up the time. */
const leastMs = 50;

/** Settles like `work`, or rejects at the deadline. The work itself continues until its connection is closed. */
function before<T>(work: Promise<T>, until: number): Promise<T> {
  return new Promise((resolve, reject) => {
    const left = Math.max(leastMs, until - performance.now());
    const stop = countdown(left, () => reject(new Error('no answer in time')));
    work.then(resolve, reject).finally(stop);
  });
}
