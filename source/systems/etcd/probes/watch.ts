/**
 * Notices etcd's elections within about 100 ms, so that the timeline and drills can show when the leader's loss was
 * detected and when a new one was elected. The regular poll is too slow for that.
 */
import { logIgnoredError } from '../../../base/debug.ts';
import type { PushNotification } from '../../../base/events.ts';
import { mostFrequent } from '../../../base/members.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { type EtcdGateway, openEtcdGateway } from '../../clients/etcd-api/gateway.ts';
import type { FailoverSubscription } from '../../system.ts';
import { parseEtcdStatus } from './responses.ts';

const pollIntervalMs = 100;
const pollTimeoutMs = 300;
/** The first poll has longer, because it must also connect and log in. */
const firstTimeoutMs = 1_500;

type Event = NonNullable<PushNotification['event']>;
type EventParts = Partial<Event> & Required<Pick<Event, 'code'>>;

/** One member's status response; ids are hex. */
export type EtcdLeaderStatus = { readonly memberId: string; readonly leaderId: string | null; readonly term: number };
type Leadership = { readonly leaderId: string; readonly term: number };

/**
 * Polls each etcd member for its leader every 100 ms, because etcd does not push leader changes. Each member has its
 * own connection and a 300 ms timeout, so a hung member delays no other. Resolves once each has responded or failed.
 */
export async function watchEtcdLeader(
  access: readonly MemberAccess[],
  emit: (push: PushNotification) => void,
): Promise<FailoverSubscription> {
  const etcd = reachableEtcdMembers(access);
  const tracker = createEtcdElectionTracker(namesOf(etcd), emit);
  const polls = etcd.map((connection) => startPolling(openEtcdGateway(connection), connection.member.name, tracker));
  await Promise.all(polls.map(({ firstPoll }) => firstPoll));

  return {
    close() {
      for (const { close } of polls) close();
    },
  };
}

const reachableEtcdMembers = (access: readonly MemberAccess[]): readonly MemberAccess[] =>
  access.filter(({ member, endpoint }) => member.system === 'etcd' && endpoint !== null);
const namesOf = (access: readonly MemberAccess[]): readonly string[] => access.map(({ member }) => member.name);

const fastPollDurationMs = 5_000;

/**
 * A cheaper `watchEtcdLeader` for continuous monitoring. It polls for 5 s after each call to `pollFaster`, and once
 * whenever the members change. At other times, leader changes are found by the regular poll.
 */
export function watchEtcdLeaderOnDemand(emit: (push: PushNotification) => void) {
  let etcd: readonly MemberAccess[] = [];
  /** The election tracker. It outlives each period of polling, so that it remembers the last leader. */
  let recordStatus: ElectionTracker | null = null;
  let polls: readonly { readonly firstPoll: Promise<void>; close(): void }[] = [];
  /** Ends the current period of polling. */
  let timer: NodeJS.Timeout | null = null;

  const stopPolling = (): void => {
    if (timer !== null) clearTimeout(timer);
    timer = null;
    for (const { close } of polls) close();
    polls = [];
  };

  const pollFaster = (forMs = fastPollDurationMs): void => {
    if (timer !== null) clearTimeout(timer);
    timer = setTimeout(stopPolling, forMs);
    const tracker = recordStatus;
    if (polls.length > 0 || tracker === null) return;
    polls = etcd.map((connection) => startPolling(openEtcdGateway(connection), connection.member.name, tracker));
  };

  return {
    pollFaster,
    follow(access: readonly MemberAccess[]): void {
      const members = reachableEtcdMembers(access);
      if (JSON.stringify(members) === JSON.stringify(etcd)) return;

      const hasSameNames = namesOf(members).join() === namesOf(etcd).join();
      etcd = members;
      stopPolling();
      if (!hasSameNames || recordStatus === null) recordStatus = createEtcdElectionTracker(namesOf(etcd), emit);
      // Poll briefly, so that the tracker learns the present leader.
      pollFaster(pollIntervalMs);
    },
    close: stopPolling,
  };
}

type ElectionTracker = ReturnType<typeof createEtcdElectionTracker>;

function startPolling(gateway: EtcdGateway, name: string, recordStatus: ElectionTracker) {
  let isBusy = false;
  let timeoutMs = firstTimeoutMs;

  const pollOnce = async (): Promise<void> => {
    if (isBusy) return;
    isBusy = true;
    try {
      const status = await gateway.call('/v3/maintenance/status', {}, timeoutMs);
      recordStatus(name, parseEtcdStatus(status, name), performance.now());
    } catch (error) {
      logIgnoredError("read etcd's status", error);
      recordStatus(name, null, performance.now()); // discards this member's previous response
    } finally {
      isBusy = false;
      timeoutMs = pollTimeoutMs;
    }
  };

  const timer = setInterval(() => void pollOnce(), pollIntervalMs);
  return {
    firstPoll: pollOnce(),
    close() {
      clearInterval(timer);
      gateway.close();
    },
  };
}

