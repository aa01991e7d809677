import { useApp, useWindowSize } from 'ink';
import { useEffect, useImperativeHandle, useReducer, useRef, useState, useSyncExternalStore } from 'react';
import { ignoreError } from '../../base/debug.ts';
import { containError, internalErrors } from '../../base/internal-errors.ts';
import type { KeyIntent } from '../../keys/types.ts';
import type { DrillController } from '../../systems/contract/drills/types.ts';
import type { SessionsState } from '../../systems/contract/sessions.ts';
import type { Theme } from '../../text/theme.ts';
import { actionRunStatus } from '../actions/state-actions.ts';
import { type LayoutParts, mergeLayout } from '../components/key-layout.ts';
import type { TerminalHandover } from '../connections/terminal-handover.ts';
import { featureAvailability } from '../dependencies.ts';
import { drillRunStatus } from '../drills/state-drills.ts';
import type { FeatureContext, FeatureEffects, ScreenEnvironment } from '../feature.ts';
import { features } from '../features.ts';
import { displayedHistoryTime, playbackStateOf } from '../history/feature.ts';
import { withDisplayedTime } from '../history/state-history.ts';
import { initialUiState, type ScreenLayout, topologyPane, type UiState } from '../layers.ts';
import type { ExitPendingStore } from '../terminal/terminal.ts';
import type { DrillsModel, LazyUiParts, ScreenModel } from './screen.ts';
import { useClockRedraw, useStackView } from './use-view.ts';

export type ScreenProps = ScreenEnvironment & {
  readonly readOnly: boolean;
  readonly theme: Theme;
  readonly opensOnTopology?: boolean;
  readonly exitPending: ExitPendingStore;
  readonly handOver: TerminalHandover['handOver'];
  /** Makes React render its pending updates before it returns. */
  readonly renderNow: () => void;
};

/** Holds the UI state, builds the screen's model from it, and creates the context and effects of the features. */
export function useScreen(props: ScreenProps) {
  const { monitor, dependencies, readOnly, theme, clock, handOver } = props;
  const { drills, actions, connections, doctor, sessions, timeTravel, reportAt, recording } = dependencies;
  const { storedState, isDraft, latest, scheduleFrame, renderLatest } = useUiState(props);
  const loaded = useRef<LazyUiParts>({ layerViews: null, logs: null });
  const [, redraw] = useReducer((count: number) => count + 1, 0);
  const { columns, rows } = useWindowSize();
  const { suspendTerminal } = useApp();
  const store = timeTravel?.store ?? monitor.store;

  // After a step in history, the store triggers a render before the UI state has the new time, so apply it here.
  const state = withDisplayedTime(storedState, displayedHistoryTime(timeTravel));
  const view = useStackView(store, state.isPaused);
  useClockRedraw(clock, store);
  const isExitPending = useSyncExternalStore(props.exitPending.subscribe, props.exitPending.get);
  const recentErrors = useSyncExternalStore(internalErrors.subscribe, internalErrors.get);
  const checkout = useSyncExternalStore(dependencies.checkout.subscribe, dependencies.checkout.get);

  const at = timeTravel?.position().at ?? clock.now();
  const polledSessions = (): SessionsState | null => sessions?.latest.get() ?? null;

  const actionsModel = () => actions && { list: actions.list, progress: actions.progress.get() };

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
    otherFolder: dependencies.readOtherFolder(),
    checkout,
    theme,
    drills: drills && toDrillsModel(drills, view),
    isExitPending,
    internalErrors: recentErrors,
    actions: actionsModel(),
    start: loaded.current.findOwnStart?.({ view, state: uiState, actions: actionsModel() }) ?? null,
    connections: connections?.list() ?? null,
    doctor,
    projectCommands: dependencies.consoles?.listCommands?.() ?? [],
    services: dependencies.services,
    sessions: loaded.current.trace?.withExactFigures(polledSessions(), view, uiState) ?? polledSessions(),
  });

  const [layoutParts] = useState<LayoutParts>(() => new Set());
  const frame = useRef({ view, buildModel });
  frame.current = { view, buildModel };

  // These are created only once, so they read everything that changes through the refs `latest` and `frame`.
  const [{ context, effects }] = useState(() => {
    const layout = (): ScreenLayout => {
      renderLatest();
      // A drill or an action may have started or ended since the frame was drawn.
      return {
        ...mergeLayout(layoutParts),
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
        scheduleFrame();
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
    const cleanups = effects.map((feature) => containError('start a feature', () => feature.start?.()));
    return () => {
      for (const cleanup of cleanups) cleanup?.();
    };
  }, [effects]);

  // biome-ignore lint/correctness/useHookAtTopLevel: the effects and their order never change
  for (const feature of effects) feature.useFrame?.({ state: storedState, shown: () => mergeLayout(layoutParts) });
  return { context, effects, layoutParts, isDraft, model: buildModel(state) };
}

/**
 * Keeps two copies of the UI state. Key handlers read and change `latest` at once. React renders `storedState`, which
 * follows when the pacer allows a frame. A *draft* is a render before that, which is not sent to the terminal.
 */
function useUiState({ dependencies, opensOnTopology, pacer, renderNow }: ScreenProps) {
  const [storedState, setState] = useState<UiState>(() => ({
    ...initialUiState,
    ...featureAvailability(dependencies),
    ...(opensOnTopology && { pane: topologyPane }),
  }));
  const [isDraft, setIsDraft] = useState(false);
  const latest = useRef(storedState);
  // The state of the last render. React resets it to null on unmounting, after which `renderNow` must not be called,
  // because it would mount the screen again.
  const rendered = useRef<UiState>(null);
  useImperativeHandle(rendered, () => storedState);

  const scheduleFrame = (): void =>
    pacer.scheduleKeyFrame(() => {
      setState(latest.current);
      setIsDraft(false);
    });
  /** Renders a draft, so that a key sees the layout after the previous key, even if no frame lies between. */
  function renderLatest(): void {
    if (rendered.current === null || rendered.current === latest.current) return;
    setState(latest.current);
    setIsDraft(true);
    renderNow();
    scheduleFrame();
  }
  return { storedState, isDraft, latest, scheduleFrame, renderLatest };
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
    const { LogPane } = await import('../overview/LogPane.tsx');
    const { findOwnStart } = await import('./own-start.ts');
    loaded.current = { ...loaded.current, activityContents, LogPane, findOwnStart };
  };
  const loadLayers = async (): Promise<void> => {
    const [{ layerViews }] = await Promise.all([import('../OpenLayer.tsx'), loadActivityPanes()]);
    loaded.current = { ...loaded.current, layerViews };
  };
  // A failed background load is ignored: the next key that opens a layer loads again, and reports the error.
  const ignoreLoadError = ignoreError('load a part of the screen');

  return {
    load: ({ ui }) => (loaded.current.layerViews !== null || overviewIntents.includes(ui) ? null : loadLayers()),
    start() {
      loadActivityPanes().then(() => redraw(), ignoreLoadError);
      return undefined;
    },
    useFrame({ state: { layers, pane } }) {
      // A password prompt, a click and the user's settings open a view without a key.
      const isCodeMissing = loaded.current.layerViews === null && (layers.length > 0 || pane === topologyPane);
      useEffect(() => {
        if (isCodeMissing) loadLayers().then(redraw, ignoreLoadError);
      });
    },
  };
}
