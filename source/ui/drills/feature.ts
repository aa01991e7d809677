import { useEffect, useReducer, useRef } from 'react';
import { toProblem } from '../../base/errors.ts';
import type { Store } from '../../monitor/types.ts';
import type { DrillPlan, DrillProgress, Drills } from '../../systems/kit/drills/types.ts';
import { actionRuns } from '../actions/state-actions.ts';
import type { Feature } from '../feature.ts';
import type { Clock } from '../frame/use-view.ts';
import { replaceTop, type Shown, type UiState } from '../layers.ts';
import { breakPressed, choose, confirmed, drillStage, healed, healPressed, refused, runs } from './state-drills.ts';

/** Runs failure drills and heals their faults. */
export const drillsFeature: Feature = {
  keys: {
    break: { there: ({ drills }) => drills, reduce: (state, _, shown) => breakPressed(state, shown) },
    choose: {
      there: ({ drills }) => drills,
      enabled: ({ layers }) => layers.at(-1)?.kind === 'drills',
      reduce: (state, _, shown) => choose(state, shown),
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
  hands: ({ means: { drills, actions }, monitor: { store }, clock, ...screen }) => {
    const { state, change, redraw } = screen;
    const effects = drillEffects({ drills, store, state, change, redraw, busy: () => actionRuns(actions) });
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
        useEffect(effects.settle);
      },
    };
  },
};

type Surroundings = {
  readonly drills: Drills | null;
  readonly store: Store;
  readonly state: () => UiState;
  readonly change: (next: UiState) => void;
  /** Redraws the screen with the current drill state. */
  readonly redraw: () => void;
  /** Returns why no drill can start now (something else is changing the stack), or null. */
  readonly busy: () => string | null;
};

/** Side effects of the drill keys. The reducer handles their effect on the screen. */
function drillEffects({ drills, store, state, change, redraw, busy }: Surroundings) {
  const refresh = (): void => {
    // Errors are ignored here because they appear as missing prerequisites in the affected plans.
    drills
      ?.refresh()
      .catch(() => {})
      .finally(redraw);
  };

  /** Plans from the latest stack state, not the displayed one, because roles may have changed since the dialog opened. */
  const planNow = (known: Drills, id: string): DrillPlan | undefined => {
    const seen = store.get();
    return seen === null ? undefined : known.plans(seen)?.find(({ drill }) => drill.id === id);
  };

  const start = (known: Drills, id: string): void => {
    const next = confirmed(state(), planNow(known, id));
    const why = next.start === null ? null : busy();
    if (why !== null) {
      change(refused(state(), why));
      return;
    }
    try {
      if (next.start !== null) known.start(next.start);
      change(next.state);
    } catch (error) {
      change(refused(state(), toProblem(error).message));
    }
  };

  const heal = (known: Drills): void => {
    change(healed(state(), 'healing', []));
    const id = runs(known) ? (known.progress.get()?.plan.drill.id ?? null) : null;
    const healing = async () => {
      if (id !== null) await known.stop();
      const said = await known.heal();
      return id === null ? said : [`The drill ${id} was ended and healed.`, ...said];
    };
    healing()
      .catch((error: unknown) => [toProblem(error).message])
      .then((said) => change(healed(state(), 'done', said)))
      .finally(refresh);
  };

  return {
    refresh,
    /** Handles Enter in a drill dialog. Returns false if the top layer has no action for Enter. */
    accept(): boolean {
      const top = state().layers.at(-1);
      if (drills === null) return false;
      if (top?.kind === 'confirm') start(drills, top.plan.drill.id);
      else if (top?.kind === 'heal' && top.stage === 'asking') {
        const why = busy(); // a running action reverts its own temporary changes
        if (why === null) heal(drills);
        else change(healed(state(), 'done', [why]));
      } else return false;
      return true;
    },
    /** Keeps the dialog's list of missing prerequisites current. Once none is missing, it asks for confirmation. */
    settle(): void {
      const top = state().layers.at(-1);
      if (drills === null || top?.kind !== 'confirm' || top.plan.missing.length === 0) return;
      const plan = planNow(drills, top.plan.drill.id);
      if (plan !== undefined && plan.missing.join() !== top.plan.missing.join())
        change(replaceTop(state(), { ...top, plan }));
    },
    /** Reacts to a layer change: refreshes the menu or heal dialog when it opens, and dismisses a closed result. */
    follow(before: UiState, after: UiState, drill: Shown['drill']): void {
      const [from, to] = [before.layers.at(-1)?.kind, after.layers.at(-1)?.kind];
      if (from === to) return;
      if (from === 'drill' && to === 'drills' && drill === 'done') drills?.dismiss();
      if (to === 'drills' || to === 'heal') refresh();
    },
  };
}

/** Redraw interval while the drill screen is open. Otherwise only the header's seconds change, once per second. */
const watchedMs = 250;
const asideMs = 1000;

/**
 * Returns the running drill's progress and redraws as time passes. The timer runs only during a drill. A new stage is
 * drawn immediately, and other changes on the next tick.
 */
function useProgress(drills: Drills | null, clock: Clock, watched: boolean): DrillProgress | null {
  const [, draw] = useReducer((count: number) => count + 1, 0);
  const drawnAt = useRef(0);
  drawnAt.current = clock.now();
  useEffect(() => {
    if (drills === null) return;
    const every = watched ? watchedMs : asideMs;
    let cancel: (() => void) | null = null;
    let known = drills.progress.get();
    const wait = (ms: number): void => {
      cancel = clock.after(ms, () => {
        const left = every - (clock.now() - drawnAt.current);
        // Skip this tick if something else caused a redraw in the meantime.
        if (left <= 0) draw();
        wait(left <= 0 ? every : left);
      });
    };
    const stop = (): void => {
      cancel?.();
      cancel = null;
    };
    const look = (): void => {
      const next = drills.progress.get();
      if (next?.stage !== known?.stage || next?.injectedAt !== known?.injectedAt) draw();
      known = next;
      const running = next !== null && next.stage !== 'done';
      if (running && cancel === null) wait(every);
      if (!running) stop();
    };
    look();
    const unsubscribe = drills.progress.subscribe(look);
    return () => {
      unsubscribe();
      stop();
    };
  }, [drills, clock, watched]);
  return drills?.progress.get() ?? null;
}
