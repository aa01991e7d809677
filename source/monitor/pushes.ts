import type { Told } from '../base/events.ts';
import type { Push } from '../base/push.ts';
import type { Access } from '../engine/types.ts';
import type { openPushes } from './open-pushes.ts';

/** Loads the code that opens the systems' event subscriptions. Called once there is a member to watch. */
export type OpenPushes = () => Promise<typeof openPushes>;

/** Keeps the systems' event subscriptions open on the current members, and converts pushed messages to events. */
export function createPushes(
  open: OpenPushes | null,
  tell: (events: readonly Told[]) => void,
  now: () => number = Date.now,
) {
  let pushing: Promise<ReturnType<typeof openPushes>> | null = null;
  let access: readonly Access[] = [];
  let pending: Told[] = [];
  let closed = false;

  /** Batches messages that arrive together, e.g. after a reconnect, because their order reveals which are already logged. */
  function take(push: Push): void {
    const event = eventOf(push, now() - performance.now());
    if (event === null || closed) return;
    if (pending.push(event) > 1) return;
    queueMicrotask(() => {
      const events = pending;
      pending = [];
      if (!closed) tell(events);
    });
  }

  return {
    follow(found: readonly Access[]): void {
      access = found;
      if (open === null || closed || (pushing === null && found.length === 0)) return;
      pushing ??= open().then((openPushes) => openPushes(take));
      void pushing.then((opened) => !closed && opened.follow(access));
    },
    /** Prompts a check for changes in etcd, which does not push its own state. */
    attend(): void {
      void pushing?.then((opened) => opened.attend());
    },
    close(): void {
      closed = true;
      void pushing?.then((opened) => opened.close());
    },
  };
}

/** @param skew the offset to add to a monotonic time to get epoch ms */
function eventOf({ event, at, lateSince }: Push, skew: number): Told | null {
  if (event === null) return null;
  const late = lateSince === undefined ? {} : { lateSince: lateSince + skew };
  return { ...event, at: event.at ?? at + skew, seenAt: at + skew, ...late };
}
