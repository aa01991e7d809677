import type { PushNotification } from '../../../base/events.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import type { Member } from '../../../base/topology.ts';
import { createChangeEvent } from '../../contract/changes.ts';
import {
  describeSentinelDisagreement,
  masterAgreementEvent,
  masterChangedEvent,
  masterDownFlagEvent,
  type SentinelDownFlag,
  sentinelTiltEvent,
} from './event-builders.ts';
import { masterEventFormatters, splitSentinelMessage } from './messages.ts';
import type { SentinelMaster } from './types.ts';

export type SentinelEvent = NonNullable<PushNotification['event']>;

/** The Sentinels' combined view of one monitored master. */
type MasterGroup = {
  /** The master that each Sentinel has reported since the last master change. */
  readonly views: Map<string, string>;
  /** The config epoch that each Sentinel last reported. Every failover raises it. */
  readonly epochs: Map<string, number>;
  /** The master named in the last emitted event. */
  agreed: string | null;
  /** The text of the last reported disagreement; null while the Sentinels agree. */
  disagreement: string | null;
};

const topicOf = (flag: SentinelDownFlag, master: string): string => `sentinel.${flag}.${master}`;

const eventFrom = (by: string, ...args: Parameters<typeof createChangeEvent>): SentinelEvent => ({
  ...createChangeEvent(...args),
  by,
});

/**
 * Turns the messages of several Sentinels into events, merging duplicates and reporting disagreements. `redis` is a
 * function because members come and go. Formats: redis docs/management/sentinel.md, "Pub/sub messages".
 */
export function createSentinelEventReader(redis: () => readonly Member[]): SentinelEventReader {
  return new SentinelEventReader(redis);
}

/** In every method, `by` is the name of the Sentinel that the information comes from. */
class SentinelEventReader {
  readonly #redis: () => readonly Member[];
  /** Keyed by the master's name in Sentinel. */
  readonly #groups = new Map<string, MasterGroup>();
  /** For each flag and master, the Sentinels that have set it. `sdown` is one's own opinion, `odown` a quorum's. */
  readonly #flagged = { sdown: new Map<string, Set<string>>(), odown: new Map<string, Set<string>>() };
  /** Topics of the s_down and o_down flags that were last reported as set. */
  readonly #reportedFlags = new Set<string>();

  constructor(redis: () => readonly Member[]) {
    this.#redis = redis;
  }

  read(by: string, channel: string, message: string): readonly SentinelEvent[] {
    const { tokens, address, from } = splitSentinelMessage({ channel, message });
    // The first token is the master's name for +switch-master, and otherwise the kind of node.
    const [first = ''] = tokens;
    const subject = this.#memberNameAt(address);

    if (channel === '+switch-master') {
      if (subject === null) return [];
      const previousMaster = this.#memberNameAt(from) ?? from;
      return this.#recordSwitch(this.#groupOf(first), by, previousMaster, subject);
    }
    if (channel === '+tilt' || channel === '-tilt') return [{ ...sentinelTiltEvent(by, channel === '+tilt'), by }];
    if (subject === null) return [];
    if (first === 'slave' && channel === '+promoted-slave') {
      const text = `${subject} promoted to master`;
      return [{ ...eventFrom(by, 'sentinel.replica-promoted', 'info', text, subject), mark: 'elected' }];
    }
    return first === 'master' ? this.#readMasterMessage(by, channel, subject) : [];
  }

  /** Records a Sentinel's state on the first subscription, without emitting events. */
  seed(by: string, masters: readonly SentinelMaster[]): void {
    for (const master of masters) {
      const view = this.#recordView(by, master);
      this.#groupOf(master.name).agreed ??= view;
      if (view === null) continue;

      // This marks the flags that are already set as reported. Their events are discarded.
      for (const flag of ['sdown', 'odown'] as const) this.#flagEvents(by, flag, view);
    }
  }

