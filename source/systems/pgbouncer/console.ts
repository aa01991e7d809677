import { StackError } from '../../base/errors.ts';
import { stringOrEmpty, type UnknownRecord } from '../../base/fields.ts';
import { withRequestTimeout } from '../../base/timeout.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { Endpoint } from '../../platform/platform.ts';
import {
  createPersistentProbe,
  formatMemberWithAddress,
  type PollHints,
  type Probe,
  type ProbeConnection,
  timeRequest,
} from '../clients/connection.ts';
import { noEndpointError, toSocketError } from '../clients/failures.ts';
import { loadPostgresClient } from '../postgres/index.ts';
import { adminConsoleDatabase, hasContention, type PgbouncerStatus, parsePgbouncerStatus } from './parse-status.ts';

const { classifyPostgresError, openPostgresClient } = await loadPostgresClient();

/** A connection to the admin console, which accepts only simple queries, one at a time. */
export type AdminConsole = ProbeConnection & {
  run(command: string): Promise<readonly UnknownRecord[]>;
  read(hints?: PollHints): Promise<PgbouncerStatus>;
};

/** How long the results of SHOW CONFIG and SHOW USERS are cached. They can be long, and their settings rarely change. */
const configMaxAgeMs = 30_000;
const commandTimeoutMs = 5_000;

export function openAdminConsole({ credentials }: MemberAccess, endpoint: Endpoint): AdminConsole {
  const client = openPostgresClient(endpoint, {
    credentials,
    database: adminConsoleDatabase,
    pooled: true,
    isLogged: true,
  });
  const run = (command: string) => client.query<UnknownRecord>(command);
  let supportsShowState: boolean | undefined;
  let config: Readonly<{ rows: readonly UnknownRecord[]; users: readonly UnknownRecord[]; at: number }> | undefined;

  return {
    run,
    async read(hints) {
      if (supportsShowState === undefined) {
        const [row] = await run('show version');
        supportsShowState = hasShowState(stringOrEmpty(row?.version));
      }
      if (config === undefined || performance.now() - config.at > configMaxAgeMs) {
        config = { rows: await run('show config'), users: await run('show users'), at: performance.now() };
      }

      const results = {
        databases: await timeRequest(hints, () => run('show databases')),
        pools: await run('show pools'),
        servers: await run('show servers'),
        state: supportsShowState ? await run('show state') : null,
        config: config.rows,
        users: config.users,
      };
      // Clients, and the users' current limits, are needed only to explain a pool that is full or has waiting clients.
      if (!hasContention(results)) return parsePgbouncerStatus(results);
      return parsePgbouncerStatus({ ...results, clients: await run('show clients'), users: await run('show users') });
    },
    close: () => client.close(),
  };
}

/** SHOW STATE was added in 1.19, and older versions log it as an error. Before 1.12, `version` is empty (NEWS.md). */
function hasShowState(version: string): boolean {
  const [, major = 0, minor = 0] = /(\d+)\.(\d+)/.exec(version)?.map(Number) ?? [];
  return major > 1 || minor >= 19;
}

/** Runs `work` on a new console connection, within a timeout. @throws StackError */
export async function withAdminConsole<T>(
  access: MemberAccess,
  work: (admin: AdminConsole) => Promise<T>,
  { timeoutMs = commandTimeoutMs, signal }: { readonly timeoutMs?: number; readonly signal?: AbortSignal } = {},
): Promise<T> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  if (access.endpoint === null) throw noEndpointError(subject);
  if (signal?.aborted) throw new StackError('closed', `the request to ${subject} was cancelled`);

  const admin = openAdminConsole(access, access.endpoint);
  try {
    return await withRequestTimeout(work(admin), timeoutMs, subject, signal);
  } catch (error) {
    if (error instanceof StackError) throw error;
    throw classifyPostgresError(error, subject) ?? toSocketError(subject, error);
  } finally {
    admin.close();
  }
}

export const readPgbouncerStatus = (access: MemberAccess): Promise<PgbouncerStatus> =>
  withAdminConsole(access, (admin) => admin.read());

export function openPgbouncerProbe(access: MemberAccess, timeoutMs: number): Probe<PgbouncerStatus> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openAdminConsole(access, endpoint),
    query: (admin, hints) => admin.read(hints),
    classifyError: (error) => classifyPostgresError(error, subject),
  });
}
