/** Classifies whether a member is available, and words its problem for findings and table rows. */

import { type ErrorFields, errorCodeOf } from '../base/errors.ts';
import { formatDuration, formatList, sanitizeLine } from '../base/format.ts';
import { shell } from '../base/quoting.ts';
import { type Reading, readingAgeMs } from '../base/reading.ts';
import { type Container, isCutOff, type NetworkLoss } from '../base/topology.ts';
import type { ProbedMember } from './by-system.ts';
import type { MemberRowBase } from './report.ts';
import type { Snapshot } from './snapshot.ts';

/**
 * A member's availability, which decides whether its reported status is trusted.
 * - `current`: it responded recently.
 * - `late`: a response is overdue. Its last status is still used, but it is not healthy.
 * - `pending`: it has not been polled yet.
 * - `starting`: its container is starting.
 * - `refusing`: its container runs, but refuses connections.
 * - `silent`: it does not respond to us, but may still serve others.
 * - `gone`: it is certainly down: stopped, paused, missing, or cut off from its network.
 */
export type MemberAvailability = 'current' | 'late' | 'pending' | 'starting' | 'refusing' | 'silent' | 'gone';

/** A member with its container and its availability (`presence`), as input for the verdict rules. */
export type MemberWithAvailability<P extends ProbedMember<unknown>> = P & {
  readonly containerInfo: Container | null;
  readonly presence: MemberAvailability;
  /** The same as `reading.value`, the last response, while the member is `current` or `late`; otherwise null. */
  readonly status: NonNullable<P['reading']['value']> | null;
  /** The time since the last response; null if there has been none. */
  readonly silentMs: number | null;
  readonly fixIfMissing?: string | undefined;
};

export function addMemberAvailability<P extends ProbedMember<unknown>>(
  members: readonly P[],
  snapshot: Snapshot,
): readonly MemberWithAvailability<P>[] {
  const byContainer = new Map(snapshot.containers.map((row) => [row.name, row]));
  return members.map((member) => {
    const containerInfo = byContainer.get(member.container) ?? null;
    const presence = awaitsAddress(member.reading, containerInfo, snapshot.at)
      ? 'starting'
      : classifyAvailability(member.reading, containerInfo);
    const isTrusted = presence === 'current' || presence === 'late';
    const status = (isTrusted ? member.reading.value : null) as MemberWithAvailability<P>['status'];
    const silentMs = readingAgeMs(member.reading, snapshot.at);
    const fixIfMissing = adviseIfMissing(containerInfo, snapshot);
    return { ...member, containerInfo, presence, status, silentMs, fixIfMissing };
  });
}

/** A stopped container has no address, and the discovery that follows its start may take this long to find the new one. */
const rediscoveryMs = 5_000;

/** Whether a member that has answered before has no way in only because its container has just started again. */
const awaitsAddress = ({ problem, at }: Reading<unknown>, container: Container | null, now: number): boolean =>
  problem?.code === 'unreachable.no-endpoint' &&
  at !== null &&
  container?.state === 'running' &&
  container.startedAt !== null &&
  at < container.startedAt &&
  now - container.startedAt < rediscoveryMs;

/** Returns the fix for a missing container. The general fixes, to read its log and start it, would not work. */
export function adviseIfMissing(container: Container | null, snapshot: Snapshot): string | undefined {
  if (container?.state !== 'missing') return undefined;
  const { hasController, service } = container;
  if (hasController) return 'Its orchestrator should create it again. If it does not, read the events: paws-top events';

  const command = findUpCommand(snapshot);
  if (service === null || command === null) return 'Create its container again.';
  // The included stack is started by profile, and has no `--service`.
  const selection = snapshot.project?.isShipped ? '' : shell` --service ${service}`;
  return `Create it again: ${command}${selection}`;
}

/** Returns the command that applies this stack's files and keeps its profile; null if the files are unknown. */
export function findUpCommand({
  project,
  stack,
  profile,
}: Pick<Snapshot, 'project' | 'stack' | 'profile'>): string | null {
  if (!project?.isShipped) return project?.upCommand === undefined ? null : sanitizeLine(project.upCommand);
  const command = profile === null ? 'paws-top up' : shell`paws-top up ${profile}`;
  return `${command} ${shell`--project ${stack}`}`;
}

/** Determines a member's availability from its reading and its container. `container` is null if it is unknown. */
export function classifyAvailability(reading: Reading<unknown>, container: Container | null): MemberAvailability {
  if (reading.status === 'absent' || (container !== null && container.state !== 'running')) return 'gone';
  if (reading.status === 'ok') return reading.value === null ? 'pending' : 'current';

  const hasAnsweredSinceStart = reading.at !== null && reading.at >= (container?.startedAt ?? 0);
  if (container?.health === 'starting' && !hasAnsweredSinceStart) return 'starting';
  if (reading.status === 'stale') return reading.value === null ? 'pending' : 'late';

  const kind = reading.problem?.kind;
  return kind === 'refused' || kind === 'closed' ? 'refusing' : 'silent';
}

