import { useEffect, useReducer, useRef } from 'react';
import { toProblem } from '../../base/errors.ts';
import type { DrillPlan, DrillProgress, Drills } from '../../systems/kit/drills/types.ts';
import { runningActionReason } from '../actions/state-actions.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import type { Clock } from '../frame/use-view.ts';
import { replaceTop, type ScreenLayout, type UiState } from '../layers.ts';
import {
  breakPressed,
  confirmDrill,
  drillStage,
  healPressed,
  isDrillRunning,
  openDrillConfirmation,
  withDrillRefusal,
  withHealStage,
} from './state-drills.ts';

/** Runs failure drills and heals their faults. */
export const drillsFeature: Feature = {
  keys: {
    break: { there: ({ drills }) => drills, reduce: (state, _, shown) => breakPressed(state, shown) },
    choose: {
      there: ({ drills }) => drills,
      enabled: ({ layers }) => layers.at(-1)?.kind === 'drills',
      reduce: (state, _, shown) => openDrillConfirmation(state, shown),
    },
    heal: { there: ({ drills }) => drills, reduce: healPressed },
  },
  scopes: {
    drills: (_, { typing }) => (typing ? ['text', 'drill', 'list', 'global'] : ['drill', 'list', 'global']),
    drill: (_, { typing }) => (typing ? ['text', 'drill', 'list', 'global'] : ['drill', 'list', 'global']),
    confirm: ({ plan }) => (plan.missing.length === 0 ? ['text', 'dialog', 'global'] : ['dialog', 'global']),
    heal: () => ['dialog', 'global'],
    leave: () => ['dialog', 'global'],
  },
  hands: (context) => {
    const { means, clock, state } = context;
    const { drills } = means;
    const effects = drillEffects(context);
    return {
      perform: ({ ui }) => ui === 'accept' && effects.accept(),
      follow: (before, after) => effects.follow(before, after, drillStage(drills?.progress.get() ?? null)),
      useFrame() {
        const progress = useProgress(drills, clock, state().layers.at(-1)?.kind === 'drill');
        // Check for leftover faults when a drill ends. Those of earlier runs were checked before the UI opened.
        const over = progress?.stage === 'done';
        useEffect(() => {
          if (over) effects.refresh();
        }, [over, effects.refresh]);
        useEffect(effects.updatePrerequisites);
      },
    };
  },
};

/** Side effects of the drill keys. The reducer handles their effect on the screen. */
function drillEffects({ means: { drills, actions }, monitor: { store }, state, change, redraw }: FeatureContext) {
  const busy = () => runningActionReason(actions);

  const refresh = (): void => {
    // Errors are ignored here because they appear as missing prerequisites in the affected plans.
    drills
      ?.refresh()
      .catch(() => {})
      .finally(redraw);
  };

  /** Plans from the latest stack state, not the displayed one, because roles may have changed since the dialog opened. */
  const currentPlan = (current: Drills, id: string): DrillPlan | undefined => {
    const latest = store.get();
    return latest === null ? undefined : current.plans(latest)?.find(({ drill }) => drill.id === id);
  };

  const start = (current: Drills, id: string): void => {
    const next = confirmDrill(state(), currentPlan(current, id));
    const blockReason = next.start === null ? null : busy();
    if (blockReason !== null) {
      change(withDrillRefusal(state(), blockReason));
      return;
    }
    try {
      if (next.start !== null) current.start(next.start);
      change(next.state);
    } catch (error) {
      change(withDrillRefusal(state(), toProblem(error).message));
    }
  };

  const heal = (current: Drills): void => {
    change(withHealStage(state(), 'healing', []));
    const id = isDrillRunning(current) ? (current.progress.get()?.plan.drill.id ?? null) : null;
    const healing = async () => {
      if (id !== null) await current.stop();
      const messages = await current.heal();
      return id === null ? messages : [`Stopped and healed the drill ${id}.`, ...messages];
    };
    healing()
      .catch((error: unknown) => [toProblem(error).message])
      .then((messages) => change(withHealStage(state(), 'done', messages)))
      .finally(refresh);
  };

  return {
    refresh,
    /** Handles Enter in a drill dialog. Returns false if the top layer has no action for Enter. */
    accept(): boolean {
      const top = state().layers.at(-1);
      if (drills === null) return false;
      if (top?.kind === 'confirm') start(drills, top.plan.drill.id);
      else if (top?.kind === 'heal' && top.stage === 'confirming') {
        const blockReason = busy(); // a running action reverts its own temporary changes
        if (blockReason === null) heal(drills);
        else change(withHealStage(state(), 'done', [blockReason]));
      } else return false;
      return true;
    },
    /** Keeps the dialog's list of missing prerequisites current. Once none is missing, it asks for confirmation. */
    updatePrerequisites(): void {
      const top = state().layers.at(-1);
      if (drills === null || top?.kind !== 'confirm' || top.plan.missing.length === 0) return;
      const plan = currentPlan(drills, top.plan.drill.id);
      if (plan !== undefined && plan.missing.join() !== top.plan.missing.join())
        change(replaceTop(state(), { ...top, plan }));
    },
    /** Reacts to a layer change: refreshes the menu or heal dialog when it opens, and dismisses a closed result. */
    follow(before: UiState, after: UiState, drill: ScreenLayout['drill']): void {
      const [from, to] = [before.layers.at(-1)?.kind, after.layers.at(-1)?.kind];
      if (from === to) return;
      if (from === 'drill' && to === 'drills' && drill === 'done') drills?.dismiss();
      if (to === 'drills' || to === 'heal') refresh();
    },
  };
}

/** Redraw interval while the drill screen is open. Otherwise only the header's seconds change, once per second. */
const foregroundRedrawMs = 250;
const backgroundRedrawMs = 1000;

/**
 * Returns the running drill's progress and redraws as time passes. The timer runs only during a drill. A new stage is
 * drawn immediately, and other changes on the next tick.
 */
function useProgress(drills: Drills | null, clock: Clock, isVisible: boolean): DrillProgress | null {
  const [, draw] = useReducer((count: number) => count + 1, 0);
  const drawnAt = useRef(0);
  drawnAt.current = clock.now();
  useEffect(() => {
    if (drills === null) return;
    const intervalMs = isVisible ? foregroundRedrawMs : backgroundRedrawMs;
    let cancel: (() => void) | null = null;
    let current = drills.progress.get();
    const wait = (ms: number): void => {
      cancel = clock.after(ms, () => {
        const left = intervalMs - (clock.now() - drawnAt.current);
        // Skip this tick if something else caused a redraw in the meantime.
        if (left <= 0) draw();
        wait(left <= 0 ? intervalMs : left);
      });
    };
    const stop = (): void => {
      cancel?.();
      cancel = null;
    };
    const onProgress = (): void => {
      const next = drills.progress.get();
      if (next?.stage !== current?.stage || next?.injectedAt !== current?.injectedAt) draw();
      current = next;
      const running = next !== null && next.stage !== 'done';
      if (running && cancel === null) wait(intervalMs);
      if (!running) stop();
    };
    onProgress();
    const unsubscribe = drills.progress.subscribe(onProgress);
    return () => {
      unsubscribe();
      stop();
    };
  }, [drills, clock, isVisible]);
  return drills?.progress.get() ?? null;
}
