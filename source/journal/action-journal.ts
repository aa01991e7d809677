import { randomBytes } from 'node:crypto';
import { StackError, toProblem } from '../base/errors.ts';
import { currentProcessIdentity } from '../base/process/identity.ts';
import { findLockHolder } from '../base/process/lock.ts';
import type { ActionDependencies } from '../systems/contract/actions/types.ts';
import type { JournalEntry } from '../systems/contract/drills/types.ts';
import { type HealOptions, healJournals, isAbandonedEntry } from './heal.ts';
import { isEntryOnEngine, openJournal } from './journal.ts';
import { isAttachmentEntry, listUndoCommands } from './journal-entry.ts';
import { isHeldForChange, lockFolderOf, lockStack } from './stack-lock.ts';
import { startWatchdog } from './watchdog.ts';

type ActionJournalOptions = {
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
  /** The value of `--host`; null to auto-detect the engine. */
  readonly host: string | null;
  /** The command line that starts another instance of this program. */
  readonly program: readonly string[];
} & Pick<HealOptions, 'connect' | 'applyUndo'> &
  Required<Pick<JournalEntry, 'engine'>>;
type ActionJournal = Pick<ActionDependencies, 'pendingChanges' | 'undoLeftovers' | 'journalUndo'>;

/**
 * Records an action's temporary changes in the fault journal. An action holds the same lock as drills, so only one
 * process changes the stack at a time. If this process is killed, a watchdog process undoes the changes: for example, a
 * Redis master that was being demoted accepts writes again a few seconds later.
 */
export function openActionJournal(options: ActionJournalOptions): ActionJournal {
  const { env, project, host, engine, program, ...healing } = options;
  const journal = openJournal({ env, project });
  const lockFolder = lockFolderOf(env, project);
  /** The entries that this process is still using, which must not be undone as leftovers. */
  const ownEntryIds = new Set<string>();

  return {
    /** Returns one message for each reason why the stack must not be changed now. */
    async pendingChanges() {
      const { entries, unreadable } = await journal.list();
      const holder = await findLockHolder(lockFolder);
      // Entries left by a finished action do not count as pending, because the next action undoes them first.
      const isInProgress = (entry: JournalEntry): boolean =>
        entry.owner.pid === holder?.pid && entry.failure === undefined;
      const pending = entries
        .filter((entry) => !isAttachmentEntry(entry))
        .filter(
          (entry) => isEntryOnEngine(env, entry, engine) && (entry.drill !== actionMarker || isInProgress(entry)),
        );
      const messages = pending.map(async (entry) =>
        (await isAbandonedEntry(entry, Date.now()))
          ? `a fault has not been undone yet (${entry.what}): run paws-top heal`
          : `process ${entry.owner.pid} is changing the stack (${entry.what}): wait for it to finish`,
      );
      const isHolderAccountedFor =
        isHeldForChange(lockFolder) || pending.some(({ owner }) => owner.pid === holder?.pid);

      const changes = await Promise.all(messages);
      if (holder !== null && !isHolderAccountedFor)
        changes.push(`process ${holder.pid} is running a drill: wait for it to finish`);
      return [...changes, ...unreadable];
    },
    /** Undoes what earlier actions could not, so that a new action does not save a leftover setting as the original. */
    async undoLeftovers() {
      if (!isHeldForChange(lockFolder) && (await findLockHolder(lockFolder)) !== null) return; // `journalUndo` will report who holds the lock

      // An entry that runs a user's command is left to `paws-top heal`, because this action's preview did not show it.
      const isLeftover = (entry: JournalEntry): boolean =>
        entry.drill === actionMarker &&
        listUndoCommands(entry).length === 0 &&
        !ownEntryIds.has(entry.id) &&
        isEntryOnEngine(env, entry, engine);

      const healOptions = { ...healing, env, journals: [journal], now: Date.now, print: () => {}, noWait: true };
      await healJournals({ ...healOptions, selection: isLeftover }).catch(async (error: unknown) => {
        const { entries } = await journal.list();
        const remainingSteps = entries.filter(isLeftover).flatMap(({ undo }) => undo);
        // A step of the kind `system` cannot leave such a setting behind, so its failure does not block the action.
        if (remainingSteps.length > 0 && remainingSteps.every(({ op }) => op === 'system')) return;

        // Report this as `unreachable`, because callers treat that kind of error as temporary and may retry.
        throw new StackError('unreachable.undo-pending', toProblem(error).message, { cause: error });
      });
    },
    /** Takes the lock and records the undo steps. Returns the function to call when the change is over. */
    async journalUndo(what, undo, { maxMs = defaultMaxMs } = {}) {
      const lock = await lockStack(env, project, journal);
      try {
        const owner = await currentProcessIdentity();
        if (undo.length > 0) {
          await startWatchdog({ args: { project, owner }, argv: [...program, 'heal', '--dead-man'], env });
        }

        const id = `action-${Date.now()}-${randomBytes(3).toString('hex')}`;
        const now = Date.now();
        ownEntryIds.add(id);

        const entry: JournalEntry = {
          schema: 1,
          id,
          project,
          host,
          engine,
          drill: actionMarker,
          what,
          createdAt: now,
          deadlineAt: now + maxMs,
          undo,
          owner,
        };
        await journal.write(entry);

        return async ({ keepEntry } = { keepEntry: false }) => {
          try {
            if (keepEntry) await journal.recordFailure(entry, 'the action could not undo this change');
            else await journal.remove(id);
          } finally {
            ownEntryIds.delete(id);
            await lock.release();
          }
        };
      } catch (error) {
        await lock.release();
        throw error;
      }
    },
  };
}

/** The `drill` field of the journal entries that actions write. */
const actionMarker = 'action';
/** How long other processes leave an entry alone while its owner is alive. No action takes nearly this long. */
const defaultMaxMs = 3_600_000;
