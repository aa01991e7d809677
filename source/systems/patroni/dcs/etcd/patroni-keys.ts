import type { PushNotification } from '../../../../base/events.ts';
import {
  arrayOrEmpty,
  isUnknownRecord,
  numberOrZero,
  recordOrEmpty,
  stringOrEmpty,
  timeOrNull,
  type UnknownRecord,
} from '../../../../base/fields.ts';
import { findMemberByAddress } from '../../../../base/members.ts';
import { compareByName, type Member } from '../../../../base/topology.ts';
import { fromBase64 } from '../../../clients/etcd-api/gateway.ts';
import { maintenanceModeEvent } from '../../changes.ts';

/**
 * `from` is the etcd member that reported a change, and `at` is when (monotonic ms). If the report came late,
 * `lateSince` is the earliest time at which the change may have happened.
 */
export type KeyChangeOrigin = { readonly at: number; readonly from: string; readonly lateSince?: number };

type Event = NonNullable<PushNotification['event']>;

/**
 * Translates changes of Patroni's keys into events (patroni/dcs/__init__.py). Each change must be passed once, in
 * order. `members` is called each time, because the membership can change.
 */
export class KeyChangeTranslator {
  readonly #prefix: string;
  readonly #toMemberName: (name: string) => string;
  readonly #emit: (push: PushNotification) => void;
  // These fields hold what was last seen of each key, to compare the next change with. `#holder` is null while the
  // leader key is free, whereas `#lastLeader` keeps the previous holder. `#sync` has the sync standbys' names, with commas.
  #holder: string | null;
  #lastLeader: string | null;
  #sync: string | null = null;
  #config: unknown = null;
  #lastEndedTimeline: number | null = null;

  constructor(
    { prefix, leader }: { readonly prefix: string; readonly leader: string | null },
    members: () => readonly Member[],
    emit: (push: PushNotification) => void,
  ) {
    this.#prefix = prefix;
    this.#toMemberName = (name) => findMemberByAddress(members(), name)?.name ?? name;
    this.#emit = emit;
    this.#holder = leader;
    this.#lastLeader = leader;
  }