  /** Clears a Sentinel's flags when its subscription is lost, because its state is then unknown. */
  lost(by: string): void {
    for (const flag of ['sdown', 'odown'] as const)
      for (const reporters of this.#flagged[flag].values()) reporters.delete(by);
  }

  /** Forgets a Sentinel that is no longer a member. */
  gone(by: string): void {
    this.lost(by);
    for (const { views, epochs } of this.#groups.values()) {
      views.delete(by);
      epochs.delete(by);
    }
  }

  /**
   * Compares a Sentinel's state after resubscribing with the last known state, and returns the missed events and a
   * note on the reconnection. `isGapCovered`: another Sentinel stayed subscribed throughout, so nothing was missed.
   */
  compare(by: string, masters: readonly SentinelMaster[], isGapCovered: boolean): readonly SentinelEvent[] {
    const missed: string[] = [];
    let monitorsStack = false;
    const events: SentinelEvent[] = [];
    for (const reported of masters) {
      const group = this.#groupOf(reported.name);
      const previousMaster = group.agreed;
      const previousEpoch = group.epochs.get(by);
      const master = this.#recordView(by, reported);
      if (master === null) continue;
      monitorsStack = true;

      if (!isGapCovered && master !== previousMaster) {
        missed.push(`${master} became master in the meantime`);
        events.push(this.#recordNewMaster(group, by, previousMaster, master), ...this.#agreementEvents(group, by));
        continue;
      }

      // With the same master, a higher epoch suggests that the role moved away and back during the gap.
      const hasHigherEpoch = previousEpoch !== undefined && reported.configEpoch > previousEpoch;
      if (!isGapCovered && hasHigherEpoch)
        missed.push(`failovers may have been missed: epoch ${previousEpoch} → ${reported.configEpoch}`);
      events.push(...this.#flagEvents(by, 'sdown', master), ...this.#flagEvents(by, 'odown', master));
      events.push(...this.#agreementEvents(group, by));
    }

    if (!monitorsStack) missed.push('it monitors no master in this stack');
    const text = `reconnected to ${by}; ${missed.join(', ') || 'no events were missed'}`;
    const level = missed.length === 0 ? 'info' : 'warning';
    return [...events, { ...createChangeEvent('sentinel.reconnected', level, text, by), by: null }];
  }

  #readMasterMessage(by: string, channel: string, subject: string): readonly SentinelEvent[] {
    const flag = /^[+-](sdown|odown)$/.exec(channel)?.[1] as SentinelDownFlag | undefined;
    if (flag !== undefined) {
      this.#setFlag(by, flag, channel.startsWith('+'), subject);
      return this.#flagEvents(by, flag, subject);
    }
    if (channel === '+elected-leader')
      return [eventFrom(by, 'sentinel.failover-started', 'info', `${by} is failing over ${subject}`, subject)];

    const abortText = channel.startsWith('-failover-abort') ? masterEventFormatters[channel]?.(subject) : undefined;
    return abortText === undefined ? [] : [eventFrom(by, 'sentinel.failover-aborted', 'warning', abortText, subject)];
  }

  #groupOf(name: string): MasterGroup {
    const group = this.#groups.get(name) ?? { views: new Map(), epochs: new Map(), agreed: null, disagreement: null };
    this.#groups.set(name, group);
    return group;
  }

  #memberNameAt(address: string): string | null {
    return findMemberByAddress(this.#redis(), address)?.name ?? null;
  }

  /** Returns an event if the Sentinels started or stopped disagreeing, or now disagree differently. */
  #agreementEvents(group: MasterGroup, by: string): readonly SentinelEvent[] {
    const disagreement = describeSentinelDisagreement([...group.views]);
    if (disagreement === group.disagreement) return [];
    group.disagreement = disagreement;
    return [{ ...masterAgreementEvent(disagreement, group.agreed), by }];
  }

  #recordNewMaster(group: MasterGroup, by: string, from: string | null, to: string): SentinelEvent {
    group.agreed = to;
    // Drop the outdated views: the other Sentinels need a moment to catch up, which is not a disagreement.
    for (const [name, master] of [...group.views]) if (master !== to) group.views.delete(name);
    for (const flag of ['sdown', 'odown'] as const) {
      this.#flagged[flag].delete(to);
      this.#reportedFlags.delete(topicOf(flag, to));
    }
    return { ...masterChangedEvent(to, from), by, mark: 'elected' };
  }

  /** Handles one Sentinel's `+switch-master`. Every Sentinel sends it, but only the first reports a new master. */
  #recordSwitch(group: MasterGroup, by: string, from: string, to: string): readonly SentinelEvent[] {
    const { agreed } = group;
    group.views.set(by, to);
    if (to === agreed) return group.disagreement === null ? [] : this.#agreementEvents(group, by);
    // If this Sentinel's previous master was not the agreed one, report a disagreement rather than a new failover.
    if (agreed !== null && from !== agreed) return this.#agreementEvents(group, by);
    return [this.#recordNewMaster(group, by, from, to)];
  }

  /**
   * Returns an event when the first Sentinel flags a master as down and when the last one clears the flag. Also records
   * that the change has been reported.
   */
  #flagEvents(by: string, flag: SentinelDownFlag, master: string): readonly SentinelEvent[] {
    const topic = topicOf(flag, master);
    const isSet = (this.#flagged[flag].get(master)?.size ?? 0) > 0;
    if (isSet === this.#reportedFlags.has(topic)) return [];
    if (isSet) this.#reportedFlags.add(topic);
    else this.#reportedFlags.delete(topic);
    const event = masterDownFlagEvent(flag, isSet, master, [by]);
    return [isSet ? { ...event, mark: 'detected' } : event];
  }

  #setFlag(by: string, flag: SentinelDownFlag, isSet: boolean, master: string): void {
    const reporters = this.#flagged[flag].get(master) ?? new Set<string>();
    if (isSet) reporters.add(by);
    else reporters.delete(by);
    this.#flagged[flag].set(master, reporters);
  }

  /** Stores what a Sentinel says about a master. Returns the master's member name, or null if it is not a member. */
  #recordView(by: string, { name, address, configEpoch, sdown, odown }: SentinelMaster): string | null {
    const master = this.#memberNameAt(address);
    if (master === null) return null;

    this.#groupOf(name).views.set(by, master);
    this.#groupOf(name).epochs.set(by, configEpoch);
    this.#setFlag(by, 'sdown', sdown, master);
    this.#setFlag(by, 'odown', odown, master);
    return master;
  }
}
