/**
 * Answers two questions from the members' reports: which member holds the leader key (`determineLeaderKeyState`), and
 * whether that member accepts writes (`assessWritability`). It also defines `PatroniNode`, the input of Patroni's rules.
 */

import { formatElapsed, formatList, plural, sanitizeLine } from '../../base/format.ts';
import { findMemberByAddress, mostFrequent } from '../../base/members.ts';
import type { CodeOf, Fix } from '../../model/finding.ts';
import {
  addMemberAvailability,
  classifyAvailability,
  isKnownDown,
  isNotUpYet,
  type MemberAvailability,
  type MemberWithAvailability,
} from '../../model/presence.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { PostgresProbeResult } from '../postgres/index.ts';
import { assessCommits } from '../postgres/index.ts';
import type { PatroniClusterView, PatroniProbeResult } from './types.ts';

type PatroniMemberRow = NonNullable<Snapshot['patroni']>[number];

/**
 * A Patroni member with its two probe results: `status` from Patroni's REST API, and `database.status` from its
 * Postgres. Both become null when they are too old to trust; `reading.value` and `postgres.value` keep the last
 * answers. `presence` is the availability of Patroni, such as `current` (answered recently), `late` (overdue) or `gone`
 * (certainly down), and `database.presence` is that of its Postgres.
 */
export type PatroniNode = MemberWithAvailability<PatroniMemberRow> & {
  readonly database: { readonly presence: MemberAvailability; readonly status: PostgresProbeResult | null };
};
export type PatroniClusterRow = PatroniClusterView['members'][number];

export function buildPatroniNodes(snapshot: Snapshot): readonly PatroniNode[] {
  return addMemberAvailability(snapshot.patroni ?? [], snapshot).map((node) => {
    const presence = classifyAvailability(node.postgres, node.containerInfo);
    return { ...node, database: { presence, status: presence === 'current' ? node.postgres.value : null } };
  });
}

/** Finds the member that Patroni calls `name`: by its self-reported name, or else by member name or address. */
export function findPatroniNode(
  nodes: readonly PatroniNode[],
  name: string | null,
  host: string | null = null,
): PatroniNode | null {
  const selfNamed = nodes.find((node) => node.reading.value?.name === name);
  return selfNamed ?? findMemberByAddress(nodes, name) ?? findMemberByAddress(nodes, host);
}

/** Returns the streams that a member's Postgres lists; undefined if it does not answer, or refuses to list them. */
export function listedStreamsOf(node: PatroniNode | null): PostgresProbeResult['replication'] | undefined {
  const status = node?.database.status;
  return status?.refused?.standbys === undefined ? status?.replication : undefined;
}

/** Whether a member reports the primary role, called `primary` since Patroni 4 and `master` before. */
export const reportsPrimary = (status: PatroniProbeResult | null): boolean =>
  status?.role === 'primary' || status?.role === 'master';

export const isLeaderRole = (role: string): boolean => role === 'leader' || role === 'standby_leader';

/** The state of the leader key. `isKnown` is true if the responsive members know its holder, or know that it has none. */
export type LeaderKeyState = {
  readonly isKnown: boolean;
  /** `node` is null if the holder is not one of the monitored members. */
  readonly holder: { readonly name: string; readonly node: PatroniNode | null } | null;
};

/**
 * Determines the holder of the leader key by majority of the responsive members, because an isolated member's cached
 * view may be wrong. A tie goes to the member that reports itself as primary on the highest timeline.
 */
export function determineLeaderKeyState(nodes: readonly PatroniNode[]): LeaderKeyState {
  const responsive = selectResponsiveNodes(nodes);
  const hasResponsiveVoter = responsive.some((node) => canVote(node, nodes));
  // If no responsive member has a view of the cluster, members whose answer is overdue vote too.
  const reporters = hasResponsiveVoter ? responsive : nodes.filter((node) => node.status !== null);
  const votes = reporters.filter((node) => canVote(node, nodes)).map((node) => readVote(node, nodes));

  const votesForNoHolder = votes.filter((vote) => vote === null).length;
  const favourite = mostFrequent(votes); // ignores the votes for no holder
  if (favourite === null || votesForNoHolder > votes.length / 2) {
    // The key is free, or no member can tell. A primary in failsafe mode then still counts as its holder.
    const holder = failsafePrimary(reporters);
    const isKnown = holder !== null || votesForNoHolder > 0 || nodes.every(isKnownNotPrimary);
    return { isKnown, holder };
  }

  const countVotes = (name: string | null): number => votes.filter((vote) => vote === name).length;
  const tied = [...new Set(votes)].filter((name) => countVotes(name) === favourite.votes);
  const best = tied.length > 1 ? (findNewestPrimary(reporters, tied) ?? favourite.value) : favourite.value;
  return { isKnown: true, holder: { name: best, node: nodes.find((node) => node.name === best) ?? null } };
}

/** Returns the members whose reports count: those that answer now or, if none does, those that answered recently. */
export function selectResponsiveNodes(nodes: readonly PatroniNode[]): readonly PatroniNode[] {
  const current = nodes.filter((node) => node.presence === 'current');
  return current.length > 0 ? current : nodes.filter((node) => node.status !== null);
}

