/**
 * Words the problems of a PostgreSQL server that hold up its clients, such as lock waits, exhausted connections and
 * unused replication slots, and chooses their fixes. Clusters with and without Patroni share this code.
 */

import { formatBytes, formatElapsed, formatList, plural, sanitizeLine } from '../../base/format.ts';
import { quoteLiteral, shell } from '../../base/quoting.ts';
import type { Fix } from '../../model/finding.ts';
import { type Condition, conditionOf, type FindingCode } from '../../model/finding.ts';
import { postgresRiskyFixes } from '../advice/risky-fixes/postgres.ts';
import type {
  Blockage,
  BlockingSession,
  LockWait,
  PostgresClientIdentity,
  PostgresProbeResult,
  ServerWaits,
  SessionKind,
  StalledSessions,
} from './types.ts';

/** A problem of one server. `code` lacks the system's prefix, and `text` is worded to follow the server's name. */
export type ServerProblem<Code = Condition<'postgres'> & Condition<'patroni'>> = {
  readonly code: Code;
  readonly text: string;
  readonly fix?: Fix;
  readonly slot?: string;
};

/** A problem makes the server degraded, unless it has the level `ok`, which makes it a mere note. */
type ClientProblem = ServerProblem & { readonly level?: 'ok' };

/** Container names by address. */
type ContainerNames = Readonly<Record<string, string>> | undefined;

/**
 * Lists the problems that block, or will block, clients of a writable database. Only slots in `nonMemberSlots` are
 * checked, because a missing member is reported separately. `containers` maps addresses to container names.
 */
export function findPostgresClientProblems(
  server: PostgresProbeResult,
  nonMemberSlots: readonly string[],
  containers: ContainerNames,
  howToRaiseLimit: string | null,
): readonly ClientProblem[] {
  const { held: conditions, slots = [], partlyRestored } = server;
  const problems: ClientProblem[] = [];

  if (partlyRestored !== undefined) {
    const text = `has incomplete data in ${formatList(partlyRestored.map(sanitizeLine))}: an in-place restore has not completed`;
    const fix = `Unless the restore is still running, repeat it, with another file if that one failed to load: ${formatRepeatCommand(partlyRestored)}`;
    problems.push({ code: 'partial-restore', text, fix });
  }

  problems.push(...describeWaits(conditions ?? {}, containers));
  if (conditions?.full || conditions?.crowded)
    problems.push(describeConnectionShortage(server, containers, howToRaiseLimit));

  const oldTransaction = conditions?.old;
  if (oldTransaction !== undefined) {
    const text = `cannot vacuum dead rows: ${nameSession(oldTransaction, containers)} has had a transaction open for ${formatElapsed(oldTransaction.ms)}`;
    problems.push({ code: 'old-transaction', text, fix: adviseOn({ by: oldTransaction }, containers) });
  }

  return [...problems, ...slots.filter(({ name }) => nonMemberSlots.includes(name)).map(slotProblem)];
}

/**
 * Describes a server that is (nearly) out of connections. It blames a group of stalled sessions if that holds at least
 * half of the connections, and otherwise the heaviest client and each other one that has at least a tenth.
 */
function describeConnectionShortage(
  { held: conditions, connections, maxConnections }: PostgresProbeResult,
  containers: ContainerNames,
  howToRaiseLimit: string | null,
): ServerProblem {
  // `crowded` is set when connections are nearly used up, and `full` as well when none is left.
  const ordinaryRoleLimit = conditions?.crowded?.of;
  const code = conditions?.full ? 'connections-exhausted' : 'connections-high';
  const usage = conditions?.full
    ? `accepts no new clients: all ${maxConnections} connections are in use or reserved for superusers`
    : `is running out of connections: ${connections} of ${ordinaryRoleLimit} are in use`;

  const largestStalledGroup = conditions?.stalled?.[0];
  if (largestStalledGroup !== undefined && largestStalledGroup.pids.length >= (connections ?? maxConnections) / 2) {
    const { text, fix } = explainStalledSessions(largestStalledGroup, containers);
    return { code, text: `${usage}; ${largestStalledGroup.pids.length} are held by ${text}`, fix };
  }

  const heaviestClients = conditions?.crowded?.by ?? [];
  const shares = heaviestClients
    .filter((client, index) => index === 0 || client.connections >= (connections ?? 0) / 10)
    .map((client) => {
      const name = formatClientName(client, containers) || 'a client in its container';
      return `${name} has ${client.connections}`;
    });
  const how = howToRaiseLimit === null ? '' : ` (${howToRaiseLimit})`;
  return {
    code,
    text: shares.length === 0 ? usage : `${usage}; ${formatList(shares)}`,
    fix: `Make the clients' pools smaller, or raise max_connections${how} and restart, on any standbys first`,
  };
}

