/** Judges PgBouncer: reports pauses, pools that are stuck or have waiting clients, and poolers that miss the leader. */

import { formatDuration, formatElapsed, formatList, plural, sanitizeLine } from '../../base/format.ts';
import { findWorstLevel, type Level } from '../../base/levels.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { Finding, FindingId } from '../../model/finding.ts';
import { type CodeOf, type Fix, prefixFix } from '../../model/finding.ts';
import { createReason, proxyProblemReasons } from '../../model/member-reasons.ts';
import { addMemberAvailability, commonRowFields, type MemberWithAvailability } from '../../model/presence.ts';
import type { MemberRowBase } from '../../model/report.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { explainStalledSessions, formatClientName, postgresPrimariesIn, postgresServersIn } from '../postgres/index.ts';
import type { DependencyAssessments } from '../system.ts';
import type { PgbouncerPool, PgbouncerStatus } from './parse-status.ts';

export type PgbouncerRow = MemberRowBase & {
  readonly paused: boolean | null;
  /** Set for PgBouncer before 1.19, which reports paused databases but not a global pause. */
  readonly isGlobalPauseUnknown?: true;
  readonly clients: number | null;
  readonly waiting: number | null;
  readonly waitedMs: number | null;
  /** Number of server connections. */
  readonly servers: number | null;
  /** The targets of the server connections: member names, or addresses that belong to no member. */
  readonly to: readonly string[];
  readonly latencyMs: number | null;
};

export type PgbouncerReport = { readonly verdict: Level; readonly members: readonly PgbouncerRow[] };

type PgbouncerNode = MemberWithAvailability<ProbedMember<PgbouncerStatus>>;

/** Shorter client waits are normal for a working pool. */
const longWaitMs = 1_000;
/** A connection without traffic for this long counts as stuck. The threshold is the same as for a lock wait. */
const stuckAfterMs = 8_000;

export function assessPgbouncer(
  snapshot: Snapshot,
  assessments: DependencyAssessments,
): { readonly report: PgbouncerReport; readonly reasons: readonly Finding[] } | null {
  if (!snapshot.pgbouncer?.length) return null;

  const nodes = addMemberAvailability(snapshot.pgbouncer, snapshot);
  const reasons = [
    ...proxyProblemReasons('pgbouncer', nodes, snapshot, listDatabases),
    ...nodes.flatMap((node) => poolReasons(node, snapshot)),
    ...staleLeaderReasons(nodes, postgresServersIn(snapshot), postgresPrimariesIn(assessments)),
  ];
  return {
    report: { verdict: findWorstLevel(reasons), members: nodes.map((node) => buildRow(node, snapshot)) },
    reasons,
  };
}

const listDatabases = ({ reading }: PgbouncerNode): readonly string[] =>
  (reading.value?.databases ?? []).map(({ name }) => name);

const currentStatusOf = (node: PgbouncerNode): PgbouncerStatus | null =>
  node.presence === 'current' ? node.status : null;

function nameDatabases(databases: PgbouncerStatus['databases']): string {
  const names = formatList(databases.map(({ name }) => sanitizeLine(name)));
  return databases.length === 1 ? `database ${names}` : `databases ${names}`;
}

function poolReasons(node: PgbouncerNode, snapshot: Snapshot): readonly Finding[] {
  const status = currentStatusOf(node);
  if (status === null) return [];

  const reason = (code: CodeOf<'pgbouncer'>, level: Level, text: string) =>
    createReason(code, level, node.name, `${node.name} ${text}`);
  if (status.paused) return [reason('pgbouncer.paused', 'down', 'is paused: its clients wait until it is resumed')];

  const paused = status.databases.filter((database) => database.paused);
  const disabled = status.databases.filter((database) => database.disabled);
  const running = status.pools.filter(({ database }) => !paused.some(({ name }) => name === database));

  // A global pause closes every server connection, but so does a database that refuses them.
  const mayBePaused = status.isGlobalPauseUnknown && status.pools.every(({ servers }) => servers === 0);
  const pauseHint = mayBePaused ? '; PgBouncer may be paused, which this version does not report: try "Resume"' : '';
  const pausedText = `has paused ${nameDatabases(paused)}: clients wait until the pause is ended`;
  const disabledText = `has disabled ${nameDatabases(disabled)}: new clients are rejected`;

  return [
    ...(paused.length > 0 ? [reason('pgbouncer.database-paused', 'down', pausedText)] : []),
    ...(disabled.length > 0 ? [reason('pgbouncer.database-disabled', 'degraded', disabledText)] : []),
    ...running.map((pool) => judgePool(node.name, pool, pauseHint, snapshot)).filter((finding) => finding !== null),
  ];
}

