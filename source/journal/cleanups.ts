/**
 * Removes what this process would leave behind if it died: console sessions, one-off containers and heartbeat writes.
 * These are not faults, so they are recorded in a separate section of the journal, where they affect neither the
 * verdict nor drills. The watchdog that removes one starts only when it is needed, such as when this process exits.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { ignoreError } from '../base/debug.ts';
import { StackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import { currentProcessIdentity, isProcessAlive } from '../base/process/identity.ts';
import { deferUntilExit } from '../base/process/supervise.ts';
import type { RegisterCleanup } from '../platform/faults/undo-steps.ts';
import type { JournalEntry } from '../systems/contract/drills/types.ts';
import { createEnginePool, type HealOptions } from './heal.ts';
import { type Journal, openAllJournals, openJournal } from './journal.ts';
import { shareLogins } from './watchdog.ts';

export type CleanupOrigin = Pick<JournalEntry, 'project' | 'host' | 'engine'>;
type CleanupOptions = Pick<HealOptions, 'env' | 'connect' | 'applyUndo'>;
/** `message` is null if there was nothing to do. `running`: what was to be ended, such as a console, still runs. */
type CleanupOutcome =
  | { readonly state: 'done'; readonly message: string | null }
  | { readonly state: 'running' | 'failed'; readonly message: string };

/** After this time, a cleanup that has failed is given up. */
const retentionMs = 7 * 86_400_000;
/** A cleanup waits until its entry is this old, because the engine may still be starting what is to be removed. */
const startupMs = 2_000;
/** A failed cleanup is retried, because another watchdog may first have to undo a fault on the same container. */
const retryDelaysMs = [3_000, 10_000];

const openCleanups = (env: NodeJS.ProcessEnv, project: string): Journal =>
  openJournal({ env, project, section: 'cleanups' });

/** `program` is the command line that starts another instance of this program. */
export function createCleanupRegistry(
  env: NodeJS.ProcessEnv,
  program: readonly string[],
  readOrigin: () => CleanupOrigin,
): RegisterCleanup {
  return async (undo) => {
    const owner = await currentProcessIdentity();
    const createdAt = Date.now();
    const entry: JournalEntry = {
      schema: 1,
      // `hasAbandonedCleanups` reads the PID from the file's name.
      id: `${owner.pid}-${randomBytes(4).toString('hex')}`,
      ...readOrigin(),
      drill: 'cleanup',
      what: undo.name,
      createdAt,
      deadlineAt: createdAt + retentionMs,
      undo: [undo],
      owner,
    };
    // The entry is also passed as an argument, so that the cleanup works even if the state directory is read-only.
    const argv = [...program, 'heal', '--dead-man', JSON.stringify({ cleanup: entry })];
    const logins = shareLogins(env);
    const watchdog = deferUntilExit(argv, logins.env, logins.keepAlivePipes);
    const journal = openCleanups(env, entry.project);
    await journal.write(entry).catch(ignoreError('journal a cleanup'));
    return {
      start: watchdog.startNow,
      async cancel() {
        watchdog.cancel();
        await journal.remove(entry.id).catch(ignoreError('remove a cleanup from the journal'));
      },
    };
  };
}

/** Runs one cleanup, with retries. `copy` is the entry from the command line, and is used if the journal lacks it. */
export async function runCleanupWatchdog(copy: JournalEntry, options: CleanupOptions): Promise<void> {
  const listing = await openCleanups(options.env, copy.project).list().catch(ignoreError('read the journal', null));
  const entry = listing?.entries.find(({ id }) => id === copy.id) ?? copy;
  const ageMs = Math.abs(Date.now() - entry.createdAt);
  for (const delayMs of [Math.max(0, startupMs - ageMs), ...retryDelaysMs]) {
    await sleep(delayMs);
    const { state } = await runCleanup(entry, options);
    if (state !== 'failed') return;
  }
}

/** Runs the selected cleanups whose owner has died. Steps are idempotent, so a watchdog may run them at the same time. */
export async function runAbandonedCleanups(
  options: CleanupOptions & { readonly project: string | null },
  isSelected: (entry: JournalEntry) => boolean,
): Promise<readonly CleanupOutcome[]> {
  const outcomes: CleanupOutcome[] = [];
  for (const journal of openAllJournals(options.env, 'cleanups')) {
    if (options.project !== null && journal.project !== options.project) continue;
    const listing = await journal.list().catch(ignoreError('read the journal', null));
    for (const entry of listing?.entries ?? []) {
      if (entry.failure !== undefined && Date.now() > entry.deadlineAt) await journal.remove(entry.id);
      else if (isSelected(entry) && !(await isProcessAlive(entry.owner)))
        outcomes.push(await runCleanup(entry, options));
    }
  }
  return outcomes;
}

async function runCleanup(entry: JournalEntry, { env, connect, applyUndo }: CleanupOptions): Promise<CleanupOutcome> {
  const journal = openCleanups(env, entry.project);
  const engines = createEnginePool(connect);
  const describe = (text: string): string => sanitizeLine(`in "${entry.project}": ${text}`);
  try {
    let description: string | null = null;
    for (const undo of entry.undo) description = await applyUndo(undo, entry, await engines.connectFor(entry));
    await journal.remove(entry.id);
    return { state: 'done', message: description && describe(description) };
  } catch (error) {
    if (!(error instanceof StackError)) throw error;
    if (error.code === 'rejected.undo-ineffective') return { state: 'running', message: describe(error.message) };

    await journal.recordFailure(entry, error.message);
    const message = `cannot clean up ${entry.what}: ${error.message}; run paws-top heal when the stack is up`;
    return { state: 'failed', message: describe(message) };
  } finally {
    await engines.close();
  }
}
