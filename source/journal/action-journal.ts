import { randomBytes } from 'node:crypto';
import { StackError, toProblem } from '../base/errors.ts';
import { currentProcessIdentity } from '../base/process/identity.ts';
import { findLockHolder } from '../base/process/lock.ts';
import type { ActionDependencies } from '../systems/contract/actions/types.ts';
import type { JournalEntry } from '../systems/contract/drills/types.ts';
import { type HealOptions, healJournals, isAbandonedEntry } from './heal.ts';
import { isEntryOnEngine, type Journal, openJournal } from './journal.ts';
import {
  actionMarker,
  defaultActionMaxMs,
  isActionEntry,
  isAttachmentEntry,
  listUndoCommands,
} from './journal-entry.ts';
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

type Context = ActionJournalOptions & {
  readonly journal: Journal;
  readonly lockFolder: string;
  /** The entries that this process is still using, which must not be undone as leftovers. */
  readonly ownEntryIds: Set<string>;
};

/**
 * Records an action's temporary changes in the fault journal. An action holds the same lock as drills, so only one
 * process changes the stack at a time. If this process is killed, a watchdog process undoes the changes: for example, a
 * Redis master that was being demoted accepts writes again a few seconds later.
 */
export function openActionJournal(options: ActionJournalOptions): ActionJournal {
  const { env, project } = options;
  const context: Context = {
    ...options,
    journal: openJournal({ env, project }),
    lockFolder: lockFolderOf(env, project),
    ownEntryIds: new Set(),
  };
  return {
    pendingChanges: () => listPendingChanges(context),
    undoLeftovers: (options) => undoLeftovers(context, options?.waits === true),
    journalUndo: (what, undo, { maxMs = defaultActionMaxMs } = {}) => beginChange(context, { what, undo, maxMs }),
  };
}

/** Returns one message for each reason why the stack must not be changed now. */
async function listPendingChanges({ env, engine, journal, lockFolder }: Context): Promise<string[]> {
  const { entries, unreadable } = await journal.list();
  const holder = await findLockHolder(lockFolder);
  const isOfHolder = ({ owner }: JournalEntry): boolean => owner.pid === holder?.pid;

  function isPending(entry: JournalEntry): boolean {
    // An attachment is a relay in a client's container, which changes no member.
    if (isAttachmentEntry(entry) || !isEntryOnEngine(env, entry, engine)) return false;
    if (!isActionEntry(entry)) return true;
    // An action's entry blocks changes only while the action runs. The next action undoes older entries itself.
    return isOfHolder(entry) && entry.failure === undefined;
  }

  const pending = entries.filter(isPending);
  // `isHeldForChange` is true if this process holds the lock itself.
  const isLockedByOther = holder !== null && !isHeldForChange(lockFolder);
  const messages = await Promise.all(pending.map(describePendingEntry));
  // A drill takes the lock before it writes its first entry, so a lock without an entry also blocks changes.
  if (isLockedByOther && !pending.some(isOfHolder))
    messages.push(`process ${holder.pid} is running a drill or changing the stack: wait for it to finish`);
  return [...messages, ...unreadable];
}

async function describePendingEntry(entry: JournalEntry): Promise<string> {
  if (await isAbandonedEntry(entry, Date.now()))
    return `a fault has not been undone yet (${entry.what}): run paws-top heal`;
  return `process ${entry.owner.pid} is changing the stack (${entry.what}): wait for it to finish`;
}

/** Undoes what earlier actions left behind, so that a new action does not save a temporary setting as the original. */
async function undoLeftovers(context: Context, waits: boolean): Promise<void> {
  const { env, engine, journal, lockFolder, ownEntryIds, connect, applyUndo } = context;
  const isLockedByOther = !isHeldForChange(lockFolder) && (await findLockHolder(lockFolder)) !== null;
  // While another process holds the lock, the action cannot begin. `beginChange` reports that.
  if (isLockedByOther) return;

  function isLeftover(entry: JournalEntry): boolean {
    if (!isActionEntry(entry) || ownEntryIds.has(entry.id) || !isEntryOnEngine(env, entry, engine)) return false;
    // Leave an entry that runs a user's command to `paws-top heal`, because this action's preview did not show it.
    return listUndoCommands(entry).length === 0;
  }

  try {
    await healJournals({
      env,
      connect,
      applyUndo,
      journals: [journal],
      selection: isLeftover,
      now: Date.now,
      print: () => {},
      noWait: !waits,
    });
  } catch (error) {
    const { entries } = await journal.list();
    const remainingSteps = entries.filter(isLeftover).flatMap(({ undo }) => undo);
    // A failed `system` step cannot leave a temporary setting behind, so it does not block the action.
    if (remainingSteps.length > 0 && remainingSteps.every(({ op }) => op === 'system')) return;

    // Callers treat an error of the kind `unreachable` as temporary, and may retry.
    throw new StackError('unreachable.undo-pending', toProblem(error).message, { cause: error });
  }
}

type Change = Pick<JournalEntry, 'what' | 'undo'> & { readonly maxMs: number };

/** Takes the lock and records the undo steps. Returns the function to call when the change is over. */
async function beginChange(context: Context, change: Change): ReturnType<ActionJournal['journalUndo']> {
  const { env, project, journal, ownEntryIds } = context;
  const lock = await lockStack(env, project, journal);
  const entry = await recordChange(context, change).catch(async (error: unknown) => {
    await lock.release();
    throw error;
  });

  return async ({ keepEntry } = { keepEntry: false }) => {
    try {
      if (keepEntry) await journal.recordFailure(entry, 'the action could not undo this change');
      else await journal.remove(entry.id);
    } finally {
      ownEntryIds.delete(entry.id);
      await lock.release();
    }
  };
}

/** Writes the entry, once the watchdog that would undo it is running. */
async function recordChange(context: Context, { what, undo, maxMs }: Change): Promise<JournalEntry> {
  const { env, project, host, engine, program, journal, ownEntryIds } = context;
  const owner = await currentProcessIdentity();
  if (undo.length > 0) await startWatchdog({ args: { project, owner }, argv: [...program, 'heal', '--dead-man'], env });

  const now = Date.now();
  const entry: JournalEntry = {
    schema: 1,
    id: `action-${now}-${randomBytes(3).toString('hex')}`,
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
  ownEntryIds.add(entry.id);
  await journal.write(entry);
  return entry;
}
