import { setTimeout as sleep } from 'node:timers/promises';
import type { Push } from '../../../base/push.ts';
import type { SentinelMaster } from '../../../base/usage.ts';
import type { Access } from '../../../engine/types.ts';
import { withinDeadline } from '../../kit/deadline.ts';
import { openRedisClient } from '../ask/client.ts';
import { type SentinelEvent, sentinelReader } from './events.ts';
import { parseSentinel } from './probe.ts';
import { keepListening } from './watch.ts';

const deadlineMs = 1_000;
const pingEveryMs = 5_000;
/** A Sentinel that has just restarted may not answer immediately. */
const againMs = 1_000;

type Open = { readonly key: string; readonly closing: AbortController; since: number | null };

/** Stays subscribed to every Sentinel passed to `follow` until closed. Duplicate events are emitted only once. */
export function keepSentinels(tell: (push: Push) => void) {
  let access: readonly Access[] = [];
  const open = new Map<string, Open>();
  /** Sentinels that were subscribed to before, so that their next subscription is a reconnection. */
  const met = new Set<string>();
  const lostAt = new Map<string, number>();
  const redis = () => access.filter(({ member }) => member.system === 'redis').map(({ member }) => member);
  const reader = sentinelReader(redis);

  function say(name: string, events: readonly SentinelEvent[]): void {
    const at = performance.now();
    for (const event of events) {
      tell({ kind: 'note', system: 'redis', at, source: name, text: event.text, event });
    }
  }

  /** Reads the current state over a separate connection. Called after subscribing, so that no change is missed. */
  async function mastersOf(way: Access): Promise<readonly SentinelMaster[]> {
    if (way.endpoint === null) return [];
    const client = openRedisClient(way.endpoint, way, deadlineMs);
    try {
      const asked = client.send([
        ['sentinel', 'myid'],
        ['info', 'sentinel'],
        ['sentinel', 'masters'],
      ]);
      const [id, info, masters] = await withinDeadline(asked, deadlineMs, way.member.name);
      return parseSentinel(id, info, masters).masters;
    } finally {
      client.close();
    }
  }

  async function listens(way: Access, entry: Open): Promise<void> {
    const { name } = way.member;
    const since = performance.now();
    entry.since = since;
    let masters: readonly SentinelMaster[] | null = null;
    // If the subscription is lost again in the meantime, the next reconnection does the comparison.
    const stands = () => entry.since === since && !entry.closing.signal.aborted;
    while (masters === null) {
      masters = await mastersOf(way).catch(() => null);
      if (!stands()) return;
      if (masters === null) await sleep(againMs, undefined, { ref: false });
    }
    const from = lostAt.get(name) ?? since;
    lostAt.delete(name);
    if (!met.has(name)) {
      met.add(name);
      return reader.seed(name, masters);
    }
    const covered = [...open].some(([other, { since }]) => other !== name && since !== null && since < from);
    say(name, reader.compare(name, masters, covered));
  }

  function listenTo(way: Access): void {
    const { endpoint, member } = way;
    const { name } = member;
    if (endpoint === null) return;
    const entry: Open = { key: JSON.stringify(way), closing: new AbortController(), since: null };
    open.set(name, entry);
    void keepListening({
      name,
      client: () => openRedisClient(endpoint, way, deadlineMs),
      sentinels: new Map(),
      signal: entry.closing.signal,
      pingEveryMs,
      hear(channel, message) {
        say(name, reader.read(name, channel, message));
      },
      onLost() {
        lost(name, entry);
      },
      onListen: () => void listens(way, entry),
    });
  }

  function lost(name: string, entry: Open): void {
    entry.since = null;
    if (met.has(name) && !lostAt.has(name)) lostAt.set(name, performance.now());
    reader.lost(name);
  }

  return {
    follow(found: readonly Access[]): void {
      access = found;
      const ways = found.filter(({ member }) => member.system === 'sentinel');
      for (const [name, entry] of [...open]) {
        const way = ways.find(({ member }) => member.name === name);
        if (way !== undefined && JSON.stringify(way) === entry.key) continue;
        entry.closing.abort();
        open.delete(name);
        lost(name, entry);
        if (way !== undefined) continue;
        met.delete(name);
        lostAt.delete(name);
        reader.gone(name);
      }
      for (const way of ways) if (!open.has(way.member.name)) listenTo(way);
    },
    close(): void {
      for (const { closing } of open.values()) closing.abort();
      open.clear();
    },
  };
}
