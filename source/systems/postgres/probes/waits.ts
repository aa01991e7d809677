/**
 * The graph of who waits for whom on one server, and what in it holds up clients or replication. It is a list of trees:
 * the root of each is a blocking session or prepared transaction, and a node's children are the sessions that wait for
 * it.
 */
import {
  arrayOrEmpty,
  isUnknownRecord,
  numberOrNull,
  numberOrZero,
  stringOrEmpty,
  stringOrNull,
  type UnknownRecord,
} from '../../../base/fields.ts';
import { buildWaitTrees, flattenWaitTree, type WaitTree } from '../../contract/sessions.ts';
import type {
  Blockage,
  BlockingSession,
  LockWait,
  PostgresClientIdentity,
  ServerWaits,
  SessionKind,
  StalledSessions,
} from '../types.ts';
import { blockedBySql, isWaitingSql, sessionFieldsSql } from './session-sql.ts';

/** Shorter waits are normal under load. */
export const longWaitMs = 8_000;

/**
 * Reads the waiters and their blockers. A lock wait is measured from `waitstart` (PostgreSQL 14+), or else from the
 * start of the query. WAL replay has no query, so its last replayed commit is used. Only 20 blockers are read per
 * waiter, because everything ahead in a queue counts as a blocker. A prepared transaction's locks have no pid, and are
 * found through the lock on its own transaction ID (manual, "pg_locks").
 */
export const waitGraphQuery = `
with locks as materialized (select * from pg_locks),
  wanted as materialized (select *, (to_jsonb(locks) ->> 'waitstart')::timestamptz as since from locks where not granted),
  waiting as materialized (select pid, (${blockedBySql})[1:20] as blockers from pg_stat_activity as session where ${isWaitingSql})
select (
  select json_agg(json_build_object(${sessionFieldsSql}, 'blockers', blockers, 'mode', mode,
    'wait', case when blockers is not null then wait_event end, 'waitType', wait_event_type,
    'transactionMs', extract(epoch from clock_timestamp() - xact_start) * 1000,
    'waitedMs', extract(epoch from clock_timestamp()
      - coalesce(since, query_start, case when backend_type = 'startup' then pg_last_xact_replay_timestamp() end)) * 1000))
  from pg_stat_activity left join waiting using (pid) left join wanted using (pid)
  where blockers is not null or pid in (select unnest(blockers) from waiting)) as sessions, (
  select json_agg(json_build_object('gid', gid, 'database', xact.database,
    'ms', extract(epoch from clock_timestamp() - prepared) * 1000,
    'waiters', array(select wanted.pid from locks as held join wanted
      on (held.locktype, held.database, held.relation, held.transactionid, held.classid, held.objid) is not distinct from
        (wanted.locktype, wanted.database, wanted.relation, wanted.transactionid, wanted.classid, wanted.objid)
      where held.pid is null and held.virtualtransaction in (
        select virtualtransaction from locks where pid is null and transactionid = xact.transaction))))
  from pg_prepared_xacts as xact) as prepared`;

type Wait = {
  /** The wait event, such as `relation` or `advisory`. */
  readonly event: string;
  readonly isForLock: boolean;
  readonly mode: string | null;
  /** Null if PostgreSQL does not tell. */
  readonly ms: number | null;
};

type WaitNode = {
  readonly session: BlockingSession;
  readonly transactionMs: number;
  readonly wait: Wait | null;
  readonly blockers: WaitNode[];
};

export type WaitGraph = readonly WaitTree<WaitNode>[];

export const parseClientIdentity = ({ application, address }: UnknownRecord): PostgresClientIdentity => ({
  application: stringOrEmpty(application),
  ...(typeof address === 'string' ? { address } : {}),
});

export const parseSession = (row: UnknownRecord): BlockingSession => ({
  ...parseClientIdentity(row),
  pid: numberOrZero(row.pid),
  kind: (stringOrNull(row.kind) ?? 'client') as SessionKind,
  state: stringOrEmpty(row.state),
  ms: Math.round(numberOrZero(row.ms)),
});

