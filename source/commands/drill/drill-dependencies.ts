import { drillsFor } from '../../drills/choose.ts';
import type { DrillRunner } from '../../drills/drilling.ts';
import type { DrillControllerDependencies } from '../../drills/drills.ts';
import { healJournals, isLeftBehind } from '../../drills/journal/heal.ts';
import { openJournal } from '../../drills/journal/journal.ts';
import { createHealDependencies } from '../stack/healing.ts';

/** Builds the dependencies for running drills from the terminal UI. */
export function createScreenDrillDependencies({
  drilling,
  apps,
  env,
  project,
}: {
  readonly drilling: DrillRunner;
  readonly apps: DrillControllerDependencies['apps'];
  readonly env: NodeJS.ProcessEnv;
  readonly project: string;
}): DrillControllerDependencies {
  const journal = openJournal({ env, project });
  return {
    drilling,
    apps,
    plans: (seen) => drillsFor(seen).map((drill) => drilling.plan(drill, seen)),
    async heal() {
      const messages: string[] = [];
      const say = (sentence: string) => messages.push(sentence);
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
