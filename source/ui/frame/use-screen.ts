import { useApp, useWindowSize } from 'ink';
import { useEffect, useReducer, useRef, useState, useSyncExternalStore } from 'react';
import { ignoreError } from '../../base/debug.ts';
import type { KeyIntent } from '../../keys/types.ts';
import type { DrillController } from '../../systems/kit/drills/types.ts';
import type { SessionsState } from '../../systems/kit/sessions.ts';
import type { Theme } from '../../text/theme.ts';
import { actionRunStatus } from '../actions/state-actions.ts';
import type { TerminalHandover } from '../connections/terminal-handover.ts';
import { featureAvailability } from '../dependencies.ts';
import { drillRunStatus } from '../drills/state-drills.ts';
import type { FeatureContext, FeatureEffects, ScreenEnvironment } from '../feature.ts';
import { features } from '../features.ts';
import { displayedHistoryTime, playbackStateOf } from '../history/feature.ts';
import { withDisplayedTime } from '../history/state-history.ts';
import { initialUiState, type ScreenLayout, topologyPane, type UiState } from '../layers.ts';
import type { ExitPendingStore } from '../terminal/terminal.ts';
import { drawScreen } from './draw.ts';
import type { DrillsModel, LazyUiParts, RenderedScreen, ScreenModel } from './screen.ts';
import { useClockRedraw, useStackView } from './use-view.ts';

export type ScreenProps = ScreenEnvironment & {
  readonly readOnly: boolean;
  readonly theme: Theme;
  readonly opensOnTopology?: boolean;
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
  const [storedState, setState] = useState<UiState>(() => ({
    ...initialUiState,
    ...featureAvailability(dependencies),
    ...(props.opensOnTopology && { pane: topologyPane }),
  }));
  // Key handlers read and change `latest` at once. React's `storedState` follows when the pacer allows a frame, which
  // can be later on a slow terminal.
  const latest = useRef(storedState);
  const loaded = useRef<LazyUiParts>({ drawLayers: null, logs: null });
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const { columns, rows } = useWindowSize();
  const { suspendTerminal } = useApp();
  const store = timeTravel?.store ?? monitor.store;

  // After a step in history, the store triggers a render before the UI state has the new time, so apply it here.
  const state = withDisplayedTime(storedState, displayedHistoryTime(timeTravel));
  const view = useStackView(store, state.isPaused);
  useClockRedraw(clock, store);
  const isExitPending = useSyncExternalStore(props.exitPending.subscribe, props.exitPending.get);

  const at = timeTravel?.position().at ?? clock.now();
  const polled = (): SessionsState | null => sessions?.latest.get() ?? null;

  const buildModel = (uiState: UiState): ScreenModel => ({
    ...loaded.current,
    view,
    state: uiState,
    columns,
    rows,
    now: at,
    clock: clock.now(),
    play: playbackStateOf(timeTravel),
    recordedDrillReport: () => reportAt?.(at) ?? null,
    recording: recording?.state() ?? null,
    refreshing: uiState.refreshing,
    readOnly,
    theme,
    drills: drills && toDrillsModel(drills, view),
    isExitPending,
    actions: actions && { list: actions.list, progress: actions.progress.get() },
    connections: connections?.list() ?? null,
    doctor,
    projectCommands: dependencies.consoles?.listCommands?.() ?? [],
    services: dependencies.services,
    sessions: loaded.current.trace?.withExactFigures(polled(), view, uiState) ?? polled(),
  });

  const drawn = drawScreen(buildModel(state));
  // Key handlers use this frame. It is recomputed on demand, so that each key sees the effect of the previous one.
  const frame = useRef({ state: storedState, shown: drawn.layout, view, buildModel });
  frame.current = { state: storedState, shown: drawn.layout, view, buildModel };

  // These are created only once, so they read everything that changes through the refs `latest` and `frame`.
  const [{ context, effects }] = useState(() => {
    const layout = (): ScreenLayout => {
      if (frame.current.state !== latest.current) {
        const model = frame.current.buildModel(latest.current);
        frame.current = { ...frame.current, state: latest.current, shown: drawScreen(model).layout };
      }
      // A drill or an action may have started or ended since the frame was drawn.
      return {
        ...frame.current.shown,
        drill: drillRunStatus(drills?.progress.get() ?? null),
        action: actionRunStatus(actions?.progress.get() ?? null),
      };
    };

    const context: FeatureContext = {
      ...props,
      handOver: (during) => handOver(suspendTerminal, during),
      state: () => latest.current,
      setState(wanted) {
        const before = latest.current;
        latest.current = effects.reduce((after, feature) => feature.adjust?.(before, after) ?? after, wanted);
        pacer.scheduleKeyFrame(() => setState(latest.current));
      },
      view: () => frame.current.view,
      model: () => frame.current.buildModel(latest.current),
      layout,
      redraw,
      loaded,
    };
    const effects: readonly FeatureEffects[] = [
      drawingLoaderEffects(context),
      ...features.map(({ createEffects }) => createEffects(context)),
    ];
    return { context, effects };
  });
  useEffect(() => {
    const cleanups = effects.map((feature) => feature.start?.());
    return () => {
      for (const cleanup of cleanups) cleanup?.();
    };
  }, [effects]);

  // biome-ignore lint/correctness/useHookAtTopLevel: the effects and their order never change
  for (const feature of effects) feature.useFrame?.({ state: storedState, shown: drawn.layout });
  return { context, effects, drawn };
}

const toDrillsModel = (drills: DrillController, view: ScreenModel['view']): DrillsModel => ({
  plans: (member) => (view === null ? [] : drills.plans(view, member)),
  lease: drills.lease?.latest() ?? null,
  progress: drills.progress.get(),
  checkedApps: () => drills.appNames?.() ?? [],
  journal: drills.journal(),
});

/** These intents open no layer, so they need not wait for the code that draws one. */
const overviewIntents: readonly KeyIntent['ui'][] = [
  'quit',
  'quit-now',
  'move',
  'page',
  'jump',
  'pane',
  'pane-step',
  'filter',
];

/** Loads the activity and log panes after the first frame, and the code that draws layers when a key or a frame needs it. */
function drawingLoaderEffects({ loaded, redraw }: FeatureContext): FeatureEffects {
  const loadActivityPanes = async (): Promise<void> => {
    const { activityContents } = await import('../activity/contents.ts');
    const { drawLogPane } = await import('../overview/log-pane.ts');
    loaded.current = { ...loaded.current, activityContents, drawLogPane };
  };
  const loadLayers = async (): Promise<void> => {
    const [{ drawLayers }] = await Promise.all([import('./draw-layers.ts'), loadActivityPanes()]);
    loaded.current = { ...loaded.current, drawLayers };
  };
  // A key that opens a layer retries, and reports the error.
  const ignoreLoadError = ignoreError('load a part of the screen');

  return {
    load: ({ ui }) => (loaded.current.drawLayers !== null || overviewIntents.includes(ui) ? null : loadLayers()),
    start() {
      loadActivityPanes().then(() => redraw(), ignoreLoadError);
      return undefined;
    },
    useFrame({ state: { layers, pane } }) {
      // A password prompt, a click and the user's settings open a view without a key.
      const isCodeMissing = loaded.current.drawLayers === null && (layers.length > 0 || pane === topologyPane);
      useEffect(() => {
        if (isCodeMissing) loadLayers().then(redraw, ignoreLoadError);
      });
    },
  };
}
