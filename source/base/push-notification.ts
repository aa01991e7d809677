import type { EventInput } from './events.ts';

/**
 * A notification that a system pushes through an etcd watch or a Sentinel channel, used for the timeline and for drill
 * timing. `detected`: the loss of the leader was noticed. `elected`: a new leader was chosen.
 */
export type PushNotification = {
  readonly kind: 'detected' | 'elected' | 'note';
  /** The system whose leader the notification is about. */
  readonly system: string;
  /** Time of receipt, monotonic ms. */
  readonly at: number;
  /** The member or system that sent the notification. */
  readonly source: string;
  /** For `elected`: the new leader. */
  readonly leader?: string;
  readonly text: string;
  /** Set if the notification was received late: the change happened after this time, monotonic ms. */
  readonly lateSince?: number;
  /** The timeline event; null if it is only used for timing. `at` is the source's timestamp, if any, in epoch ms. */
  readonly event: (Omit<EventInput, 'at' | 'seenAt'> & { readonly at?: number }) | null;
};
