import { memberAt } from '../../../base/members.ts';
import type { PushNotification } from '../../../base/push.ts';
import type { Member } from '../../../base/topology.ts';

export type SentinelMessage = { readonly channel: string; readonly message: string };
export type SentinelMessageMeaning = Pick<PushNotification, 'kind' | 'text' | 'leader'>;
/** Resolves names: Redis members by address, and Sentinels by the ID that they use in votes. */
export type SentinelNameLookup = { readonly redis: readonly Member[]; readonly sentinels: ReadonlyMap<string, string> };

/**
 * Splits a message into tokens and extracts the address it refers to. Most messages are `KIND NAME IP PORT …`. For
 * `+switch-master` (`NAME OLD-IP OLD-PORT NEW-IP NEW-PORT`), `address` is the new master and `from` the old one.
 */
export function splitSentinelMessage({ channel, message }: SentinelMessage) {
  const words = message.split(' ');
  const addressAt = (at: number): string => {
    const [ip = '', port = ''] = words.slice(at);
    return `${ip.includes(':') ? `[${ip}]` : ip}:${port}`;
  };
  return { words, from: addressAt(1), address: addressAt(channel === '+switch-master' ? 3 : 2) };
}

/**
 * Interprets a Sentinel's pub/sub message; returns null if it is not worth logging. Formats: redis src/sentinel.c,
 * sentinelEvent and docs/management/sentinel.md, "Pub/sub messages".
 */
export function interpretSentinelMessage(
  received: SentinelMessage,
  known: SentinelNameLookup,
): SentinelMessageMeaning | null {
  const { channel } = received;
  const { words, address, from } = splitSentinelMessage(received);
  const [kind = '', first = ''] = words;
  const nameAt = (place: string) => memberAt(known.redis, place)?.name ?? place;
  const subject = nameAt(address);
  const note = (text: string): SentinelMessageMeaning => ({ kind: 'note', text });
  /** The Sentinels may also monitor masters outside this stack; events about those are reduced to plain notes. */
  const noteIfForeign = (meaning: SentinelMessageMeaning): SentinelMessageMeaning =>
    memberAt(known.redis, address) === null ? note(meaning.text) : meaning;

  if (channel === '+switch-master') {
    return noteIfForeign({ kind: 'elected', text: `${subject} is master instead of ${nameAt(from)}`, leader: subject });
  }
  if (channel === '+new-epoch' || channel === '+vote-for-leader') {
    if (channel === '+new-epoch') return null;
    return note(`vote for ${known.sentinels.get(kind) ?? 'another Sentinel'} in epoch ${first}`);
  }
  if (channel === '+tilt') return note('in TILT: its clock jumped, it does not act for 30 s');
  if (channel === '-tilt') return note('out of TILT');

  if (kind === 'master') {
    if (channel === '+sdown') return noteIfForeign({ kind: 'detected', text: `${subject} does not answer` });
    if (channel === '+odown')
      return noteIfForeign({ kind: 'detected', text: `agreed that ${subject} is down (${quorumOf(words)})` });
    const describe = masterEventTexts[channel];
    return describe === undefined ? null : note(describe(subject));
  }
  if (kind === 'slave') {
    if (channel === '+promoted-slave')
      return noteIfForeign({ kind: 'elected', text: `${subject} is promoted`, leader: subject });
    const describe = replicaEventTexts[channel];
    return describe === undefined ? null : note(describe(subject));
  }
  if (kind === 'sentinel') {
    const peer = known.sentinels.get(first) ?? 'another Sentinel';
    if (channel === '+sdown') return note(`${peer} does not answer`);
    if (channel === '-sdown') return note(`${peer} answers again`);
    if (channel === '+config-update-from') return note(`learned of the failover from ${peer}`);
  }
  return null;
}

/** Reads the vote count from a message that ends in `#quorum 2/2`. */
const quorumOf = (words: readonly string[]): string => `${words.at(-1) ?? ''} votes`;

type DescribeEvent = (subject: string) => string;

export const masterEventTexts: Readonly<Record<string, DescribeEvent>> = {
  '-sdown': (master) => `${master} answers again`,
  '-odown': (master) => `no longer agreed that ${master} is down`,
  '+try-failover': (master) => `failover of ${master} begins`,
  '+elected-leader': (master) => `elected to fail ${master} over`,
  '+failover-detected': () => 'a failover was seen that no Sentinel led',
  '+failover-end': (master) => `failover of ${master} done`,
  '+failover-end-for-timeout': (master) => `failover of ${master} ended by its timeout, replicas still to follow`,
  '-failover-abort-not-elected': (master) => `failover of ${master} given up: not elected`,
  '-failover-abort-no-good-slave': (master) => `failover of ${master} given up: no replica is good enough`,
  '-failover-abort-slave-timeout': (master) => `failover of ${master} given up: the replica was not promoted in time`,
  '-failover-abort-master-is-back': (master) => `failover of ${master} given up: the master is back`,
};

const replicaEventTexts: Readonly<Record<string, DescribeEvent>> = {
  '+sdown': (replica) => `${replica} does not answer`,
  '-sdown': (replica) => `${replica} answers again`,
  '+selected-slave': (replica) => `${replica} is selected`,
  '+slave-reconf-sent': (replica) => `${replica} is told to follow`,
  '+slave-reconf-done': (replica) => `${replica} follows`,
  '+convert-to-slave': (replica) => `${replica} is made a replica`,
  '+fix-slave-config': (replica) => `${replica} is told to follow the right master`,
  '+reboot': (replica) => `${replica} was restarted`,
};

const duplicateWindowMs = 10_000;

/** Returns a filter that drops a message already sent by another Sentinel within 10 s. Repeats from one Sentinel pass. */
export function createSentinelDeduplicator(): (sentinel: string, words: string, at: number) => boolean {
  const recent = new Map<string, { readonly at: number; readonly by: Set<string> }>();
  return (sentinel, words, at) => {
    const before = recent.get(words);
    if (before !== undefined && at - before.at < duplicateWindowMs && !before.by.has(sentinel)) {
      before.by.add(sentinel);
      return false;
    }
    recent.set(words, { at, by: new Set([sentinel]) });
    return true;
  };
}
