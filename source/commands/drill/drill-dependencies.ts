import { drillsFor } from '../../drills/choose.ts';
import type { DrillControllerDependencies } from '../../drills/drills.ts';
import { healJournals, isLeftBehind } from '../../drills/journal/heal.ts';
import { openJournal } from '../../drills/journal/journal.ts';
import { createHealDependencies } from '../stack/healing.ts';

/** Builds the dependencies for running drills from the terminal UI. */
export function createScreenDrillDependencies(
  options: Pick<DrillControllerDependencies, 'drilling' | 'apps'> & Parameters<typeof openJournal>[0],
): DrillControllerDependencies {
  const { drilling, apps, env, project } = options;
  const journal = openJournal({ env, project });
  return {
    drilling,
    apps,
    plans: (state) => drillsFor(state).map((drill) => drilling.plan(drill, state)),
    async heal() {
      const messages: string[] = [];
      const say = (message: string) => messages.push(message);
      await healJournals({
        ...createHealDependencies(env),
        env,
        journals: [journal],
        which: 'all',
        now: Date.now,
        say,
      });
      return messages;
    },
    async leftBehind() {
      const { entries } = await journal.list();
      const left = await Promise.all(entries.map((entry) => isLeftBehind(entry, Date.now())));
      return entries.filter((_, index) => left[index]);
    },
  };
}
