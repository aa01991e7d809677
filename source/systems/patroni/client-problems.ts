import { bytes, elapsed, list, plural, sanitizeLine } from '../../base/format.ts';
import type { BlockingSession, PostgresCaller, PostgresProbeResult } from '../../base/usage.ts';

type ReportedBlockers = NonNullable<PostgresProbeResult['held']>;
export type ClientProblem = { readonly text: string; readonly mend?: string };

/**
 * Lists the problems that block, or will block, clients of a writable database. Each text follows the member's name in
 * a sentence. `others` names the slots that belong to no member (a missing member is reported separately). `containers`
 * maps addresses to container names.
 */
export function findPostgresClientProblems(
  { held, connections, maxConnections, slots = [], partlyRestored }: PostgresProbeResult,
  nonMemberSlots: readonly string[],
  containers: Readonly<Record<string, string>> = {},
): readonly ClientProblem[] {
  const { locks, full, crowded, old } = held ?? {};
  const nameOf = ({ application, address = '' }: PostgresCaller): string =>
    sanitizeLine(containers[address] ?? (application || address));
  const describeHolder = (by: BlockingSession): string =>
    nameOf(by) === '' ? `pid ${by.pid}` : `${nameOf(by)} (pid ${by.pid})`;
  const topClients = (crowded?.by ?? [])
    .filter((one, index) => index === 0 || one.connections >= connections / 10)
    .map((one) => `${nameOf(one) || 'a client in its container'} has ${one.connections}`);
  const used = full
    ? `takes no new clients: its ${maxConnections} connections are used, or kept for superusers`
    : `is running out of connections: ${connections} of ${crowded?.of} are used`;
  return [
    ...(partlyRestored === undefined
      ? []
      : [
          {
            text: `has incomplete data in ${list(partlyRestored.map(sanitizeLine))}: an in-place restore has not completed`,
            mend: 'Unless the restore is still running, run it again: paws-top restore FILE',
          },
        ]),
    ...(locks === undefined ? [] : [{ text: lockedText(locks, describeHolder), mend: terminateAdvice(locks.by) }]),
    ...(full || crowded
      ? [
          {
            text: topClients.length === 0 ? used : `${used}; ${list(topClients)}`,
            mend: 'End sessions that are idle, or raise max_connections (patronictl edit-config --pg max_connections=…) and restart',
          },
        ]
      : []),
    ...(old === undefined
      ? []
      : [
          {
            text: `cannot vacuum what has changed for ${elapsed(old.ms)}: so old is a transaction of ${describeHolder(old)}`,
            mend: terminateAdvice(old),
          },
        ]),
    ...slots.filter(({ name }) => nonMemberSlots.includes(name)).map((slot) => ({ text: slotText(slot) })),
  ];
}

function slotText({ name, bytes: kept, limitBytes }: NonNullable<PostgresProbeResult['slots']>[number]): string {
  if (kept === null)
    return `has dropped WAL that the slot ${sanitizeLine(name)} needs: whoever reads from it begins anew`;
  const limitNote = limitBytes === null ? 'until its disk is full' : `and drops it from ${bytes(limitBytes)} on`;
  return `keeps ${bytes(kept)} of WAL for the slot ${sanitizeLine(name)}, which nobody reads, ${limitNote}`;
}

function lockedText(
  { sessions, ms, by }: NonNullable<ReportedBlockers['locks']>,
  describeHolder: (by: BlockingSession) => string,
): string {
  const waits = `has ${plural(sessions, 'session')} waiting for a lock, the first for ${elapsed(ms)}`;
  if (by === null) return waits;
  return `${waits}; in the way is ${describeHolder(by)}, ${describeState(by.state)} for ${elapsed(by.ms)}`;
}

const terminateAdvice = (by: BlockingSession | null): string =>
  by === null
    ? 'See who waits for whom: select pid, pg_blocking_pids(pid), query from pg_stat_activity'
    : `Have its client end the transaction, or end the session: select pg_terminate_backend(${by.pid})`;

/** Rewords a pg_stat_activity state for use in a sentence. */
const describeState = (state: string): string =>
  state === 'active'
    ? 'busy'
    : state.startsWith('idle in transaction')
      ? 'idle in its transaction'
      : sanitizeLine(state);
