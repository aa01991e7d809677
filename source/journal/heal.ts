/**
 * Undoes the faults in the journal. An entry is written before its fault is injected, by a process called its owner. If
 * the owner dies, the fault may still be on its way, as when a container is slow to stop. A recent entry with nothing
 * to undo yet is therefore "pending", and is tried again until the fault appears or the time is up.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ProblemKind, StackError, toProblem } from '../base/errors.ts';
import { isProcessAlive } from '../base/process/identity.ts';
import { withLock } from '../base/process/lock.ts';
import type { Platform } from '../platform/platform.ts';
import { stackStateDir } from '../platform/state-dir.ts';
import { isSystemUndoStep } from '../systems/contract/drills/system-undo.ts';
import type { JournalEntry, UndoStep } from '../systems/contract/drills/types.ts';
import { isEntryOnEngine, type Journal } from './journal.ts';
import { isAttachmentEntry, isLedgerCleanupEntry, listUndoCommands } from './journal-entry.ts';

/** Applies one undo step. Resolves with a description, or null if there was nothing to do. @throws StackError */
export type ApplyUndo = (undo: UndoStep, entry: JournalEntry, platform: Platform) => Promise<string | null>;

/**
 * Which entries to undo.
 * - `left-behind`: those whose owner has died, failed to undo them, or missed the deadline. Entries that run a user's
 * command are skipped: the user did not ask for it, and this process may have another environment, such as another
 * cloud account.
 * - `all`: also the entries with commands, and the faults of a drill that is still running on this engine. That drill's
 * test writes are kept, because it would otherwise report them as lost.
 */
export type JournalEntrySelection = 'all' | 'left-behind' | ((entry: JournalEntry) => boolean);

export type HealOptions = {
  readonly env: NodeJS.ProcessEnv;
  readonly journals: readonly Journal[];
  readonly selection: JournalEntrySelection;
  /** With `all`, decides whether to undo an entry whose owner is still running. */
  readonly mayInterrupt?: (entry: JournalEntry) => boolean;
  /** Called at most once per host, and only if that host has something to undo. */
  readonly connect: (host: string | null) => Promise<Platform>;
  readonly applyUndo: ApplyUndo;
  /** Epoch ms. */
  readonly now: () => number;
  /** Called after each undo step with a message such as `patroni2 unpaused`. */
  readonly print: (message: string, entry: JournalEntry) => void;
  /** Called after each undo step that had something to undo. */
  readonly onChange?: () => void;
  /** Called before a user's command runs. */
  readonly onCommand?: (command: string) => void;
  /** Do not wait for another healing process (report an error instead) or for a fault that has yet to take effect. */
  readonly noWait?: boolean;
  /** The injection request got no response, so a fault may still take effect even though its owner is alive. */
  readonly unanswered?: boolean;
  /** The owner knows that no fault command succeeded: each one failed or never ran. */
  readonly wasNeverInjected?: boolean;
  /** Called once for each entry whose fault may still take effect. Healing waits for it until `until` (epoch ms). */
  readonly onWait?: (entry: JournalEntry, until: number) => void;
};

/** An undo takes seconds at most, so a lock that is held for longer means that its holder hangs. */
const lockWaitMs = { short: 2_000, normal: 60_000 };

/**
 * Undoes the journal entries, newest first, continuing after failures. Removes an entry once all its steps are done.
 * Idempotent and safe in concurrent processes, as it holds a lock. Resolves with the number of entries removed.
 * @throws StackError at the end, listing everything that could not be undone; `no-engine` if only engine access failed
 */
