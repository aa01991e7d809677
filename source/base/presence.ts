import type { RowReading } from '../stack/report.ts';
import type { ProbedMember, Snapshot } from '../stack/snapshot.ts';
import { duration, sanitizeLine } from './format.ts';
import { ageMs, type Reading } from './reading.ts';
import type { Container } from './topology.ts';

/**
 * A member's availability, which decides whether its reported status is trusted.
 * current: votes and counts as healthy. late: votes with its last known status, but is not healthy.
 * pending: not polled yet. starting: its container is starting. refusing: its container runs but refuses connections.
 * silent: does not respond to us, but may still serve others. gone: certainly down (stopped, paused or missing).
 */
export type Presence = 'current' | 'late' | 'pending' | 'starting' | 'refusing' | 'silent' | 'gone';

/** A member with its container (`behind`) and presence, as input for the verdict rules. */
export type MemberWithPresence<P extends ProbedMember<unknown>> = P & {
  readonly behind: Container | null;
  readonly presence: Presence;
  /** The member's current or recent status; null if it is too old to be trusted. */
  readonly claim: NonNullable<P['reading']['value']> | null;
  readonly silentMs: number | null;
};

/** Joins members with their containers and determines the presence of each. */
export function withPresence<P extends ProbedMember<unknown>>(
  members: readonly P[],
  snapshot: Snapshot,
): readonly MemberWithPresence<P>[] {
  const byContainer = new Map(snapshot.containers.map((row) => [row.name, row]));
  return members.map((member) => {
    const behind = byContainer.get(member.container) ?? null;
    const presence = presenceOf(member.reading, behind);
    const isTrusted = presence === 'current' || presence === 'late';
    const claim = (isTrusted ? member.reading.value : null) as MemberWithPresence<P>['claim'];
    return { ...member, behind, presence, claim, silentMs: ageMs(member.reading, snapshot.at) };
  });
}

/** Determines a member's presence from its reading and its container (null if unknown). */
export function presenceOf(reading: Reading<unknown>, behind: Container | null): Presence {
  if (reading.status === 'absent' || (behind !== null && behind.state !== 'running')) return 'gone';
  if (reading.status === 'ok') return reading.value === null ? 'pending' : 'current';
  // The last response, if there is one, predates this start of the container.
  if (behind?.health === 'starting' && (reading.at === null || reading.at < (behind.startedAt ?? 0))) return 'starting';
  if (reading.status === 'stale') return reading.value === null ? 'pending' : 'late';
  const kind = reading.problem?.kind;
  return kind === 'refused' || kind === 'closed' ? 'refusing' : 'silent';
}

/** Whether the member is known to be down: its container is not running or it refuses connections. */
export const isKnownDown = (member: { readonly presence: Presence }): boolean =>
  member.presence === 'gone' || member.presence === 'refusing';

/** Whether the member is not expected to respond yet, because it is starting or has not been polled. */
export const isStartingOrPending = (member: { readonly presence: Presence }): boolean =>
  member.presence === 'starting' || member.presence === 'pending';

/** Describes a member's problem, as text to follow its name; null if it is healthy. */
export function describeMemberProblem(member: MemberWithPresence<ProbedMember<unknown>>): string | null {
  switch (member.presence) {
    case 'current':
      return member.behind?.health === 'unhealthy' ? 'answers, but its health check fails' : null;
    case 'pending':
      return 'has not been asked yet';
    case 'starting':
      return 'is starting';
    case 'gone':
      return describeContainerProblem(member.behind);
    case 'late':
      return `has not answered for ${duration(member.silentMs)}`;
    case 'refusing':
      return member.reading.problem?.kind === 'closed' ? 'closes connections without an answer' : 'refuses connections';
    case 'silent':
      return describeUnresponsive(member.reading, member.silentMs);
  }
}

/** Text to follow the name of a member that requires a password when none was discovered. */
export const passwordNotFoundText = 'asks for a password, and none was found';

function describeUnresponsive(reading: Reading<unknown>, silentMs: number | null): string {
  const message = sanitizeLine(reading.problem?.message ?? '');
  switch (reading.problem?.kind) {
    case 'unauthorized':
      return message.endsWith(passwordNotFoundText) ? passwordNotFoundText : `rejects our credentials: ${message}`;
    case 'garbage':
      return `answers what cannot be read: ${message}`;
    case 'unreachable':
      return `cannot be reached from here: ${message}`;
    case 'rejected':
      return `rejects the question: ${message}`;
    case 'timeout':
    case undefined:
      return silentMs === null ? 'has never answered' : `has not answered for ${duration(silentMs)}`;
    default:
      return `cannot be asked: ${message}`;
  }
}

/** Describes why a container is not running, as text to follow its name. */
export function describeContainerProblem(behind: Container | null): string {
  const exit = behind?.exitCode == null ? '' : ` (exit ${behind.exitCode})`;
  switch (behind?.state) {
    case 'exited':
      return `is stopped${exit}`;
    case 'paused':
      return 'is paused';
    case 'restarting':
      return `keeps restarting${exit}`;
    case 'created':
      return 'has not been started';
    case 'dead':
      return `is dead${exit}`;
    case 'removing':
      return 'is being removed';
    case 'running':
      return 'cannot be asked';
    default:
      return 'is missing: its container is gone';
  }
}

/** Returns the fields that all rows of a system's member table have in common. */
export function rowReading(member: MemberWithPresence<ProbedMember<unknown>>, now: number): RowReading {
  const error = rowError(member.reading, member.behind, now);
  return {
    name: member.name,
    reading: member.reading.status,
    ageMs: member.silentMs,
    ...(error === null ? {} : { error }),
    container: member.container,
    via: member.via,
  };
}

/** Explains why a reading is not ok, preferring the container's state as the cause; null if it is ok. */
export function rowError(reading: Reading<unknown>, behind: Container | null, now: number): string | null {
  if (reading.status === 'ok') return null;
  if (behind !== null && behind.state !== 'running') {
    const code = behind.state === 'exited' && behind.exitCode !== null ? ` (${behind.exitCode})` : '';
    const ago = behind.finishedAt == null ? '' : ` ${duration(now - behind.finishedAt)} ago`;
    return `container ${behind.state === 'missing' ? 'is missing' : `${behind.state}${code}${ago}`}`;
  }
  if (reading.problem !== null) return sanitizeLine(reading.problem.message);
  return reading.at === null ? 'not asked yet' : 'the answer is late';
}
