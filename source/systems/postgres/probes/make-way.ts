/**
 * Keeps paws-top's sessions from blocking a user who drops, renames or copies a database. PostgreSQL locks the
 * database, and waits 5 s for its sessions to end (dbcommands.c; procarray.c, CountOtherDBBackends), so paws-top closes
 * its sessions within that time. A new login would wait for the lock, which a copy may hold for minutes. The probe
 * therefore connects to another database meanwhile: the "detour".
 */

import { ignoreError } from '../../../base/debug.ts';
import { arrayOrEmpty, numberOrZero, stringOrNull } from '../../../base/fields.ts';
import { shortenToTick } from '../../../base/tick.ts';
import type { PostgresClient } from '../client.ts';
import { closeSessions } from '../shutdown/open-sessions.ts';
import { querySections } from './sections.ts';

/** The check has its own timer, because polls may be 5 s apart. */
const checkIntervalMs = 3_000;
const busyRetryMs = 100;

/**
 * Finds locked databases. `pids` are paws-top's other sessions in them, and `is_in_the_way` says that this session is
 * in one too. pg_locks is costly, so it is read only if some query mentions "database" or is hidden.
 */
const sections = {
  'locked databases': `select array_to_json(array(select pid from pg_stat_activity
        where application_name = 'paws-top' and datid = any(locked) and pid <> pg_backend_pid())) as pids,
      oid = any(locked) as is_in_the_way, cardinality(locked) > 0 as has_locks,
      case when oid = any(locked) then (select min(datname::text) from pg_database where datname in ('postgres', 'template1')
        and oid <> all(locked) and datallowconn and has_database_privilege(oid, 'connect')) end as detour
    from pg_database, (select array(select objid from pg_locks
      where classid = 'pg_database'::regclass and locktype = 'object' and mode in ('ShareLock', 'AccessExclusiveLock') and exists (
        select from pg_stat_activity where datid is not null and usesysid is not null and application_name <> 'paws-top'
          and (state is null or state = 'disabled' or state = 'active' and query ilike '%database%'))) as locked offset 0) as locks
    where datname = current_database()`,
};

type Listener = {
  readonly isOnDetour: boolean;
  isPolling(): boolean;
  isPrimary(): boolean;
  /** Called for each query of the check, which must not count in the server's transaction rate. */
  onQuery(): void;
  /** The caller must close the session, and open the next one in the database `detour`, if there is one. */
  onLeave(detour: string | null): void;
};

/** Periodically closes paws-top's sessions in databases that are locked. Returns a function that stops the checks. */
export function makeWayForDatabaseChanges(session: PostgresClient, listener: Listener): () => void {
  let timer: NodeJS.Timeout | undefined;

  async function check(): Promise<void> {
    // Skip a standby, which ends our sessions by itself, and a pooler, whose server session we cannot close.
    if (!listener.isPrimary() || (await session.isPooled())) return;
    listener.onQuery();
    const { row } = await querySections(session, 'locks', sections, { isPolled: true });
    closeSessions(arrayOrEmpty(row.pids).map(numberOrZero));
    const canReturn = listener.isOnDetour && row.has_locks !== true;
    if (row.is_in_the_way === true || canReturn) listener.onLeave(stringOrNull(row.detour));
  }

  function checkAfter(delayMs: number): void {
    timer = setTimeout(async () => {
      const isBusy = listener.isPolling();
      // The next poll reports a connection that has failed.
      if (!isBusy) await check().catch(ignoreError('look for locked databases'));
      if (timer !== undefined) checkAfter(isBusy ? busyRetryMs : shortenToTick(checkIntervalMs));
    }, delayMs).unref();
  }

  checkAfter(checkIntervalMs);
  return () => {
    clearTimeout(timer);
    timer = undefined;
  };
}
