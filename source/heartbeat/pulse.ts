import { patience } from '../base/patience.ts';
import type { Access } from '../engine/types.ts';
import { withinDeadline } from '../systems/kit/deadline.ts';
import { messageOf } from '../systems/kit/failures.ts';
import type { BeatLine, OpenBeatLine } from '../systems/kit/heartbeat.ts';

/** The normal write interval. During an outage, writes are retried every `searchMs`, the rate at which members are polled. */
const everyMs = 1_000;
const searchMs = 150;
/** After an outage has lasted this long, its end needs no precise timing and the normal interval applies again. */
const searchForMs = 120_000;
/** Reconnect after this many writes, because only a new connection reveals what new clients experience. */
const beatsPerLine = 10;
const connectMs = 2_000;
/** How long writes must fail before an outage is reported. Longer for unanswered writes, which may just be slow. */
const patienceMs = { refused: 1_500, silent: 5_000 };
/** After this long without a response, the other members are tried as well. */
const silentMs = 3_000;
/** The maximum retry interval before the first acknowledged write, since each attempt may add a line to a server log. */
const mostPatientMs = 30_000;
/** Shorter outages are not reported. */
const shortestMs = 1_000;
const removeMs = 500;

/** An event detected by a heartbeat writer. Times are monotonic ms. */
export type Notice =
  | { readonly kind: 'stopped'; readonly at: number; readonly member: string; readonly why: string }
  | {
      readonly kind: 'back';
      readonly at: number;
      readonly member: string;
      readonly outageMs: number;
      /** Data loss: the writes acknowledged in this period before the outage are gone. 0 if none was lost. */
      readonly lostMs: number;
    }
  | { readonly kind: 'forbidden'; readonly at: number; readonly member: string; readonly why: string };

export type Pulse = {
  follow(access: readonly Access[]): void;
  /** Returns null until the first write is acknowledged. */
  state(): { readonly member: string; readonly stoppedAt: number | null; readonly why: string | null } | null;
  /** Stops writing and removes the written value, if that can be done quickly. */
  close(): Promise<void>;
};

type Post = {
  readonly way: Access;
  readonly key: string;
  line: BeatLine | null;
  /** True if the member confirmed on this connection that it accepts writes. */
  writes: boolean;
  beats: number;
  /** When the pending request started; null if there is none. */
  askedAt: number | null;
  asking: Promise<void>;
};

/**
 * Keeps writing to whichever member accepts writes, like a client that uses its connection until it fails. A hanging
 * write is never abandoned, because each one would leave a server process behind.
 */