/** Lists what a server refused to tell, followed by its distinct error messages. */
export function describeRefusals(refusals: Readonly<Record<string, string>>): string {
  const subjects = formatList(Object.keys(refusals));
  const messages = [...new Set(Object.values(refusals))];
  return sanitizeLine(`${subjects}: ${messages.join('; ')}`);
}

type Slot = NonNullable<PostgresProbeResult['slots']>[number];

function slotProblem({ name, bytes: retained, limitBytes }: Slot): ServerProblem {
  const slot = `slot ${sanitizeLine(name)}`;
  if (retained === null)
    return {
      code: 'slot-lost',
      slot: name,
      text: `has removed WAL that ${slot} needs: its consumer must be resynchronised`,
    };

  const limit = limitBytes === null ? 'until the disk is full' : `up to a limit of ${formatBytes(limitBytes)}`;
  const text = `retains ${formatBytes(retained)} of WAL for the unused ${slot}, ${limit}`;
  return { code: 'slot-unused', slot: name, text };
}

/** Names a client by its container, its application name or its address. Empty if it has none of them. */
export const formatClientName = (
  { application, address = '' }: PostgresClientIdentity,
  containers: ContainerNames,
): string => sanitizeLine(containers?.[address] ?? (application || address));

/**
 * Describes up to three chains of waits: one that holds up clients (`locks`), one that holds up replication, and a
 * harmless one (`expected`). In each, `by` is the session that blocks the others, or null if that is unknown.
 */
function describeWaits({ locks, replication, expected }: ServerWaits, containers: ContainerNames): ClientProblem[] {
  const problems: ClientProblem[] = [];
  const describeQueue = (wait: LockWait): string => {
    const queue = `has ${plural(wait.sessions, 'session')} waiting up to ${formatElapsed(wait.ms)} for a lock`;
    return wait.by === null ? queue : `${queue}; the blocker is ${describeBlockage(wait, containers)}`;
  };

  if (locks !== undefined)
    problems.push({ code: 'lock-wait', text: describeQueue(locks), fix: adviseOn(locks, containers) });

  if (replication !== undefined) {
    const { isLogical, isBlockerCertain, sessions, by } = replication;
    const work = isLogical ? 'apply a subscription' : 'replay WAL';
    const others = sessions > 1 ? `, and has ${plural(sessions - 1, 'more session')} waiting` : '';
    const label = isBlockerCertain ? 'blocker' : 'likely blocker';
    const blocker = by === null ? '' : `; the ${label} is ${describeBlockage({ by }, containers)}`;
    const text = `cannot ${work}${others}${blocker}`;
    problems.push({ code: 'replication-blocked', text, fix: adviseOn(replication, containers) });
  }

  if (expected !== undefined) {
    const text = `${describeQueue(expected)}; only maintenance, backups or advisory locks wait`;
    problems.push({ code: 'expected-wait', level: 'ok', text });
  }
  return problems;
}

/** Describes the client whose stalled sessions occupy connections, as text that follows "held by", and how to free them. */
export function explainStalledSessions(
  { session, pids, waits }: StalledSessions,
  containers: ContainerNames,
): { readonly text: string; readonly fix: Fix } {
  const name = formatClientName(session, containers) || 'clients without a name';
  if (waits === undefined)
    return { text: `${name}, ${describeState(session)}`, fix: adviseOn({ by: session }, containers, pids) };

  const blocker = waits.by === null ? '' : `; the blocker is ${describeBlockage(waits, containers)}`;
  return { text: `${name}, waiting for a lock${blocker}`, fix: adviseOn(waits, containers) };
}

