import { mostNamed } from '../../../base/members.ts';
import type { Push } from '../../../base/push.ts';
import type { Access } from '../../../engine/types.ts';
import type { Watching } from '../../patroni/ask/watch-leader-key.ts';
import { parseStatus } from './answers.ts';
import { type EtcdGateway, openEtcdGateway } from './gateway.ts';

const everyMs = 100;
const deadlineMs = 300;
type Event = NonNullable<Push['event']>;
const openDeadlineMs = 1_500;

/** One member's status response; ids are hex. */
export type EtcdAnswer = { readonly memberId: string; readonly leaderId: string | null; readonly term: number };

/**
 * Polls each etcd member for its leader every 100 ms, because etcd does not push leader changes. Each member has its
 * own connection and a 300 ms timeout, so a hung member delays no other. Resolves once each has responded or failed.
 */
export async function watchEtcd(access: readonly Access[], tell: (push: Push) => void): Promise<Watching> {
  const etcd = etcdOf(access);
  const reader = statusReader(namesOf(etcd), tell);
  const polls = etcd.map((way) => poll(openEtcdGateway(way), way.member.name, reader));
  await Promise.all(polls.map(({ first }) => first));
  return {
    close() {
      for (const { close } of polls) close();
    },
  };
}

const etcdOf = (access: readonly Access[]): readonly Access[] =>
  access.filter(({ member, endpoint }) => member.system === 'etcd' && endpoint !== null);
const namesOf = (access: readonly Access[]): readonly string[] => access.map(({ member }) => member.name);

const attentionMs = 5_000;

/**
 * A cheaper `watchEtcd` for continuous monitoring: it polls fast only for 5 s after `attend` signals a possible change,
 * and once when the members change. The regular one-second poll covers the time in between.
 */
export function attendEtcd(tell: (push: Push) => void) {
  let etcd: readonly Access[] = [];
  let read: StatusReader | null = null;
  let polls: readonly { readonly first: Promise<void>; close(): void }[] = [];
  let timer: NodeJS.Timeout | null = null;
  const rest = (): void => {
    if (timer !== null) clearTimeout(timer);
    timer = null;
    for (const { close } of polls) close();
    polls = [];
  };
  const attend = (forMs = attentionMs): void => {
    if (timer !== null) clearTimeout(timer);
    timer = setTimeout(rest, forMs);
    const reader = read;
    if (polls.length > 0 || reader === null) return;
    polls = etcd.map((way) => poll(openEtcdGateway(way), way.member.name, reader));
  };
  return {
    attend,
    follow(access: readonly Access[]): void {
      const found = etcdOf(access);
      if (JSON.stringify(found) === JSON.stringify(etcd)) return;
      const same = namesOf(found).join() === namesOf(etcd).join();
      etcd = found;
      rest();
      if (!same || read === null) read = statusReader(namesOf(etcd), tell);
      attend(everyMs);
    },
    close: rest,
  };
}

type StatusReader = ReturnType<typeof statusReader>;

function poll(gateway: EtcdGateway, name: string, read: ReturnType<typeof statusReader>) {
  let busy = false;
  let patience = openDeadlineMs;
  const ask = async (): Promise<void> => {
    if (busy) return;
    busy = true;
    try {
      const status = await gateway.call('/v3/maintenance/status', {}, patience);
      read(name, parseStatus(status, name), performance.now());
    } catch {
      read(name, null, performance.now()); // no response is not a vote: the other members decide
    } finally {
      busy = false;
      patience = deadlineMs;
    }
  };
  const timer = setInterval(() => void ask(), everyMs);
  return {
    first: ask(),
    close() {
      clearInterval(timer);
      gateway.close();
    },
  };
}

/**
 * Turns status responses into signals. `detected`: a responding member has no leader or a different one. `elected`: a
 * majority of all members agree on a leader in a later term. A member that does not respond counts for no leader.
 */
export function statusReader(names: readonly string[], tell: (push: Push) => void) {
  const latest = new Map<string, EtcdAnswer | null>();
  const nameById = new Map<string, string>();
  const needed = Math.floor(names.length / 2) + 1;
  let agreed: { readonly leaderId: string; readonly term: number } | null = null;
  let detected = false;
  const nameOf = (id: string) => nameById.get(id) ?? id;

  return (name: string, answer: EtcdAnswer | null, at: number): void => {
    const before = latest.get(name) ?? null;
    latest.set(name, answer);
    if (answer !== null) nameById.set(answer.memberId, name);
    const signal = (kind: Push['kind'], text: string, source: string, event: Partial<Event> | null) =>
      tell({
        kind,
        system: 'etcd',
        at,
        source,
        text,
        event: event === null ? null : { source: 'etcd', by: source, subject: source, level: 'info', text, ...event },
        ...(kind === 'elected' && agreed ? { leader: nameOf(agreed.leaderId) } : {}),
      });

    if (answer !== null && agreed !== null && answer.term >= agreed.term && answer.leaderId !== agreed.leaderId) {
      const text = answer.leaderId === null ? 'knows no leader' : `follows ${nameOf(answer.leaderId)}`;
      const level = answer.leaderId === null ? 'warning' : 'info';
      const says = answer.leaderId === answer.memberId ? 'says that it leads' : text;
      const noticed = { text: `${name} ${says}`, level, mark: 'detected' } as const;
      if (!detected) signal('detected', `${text}; before: ${nameOf(agreed.leaderId)}`, name, noticed);
      else if (before?.leaderId !== answer.leaderId) signal('note', text, name, null);
      detected = true;
    } else if (
      detected &&
      agreed !== null &&
      answer?.leaderId === agreed.leaderId &&
      before?.leaderId !== answer.leaderId
    ) {
      detected = false;
      const text = `follows ${nameOf(agreed.leaderId)} again`;
      signal('note', text, name, { text: `${name} ${text}` });
    }
    const answers = [...latest.values()].filter((value) => value !== null);
    const top = mostNamed(answers.map(({ leaderId, term }) => (leaderId === null ? null : `${term} ${leaderId}`)));
    if (top === null || top.votes < needed) return;
    const [term = '0', leaderId = ''] = top.value.split(' ');
    const now = { leaderId, term: Number(term) };
    if (agreed !== null && now.term <= agreed.term) return;
    const was = agreed;
    agreed = now;
    detected = false;
    if (was === null) return;
    const leader = nameOf(leaderId);
    signal('elected', `${leader} leads in term ${term}`, 'etcd', {
      by: name,
      subject: leader,
      text: `${leader} leads · term ${was.term}→${term}`,
      fact: { topic: 'etcd.leader', value: `${leader} term ${term}` },
      mark: 'elected',
    });
  };
}
