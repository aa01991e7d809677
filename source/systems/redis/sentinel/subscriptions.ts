import { setTimeout as sleep } from 'node:timers/promises';
import { ignoreError } from '../../../base/debug.ts';
import type { PushNotification } from '../../../base/events.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { openRedisClient } from '../probes/client.ts';
import { createSentinelEventReader, type SentinelEvent } from './events.ts';
import { parseSentinelStatus, sentinelStatusCommands } from './probe.ts';
import type { SentinelMaster } from './types.ts';
import { maintainSentinelSubscription } from './watch.ts';

const timeoutMs = 1_000;
const pingEveryMs = 5_000;
/** A Sentinel that has just restarted may not answer immediately. */
const retryDelayMs = 1_000;

type Subscription = {
  /** The connection details as JSON. The subscription is replaced when they change. */
  readonly key: string;
  readonly closing: AbortController;
  /** When the subscription was established, in monotonic ms; null while it is lost. */
  since: number | null;
};

/** The rest of a member's description, such as its aliases, can change while the connection stays valid. */
const toConnectionKey = ({ endpoint, credentials, tls }: MemberAccess): string =>
  JSON.stringify([endpoint, credentials, tls]);

/** Stays subscribed to every Sentinel passed to `follow` until closed. Duplicate events are emitted only once. */
export function subscribeToSentinels(emit: (push: PushNotification) => void) {
  let access: readonly MemberAccess[] = [];
  const subscriptions = new Map<string, Subscription>();
  /** The Sentinels that we have subscribed to before. A new subscription to one of them counts as a reconnection. */
  const previouslySubscribed = new Set<string>();
  /** When each Sentinel's subscription was lost, in monotonic ms. It is kept until its state has been read again. */
  const lostAt = new Map<string, number>();
  const redis = () => access.filter(({ member }) => member.system === 'redis').map(({ member }) => member);
  const reader = createSentinelEventReader(redis);

  function emitEvents(name: string, events: readonly SentinelEvent[]): void {
    const at = performance.now();
    for (const event of events) emit({ kind: 'note', system: 'redis', at, source: name, text: event.text, event });
  }

  /** Reads the current state over a separate connection. Called after subscribing, so that no change is missed. */
  async function readMasters(sentinel: MemberAccess): Promise<readonly SentinelMaster[]> {
    if (sentinel.endpoint === null) return [];
    const client = openRedisClient(sentinel.endpoint, sentinel, timeoutMs);
    try {
      const replies = client.send(sentinelStatusCommands);
      const [id, info, masters] = await withRequestTimeout(replies, timeoutMs, sentinel.member.name);
      return parseSentinelStatus(id, info, masters).masters;
    } finally {
      client.close();
    }
  }

  /**
   * Reads the Sentinel's state, because Pub/Sub does not repeat missed messages. The first time, that state is only the
   * reader's baseline. After a reconnection, its differences from the known state are emitted as events.
   */
  async function onSubscribed(sentinel: MemberAccess, entry: Subscription): Promise<void> {
    const { name } = sentinel.member;
    const since = performance.now();
    entry.since = since;

    let masters: readonly SentinelMaster[] | null = null;
    // If the subscription is lost again in the meantime, the next reconnection does the comparison.
    const isStillSubscribed = () => entry.since === since && !entry.closing.signal.aborted;
    while (masters === null) {
      masters = await readMasters(sentinel).catch(ignoreError("list a Sentinel's masters", null));
      if (!isStillSubscribed()) return;
      if (masters === null) await sleep(retryDelayMs, undefined, { ref: false });
    }

    const gapStart = lostAt.get(name) ?? since;
    lostAt.delete(name);
    if (!previouslySubscribed.has(name)) {
      previouslySubscribed.add(name);
      return reader.seed(name, masters);
    }

    // No event was missed if another Sentinel has been subscribed since before the gap began.
    const isGapCovered = [...subscriptions].some(
      ([other, { since }]) => other !== name && since !== null && since < gapStart,
    );
    emitEvents(name, reader.compare(name, masters, isGapCovered));
  }

  function subscribe(sentinel: MemberAccess): void {
    const { endpoint, member } = sentinel;
    const { name } = member;
    if (endpoint === null) return;

    const entry: Subscription = { key: toConnectionKey(sentinel), closing: new AbortController(), since: null };
    subscriptions.set(name, entry);
    void maintainSentinelSubscription({
      name,
      openClient: () => openRedisClient(endpoint, sentinel, timeoutMs),
      sentinels: new Map(),
      signal: entry.closing.signal,
      pingEveryMs,
      onMessage: (channel, message) => emitEvents(name, reader.read(name, channel, message)),
      onLost: () => markLost(name, entry),
      onSubscribed: () => void onSubscribed(sentinel, entry),
    });
  }

  function markLost(name: string, entry: Subscription): void {
    entry.since = null;
    if (previouslySubscribed.has(name) && !lostAt.has(name)) lostAt.set(name, performance.now());
    reader.lost(name);
  }

  return {
    follow(connections: readonly MemberAccess[]): void {
      access = connections;
      const sentinelConnections = connections.filter(({ member }) => member.system === 'sentinel');
      for (const [name, entry] of [...subscriptions]) {
        const sentinel = sentinelConnections.find(({ member }) => member.name === name);
        if (sentinel !== undefined && toConnectionKey(sentinel) === entry.key) continue;

        entry.closing.abort();
        subscriptions.delete(name);
        markLost(name, entry);
        if (sentinel !== undefined) continue;

        // The Sentinel has left the stack. One whose connection details merely changed is resubscribed below.
        previouslySubscribed.delete(name);
        lostAt.delete(name);
        reader.gone(name);
      }
      for (const sentinel of sentinelConnections) if (!subscriptions.has(sentinel.member.name)) subscribe(sentinel);
    },
    close(): void {
      for (const { closing } of subscriptions.values()) closing.abort();
      subscriptions.clear();
    },
  };
}
