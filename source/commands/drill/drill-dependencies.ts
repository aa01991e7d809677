import process from 'node:process';
import { ignoreError } from '../../base/debug.ts';
import type { DrillControllerDependencies } from '../../drills/controller.ts';
import { drillSupportBySystem } from '../../drills/drill-support.ts';
import { createLeaseWatch } from '../../drills/observe/lease-watch.ts';
import { compareWithEarlierRuns } from '../../drills/report/compare.ts';
import { readDrillHistory } from '../../drills/report/history.ts';
import { healJournals, isAbandonedEntry } from '../../journal/heal.ts';
import { openJournal } from '../../journal/journal.ts';
import { formatDrillDuration } from '../../model/drills/format.ts';
import type { JournalEntry } from '../../systems/contract/drills/types.ts';
import { createHealDependencies } from '../stack/heal-dependencies.ts';
import { createScopedDrills, type ScreenDrillOptions } from './scoped-drills.ts';

const maxComparedRuns = 20;

/** Creates what the screen needs to list and run drills, compare their results and undo leftover faults. */
export function createDrillControllerDependencies(options: ScreenDrillOptions): DrillControllerDependencies {
  const { runnerOptions, apps } = options;
  const { env, project, discoverMembers, findRefusal } = runnerOptions.context;
  const journal = openJournal({ env, project });
  return {
    ...createScopedDrills(options),
    apps,
    // Tells how long a failed leader's lease in etcd has left.
    lease: createLeaseWatch(async () => {
      const access = await discoverMembers();
      const facts = await Promise.all(
        [...drillSupportBySystem.values()].map((support) => support.preInjectionFacts?.(access)),
      );
      return facts.find((found) => found?.leaseLeftMs != null)?.leaseLeftMs ?? null;
    }),
    /** Returns, for each system, a sentence that compares this run's downtime with that of earlier runs. */
    async compare(report) {
      // Ignore an unreadable state directory. The drill has already reported it when it tried to save its report.
      const history = await readDrillHistory(env, project, report.drill, maxComparedRuns).catch(
        ignoreError('read the drill history', null),
      );
      const earlier = (history?.reports ?? []).filter(({ startedAt }) => startedAt < report.startedAt);
      const downtimes = compareWithEarlierRuns([...earlier, report]).filter(({ metric }) => metric === 'outageMs');
      const entries = downtimes.map(({ system, description, beforeMs }) => [
        system,
        beforeMs === null
          ? description
          : `${description}; the median of earlier runs is ${formatDrillDuration(beforeMs)}`,
      ]);
      return Object.fromEntries(entries);
    },
    async heal() {
      const messages: string[] = [];
      const print = (message: string) => messages.push(message);
      const dependencies = createHealDependencies(env);
      // Like the command, this undoes an abandoned fault of any project, but ends no drill of another folder's.
      const refusal = await findRefusal?.();
      const mayInterrupt = ({ what, owner }: JournalEntry): boolean => {
        if (!refusal || owner.pid === process.pid) return true;
        print(`"${what}" is left alone, because process ${owner.pid} is still running it, and ${refusal.text}`);
        return false;
      };
      const journals = [journal];
      await healJournals({ ...dependencies, env, journals, selection: 'all', mayInterrupt, now: Date.now, print });
      return messages;
    },
    async abandonedEntries() {
      const { entries } = await journal.list();
      const isAbandoned = await Promise.all(entries.map((entry) => isAbandonedEntry(entry, Date.now())));
      return entries.filter((_, index) => isAbandoned[index]);
    },
  };
}
