import { applicableDrills } from '../../drills/choose.ts';
import type { DrillControllerDependencies } from '../../drills/controller.ts';
import { healJournals, isAbandonedEntry } from '../../drills/journal/heal.ts';
import { openJournal } from '../../drills/journal/journal.ts';
import { createHealDependencies } from '../stack/heal-dependencies.ts';

export function createDrillControllerDependencies(
  options: Pick<DrillControllerDependencies, 'runner' | 'apps'> & Parameters<typeof openJournal>[0],
): DrillControllerDependencies {
  const { runner, apps, env, project } = options;
  const journal = openJournal({ env, project });
  return {
    runner,
    apps,
    plans: (state) => applicableDrills(state).map((drill) => runner.plan(drill, state)),
    async heal() {
      const messages: string[] = [];
      const print = (message: string) => messages.push(message);
      const dependencies = createHealDependencies(env);
      await healJournals({ ...dependencies, env, journals: [journal], selection: 'all', now: Date.now, print });
      return messages;
    },
    async abandonedEntries() {
      const { entries } = await journal.list();
      const isAbandoned = await Promise.all(entries.map((entry) => isAbandonedEntry(entry, Date.now())));
      return entries.filter((_, index) => isAbandoned[index]);
    },
  };
}
