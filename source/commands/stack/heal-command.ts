import type { WatchdogArguments } from '../../journal/watchdog.ts';
import type { JournalEntry } from '../../systems/contract/drills/types.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { rejectIfReadOnly } from '../flags.ts';
import type { HealFlags } from './declaration.ts';

/** Drills and actions start `heal --dead-man` as a watchdog process, which undoes their changes if they are killed. */
export async function healOrWatch({ flags, env, stdout, stderr }: CommandDependencies<HealFlags>): Promise<number> {
  const loadDependencies = async () => (await import('./heal-dependencies.ts')).createHealDependencies(env);
  if (flags.deadMan !== undefined) {
    // The flag's value says what to watch: either one cleanup, such as ending a console, or a drill's or action's changes.
    const args = JSON.parse(flags.deadMan) as WatchdogArguments | { readonly cleanup: JournalEntry };
    if ('cleanup' in args) {
      const { runCleanupWatchdog } = await import('../../journal/cleanups.ts');
      await runCleanupWatchdog(args.cleanup, { env, ...(await loadDependencies()) });
    } else {
      const { runWatchdog } = await import('../../journal/watchdog.ts');
      await runWatchdog({ ...args, env, loadDependencies });
    }
    return 0;
  }

  rejectIfReadOnly(flags);
  const { forgetEntry, healCommand } = await import('./heal.ts');
  const project = flags.project ?? null;
  if (flags.forget !== undefined) {
    await stdout.write(await forgetEntry(flags.forget, { env, project }));
    return 0;
  }

  const selectStack = async () => (await import('../target/select.ts')).selectStackName({ flags, env }, 'change');
  return healCommand({ env, project, selectStack, ...(await loadDependencies()), write: stdout.write, stderr });
}