export async function healJournals(options: HealOptions): Promise<number> {
  const { env, journals } = options;
  const failures = new Map<string, ProblemKind>();

  /** Collects an error for the end, without throwing, and returns its message. */
  const collectError = (error: unknown, what: string | null): string => {
    const { kind, message, cause } = toProblem(error);
    const why = cause === null || message.includes(cause) ? message : `${message} (${cause})`;
    failures.set(what === null ? why : `${what}: ${why}`, kind);
    return why;
  };

  const engines = createEnginePool(options.connect);
  const begunAt = options.now();
  let removedCount = 0;
  try {
    for (const journal of journals) {
      const { entries, unreadable } = await journal.list();
      // Unreadable files count as failures unless the caller selects specific entries.
      if (typeof options.selection !== 'function') for (const text of unreadable) failures.set(text, 'precondition');
      const stackDirOf = ({ engine }: JournalEntry): string => stackStateDir(env, journal.project, engine);

      // Use one lock per engine, so that an unresponsive engine does not block healing on another.
      const selected = await selectEntries(entries, options);
      for (const stackDir of new Set(selected.map(stackDirOf))) {
        const isOfStack = (entry: JournalEntry): boolean => stackDirOf(entry) === stackDir;

        const work = async () => {
          const context = { ...options, journal, isOfStack, begunAt, engines, collectError };
          removedCount += await healJournal({ ...context, lastUndo: { at: null }, finishedLedgerSteps: new Set() });
        };

        const waitMs = options.noWait === true ? lockWaitMs.short : lockWaitMs.normal;
        const what = `undoing the faults in "${journal.project}"`;
        const lock = join(stackDir, 'healing');
        await withLock(lock, work, { waitMs, what }).catch((error: unknown) => collectError(error, null));
      }
    }
  } finally {
    await engines.close();
  }
  if (failures.size === 0) return removedCount;

  const kinds = [...new Set(failures.values())];
  const isEngineUnavailable = kinds.every((kind) => kind === 'no-engine' || kind === 'not-permitted');
  throw new StackError(
    isEngineUnavailable ? 'no-engine.heal-failed' : 'rejected.heal-failed',
    [...failures.keys()].join('\n'),
  );
}

type HealContext = HealOptions & {
  readonly journal: Journal;
  readonly isOfStack: (entry: JournalEntry) => boolean;
  /** Epoch ms. */
  readonly begunAt: number;
  readonly engines: EnginePool;
  /** When this run last undid a fault of the stack, in epoch ms. */
  readonly lastUndo: { at: number | null };
  /** The steps that have removed their test writes. A retry of their entry, for another server's sake, skips them. */
  readonly finishedLedgerSteps: Set<UndoStep>;
  /** Records an error and returns its message. */
  readonly collectError: (error: unknown, what: string | null) => string;
};

/** Runs under the lock, and lists the journal again to skip entries that another process has undone meanwhile. */
async function healJournal(options: HealContext): Promise<number> {
  const { journal, noWait = false, onWait } = options;
  const { entries } = await journal.list();
  const selected = await selectEntries(entries, options);
  let waiting = selected.filter(options.isOfStack).toReversed();
  let removedCount = 0;

  for (let round = 0; waiting.length > 0; round++) {
    const pending: JournalEntry[] = [];
    for (const entry of waiting) {
      const outcome = await healEntry(entry, options);
      if (outcome === 'pending' && round === 0 && !noWait) onWait?.(entry, pendingUntil(entry, options));
      if (outcome === 'pending' || outcome === 'recovering') pending.push(entry);
      if (outcome === 'undone') {
        await journal.remove(entry.id);
        removedCount++;
      }
    }
    if (noWait) break;

    if (pending.length > 0) await sleep(pollIntervalMs);
    waiting = pending;
  }
  return removedCount;
}

/**
 * Two outcomes are tried again. `pending`: the fault has not taken effect yet, but still may. `recovering`: the entry's
 * test writes cannot be removed yet, because their server is still coming back.
 */
type EntryOutcome = 'undone' | 'failed' | 'pending' | 'recovering';

async function healEntry(entry: JournalEntry, options: HealContext): Promise<EntryOutcome> {
  const { engines, applyUndo, print, collectError } = options;
  let failure: string | null = null;
  let isPending = false;
  for (const undo of entry.undo.filter((step) => !options.finishedLedgerSteps.has(step))) {
    try {
      // A command needs no platform, whose members file or engine may be unavailable.
      const description =
        undo.op === 'command'
          ? await undoCommand(undo, options)
          : await applyUndo(undo, entry, await engines.connectFor(entry));
      const hasFoundNothingToUndo = description === null;
      if (hasFoundNothingToUndo) {
        isPending ||= canOutliveOwner(undo) && (await mayBePending(entry, options));
        continue;
      }
      if (undo.op === 'clean-ledger') options.finishedLedgerSteps.add(undo);
      else options.lastUndo.at = options.now();
      options.onChange?.();
      print(description, entry);
    } catch (error) {
      if (undo.op === 'clean-ledger' && error instanceof StackError && mayBeRecovering(options)) return 'recovering';
      failure = collectError(error, `cannot undo "${entry.what}" in project "${entry.project}"`);
      // The later steps would start the servers on mixed data.
      if (undo.op === 'revert-restore') break;
    }
  }
  if (failure === null) return isPending ? 'pending' : 'undone';

  await options.journal.recordFailure(entry, failure).catch((error: unknown) => collectError(error, null));
  return 'failed';
}

