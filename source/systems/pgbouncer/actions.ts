import { StackError } from '../../base/errors.ts';
import { plural, sanitizeLine } from '../../base/format.ts';
import { untilDisplayed, withRollback } from '../kit/actions/rollback.ts';
import { undoLeftoverChanges } from '../kit/actions/settle-first.ts';
import { findMemberAccess } from '../kit/actions/targets.ts';
import { previewOf, refusedPreview } from '../kit/preview.ts';
import type { Action, ActionContext, ActionRunContext, StackState, Target } from '../kit/types.ts';
import { type AdminConsole, readPgbouncerStatus, withConsole } from './console.ts';
import type { PgbouncerStatus } from './parse-status.ts';
import {
  commandFor,
  isPaused,
  pauseObstacle,
  resume,
  resumeStep,
  scopesToPause,
  scopesToResume,
  undoPause,
} from './pause.ts';
import type { PgbouncerRow } from './rules.ts';

/** PAUSE returns only after the open transactions have ended. */
const pauseTimeoutMs = 30_000;

const rowOf = ({ member }: Pick<Target, 'member'>, { report }: StackState): PgbouncerRow | undefined =>
  report.pgbouncer?.members.find(({ name }) => name === member);

const nameOf = (targets: readonly Target[]): string => targets[0]?.member ?? '';

const statusOf = ({ targets, seen }: ActionContext): PgbouncerStatus | null =>
  seen.snapshot.pgbouncer?.find(({ name }) => name === nameOf(targets))?.reading.value ?? null;

async function pause(context: ActionRunContext): Promise<string> {
  const { means, targets, signal } = context;
  const name = nameOf(targets);
  await undoLeftoverChanges(means);
  const access = await findMemberAccess(means, 'pgbouncer', name);
  const before = await readPgbouncerStatus(access);
  const obstacle = pauseObstacle(before);
  if (obstacle !== null) throw new StackError('precondition.cannot-pause', `cannot pause ${name}: ${obstacle}`);
  const scopes = scopesToPause(before);
  const steps = scopes.map((scope) => resumeStep(access, scope));
  await withRollback(means, { what: `pause of ${name}`, steps, undo: (step) => undoPause(access, step) }, async () => {
    const pauseAll = async (admin: AdminConsole) => {
      for (const scope of scopes) await admin.run(commandFor('PAUSE', scope));
    };
    await withConsole(access, pauseAll, { timeoutMs: pauseTimeoutMs, signal }).catch((cause: unknown) => {
      if (signal.aborted) throw new StackError('closed', 'cancelled', { cause });
      if (!(cause instanceof StackError) || cause.kind !== 'timeout') throw cause;
      throw new StackError('timeout.open-transactions', `${cause.message}: PAUSE waits for open transactions to end`, {
        cause,
      });
    });
    const after = await readPgbouncerStatus(access);
    if (!scopes.every((scope) => isPaused(after, scope))) {
      throw new StackError('rejected.not-applied', `${name} accepted PAUSE but does not report a pause`);
    }
  });
  await untilDisplayed(context, (now) => rowOf({ member: name }, now)?.paused === true);
  return `${name} is paused; its clients are waiting`;
}

/** Uses neither the journal nor its lock, so that nothing can block ending a pause. */
async function resumeAll(context: ActionRunContext): Promise<string> {
  const name = nameOf(context.targets);
  const access = await findMemberAccess(context.means, 'pgbouncer', name);
  let wasPaused = false;
  for (const scope of scopesToResume(await readPgbouncerStatus(access)))
    wasPaused = (await resume(access, scope)) || wasPaused;
  await untilDisplayed(context, (now) => rowOf({ member: name }, now)?.paused === false);
  return wasPaused ? `${name} was resumed` : `${name} was not paused`;
}

const base = { scope: 'member', system: 'pgbouncer', many: false, ask: null } as const;

export const pgbouncerActions: readonly Action[] = [
  {
    ...base,
    id: 'pgbouncer.pause',
    label: 'Pause',
    does: 'Waits for open transactions to end, then closes all server connections and keeps clients waiting.',
    danger: 'disrupts',
    unavailable: (target, seen) => (rowOf(target, seen)?.paused ? 'PgBouncer is already paused' : null),
    async preview(context) {
      const status = statusOf(context);
      if (status === null) return refusedPreview('the PgBouncer admin console did not answer');
      const obstacle = pauseObstacle(status);
      if (obstacle !== null) return refusedPreview(obstacle);
      const clients = status.pools.reduce((sum, pool) => sum + pool.clients, 0);
      return previewOf({
        effects: [
          `Clients (${clients} now) stay connected and wait until PgBouncer is resumed; clients that wait too long get an error (query_wait_timeout).`,
          `The pause is rolled back if open transactions do not end within ${pauseTimeoutMs / 1_000} s.`,
          ...(status.isGlobalPauseUnknown
            ? [
                `This version does not report a global pause, so its ${plural(status.databases.length, 'listed database')} will be paused by name. A database that is first used later, through "*", is not paused.`,
              ]
            : []),
        ],
        literal: scopesToPause(status).map((scope) => sanitizeLine(commandFor('PAUSE', scope))),
        choices: [{ id: 'go', label: 'pause' }],
      });
    },
    run: pause,
  },
  {
    ...base,
    id: 'pgbouncer.resume',
    label: 'Resume',
    does: 'Resumes a paused PgBouncer.',
    danger: 'safe',
    unavailable(target, seen) {
      const row = rowOf(target, seen);
      return row?.paused === false && !row.isGlobalPauseUnknown ? 'PgBouncer is not paused' : null;
    },
    async preview(context) {
      const status = statusOf(context);
      const scopes = status === null ? [null] : scopesToResume(status);
      return previewOf({
        effects: ['Waiting clients are served again.'],
        literal: scopes.map((scope) => sanitizeLine(commandFor('RESUME', scope))),
        choices: [{ id: 'go', label: 'resume' }],
      });
    },
    run: resumeAll,
  },
  {
    ...base,
    id: 'pgbouncer.reconnect',
    label: 'Reconnect',
    does: 'Closes each server connection as soon as no client is using it, and opens new ones.',
    danger: 'safe',
    unavailable: () => null,
    preview: async () =>
      previewOf({
        effects: [
          'Clients are not interrupted. New server connections go to the current target of the configured host.',
        ],
        literal: ['RECONNECT'],
        choices: [{ id: 'go', label: 'reconnect' }],
      }),
    async run({ means, targets }) {
      await withConsole(await findMemberAccess(means, 'pgbouncer', nameOf(targets)), (admin) => admin.run('RECONNECT'));
      return `${nameOf(targets)} is reopening its server connections`;
    },
  },
];
