import { memberAt } from '../../../base/members.ts';
import type { Push } from '../../../base/push.ts';
import { byName, type Member } from '../../../base/topology.ts';
import { fromBase64 } from '../../etcd/ask/gateway.ts';
import { type Fields, fieldsOf, isFields, listOf, textOf, timeOrNull } from '../../kit/fields.ts';

/** Which etcd member reported a change and when (monotonic ms). If delivered late, the change happened after `lateSince`. */
export type Heard = { readonly at: number; readonly from: string; readonly lateSince?: number };

type Event = NonNullable<Push['event']>;

/**
 * Translates changes of Patroni's keys into events (patroni/dcs/__init__.py). Each change must be passed once, in
 * order. `members` is called each time, because the membership can change.
 */
export function patroniReader(
  { prefix, leader }: { readonly prefix: string; readonly leader: string | null },
  members: () => readonly Member[],
  tell: (push: Push) => void,
) {
  const nameOf = (name: string) => memberAt(members(), name)?.name ?? name;
  let holder = leader;
  let last = leader;
  let sync: string | null = null;
  let config: unknown = null;
  let switches: number | null = null;

  function say(kind: Push['kind'], text: string, heard: Heard, event: Partial<Event> | null, whom?: string): void {
    const { at, from, lateSince } = heard;
    const base = { source: 'patroni', by: from, subject: null, level: 'info', text } as const;
    tell({
      kind,
      system: 'patroni',
      at,
      source: 'etcd',
      text,
      event: event === null ? null : { ...base, ...event },
      ...(whom === undefined ? {} : { leader: whom }),
      ...(lateSince === undefined ? {} : { lateSince }),
    });
  }

  function leaderIs(value: string | null, heard: Heard): void {
    if (value === holder) return;
    if (value === null) {
      const gone = nameOf(holder ?? '');
      holder = null;
      say('detected', `leader key gone: ${gone} no longer leads`, heard, {
        subject: gone,
        level: 'bad',
        mark: 'detected',
        implies: [{ topic: 'patroni.leader', value: null }],
      });
      return;
    }
    const name = nameOf(value);
    const text = `${name} holds the leader key${value === last ? ' again' : ''}`;
    holder = value;
    last = value;
    say(
      'elected',
      text,
      heard,
      { subject: name, mark: 'elected', fact: { topic: 'patroni.leader', value: name } },
      name,
    );
  }

  function syncIs(value: string, heard: Heard): void {
    const standby = textOf(fieldsOf(jsonOf(value)).sync_standby);
    if (standby === sync) return;
    const before = namesOf(sync ?? '', nameOf).join(', ');
    sync = standby;
    const names = namesOf(standby, nameOf);
    const told = names.join(', ');
    say('note', names.length === 0 ? 'no standby is synchronous now' : `${are(names)} now the sync standby`, heard, {
      level: told === '' ? 'warning' : 'info',
      text: told === '' ? 'no sync standby' : `sync standby ${before === '' ? '' : `${before} → `}${told}`,
      fact: { topic: 'patroni.sync', value: told === '' ? null : told },
    });
  }

  function asked(value: string, heard: Heard): void {
    const { leader: from, member: to } = fieldsOf(jsonOf(value));
    if (textOf(from) === '' && textOf(to) === '') return; // the request was withdrawn
    const whom = textOf(to) === '' ? 'any member' : nameOf(textOf(to));
    const text = `asked for a new leader: ${whom}${textOf(from) === '' ? '' : ` instead of ${nameOf(textOf(from))}`}`;
    // The key does not record who requested the failover.
    say('note', text, heard, { by: null, mark: 'cause' });
  }

  function historyIs(value: string, heard: Heard): void {
    const entries = listOf(jsonOf(value)).map(listOf);
    const before = switches;
    switches = entries.length;
    for (const [timeline, , , time, next] of before === null ? entries.slice(-1) : entries.slice(before)) {
      if (typeof timeline !== 'number') continue;
      const at = timeOrNull(time);
      say('note', `timeline ${timeline} → ${timeline + 1}`, heard, {
        subject: textOf(next) === '' ? null : nameOf(textOf(next)),
        fact: { topic: 'patroni.timeline', value: `${timeline + 1}` },
        ...(at === null ? {} : { at }),
      });
    }
  }

  function configIs(value: string, heard: Heard): void {
    const before = config;
    config = jsonOf(value);
    const [was, is] = [fieldsOf(before).pause === true, fieldsOf(config).pause === true];
    if (was !== is) {
      const text = is ? 'paused: no automatic failover' : 'resumed';
      const level = is ? 'warning' : 'good';
      say('note', text, heard, { level, fact: { topic: 'patroni.paused', value: is ? 'yes' : 'no' } });
    }
    const changed = differing(before, config).filter((name) => name !== 'pause');
    // Report only the names, because values may contain secrets.
    if (before !== null && changed.length > 0) {
      say('note', `configuration changed: ${changed.join(', ')}`, heard, { by: null });
    }
  }

  const readers: Readonly<Record<string, (value: string, heard: Heard) => void>> = {
    leader: leaderIs,
    sync: syncIs,
    failover: asked,
    history: historyIs,
    config: configIs,
  };

  return {
    /** Processes one etcd watch event. */
    read(event: Fields, heard: Heard): void {
      const kv = fieldsOf(event.kv);
      const key = fromBase64(kv.key).slice(prefix.length);
      if (event.type === 'DELETE') {
        if (key === 'leader') leaderIs(null, heard);
        return;
      }
      readers[key]?.(fromBase64(kv.value), heard);
    },
    /** Records the initial values without emitting events. */
    seed(kvs: readonly Fields[]): void {
      for (const kv of kvs) {
        const key = fromBase64(kv.key).slice(prefix.length);
        const value = fromBase64(kv.value);
        if (key === 'sync') sync = textOf(fieldsOf(jsonOf(value)).sync_standby);
        if (key === 'history') switches = listOf(jsonOf(value)).length;
        if (key === 'config') config = jsonOf(value);
      }
    },
  };
}

const namesOf = (names: string, nameOf: (name: string) => string): readonly string[] =>
  names === ''
    ? []
    : names
        .split(',')
        .map((name) => ({ name: nameOf(name) }))
        .toSorted(byName)
        .map(({ name }) => name);

const are = (names: readonly string[]): string => `${names.join(' and ')} ${names.length === 1 ? 'is' : 'are'}`;

/** Returns the dotted paths of the leaf values that differ. */
function differing(a: unknown, b: unknown, path = ''): readonly string[] {
  if (!isFields(a) || !isFields(b)) return JSON.stringify(a) === JSON.stringify(b) || path === '' ? [] : [path];
  const names = [...new Set([...Object.keys(a), ...Object.keys(b)])];
  return names.flatMap((name) => differing(a[name], b[name], path === '' ? name : `${path}.${name}`));
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