/** Whether the member is known to be down: its container is not running or it refuses connections. */
export const isKnownDown = (member: { readonly presence: MemberAvailability }): boolean =>
  member.presence === 'gone' || member.presence === 'refusing';

type WithContainer = { readonly containerInfo: Container | null };

/** Whether the member's container runs without its network, so that a start would not help. */
export const isDisconnected = ({ containerInfo }: WithContainer): boolean =>
  containerInfo?.state === 'running' && isCutOff(containerInfo);

/** Says that all members are down. `noun` names one of them, such as `Redis node`. */
export function describeAllDown(noun: string, members: readonly WithContainer[]): string {
  if (members.some(isDisconnected)) return `no ${noun} can be reached on its network`;

  const areAllPaused = members.length > 0 && members.every(({ containerInfo }) => containerInfo?.state === 'paused');
  if (areAllPaused) return `every ${noun} is paused`;
  // A server that refuses connections may well be running, on another address.
  const mayRun = members.some(({ containerInfo }) => containerInfo?.state === 'running');
  return mayRun ? `no ${noun} accepts connections` : `no ${noun} is running`;
}

/** Whether the member is not expected to respond yet, because it is starting or has not been polled. */
export const isStartingOrPending = (member: { readonly presence: MemberAvailability }): boolean =>
  member.presence === 'starting' || member.presence === 'pending';

const unansweredKinds: readonly string[] = ['refused', 'closed', 'timeout', 'not-running'];

/** Whether a server's container is starting, and a poll has gone unanswered or the last answer predates the start. */
export function isNotUpYet(presence: MemberAvailability, { problem, value }: Reading<unknown>): boolean {
  if (presence !== 'starting') return false;
  return problem === null ? value !== null : unansweredKinds.includes(problem.kind);
}

/** The last part of a reason code (`down` in `etcd.member-down`), and the text that follows the member's name. */
type MemberProblem = readonly [
  code: 'down' | 'refusing' | 'unresponsive' | 'unreachable' | 'unauthorized' | 'error' | 'unhealthy',
  text: string,
];

/** Returns the problem of a member that has been polled; null if the member is healthy. */
export function diagnoseMember(member: MemberWithAvailability<ProbedMember<unknown>>): MemberProblem | null {
  const isClosed = member.reading.problem?.kind === 'closed';
  switch (member.presence) {
    case 'current':
      return member.containerInfo?.health === 'unhealthy' ? ['unhealthy', 'answers, but its health check fails'] : null;
    case 'gone':
      return ['down', describeContainerProblem(member.containerInfo)];
    case 'refusing':
      if (member.reading.problem?.code === 'refused.shutting-down') return ['refusing', 'is shutting down'];
      return ['refusing', isClosed ? 'closes connections without answering' : 'refuses connections'];
    default:
      return describeUnresponsive(member.reading, member.silentMs);
  }
}

/** Text to follow the name of a member that requires a password when none was discovered. */
export const passwordNotFoundText = 'requires a password, but none was found';

/**
 * Whether an error code means that the member answered, but that it or paws-top refused the login. paws-top refuses if
 * the server does not meet its requirements for TLS or authentication. A failed TLS handshake does not count.
 */
export const isLoginFailure = (code: string | undefined): boolean =>
  /^(unauthorized|precondition\.(tls-(?!handshake)|channel-binding|require-auth))/.test(code ?? '');

function describeUnresponsive({ problem }: Reading<unknown>, silentMs: number | null): MemberProblem {
  const message = sanitizeLine(problem?.message ?? '');
  const lacksPassword = problem?.code === 'unauthorized.no-password';
  const hint = problem?.hint === undefined ? '' : `; ${sanitizeLine(problem.hint)}`;
  switch (problem?.kind) {
    case 'unauthorized':
      return ['unauthorized', lacksPassword ? passwordNotFoundText + hint : `rejected the credentials: ${message}`];
    case 'garbage':
      return ['error', `sent an invalid response: ${message}`];
    case 'unreachable':
      return ['unreachable', `is unreachable from this machine: ${message}`];
    case 'rejected':
      return ['error', `rejected the status query: ${message}`];
    case 'timeout':
    case undefined:
      if (silentMs === null) return ['unresponsive', 'has never answered'];
      return ['unresponsive', `has not answered for ${formatDuration(silentMs)}`];
    default:
      return ['error', `cannot be polled: ${message}`];
  }
}

