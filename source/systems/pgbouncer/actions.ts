import { StackError } from '../../base/errors.ts';
import { formatList, plural, sanitizeLine } from '../../base/format.ts';
import type { StackState } from '../../model/view.ts';
import type { SystemOperations } from '../contract/actions/operations.ts';
import { createActionPreview, refusedPreview } from '../contract/actions/preview.ts';
import { undoLeftoverChanges, waitUntilChangeIsShown, withRollback } from '../contract/actions/rollback.ts';
import { findMemberAccess } from '../contract/actions/targets.ts';
import type { Action, ActionContext, ActionRunContext, ActionTarget, SystemUndo } from '../contract/actions/types.ts';
import { type AdminConsole, readPgbouncerStatus, withAdminConsole } from './console.ts';
import type { PgbouncerStatus } from './parse-status.ts';
import {
  createPauseUndo,
  formatPauseCommand,
  isScopePaused,
  resumeScope,
  scopesToPause,
  scopesToResume,
  undoPause,
  whyCannotPause,
} from './pause.ts';
import type { PgbouncerRow } from './rules.ts';

/** PAUSE returns only after the open transactions have ended. */
const pauseTimeoutMs = 30_000;

const findRow = ({ member }: Pick<ActionTarget, 'member'>, { report }: StackState): PgbouncerRow | undefined =>
  report.pgbouncer?.members.find(({ name }) => name === member);

const targetName = (targets: readonly ActionTarget[]): string => targets[0]?.member ?? '';

const findStatus = ({ targets, stackState }: ActionContext): PgbouncerStatus | null =>
  stackState.snapshot.pgbouncer?.find(({ name }) => name === targetName(targets))?.reading.value ?? null;

async function pause(context: ActionRunContext): Promise<string> {
  const { dependencies, targets, signal } = context;
  const name = targetName(targets);
  await undoLeftoverChanges(dependencies);

  const access = await findMemberAccess(dependencies, 'pgbouncer', name);
  const before = await readPgbouncerStatus(access);
  const obstacle = whyCannotPause(before);
  if (obstacle !== null) throw new StackError('precondition.cannot-pause', `cannot pause ${name}: ${obstacle}`);

  // A scope is a database name, or null for the whole pooler.
  const scopes = scopesToPause(before);
  const steps = scopes.map((scope) => createPauseUndo(access, scope));
  const undo = (step: SystemUndo) => undoPause(access, step);
  await withRollback(dependencies, { what: `pause of ${name}`, steps, undo }, async () => {
    const pauseAll = async (admin: AdminConsole) => {
      for (const scope of scopes) await admin.run(formatPauseCommand('PAUSE', scope));
    };

    await withAdminConsole(access, pauseAll, { timeoutMs: pauseTimeoutMs, signal }).catch((cause: unknown) => {
      if (signal.aborted) throw new StackError('closed', 'cancelled', { cause });
      if (!(cause instanceof StackError) || cause.kind !== 'timeout') throw cause;
      const message = `${cause.message}, probably because PAUSE was waiting for open transactions to end`;
      throw new StackError('timeout.open-transactions', message, { cause });
    });

    const after = await readPgbouncerStatus(access);
    if (!scopes.every((scope) => isScopePaused(after, scope))) {
      throw new StackError('rejected.not-applied', `${name} accepted PAUSE but does not report a pause`);
    }
  });
  await waitUntilChangeIsShown(context, (now) => findRow({ member: name }, now)?.paused === true);
  return `${name} is paused; its clients are waiting`;
}

/** Ends every pause. Unlike `pause`, it does not use the undo journal, so the journal's lock cannot block it. */
async function resumeAll(context: ActionRunContext): Promise<string> {
  const name = targetName(context.targets);
  const access = await findMemberAccess(context.dependencies, 'pgbouncer', name);
  const status = await readPgbouncerStatus(access);
  let wasPaused = false;
  for (const scope of scopesToResume(status)) {
    if (await resumeScope(access, scope)) wasPaused = true;
  }

  await waitUntilChangeIsShown(context, (now) => findRow({ member: name }, now)?.paused === false);
  return wasPaused ? `${name} was resumed` : `${name} was not paused`;
}

