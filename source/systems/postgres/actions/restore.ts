/**
 * Defines the action that restores a backup. Normally the dump is loaded into temporary databases, which then replace
 * the old ones. A restore "in place" drops the old data first, and so needs room for only one copy.
 */

import { basename } from 'node:path';
import { StackError, toProblem } from '../../../base/errors.ts';
import { formatBytes, formatList, sanitizeLine } from '../../../base/format.ts';
import { waitUntilSystemStable } from '../../kit/actions/health.ts';
import { inPlaceChoice, type RestoreSettings, type SystemOperations } from '../../kit/actions/operations.ts';
import { resolveUserPath } from '../../kit/atomic-file.ts';
import { cancelChoice, cancelledMessage, createActionPreview, refusedPreview } from '../../kit/preview.ts';
import type { Action, ActionDependencies } from '../../kit/types.ts';
import { restoreVersionProblem, type ScannedDump, scanDumpFile } from '../backup/restore-file.ts';
import { restorePsqlArgv } from '../backup/restore-psql.ts';
import {
  estimateRestoreBytes,
  type RestoreServerInfo,
  readFreeDiskBytes,
  readRestoreServerInfo,
} from '../backup/restore-server.ts';
import type { PostgresSystem } from '../servers.ts';
import { backupUnavailableReason } from './backup.ts';
import { findPostgresPrimary, isPrimaryListed, postgresExecTargets } from './primary.ts';
import { restoreDump } from './restore-run.ts';

/** Returns `names` without `template1` and without those in `others`, sanitised for display. */
const namesNotIn = (names: readonly string[], others: readonly string[]): readonly string[] =>
  names.filter((name) => !others.includes(name) && name !== 'template1').map(sanitizeLine);

const databaseNames = (dump: ScannedDump): readonly string[] => dump.databases.map(({ name }) => name);

/** Lists the objects in databases that the dump replaces, formatted like `sub1 in shop`. */
const affectedObjects = (objects: RestoreServerInfo['subscriptions'], dump: ScannedDump): readonly string[] =>
  objects
    .filter(({ database }) => databaseNames(dump).includes(database))
    .map(({ name, database }) => sanitizeLine(`${name} in ${database}`));

/** Checks the dump against the leader. `obstacle` is why it cannot be restored there, or null. @throws StackError */
async function inspectServer(
  system: PostgresSystem,
  dependencies: ActionDependencies,
  dump: ScannedDump,
  signal?: AbortSignal,
) {
  const server = { platform: dependencies.platform, leader: await findPostgresPrimary(system, dependencies) };
  const info = await readRestoreServerInfo(server, signal);
  const prepared = affectedObjects(info.preparedTransactions, dump);
  const blocked = `cannot replace a database that has prepared transactions: ${formatList(prepared)}; commit or roll them back first`;
  const obstacle = restoreVersionProblem(dump.path, dump, info.version) ?? (prepared.length > 0 ? blocked : null);
  return { server, info, obstacle };
}

/**
 * Returns why the restore must run in place, or null. The text omits the free space, which keeps changing, because an
 * action does not start if its preview has changed since the user confirmed it.
 */
async function inPlaceReason(
  system: PostgresSystem,
  dependencies: ActionDependencies,
  dump: ScannedDump,
  info: RestoreServerInfo,
) {
  if (dump.hasPgCron) return 'pg_cron cannot be created in a temporary database';

  const required = estimateRestoreBytes(dump, info);
  // Replicas also need room for both copies.
  const members = postgresExecTargets(system.name, await dependencies.access(), await dependencies.containers());
  const free = await Promise.all(
    members.map((leader) => readFreeDiskBytes({ platform: dependencies.platform, leader })),
  );
  // Unknown free space counts as enough. Leftovers of earlier restores count as free, because they are removed first.
  const full = members.filter((_, index) => (free[index] ?? required) + info.leftoverBytes < required);
  if (full.length === 0) return null;

  const fullNames = formatList(full.map(({ member }) => member));
  return `Keeping the old data during the restore needs about ${formatBytes(required)}, more than is free on ${fullNames}`;
}

function describeEffects(dump: ScannedDump, info: RestoreServerInfo, member: string): readonly string[] {
  const sentenceIfAny = (start: string, names: readonly string[], end = ''): readonly string[] =>
    names.length === 0 ? [] : [`${start}${formatList(names)}${end}.`];
  const replaced = `Databases on ${member} that are replaced with those in ${basename(dump.path)}: `;
  return [
    ...sentenceIfAny(replaced, namesNotIn(databaseNames(dump), []), '. Their clients are disconnected'),
    ...sentenceIfAny(
      'Databases that are not in the file and stay unchanged: ',
      namesNotIn(info.databases, databaseNames(dump)),
    ),
    ...sentenceIfAny('Roles that are added: ', namesNotIn(dump.roles, info.roles)),
    ...sentenceIfAny(
      'Subscriptions that are dropped: ',
      affectedObjects(info.subscriptions, dump),
      '. Their slots stay on the publishers and retain WAL; subscriptions in the file are restored but left disabled',
    ),
    ...sentenceIfAny(
      'Logical replication slots that are dropped: ',
      affectedObjects(info.logicalSlots, dump),
      '. Their consumers must be synchronised again',
    ),
    'Existing roles keep their passwords. The replicas receive the changes automatically.',
  ];
}

