/**
 * Carries out a confirmed restore. If it fails, this file cleans up, and tells the user which data the server now has.
 */
import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ignoreError } from '../../../base/debug.ts';
import { StackError, toProblem } from '../../../base/errors.ts';
import { formatBytes, sanitizeLine } from '../../../base/format.ts';
import type { SystemName } from '../../../base/topology.ts';
import { throwAsUnchanged } from '../../contract/actions/operations.ts';
import type { ActionDependencies } from '../../contract/actions/types.ts';
import { removeRestoreLeftovers } from '../backup/restore-cleanup.ts';
import { inspectFile, readArchiveSql, readDumpChunks, type ScannedDump } from '../backup/restore-file.ts';
import { describeGlobalChanges, readServerGlobals, type ServerGlobals } from '../backup/restore-globals.ts';
import { newRestoreRunId, temporaryRestoreNames } from '../backup/restore-names.ts';
import { type PsqlTarget, runPsql } from '../backup/restore-psql.ts';
import { DumpRewriter } from '../backup/restore-rewrite.ts';
import { selectFromDump } from '../backup/restore-selection.ts';
import {
  minFreeDiskBytes,
  type RestoreServerInfo,
  readFreeDiskBytes,
  readRestoreServerInfo,
} from '../backup/restore-server.ts';
import {
  finishInPlaceRestoreSql,
  type RestorePlan,
  restartSchedulersSql,
  restoreSetupSql,
  swapDatabasesSql,
  terminateSessionsSql,
} from '../backup/restore-sql.ts';
import { formatRepeatCommand } from '../client-problems.ts';
import { incompleteRestoreMessage, listPartlyRestoredDatabases, restoreUndoStep } from './restore-undo.ts';

/** Generous, because psql reads no input while an index on a large table is being built. */
const loadTimeoutMs = 3_600_000;
/** The watchdog must not undo a long restore that is still running. */
const watchdogTimeoutMs = 7 * 24 * 3_600_000;
/** Paces the costly checks of free disk space: the next is due when a load at 1 GB/s could have filled the disk. */
const spaceCheck = { minMs: 1_000, maxMs: 30_000, bytesPerMs: 1_000_000 };
const swapAttempts = 3;
const progressIntervalMs = 250;

/** Whether the swap of the databases has not begun, is running or is done. An in-place restore loads in the last stage. */
type RestoreStage = 'loading' | 'swapping' | 'swapped';

/** The server's roles and settings, or the error that prevented reading them. */
type GlobalsReading = ServerGlobals | StackError;

type RestoreOptions = {
  readonly system: SystemName;
  readonly journalUndo: ActionDependencies['journalUndo'];
  readonly server: PsqlTarget;
  readonly info: RestoreServerInfo;
  readonly dump: ScannedDump;
  readonly database: string | undefined;
  /** `verify` drops the new databases instead of swapping them in. */
  readonly mode: 'swap' | 'in-place' | 'verify';
  readonly signal: AbortSignal;
  readonly log: (text: string) => void;
  /** Called regularly during the load, also while psql reads no input. */
  readonly showProgress?: ((text: string) => void) | undefined;
};

/**
 * Loads a dump into new databases and swaps them with the old ones in one transaction. An in-place restore swaps first
 * and drops the old databases before loading. @throws StackError with the cause and the state of the data
 */
export async function restoreDump(restore: RestoreOptions): Promise<void> {
  const { journalUndo, server, dump, mode, signal, log } = restore;
  const inPlace = mode === 'in-place';
  const runId = newRestoreRunId();
  const { run: runName } = temporaryRestoreNames(runId);
  const file = sanitizeLine(basename(dump.path));
  const description = inPlace ? `incomplete in-place restore from ${file}` : `restore from ${file}`;
  const undoStep = restoreUndoStep(restore.system, runId, restore.info.systemId);
  // If this process dies, the journal entry lets a watchdog or `paws-top heal` clean up. `release` removes the entry.
  const release = await journalUndo(description, [undoStep], { maxMs: watchdogTimeoutMs }).catch(throwAsUnchanged);
  let stage: RestoreStage = 'loading';
  let globals: GlobalsReading | null = null;

  try {
    // Without a run id, this removes what any earlier restore has left behind.
    const hadLeftovers = (await removeRestoreLeftovers(server)) !== null;
    const info = hadLeftovers ? await readRestoreServerInfo(server, signal) : restore.info;
    const plan: RestorePlan = { runId, selection: selectFromDump(dump, restore.database, info), inPlace, server: info };
    globals = await readGlobalsBeforeLoad(restore);

    await runPsql(server, restoreSetupSql(plan), { applicationName: runName, signal });
    if (!inPlace) await load(restore, plan);
    if (signal.aborted) throw new StackError('precondition.interrupted', 'interrupted');

    if (mode !== 'verify') {
      log('swapping the databases');
      stage = 'swapping';
      await swap(server, plan);
      stage = 'swapped';
      const restart = restartSchedulersSql(plan);
      if (!inPlace && restart.length > 0) await runPsql(server, restart);
    }
    log(mode === 'verify' ? 'removing the temporary databases' : 'removing the old databases');
    await removeRestoreLeftovers(server, runId);
    if (inPlace) {
      await load(restore, plan);
      await runPsql(server, finishInPlaceRestoreSql(plan));
    }
  } catch (error) {
    const { state, keepEntry } = await cleanUpAfterFailure(restore, runId, stage, globals);
    await release({ keepEntry });
    if (!(error instanceof StackError)) throw error;
    const advice = adviseAfterFailure(error, restore, stage);
    throw new StackError(error.code, [error.message, state, ...advice].join('; '), { cause: error.cause });
  }
  await release();
  if (mode !== 'verify') return;

  // A verification promises to change nothing, but the file's SQL may have changed roles or settings.
  const difference = await compareGlobals(restore, globals);
  if (difference === null) return;
  const message = `${file} loads, but ${difference.message}`;
  throw new StackError(difference.code, `${message}; the old databases are still in place`);
}

