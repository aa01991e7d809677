import type { App } from '../base/app.ts';
import { toProblem } from '../base/errors.ts';
import type { Drill, DrillPlan, DrillReport, Facts, Ground, Seen } from '../systems/kit/drills/types.ts';
import { noFacts, readFacts, readNetem } from './facts.ts';
import { openJournal } from './journal/journal.ts';
import { planDrill } from './plan.ts';
import { keepReport } from './report/history.ts';
import { runDrill } from './run.ts';

export type DrillingOptions = {
  readonly ground: Ground;
  /** The command line that starts this program as the watchdog. */
  readonly deadManArgv: readonly string[];
  /** Builds the helper image that network faults need, unless it exists. */
  readonly ensureNettools: (onStep: (text: string) => void) => Promise<void>;
};

/** Plans drills for one stack from the known facts, runs them one at a time, and saves each report. */
export type Drilling = {
  plan(drill: Drill, seen: Seen): DrillPlan;
  /** Rereads the journal and the engine. With `network`, also checks whether the kernel supports netem. */
  refresh(network: boolean, onStep?: (text: string) => void): Promise<void>;
  facts(): Facts;
  run(
    plan: DrillPlan,
    how: Pick<Parameters<typeof runDrill>[0], 'perSecond' | 'onProgress' | 'signal'> & {
      /** If absent or empty, the project's applications are used. */
      readonly apps?: readonly App[];
    },
  ): Promise<DrillReport>;
};

export function openDrilling({ ground, deadManArgv, ensureNettools }: DrillingOptions): Drilling {
  const { env, project, engine } = ground;
  const journal = openJournal({ env, project });
  let facts: Facts = noFacts;

  return {
    plan: (drill, seen) => planDrill(drill, seen, facts),
    facts: () => facts,
    async refresh(network, onStep = () => {}) {
      facts = await readFacts(ground, journal, facts);
      if (!network || facts.netem !== null) return;
      await ensureNettools(onStep);
      facts = { ...facts, netem: await readNetem(engine, project) };
    },
    async run(plan, how) {
      const lookAgain = async () => {
        facts = await readFacts(ground, journal, facts).catch(() => facts);
      };
      const replan = (seen: Seen, last: Partial<Facts>) =>
        planDrill(plan.drill, seen, { ...facts, ...last, running: null });
      const apps = async () => (how.apps?.length ? how.apps : ground.apps());
      const report = await runDrill({
        ...how,
        apps,
        plan,
        lookAgain,
        replan,
        ground,
        journal,
        deadManArgv,
        ensureNettools,
      });
      try {
        await keepReport(env, project, report);
        return report;
      } catch (error) {
        // Return the measurements even though saving failed.
        const text = `this report could not be kept: ${toProblem(error).message}`;
        const atMs = Date.parse(report.endedAt) - Date.parse(report.injectedAt ?? report.endedAt);
        return { ...report, timeline: [...report.timeline, { atMs, source: 'paws-top', text }] };
      }
    },
  };
}
