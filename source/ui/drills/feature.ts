import { useEffect, useLayoutEffect, useReducer } from 'react';
import { ignoreError } from '../../base/debug.ts';
import { toProblem } from '../../base/errors.ts';
import type { DrillController, DrillPlan, DrillProgress } from '../../systems/contract/drills/types.ts';
import { actionBusyReason } from '../actions/state-actions.ts';
import { withStatusMessage } from '../connections/state-connections.ts';
import { selectedTarget } from '../detail/targets.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import { listFailoverWaits } from '../frame/activity-header.ts';
import type { Clock } from '../frame/use-view.ts';
import { replaceTopLayer, type ScreenLayout, type UiState } from '../layers.ts';
import {
  drillRunStatus,
  isDrillRunning,
  openDrillConfirmation,
  setHealDialogStage,
  showDrillRefusal,
  startMenuAtMember,
  stepDrillDetails,
  submitDrillConfirmation,
  toggleDrillScreen,
  toggleHealDialog,
} from './state-drills.ts';

/**
 * Runs failure drills and heals their faults. Its layers are the menu (`drills`), the confirmation (`confirm`), a
 * drill's progress and result (`drill`), and the dialogs for healing (`heal`) and for quitting meanwhile (`leave`).
 */
export const drillsFeature: Feature = {
  keys: {
    break: {
      isAvailable: ({ drills }) => drills,
      reduce: (state, { drill }, layout) => toggleDrillScreen(state, layout, drill),
    },
    choose: {
      isAvailable: ({ drills }) => drills,
      isEnabled: ({ layers }) => layers.at(-1)?.kind === 'drills',
      reduce: (state, _, layout) => openDrillConfirmation(state, layout),
    },
    'drill-details': { isAvailable: ({ drills }) => drills, reduce: stepDrillDetails },
    heal: { isAvailable: ({ drills }) => drills, reduce: toggleHealDialog },
  },
  scopes: {
    drills: () => ['text', 'drill', 'dialog', 'list', 'global'],
    drill: (_, { typing }) => (typing ? ['text', 'drill', 'list', 'global'] : ['drill', 'list', 'global']),
    confirm: ({ plan }) =>
      plan.missing.length === 0 ? ['text', 'dialog', 'list', 'global'] : ['dialog', 'list', 'global'],
    heal: () => ['dialog', 'list', 'global'],
    leave: () => ['dialog', 'global'],
  },
  createEffects: (context) => {
    const { dependencies, clock, state, setState, layout, view } = context;
    const { drills } = dependencies;
    const effects = drillEffects(context);
    const heldFault = createHeldFaultEffects(context, effects.refresh);
    /** The member whose row was selected when `!` was pressed. It is read before the menu covers the overview. */
    let member: string | undefined;

    return {
      start: heldFault.start,
      perform({ ui }) {
        member = ui === 'break' ? (selectedTarget(state(), layout(), view())?.member ?? undefined) : undefined;
        if (ui === 'heal') return heldFault.release();
        return ui === 'accept' && effects.accept();
      },
      afterIntent(before, after) {
        if (member !== undefined) setState(startMenuAtMember(after, member));
        effects.afterIntent(before, after, drillRunStatus(drills?.progress.get() ?? null));
      },
      useFrame() {
        const progress = useProgress(drills, clock, state().layers.at(-1)?.kind === 'drill');
        // Look for unhealed faults whenever a drill ends. The first such check is made before the UI opens.
        const isDone = progress?.stage === 'done';
        useEffect(() => {
          if (isDone) effects.refresh();
        }, [isDone, effects.refresh]);
        useEffect(effects.updatePrerequisites);
      },
    };
  },
};

