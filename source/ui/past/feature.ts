import { useEffect, useEffectEvent } from 'react';
import { toProblem } from '../../base/errors.ts';
import type { Intent } from '../../keys/types.ts';
import { eventObservedAt } from '../../monitor/time-steps.ts';
import type { RecordingControls, TimePosition, TimeTravel } from '../../monitor/types.ts';
import { withNote, withoutNote } from '../connections/state-connections.ts';
import type { Feature, FeatureContext } from '../feature.ts';
import type { PlayModel } from '../frame/screen.ts';
import {
  closeTop,
  eventIdOf,
  filterOf,
  type ScreenLayout,
  selectedEvent,
  toggleLayer,
  type UiState,
} from '../layers.ts';
import { withoutLogMessage } from '../logs/state-logs.ts';
import { formatTimeOfDay } from '../overview/timeline.ts';
import {
  canControlPlayback,
  isHistoryLayerOnTop,
  type PastIntent,
  refusalOf,
  withDisplayedTime,
} from './state-past.ts';

/** Browses the stack's history, replays recordings and makes new ones. */
export const pastFeature: Feature = {
  keys: {
    step: { there: ({ travel }) => travel, enabled: ({ travel, layers }) => travel && isHistoryLayerOnTop(layers) },
    go: { there: ({ travel }) => travel, enabled: ({ travel, layers }) => travel && layers.at(-1)?.kind === 'events' },
    now: {
      there: ({ travel }) => travel,
      enabled: (state) => state.past !== null && !state.typing && filterOf(state) === '',
    },
    play: { there: ({ replay }) => replay, enabled: canControlPlayback },
    speed: { there: ({ replay }) => replay, enabled: canControlPlayback },
    report: {
      there: ({ reports }) => reports,
      enabled: ({ reports, layers }) => reports && (isHistoryLayerOnTop(layers) || layers.at(-1)?.kind === 'drill'),
    },
    record: { there: ({ records, replay }) => records || replay },
  },
  hands: (context) => {
    const { means, state, change, shown, redraw } = context;
    const { travel, recording } = means;
    const { perform } = pastEffects(context);
    const showError = (text: string): void => change(withNote(state(), text, true));
    return {
      perform: (intent) => perform(intent, shown()),
      adjust: (_, after) => withDisplayedTime(after, pastTimeOf(travel)),
      // Called when recording starts or stops. It stops by itself only on an error.
      begin: () =>
        recording?.subscribe((reason) => {
          if (reason !== null) showError(reason);
          redraw();
        }),
      useFrame() {
        const onError = useEffectEvent(showError);
        const playbackError = travel?.play?.trouble ?? null;
        useEffect(() => {
          if (playbackError !== null) onError(playbackError.text);
        }, [playbackError]);
      },
    };
  },
};

/** Returns the displayed time in a live stack's history. Null in the live view and during a replay. */
export const pastTimeOf = (travel: TimeTravel | null): number | null =>
  travel === null || travel.play !== null ? null : travel.position().at;

/** Returns the playback state for drawing, or null if no recording is being replayed. */
export function playbackOf(travel: TimeTravel | null): PlayModel | null {
  const play = travel?.play ?? null;
  return travel === null || play === null ? null : { name: play.name, speed: play.speed, ...travel.position() };
}