function parseNode(row: UnknownRecord): WaitNode {
  const event = stringOrNull(row.wait);
  const isForLock = row.waitType === 'Lock';
  return {
    session: parseSession(row),
    transactionMs: numberOrZero(row.transactionMs),
    wait: event === null ? null : { event, isForLock, mode: stringOrNull(row.mode), ms: numberOrNull(row.waitedMs) },
    blockers: [],
  };
}

function parsePreparedNode(row: UnknownRecord): WaitNode {
  const prepared = { gid: stringOrEmpty(row.gid), database: stringOrEmpty(row.database) };
  const session = { ...parseSession({ ms: row.ms, kind: 'prepared', state: 'prepared' }), prepared };
  return { session, transactionMs: session.ms, wait: null, blockers: [] };
}

/** What pg_blocking_pids returns for a prepared transaction. */
const preparedTransactionPid = 0;

/** Builds the graph from the result of `waitGraphQuery`. */
export function parseWaitGraph({ sessions, prepared }: UnknownRecord): WaitGraph {
  const rows = arrayOrEmpty(sessions).filter(isUnknownRecord);
  const byPid = new Map(rows.map((row) => [row.pid, parseNode(row)]));
  const transactions = arrayOrEmpty(prepared)
    .filter(isUnknownRecord)
    .map((row) => ({ node: parsePreparedNode(row), waiters: arrayOrEmpty(row.waiters) }));

  for (const row of rows) {
    const pids = arrayOrEmpty(row.blockers);
    const blockers = pids.map((pid) => byPid.get(pid)).filter((node) => node !== undefined);
    if (pids.includes(preparedTransactionPid)) {
      const holding = transactions.filter(({ waiters }) => waiters.includes(row.pid));
      blockers.push(...holding.map(({ node }) => node));
    }
    blockers.sort(hardestToEndFirst);
    byPid.get(row.pid)?.blockers.push(...blockers);
  }

  const nodes = [...byPid.values(), ...transactions.map(({ node }) => node)];
  return buildWaitTrees(nodes, ({ blockers }) => blockers);
}

/** Sorts backups first, because ending the other holders would release no waiter; then the oldest transactions. */
const hardestToEndFirst = (a: WaitNode, b: WaitNode): number =>
  Number(b.session.kind === 'backup') - Number(a.session.kind === 'backup') || b.transactionMs - a.transactionMs;

/**
 * Returns how long a session has waited. For WAL replay, and if PostgreSQL does not tell, this is only an upper bound:
 * no wait can be older than its oldest blocker.
 */
function estimateWaitedMs({ session, wait, blockers }: WaitNode): number {
  if (wait === null) return 0;
  if (session.kind !== 'replay' && wait.ms !== null) return wait.ms;

  const oldestBlockerMs = Math.max(0, ...blockers.map((node) => node.transactionMs));
  return Math.min(wait.ms ?? Number.POSITIVE_INFINITY, oldestBlockerMs);
}

/**
 * Whether a wait holds up no application by itself. Advisory locks are how workers take turns. Concurrent index builds wait for
 * virtual transactions, and SHARE UPDATE EXCLUSIVE conflicts with no read or write (manual, "Explicit Locking").
 */
const isByDesign = ({ session, wait }: WaitNode): boolean =>
  !(session.kind === 'client' || isReplication(session)) ||
  wait?.event === 'advisory' ||
  wait?.event === 'virtualxid' ||
  wait?.mode === 'ShareUpdateExclusiveLock';

const isReplication = ({ kind }: BlockingSession): boolean => kind === 'replay' || kind === 'subscription';

/**
 * Lists the sessions that have waited long, or are queued behind one that has. The latter count because clients with a
 * lock_timeout never wait long themselves, although their queue does not move.
 */
