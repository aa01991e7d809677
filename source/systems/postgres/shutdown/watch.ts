/**
 * Detects a smart shutdown, in which the server refuses new clients and waits for all open sessions, including
 * paws-top's. The server does not notify open sessions. A superuser can read the state in postmaster.pid. Any other
 * role must try a new login now and then, to see whether it is refused.
 */
import { StackError } from '../../../base/errors.ts';
import { arrayOrEmpty, numberOrZero, recordOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import { isTunnel } from '../../../base/topology.ts';
import { withTimeout } from '../../../base/wait.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Endpoint } from '../../../platform/platform.ts';
import type { PollHints } from '../../clients/connection.ts';
import { openPostgresClient, type PostgresClient } from '../client.ts';
import { querySections, type Sections } from '../probes/sections.ts';
import { parseClientIdentity } from '../probes/waits.ts';
import type { PostgresServerStatus } from '../types.ts';
import { isShutdownRefusal, releaseSessions } from './open-sessions.ts';

/** Other roles' sessions hide their type from an ordinary role. They may be background workers, so they do not count. */
const otherClientsSql = "pg_stat_activity where backend_type = 'client backend' and application_name <> 'paws-top'";

const baseSections = {
  'other clients': `select exists (select from ${otherClientsSql}) as has_other_clients`,
  'how to notice a shutdown': `select has_function_privilege('pg_read_file(text)', 'execute') as may_read_files,
    current_setting('log_connections') not in ('', 'off') or current_setting('log_disconnections') = 'on' as logs_logins`,
} satisfies Sections;

/** The eighth line is the postmaster's status (src/include/utils/pidfile.h). */
const pidFileSections = {
  ...baseSections,
  'a shutdown': "select split_part(pg_read_file('postmaster.pid'), chr(10), 8) = 'stopping' as is_stopping",
} satisfies Sections;

const waitingSections = {
  'its own sessions': "select json_agg(pid) as pids from pg_stat_activity where application_name = 'paws-top'",
  clients: `select json_agg(client) as clients from (
    select application_name as application, host(client_addr) as address, count(*) as connections
    from ${otherClientsSql} group by 1, 2 order by 3 desc, 1, 2 limit 5) as client`,
} satisfies Sections;

/** Logins are more frequent without other clients, because paws-top alone would then delay a shutdown. */
const loginIntervalsMs = { alone: 900, withOthers: 10_000 };

const pauseAfterRefusalMs = 300_000;
/** How long a poll waits for the trial login. A refusal arrives sooner, because it precedes authentication. */
const loginWaitMs = 100;

export const shuttingDownError = (subject: string): StackError =>
  new StackError('refused.shutting-down', `${subject} is shutting down`);

type Poll = PollHints & {
  readonly session: PostgresClient;
  readonly row: UnknownRecord;
  /** When the row was requested, as a `performance.now()` time. */
  readonly askedAt: number;
};

/** Watches the server of one session. `onLogin` is called for each login, which the server counts as a transaction. */
export function watchForShutdown(
  endpoint: Endpoint,
  login: NonNullable<MemberAccess['postgres']>,
  onLogin: () => void,
) {
  let mayReadFiles = false;
  let isShuttingDown = false;
  // Another of our connections has met a shutdown, so the next poll tries a login.
  let isSuspected = false;
  let lastLoginAt = performance.now();
  let pausedUntil = 0;
  let trialClient: PostgresClient | null = null;

  async function isLoginDue({ session, row, wasSignalled }: Poll): Promise<boolean> {
    // No login is tried while one is under way, if postmaster.pid has given the answer, or through a pooler.
    if (trialClient !== null || typeof row.is_stopping === 'boolean' || (await session.isPooled())) return false;
    // Behind a load balancer, the refusal may have been another server's, so it is checked again.
    if (isShuttingDown) return performance.now() - lastLoginAt >= loginIntervalsMs.withOthers;
    // `wasSignalled` means that the container has been told to stop.
    if (wasSignalled || isSuspected) return true;
    if (performance.now() < pausedUntil) return false;
    // Make no periodic logins if a tunnel makes them slow, if the server logs them, or if it belongs to a managed service,
    // which never waits for clients.
    if (isTunnel(endpoint.via) || row.logs_logins !== false || typeof row.provider === 'string') return false;

    const intervalMs = row.has_other_clients ? loginIntervalsMs.withOthers : loginIntervalsMs.alone;
    return performance.now() - lastLoginAt >= intervalMs;
  }

  /** Tries a login without delaying the poll. If a shutdown refuses it, the client closes our other sessions too. */
  async function tryLogin(): Promise<void> {
    lastLoginAt = performance.now();
    const client = openPostgresClient(endpoint, login);
    trialClient = client;
    try {
      await client.ready();
      isShuttingDown = false;
      onLogin();
    } catch (error) {
      isShuttingDown ||= isShutdownRefusal(error);
      // Pause after any other refusal, such as a connection limit, because each adds a line to the server's log.
      if (!isShuttingDown) pausedUntil = performance.now() + pauseAfterRefusalMs;
    } finally {
      client.close();
      trialClient = null;
      isSuspected = false;
    }
  }

  return {
    /** The sections to add to the next status query, and a name that differs whenever they do. */
    nextSections: (): { readonly name: string; readonly sections: Sections } =>
      mayReadFiles ? { name: 'pid-file', sections: pidFileSections } : { name: 'clients', sections: baseSections },
    /** Returns the shutdown if there is one. Once it waits for nobody else, the caller must close its session. */
    async check(poll: Poll): Promise<PostgresServerStatus['shutdown']> {
      const { session, row, askedAt } = poll;
      mayReadFiles = row.may_read_files === true && !(await session.isPooled());
      isShuttingDown ||= row.is_stopping === true;
      if (await isLoginDue(poll)) await withTimeout(tryLogin(), loginWaitMs, () => undefined);
      if (!isShuttingDown) return undefined;

      const waiting = await querySections(session, 'waiting', waitingSections);
      const { clients, pids } = waiting.row;
      // End this process's other sessions on the server, so that they do not delay the shutdown.
      releaseSessions(endpoint, askedAt, arrayOrEmpty(pids).map(numberOrZero));
      const rows = arrayOrEmpty(clients).map(recordOrEmpty);
      return {
        waitsFor: rows.map((client) => ({
          ...parseClientIdentity(client),
          connections: numberOrZero(client.connections),
        })),
      };
    },
    /** Makes the next poll try a login, because another connection has detected a shutdown. */
    suspect(): void {
      isSuspected = true;
    },
    close: (): void => trialClient?.close(),
  };
}