export function keepPulse(
  open: OpenBeatLine,
  name: string,
  isLeft: (name: string, value: number) => Promise<boolean>,
  notice: (notice: Notice) => void,
): Pulse {
  const posts = new Map<string, Post>();
  let current: Post | null = null;
  let last: { readonly value: number; readonly member: string } | null = null;
  let first = 0;
  let trouble: { readonly since: number; readonly why: string; readonly silent: boolean; told: boolean } | null = null;
  let misses = 0;
  let timer: NodeJS.Timeout | null = null;
  let over = false;

  const nameOf = (post: Post): string => post.way.member.name;

  function drop(post: Post): void {
    post.line?.close();
    post.line = null;
    post.writes = false;
    post.beats = 0;
  }

  function begin(since: number, why: string, silent = false): void {
    if (last === null) return;
    if (trouble === null || (trouble.silent && !silent))
      trouble = { since: trouble?.since ?? since, why, silent, told: trouble?.told ?? false };
  }

  function turn(): void {
    if (over) return;
    const now = performance.now();
    if (current !== null && current.askedAt === null) current.asking = ask(current);
    else if (current?.askedAt != null && now - current.askedAt > silentMs * patience()) {
      begin(current.askedAt, `${nameOf(current)} does not answer`, true);
    }
    if (current === null || trouble !== null) {
      for (const post of posts.values()) if (post !== current && post.askedAt === null) post.asking = ask(post);
    }
    if (trouble !== null) tellWhenDue(now);
    misses = last === null ? misses + 1 : 0;
    const usualMs = Math.min(mostPatientMs, everyMs * Math.max(1, misses));
    schedule(trouble !== null && now - trouble.since < searchForMs ? searchMs : usualMs);
  }

  function schedule(ms: number): void {
    if (timer !== null) clearTimeout(timer);
    timer = over ? null : setTimeout(turn, ms);
  }

  function tellWhenDue(now: number): void {
    if (trouble === null || trouble.told || last === null) return;
    if (now - trouble.since < (trouble.silent ? patienceMs.silent : patienceMs.refused) * patience()) return;
    trouble.told = true;
    notice({ kind: 'stopped', at: trouble.since, member: last.member, why: trouble.why });
  }

  async function ask(post: Post): Promise<void> {
    const askedAt = performance.now();
    post.askedAt = askedAt;
    if (post.line?.isDead() || post.beats >= beatsPerLine) drop(post);
    const line = post.line ?? connect(post);
    try {
      if (!post.writes) post.writes = await withinDeadline(line.check(), connectMs, nameOf(post));
      if (post.line !== line) return; // the connection closed in the meantime
      if (post.writes) await write(post, line, askedAt);
      else if (post === current) lose(post, askedAt, `${nameOf(post)} takes no writes`);
    } catch (error) {
      if (post.line !== line) return;
      drop(post);
      if (post === current) lose(post, askedAt, messageOf(error));
    } finally {
      if (post.askedAt === askedAt) post.askedAt = null;
    }
  }

  function connect(post: Post): BeatLine {
    const line = open(post.way, name);
    post.line = line;
    line.onEnd(() => {
      if (post.line !== line) return;
      drop(post);
      post.askedAt = null;
      if (post === current) lose(post, performance.now(), `${nameOf(post)} has ended the connection`);
    });
    return line;
  }

  async function write(post: Post, line: BeatLine, askedAt: number): Promise<void> {
    // The value increases within this process even if the clock is changed, and doubles as a timestamp.
    const value = Math.round(performance.timeOrigin + askedAt);
    const answer = await line.write(value);
    if (over || post.line !== line) return;
    if (answer.outcome === 'acked') return acked(post, value, answer.before);
    if (answer.outcome === 'indeterminate') drop(post);
    else if (answer.readOnly) post.writes = false;
    if (answer.outcome === 'failed' && answer.forbidden) return forbid(post, answer);
    if (post === current) lose(post, askedAt, answer.why);
  }

  function forbid(post: Post, { why }: { readonly why: string }): void {
    notice({ kind: 'forbidden', at: performance.now(), member: nameOf(post), why });
    end();
  }

  function lose(post: Post, since: number, why: string): void {
    if (post === current) current = null;
    begin(since, why);
    schedule(0);
  }

  function acked(post: Post, value: number, before: number | null): void {
    // Two members were tried and both accepted the write; keep the current one.
    if (current !== null && current !== post && trouble === null) {
      drop(post);
      return;
    }
    const now = performance.now();
    const [known, ended] = [last, trouble];
    const member = nameOf(post);
    if (known === null) first = value;
    trouble = null;
    current = post;
    last = { value, member };
    post.beats += 1;
    for (const other of posts.values()) if (other !== post && other.askedAt === null) drop(other);
    if (known === null) {
      post.line?.sweep(isLeft).catch(() => undefined); // retried on the next start
      return;
    }
    // A value missing on the same member without an outage was deleted on purpose; that is not data loss.
    const mayLose = known.member !== member || ended !== null;
    const lostMs = mayLose && (before ?? 0) < known.value ? known.value - Math.max(before ?? 0, first) : 0;
    const outageMs = ended === null ? 0 : now - ended.since;
    const late = ended !== null && !ended.told && !ended.silent && outageMs >= shortestMs;
    if (late) notice({ kind: 'stopped', at: ended.since, member: known.member, why: ended.why });
    if (late || ended?.told || lostMs > 0) notice({ kind: 'back', at: now, member, outageMs, lostMs });
  }

  function end(): void {
    over = true;
    if (timer !== null) clearTimeout(timer);
    for (const post of posts.values()) drop(post);
    posts.clear();
  }

  return {
    follow(access) {
      if (over) return;
      const keys = new Set<string>();
      for (const way of access) {
        const key = JSON.stringify(way);
        keys.add(key);
        if (!posts.has(key))
          posts.set(key, { way, key, line: null, writes: false, beats: 0, askedAt: null, asking: Promise.resolve() });
      }
      for (const [key, post] of posts) {
        if (keys.has(key)) continue;
        drop(post);
        posts.delete(key);
        if (post === current) current = null;
      }
      if (posts.size > 0) {
        if (timer === null) turn();
        return;
      }
      // No members are left to write to.
      if (timer !== null) clearTimeout(timer);
      [timer, trouble, last, misses] = [null, null, null, 0];
    },
    state() {
      if (last === null) return null;
      return { member: last.member, stoppedAt: trouble?.told ? trouble.since : null, why: trouble?.why ?? null };
    },
    async close() {
      over = true;
      if (timer !== null) clearTimeout(timer);
      const own = current;
      const removed = own?.asking.then(() => own.line?.remove());
      if (removed !== undefined) await withinDeadline(removed, removeMs, name).catch(() => undefined); // the next start cleans up
      end();
    },
  };
}
