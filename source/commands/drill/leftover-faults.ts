import type { JournalEntry } from '../../systems/kit/drills/types.ts';
import type { Flags } from '../flags.ts';
import { healFaultsAtStartup } from '../stack/heal.ts';
import { createHealDependencies } from '../stack/heal-dependencies.ts';

/** Undoes faults left over from an earlier run at startup, unless the UI will offer to do so. Returns those remaining. */
export async function healLeftoverFaults(
  flags: Flags,
  env: NodeJS.ProcessEnv,
  headless: boolean,
  log: (line: string) => void,
): Promise<readonly JournalEntry[]> {
  const heal = headless && flags.heal && !flags.readOnly;
  const project = flags.project ?? null;
  const left = await healFaultsAtStartup({ env, project, ...createHealDependencies(env), heal, print: log });
  if (headless && left.length > 0) {
    const faults = left.map((entry) => `${entry.what} in "${entry.project}"`).join(', ');
    log(`an earlier run left changes that are not undone: ${faults}; run \`paws-top heal\``);
  }
  return left;
}
