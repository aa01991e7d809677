import { useEffect, useEffectEvent } from 'react';
import { toProblem } from '../../base/errors.ts';
import { formatTimeOfDay } from '../../base/format.ts';
import type { HistoryIntent, KeyIntent } from '../../keys/types.ts';
import { eventObservedAt } from '../../monitor/time-steps.ts';
import type { RecordingControls, TimePosition, TimeTravel } from '../../monitor/types.ts';
import { withoutStatusMessage, withStatusMessage } from '../connections/state-connections.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import type { PlaybackState } from '../frame/screen.ts';
import {
  activeFilterText,
  closeTopLayer,
  eventIdFromRowKey,
  type ScreenLayout,
  selectedEventKey,
  toggleLayer,
  type UiState,
} from '../layers.ts';
import { withoutLogMessage } from '../logs/state-logs.ts';
import { blockedIntentReason, canControlPlayback, isHistoryLayerOnTop, withDisplayedTime } from './state-history.ts';

const withoutMessages = (state: UiState): UiState => withoutStatusMessage(withoutLogMessage(state));

/** Browses the stack's history, replays recordings and makes new ones. */
export const historyFeature: Feature = {
  keys: {
    step: {
      isAvailable: ({ timeTravel }) => timeTravel,
      isEnabled: ({ timeTravel, layers }) => timeTravel && isHistoryLayerOnTop(layers),
    },
    go: {
      isAvailable: ({ timeTravel }) => timeTravel,
      isEnabled: ({ timeTravel, layers }) => timeTravel && layers.at(-1)?.kind === 'events',
    },
    now: {
      isAvailable: ({ timeTravel }) => timeTravel,
      isEnabled: (state) => state.past !== null && !state.typing && activeFilterText(state) === '',
    },
    play: { isAvailable: ({ replay }) => replay, isEnabled: canControlPlayback },
    speed: { isAvailable: ({ replay }) => replay, isEnabled: canControlPlayback },
    report: {
      isAvailable: ({ hasDrillReports }) => hasDrillReports,
      isEnabled: ({ hasDrillReports, layers }) =>
        hasDrillReports && (isHistoryLayerOnTop(layers) || layers.at(-1)?.kind === 'drill'),
    },
    record: { isAvailable: ({ canRecord, replay }) => canRecord || replay },
  },
  createEffects: (context) => {
    const { dependencies, state, setState, layout, redraw } = context;
    const { timeTravel, recording } = dependencies;
    const { perform } = historyEffects(context);
    const showError = (text: string): void => setState(withStatusMessage(state(), text, true));

    return {
      perform: (intent) => perform(intent, layout()),
      adjust: (_, after) => withDisplayedTime(after, displayedHistoryTime(timeTravel)),
      // The listener is called when recording starts or stops. `reason` is set if an error stopped the recording.
      start: () =>
        recording?.subscribe((reason) => {
          if (reason !== null) showError(reason);
          redraw();
        }),
      useFrame() {
        const onError = useEffectEvent(showError);
        const playbackError = timeTravel?.play?.warning ?? null;
        useEffect(() => {
          if (playbackError !== null) onError(playbackError.text);
        }, [playbackError]);
      },
    };
  },
};

/** Returns the displayed time in a live stack's history. Null in the live view and during a replay. */
export const displayedHistoryTime = (travel: TimeTravel | null): number | null =>
  travel === null || travel.play !== null ? null : travel.position().at;

/** Returns the playback state for drawing, or null if no recording is being replayed. */
export function playbackStateOf(travel: TimeTravel | null): PlaybackState | null {
  const play = travel?.play ?? null;
  return travel === null || play === null ? null : { name: play.name, speed: play.speed, ...travel.position() };
}