/** Whether the member can tell who holds the leader key, or that no member does. */
function canVote({ status }: PatroniNode, nodes: readonly PatroniNode[]): boolean {
  if (status === null) return false;
  if (status.cluster !== null) return true;
  // A member that cannot read the DCS reports no leader. Ignore that while a primary still sees itself holding the key.
  if (isCutOffFromDcs(status)) return !nodes.some(holdsKeyInOwnView);
  // The key is held, but the member list could not be fetched, so only a leader can vote: for itself.
  return reportsPrimary(status) || status.role === 'standby_leader';
}

/** Returns the holder according to a member that can vote; null if it says that there is none. */
function readVote({ name, status }: PatroniNode, nodes: readonly PatroniNode[]): string | null {
  if (status === null || status.clusterUnlocked) return null; // "unlocked" is Patroni's word for a free leader key
  // Without a member list, only a leader may vote (see `canVote`), and it votes for itself.
  if (status.cluster === null) return name;

  const row = status.cluster.members.find((member) => isLeaderRole(member.role));
  return row === undefined ? null : (findPatroniNode(nodes, row.name, row.host)?.name ?? row.name);
}

/** Whether the member cannot read the DCS. It then reports no cluster and no leader (patroni/api.py, get_postgresql_status). */
export const isCutOffFromDcs = ({ clusterUnlocked, cluster }: PatroniProbeResult): boolean =>
  clusterUnlocked && cluster === null;

const holdsKeyInOwnView = ({ presence, status }: PatroniNode): boolean =>
  presence === 'current' && reportsPrimary(status) && status?.clusterUnlocked === false && status.cluster !== null;

/** Whether the member is down, not up yet, or reports a non-primary role. If that is true of all members, writes certainly fail. */
function isKnownNotPrimary(node: PatroniNode): boolean {
  if (isKnownDown(node)) return true;

  const isPostgresPrimary = node.database.status?.inRecovery === false;
  if (isPostgresPrimary) return false;
  if (isNotUpYet(node.presence, node.reading)) return true;
  return node.presence === 'current' && !reportsPrimary(node.status);
}

/** In failsafe mode the primary keeps its role while the DCS is unreachable (Patroni docs, dcs_failsafe_mode.rst). */
function failsafePrimary(reporters: readonly PatroniNode[]) {
  const node = reporters.find(({ status }) => status?.failsafe === true && reportsPrimary(status));
  return node === undefined ? null : { name: node.name, node };
}

function findNewestPrimary(reporters: readonly PatroniNode[], tied: readonly (string | null)[]): string | null {
  const primaries = reporters.filter((reporter) => tied.includes(reporter.name) && reportsPrimary(reporter.status));
  const [newest] = primaries.toSorted((a, b) => (b.status?.timeline ?? 0) - (a.status?.timeline ?? 0));
  return newest?.name ?? null;
}

/** Returns each member's row in the freshest cluster view: the leader's, or else that of any responsive member. */
export function indexPatroniClusterRows(
  nodes: readonly PatroniNode[],
  leader: PatroniNode | null,
): ReadonlyMap<string, PatroniClusterRow> {
  const reporters = selectResponsiveNodes(nodes);
  const leaderView = leader !== null && reporters.includes(leader) ? leader.status?.cluster : null;
  const view = leaderView ?? reporters.find((reporter) => reporter.status?.cluster)?.status?.cluster;
  const rows = view?.members ?? [];
  return new Map(rows.map((row) => [findPatroniNode(nodes, row.name, row.host)?.name ?? row.name, row]));
}

/** Whether a leader accepts writes. `value` is null if unknown. */
export type Writability = {
  readonly value: boolean | null;
  /** The leader of a standby cluster is not meant to accept writes. */
  readonly isStandby?: true;
  /** Absent if there is nothing to report, or another rule reports it. */
  readonly problem?: PatroniMemberProblem & { readonly level: 'down' | 'degraded' | 'unknown' };
};

/** A verdict reason about one member. `text` is worded to follow the member's name. */
export type PatroniMemberProblem = {
  readonly code: CodeOf<'patroni'>;
  readonly text: string;
  readonly fix?: Fix;
  /** The replication slot that the problem is about. */
  readonly slot?: string;
};

const writable: Writability = { value: true };

const unwritable = (problem: PatroniMemberProblem): Writability => ({
  value: false,
  problem: { ...problem, level: 'down' },
});

const uncertain = (problem: PatroniMemberProblem): Writability => ({
  value: null,
  problem: { ...problem, level: 'degraded' },
});

/** Patroni replaces a lost sync standby in its next cycle; `loop_wait` defaults to 10 s. */
const standbyReplacementMs = 10_000;

const holderPrefix = 'holds the leader key, but its Postgres';

