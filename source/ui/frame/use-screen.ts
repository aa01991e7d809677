import { useApp, useWindowSize } from 'ink';
import { useEffect, useReducer, useRef, useState, useSyncExternalStore } from 'react';
import type { Theme } from '../../text/theme.ts';
import { actionStage } from '../actions/state-actions.ts';
import type { TerminalHandover } from '../connections/terminal-handover.ts';
import { availableKeysFor } from '../dependencies.ts';
import { drillStage } from '../drills/state-drills.ts';
import type { FeatureContext, FeatureEffects, ScreenEnvironment } from '../feature.ts';
import { features } from '../features.ts';
import { initialState, type ScreenLayout, type UiState } from '../layers.ts';
import { pastTimeOf, playbackOf } from '../past/feature.ts';
import { withDisplayedTime } from '../past/state-past.ts';
import type { ExitPendingStore } from '../terminal/terminal.ts';
import { draw } from './draw.ts';
import type { LazyUiParts, RenderedScreen, ScreenModel } from './screen.ts';
import { useTick, useView } from './use-view.ts';

export type ScreenProps = ScreenEnvironment & {
  readonly readOnly: boolean;
  readonly theme: Theme;
  readonly leaving: ExitPendingStore;
  readonly lend: TerminalHandover['lend'];
};

/** Holds the UI state, draws the frame from it, and creates the context and effects of the features. */
export function useScreen(props: ScreenProps): {
  ground: FeatureContext;
  hands: readonly FeatureEffects[];
  drawn: RenderedScreen;
} {
  const { monitor, means, readOnly, theme, clock, pace, lend } = props;
  const { drills, actions, connections, doctor, sessions, travel, reportAt, recording } = means;
  const [storedState, setState] = useState<UiState>(() => ({ ...initialState, ...availableKeysFor(means) }));
  const latest = useRef(storedState);
  const loaded = useRef<LazyUiParts>({ layered: null, logs: null });
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const { columns, rows } = useWindowSize();
  const { suspendTerminal } = useApp();
  const store = travel?.store ?? monitor.store;
  // The store reports a step in time before the UI state is updated, so apply the position here.
  const state = withDisplayedTime(storedState, pastTimeOf(travel));
  const view = useView(store, state.holding);
  useTick(clock, store);
  const leaving = useSyncExternalStore(props.leaving.subscribe, props.leaving.get);

  const at = travel?.position().at ?? clock.now();
  const modelOf = (of: UiState): ScreenModel => ({
    ...loaded.current,
    view,
    state: of,
    columns,
    rows,
    now: at,
    clock: clock.now(),
    play: playbackOf(travel),
    measured: () => reportAt?.(at) ?? null,
    recorded: recording?.state() ?? null,
    refreshing: of.refreshing,
    readOnly,
    theme,
    drills: drills && {
      plans: () => (view === null ? [] : drills.plans(view)),
      progress: drills.progress.get(),
      asks: () => drills.asks?.() ?? [],
      journal: drills.journal(),
    },
    leaving,
    actions: actions && { list: actions.list, progress: actions.progress.get() },
    connections: connections?.list() ?? null,
    doctor,
    sessions: sessions?.latest.get() ?? null,
  });
  const drawn = draw(modelOf(state));
  // The frame that keys act on. In a burst of keys, each sees the result of the previous one, even if not yet drawn.
  const frame = useRef({ state: storedState, shown: drawn.shown, view, modelOf });
  frame.current = { state: storedState, shown: drawn.shown, view, modelOf };

  const [made] = useState(() => {
    const shown = (): ScreenLayout => {
      if (frame.current.state !== latest.current) {
        const { modelOf: model } = frame.current;
        frame.current = { ...frame.current, state: latest.current, shown: draw(model(latest.current)).shown };
      }
      // A drill or an action may have started or ended since the frame was drawn.
      return {
        ...frame.current.shown,
        drill: drillStage(drills?.progress.get() ?? null),
        action: actionStage(actions?.progress.get() ?? null),
      };
    };
    const ground: FeatureContext = {
      ...props,
      lend: (during) => lend(suspendTerminal, during),
      state: () => latest.current,
      change(wanted) {
        const before = latest.current;
        latest.current = hands.reduce((after, effects) => effects.adjust?.(before, after) ?? after, wanted);
        pace.key(() => setState(latest.current));
      },
      view: () => frame.current.view,
      model: () => frame.current.modelOf(latest.current),
      shown,
      redraw,
      loaded,
    };
    const hands: readonly FeatureEffects[] = [
      layerLoaderEffects(ground),
      ...features.map(({ hands: make }) => make(ground)),
    ];
    return { ground, hands };
  });
  const { hands } = made;
  useEffect(() => {
    const cleanups = hands.map((effects) => effects.begin?.());
    return () => {
      for (const cleanup of cleanups) cleanup?.();
    };
  }, [hands]);
  // biome-ignore lint/correctness/useHookAtTopLevel: the effects and their order never change
  for (const effects of hands) effects.useFrame?.({ state: storedState, shown: drawn.shown });
  return { ...made, drawn };
}

/**
 * Loads the code that draws layers in the background, after the first frame. Keys pressed before it is loaded wait for
 * it, except the quit keys.
 */
function layerLoaderEffects({ loaded }: FeatureContext): FeatureEffects {
  let loading: Promise<void> | null = null;
  const load = async (): Promise<void> => {
    try {
      const { drawLayers } = await import('./layered.ts');
      loaded.current = { ...loaded.current, layered: drawLayers };
    } finally {
      loading = null;
    }
  };
  return {
    load({ ui }) {
      if (loaded.current.layered !== null || ui === 'quit' || ui === 'quit-now') return null;
      loading ??= load();
      return loading;
    },
    begin() {
      loading = load();
      loading.catch(() => {}); // the first key press retries and reports the error
      return undefined;
    },
  };
}
