/**
 * Defines the action that restores a backup. Normally the dump is loaded into temporary databases, which then replace
 * the old ones. A restore "in place" drops the old data first, and so needs room for only one copy.
 */

import { basename } from 'node:path';
import { resolveUserPath } from '../../../base/atomic-file.ts';
import { StackError, toProblem } from '../../../base/errors.ts';
import { formatBytes, formatList } from '../../../base/format.ts';
import { joinShellWords, quoteForShell } from '../../../base/quoting.ts';
import type { StackState } from '../../../model/view.ts';
import {
  inPlaceChoice,
  type RestoreSettings,
  type SystemOperations,
  throwAsUnchanged,
} from '../../contract/actions/operations.ts';
import { cancelChoice, cancelledMessage, createActionPreview, refusedPreview } from '../../contract/actions/preview.ts';
import { createSystemGoal, waitUntilReady } from '../../contract/actions/ready.ts';
import type { Action, ActionContext, ActionDependencies, ActionPreview } from '../../contract/actions/types.ts';
import { restoreVersionProblem, type ScannedDump, scanArchive, scanDumpFile } from '../backup/restore-file.ts';
import { type PsqlTarget, restorePsqlArgv } from '../backup/restore-psql.ts';
import {
  findExtensionProblem,
  findSelectionProblem,
  type RestoreSelection,
  selectFromDump,
} from '../backup/restore-selection.ts';
import {
  estimateRestoreBytes,
  type RestoreServerInfo,
  readFreeDiskBytes,
  readRestoreServerInfo,
} from '../backup/restore-server.ts';
import type { PostgresSystem } from '../servers.ts';
import { backupUnavailableReason } from './backup.ts';
import { findNewestBackup } from './backup-names.ts';
import { findPostgresPrimary, isPrimaryWithoutContainer, postgresExecTargets } from './primary.ts';
import { describeRestoreByHand } from './restore-by-hand.ts';
import { describeRestore, listInReplacedDatabases, listRestoredNames } from './restore-effects.ts';
import { restoreDump } from './restore-run.ts';

type RestoreCheck = {
  readonly server: PsqlTarget;
  readonly info: RestoreServerInfo;
  readonly dump: ScannedDump;
  readonly selection: RestoreSelection;
  /** Why the dump cannot be restored on that server, or null. */
  readonly obstacle: string | null;
};

function describeFileProblem(dump: ScannedDump, database: string | undefined): string | null {
  const problem = dump.problem ?? findSelectionProblem(dump, database);
  return problem === null ? null : `${dump.path} ${problem}`;
}

/** Checks the file against the leader. An archive is read to its end only if the old data is to be dropped first. */
async function checkAgainstServer(
  system: PostgresSystem,
  { dependencies, signal }: { readonly dependencies: ActionDependencies; readonly signal?: AbortSignal },
  file: ScannedDump,
  { database, isAlwaysInPlace }: RestoreSettings,
): Promise<RestoreCheck> {
  const server = { platform: dependencies.platform, leader: await findPostgresPrimary(system, dependencies) };
  const [info, dump] = await Promise.all([
    readRestoreServerInfo(server, signal),
    file.format === 'archive' ? scanArchive(server, file.path, { isSchemaOnly: !isAlwaysInPlace, signal }) : file,
  ]);
  const selection = selectFromDump(dump, database, info);
  const prepared = listInReplacedDatabases(info.preparedTransactions, selection);
  const blocked = `cannot replace a database that has prepared transactions: ${formatList(prepared)}; commit or roll them back first`;
  const obstacle =
    describeFileProblem(dump, database) ??
    restoreVersionProblem(dump.path, dump, info.version) ??
    findExtensionProblem(selection, info) ??
    (prepared.length > 0 ? blocked : null);
  return { server, info, dump, selection, obstacle };
}

/**
 * Returns why the restore must run in place, or null. The text omits the free space, which keeps changing, because an
 * action does not start if its preview has changed since the user confirmed it.
 */
