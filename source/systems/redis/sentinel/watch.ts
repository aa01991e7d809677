/**
 * Follows the Sentinels' messages during a drill, to time its failover. `maintainSentinelSubscription` also serves the
 * permanent subscriptions in subscriptions.ts.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { PushNotification } from '../../../base/events.ts';
import { formatSeconds } from '../../../base/format.ts';
import { reportIfBug, restartOnError } from '../../../base/internal-errors.ts';
import { shortenToTick } from '../../../base/tick.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { errorMessageOf } from '../../clients/failures.ts';
import type { FailoverSubscription } from '../../system.ts';
import { openRedisClient, type RedisClient } from '../probes/client.ts';
import { createSentinelDeduplicator, interpretSentinelMessage } from './messages.ts';

const requestTimeoutMs = 1_000;
const pingEveryMs = 1_000;
const reopenMs = 100;
const retryMs = 1_000;

/**
 * Subscribes to every Sentinel, because only the one that leads a failover publishes its steps. A failed subscription
 * is retried every second, and the gap is reported in a note. Resolves when every subscription has been
 * established or has failed once.
 */
export async function watchSentinelFailover(
  access: readonly MemberAccess[],
  emit: (push: PushNotification) => void,
): Promise<FailoverSubscription> {
  const redis = access.filter(({ member }) => member.system === 'redis').map(({ member }) => member);
  const closing = new AbortController();
  const sentinels = new Map<string, string>();
  const isNew = createSentinelDeduplicator();
  const subscriptions = access
    .filter(({ member }) => member.system === 'sentinel')
    .map((sentinel) => {
      const { endpoint } = sentinel;
      const { name } = sentinel.member;
      const note = (text: string) =>
        emit({ kind: 'note', system: 'redis', at: performance.now(), source: name, text, event: null });

      const onMessage = (channel: string, message: string) => {
        const at = performance.now();
        const meaning = interpretSentinelMessage({ channel, message }, { redis, sentinels });
        if (meaning === null || !isNew(name, `${channel} ${message}`, at)) return;
        emit({ ...meaning, system: 'redis', at, source: name, event: null });
      };

      if (endpoint === null) {
        note('cannot subscribe to events: no known address');
        return Promise.resolve();
      }

      return maintainSentinelSubscription({
        name,
        openClient: () => openRedisClient(endpoint, sentinel, requestTimeoutMs),
        onMessage,
        sentinels,
        signal: closing.signal,
        pingEveryMs,
        onLost: (why) => note(`event subscription lost: ${why}`),
        onSubscribed(lostAt) {
          if (lostAt !== null)
            note(`reconnected; events from the last ${formatSeconds(performance.now() - lostAt)} may be missing`);
        },
      });
    });
  await Promise.all(subscriptions);
  return { close: () => closing.abort() };
}

export type SentinelSubscriptionOptions = {
  readonly name: string;
  readonly openClient: () => RedisClient;
  readonly onMessage: (channel: string, message: string) => void;
  /** Called once each time the subscription is lost. */
  readonly onLost: (why: string) => void;
  /** Called when subscribed. `lostAt` is when the subscription was lost, in monotonic ms; null if it never was. */
  readonly onSubscribed: (lostAt: number | null) => void;
  /** Pings detect a connection that died silently, for example after a network partition. */
  readonly pingEveryMs: number;
  /** Maps Sentinel IDs to names. `maintainSentinelSubscription` adds the entry for this Sentinel. */
  readonly sentinels: Map<string, string>;
  readonly signal: AbortSignal;
};

/** Keeps a subscription open until aborted, reconnecting as needed. Resolves after the first success or failure. */
export function maintainSentinelSubscription(options: SentinelSubscriptionOptions): Promise<void> {
  const { name, openClient, onMessage, sentinels, signal, onLost, onSubscribed } = options;
  const firstAttempt = Promise.withResolvers<void>();
  let lostAt: number | null = null;

  /** Subscribes, and pings until the connection fails. Aborts `ended` when the connection closes. */
  async function listen(ended: AbortController): Promise<void> {
    const connection = openClient();
    const stopSignal = AbortSignal.any([signal, ended.signal]);
    const stop = () => connection.close();
    signal.addEventListener('abort', stop, { once: true });

    try {
      const [id] = await withRequestTimeout(connection.send([['sentinel', 'myid']]), requestTimeoutMs, name, signal);
      if (typeof id === 'string') sentinels.set(id, name);
      const listening = connection.subscribe('*', onMessage, () => ended.abort());
      await withRequestTimeout(listening, requestTimeoutMs, name, signal);
      onSubscribed(lostAt);
      lostAt = null;
      firstAttempt.resolve();

      for (;;) {
        await sleep(shortenToTick(options.pingEveryMs), undefined, { signal: stopSignal, ref: false });
        await withRequestTimeout(connection.send([['ping']]), requestTimeoutMs, name, stopSignal);
      }
    } catch (error) {
      reportIfBug("follow a Sentinel's events", error);
      if (!signal.aborted && lostAt === null) {
        lostAt = performance.now();
        onLost(ended.signal.aborted ? 'the Sentinel closed the connection' : errorMessageOf(error));
      }
      firstAttempt.resolve();
    } finally {
      signal.removeEventListener('abort', stop);
      connection.close();
    }
  }

  async function listenUntilAborted(): Promise<void> {
    while (!signal.aborted) {
      const ended = new AbortController();
      await listen(ended);
      // Reconnect quickly if the connection was merely closed; back off if the Sentinel is down.
      const pauseMs = ended.signal.aborted ? reopenMs : retryMs;
      await sleep(pauseMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
  }

  void restartOnError("follow a Sentinel's events", listenUntilAborted, signal);
  return firstAttempt.promise;
}
