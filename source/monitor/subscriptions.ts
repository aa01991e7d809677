import type { PushNotification } from '../base/events.ts';
import { containError, reportInternalError } from '../base/internal-errors.ts';
import type { MemberAccess } from '../model/access.ts';
import type { EventSubscription, System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

/** Keeps each system's event subscriptions open on the current members. No events are emitted after `close`. */
export type SystemSubscriptions = {
  follow(access: readonly MemberAccess[]): void;
  /** Prompts the systems that do not push their own changes to check for any now. */
  checkNow(): void;
  close(): void;
};

/** Opens each system's subscriptions when its first member is discovered. */
export function openSystemSubscriptions(onPush: (push: PushNotification) => void): SystemSubscriptions {
  let isClosed = false;
  let access: readonly MemberAccess[] = [];
  const subscriptions = new Map<string, Promise<EventSubscription | null>>();
  const opened = new Set<EventSubscription>();

  const checkNow = (): void => {
    for (const subscription of opened) subscription.pollFaster?.();
  };

  const emit = (push: PushNotification): void => {
    if (!isClosed) onPush(push);
  };

  async function load(subscribe: NonNullable<System['subscribe']>): Promise<EventSubscription> {
    const subscription = await subscribe(emit, checkNow);
    opened.add(subscription);
    if (isClosed) subscription.close();
    else containError("follow the members' events", () => subscription.follow(access));
    return subscription;
  }

  /** After an error, the next discovery tries again. */
  function open(name: string, subscribe: NonNullable<System['subscribe']>): void {
    const opening = load(subscribe).catch((error: unknown) => {
      reportInternalError("subscribe to the members' events", error);
      subscriptions.delete(name);
      return null;
    });
    subscriptions.set(name, opening);
  }

  return {
    follow(discovered) {
      access = discovered;
      for (const [name, { subscribe }] of Object.entries<System>(systems)) {
        const existing = subscriptions.get(name);
        if (existing !== undefined) void existing.then((subscription) => subscription?.follow(access));
        else if (subscribe !== undefined && discovered.some(({ member }) => member.system === name))
          open(name, subscribe);
      }
    },
    checkNow,
    close() {
      isClosed = true;
      for (const subscription of subscriptions.values()) void subscription.then((opened) => opened?.close());
    },
  };
}