/** Describes why a container is not running, as text to follow its name. */
export function describeContainerProblem(container: Container | null): string {
  const exit = container?.exitCode == null ? '' : ` (exit ${container.exitCode})`;
  switch (container?.state) {
    case 'exited':
      return `is stopped${exit}`;
    case 'paused':
      return 'is paused';
    case 'restarting':
      return `keeps restarting${exit}`;
    case 'created':
      return describeWait(container) ?? 'has not been started';
    case 'dead':
      return `is dead${exit}`;
    case 'removing':
      return 'is being removed';
    case 'running':
      return container.networkLoss === undefined ? 'cannot be polled' : describeNetworkLoss(container.networkLoss);
    default:
      return 'is missing: its container does not exist';
  }
}

/** Returns text to follow the container's name. */
export function describeNetworkLoss({ kind, network, address, declaredAddress }: NetworkLoss): string {
  const descriptions = {
    network: `is disconnected from the network ${network}`,
    address: `has the address ${address} instead of ${declaredAddress} on the network ${network}`,
    name: `has lost its DNS name on the network ${network}`,
  };
  return sanitizeLine(descriptions[kind]);
}

/** The code of a row whose member clients cannot reach, although its container runs. */
export const cutOffCode = 'unreachable.network-lost';

/** The code of a row whose member cannot be asked, because our own tunnel to it fails. */
export const tunnelFailedCode = 'unreachable.tunnel-failed';

const awaitedSteps = { started: 'start', healthy: 'become healthy', completed: 'complete' } as const;

function describeWait({ waitsFor }: Container): string | null {
  if (waitsFor === undefined) return null;
  const steps = waitsFor.map(({ service, until }) => `${sanitizeLine(service)} to ${awaitedSteps[until]}`);
  return `waits for ${formatList(steps)}`;
}

/** Returns the fields that all rows of a system's member table have in common. */
export function commonRowFields(member: MemberWithAvailability<ProbedMember<unknown>>, now: number): MemberRowBase {
  return {
    name: member.name,
    reading: member.reading.status,
    ageMs: member.silentMs,
    ...rowErrorFields(member.reading, member.containerInfo, now),
    container: member.container,
    via: member.via,
  };
}

/** Explains why a reading is not ok, or returns no fields. A container that is not running is reported first. */
export function rowErrorFields(reading: Reading<unknown>, container: Container | null, now: number): ErrorFields {
  const { status, problem, at } = reading;
  if (status === 'ok') return {};
  if (container?.isNotStarted) return { error: 'not started', code: 'not-running.missing' };
  if (container !== null && container.state !== 'running') {
    const exit = container.state === 'exited' && container.exitCode !== null ? ` (${container.exitCode})` : '';
    const ago = container.finishedAt == null ? '' : ` ${formatDuration(now - container.finishedAt)} ago`;
    const state = container.state === 'missing' ? 'is missing' : `${container.state}${exit}${ago}`;
    return { error: `container ${state}`, code: `not-running.${container.state}` };
  }
  if (status === 'absent' && container?.networkLoss !== undefined && isCutOff(container))
    return { error: `container ${describeNetworkLoss(container.networkLoss)}`, code: cutOffCode };
  if (problem !== null) return { error: sanitizeLine(problem.message), code: errorCodeOf(problem) };
  if (at === null) return { error: 'not polled yet', code: 'precondition.not-polled' };
  return { error: 'the response is overdue', code: 'timeout.late' };
}

/** The timer that must run out before a failover begins. Times are epoch ms. */
export type FailoverWait = {
  /** `lease`: the leader's key must expire, as in Patroni. `detection`: the peers must declare the leader down. */
  readonly timer: 'lease' | 'detection';
  /** What happens when it runs out: `the lease of patroni2 expires`. */
  readonly event: string;
  readonly failedAt: number;
  readonly estimatedEndAt: number;
};

/** Estimates when a member stopped answering. Null if it still answers, even with an error, or if nothing tells. */
export function findFailureTime(
  { container, reading }: { readonly container: string; readonly reading: Reading<unknown> },
  { containers, intervalMs, at }: Snapshot,
): number | null {
  const { state, finishedAt } = containers.find(({ name }) => name === container) ?? {};
  if (state === 'exited' && finishedAt != null) return finishedAt;

  const isSilent = reading.status === 'absent' || (reading.status === 'failed' && reading.problem?.kind !== 'rejected');
  if (reading.at === null || (!isSilent && state !== 'paused')) return null;
  // It failed between its last answer and the next poll, so the estimate is halfway between them.
  return Math.min(at, reading.at + intervalMs / 2);
}
