import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { StackError, toProblem } from '../../../base/errors.ts';
import { bytes, plain } from '../../../base/format.ts';
import type { ActionMeans } from '../../kit/types.ts';
import { removeLeftovers } from './restore-cleanup.ts';
import { dumpEditor } from './restore-edit.ts';
import { type CheckedDump, chunksOf, fileVersion } from './restore-file.ts';
import { newRunId, restoreNames } from './restore-names.ts';
import { runPsql, type Server } from './restore-psql.ts';
import { freeBytes, reserveBytes, serverFacts } from './restore-server.ts';
import { evictScript, finishScript, prepareScript, type RestorePlan, swapScript } from './restore-sql.ts';
import { incompleteDatabases, incompleteMessage, restoreUndoStep } from './restore-undo.ts';

/** psql reads nothing while it builds an index of a large table. */
const loadTimeoutMs = 3_600_000;
/** The watchdog must not undo a long restore while it runs. */
const maxMs = 7 * 24 * 3_600_000;
const spaceCheckMs = 1_000;
const swapAttempts = 3;

type Restore = {
  readonly keep: ActionMeans['keep'];
  readonly server: Server;
  readonly systemId: string;
  readonly dump: CheckedDump;
  readonly inPlace: boolean;
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
};

/**
 * Loads a dump into new databases and swaps them with the old ones in one transaction. In place, the swap comes first and the old
 * databases are dropped before the load. @throws StackError that says what failed and which data the server has now
 */
export async function restoreDump(restore: Restore): Promise<void> {
  const { keep, server, dump, inPlace, signal, say } = restore;
  const runId = newRunId();
  const { run } = restoreNames(runId);
  const file = plain(basename(dump.path));
  const what = inPlace ? `incomplete in-place restore from ${file}` : `restore from ${file}`;
  const release = await keep(what, [restoreUndoStep(runId, restore.systemId)], { maxMs });
  let stage: 'loading' | 'swapping' | 'swapped' = 'loading';
  try {
    await removeLeftovers(server);
    const plan: RestorePlan = { runId, dump, inPlace, server: await serverFacts(server, signal) };
    const session = { applicationName: run, signal };
    await runPsql(server, `CREATE ROLE ${run}; CREATE DATABASE ${run} TEMPLATE template0 CONNECTION LIMIT 0;`, session);
    await runPsql(server, prepareScript(plan), { ...session, database: run });
    if (!inPlace) await load(restore, plan);
    if (signal.aborted) throw new StackError('precondition', 'interrupted');
    say('swapping the databases');
    stage = 'swapping';
    await swap(server, plan);
    stage = 'swapped';
    say('removing the old databases');
    await removeLeftovers(server, runId);
    if (inPlace) {
      await load(restore, plan);
      await runPsql(server, finishScript(plan));
    }
  } catch (error) {
    const { state, left } = await recover(restore, runId, stage);
    await release({ left });
    if (!(error instanceof StackError)) throw error;
    throw new StackError(error.kind, `${error.message}; ${state}`, { cause: error.cause });
  }
  await release();
}

/** Cleans up after a failure. Resolves with which data the server has, and whether the journal entry must stay. */
async function recover({ server, inPlace }: Restore, runId: string, stage: 'loading' | 'swapping' | 'swapped') {
  const states = {
    loading: 'the old data is unchanged',
    swapping: `it is not known whether the old ${inPlace ? 'data was dropped' : 'or the new data is in place'}`,
    swapped: inPlace
      ? 'the old data is gone and the restore is incomplete; run restore again'
      : 'the new data is in place',
  };
  try {
    const reached = await removeLeftovers(server, runId);
    const incomplete = inPlace ? await incompleteDatabases(server, runId) : [];
    if (incomplete.length > 0) return { state: incompleteMessage(incomplete), left: true };
    // The answer to a commit may have been lost.
    const known = stage !== 'swapping' || reached === null ? stage : reached === 'swapped' ? reached : 'loading';
    return { state: states[known], left: false };
  } catch (error) {
    const why = toProblem(error).message;
    return { state: `${states[stage]}; temporary databases may remain (${why}): run paws-top heal`, left: true };
  }
}

async function load({ server, dump, inPlace, signal, say }: Restore, { runId }: RestorePlan): Promise<void> {
  const { run, staged } = restoreNames(runId);
  const editor = dumpEditor(new Map(dump.databases.map(({ name }, index) => [name, inPlace ? name : staged(index)])));
  async function* edited(): AsyncGenerator<Buffer> {
    yield Buffer.from('\\o /dev/null \\\\ '); // on the first line, to keep the line numbers
    for await (const chunk of chunksOf(dump.path)) yield Buffer.concat([...editor.push(chunk)]);
  }
  say(inPlace ? 'loading the backup' : 'loading the backup beside the old data');
  const stop = new AbortController();
  const stopped = AbortSignal.any([signal, stop.signal]);
  void stopBeforeDiskIsFull(server, inPlace, stop);
  // Under another name, an in-place load is not ended by `heal`, which could not give the old data back.
  const session = inPlace ? {} : { applicationName: run, database: run };
  await runPsql(server, edited(), { ...session, signal: stopped, timeoutMs: loadTimeoutMs }).finally(() =>
    stop.abort(),
  );
  if ((await fileVersion(dump.path)) !== dump.fileVersion) {
    throw new StackError('precondition', 'the file changed during the restore');
  }
}

/** The space that a dump needs is only estimated. In place there is no old data to return to, so the load goes on for longer. */
async function stopBeforeDiskIsFull(server: Server, inPlace: boolean, stop: AbortController): Promise<void> {
  while (await sleep(spaceCheckMs, true, { signal: stop.signal }).catch(() => false)) {
    const free = await freeBytes(server);
    if (free === null || free >= (inPlace ? reserveBytes / 2 : reserveBytes)) continue;
    const advice = inPlace ? 'free some' : 'free some, or restore with --in-place';
    const why = `stopped with ${bytes(free)} of disk space left on ${server.leader.member}: ${advice}`;
    stop.abort(new StackError('precondition', why));
  }
}

/** Not interruptible: it is short, and its outcome should be known. */
async function swap(server: Server, plan: RestorePlan): Promise<void> {
  const { run } = restoreNames(plan.runId);
  const session = { applicationName: run, database: run };
  const done = new AbortController();
  // If this fails, the swap fails too, or had no session to end.
  const evicting = runPsql(server, evictScript(plan), { ...session, signal: done.signal }).catch(() => {});
  try {
    for (let attempt = 1; ; attempt++) {
      try {
        await runPsql(server, swapScript(plan), session);
        return;
      } catch (error) {
        // A session may take longer to end than the rename waits.
        if (attempt === swapAttempts || toProblem(error).kind !== 'rejected') throw error;
      }
    }
  } finally {
    done.abort();
    await evicting;
  }
}