/** How long to retry removing test writes. Shorter than `lockWaitMs.normal`, so that a waiting process does not give up. */
const recoveryWindowMs = 40_000;

/** Test writes can only be removed once their server, which this run may just have started, accepts writes again. */
const mayBeRecovering = ({ lastUndo, noWait, now }: HealContext): boolean =>
  noWait !== true && lastUndo.at !== null && now() - lastUndo.at < recoveryWindowMs;

async function undoCommand(
  undo: Extract<UndoStep, { op: 'command' }>,
  { onCommand, wasNeverInjected = false }: HealOptions,
): Promise<string | null> {
  for (const command of listUndoCommands({ undo: [undo] })) onCommand?.(command);
  const { undoCommandFault } = await import('../platform/commands/command-fault.ts');
  return undoCommandFault({ ...undo, wasNeverInjected });
}

/** Whether the fault can take effect after its owner has died. An engine operation can, but a request to a system cannot. */
const canOutliveOwner = (undo: UndoStep): boolean => !isSystemUndoStep(undo) && undo.op !== 'revert-restore';

const pollIntervalMs = 2_000;
/**
 * How long a fault may still take effect after its entry was written, even if its owner is dead. The engine keeps
 * stopping a container for its grace period (30 s for the shipped Patroni), a command's effect may take as long, and a helper
 * container may be starting.
 */
const pendingWindowMs = { stopOrCommand: 35_000, other: 10_000 };

/**
 * Returns the latest time at which a fault may take effect, in epoch ms. The window starts when the entry was written
 * or, if the injection request got no response, when healing began.
 */
function pendingUntil({ createdAt, undo }: JournalEntry, { unanswered, begunAt }: HealContext): number {
  // `op` names the undo, so `start` belongs to a fault that stops or kills a container.
  const isStopOrCommand = undo.some(({ op }) => op === 'start' || op === 'command');
  const windowMs = isStopOrCommand ? pendingWindowMs.stopOrCommand : pendingWindowMs.other;
  return (unanswered === true ? begunAt : createdAt) + windowMs;
}

async function mayBePending(entry: JournalEntry, context: HealContext): Promise<boolean> {
  // A relay that is attached to a client stops with its owner, so it cannot take effect later.
  if (isAttachmentEntry(entry)) return false;
  const now = context.now();
  const isRecent = now >= entry.createdAt && now < pendingUntil(entry, context);
  return isRecent && (context.unanswered === true || !(await isProcessAlive(entry.owner)));
}

async function selectEntries(
  entries: readonly JournalEntry[],
  { env, selection, now, mayInterrupt = () => true }: HealOptions,
) {
  if (typeof selection === 'function') return entries.filter(selection);
  const abandoned = await Promise.all(entries.map((entry) => isAbandonedEntry(entry, now())));
  return entries.filter((entry, index) => {
    const isAbandoned = abandoned[index];
    if (selection === 'left-behind') return isAbandoned && listUndoCommands(entry).length === 0;
    return isAbandoned || (!isLedgerCleanupEntry(entry) && isEntryOnEngine(env, entry) && mayInterrupt(entry));
  });
}

/** Whether the process that wrote an entry failed to undo it, missed the deadline or has exited; `now` is epoch ms. */
export async function isAbandonedEntry(entry: JournalEntry, now: number): Promise<boolean> {
  return entry.failure !== undefined || now >= entry.deadlineAt || !(await isProcessAlive(entry.owner));
}

type EnginePool = { connectFor(entry: JournalEntry): Promise<Platform>; close(): Promise<void> };

/** Connects to each engine once. Failures are cached too, to avoid waiting again for an unresponsive engine. */
export function createEnginePool(connect: HealOptions['connect']): EnginePool {
  const connections = new Map<string | null, Promise<Platform>>();
  const connectOnce = (host: string | null): Promise<Platform> => {
    const connection = connections.get(host) ?? connect(host);
    connections.set(host, connection);
    return connection;
  };
  return {
    // `host` is what the owner asked for, or null for auto-detection. `engine` is the address that it led to.
    async connectFor({ host, engine }) {
      if (engine === undefined) return connectOnce(host);

      const platform = await connectOnce(host).catch(() => null);
      if (platform?.address === engine) return platform;
      // Auto-detection now finds another engine or none (DOCKER_HOST, Docker context), so use the saved address.
      return connectOnce(engine);
    },
    async close() {
      for (const result of await Promise.allSettled(connections.values()))
        if (result.status === 'fulfilled') result.value.close();
    },
  };
}
