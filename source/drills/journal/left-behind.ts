import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stateDir } from '../../engine/state-dir.ts';

/** Its name in a project's folder under the state directory. */
export const healedName = 'healed.log';

/**
 * Whether any project has something in its fault journal, or was healed while nobody watched: the look at every start, so
 * it only lists folders.
 */
export function anythingLeft(env: NodeJS.ProcessEnv): boolean {
  const base = dirname(stateDir(env, 'any'));
  return listed(base).some((project) => hasEntries(env, project) || existsSync(join(base, project, healedName)));
}

/** Whether a project's fault journal has an entry. Cheap enough for every poll. */
export function hasEntries(env: NodeJS.ProcessEnv, project: string): boolean {
  const folder = join(stateDir(env, project), 'faults');
  return existsSync(folder) && listed(folder).some((name) => name.endsWith('.json'));
}

/** What is in a folder; nothing where there is none. */
export function listed(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return []; // nothing was ever kept there
  }
}
