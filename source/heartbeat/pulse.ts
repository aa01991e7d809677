import { patience } from '../base/patience.ts';
import type { Access } from '../engine/types.ts';
import { withinDeadline } from '../systems/kit/deadline.ts';
import { messageOf } from '../systems/kit/failures.ts';
import type { BeatLine, OpenBeatLine } from '../systems/kit/heartbeat.ts';

/** A write each second, and tries as often as members are asked then while none is acknowledged. */
const everyMs = 1_000;
const searchMs = 150;
/** Nobody waits so exactly for the end of what lasts so long. */
const searchForMs = 120_000;
/** What new clients meet is only seen by a new connection. */
const beatsPerLine = 10;
const connectMs = 2_000;
/** A write that is not answered yet may be under way on a busy machine; one that is refused is not. */
const patienceMs = { refused: 1_500, silent: 5_000 };
/** After so long without an answer others are asked beside it. */
const silentMs = 3_000;
/** Where nothing has been acknowledged yet, and each try may be a line in somebody's log. */
const mostPatientMs = 30_000;
/** What is over sooner is no outage that somebody would look for. */
const shortestMs = 1_000;
const removeMs = 500;

/** What a pulse notices; times are monotonic, ms. */
export type Notice =
  | { readonly kind: 'stopped'; readonly at: number; readonly member: string; readonly why: string }
  | {
      readonly kind: 'back';
      readonly at: number;
      readonly member: string;
      readonly outageMs: number;
      /** The acknowledged writes of so long before the outage are gone; 0: none is. */
      readonly lostMs: number;
    }
  | { readonly kind: 'forbidden'; readonly at: number; readonly member: string; readonly why: string };

export type Pulse = {
  follow(access: readonly Access[]): void;
  /** null: nothing has been acknowledged yet. */
  state(): { readonly member: string; readonly stoppedAt: number | null; readonly why: string | null } | null;
  /** Ends it, and removes what was written as far as that can be done at once. */
  close(): Promise<void>;
};

type Post = {
  readonly way: Access;
  readonly key: string;
  line: BeatLine | null;
  /** It said that it takes writes, over this line. */
  writes: boolean;
  beats: number;
  /** Since when it is being asked; null: it is not. */
  askedAt: number | null;
  asking: Promise<void>;
};

/**
 * Writes to whoever takes writes, as a client would that stays with its connection until that fails. A write that hangs is
 * never given up: it would leave a server process behind each time.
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
      if (post.line !== line) return; // ended meanwhile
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
    // Ascends within this process whatever is done to the clock, and says how old it is.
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
    // Two were asked, and one is enough.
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
      post.line?.sweep(isLeft).catch(() => undefined); // the next start tries again
      return;
    }
    // On the same member, without an outage, somebody has removed it on purpose.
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
      // There is nobody left to write to.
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
      if (removed !== undefined) await withinDeadline(removed, removeMs, name).catch(() => undefined); // the next start does it
      end();
    },
  };
}
