import type { PushNotification } from '../../../base/events.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import type { Member } from '../../../base/topology.ts';
import { createChangeEvent } from '../../kit/changes.ts';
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
  readonly epochs: Map<string, number>;
  /** The master named in the last emitted event. */
  agreed: string | null;
  disagreement: string | null;
};

/**
 * Turns the messages of several Sentinels into events, merging duplicates and reporting disagreements. `redis` is a
 * function because members come and go. Formats: redis docs/management/sentinel.md, "Pub/sub messages".
 */
export function createSentinelEventReader(redis: () => readonly Member[]) {
  /** Keyed by the master's name in Sentinel. */
  const groups = new Map<string, MasterGroup>();
  const flagged = { sdown: new Map<string, Set<string>>(), odown: new Map<string, Set<string>>() };
  /** Topics of the s_down and o_down flags that were last reported as set. */
  const reportedFlags = new Set<string>();
  const topicOf = (flag: SentinelDownFlag, master: string) => `sentinel.${flag}.${master}`;

  function groupOf(name: string): MasterGroup {
    const group = groups.get(name) ?? { views: new Map(), epochs: new Map(), agreed: null, disagreement: null };
    groups.set(name, group);
    return group;
  }

  const memberNameAt = (address: string): string | null => findMemberByAddress(redis(), address)?.name ?? null;
  const eventFrom = (by: string, ...args: Parameters<typeof createChangeEvent>) => ({
    ...createChangeEvent(...args),
    by,
  });

  /** Returns an event if the Sentinels started or stopped disagreeing, or now disagree differently. */
  function agreementEvents(group: MasterGroup, by: string): readonly SentinelEvent[] {
    const now = describeSentinelDisagreement([...group.views]);
    if (now === group.disagreement) return [];
    group.disagreement = now;
    return [{ ...masterAgreementEvent(now, group.agreed), by }];
  }

  function becomesMaster(group: MasterGroup, by: string, from: string | null, to: string): SentinelEvent {
    group.agreed = to;
    // Drop the outdated views: the other Sentinels need a moment to catch up, which is not a disagreement.
    for (const [name, master] of [...group.views]) if (master !== to) group.views.delete(name);
    for (const flag of ['sdown', 'odown'] as const) {
      flagged[flag].delete(to);
      reportedFlags.delete(topicOf(flag, to));
    }
    return { ...masterChangedEvent(to, from), by, mark: 'elected' };
  }

  function switched(group: MasterGroup, by: string, from: string, to: string): readonly SentinelEvent[] {
    const { agreed } = group;
    group.views.set(by, to);
    if (to === agreed) return group.disagreement === null ? [] : agreementEvents(group, by);
    // If this Sentinel's previous master was not the agreed one, report a disagreement rather than a new failover.
    if (agreed !== null && from !== agreed) return agreementEvents(group, by);
    return [becomesMaster(group, by, from, to)];
  }

  /** Returns an event when the first Sentinel flags a master as down and when the last one clears the flag. */
  function flagEvents(by: string, flag: SentinelDownFlag, master: string): readonly SentinelEvent[] {
    const topic = topicOf(flag, master);
    const set = (flagged[flag].get(master)?.size ?? 0) > 0;
    if (set === reportedFlags.has(topic)) return [];
    if (set) reportedFlags.add(topic);
    else reportedFlags.delete(topic);
    return [{ ...masterDownFlagEvent(flag, set, master, [by]), ...(set ? { mark: 'detected' as const } : {}) }];
  }

  function setFlag(by: string, flag: SentinelDownFlag, set: boolean, master: string): void {
    const reporters = flagged[flag].get(master) ?? new Set<string>();
    if (set) reporters.add(by);
    else reporters.delete(by);
    flagged[flag].set(master, reporters);
  }

  function recordView(by: string, { name, address, configEpoch, sdown, odown }: SentinelMaster): string | null {
    const master = memberNameAt(address);
    if (master === null) return null;
    groupOf(name).views.set(by, master);
    groupOf(name).epochs.set(by, configEpoch);
    setFlag(by, 'sdown', sdown, master);
    setFlag(by, 'odown', odown, master);
    return master;
  }

  return {
    read(by: string, channel: string, message: string): readonly SentinelEvent[] {
      const { tokens, address, from } = splitSentinelMessage({ channel, message });
      const [first = ''] = tokens;
      const subject = memberNameAt(address);
      if (channel === '+switch-master') {
        return subject === null ? [] : switched(groupOf(first), by, memberNameAt(from) ?? from, subject);
      }
      if (channel === '+tilt' || channel === '-tilt') return [{ ...sentinelTiltEvent(by, channel === '+tilt'), by }];
      if (subject === null) return [];
      if (first === 'slave' && channel === '+promoted-slave') {
        const text = `${subject} promoted to master`;
        return [{ ...eventFrom(by, 'sentinel.replica-promoted', 'info', text, subject), mark: 'elected' }];
      }
      if (first !== 'master') return [];
      const flag = /^[+-](sdown|odown)$/.exec(channel)?.[1] as SentinelDownFlag | undefined;
      if (flag !== undefined) {
        setFlag(by, flag, channel.startsWith('+'), subject);
        return flagEvents(by, flag, subject);
      }
      if (channel === '+elected-leader')
        return [eventFrom(by, 'sentinel.failover-started', 'info', `${by} is failing over ${subject}`, subject)];
      const abortText = channel.startsWith('-failover-abort') ? masterEventFormatters[channel]?.(subject) : undefined;
      return abortText === undefined ? [] : [eventFrom(by, 'sentinel.failover-aborted', 'warning', abortText, subject)];
    },
    /** Records a Sentinel's state on the first subscription, without emitting events. */
    seed(by: string, masters: readonly SentinelMaster[]): void {
      for (const master of masters) {
        const view = recordView(by, master);
        groupOf(master.name).agreed ??= view;
        if (view !== null) for (const flag of ['sdown', 'odown'] as const) flagEvents(by, flag, view); // records the flags only
      }
    },
    /** Clears a Sentinel's flags when its subscription is lost, because its state is then unknown. */
    lost(by: string): void {
      for (const flag of ['sdown', 'odown'] as const)
        for (const reporters of flagged[flag].values()) reporters.delete(by);
    },
    gone(by: string): void {
      this.lost(by);
      for (const { views, epochs } of groups.values()) {
        views.delete(by);
        epochs.delete(by);
      }
    },
    /**
     * Compares a Sentinel's state after resubscribing with the last known state. `covered` means that another Sentinel
     * stayed subscribed throughout, so no event can have been missed.
     */
    compare(by: string, masters: readonly SentinelMaster[], covered: boolean): readonly SentinelEvent[] {
      const missed: string[] = [];
      let monitorsStack = false;
      const events = masters.flatMap((found) => {
        const group = groupOf(found.name);
        const [known, before] = [group.agreed, group.epochs.get(by)];
        const master = recordView(by, found);
        if (master === null) return [];
        monitorsStack = true;
        const currentEvents = () => [
          ...flagEvents(by, 'sdown', master),
          ...flagEvents(by, 'odown', master),
          ...agreementEvents(group, by),
        ];
        if (covered) return currentEvents();
        if (master !== known) {
          missed.push(`${master} became master in the meantime`);
          return [becomesMaster(group, by, known, master), ...agreementEvents(group, by)];
        }
        if (before !== undefined && found.configEpoch > before) {
          missed.push(`failovers may have been missed: epoch ${before} → ${found.configEpoch}`);
        }
        return currentEvents();
      });
      if (!monitorsStack) missed.push('it monitors no master in this stack');
      const text = `reconnected to ${by}; ${missed.join(', ') || 'no events were missed'}`;
      const level = missed.length === 0 ? 'info' : 'warning';
      return [...events, { ...createChangeEvent('sentinel.reconnected', level, text, by), by: null }];
    },
  };
}
