import { useApp, useWindowSize } from 'ink';
import { useEffect, useReducer, useRef, useState, useSyncExternalStore } from 'react';
import type { Theme } from '../../text/theme.ts';
import { actionStage } from '../actions/state-actions.ts';
import type { TerminalHandover } from '../connections/terminal-handover.ts';
import { availableKeysFor } from '../dependencies.ts';
import { drillStage } from '../drills/state-drills.ts';
import type { FeatureContext, FeatureEffects, ScreenEnvironment } from '../feature.ts';
import { features } from '../features.ts';
import { displayedHistoryTime, playbackStateOf } from '../history/feature.ts';
import { withDisplayedTime } from '../history/state-history.ts';
import { initialState, type ScreenLayout, type UiState } from '../layers.ts';
import type { ExitPendingStore } from '../terminal/terminal.ts';
import { drawScreen } from './draw.ts';
import type { LazyUiParts, RenderedScreen, ScreenModel } from './screen.ts';
import { useClockRedraw, useStackView } from './use-view.ts';

export type ScreenProps = ScreenEnvironment & {
  readonly readOnly: boolean;
  readonly theme: Theme;
  readonly exitPending: ExitPendingStore;
  readonly handOver: TerminalHandover['handOver'];
};

/** Holds the UI state, draws the frame from it, and creates the context and effects of the features. */
export function useScreen(props: ScreenProps): {
  context: FeatureContext;
  effects: readonly FeatureEffects[];
  drawn: RenderedScreen;
} {
  const { monitor, dependencies, readOnly, theme, clock, pacer, handOver } = props;
  const { drills, actions, connections, doctor, sessions, timeTravel, reportAt, recording } = dependencies;
  const [storedState, setState] = useState<UiState>(() => ({ ...initialState, ...availableKeysFor(dependencies) }));
  const latest = useRef(storedState);
  const loaded = useRef<LazyUiParts>({ drawLayers: null, logs: null });
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const { columns, rows } = useWindowSize();
  const { suspendTerminal } = useApp();
  const store = timeTravel?.store ?? monitor.store;
  // The store reports a step in time before the UI state is updated, so apply the position here.
  const state = withDisplayedTime(storedState, displayedHistoryTime(timeTravel));
  const view = useStackView(store, state.isPaused);
  useClockRedraw(clock, store);
  const isExitPending = useSyncExternalStore(props.exitPending.subscribe, props.exitPending.get);

  const at = timeTravel?.position().at ?? clock.now();
  const modelOf = (of: UiState): ScreenModel => ({
    ...loaded.current,
    view,
    state: of,
    columns,
    rows,
    now: at,
    clock: clock.now(),
    play: playbackStateOf(timeTravel),
    recordedDrillReport: () => reportAt?.(at) ?? null,
    recording: recording?.state() ?? null,
    refreshing: of.refreshing,
    readOnly,
    theme,
    drills: drills && {
      plans: () => (view === null ? [] : drills.plans(view)),
      progress: drills.progress.get(),
      checkedApps: () => drills.appNames?.() ?? [],
      journal: drills.journal(),
    },
    isExitPending,
    actions: actions && { list: actions.list, progress: actions.progress.get() },
    connections: connections?.list() ?? null,
    doctor,
    sessions: sessions?.latest.get() ?? null,
  });
  const drawn = drawScreen(modelOf(state));
  // The frame that keys act on. In a burst of keys, each sees the result of the previous one, even if not yet drawn.
  const frame = useRef({ state: storedState, shown: drawn.layout, view, modelOf });
  frame.current = { state: storedState, shown: drawn.layout, view, modelOf };

  const [made] = useState(() => {
    const layout = (): ScreenLayout => {
      if (frame.current.state !== latest.current) {
        const { modelOf: model } = frame.current;
        frame.current = { ...frame.current, state: latest.current, shown: drawScreen(model(latest.current)).layout };
      }
      // A drill or an action may have started or ended since the frame was drawn.
      return {
        ...frame.current.shown,
        drill: drillStage(drills?.progress.get() ?? null),
        action: actionStage(actions?.progress.get() ?? null),
      };
    };
    const context: FeatureContext = {
      ...props,
      handOver: (during) => handOver(suspendTerminal, during),
      state: () => latest.current,
      setState(wanted) {
        const before = latest.current;
        latest.current = hands.reduce((after, effects) => effects.adjust?.(before, after) ?? after, wanted);
        pacer.scheduleKeyFrame(() => setState(latest.current));
      },
      view: () => frame.current.view,
      model: () => frame.current.modelOf(latest.current),
      layout,
      redraw,
      loaded,
    };
    const hands: readonly FeatureEffects[] = [
      layerLoaderEffects(context),
      ...features.map(({ createEffects: make }) => make(context)),
    ];
    return { context, effects: hands };
  });
  const { effects: hands } = made;
  useEffect(() => {
    const cleanups = hands.map((effects) => effects.start?.());
    return () => {
      for (const cleanup of cleanups) cleanup?.();
    };
  }, [hands]);
  // biome-ignore lint/correctness/useHookAtTopLevel: the effects and their order never change
  for (const effects of hands) effects.useFrame?.({ state: storedState, shown: drawn.layout });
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
      const { drawLayers } = await import('./draw-layers.ts');
      loaded.current = { ...loaded.current, drawLayers: drawLayers };
    } finally {
      loading = null;
    }
  };
  return {
    load({ ui }) {
      if (loaded.current.drawLayers !== null || ui === 'quit' || ui === 'quit-now') return null;
      loading ??= load();
      return loading;
    },
    start() {
      loading = load();
      loading.catch(() => {}); // the first key press retries and reports the error
      return undefined;
    },
  };
}
