import { StackError } from '../../base/errors.ts';
import { formatList, plural, sanitizeLine } from '../../base/format.ts';
import type { MemberAccess } from '../../model/access.ts';
import { quoteIdentifier } from '../clients/sql-identifier.ts';
import { undoIfStillRunning } from '../contract/actions/rollback.ts';
import type { SystemUndo } from '../contract/actions/types.ts';
import { readPgbouncerStatus, withAdminConsole } from './console.ts';
import type { PgbouncerStatus } from './parse-status.ts';

/** The target of PAUSE and RESUME: a database name, or null for the whole pooler. RESUME must use the same scope as PAUSE. */
export type PauseScope = string | null;

/** The console expects quotes inside a quoted name to be doubled (src/admin.c, cmd_normal_rx). */
export const formatPauseCommand = (verb: 'PAUSE' | 'RESUME', scope: PauseScope): string =>
  scope === null ? verb : `${verb} ${quoteIdentifier(scope)}`;

export const isScopePaused = (status: PgbouncerStatus, scope: PauseScope): boolean =>
  scope === null ? status.paused : status.databases.some(({ name, paused }) => name === scope && paused);

/** Returns the scopes that still need pausing: the whole pooler, or each database if a global pause cannot be verified. */
export function scopesToPause(status: PgbouncerStatus): readonly PauseScope[] {
  const scopes = status.isGlobalPauseUnknown ? status.databases.map(({ name }) => name) : [null];
  return scopes.filter((scope) => !isScopePaused(status, scope));
}

/** Returns the scopes that are paused. That includes the whole pooler if this version cannot report a global pause. */
export const scopesToResume = (status: PgbouncerStatus): readonly PauseScope[] => [
  ...(status.paused || status.isGlobalPauseUnknown ? [null] : []),
  ...status.databases.filter(({ paused }) => paused).map(({ name }) => name),
];

/** Returns why a pause cannot succeed now, or null if it can. */
export function whyCannotPause(status: PgbouncerStatus): string | null {
  // PAUSE waits until all server connections are released, which in session mode requires a disconnect (doc/usage.md).
  const pools = status.pools.filter(({ sessionClients = 0 }) => sessionClients > 0);
  if (pools.length > 0) {
    const clients = pools.reduce((sum, { sessionClients = 0 }) => sum + sessionClients, 0);
    const databases = formatList([...new Set(pools.map(({ database }) => sanitizeLine(database)))]);
    return `in session mode, a pause would block new clients while it waits for ${plural(clients, 'client')} of ${databases} to disconnect; end those sessions first, or set pool_mode = transaction`;
  }
  if (scopesToPause(status).length > 0) return null;

  return status.paused || status.databases.length > 0
    ? 'PgBouncer is already paused'
    : 'PgBouncer lists no database to pause, and versions before 1.19 do not report a global pause';
}

/** Resumes one scope and verifies the result. Returns whether it was paused. @throws StackError */
export async function resumeScope(access: MemberAccess, scope: PauseScope): Promise<boolean> {
  const before = await readPgbouncerStatus(access);
  const isPauseUnknown = scope === null && before.isGlobalPauseUnknown;
  if (!isScopePaused(before, scope) && !isPauseUnknown) return false;

  const wasPaused = await withAdminConsole(access, (admin) =>
    admin.run(formatPauseCommand('RESUME', scope)).then(
      () => true,
      (error: unknown) => {
        // Before 1.19, this error is the only evidence that it was not paused (src/admin.c, admin_cmd_resume).
        if (error instanceof Error && /is not paused/.test(error.message)) return false;
        throw error;
      },
    ),
  );
  const after = await readPgbouncerStatus(access);
  if (!isScopePaused(after, scope)) return wasPaused;

  const command = sanitizeLine(formatPauseCommand('RESUME', scope));
  throw new StackError('rejected.not-applied', `${access.member.name} is still paused after ${command}`);
}

export const createPauseUndo = ({ member }: MemberAccess, scope: PauseScope): SystemUndo => ({
  op: 'system',
  system: 'pgbouncer',
  action: 'resume',
  name: scope === null ? `pause of ${member.name}` : `pause of ${sanitizeLine(scope)} on ${member.name}`,
  data: { member: member.name, container: member.container, database: scope },
});

export async function undoPause(access: MemberAccess, { name, data }: SystemUndo): Promise<string | null> {
  const scope = typeof data.database === 'string' ? data.database : null;
  const wasPaused = await resumeScope(access, scope);
  return wasPaused ? `ended the ${name}` : null;
}

export const runPauseUndo = undoIfStillRunning(undoPause);