/** Side effects of the history keys. It also refuses the keys that are unavailable in the past. */
function pastEffects({ means: { travel, recording }, view, state, change, env }: FeatureContext) {
  const showNote = (text: string): void => change(withNote(withoutLogMessage(state()), text));

  /** Moves in time and updates the state. If the position did not change, shows the message `none`. */
  const move = (service: TimeTravel, by: () => void, none: string): void => {
    const before = service.position();
    by();
    const after = service.position();
    const next = withDisplayedTime(withoutNote(withoutLogMessage(state())), pastTimeOf(service));
    change(hasMoved(before, after) ? next : withNote(next, none));
  };

  /** Whether an event or incident predates the retained history. It is listed, but cannot be navigated to. */
  const hasEntryBeforeHistory = (service: TimeTravel, to: 'second' | 'event' | 'incident'): boolean => {
    const first = service.position().range?.from ?? Number.NEGATIVE_INFINITY;
    const { events = [], incidents = [] } = view() ?? {};
    return to === 'event' ? events.some(({ at }) => at < first) : incidents.some(({ from }) => from < first);
  };

  const step = (service: TimeTravel, { to, by }: Extract<PastIntent, { ui: 'step' }>): void => {
    const held = state().holding ? view() : null;
    const stepOnce = (): void => {
      // If the display is paused, step from the paused time.
      if (held !== null) service.goTo(held.snapshot.at);
      service.step(to, by);
    };
    const isOutOfRange = by === -1 && hasEntryBeforeHistory(service, to);
    move(service, stepOnce, isOutOfRange ? historyStartMessage(service) : cannotStepMessage(service, to, by));
  };

  const go = (service: TimeTravel, shown: ScreenLayout): void => {
    const key = selectedEvent(state(), shown.keys);
    const event = view()?.events.find(({ id }) => key !== undefined && String(id) === eventIdOf(key));
    if (event === undefined) return;
    const moment = eventObservedAt(event);
    const first = service.position().range?.from ?? null;
    if (first === null || moment < first) {
      showNote(historyStartMessage(service));
      return;
    }
    service.goTo(moment);
    const next = withDisplayedTime(withoutNote(closeTop(state())), pastTimeOf(service));
    change({ ...next, selected: { ...next.selected, timeline: String(event.id) } });
  };

  const play = (by: () => void): void => {
    by();
    change(withoutNote(withoutLogMessage(state())));
  };

  const record = async (service: RecordingControls): Promise<void> => {
    const now = service.state();
    try {
      if (now === null) showNote(`recording to ${shortPath(await service.start(), env.HOME)}; press R to stop`);
      else {
        await service.stop();
        showNote(`recording saved to ${shortPath(now.path, env.HOME)}; play it with \`paws-top replay\``);
      }
    } catch (error) {
      showNote(toProblem(error).message);
    }
  };

  return {
    perform(intent: Intent, shown: ScreenLayout): boolean {
      const reason = refusalOf(state(), intent);
      if (reason !== null) {
        showNote(reason);
        return true;
      }
      if (intent.ui === 'record' && recording !== null) void record(recording);
      else if (travel === null) return false;
      else if (intent.ui === 'step') step(travel, intent);
      else if (intent.ui === 'go') go(travel, shown);
      else if (intent.ui === 'play') play(() => travel.play?.toggle());
      else if (intent.ui === 'report') change(toggleReport(withoutNote(withoutLogMessage(state()))));
      else if (intent.ui === 'speed') play(() => travel.play?.faster(intent.by));
      // Viewing the past is like pausing the display, so the pause key returns to the live view.
      else if (intent.ui === 'now' || (intent.ui === 'hold' && state().past !== null)) move(travel, travel.toNow, '');
      else return false;
      return true;
    },
  };
}

const toggleReport = (state: UiState): UiState =>
  state.layers.at(-1)?.kind === 'drill' ? closeTop(state) : toggleLayer(state, { kind: 'drill', top: null });

/** Abbreviates the home directory in a path to `~`, as a shell does. */
const shortPath = (path: string, home: string | undefined): string =>
  home !== undefined && path.startsWith(`${home}/`) ? `~${path.slice(home.length)}` : path;

function hasMoved(before: TimePosition, after: TimePosition): boolean {
  return before.moves !== after.moves || (!after.moves && before.at !== after.at);
}

function cannotStepMessage(travel: TimeTravel, to: 'second' | 'event' | 'incident', by: 1 | -1): string {
  if (to !== 'second') return `no ${by === 1 ? 'later' : 'earlier'} ${to}`;
  if (by === -1) return historyStartMessage(travel);
  return travel.play === null ? 'already at the live view' : 'end of the recording';
}

function historyStartMessage(travel: TimeTravel): string {
  const first = travel.position().range?.from ?? null;
  if (first === null) return 'no history is available';
  return `the ${travel.play === null ? 'history' : 'recording'} starts at ${formatTimeOfDay(first)}`;
}