/**
 * Tracks elections from status responses. Emits `detected` when a member reports no leader or a different one, and
 * `elected` when a majority of all members agree on a leader in a later term. Members that do not respond are ignored.
 */
export function createEtcdElectionTracker(names: readonly string[], emit: (push: PushNotification) => void) {
  const latestByMember = new Map<string, EtcdLeaderStatus | null>();
  const nameById = new Map<string, string>();
  const needed = Math.floor(names.length / 2) + 1;
  /** The last leader that a majority reported. The first one is the starting point, and is not an election. */
  let agreed: Leadership | null = null;
  /** Whether `detected` has been emitted for that leader. Further dissent is only a note. */
  let isLossDetected = false;
  const nameOf = (id: string) => nameById.get(id) ?? id;

  function notify(
    kind: PushNotification['kind'],
    at: number,
    text: string,
    source: string,
    event: EventParts | null,
  ): void {
    emit({
      kind,
      system: 'etcd',
      at,
      source,
      text,
      event: event === null ? null : { source: 'etcd', by: source, subject: source, level: 'info', text, ...event },
      ...(kind === 'elected' && agreed ? { leader: nameOf(agreed.leaderId) } : {}),
    });
  }

  function describeDissent({ leaderId, memberId }: EtcdLeaderStatus): Required<Pick<Event, 'code' | 'level' | 'text'>> {
    if (leaderId === null) return { code: 'etcd.member-no-leader', level: 'warning', text: 'has no leader' };
    const leader = leaderId === memberId ? 'itself' : nameOf(leaderId);
    return { code: 'etcd.member-new-leader', level: 'info', text: `reports ${leader} as leader` };
  }

  /** Reports a member that starts or stops disagreeing with the agreed leader. */
  function compareWithAgreed(
    name: string,
    answer: EtcdLeaderStatus,
    previous: EtcdLeaderStatus | null,
    at: number,
  ): void {
    if (agreed === null) return;
    const hasChanged = previous?.leaderId !== answer.leaderId;

    if (answer.leaderId === agreed.leaderId) {
      if (!isLossDetected || !hasChanged) return;
      isLossDetected = false;
      const text = `reports ${nameOf(agreed.leaderId)} as leader again`;
      notify('note', at, text, name, { code: 'etcd.member-leader-restored', text: `${name} ${text}` });
      return;
    }
    // A member that is still in an earlier term is only behind, and says nothing about the present leader.
    if (answer.term < agreed.term) return;

    const { code, level, text } = describeDissent(answer);
    const noticed = { code, text: `${name} ${text}`, level, mark: 'detected' } as const;
    if (!isLossDetected) notify('detected', at, `${text} (was ${nameOf(agreed.leaderId)})`, name, noticed);
    else if (hasChanged) notify('note', at, text, name, null);
    isLossDetected = true;
  }

  /** Emits `elected` once a majority reports the same leader in a new term. `name` is the member that has just answered. */
  function detectElection(name: string, at: number): void {
    const answers = [...latestByMember.values()].filter((value) => value !== null);
    const mostReported = mostFrequent(
      answers.map(({ leaderId, term }) => (leaderId === null ? null : `${term} ${leaderId}`)),
    );
    if (mostReported === null || mostReported.votes < needed) return;

    const [term = '0', leaderId = ''] = mostReported.value.split(' ');
    const current = { leaderId, term: Number(term) };
    if (agreed !== null && current.term <= agreed.term) return;

    const previous = agreed;
    agreed = current;
    isLossDetected = false;
    if (previous === null) return;

    const leader = nameOf(leaderId);
    notify('elected', at, `${leader} is the leader in term ${term}`, 'etcd', {
      code: 'etcd.leader-changed',
      by: name,
      subject: leader,
      text: `${leader} is now leader · term ${previous.term}→${term}`,
      fact: { topic: 'etcd.leader', value: `${leader} term ${term}` },
      mark: 'elected',
    });
  }

  // The caller passes each poll's result to this function. `answer` is null if the poll failed.
  return (name: string, answer: EtcdLeaderStatus | null, at: number): void => {
    const previous = latestByMember.get(name) ?? null;
    latestByMember.set(name, answer);
    if (answer !== null) {
      nameById.set(answer.memberId, name);
      compareWithAgreed(name, answer, previous, at);
    }
    detectElection(name, at);
  };
}
