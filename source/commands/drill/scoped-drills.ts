/**
 * Plans and runs the screen's drills, each within its own *scope*. Plain (`docker run`) containers have no project that
 * groups them, so the scope of a drill on one of them is only the containers that are linked to its target.
 */

import type { DrillControllerDependencies } from '../../drills/controller.ts';
import { narrowFacts } from '../../drills/plan/facts.ts';
import { listDrillsStartingAt } from '../../drills/plan/member-drills.ts';
import { planDrill } from '../../drills/plan/plan.ts';
import type { StackScope } from '../../drills/plan/scope.ts';
import { chooseScope, narrowStateToScope, narrowStateToSubjects } from '../../drills/plan/scope.ts';
import { listSubjects } from '../../drills/plan/subjects.ts';
import { holdFaultOnScreen } from '../../drills/run/screen-hold.ts';
import { createDrillRunner } from '../../drills/runner.ts';
import { createLedgerThread } from '../../ledger/thread/ledger-thread.ts';
import type { StackState } from '../../model/view.ts';
import { withAppWait } from '../../systems/contract/drills/durations.ts';
import type { Drill, DrillPlan } from '../../systems/contract/drills/types.ts';
import type { OpenDrillContextOptions, openDrillContext } from './drill-context.ts';

export type ScreenDrillOptions = Awaited<ReturnType<typeof openDrillContext>> &
  Pick<OpenDrillContextOptions, 'cluster' | 'stackState'>;

export function createScopedDrills(
  options: ScreenDrillOptions,
): Pick<DrillControllerDependencies, 'runner' | 'plans' | 'hold'> {
  const { runner, cluster, stackState, narrowRunnerOptions } = options;
  /** The plans are cached, because the menu asks for them in every frame. */
  let cached: { readonly inputs: readonly unknown[]; readonly plans: readonly DrillPlan[] } | null = null;

  const chooseScopeOf = (drill: Drill, state: StackState): StackScope =>
    chooseScope(state, listSubjects([{ kind: 'drill', drill, limits: {} }]), cluster ?? undefined);

  /** Plans the drills that the menu offers for the selected member. */
  function planMenu(state: StackState, member: string | undefined): readonly DrillPlan[] {
    const running = narrowStateToSubjects(state, listSubjects([]));
    return listDrillsStartingAt(member, running).map((drill) => {
      const scope = chooseScopeOf(drill, state);
      return planDrill(drill, narrowStateToScope(state, scope), narrowFacts(runner.facts(), scope.containers));
    });
  }

  /** Returns the shared runner with its options, or a new one if the drill's scope is only some plain containers. */
  function selectRunner({ drill }: DrillPlan) {
    const state = stackState();
    const scope = state && chooseScopeOf(drill, state);
    if (scope?.containers === undefined) return { ...options.runnerOptions, runner };
    const narrowed = narrowRunnerOptions(scope);
    return { ...narrowed, runner: createDrillRunner(narrowed, runner.facts()) };
  }

  return {
    runner: {
      refresh: runner.refresh,
      run: (plan, runOptions) => selectRunner(plan).runner.run(plan, { ...runOptions, createLedgerThread }),
    },
    hold: (hold) => holdFaultOnScreen({ ...selectRunner(hold.plan), ...hold }),
    plans(state, member, apps) {
      const inputs = [state, member, runner.facts()];
      if (!cached?.inputs.every((input, index) => input === inputs[index]))
        cached = { inputs, plans: planMenu(state, member) };
      return cached.plans.map((plan) => withAppWait(plan, apps));
    },
  };
}