/** Performs the side effects of the history keys, and refuses keys that work only in the live view. */
function historyEffects({ dependencies: { timeTravel, recording }, view, state, setState, env }: FeatureContext) {
  const showNote = (text: string): void => setState(withStatusMessage(withoutLogMessage(state()), text));

  const move = (travel: TimeTravel, navigate: () => void, messageIfStuck = ''): void => {
    const before = travel.position();
    navigate();
    const after = travel.position();
    const next = withDisplayedTime(withoutMessages(state()), displayedHistoryTime(travel));
    setState(hasMoved(before, after) ? next : withStatusMessage(next, messageIfStuck));
  };

  /** Whether any event or incident is older than the retained history, so that it cannot be navigated to. */
  const hasEntryBeforeHistory = (travel: TimeTravel, to: 'second' | 'event' | 'incident'): boolean => {
    const first = travel.position().range?.from ?? Number.NEGATIVE_INFINITY;
    const { events = [], incidents = [] } = view() ?? {};
    return to === 'event' ? events.some(({ at }) => at < first) : incidents.some(({ from }) => from < first);
  };

  const step = (travel: TimeTravel, { to, by }: Extract<HistoryIntent, { ui: 'step' }>): void => {
    const pausedView = state().isPaused ? view() : null;

    const stepOnce = (): void => {
      // If the display is paused, step from the paused time.
      if (pausedView !== null) travel.goTo(pausedView.snapshot.at);
      travel.step(to, by);
    };

    const isOutOfRange = by === -1 && hasEntryBeforeHistory(travel, to);
    const messageIfStuck = isOutOfRange ? historyStartMessage(travel) : cannotStepMessage(travel, to, by);
    move(travel, stepOnce, messageIfStuck);
  };

  const goToSelectedEvent = (travel: TimeTravel, shown: ScreenLayout): void => {
    const key = selectedEventKey(state(), shown.keys);
    const event = view()?.events.find(({ id }) => key !== undefined && String(id) === eventIdFromRowKey(key));
    if (event === undefined) return;

    const moment = eventObservedAt(event);
    const first = travel.position().range?.from ?? null;
    if (first === null || moment < first) {
      showNote(historyStartMessage(travel));
      return;
    }

    travel.goTo(moment);
    const withoutEventsPage = withoutStatusMessage(closeTopLayer(state()));
    const next = withDisplayedTime(withoutEventsPage, displayedHistoryTime(travel));
    setState({ ...next, selected: { ...next.selected, timeline: String(event.id) } });
  };

  const controlPlayback = (control: () => void): void => {
    control();
    setState(withoutMessages(state()));
  };

  const performTimeIntent = (travel: TimeTravel, intent: KeyIntent, shown: ScreenLayout): boolean => {
    switch (intent.ui) {
      case 'step':
        step(travel, intent);
        return true;
      case 'go':
        goToSelectedEvent(travel, shown);
        return true;
      case 'play':
        controlPlayback(() => travel.play?.toggle());
        return true;
      case 'speed':
        controlPlayback(() => travel.play?.changeSpeed(intent.by));
        return true;
      case 'report':
        setState(toggleReport(withoutMessages(state())));
        return true;
      case 'now':
        move(travel, travel.toNow);
        return true;
      case 'hold':
        // Viewing the past is like pausing the display, so the pause key returns to the live view.
        if (state().past === null) return false;
        move(travel, travel.toNow);
        return true;
      default:
        return false;
    }
  };

  return {
    perform(intent: KeyIntent, shown: ScreenLayout): boolean {
      const reason = blockedIntentReason(state(), intent);
      if (reason !== null) {
        showNote(reason);
        return true;
      }

      if (intent.ui === 'record' && recording !== null) {
        void toggleRecording(recording, env.HOME, showNote);
        return true;
      }
      return timeTravel !== null && performTimeIntent(timeTravel, intent, shown);
    },
  };
}

async function toggleRecording(
  service: RecordingControls,
  home: string | undefined,
  showNote: (text: string) => void,
): Promise<void> {
  const recording = service.state();
  try {
    if (recording === null) {
      const path = await service.start();
      showNote(`recording to ${shortPath(path, home)}; press R to stop`);
    } else {
      await service.stop();
      showNote(`recording saved to ${shortPath(recording.path, home)}; play it with \`paws-top replay\``);
    }
  } catch (error) {
    showNote(toProblem(error).message);
  }
}

const toggleReport = (state: UiState): UiState =>
  state.layers.at(-1)?.kind === 'drill' ? closeTopLayer(state) : toggleLayer(state, { kind: 'drill', top: null });

/** Abbreviates the home directory in a path to `~`, as a shell does. */
const shortPath = (path: string, home: string | undefined): string =>
  home !== undefined && path.startsWith(`${home}/`) ? `~${path.slice(home.length)}` : path;

/** Whether a key has changed the position. While time advances, `at` changes by itself, so it is not compared then. */
function hasMoved(before: TimePosition, after: TimePosition): boolean {
  return before.isAdvancing !== after.isAdvancing || (!after.isAdvancing && before.at !== after.at);
}

function cannotStepMessage(travel: TimeTravel, to: 'second' | 'event' | 'incident', by: 1 | -1): string {
  if (to !== 'second') return `no ${by === 1 ? 'later' : 'earlier'} ${to}`;
  if (by === -1) return historyStartMessage(travel);
  return travel.play === null ? 'already in the live view' : 'end of the recording';
}

function historyStartMessage(travel: TimeTravel): string {
  const first = travel.position().range?.from ?? null;
  if (first === null) return 'no history is available';
  return `the ${travel.play === null ? 'history' : 'recording'} starts at ${formatTimeOfDay(first)}`;
}