async function inPlaceReason(
  system: PostgresSystem,
  dependencies: ActionDependencies,
  { dump, info, selection }: RestoreCheck,
): Promise<string | null> {
  // pg_cron can be created only in the database that `cron.database_name` names.
  if (selection.databases.some(({ contents }) => contents.extensions.has('pg_cron')))
    return 'pg_cron cannot be created in a temporary database';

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

const swapEffect =
  'The old data stays in use until the new data is complete; any writes made in the meantime are lost.';
const inPlaceEffect =
  'The restore runs in place: the old data is dropped first, and is lost if the restore fails or is interrupted.';

const verifyEffect = 'The file is loaded into temporary databases, which are then dropped. The old data stays.';

async function previewRestore(
  system: PostgresSystem,
  settings: RestoreSettings,
  context: ActionContext,
): Promise<ActionPreview> {
  const { dependencies, input } = context;
  if (input.trim() === '') return refusedPreview('enter a file name');

  const file = await scanDumpFile(resolveUserPath(input.trim()));
  const problem = describeFileProblem(file, settings.database);
  if (problem !== null) return refusedPreview(problem);

  const check = await checkAgainstServer(system, context, file, settings);
  if (check.obstacle !== null) return refusedPreview(check.obstacle);

  const reason = settings.isAlwaysInPlace ? null : await inPlaceReason(system, dependencies, check);
  if (settings.isVerifyOnly && reason !== null) return refusedPreview(`cannot verify the file. ${reason}`);
  const inPlace = settings.isAlwaysInPlace || reason !== null;
  const { member } = check.server.leader;
  const effects = [
    ...describeRestore(check, member, dependencies.project),
    ...(reason === null ? [] : [`${reason}.`]),
    inPlace ? inPlaceEffect : swapEffect,
  ];

  return createActionPreview({
    effects: settings.isVerifyOnly ? [verifyEffect] : effects,
    commands: [
      `${joinShellWords(restorePsqlArgv)} < ${quoteForShell(file.path)}   # on ${member}, rewritten to load into new databases`,
    ],
    choices: inPlace ? [cancelChoice, inPlaceChoice] : [{ id: 'go', label: 'restore' }],
  });
}

const describeMissingContainer = ({ leaderRole }: PostgresSystem): string =>
  `restore needs a container, but the ${leaderRole} is known only by its address`;

/** Returns the error, with the steps to take instead, if the primary has no container. */
export async function findAddressRefusal(
  system: PostgresSystem,
  state: StackState | null,
  { file, signal, ...settings }: RestoreSettings & { readonly file: string; readonly signal: AbortSignal },
): Promise<StackError | null> {
  if (!isPrimaryWithoutContainer(system, state)) return null;
  const dump = await scanRestorableDump(file, settings.database, signal);
  const message = `${describeMissingContainer(system)}; nothing was changed\n${describeRestoreByHand(dump, settings)}`;
  return new StackError('precondition.action-unavailable', message);
}

export const createRestoreAction = (
  system: PostgresSystem,
  isStable: SystemOperations['isStable'],
  settings: RestoreSettings,
): Action => ({
  id: `${system.name}.restore`,
  label: 'Restore database',
  description: `Replaces databases with the contents of a backup by running psql on the ${system.leaderRole}.`,
  scope: 'cluster',
  system: system.name,
  danger: 'destroys',
  overwritesData: !settings.isVerifyOnly,
  acceptsMultiple: false,
  prompt: {
    label: 'File',
    hint: 'backup.sql or backup.sql.gz, created by paws-top or pg_dumpall. Ctrl+U clears the name.',
    initial: '',
    suggest: findNewestBackup,
  },
  needs: 'exec',
  unavailable(_target, state) {
    const reason = backupUnavailableReason(system, state);
    if (reason !== null) return reason;
    if (isPrimaryWithoutContainer(system, state)) return describeMissingContainer(system);
    return state.report[system.name]?.writable === false ? 'no member accepts writes' : null;
  },
  preview: (context) => previewRestore(system, settings, context),
  async run(context) {
    const { dependencies, stackState, input, choice, signal, log } = context;
    if (choice === cancelChoice.id) return cancelledMessage;

    const before = dependencies.stackState() ?? stackState;
    const { database, isVerifyOnly } = settings;
    const file = await scanRestorableDump(input, database, signal).catch(throwAsUnchanged);
    const inPlace = choice === inPlaceChoice.id;
    const { server, info, dump, selection, obstacle } = await checkAgainstServer(system, context, file, {
      database,
      isAlwaysInPlace: inPlace,
    }).catch(throwAsUnchanged);
    if (obstacle !== null) throwAsUnchanged(new StackError('precondition.cannot-restore', obstacle));

    const { journalUndo } = dependencies;
    const restore = {
      system: system.name,
      journalUndo,
      server,
      info,
      dump,
      database,
      signal,
      log,
      showProgress: context.showOutput,
    };
    if (isVerifyOnly) {
      await restoreDump({ ...restore, mode: 'verify' });
      return `${basename(dump.path)} loads on ${server.leader.member}; the old data is unchanged, as are the roles and settings`;
    }
    await restoreDump({ ...restore, mode: inPlace ? 'in-place' : 'swap' });

    const restored = formatList(listRestoredNames(selection)) || 'roles';
    const result = `${restored} restored from ${basename(dump.path)} on ${server.leader.member}`;
    const isSingleServer = system.name === 'postgres' && before.report.postgres?.members.length === 1;
    if (!isSingleServer) {
      log('waiting for the replicas');
      const goal = createSystemGoal(system.name, isStable);
      await waitUntilReady(context, goal, { since: Date.now(), before }).catch((error: unknown) => {
        const detail = signal.aborted ? 'interrupted' : toProblem(error).message;
        throw new StackError('timeout.replicas', `${result}, but the replicas may not have caught up: ${detail}`);
      });
    }

    // Clear the journal entries of earlier restores, whose leftovers this restore has removed.
    return dependencies.undoLeftovers().then(
      () => result,
      (error: unknown) => `${result}\nstill in the journal: ${toProblem(error).message}`,
    );
  },
});

/** @throws StackError `precondition` unless the file is a complete dump */
export async function scanRestorableDump(
  file: string,
  database: string | undefined,
  signal: AbortSignal,
): Promise<ScannedDump> {
  const dump = await scanDumpFile(resolveUserPath(file.trim()), signal);
  const problem = describeFileProblem(dump, database);
  if (problem !== null) throw new StackError('precondition.invalid-dump', problem);
  return dump;
}