  /** Records the initial values without emitting events. */
  seed(kvs: readonly UnknownRecord[]): void {
    for (const kv of kvs) {
      const key = fromBase64(kv.key).slice(this.#prefix.length);
      const value = fromBase64(kv.value);
      if (key === 'sync') this.#sync = parseSyncStandby(value);
      if (key === 'history') this.#lastEndedTimeline = parseLastEndedTimeline(value);
      if (key === 'config') this.#config = parseEtcdJsonValue(value);
    }
  }

  /** Takes one event of an etcd watch, and emits what it means. */
  read(event: UnknownRecord, origin: KeyChangeOrigin): void {
    const kv = recordOrEmpty(event.kv);
    const key = fromBase64(kv.key).slice(this.#prefix.length);
    if (event.type === 'DELETE') {
      if (key === 'leader') this.#onLeaderKey(null, origin);
      return;
    }

    if (key === 'leader') this.#onLeaderKey(fromBase64(kv.value), origin);
    if (key === 'sync') this.#onSyncKey(fromBase64(kv.value), origin);
    if (key === 'failover') this.#onFailoverKey(fromBase64(kv.value), origin);
    if (key === 'history') this.#onHistoryKey(fromBase64(kv.value), origin);
    if (key === 'config') this.#onConfigKey(fromBase64(kv.value), origin);
  }

  /**
   * Emits a notification, which drills use to time a failover. The notification also carries an event for the event
   * list, to which `event` adds fields: `mark` is the phase of the failover, and `fact` and `implies` state what has
   * changed, so that polling does not report the same change again.
   */
  #emitChange(code: `patroni.${string}`, text: string, origin: KeyChangeOrigin, event: Partial<Event>): void {
    const { at, from, lateSince } = origin;
    const kind = event.mark === 'detected' || event.mark === 'elected' ? event.mark : 'note';
    this.#emit({
      kind,
      system: 'patroni',
      at,
      source: 'etcd',
      text,
      event: { source: 'patroni', by: from, subject: null, level: 'info', code, text, ...event },
      ...(kind === 'elected' && event.subject != null ? { leader: event.subject } : {}),
      ...(lateSince === undefined ? {} : { lateSince }),
    });
  }

  #onLeaderKey(value: string | null, origin: KeyChangeOrigin): void {
    if (value === this.#holder) return;
    if (value === null) {
      const formerLeader = this.#toMemberName(this.#holder ?? '');
      this.#holder = null;
      this.#emitChange('patroni.leader-lost', `${formerLeader} lost the leader key`, origin, {
        subject: formerLeader,
        level: 'bad',
        mark: 'detected',
        implies: [{ topic: 'patroni.leader', value: null }],
      });
      return;
    }

    const name = this.#toMemberName(value);
    const text = `${name} holds the leader key${value === this.#lastLeader ? ' again' : ''}`;
    this.#holder = value;
    this.#lastLeader = value;
    const fact = { topic: 'patroni.leader', value: name };
    this.#emitChange('patroni.leader-changed', text, origin, { subject: name, mark: 'elected', fact });
  }

  #onSyncKey(value: string, origin: KeyChangeOrigin): void {
    const standby = parseSyncStandby(value);
    if (standby === this.#sync) return;

    const before = parseMemberNames(this.#sync ?? '', this.#toMemberName).join(', ');
    this.#sync = standby;
    const names = parseMemberNames(standby, this.#toMemberName);
    const fact = { topic: 'patroni.sync', value: names.join(', ') || null };
    if (fact.value === null) {
      this.#emitChange('patroni.sync-standby-lost', 'no sync standby', origin, { level: 'warning', fact });
      return;
    }

    const change = names.length === 1 ? 'is now the sync standby' : 'are now sync standbys';
    const summary = `${names.join(' and ')} ${change}`;
    const text = before === '' ? `sync standby ${fact.value}` : `sync standby ${before} → ${fact.value}`;
    this.#emitChange('patroni.sync-standby-changed', summary, origin, { text, fact });
  }

  #onFailoverKey(value: string, origin: KeyChangeOrigin): void {
    const request = recordOrEmpty(parseEtcdJsonValue(value));
    const from = stringOrEmpty(request.leader);
    const to = stringOrEmpty(request.member);
    if (from === '' && to === '') return; // the request was withdrawn

    const newLeader = to === '' ? 'any member' : this.#toMemberName(to);
    const fromClause = from === '' ? '' : ` from ${this.#toMemberName(from)}`;
    const text = `leader change requested${fromClause} to ${newLeader}`;
    // The key does not record who requested the failover.
    this.#emitChange('patroni.switchover-requested', text, origin, { by: null, mark: 'cause' });
  }

  #onHistoryKey(value: string, origin: KeyChangeOrigin): void {
    const entries = arrayOrEmpty(parseEtcdJsonValue(value)).map(arrayOrEmpty);
    // Compare timelines, because `max_timelines_history` drops old entries as new ones are added. If the earlier
    // history is unknown, only the last entry counts as new.
    const previous = this.#lastEndedTimeline;
    const newEntries =
      previous === null ? entries.slice(-1) : entries.filter(([timeline]) => Number(timeline) > previous);
    this.#lastEndedTimeline = parseLastEndedTimeline(value);

    for (const [timeline, _lsn, _reason, time, newLeader] of newEntries) {
      if (typeof timeline !== 'number') continue;
      const at = timeOrNull(time);
      this.#emitChange('patroni.timeline-changed', `timeline ${timeline} → ${timeline + 1}`, origin, {
        subject: stringOrEmpty(newLeader) === '' ? null : this.#toMemberName(stringOrEmpty(newLeader)),
        fact: { topic: 'patroni.timeline', value: `${timeline + 1}` },
        ...(at === null ? {} : { at }),
      });
    }
  }

  #onConfigKey(value: string, origin: KeyChangeOrigin): void {
    const config = parseEtcdJsonValue(value);
    // An invalid value says nothing about the settings, so the next one is compared with the last valid one.
    if (!isUnknownRecord(config)) return;
    const before = this.#config;
    this.#config = config;

    const wasPaused = recordOrEmpty(before).pause === true;
    const isPaused = config.pause === true;
    if (wasPaused !== isPaused) {
      const { code, text, ...event } = maintenanceModeEvent(isPaused);
      this.#emitChange(code, text, origin, event);
    }

    const changed = changedPaths(before, config).filter((name) => name !== 'pause');
    // Report only the names, because values may contain secrets.
    if (before !== null && changed.length > 0)
      this.#emitChange('patroni.config-changed', `configuration changed: ${changed.join(', ')}`, origin, { by: null });
  }
}

/** Returns the timeline of the last history entry, or 0 if the history is empty. */
function parseLastEndedTimeline(value: string): number {
  const entries = arrayOrEmpty(parseEtcdJsonValue(value));
  const [timeline] = arrayOrEmpty(entries.at(-1));
  return numberOrZero(timeline);
}

function parseSyncStandby(value: string): string {
  const sync = recordOrEmpty(parseEtcdJsonValue(value));
  return stringOrEmpty(sync.sync_standby);
}

function parseMemberNames(names: string, toMemberName: (name: string) => string): readonly string[] {
  const members = names === '' ? [] : names.split(',').map((name) => ({ name: toMemberName(name) }));
  return members.toSorted(compareByName).map(({ name }) => name);
}

/** Returns the dotted paths of the leaf values that differ. */
function changedPaths(a: unknown, b: unknown, path = ''): readonly string[] {
  if (!isUnknownRecord(a) || !isUnknownRecord(b)) {
    const isUnchanged = JSON.stringify(a) === JSON.stringify(b);
    const isRoot = path === ''; // the root has no name to report
    return isUnchanged || isRoot ? [] : [path];
  }

  const names = [...new Set([...Object.keys(a), ...Object.keys(b)])];
  return names.flatMap((name) => changedPaths(a[name], b[name], path === '' ? name : `${path}.${name}`));
}

/** Parses the JSON value of an etcd key. Returns null if the key is missing or was not written by Patroni. */
export function parseEtcdJsonValue(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
