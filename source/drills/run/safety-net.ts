import { StackError } from '../../base/errors.ts';
import { currentProcessIdentity, isProcessAlive, readProcessIdentity } from '../../base/process/identity.ts';
import { type HealOptions, healJournals } from '../../journal/heal.ts';
import type { Journal } from '../../journal/journal.ts';
import { createUndoHandler } from '../../journal/undo-dispatcher.ts';
import { startWatchdog } from '../../journal/watchdog.ts';
import type { Platform } from '../../platform/platform.ts';
import type { DrillContext, DrillPlan, JournalEntry } from '../../systems/contract/drills/types.ts';
import type { DrillRecorder } from '../observe/recorder.ts';

/**
 * One drill's journal entries, which say how to undo its faults. A separate watchdog process undoes them if this
 * process dies, or once an entry's `timeoutMs` has passed. The record functions resolve with the entry's id.
 */
export type DrillSafetyNet = {
  /** Journals a fault and ensures that the watchdog is running. If this throws, the fault must not be injected. */
  readonly recordFault: (what: string, undo: JournalEntry['undo'], timeoutMs: number) => Promise<string>;
  /** Like `recordFault`, but for the ledgers' test data. The entry stays until `removeEntry`. */
  readonly recordLedgerCleanup: (undo: JournalEntry['undo'], timeoutMs: number) => Promise<string>;
  /**
   * Undoes every fault journaled so far. Returns false if another process had already undone one. Set `unanswered` if the
   * engine did not confirm an injection, so that healing waits in case it takes effect late.
   * @throws StackError if an undo fails
   */
  readonly heal: (options?: Pick<HealOptions, 'unanswered' | 'wasNeverInjected'>) => Promise<boolean>;
  /** Whether `heal` has had to change something, which shows that a fault was still in place. */
  readonly hasUndoneFault: () => boolean;
  /** Whether an undo has failed or timed out, so that a fault has lasted longer than planned. */
  readonly wasUndoDelayed: () => boolean;
  /** Removes an entry that has nothing left to undo. */
  readonly removeEntry: (id: string) => Promise<void>;
};

export type SafetyNetContext = Pick<
  DrillContext,
  'platform' | 'discoverMembers' | 'project' | 'containers' | 'host' | 'env'
>;

export async function startSafetyNet(options: {
  readonly plan: DrillPlan;
  readonly context: SafetyNetContext;
  readonly journal: Journal;
  /** The command line that starts this program as the watchdog. */
  readonly watchdogArgv: readonly string[];
  readonly run: string;
  readonly recorder: DrillRecorder;
}): Promise<DrillSafetyNet> {
  const { plan, context, journal, run, recorder } = options;
  const owner = await currentProcessIdentity();

  const launchWatchdog = async () => {
    const args = { project: context.project, owner };
    const { pid } = await startWatchdog({ args, argv: options.watchdogArgv, env: context.env });
    return readProcessIdentity(pid);
  };

  let watchdog = await launchWatchdog();
  let entryCount = 0;
  const faultIds = new Set<string>();
  let isUnanswered = false;
  let hasUndoneFault = false;
  let wasUndoDelayed = false;
  // The drill still needs the engine after healing, so `close` is a no-op.
  const platform: Platform = { ...context.platform, close: () => {} };

  const nextId = () => `${run}-${++entryCount}`;
  async function writeEntry(id: string, what: string, undo: JournalEntry['undo'], timeoutMs: number): Promise<string> {
    const now = Date.now();
    const origin = {
      project: context.project,
      host: context.host,
      engine: platform.address,
      drill: plan.drill.id,
      ...(context.containers && { containers: context.containers }),
    };
    await journal.write({ schema: 1, id, ...origin, what, createdAt: now, deadlineAt: now + timeoutMs, undo, owner });
    // Restart the watchdog if it has died, for example from an OOM kill.
    if (watchdog === null || !(await isProcessAlive(watchdog))) watchdog = await launchWatchdog();
    return id;
  }

  return {
    recordFault(what, undo, timeoutMs) {
      const id = nextId();
      faultIds.add(id); // before the write, so that `heal` covers the entry even if the write fails halfway
      return writeEntry(id, what, undo, timeoutMs);
    },
    recordLedgerCleanup: (undo, timeoutMs) => writeEntry(nextId(), 'test writes', undo, timeoutMs),
    async heal({ unanswered = false, wasNeverInjected = false } = {}) {
      isUnanswered ||= unanswered; // remember the flag for later calls
      const { entries, unreadable } = await journal.list();
      const unreadableId = [...faultIds].find((id) => unreadable.some((message) => message.includes(`${id}.json`)));
      if (unreadableId !== undefined) throw new StackError('precondition.journal-unreadable', unreadable.join('; '));

      const presentIds = new Set(entries.map(({ id }) => id));
      const areAllStillJournaled = [...faultIds].every((id) => presentIds.has(id));
      const undo = createUndoHandler(context.discoverMembers, (error) => {
        // Only a timeout prolongs the fault. Other errors are returned at once.
        wasUndoDelayed ||= error.kind === 'timeout';
      });
      await healJournals({
        env: context.env,
        journals: [journal],
        selection: ({ id }) => faultIds.has(id),
        connect: async () => platform,
        applyUndo: undo,
        onChange() {
          hasUndoneFault = true;
        },
        now: Date.now,
        print: (message) => recorder.note('paws-top', message),
        unanswered: isUnanswered,
        wasNeverInjected,
      }).catch((error: unknown) => {
        wasUndoDelayed = true;
        throw error;
      });
      faultIds.clear();
      return areAllStillJournaled;
    },
    hasUndoneFault: () => hasUndoneFault,
    wasUndoDelayed: () => wasUndoDelayed,
    async removeEntry(id) {
      await journal.remove(id);
      faultIds.delete(id);
    },
  };
}
