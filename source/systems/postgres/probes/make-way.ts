/**
 * To drop, rename or copy a database, PostgreSQL locks it, and waits 5 s for its sessions to end (dbcommands.c; procarray.c,
 * CountOtherDBBackends). Ours end within that time. The lock keeps them from returning too early.
 */
import { ignoreError } from '../../../base/debug.ts';
import { arrayOrEmpty, numberOrZero } from '../../kit/fields.ts';
import type { PostgresClient } from '../client.ts';
import { closeSessions } from '../shutdown/open-sessions.ts';
import { querySections } from './sections.ts';

/** The polls cannot do this, because they may be 5 s apart. */
const checkIntervalMs = 3_000;
const busyRetryMs = 100;

/** Reading pg_locks holds up the lock manager, so it is done only if a statement mentions a database, or is hidden. */
const sections = {
  'locked databases': `select json_agg(pid) filter (where pid <> pg_backend_pid()) as pids,
      bool_or(pid = pg_backend_pid()) as is_in_the_way
    from pg_stat_activity where application_name = 'paws-top' and case when exists (
      select from pg_stat_activity where datid is not null and usesysid is not null and application_name <> 'paws-top'
        and (state is null or state = 'disabled' or state = 'active' and query ilike '%database%'))
    then datid in (select objid from pg_locks
      where classid = 'pg_database'::regclass and locktype = 'object' and mode in ('ShareLock', 'AccessExclusiveLock')) end`,
};

type Listener = {
  isPolling(): boolean;
  isPrimary(): boolean;
  onQuery(): void;
  /** The caller must close the session. */
  onInTheWay(): void;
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
    if (row.is_in_the_way === true) listener.onInTheWay();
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
