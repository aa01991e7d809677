import type { PushNotification } from '../base/push.ts';
import type { Access } from '../engine/types.ts';
import type { EventSubscription, System } from '../systems/system.ts';
import { systems } from '../systems/systems.ts';

/** Keeps each system's event subscriptions open on the current members. No events are emitted after `close`. */
export type SystemSubscriptions = {
  follow(access: readonly Access[]): void;
  /** Prompts the systems that do not push their own changes to check for any now. */
  attend(): void;
  close(): void;
};

/** Opens each system's subscriptions when its first member is discovered. */
export function openPushes(onPush: (push: PushNotification) => void): SystemSubscriptions {
  let closed = false;
  let access: readonly Access[] = [];
  const subscriptions = new Map<string, Promise<EventSubscription>>();
  const opened = new Set<EventSubscription>();
  const attend = (): void => {
    for (const subscription of opened) subscription.attend?.();
  };
  const emit = (push: PushNotification): void => {
    if (!closed) onPush(push);
  };

  async function load(keep: NonNullable<System['keep']>): Promise<EventSubscription> {
    const subscription = await keep(emit, attend);
    opened.add(subscription);
    if (closed) subscription.close();
    else subscription.follow(access);
    return subscription;
  }

  return {
    follow(found) {
      access = found;
      for (const [name, { keep }] of Object.entries<System>(systems)) {
        const known = subscriptions.get(name);
        if (known !== undefined) void known.then((subscription) => subscription.follow(access));
        else if (keep !== undefined && found.some(({ member }) => member.system === name))
          subscriptions.set(name, load(keep));
      }
    },
    attend,
    close() {
      closed = true;
      for (const subscription of subscriptions.values()) void subscription.then(({ close }) => close());
    },
  };
}
