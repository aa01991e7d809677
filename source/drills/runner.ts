import type { HealthCheckedApp } from '../base/app.ts';
import { logIgnoredError } from '../base/debug.ts';
import { toProblem } from '../base/errors.ts';
import { openJournal } from '../journal/journal.ts';
import type { DrillReport } from '../model/drills/report.ts';
import type { StackState } from '../model/view.ts';
import type { Drill, DrillFacts, DrillPlan } from '../systems/contract/drills/types.ts';
import { emptyDrillFacts, narrowFacts, readDrillFacts, type StackFacts } from './plan/facts.ts';
import { planDrill } from './plan/plan.ts';
import { saveDrillReport } from './report/history.ts';
import { runDrill } from './run/run.ts';
import type { DrillRunOptions } from './run/session.ts';

export type DrillRunnerOptions = Pick<DrillRunOptions, 'context' | 'watchdogArgv'> & Pick<DrillFacts, 'allowed'>;

/** Plans drills for one stack from the known facts, runs them one at a time, and saves each report. */
export type DrillRunner = {
  plan(drill: Drill, state: StackState): DrillPlan;
  /** Rereads the journal and the engine. With `checksNetem`, also checks whether the kernel supports netem. */
  refresh(checksNetem: boolean, onStep?: (text: string) => void): Promise<void>;
  facts(): StackFacts;
  run(
    plan: DrillPlan,
    runOptions: Pick<DrillRunOptions, 'perSecond' | 'workload' | 'onProgress' | 'signal' | 'createLedgerThread'> & {
      /** If absent or empty, the project's applications are used. */
      readonly apps?: readonly HealthCheckedApp[] | Promise<readonly HealthCheckedApp[]>;
    },
  ): Promise<DrillReport>;
};

export function createDrillRunner(
  { context, watchdogArgv, allowed = [] }: DrillRunnerOptions,
  knownFacts: StackFacts = emptyDrillFacts,
): DrillRunner {
  const { env, project, platform } = context;
  const journal = openJournal({ env, project });
  /** What planning needs besides the stack's state. `facts.netem` is null until the kernel has been checked. */
  let facts: StackFacts = { ...narrowFacts(knownFacts, context.containers), allowed };

  return {
    plan: (drill, state) => planDrill(drill, state, facts),
    facts: () => facts,
    async refresh(checksNetem, onStep = () => {}) {
      facts = await readDrillFacts(context, journal, facts);
      // The check starts a helper container.
      if (!checksNetem || facts.netem !== null || facts.refusal) return;

      const injector = await platform.faults?.open();
      if (injector?.canDelayPackets === undefined) return;

      await injector.setUp?.(['delay'], project, onStep);
      const netem = await injector.canDelayPackets(project, context.containers);
      facts = { ...facts, netem };
    },
    async run(plan, runOptions) {
      const refreshFacts = async () => {
        facts = await readDrillFacts(context, journal, facts).catch((error: unknown) => {
          logIgnoredError('refresh the facts for a drill', error);
          return facts;
        });
      };

      // A drill plans again just before its fault. `running: null` keeps it from being blocked by itself.
      const replan = (state: StackState, latestFacts: Partial<DrillFacts>) =>
        planDrill(plan.drill, state, { ...facts, ...latestFacts, running: null });
      const apps = async () => {
        const given = await runOptions.apps;
        return given?.length ? given : context.apps();
      };
      const dependencies = { refreshFacts, replan, context, journal, watchdogArgv };
      const report = await runDrill({ ...runOptions, apps, plan, ...dependencies });

      try {
        await saveDrillReport(env, project, report);
        return report;
      } catch (error) {
        const text = `cannot save this report: ${toProblem(error).message}`;
        const atMs = Date.parse(report.endedAt) - Date.parse(report.injectedAt ?? report.endedAt);
        return { ...report, timeline: [...report.timeline, { atMs, source: 'paws-top', text }] };
      }
    },
  };
}