function nameSession(session: BlockingSession, containers: ContainerNames): string {
  const { pid, kind, prepared } = session;
  if (prepared !== undefined) return `the transaction ${quoteLiteral(prepared.gid)}`;

  if (kind === 'replay') return 'a transaction on the primary, whose locks are replayed here';
  if (kind === 'autovacuum' || kind === 'subscription') return `the ${kind} worker (pid ${pid})`;

  const name = formatClientName(session, containers);
  const label = name === '' ? `pid ${pid}` : `${name} (pid ${pid})`;
  return kind === 'backup' ? `the backup ${label}` : label;
}

function describeState({ state, ms }: BlockingSession): string {
  const label = state.startsWith('idle in transaction') ? 'idle in transaction' : sanitizeLine(state);
  return `${label} for ${formatElapsed(ms)}`;
}

/** The session at the head of a lock queue. It waits for the blocker, and `behind` counts the sessions that wait for it. */
type QueueHead = NonNullable<Blockage['head']>;

const blocksOtherSessions = (head: QueueHead): boolean => head.behind > 0;

function describeBlockage({ by, head }: Blockage, containers: ContainerNames): string {
  if (by === null) return 'unknown';
  const parts = [nameSession(by, containers)];
  if (by.state !== '') parts.push(describeState(by));
  if (head !== undefined && blocksOtherSessions(head))
    parts.push(`with ${nameSession(head, containers)} at the head of the queue`);
  return parts.join(', ');
}

/**
 * Says how to end a blockage. `by` is the blocking session, and `pids` are all its client's sessions, if it has
 * several.
 */
function adviseOn({ by, head }: Blockage, containers: ContainerNames, pids?: readonly number[]): Fix {
  if (by === null) return 'Find the blocking sessions: select pid, pg_blocking_pids(pid), query from pg_stat_activity';

  if (by.prepared !== undefined) {
    const gid = quoteLiteral(by.prepared.gid);
    return postgresRiskyFixes.rollBackPrepared.advise({ gid, database: sanitizeLine(by.prepared.database), ms: by.ms });
  }
  if (by.state === 'waiting for a sync standby') return 'Restore the sync standby, so that the commit can complete';

  const { kind } = by;
  // The name of a replay session ends in a relative clause, which needs a closing comma.
  const blocker = `${nameSession(by, containers)}${kind === 'replay' ? ',' : ''}`;
  const holders = { name: blocker, kind, pids: pids ?? [by.pid] };
  const { cancelStatement, endSessions } = postgresRiskyFixes;
  if (head !== undefined && shouldOfferToCancel(head, kind)) {
    const name = nameSession(head, containers);
    return cancelStatement.advise({ name, kind: head.kind, pids: [head.pid], blocker });
  }
  return kind === 'maintenance' ? cancelStatement.advise({ ...holders, blocker }) : endSessions.advise(holders);
}

/**
 * Whether to advise cancelling the first waiter in the lock queue, instead of ending the blocker. That helps if other
 * sessions wait behind it. It is also the only option if the blocker is a backup or autovacuum, which paws-top never
 * ends.
 */
function shouldOfferToCancel(head: QueueHead, blockerKind: SessionKind): boolean {
  const isCancellable = ['client', 'maintenance'].includes(head.kind);
  if (!isCancellable || blockerKind === 'client' || blockerKind === 'monitor') return false;

  return blocksOtherSessions(head) || blockerKind === 'backup' || blockerKind === 'autovacuum';
}

/** Returns the pid of the session that a problem's fix says to end, or null if the fix ends no session. */
export function findSessionToEnd(code: FindingCode, server: PostgresProbeResult | null | undefined): string | null {
  const blockers: Readonly<Partial<Record<Condition, BlockingSession | null | undefined>>> = {
    'lock-wait': server?.held?.locks?.by,
    'replication-blocked': server?.held?.replication?.by,
    'old-transaction': server?.held?.old,
  };
  const blocker = blockers[conditionOf(code)];
  if (blocker == null || blocker.prepared !== undefined || blocker.state === 'waiting for a sync standby') return null;
  return blocker.kind === 'client' ? String(blocker.pid) : null;
}

/**
 * Formats the command that repeats a restore. It names a single incomplete database with --database, because a pg_dump
 * file requires that option, and a full backup would otherwise replace the intact databases too.
 */
export function formatRepeatCommand(incomplete: readonly string[]): string {
  const [database] = incomplete;
  if (database === undefined || incomplete.length > 1) return 'paws-top restore FILE';
  return shell`paws-top restore FILE --database ${database}`;
}
