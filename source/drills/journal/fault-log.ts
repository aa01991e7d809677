import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isRunning } from '../../engine/is-running.ts';
import { stateDir } from '../../engine/state-dir.ts';
import type { JournalEntry } from '../../systems/kit/drills/types.ts';
import { isOnEngine } from './journal.ts';
import { readEntry } from './journal-entry.ts';
import { listed } from './left-behind.ts';

/**
 * An entry of the fault journal, and until when it held: null, it still does. Epoch ms. One that has nothing to undo holds as
 * long as who wrote it runs: killed, it leaves the entry to the next change.
 */
export type Noted = { readonly entry: JournalEntry; goneAt: number | null };

/** What is gone is remembered so long: events of what was mended come a moment later, ms. */
const rememberedMs = 60_000;

/**
 * The fault journal of a project as somebody sees it who only looks: whichever process drills or changes the stack writes
 * down there what it is about to do. A look lists one small folder and reads each file once. `project`: empty: none is known.
 */
export function openFaultLog(env: NodeJS.ProcessEnv, project: () => string, now: () => number = Date.now) {
  const noted = new Map<string, Noted>();
  let lookedAt = 0;
  let of = '';

  return {
    /** Everything there, and what was until a minute ago, the oldest first. */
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
        // Half written it is called otherwise; gone meanwhile, nothing is known of it.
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

/** Who that is, for the timeline: `drill patroni-leader-kill`, `action change of profile to minimal`. */
export const whoOf = ({ drill, what }: JournalEntry): string =>
  drill === 'action' ? `action ${what}` : `drill ${drill}`;