/** Side effects of the drill keys. The reducer handles their effect on the screen. */
function drillEffects({ dependencies: { drills, actions }, monitor, state, setState, redraw }: FeatureContext) {
  const busyReason = () => actionBusyReason(actions);

  const refresh = (): void => {
    // Errors are ignored here because they appear as missing prerequisites in the affected plans.
    drills?.refresh().catch(ignoreError('refresh the drills')).finally(redraw);
  };

  /** Plans a drill again from the latest stack state, because roles may have changed since the dialog opened. */
  const currentPlan = (controller: DrillController, id: string): DrillPlan | undefined => {
    const latest = monitor.store.get();
    const menu = state().layers.findLast((layer) => layer.kind === 'drills');
    return latest === null ? undefined : controller.plans(latest, menu?.member)?.find(({ drill }) => drill.id === id);
  };

  const start = (controller: DrillController, id: string): void => {
    // `next.start` is the plan to run. It is null if the confirmation failed, and `next.state` then shows why.
    const next = submitDrillConfirmation(state(), currentPlan(controller, id));
    const blockReason = next.start === null ? null : busyReason();
    if (blockReason !== null) {
      setState(showDrillRefusal(state(), blockReason));
      return;
    }

    try {
      if (next.start !== null) controller.start(next.start);
      setState(next.state);
    } catch (error) {
      setState(showDrillRefusal(state(), toProblem(error).message));
    }
  };

  const heal = (controller: DrillController): void => {
    setState(setHealDialogStage(state(), 'healing', []));
    const runningId = isDrillRunning(controller) ? (controller.progress.get()?.plan.drill.id ?? null) : null;

    const stopAndHeal = async () => {
      if (runningId !== null) await controller.stop();
      const messages = await controller.heal();
      return runningId === null ? messages : [`Stopped and healed the drill ${runningId}.`, ...messages];
    };

    stopAndHeal()
      .catch((error: unknown) => [toProblem(error).message])
      .then((messages) => setState(setHealDialogStage(state(), 'done', messages)))
      .finally(refresh);
  };

  return {
    refresh,
    /** Handles Enter in a drill dialog. Returns false if the top layer has no action for Enter. */
    accept(): boolean {
      const top = state().layers.at(-1);
      if (drills === null) return false;

      if (top?.kind === 'confirm') {
        start(drills, top.plan.drill.id);
        return true;
      }
      if (top?.kind !== 'heal' || top.stage !== 'confirming') return false;

      const blockReason = busyReason(); // healing must not undo the temporary changes of a running action
      if (blockReason === null) heal(drills);
      else setState(setHealDialogStage(state(), 'done', [blockReason]));
      return true;
    },
    /** Keeps the dialog's list of missing prerequisites current. Once none is missing, the dialog asks for confirmation. */
    updatePrerequisites(): void {
      const top = state().layers.at(-1);
      if (drills === null || top?.kind !== 'confirm' || top.plan.missing.length === 0) return;
      const plan = currentPlan(drills, top.plan.drill.id);
      if (plan !== undefined && plan.missing.join() !== top.plan.missing.join())
        setState(replaceTopLayer(state(), { ...top, plan }));
    },
    /** Refreshes the drill menu or heal dialog when it opens, and dismisses a finished drill when its screen closes. */
    afterIntent(before: UiState, after: UiState, drill: ScreenLayout['drill']): void {
      const from = before.layers.at(-1)?.kind;
      const to = after.layers.at(-1)?.kind;
      if (from === to) return;

      // Replacing a drill's screen (`drill`) opens the menu (`drills`). Returning from a dialog above it does not.
      const wasMenuOpen = before.layers.some(({ kind }) => kind === 'drills');
      const opensMenu = to === 'drills' && (from === 'drill' || !wasMenuOpen);
      if (opensMenu && drill === 'done') drills?.dismiss();
      if (to === 'drills' || to === 'heal') refresh();
    },
  };
}

/** The redraw interval while the drill screen is open. Other screens only show the elapsed seconds in the header. */
const foregroundRedrawMs = 250;
const backgroundRedrawMs = 1000;

/**
 * Returns the running drill's progress and redraws as time passes. The timer runs only during a drill. A new stage is
 * drawn immediately, and other changes on the next tick.
 */
function useProgress(drills: DrillController | null, clock: Clock, isVisible: boolean): DrillProgress | null {
  const [, draw] = useReducer((count: number) => count + 1, 0);
  const intervalMs = isVisible ? foregroundRedrawMs : backgroundRedrawMs;
  // Each frame restarts the timer, whatever caused that frame. A passive effect would run some time after the frame.
  useLayoutEffect(() => (isDrillRunning(drills) ? clock.after(intervalMs, draw) : undefined));
  useEffect(() => {
    let current = drills?.progress.get();
    return drills?.progress.subscribe(() => {
      const next = drills.progress.get();
      if ((['stage', 'injectedAt', 'comparisons'] as const).some((key) => next?.[key] !== current?.[key])) draw();
      current = next;
    });
  }, [drills]);
  return drills?.progress.get() ?? null;
}

/**
 * Releases a *held* fault, which lasts until the user ends it, and reports that end. While a failover waits for the
 * leader's lease to expire, this also keeps reading that lease, from which the screen counts down to the failover.
 */
function createHeldFaultEffects(
  { dependencies: { drills }, monitor, state, setState }: FeatureContext,
  onEnd: () => void,
) {
  function reportEnd(): void {
    const progress = drills?.progress.get();
    if (!progress?.plan.drill.isHeldByUser || progress.stage !== 'done') return;

    const { holdError } = progress;
    const layers = state().layers.filter(({ kind }) => kind !== 'drill');
    const message = holdError ?? 'the fault was released, and the stack has recovered';
    drills?.dismiss();
    setState(withStatusMessage({ ...state(), layers }, message, holdError !== undefined));
    onEnd();
  }

  function followLease(): void {
    const wait = listFailoverWaits(monitor.store.get()).find(({ timer }) => timer === 'lease');
    if (wait !== undefined) drills?.lease?.update(wait.failedAt).catch(ignoreError('follow the lease'));
  }

  return {
    /** Releases the held fault without asking for confirmation. Returns false if there is none. */
    release(): boolean {
      const progress = drills?.progress.get();
      // For as long as the fault is in place, its stage is `recovering`.
      if (!progress?.plan.drill.isHeldByUser || progress.stage !== 'recovering') return false;
      drills?.release?.();
      return true;
    },
    start(): (() => void) | undefined {
      if (drills === null) return undefined;
      const stopReporting = drills.progress.subscribe(reportEnd);
      const stopFollowing = monitor.store.subscribe(followLease);
      return () => {
        stopReporting();
        stopFollowing();
      };
    },
  };
}
