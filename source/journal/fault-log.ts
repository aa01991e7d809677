import { join } from 'node:path';
import { logIgnoredError } from '../base/debug.ts';
import { isProcessRunning } from '../base/process/is-running.ts';
import { projectStateDir, readStoredText } from '../platform/state-dir.ts';
import type { JournalEntry } from '../systems/contract/drills/types.ts';
import { isEntryOnEngine } from './journal.ts';
import { isActionEntry, isAttachmentEntry, parseJournalEntry } from './journal-entry.ts';
import { readDirOrEmpty } from './leftovers.ts';

/**
 * A fault journal entry and the time it ended (`endedAt`, epoch ms; null while active). An entry with nothing to undo
 * also ends when its process exits, because a killed process cannot remove the entry's file.
 */
export type TrackedFault = { readonly entry: JournalEntry; endedAt: number | null };

/** How long ended entries are remembered, in ms, because the events of an undo arrive slightly later. */
const retentionMs = 60_000;
const sections = ['faults', 'announcements'] as const;

/**
 * A read-only view of a project's fault journal, where every drill or action records what it is about to do. Each poll
 * lists two small directories and reads only new files. `project` returns '' while the project is unknown.
 */
export function createFaultTracker(env: NodeJS.ProcessEnv, project: () => string, now: () => number = Date.now) {
  const tracked = new Map<string, TrackedFault>();
  let previousPollAt = 0;
  let trackedProject = '';

  function readNewEntries(folder: string, files: ReadonlySet<string>): void {
    for (const file of files) {
      if (tracked.has(file)) continue;
      try {
        const entry = parseJournalEntry(readStoredText(join(folder, file)));
        if (typeof entry !== 'string') tracked.set(file, { entry, endedAt: null });
      } catch (error) {
        logIgnoredError('read a journal entry', error); // just removed, or else the verdict reports it
      }
    }
  }

  function markEndedEntries(files: ReadonlySet<string>): void {
    for (const [file, fault] of tracked) {
      if (files.has(file)) {
        if (fault.entry.undo.length === 0 && !isProcessRunning(fault.entry.owner.pid)) fault.endedAt ??= previousPollAt;
        continue;
      }
      fault.endedAt ??= now();
      if (now() - fault.endedAt > retentionMs) tracked.delete(file);
    }
  }

  return {
    /** Returns the active entries and those that ended in the last minute, oldest first. */
    poll(): readonly TrackedFault[] {
      const name = project();
      if (name !== trackedProject) tracked.clear();
      trackedProject = name;
      if (name === '') return [];

      const folder = projectStateDir(env, name);
      const paths = sections.flatMap((section) =>
        readDirOrEmpty(join(folder, section)).map((file) => join(section, file)),
      );
      const files = new Set(paths.filter((file) => file.endsWith('.json')));
      readNewEntries(folder, files);
      markEndedEntries(files);
      previousPollAt = now();

      return [...tracked.values()]
        .filter(({ entry }) => isEntryOnEngine(env, entry) && !isAttachmentEntry(entry))
        .sort((a, b) => a.entry.createdAt - b.entry.createdAt);
    },
  };
}

export type FaultTracker = ReturnType<typeof createFaultTracker>;

/** Names the drill or action that wrote an entry: `drill patroni-leader-kill`, `action change of profile to minimal`. */
export const describeInitiator = (entry: JournalEntry): string =>
  isActionEntry(entry) ? `action ${entry.what}` : `drill ${entry.drill}`;
