import { StackError } from '../../base/errors.ts';
import { list, plain, plural } from '../../base/format.ts';
import type { Access } from '../../engine/types.ts';
import { undoInMemory } from '../kit/actions/rollback.ts';
import type { SystemUndo } from '../kit/types.ts';
import type { PgbouncerClaim } from './claim.ts';
import { readState, withConsole } from './console.ts';

/** The target of PAUSE and RESUME: a database name, or null for the whole pooler. RESUME must use the same scope as PAUSE. */
export type Scope = string | null;

/** The console expects quotes inside a quoted name to be doubled (src/admin.c, cmd_normal_rx). */
export const commandFor = (verb: 'PAUSE' | 'RESUME', scope: Scope): string =>
  scope === null ? verb : `${verb} "${scope.replaceAll('"', '""')}"`;

export const isPaused = (claim: PgbouncerClaim, scope: Scope): boolean =>
  scope === null ? claim.paused : claim.databases.some(({ name, paused }) => name === scope && paused);

/** If this version cannot report a global pause, each database is paused by name, which every version reports. */
export const scopesToPause = (claim: PgbouncerClaim): readonly Scope[] =>
  (claim.isGlobalPauseUnknown ? claim.databases.map(({ name }) => name) : [null]).filter(
    (scope) => !isPaused(claim, scope),
  );

export const scopesToResume = (claim: PgbouncerClaim): readonly Scope[] => [
  ...(claim.paused || claim.isGlobalPauseUnknown ? [null] : []),
  ...claim.databases.filter(({ paused }) => paused).map(({ name }) => name),
];

/** Returns why a pause cannot succeed now, or null if it can. */
export function pauseObstacle(claim: PgbouncerClaim): string | null {
  // PAUSE waits until all server connections are released, which in session mode requires a disconnect (doc/usage.md).
  const pools = claim.pools.filter(({ sessionClients = 0 }) => sessionClients > 0);
  if (pools.length > 0) {
    const clients = plural(
      pools.reduce((sum, { sessionClients = 0 }) => sum + sessionClients, 0),
      'client',
    );
    const databases = list([...new Set(pools.map(({ database }) => plain(database)))]);
    return `a pause would wait for ${clients} of ${databases} to disconnect (session mode) and block new clients meanwhile: disconnect them first, or use pool_mode = transaction`;
  }
  if (scopesToPause(claim).length > 0) return null;
  return claim.paused || claim.databases.length > 0
    ? 'it is already paused'
    : 'it lists no database to pause, and PgBouncer before 1.19 does not report a global pause';
}

/** Resumes one scope and verifies the result. Returns whether it was paused. @throws StackError */
export async function resume(access: Access, scope: Scope): Promise<boolean> {
  const before = await readState(access);
  if (!isPaused(before, scope) && !(scope === null && before.isGlobalPauseUnknown)) return false;
  const wasPaused = await withConsole(access, (admin) =>
    admin.run(commandFor('RESUME', scope)).then(
      () => true,
      (error: unknown) => {
        // Before 1.19, this error is the only evidence that it was not paused (src/admin.c, admin_cmd_resume).
        if (error instanceof Error && /is not paused/.test(error.message)) return false;
        throw error;
      },
    ),
  );
  if (isPaused(await readState(access), scope)) {
    throw new StackError(
      'rejected',
      `${access.member.name} is still paused after ${plain(commandFor('RESUME', scope))}`,
    );
  }
  return wasPaused;
}

export const resumeStep = ({ member }: Access, scope: Scope): SystemUndo => ({
  op: 'system',
  system: 'pgbouncer',
  action: 'resume',
  name: scope === null ? `pause of ${member.name}` : `pause of ${plain(scope)} at ${member.name}`,
  data: { member: member.name, container: member.container, database: scope },
});

export async function undoPause(access: Access, { name, data: { database } }: SystemUndo): Promise<string | null> {
  return (await resume(access, typeof database === 'string' ? database : null)) ? `ended the ${name}` : null;
}

export const runUndo = undoInMemory(undoPause);