/**
 * Reports a pool whose connections are all stuck, even before a client asks for one, and a pool whose clients wait.
 * A pool's holders are the clients that keep a server connection without traffic; they are listed only if none is free.
 */
function judgePool(member: string, pool: PgbouncerPool, pauseHint: string, snapshot: Snapshot): Finding | null {
  const { waiting, waitedMs } = pool;
  const login = `${sanitizeLine(pool.database)} as ${sanitizeLine(pool.user)}`;
  const hasQueue = waiting > 0 && waitedMs >= longWaitMs;
  const explanation = explainHolders(pool, snapshot);

  if (explanation !== null && isExhausted(pool)) {
    const queue = hasQueue ? `, and ${plural(waiting, 'client')} waiting up to ${formatDuration(waitedMs)}` : '';
    const text = `${member} has no free connection to ${login}${queue}: ${explanation.text}`;
    const level = hasQueue ? 'down' : explanation.level;
    // A mere note gets neither advice nor a cause.
    if (level === 'ok') return createReason('pgbouncer.pool-exhausted', level, member, text);
    return withCause(createReason('pgbouncer.pool-exhausted', level, member, text, explanation.fix), explanation.cause);
  }

  if (!hasQueue) return null;
  const queue = `${plural(waiting, 'client')} waiting for a connection to ${login} (longest wait ${formatDuration(waitedMs)})`;
  const detail = explanation === null ? pauseHint : `: ${explanation.text}`;
  const text = `${member} has ${queue}${detail}`;
  return withCause(
    createReason('pgbouncer.clients-waiting', 'degraded', member, text, explanation?.fix),
    explanation?.cause,
  );
}

function isExhausted({ sessionClients, servers, holders = [] }: PgbouncerPool): boolean {
  const isSessionMode = sessionClients !== undefined;
  if (isSessionMode) return false; // the clients that have a connection keep working
  return holders.length === servers && holders.every(({ quietMs }) => quietMs >= stuckAfterMs);
}

const withCause = (finding: Finding, cause: FindingId | undefined): Finding =>
  cause === undefined ? finding : { ...finding, cause };

type HolderExplanation = {
  readonly text: string;
  readonly fix: Fix;
  /**
   * The severity while no client waits: `ok` for workers that take turns at a lock by design, `degraded` for running
   * statements, and otherwise `down`.
   */
  readonly level: Level;
  readonly cause?: FindingId;
};

/**
 * Explains why clients occupy a pool's connections without traffic; null if no client does. PostgreSQL's probe groups
 * stalled sessions, and this describes the group that has most of the pool's connections (matched by pid).
 */
function explainHolders({ holders = [], servers }: PgbouncerPool, snapshot: Snapshot): HolderExplanation | null {
  if (holders.length === 0) return null;

  const byPid = new Map(holders.map((holder) => [holder.pid, holder]));
  const [largest] = listStalledGroups(snapshot, [...byPid.keys()]);
  const firstPid = largest?.group.pids[0];
  const holder = firstPid === undefined ? undefined : byPid.get(firstPid);
  if (largest === undefined || holder === undefined) return explainQuietHolders(holders, servers, snapshot);

  // PostgreSQL sees only the pooler's address, so the client's own address is put in its place.
  const { session, pids, waits } = largest.group;
  const { text, fix } = explainStalledSessions(
    { ...largest.group, session: { ...session, address: holder.address } },
    snapshot.clients,
  );
  // `waits` is set if the sessions wait for a lock, and `waits.by` is the session that blocks them.
  const isRunning = waits === undefined && session.state === 'active';
  const problemLevel = isRunning ? 'degraded' : 'down';
  const level = waits?.isByDesign ? 'ok' : problemLevel;
  const explanation = {
    text: `${describeShare(pids.length, servers)} held by ${text}`,
    fix: prefixFix(`On ${largest.name}:`, fix),
    level,
  } as const;

  // If the server reports a lock wait behind the same blocker, name that finding as the cause of this one.
  const blocker = largest.reading.value?.held?.locks?.by;
  if (blocker == null || blocker.pid !== waits?.by?.pid) return explanation;
  const system = snapshot.patroni?.some(({ name }) => name === largest.name) ? 'patroni' : 'postgres';
  return { ...explanation, cause: { code: `${system}.lock-wait`, member: largest.name } };
}