/** Reads the roles and settings, to compare them after the load. A failed read is fatal only for `--verify`. */
async function readGlobalsBeforeLoad({ server, info, mode, signal }: RestoreOptions): Promise<GlobalsReading> {
  try {
    return await readServerGlobals(server, info.version, signal);
  } catch (error) {
    if (!(error instanceof StackError) || mode === 'verify' || signal.aborted) throw error;
    return error;
  }
}

const toUnknownGlobalsError = ({ code, message }: StackError): StackError =>
  new StackError(code, `it is unknown whether roles or settings have changed (${message})`);

/** Returns null only if the roles, memberships and settings are known to be as they were. */
async function compareGlobals({ server, info }: RestoreOptions, before: GlobalsReading): Promise<StackError | null> {
  if (before instanceof StackError) return toUnknownGlobalsError(before);
  try {
    const changes = describeGlobalChanges(before, await readServerGlobals(server, info.version));
    return changes === null ? null : new StackError('precondition.server-changed', changes);
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    return toUnknownGlobalsError(error);
  }
}

/** Pairs an error message of PostgreSQL or TimescaleDB with the advice that removes its cause. */
const remedies: readonly (readonly [RegExp, string])[] = [
  [/extension ".*" is not available|extension control file/, 'use an image of PostgreSQL that has this extension'],
  [
    /must be preloaded|shared_preload_libraries/,
    'add the extension to shared_preload_libraries, and restart the server',
  ],
  [/catalog version mismatch/, 'use an image with the version of TimescaleDB that the file is from'],
  [/(role|tablespace) ".*" does not exist/, 'create it on this server first'],
  [
    /permission denied|must be superuser/,
    'if the file was created with --use-set-session-authorization, create it without',
  ],
  [/invalid byte sequence/, 'convert the file back to the encoding that its SET client_encoding names'],
  [
    /function [^.(]+\(.*\) does not exist|(relation|type) "[^.]+" does not exist/,
    "if a function uses this name, add the schema to it in the file's SQL",
  ],
];

/** Returns advice for a failed restore. If the file's SQL was rejected, the advice is to correct the cause before repeating. */
function adviseAfterFailure(
  error: StackError,
  { dump, mode, database }: RestoreOptions,
  stage: RestoreStage,
): readonly string[] {
  const isDataGone = mode === 'in-place' && stage === 'swapped';
  const command = `${formatRepeatCommand(database === undefined ? [] : [database])} --in-place`;
  const isFileRejected = error.code === 'rejected.sql-error' && /: line \d+: ERROR/.test(error.message);
  if (!isFileRejected)
    return isDataGone ? [`once the cause is gone, restore it again, on the same project and cluster: ${command}`] : [];

  const remedy = remedies.find(([pattern]) => pattern.test(error.message))?.[1];
  const advice = remedy === undefined ? [] : [remedy];
  if (dump.format === 'archive') advice.push('pg_restore --create --file=FILE writes the SQL that has this line');
  if (isDataGone)
    advice.push(`correct the error, or choose another file, then run this on the same project and cluster: ${command}`);
  return advice;
}

/** Returns `state`, which tells the user what data the server has, and whether the journal must keep its entry. */
async function cleanUpAfterFailure(
  restore: RestoreOptions,
  runId: string,
  stage: RestoreStage,
  globals: GlobalsReading | null,
) {
  const { server, mode } = restore;
  const inPlace = mode === 'in-place';
  const states = {
    loading: 'the old data is unchanged',
    swapping: `it is unknown whether the old ${inPlace ? 'data was dropped' : 'or the new data is in place'}`,
    swapped: inPlace ? 'the old data is gone and the restore is incomplete' : 'the new data is in place',
  };
  try {
    // The cleanup also tells from the leftovers whether the swap had committed. It returns null if it found none.
    const stageOnServer = await removeRestoreLeftovers(server, runId);
    const incomplete = inPlace ? await listPartlyRestoredDatabases(server, runId) : [];
    // `paws-top heal` cannot finish the load, so drop the journal entry. `status` still reports these databases.
    if (incomplete.length > 0) return { state: incompleteRestoreMessage(incomplete), keepEntry: false };

    // The swap may have committed even though its response was lost.
    let reached = stage;
    if (stage === 'swapping' && stageOnServer !== null) reached = stageOnServer === 'swapped' ? 'swapped' : 'loading';
    if (reached !== 'loading' || globals === null) return { state: states[reached], keepEntry: false };

    // The old databases are intact, but the file's SQL may have changed roles or settings.
    const difference = await compareGlobals(restore, globals);
    const state =
      difference === null
        ? `${states.loading}, as are the roles and settings`
        : `${states.loading}; ${difference.message}`;
    return { state, keepEntry: false };
  } catch (error) {
    const leftovers = `temporary databases may remain (${toProblem(error).message}): run paws-top heal`;
    return { state: `${states[stage]}; ${leftovers}`, keepEntry: true };
  }
}

/** Streams the rewritten dump into psql, while it shows the progress and watches the free disk space. */
async function load(restore: RestoreOptions, plan: RestorePlan): Promise<void> {
  const { server, dump, signal, log } = restore;
  const { inPlace } = plan;
  const { run } = temporaryRestoreNames(plan.runId);
  const stop = new AbortController();
  const stopped = AbortSignal.any([signal, stop.signal]);
  let readBytes = 0;

  function onRead(bytes: number): void {
    readBytes = bytes;
  }

  async function* readRewrittenDump(): AsyncGenerator<Buffer> {
    const rewriter = new DumpRewriter(plan);
    const chunks =
      dump.format === 'archive'
        ? readArchiveSql(server, dump.path, stopped, onRead)
        : readDumpChunks(dump.path, onRead);
    yield rewriter.start();
    for await (const chunk of chunks) yield* rewriter.push(chunk);
    yield rewriter.end();
  }

  log(inPlace ? 'loading the backup' : 'loading the backup alongside the old data');
  void stopBeforeDiskIsFull(restore, stop);
  const timer = setInterval(
    () => restore.showProgress?.(formatProgress(readBytes, dump.fileBytes)),
    progressIntervalMs,
  );
  stop.signal.addEventListener('abort', () => clearInterval(timer));

  // An in-place load uses the default application name, so `heal` does not terminate it: the old data is already gone.
  const session = { ...(inPlace ? {} : { applicationName: run, database: run }), timeoutMs: loadTimeoutMs };
  const loading = runPsql(server, readRewrittenDump(), { ...session, isAsynchronous: true, signal: stopped });
  await loading.finally(() => stop.abort());
  if ((await inspectFile(dump.path)).fileVersion !== dump.fileVersion)
    throw new StackError('precondition.file-changed', 'the file changed during the restore');
}

/** The indexes come last in a dump, so PostgreSQL may have much to do after the whole file has been read. */
function formatProgress(readBytes: number, fileBytes: number): string {
  const text = `read ${Math.floor((100 * readBytes) / fileBytes)}% of ${formatBytes(fileBytes)}`;
  return readBytes < fileBytes ? text : `${text}; waiting for PostgreSQL`;
}

/** Aborts the load when disk space runs low. An in-place load continues longer, as there is no old data to keep. */
async function stopBeforeDiskIsFull({ server, mode }: RestoreOptions, stop: AbortController): Promise<void> {
  let pauseMs = spaceCheck.minMs;
  const requiredBytes = mode === 'in-place' ? minFreeDiskBytes / 2 : minFreeDiskBytes;
  while (await sleep(pauseMs, true, { signal: stop.signal }).catch(() => false)) {
    const free = await readFreeDiskBytes(server);
    pauseMs = Math.min(spaceCheck.maxMs, Math.max(spaceCheck.minMs, (free ?? 0) / spaceCheck.bytesPerMs));
    if (free === null || free >= requiredBytes) continue;

    const advice = mode === 'swap' ? 'free up space, or restore with --in-place' : 'free up space';
    const reason = `stopped because ${server.leader.member} has only ${formatBytes(free)} of disk space left: ${advice}`;
    stop.abort(new StackError('precondition.disk-full', reason));
  }
}

/** Swaps the old and new databases. This cannot be interrupted, because it is brief and its outcome must be known. */
async function swap(server: PsqlTarget, plan: RestorePlan): Promise<void> {
  const { run } = temporaryRestoreNames(plan.runId);
  const session = { applicationName: run, database: run };
  const done = new AbortController();
  // A database in use cannot be renamed, so a second session keeps disconnecting its clients during the swap. Its
  // errors can be ignored: either the swap fails too, or there was no session to terminate.
  const evicting = runPsql(server, terminateSessionsSql(plan), { ...session, signal: done.signal }).catch(
    ignoreError('keep ending sessions'),
  );

  try {
    for (let attempt = 1; ; attempt++) {
      try {
        await runPsql(server, swapDatabasesSql(plan), session);
        return;
      } catch (error) {
        // Retry, because the rename may time out before a terminated session has exited.
        if (attempt === swapAttempts || toProblem(error).kind !== 'rejected') throw error;
      }
    }
  } finally {
    done.abort();
    await evicting;
  }
}
