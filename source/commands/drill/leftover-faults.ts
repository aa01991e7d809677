import type { JournalEntry } from '../../systems/contract/drills/types.ts';
import type { GlobalFlags } from '../flags.ts';
import { healFaultsAtStartup } from '../stack/heal.ts';
import { createHealDependencies } from '../stack/heal-dependencies.ts';

/** At startup, undoes the faults that an earlier run left, unless the UI will offer to. Returns the faults that remain. */
export async function healLeftoverFaults(
  flags: GlobalFlags,
  env: NodeJS.ProcessEnv,
  isHeadless: boolean,
  log: (line: string) => void,
): Promise<readonly JournalEntry[]> {
  // Cleanups, such as ending a console that was left open, also run for the screen, which asks only about faults.
  const cleansUp = flags.heal && !flags.readOnly;
  const heal = isHeadless && cleansUp;
  const project = flags.project ?? null;
  const remaining = await healFaultsAtStartup({
    env,
    project,
    ...createHealDependencies(env),
    heal,
    cleansUp,
    print: log,
  });
  if (isHeadless && remaining.length > 0) {
    const faults = remaining.map((entry) => `${entry.what} in "${entry.project}"`).join(', ');
    log(`changes from an earlier run have not been undone: ${faults}; run \`paws-top heal\``);
  }
  return remaining;
}