/** The leader accepts writes if it is running, not in recovery, not read-only, and not waiting for a missing standby. */
export function assessWritability(leader: PatroniNode, nodes: readonly PatroniNode[]): Writability {
  if (leader.presence === 'gone') return { value: false };

  const { status } = leader.database;
  if (status === null) return inferWritability(leader);
  if (status.inRecovery && leader.status?.role === 'standby_leader') return { value: false, isStandby: true };
  if (status.inRecovery)
    return unwritable({ code: 'patroni.in-recovery', text: `${holderPrefix} is still in recovery` });
  if (status.readOnly)
    return unwritable({ code: 'patroni.read-only', text: 'is read-only (default_transaction_read_only)' });
  return assessSyncWaits(leader, status, nodes);
}

/** Judges a leader whose Postgres has not answered, by what Patroni reports and by how the connection failed. */
function inferWritability(leader: PatroniNode): Writability {
  const postgresPresence = leader.database.presence;
  const isPatroniAnswering = leader.presence === 'current';
  const state = leader.status?.state ?? 'running';
  if (isPatroniAnswering && state !== 'running')
    return unwritable({ code: 'patroni.postgres-not-running', text: `${holderPrefix} is ${state}` });

  // The holder of the leader key may still be starting: after a power cut, etcd renews every lease when it starts
  // (server/lease/lessor.go, Promote).
  if (isNotUpYet(postgresPresence, leader.postgres))
    return unwritable({ code: 'patroni.postgres-not-running', text: `${holderPrefix} is starting`, fix: 'Wait.' });
  if (!isPatroniAnswering) return { value: postgresPresence === 'refusing' ? false : null };

  if (postgresPresence === 'refusing')
    return unwritable({ code: 'patroni.postgres-refused', text: `${holderPrefix} refuses connections` });
  if (postgresPresence === 'pending' || postgresPresence === 'late') return { value: null };
  return { value: null, problem: unavailablePostgresProblem(leader, holderPrefix) };
}

/** Error codes which mean that paws-top had no address or no password. The server was never queried, and may be healthy. */
const neverAskedCodes: readonly (string | undefined)[] = ['unreachable.no-endpoint', 'unauthorized.no-password'];

export const unavailablePostgresProblem = ({ postgres: { problem } }: PatroniNode, subject: string) =>
  ({
    code: 'patroni.postgres-unavailable',
    level: neverAskedCodes.includes(problem?.code) ? 'unknown' : 'degraded',
    text: `${subject} cannot be queried: ${sanitizeLine(problem?.message ?? 'no answer')}`,
  }) as const;

/**
 * Checks whether enough sync standbys confirm the leader's commits. Without strict mode, Patroni clears
 * synchronous_standby_names when no standby is left, so that none is needed (replication_modes.rst).
 */
function assessSyncWaits(leader: PatroniNode, status: PostgresProbeResult, nodes: readonly PatroniNode[]): Writability {
  const waitingCommits = status.waitingForSync;
  const listedStreams = listedStreamsOf(leader) ?? leader.status?.streams ?? [];
  // Postgres keeps listing a frozen standby for a while. Once commits wait, a standby known to be down is not counted.
  const streams = listedStreams.filter(
    ({ name, address }) => waitingCommits === 0 || findPatroniNode(nodes, name, address)?.presence !== 'gone',
  );
  const { needed, confirming, stall, waitedMs } = assessCommits(status, streams);
  if (confirming.length < needed) return assessMissingSyncStandby(leader, waitingCommits, nodes);

  const isStalled = waitingCommits > 0 && stall !== null;
  if (!isStalled) return writable;

  const standbys = formatList(
    confirming.map((stream) => findPatroniNode(nodes, stream.name, stream.address)?.name ?? stream.name),
  );
  const text = `has ${plural(waitingCommits, 'commit')} waiting up to ${formatElapsed(waitedMs)} for confirmation from ${sanitizeLine(standbys)}`;
  const fix = `Restart ${sanitizeLine(standbys)}; Patroni then picks another sync standby`;
  const problem = { code: 'patroni.sync-standby-stalled', text, fix } as const;
  // `stall` is `degraded` after a short wait, when the leader still counts as writable, and `down` after a long one.
  return stall === 'degraded' ? { value: true, problem: { ...problem, level: 'degraded' } } : unwritable(problem);
}

/** Judges a leader that lacks a required sync standby. It counts as unwritable once commits wait and no replacement is due. */
function assessMissingSyncStandby(
  leader: PatroniNode,
  waitingCommits: number,
  nodes: readonly PatroniNode[],
): Writability {
  const code = 'patroni.sync-standby-missing';
  if (waitingCommits === 0) return uncertain({ code, text: 'has no sync standby: the next commit will wait for one' });

  const text = `has ${plural(waitingCommits, 'commit')} waiting for a missing sync standby`;
  const isRecentlyLost = nodes.some(
    (node) => node !== leader && node.presence !== 'current' && (node.silentMs ?? Infinity) < standbyReplacementMs,
  );
  if (isRecentlyLost) return uncertain({ code, text: `${text}; Patroni picks another in its next cycle` });

  const fix =
    'Start a replica, because synchronous_mode_strict allows no commit without one. To see their states and tags, run: patronictl list';
  return unwritable({ code, text, fix });
}
