/**
 * To drop, rename or copy a database, PostgreSQL locks it, and waits 5 s for its sessions to end (dbcommands.c; procarray.c,
 * CountOtherDBBackends). Ours end within that time. A login waits for the lock, which a copy may hold for minutes, so the
 * probe makes a detour to another database meanwhile.
 */
import { ignoreError } from '../../../base/debug.ts';
import { arrayOrEmpty, numberOrZero, stringOrNull } from '../../../base/fields.ts';
import type { PostgresClient } from '../client.ts';
import { closeSessions } from '../shutdown/open-sessions.ts';
import { querySections } from './sections.ts';

/** The polls cannot do this, because they may be 5 s apart. */
const checkIntervalMs = 3_000;
const busyRetryMs = 100;

/** Reading pg_locks holds up the lock manager, so it is done only if a statement mentions a database, or is hidden. */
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
  onQuery(): void;
  /** The caller must close the session, and open the next one in the database `detour`, if there is one. */
  onLeave(detour: string | null): void;
};

/** Ends this process's other sessions in a database that waits for that. Returns the function that stops watching. */
export function makeWayForDatabaseChanges(session: PostgresClient, listener: Listener): () => void {
  let timer: NodeJS.Timeout | undefined;

  async function check(): Promise<void> {
    // A pooler keeps its own session, whatever we do, and a standby ends ours by itself.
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
      if (timer !== undefined) checkAfter(isBusy ? busyRetryMs : checkIntervalMs);
    }, delayMs).unref();
  }

  checkAfter(checkIntervalMs);
  return () => {
    clearTimeout(timer);
    timer = undefined;
  };
}