const base = { scope: 'member', system: 'pgbouncer', acceptsMultiple: false, prompt: null } as const;

const pgbouncerActions: readonly Action[] = [
  {
    ...base,
    id: 'pgbouncer.pause',
    label: 'Pause',
    description: 'Waits for open transactions to end, then closes all server connections and keeps clients waiting.',
    danger: 'disrupts',
    unavailable: (target, state) => (findRow(target, state)?.paused ? 'PgBouncer is already paused' : null),
    async preview(context) {
      const status = findStatus(context);
      if (status === null) return refusedPreview('the PgBouncer admin console did not answer');

      const obstacle = whyCannotPause(status);
      if (obstacle !== null) return refusedPreview(obstacle);

      const clients = status.pools.reduce((sum, pool) => sum + pool.clients, 0);
      const effects = [
        'Clients stay connected and wait until PgBouncer is resumed; clients that wait too long get an error (query_wait_timeout).',
        `The pause is rolled back if open transactions do not end within ${pauseTimeoutMs / 1_000} s.`,
      ];
      if (status.isGlobalPauseUnknown)
        effects.push(
          `This PgBouncer version does not report a global pause, so its ${plural(status.databases.length, 'listed database')} will be paused by name. Databases that clients open later through the "*" entry are not paused.`,
        );

      return createActionPreview({
        effects,
        measurements: [`It has ${plural(clients, 'client')} now.`],
        commands: scopesToPause(status).map((scope) => sanitizeLine(formatPauseCommand('PAUSE', scope))),
        choices: [{ id: 'go', label: 'pause' }],
      });
    },
    run: pause,
  },
  {
    ...base,
    id: 'pgbouncer.resume',
    label: 'Resume',
    description: 'Resumes a paused PgBouncer.',
    danger: 'safe',
    unavailable(target, state) {
      const row = findRow(target, state);
      return row?.paused === false && !row.isGlobalPauseUnknown ? 'PgBouncer is not paused' : null;
    },
    async preview(context) {
      const status = findStatus(context);
      // Without a status, show a plain RESUME of the whole pooler.
      const scopes = status === null ? [null] : scopesToResume(status);
      return createActionPreview({
        effects: ['Waiting clients are served again.'],
        commands: scopes.map((scope) => sanitizeLine(formatPauseCommand('RESUME', scope))),
        choices: [{ id: 'go', label: 'resume' }],
      });
    },
    run: resumeAll,
  },
  {
    ...base,
    id: 'pgbouncer.reconnect',
    label: 'Reconnect',
    description: 'Closes each server connection as soon as no client is using it, and opens new ones.',
    danger: 'safe',
    unavailable: () => null,
    preview: async () =>
      createActionPreview({
        effects: [
          'Clients are not interrupted. New server connections go to the server that the configured host now points to.',
        ],
        commands: ['RECONNECT'],
        choices: [{ id: 'go', label: 'reconnect' }],
      }),
    async run({ dependencies, targets }) {
      const access = await findMemberAccess(dependencies, 'pgbouncer', targetName(targets));
      await withAdminConsole(access, (admin) => admin.run('RECONNECT'));
      return `${targetName(targets)} is reopening its server connections`;
    },
  },
];

export const pgbouncerOperations: SystemOperations = {
  actions: { occasional: pgbouncerActions },
  describeImpact: (names) =>
    `${formatList(names)}: clients are disconnected, and the remaining PgBouncer instances accept new connections.`,
  describeOutage: (remaining) =>
    remaining > 0 ? null : 'No PgBouncer would be left, so its clients could not reach any database',
};
