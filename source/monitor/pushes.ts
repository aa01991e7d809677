import type { EventInput, PushNotification } from '../base/events.ts';
import { reportInternalError } from '../base/internal-errors.ts';
import type { MemberAccess } from '../model/access.ts';
import type { openSystemSubscriptions } from './subscriptions.ts';

/** Loads the code that opens the systems' event subscriptions. Called once there is a member to watch. */
export type LoadSubscriptions = () => Promise<typeof openSystemSubscriptions>;

/**
 * Receives what systems announce by themselves, as through an etcd watch or a Sentinel channel, and converts it to
 * timeline events. subscriptions.ts holds the connections, and is loaded only when there is a member to watch.
 */
export function createPushReceiver(
  load: LoadSubscriptions | null,
  emit: (events: readonly EventInput[]) => void,
  now: () => number = Date.now,
) {
  let subscriptions: Promise<ReturnType<typeof openSystemSubscriptions> | null> | null = null;
  let access: readonly MemberAccess[] = [];
  let pending: EventInput[] = [];
  let isClosed = false;

  /** Batches notifications that arrive together, e.g. after a reconnect, because deduplication relies on their order. */
  function enqueue(push: PushNotification): void {
    const epochOffsetMs = now() - performance.now();
    const event = pushToEvent(push, epochOffsetMs);
    if (event === null || isClosed) return;

    pending.push(event);
    if (pending.length > 1) return; // the batch is already scheduled

    queueMicrotask(() => {
      const events = pending;
      pending = [];
      if (!isClosed) emit(events);
    });
  }

  /** Reports the error and resets `subscriptions`, so that the next `follow` call loads them again. */
  function onLoadError(error: unknown): null {
    reportInternalError("subscribe to the members' events", error);
    subscriptions = null;
    return null;
  }

  return {
    follow(discovered: readonly MemberAccess[]): void {
      access = discovered;
      if (load === null || isClosed || (subscriptions === null && discovered.length === 0)) return;
      subscriptions ??= load()
        .then((open) => open(enqueue))
        .catch(onLoadError);
      void subscriptions.then((opened) => !isClosed && opened?.follow(access));
    },
    /** Checks etcd for changes now, because etcd sends no notifications about its own cluster state. */
    checkNow(): void {
      void subscriptions?.then((opened) => opened?.checkNow());
    },
    close(): void {
      isClosed = true;
      void subscriptions?.then((opened) => opened?.close());
    },
  };
}

/** A notification's times are monotonic. Adding `epochOffsetMs` converts them to epoch ms. */
function pushToEvent({ event, at, lateSince }: PushNotification, epochOffsetMs: number): EventInput | null {
  if (event === null) return null;
  const late = lateSince === undefined ? {} : { lateSince: lateSince + epochOffsetMs };
  return { ...event, at: event.at ?? at + epochOffsetMs, seenAt: at + epochOffsetMs, ...late };
}
