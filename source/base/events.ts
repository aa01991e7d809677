/** The events of the timeline, and the notifications that systems push. */
import type { Level } from './levels.ts';
import type { SystemName } from './topology.ts';

/** A timeline event, either derived from the difference between two snapshots or pushed by a system. */
export type StackEvent = {
  /** Unique and increasing within a process. It is negative for events from before monitoring began. */
  readonly id: number;
  /** When the event happened according to its source, epoch ms; the time of receipt if the source has no timestamp. */
  readonly at: number;
  /** When paws-top received the event, epoch ms. */
  readonly seenAt: number;
  readonly source: SystemName | 'docker' | 'k8s' | 'paws-top';
  /** The drill or action that caused the event, or the member that reported it; null if unknown. */
  readonly by: string | null;
  /** The affected member or container, or null. */
  readonly subject: string | null;
  readonly level: 'good' | 'info' | 'warning' | 'bad';
  /** A stable identifier such as `patroni.leader-changed`. Each is listed in manual/codes.md. */
  readonly code: EventCode;
  readonly text: string;
  /** The fact that the event states, used to merge duplicates from several sources; null if only one source reports it. */
  readonly fact: Fact | null;
  /** The affected component, such as the system of a container's member. Defaults to `source` if that is a system. */
  readonly system?: StackComponent | null;
  /** The event's role in an incident, if `fact` does not imply it: cause, failure detection or leader election. */
  readonly mark?: 'cause' | 'detected' | 'elected';
  /** The new verdict of the whole stack, if this event changed it. */
  readonly whole?: Level;
  /** On the event that ends an action: the text of the event that announced the action. */
  readonly ends?: string;
  /** The verdict left ok only because something is starting or stopping, so the event opens no incident. */
  readonly isExpected?: true;
  /** The container has exited with an error's code only because it was told to stop. */
  readonly isRequested?: true;
  /** On the event of a stopped project: when its first container was asked to stop, epoch ms. */
  readonly stoppingSince?: number;
  /** For a failure that was already over when reported: its end in epoch ms, and whether writes failed until then. */
  readonly recovery?: Readonly<{ at: number; wasOutage: boolean }>;
  /** Set when writes resume: the time span, in ms, of the acknowledged writes that were lost; 0 if none were lost. */
  readonly lostMs?: number;
};

export type EventCode = `${string}.${string}`;

/** A component with its own health status. */
export type StackComponent = SystemName | 'containers' | 'engine';

/**
 * A topic and its value, such as `patroni.leader` = `patroni2`; a null value means none. Facts deduplicate events: a
 * report that does not change a topic's value creates no event, whichever source sends it.
 */
export type Fact = { readonly topic: string; readonly value: string | null };

/** An event as emitted by its source. `seenAt` is filled in if omitted; `by` and `fact` default to null. */
export type EventInput = Omit<StackEvent, 'id' | 'seenAt' | 'by' | 'fact'> & {
  readonly seenAt?: number;
  readonly by?: string | null;
  readonly fact?: Fact | null;
  /** Further facts that follow from this event, so that they are not reported as separate events. */
  readonly implies?: readonly Fact[];
  /** The event can recur with the same fact value. It counts as a duplicate only if it was reported just before. */
  readonly isRepeatable?: true;
  /** Set if the event was received late: it happened after this time (epoch ms) and may already have been reported. */
  readonly lateSince?: number;
};

/** If an event seems to arrive later than this, the clock is assumed to have changed and the event is not reordered. */
const maxDelayMs = 30_000;
const sortedCache = new WeakMap<readonly StackEvent[], readonly StackEvent[]>();

/** Sorts events from arrival order into the order in which they happened. The result is cached per array. */
export function sortEventsByTime(events: readonly StackEvent[]): readonly StackEvent[] {
  const cached = sortedCache.get(events);
  if (cached !== undefined) return cached;

  const ordered: StackEvent[] = [];
  for (const event of events) {
    const after = ordered.findLastIndex(({ at }) => at <= event.at || at - event.at > maxDelayMs);
    ordered.splice(after + 1, 0, event);
  }

  sortedCache.set(events, ordered);
  return ordered;
}

/** `by` is `drill NAME`, `action TITLE`, or the name of the member that has reported the event, which has no space. */
export const initiatorOf = (by: string | null | undefined): 'drill' | 'action' | undefined =>
  (['drill', 'action'] as const).find((initiator) => by?.startsWith(`${initiator} `));

/** Returns an unsanitised suffix: ` · drill NAME` (initiator), ` · via etcd2` (reporter), or '' if it adds nothing. */
export function eventAttributionSuffix({ by, text, subject }: Pick<StackEvent, 'by' | 'text' | 'subject'>): string {
  if (by === null || by === subject || text.includes(by)) return '';
  // An initiator has several words, such as `drill NAME`, whereas a member's name has one.
  const isInitiator = by.includes(' ');
  return isInitiator ? ` · ${by}` : ` · via ${by}`;
}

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
  /** The timeline event; null if the notification is used only for timing. `at` is the source's time in epoch ms. */
  readonly event: (Omit<EventInput, 'at' | 'seenAt'> & { readonly at?: number }) | null;
};

/** An event that has no ID or time yet. */
export type ChangeEvent = Omit<EventInput, 'at'>;
