import type { JournalEntry } from '../../systems/kit/drills/types.ts';
import type { Flags } from '../flags.ts';
import { healAtStart } from '../stack/heal.ts';
import { createHealDependencies } from '../stack/healing.ts';

/** Undoes faults left over from an earlier run at startup, unless the UI will offer to do so. Returns those remaining. */
export async function healLeftoverFaults(
  flags: Flags,
  env: NodeJS.ProcessEnv,
  headless: boolean,
  say: (line: string) => void,
): Promise<readonly JournalEntry[]> {
  const left = await healAtStart({
    env,
    project: flags.project ?? null,
    ...createHealDependencies(env),
    heal: headless && flags.heal && !flags.readOnly,
    say,
  });
  if (headless && left.length > 0) {
    const what = left.map((entry) => `${entry.what} in "${entry.project}"`).join(', ');
    say(`left from an earlier run: ${what}; \`paws-top heal\` undoes it`);
  }
  return left;
}
