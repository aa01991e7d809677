import type { ChangeEvent, Fact } from '../../base/events.ts';
import { maxOrNull } from '../../base/members.ts';
import type { MemberRowBase } from '../../model/report.ts';
import { createChangeEvent, eventFactFields, formatTransition } from '../contract/changes.ts';
import type { FactInterpretation } from '../system.ts';
import type { PostgresSystemName } from './servers.ts';

type ServerRow = MemberRowBase & { readonly state: string | null; readonly timeline: number | null };
type ClusterReport = {
  readonly leader: string | null;
  readonly writable: boolean | null;
  readonly timeline: number | null;
  readonly members: readonly ServerRow[];
};

/** Lists the changes of a cluster's primary and of its writability between two reports. */
export function primaryChanges(
  system: PostgresSystemName,
  previous: ClusterReport,
  current: ClusterReport,
): ChangeEvent[] {
  const changes: ChangeEvent[] = [];
  const add = (code: string, level: ChangeEvent['level'], text: string, fields: Partial<ChangeEvent>) =>
    changes.push({ source: system, subject: null, level, code: `${system}.${code}`, text, ...fields });

  // Each event carries facts (a topic and its new value), which identify duplicate reports from other sources.
  const { leader, writable } = current;
  const role = system === 'patroni' ? 'leader' : 'primary';
  if (previous.leader !== leader && leader === null)
    add('leader-lost', 'bad', `no ${role}`, eventFactFields(`${system}.leader`, null));
  else if (previous.leader !== leader) {
    // While there is no leader the cluster has no timeline, so use the highest timeline of its members.
    const oldTimeline = previous.timeline ?? maxOrNull(previous.members.map((row) => row.timeline));
    const timeline = current.timeline === null ? [] : [{ topic: `${system}.timeline`, value: `${current.timeline}` }];
    const text = `${leader} became ${role} · timeline ${formatTransition(oldTimeline, current.timeline)}`;
    const facts = eventFactFields(`${system}.leader`, leader, ...timeline);
    add('leader-changed', 'info', text, { subject: leader, ...facts });
  }

  if (writable !== null && writable !== previous.writable) {
    const writes = eventFactFields(`${system}.writable`, writable ? 'yes' : 'no');
    if (writable) add('writable', 'good', `${leader ?? 'the primary'} is writable`, { subject: leader, ...writes });
    else add('not-writable', 'bad', 'not writable', writes);
  }
  return changes;
}

export function streamingChanges(
  system: PostgresSystemName,
  previous: ServerRow,
  { name, state, reading }: ServerRow,
  leader: string | null,
): readonly ChangeEvent[] {
  if (previous.state === state) return [];
  if (state === 'streaming') return [createChangeEvent(`${system}.streaming`, 'good', `${name} is streaming`, name)];
  // The end of a stream is not reported for a member that has stopped answering or has been promoted.
  if (previous.state !== 'streaming' || reading !== 'ok' || name === leader) return [];
  return [
    createChangeEvent(`${system}.not-streaming`, 'warning', `${name} is not streaming (${state ?? 'unknown'})`, name),
  ];
}

export function interpretPrimaryFact({ topic, value }: Fact): FactInterpretation {
  if (topic.endsWith('.writable')) return { acceptsWrites: value === 'yes' };
  return { elected: topic.endsWith('.leader') && value !== null };
}