function findHeldUp({ node, waiters }: WaitTree<WaitNode>, aheadMs = 0): readonly WaitNode[] {
  const ms = Math.max(aheadMs, estimateWaitedMs(node));
  const below = waiters.flatMap((waiter) => findHeldUp(waiter, ms));
  const isHeldUp = node.wait !== null && node.session.kind !== 'monitor' && ms >= longWaitMs;
  return isHeldUp ? [node, ...below] : below;
}

/**
 * Returns the blocker (`by`), and the `head` of its queue: the waiter for its table lock with the most sessions behind
 * it.
 */
function findBlockage({ node, waiters }: WaitTree<WaitNode>): Blockage {
  // The root waits itself if its blocker has just ended, or in a deadlock.
  if (node.wait !== null) return { by: null };

  const [head] = waiters
    .filter((waiter) => waiter.node.wait?.event === 'relation')
    .map((waiter) => ({ ...waiter.node.session, behind: flattenWaitTree(waiter).length - 1 }))
    .sort((a, b) => b.behind - a.behind);
  return head === undefined ? { by: node.session } : { by: node.session, head };
}

function toLockWait(tree: WaitTree<WaitNode>): LockWait {
  const waiters = flattenWaitTree(tree).filter(({ wait, session }) => wait !== null && session.kind !== 'monitor');
  const longestWaitMs = Math.max(...waiters.map(estimateWaitedMs));
  return { sessions: waiters.length, ms: Math.round(longestWaitMs), ...findBlockage(tree) };
}

/** Classifies each tree by what it holds up, and keeps the largest of each class. */
export function summarizeWaits(graph: WaitGraph): ServerWaits {
  const waits: { -readonly [Key in keyof ServerWaits]: ServerWaits[Key] } = {};
  const largestFirst = graph.toSorted((a, b) => flattenWaitTree(b).length - flattenWaitTree(a).length);
  for (const tree of largestFirst) {
    const heldUp = findHeldUp(tree);
    if (heldUp.length === 0) continue;

    const victims = heldUp.filter((node) => !isByDesign(node));
    const replication = victims.find(({ session }) => isReplication(session));
    if (replication !== undefined) {
      const isLogical = replication.session.kind === 'subscription';
      waits.replication ??= { ...toLockWait(tree), isLogical, isBlockerCertain: replication.wait?.isForLock === true };
    } else if (victims.length > 0) waits.locks ??= toLockWait(tree);
    else waits.expected ??= toLockWait(tree);
  }
  return waits;
}

/** Groups the sessions that keep their connection busy by their client and by what they wait for. The largest group is first. */
export function groupStalledSessions(
  sessions: readonly BlockingSession[],
  graph: WaitGraph,
): readonly StalledSessions[] {
  const waitsByPid = new Map<number, StalledSessions['waits']>();
  for (const tree of graph) {
    const blockage = findBlockage(tree);
    for (const node of flattenWaitTree(tree))
      if (node.wait !== null) waitsByPid.set(node.session.pid, { ...blockage, isByDesign: isByDesign(node) });
  }

  const toGroupKey = ({ application, kind, state, pid }: BlockingSession): string => {
    const waits = waitsByPid.get(pid);
    return JSON.stringify([application, kind, state, waits?.by?.pid, waits?.isByDesign]);
  };

  const groups: StalledSessions[] = [];
  for (const members of Map.groupBy(sessions, toGroupKey).values()) {
    // The most recent session stands for the group. It keeps its address only if all the others have the same.
    const { address, ...youngest } = members.reduce((a, b) => (b.ms < a.ms ? b : a));
    const hasOneAddress = address !== undefined && members.every((member) => member.address === address);
    const session = hasOneAddress ? { ...youngest, address } : youngest;
    const group = { session, pids: members.map(({ pid }) => pid) };
    const waits = waitsByPid.get(session.pid);
    groups.push(waits === undefined ? group : { ...group, waits });
  }
  return groups.sort((a, b) => b.pids.length - a.pids.length);
}
