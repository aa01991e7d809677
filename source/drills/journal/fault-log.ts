import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isRunning } from '../../engine/is-running.ts';
import { stateDir } from '../../engine/state-dir.ts';
import type { JournalEntry } from '../../systems/kit/drills/types.ts';
import { isOnEngine } from './journal.ts';
import { readEntry } from './journal-entry.ts';
import { listed } from './left-behind.ts';

/**
 * A fault journal entry and the time it ended (`goneAt`, epoch ms; null while active). An entry with nothing to undo
 * also ends when its process exits, since a killed process leaves the file for the next change to remove.
 */
export type Noted = { readonly entry: JournalEntry; goneAt: number | null };

/** How long ended entries are remembered, in ms, because the events of an undo arrive slightly later. */
const rememberedMs = 60_000;

/**
 * A read-only view of a project's fault journal, where every drill or action records what it is about to do. Each poll
 * lists one small directory and reads only new files. `project` returns '' while the project is unknown.
 */
export function openFaultLog(env: NodeJS.ProcessEnv, project: () => string, now: () => number = Date.now) {
  const noted = new Map<string, Noted>();
  let lookedAt = 0;
  let of = '';

  return {
    /** Returns the active entries and those that ended in the last minute, oldest first. */
    look(): readonly Noted[] {
      const name = project();
      if (name !== of) noted.clear();
      of = name;
      if (name === '') return [];
      const folder = join(stateDir(env, name), 'faults');
      const files = new Set(listed(folder).filter((file) => file.endsWith('.json')));
      for (const file of files) {
        if (noted.has(file)) continue;
        const entry = readEntry(textOf(join(folder, file)));
        // Partly written files have another name, so an unreadable file was probably just removed.
        if (typeof entry !== 'string') noted.set(file, { entry, goneAt: null });
      }
      for (const [file, one] of noted) {
        if (files.has(file)) {
          if (one.entry.undo.length === 0 && !isRunning(one.entry.owner.pid)) one.goneAt ??= lookedAt;
          continue;
        }
        one.goneAt ??= now();
        if (now() - one.goneAt > rememberedMs) noted.delete(file);
      }
      lookedAt = now();
      return [...noted.values()]
        .filter(({ entry }) => isOnEngine(env, entry))
        .sort((a, b) => a.entry.createdAt - b.entry.createdAt);
    },
  };
}
export type FaultLog = ReturnType<typeof openFaultLog>;

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

/** Names an entry's author for the timeline: `drill patroni-leader-kill`, `action change of profile to minimal`. */
export const whoOf = ({ drill, what }: JournalEntry): string =>
  drill === 'action' ? `action ${what}` : `drill ${drill}`;
