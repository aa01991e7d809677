import { isAbandonedEntry } from './heal.ts';
import { isEntryOnEngine, openJournal } from './journal.ts';

/** Returns the ids and names of the containers that another running process has stopped, paused or disconnected. */
export async function listHeldContainers(
  env: NodeJS.ProcessEnv,
  project: string,
  engine: string,
): Promise<readonly string[]> {
  const { entries } = await openJournal({ env, project }).list();
  const held: string[] = [];
  for (const entry of entries) {
    const isOthers = entry.owner.pid !== process.pid && isEntryOnEngine(env, entry, engine);
    if (!isOthers || (await isAbandonedEntry(entry, Date.now()))) continue;
    for (const step of entry.undo)
      if (step.op === 'start' || step.op === 'unpause' || step.op === 'connect') held.push(step.container);
  }
  return held;
}