const swapEffect =
  'The old data stays in use until the new data is complete; any writes made in the meantime are lost.';
const inPlaceEffect =
  'The restore runs in place: the old data is dropped first, and is lost if the restore fails or is interrupted.';

export const createRestoreAction = (
  system: PostgresSystem,
  isStable: SystemOperations['isStable'],
  { isAlwaysInPlace }: RestoreSettings,
): Action => ({
  id: `${system.name}.restore`,
  label: 'Restore database',
  description: `Replaces databases with the contents of a backup by running psql on the ${system.leaderRole}.`,
  scope: 'cluster',
  system: system.name,
  danger: 'destroys',
  acceptsMultiple: false,
  prompt: { label: 'File', hint: 'backup.sql or backup.sql.gz, created by paws-top or pg_dumpall', initial: '' },
  needs: 'exec',
  unavailable(_target, state) {
    const reason = backupUnavailableReason(system, state);
    if (reason !== null) return reason;
    if (isPrimaryListed(system, state))
      return `the ${system.leaderRole} is known only by its address; load the file with psql`;
    return state.report[system.name]?.writable === false ? 'no member accepts writes' : null;
  },
  async preview({ dependencies, input }) {
    if (input.trim() === '') return refusedPreview('enter a file name');

    const dump = await scanDumpFile(resolveUserPath(input.trim()));
    if (dump.problem !== null) return refusedPreview(`${dump.path} ${dump.problem}`);

    const { server, info, obstacle } = await inspectServer(system, dependencies, dump);
    if (obstacle !== null) return refusedPreview(obstacle);

    const reason = isAlwaysInPlace ? null : await inPlaceReason(system, dependencies, dump, info);
    const inPlace = isAlwaysInPlace || reason !== null;
    const { member } = server.leader;

    return createActionPreview({
      effects: [
        ...describeEffects(dump, info, member),
        ...(reason === null ? [] : [`${reason}.`]),
        inPlace ? inPlaceEffect : swapEffect,
      ],
      commands: [`${restorePsqlArgv.join(' ')} < ${dump.path}   # on ${member}, rewritten to load into new databases`],
      choices: inPlace ? [cancelChoice, inPlaceChoice] : [{ id: 'go', label: 'restore' }],
    });
  },
  async run(context) {
    const { dependencies, stackState, input, choice, signal, log } = context;
    if (choice === cancelChoice.id) return cancelledMessage;

    const before = dependencies.stackState() ?? stackState;
    const dump = await scanRestorableDump(input, signal);
    const { server, info, obstacle } = await inspectServer(system, dependencies, dump, signal);
    if (obstacle !== null) throw new StackError('precondition.cannot-restore', obstacle);

    const inPlace = choice === inPlaceChoice.id;
    const { journalUndo } = dependencies;
    await restoreDump({
      system: system.name,
      journalUndo,
      server,
      systemId: info.systemId,
      dump,
      inPlace,
      signal,
      log,
    });

    const restored = dump.databases.length === 0 ? 'roles' : formatList(namesNotIn(databaseNames(dump), []));
    const result = `${restored} restored from ${basename(dump.path)} on ${server.leader.member}`;
    log('waiting for the replicas');

    const stability = { before, since: Date.now(), isStable };
    await waitUntilSystemStable(context, system.name, stability).catch((error: unknown) => {
      const detail = signal.aborted ? 'interrupted' : toProblem(error).message;
      throw new StackError('timeout.replicas', `${result}, but the replicas may not have caught up: ${detail}`);
    });

    // Clears the journal entries of earlier restores.
    return dependencies.undoLeftovers().then(
      () => result,
      (error: unknown) => `${result}\nstill in the journal: ${toProblem(error).message}`,
    );
  },
});

/** @throws StackError `precondition` unless the file is a complete dump */
export async function scanRestorableDump(file: string, signal: AbortSignal): Promise<ScannedDump> {
  const dump = await scanDumpFile(resolveUserPath(file.trim()), signal);
  if (dump.problem !== null) throw new StackError('precondition.invalid-dump', `${dump.path} ${dump.problem}`);
  return dump;
}
