import type { Push } from '../../../base/push.ts';
import type { Access } from '../../../engine/types.ts';
import { fromKey } from '../../etcd/ask/gateway.ts';
import { openPatroniKeys } from './watch-leader-key.ts';

const findEveryMs = 5_000;
/** How long a watch must stay open before it is reported as restored. By then etcd has reported any compaction. */
const settleMs = 500;
/** How often to check that the watches have missed no change. This detects a watch that died silently. */
const verifyEveryMs = 60_000;
const verifyAgainMs = 3_000;

/**
 * Covers the leader, sync, failover, config and history keys. Excludes `members/` and `status`, which change with every
 * write to Postgres (patroni/dcs/__init__.py).
 */
const ranges = (prefix: string) => [fromKey(`${prefix}config`, `${prefix}members/`), fromKey(`${prefix}sync`)];

/** Watches Patroni's keys on the etcd members passed to `follow`, until closed. Calls `onTrouble` when a watch dies. */
export function keepPatroniKeys(tell: (push: Push) => void, onTrouble: () => void) {
  const standing = new Set<string>();
  /** The first member whose watch reopened after all were down. Its recovery is reported on behalf of all. */
  let first: string | null = null;
  const settling = new Map<string, NodeJS.Timeout>();
  /** For each member whose watch broke, the time when it did, in monotonic ms. */
  const broken = new Map<string, number>();
  let gap: string | null = null;
  let timer: NodeJS.Timeout | null = null;
  let wanted = false;
  let closed = false;

  function say(level: 'info' | 'warning', text: string, subject: string | null = null): void {
    const event = { source: 'etcd', by: null, subject, level, text } as const;
    tell({ kind: 'note', system: 'patroni', at: performance.now(), source: 'etcd', text, event });
  }

  async function settled(member: string): Promise<void> {
    settling.delete(member);
    await keys.isBehind(); // detects a replaced etcd cluster, which resets all state
    const since = broken.get(member);
    const missed = gap ?? 'nothing was missed';
    const level = gap === null ? 'info' : 'warning';
    gap = null;
    if (since === undefined) return;
    broken.delete(member);
    const again = "Patroni's keys are watched again";
    if (member === first) {
      first = null;
      // After a total outage, report one recovery instead of one per member.
      broken.clear();
      say(level, `${again}, after ${seconds(performance.now() - since)}; ${missed}`);
    } else if (first === null) say(level, `${member}: ${again}; ${missed}`, member);
  }

  const keys = openPatroniKeys({
    tell,
    rangesOf: ranges,
    onStand(member, brokenAt) {
      if (brokenAt !== null && !broken.has(member)) broken.set(member, brokenAt);
      if (brokenAt !== null && standing.size === 0) first = member;
      standing.add(member);
      clearTimeout(settling.get(member));
      settling.set(
        member,
        setTimeout(() => void settled(member), settleMs),
      );
    },
    onEnd(member) {
      clearTimeout(settling.get(member));
      settling.delete(member);
      standing.delete(member);
      onTrouble();
    },
    onCompacted(from, to) {
      gap = `what changed in revisions ${from} to ${to - 1n} may be missing: etcd has compacted them`;
    },
    onReplaced() {
      standing.clear();
      broken.clear();
      first = null;
      say('warning', 'another etcd holds the keys now: what Patroni wrote meanwhile may be missing');
      next(0);
    },
  });

  function next(ms: number, wasBehind = false): void {
    if (timer !== null) clearTimeout(timer);
    timer = closed ? null : setTimeout(() => void tend(wasBehind), ms);
    timer?.unref();
  }

  /** Locates the keys if necessary, and reopens the watches if they are behind in two consecutive checks. */
  async function tend(wasBehind: boolean): Promise<void> {
    try {
      await keys.find();
    } catch {
      return next(findEveryMs); // the monitor already reports unresponsive members
    }
    const isBehind = (await keys.isBehind()) === true;
    if (!keys.known()) return next(0);
    if (isBehind && !wasBehind) return next(verifyAgainMs, true);
    if (isBehind) keys.reopen();
    next(verifyEveryMs);
  }

  return {
    follow(access: readonly Access[]): void {
      keys.follow(access);
      const has = (system: string) => access.some(({ member }) => member.system === system);
      const names = new Set(access.map(({ member }) => member.name));
      for (const name of [...standing, ...broken.keys()]) {
        if (names.has(name)) continue;
        standing.delete(name);
        broken.delete(name);
      }
      if (wanted || !has('etcd') || !has('patroni')) return;
      wanted = true;
      next(0);
    },
    close(): void {
      closed = true;
      if (timer !== null) clearTimeout(timer);
      for (const pending of settling.values()) clearTimeout(pending);
      keys.close();
    },
  };
}

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;