/** Lists the stalled groups of all servers that answer, each reduced to the sessions in `poolPids`, the largest first. */
function listStalledGroups(snapshot: Snapshot, poolPids: readonly number[]) {
  const servers = postgresServersIn(snapshot).filter(({ reading }) => reading.status === 'ok');
  const groups = servers.flatMap(({ name, reading }) =>
    (reading.value?.held?.stalled ?? []).map((group) => {
      const pids = group.pids.filter((pid) => poolPids.includes(pid));
      return { name, reading, group: { ...group, pids } };
    }),
  );
  return groups.sort((a, b) => b.group.pids.length - a.group.pids.length);
}

/** PostgreSQL reports none of these sessions as stalled, so only PgBouncer's view of the clients is available. */
function explainQuietHolders(
  holders: NonNullable<PgbouncerPool['holders']>,
  servers: number,
  snapshot: Snapshot,
): HolderExplanation {
  const names = new Set(holders.map((client) => formatClientName(client, snapshot.clients) || 'a local client'));
  const clients = names.size > 3 ? plural(names.size, 'client') : formatList([...names]);
  const quiet = formatElapsed(Math.min(...holders.map(({ quietMs }) => quietMs)));
  const text = `${describeShare(holders.length, servers)} held by ${clients}, without traffic for ${quiet}`;
  const fix =
    'Make these clients release their connections (SHOW SERVERS lists them), or raise pool_size and run RELOAD';
  // The holders may be running statements.
  return { text, fix, level: 'degraded' };
}

function describeShare(count: number, servers: number): string {
  if (servers === 1) return 'the only connection of the pool is';
  if (count === servers) return `all ${servers} connections of the pool are`;
  return `${count} of the ${servers} connections of the pool ${count === 1 ? 'is' : 'are'}`;
}

/**
 * Reports poolers that are connected to database servers while no pooler is connected to the leader. Poolers are judged
 * together, because a per-node pooler or a read pool may rightly connect only to replicas.
 */
function staleLeaderReasons(
  nodes: readonly PgbouncerNode[],
  databases: readonly ProbedMember<unknown>[],
  leaders: readonly string[],
): readonly Finding[] {
  const open: { node: PgbouncerNode; member: string; count: number }[] = [];
  for (const node of nodes) {
    for (const [address, count] of Object.entries(currentStatusOf(node)?.open ?? {})) {
      const member = findMemberByAddress(databases, address)?.name;
      if (member !== undefined) open.push({ node, member, count });
    }
  }

  if (leaders.length === 0 || open.some(({ member }) => leaders.includes(member))) return [];
  return open.map(({ node, member, count }) => {
    const text = `${node.name} has ${plural(count, 'connection')} to ${member} but none to the leader (${formatList(leaders)})`;
    return createReason('pgbouncer.no-leader-connection', 'degraded', node.name, text);
  });
}

function buildRow(node: PgbouncerNode, snapshot: Snapshot): PgbouncerRow {
  const status = currentStatusOf(node);
  const sum = (field: 'clients' | 'waiting' | 'servers') =>
    status === null ? null : status.pools.reduce((total, pool) => total + pool[field], 0);
  const servers = postgresServersIn(snapshot);
  const to = Object.keys(status?.open ?? {}).map((address) => {
    const member = findMemberByAddress(servers, address) ?? findMemberByAddress(snapshot.haproxy ?? [], address);
    return member?.name ?? address;
  });

  return {
    ...commonRowFields(node, snapshot.at),
    paused: status && (status.paused || status.databases.some(({ paused }) => paused)),
    ...(status?.isGlobalPauseUnknown ? { isGlobalPauseUnknown: true } : {}),
    clients: sum('clients'),
    waiting: sum('waiting'),
    waitedMs: status && Math.max(0, ...status.pools.map(({ waitedMs }) => waitedMs)),
    servers: sum('servers'),
    to: [...new Set(to)],
    latencyMs: node.reading.roundTripMs ?? node.reading.tookMs,
  };
}

export function listConfiguredHosts({ pgbouncer }: Snapshot, pooler: string): readonly string[] {
  const databases = pgbouncer?.find(({ name }) => name === pooler)?.reading.value?.databases ?? [];
  return [...new Set(databases.flatMap(({ host }) => host?.split(',') ?? []))];
}
