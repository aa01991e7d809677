import type { EventCode, StackComponent } from '../base/events.ts';

/** A period in which a system was unhealthy, from the first symptom until it is ok again. Times are epoch ms. */
export type Incident = {
  /** The id of the incident's first event. */
  readonly id: number;
  readonly system: StackComponent;
  readonly from: number;
  /** End time; null while the incident is ongoing. */
  readonly to: number | null;
  /** It ended because the project was stopped, and not with a recovery. */
  readonly hasEndedWithProject?: true;
  /** paws-top was suspended during a part of it, so its durations were not measured. */
  readonly hasGap?: true;
  /** A short description of the first symptom. It is shown in place of the cause when no cause is known. */
  readonly symptom?: string;
  /**
   * The cause, or null if unknown. It has either the `code` of the causing event or the `system` of a failed
   * dependency. `by` is the drill or action that caused the event, or the member that reported it.
   */
  readonly cause: Readonly<{ code?: EventCode; text: string; by: string | null; system?: StackComponent }> | null;
  /** Members that went down, stopped responding or changed their role. */
  readonly affected: readonly string[];
  /**
   * The times in ms from `from` until the loss of the leader is noticed, a new one leads, writes succeed, and the
   * incident is over. A phase that was not observed is null.
   */
  readonly phases: {
    readonly detectedMs: number | null;
    readonly electedMs: number | null;
    /** The end of the longest outage; 0 if the system was writable throughout. */
    readonly writableMs: number | null;
    readonly redundantMs: number | null;
  };
  /** The duration of the longest write outage that has ended, in ms; 0 if none; null if the system never accepts writes. */
  readonly outageMs: number | null;
  /** The time span of the acknowledged writes that were lost, in ms; 0 if none were lost; absent if not checked. */
  readonly lostMs?: number;
  /** The outage was detected by a failed write, so only a successful write ends it. */
  readonly hasFailedWrite?: true;
  /** Start of the current write outage, in epoch ms; null if writes are accepted or their status is unknown. */
  readonly outageSince: number | null;
  /** The components that are still not ok: the system and, for Redis, the Sentinels. Empty once the incident is over. */
  readonly open: readonly StackComponent[];
  /** Ids of the incident's first 500 events. */
  readonly events: readonly number[];
};
