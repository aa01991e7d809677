import { useEffect, useEffectEvent } from 'react';
import { toProblem } from '../../base/errors.ts';
import type { Intent } from '../../keys/types.ts';
import { seenFrom } from '../../monitor/moments.ts';
import type { Position, Recording, Travel, View } from '../../monitor/types.ts';
import { noted, unnoted } from '../connections/state-connections.ts';
import type { Feature } from '../feature.ts';
import type { PlayModel } from '../frame/screen.ts';
import { closeTop, eventIdOf, filterOf, layered, type Shown, selectedEvent, type UiState } from '../layers.ts';
import { hushed } from '../logs/state-logs.ts';
import { clock } from '../overview/timeline.ts';
import { isPlayed, isTimeless, type PastIntent, placedAt, refusalOf } from './state-past.ts';

/** Browses the stack's history, replays recordings and makes new ones. */
export const pastFeature: Feature = {
  keys: {
    step: { there: ({ travel }) => travel, enabled: ({ travel, layers }) => travel && isTimeless(layers) },
    go: { there: ({ travel }) => travel, enabled: ({ travel, layers }) => travel && layers.at(-1)?.kind === 'events' },
    now: {
      there: ({ travel }) => travel,
      enabled: (state) => state.past !== null && !state.typing && filterOf(state) === '',
    },
    play: { there: ({ replay }) => replay, enabled: isPlayed },
    speed: { there: ({ replay }) => replay, enabled: isPlayed },
    report: {
      there: ({ reports }) => reports,
      enabled: ({ reports, layers }) => reports && (isTimeless(layers) || layers.at(-1)?.kind === 'drill'),
    },
    record: { there: ({ records, replay }) => records || replay },
  },
  hands: ({ means: { travel, recording }, redraw, ...screen }) => {
    const { state, change, shown } = screen;
    const { perform } = pastEffects({ travel, recording, ...screen });
    const trouble = (text: string): void => change(noted(state(), text, true));
    return {
      perform: (intent) => perform(intent, shown()),
      adjust: (_, after) => placedAt(after, pastOf(travel)),
      // Called when recording starts or stops. It stops by itself only on an error.
      begin: () =>
        recording?.subscribe((why) => {
          if (why !== null) trouble(why);
          redraw();
        }),
      useFrame() {
        const tell = useEffectEvent(trouble);
        const wrong = travel?.play?.trouble ?? null;
        useEffect(() => {
          if (wrong !== null) tell(wrong.text);
        }, [wrong]);
      },
    };
  },
};

type Surroundings = {
  readonly travel: Travel | null;
  readonly recording: Recording | null;
  /** Returns the displayed view. */
  readonly view: () => View | null;
  readonly state: () => UiState;
  readonly change: (next: UiState) => void;
  readonly env: Readonly<Record<string, string | undefined>>;
};

/** Returns the displayed time in a live stack's history. Null in the live view and during a replay. */
export const pastOf = (travel: Travel | null): number | null =>
  travel === null || travel.play !== null ? null : travel.position().at;

/** Returns the playback state for drawing, or null if no recording is being replayed. */
export function playOf(travel: Travel | null): PlayModel | null {
  const play = travel?.play ?? null;
  return travel === null || play === null ? null : { name: play.name, speed: play.speed, ...travel.position() };
}

/** Side effects of the history keys. It also refuses the keys that are unavailable in the past. */
function pastEffects({ travel, recording, view, state, change, env }: Surroundings) {
  const say = (text: string): void => change(noted(hushed(state()), text));

  /** Moves in time and updates the state. If the position did not change, shows the message `none`. */
  const move = (known: Travel, by: () => void, none: string): void => {
    const before = known.position();
    by();
    const after = known.position();
    const next = placedAt(unnoted(hushed(state())), pastOf(known));
    change(hasMoved(before, after) ? next : noted(next, none));
  };

  /** Whether an event or incident predates the retained history. It is listed, but cannot be navigated to. */
  const isTold = (known: Travel, to: 'second' | 'event' | 'incident'): boolean => {
    const first = known.position().range?.from ?? Number.NEGATIVE_INFINITY;
    const { events = [], incidents = [] } = view() ?? {};
    return to === 'event' ? events.some(({ at }) => at < first) : incidents.some(({ from }) => from < first);
  };

  const step = (known: Travel, { to, by }: Extract<PastIntent, { ui: 'step' }>): void => {
    const held = state().holding ? view() : null;
    move(
      known,
      () => {
        // If the screen is held, step from the held moment.
        if (held !== null) known.goTo(held.snapshot.at);
        known.step(to, by);
      },
      by === -1 && isTold(known, to) ? beginsText(known) : nothingThere(known, to, by),
    );
  };

  const go = (known: Travel, shown: Shown): void => {
    const key = selectedEvent(state(), shown.keys);
    const event = view()?.events.find(({ id }) => key !== undefined && String(id) === eventIdOf(key));
    if (event === undefined) return;
    const moment = seenFrom(event);
    const first = known.position().range?.from ?? null;
    if (first === null || moment < first) {
      say(beginsText(known));
      return;
    }
    known.goTo(moment);
    const next = placedAt(unnoted(closeTop(state())), pastOf(known));
    change({ ...next, selected: { ...next.selected, timeline: String(event.id) } });
  };

  const play = (by: () => void): void => {
    by();
    change(unnoted(hushed(state())));
  };

  const record = async (known: Recording): Promise<void> => {
    const now = known.state();
    try {
      if (now === null) say(`recording to ${shortPath(await known.start(), env.HOME)}: R ends it`);
      else {
        await known.stop();
        say(`recorded to ${shortPath(now.path, env.HOME)}: \`paws-top replay\` plays it`);
      }
    } catch (error) {
      say(toProblem(error).message);
    }
  };

  return {
    /** Returns true if the intent was handled. */
    perform(intent: Intent, shown: Shown): boolean {
      const why = refusalOf(state(), intent);
      if (why !== null) {
        say(why);
        return true;
      }
      if (intent.ui === 'record' && recording !== null) void record(recording);
      else if (travel === null) return false;
      else if (intent.ui === 'step') step(travel, intent);
      else if (intent.ui === 'go') go(travel, shown);
      else if (intent.ui === 'play') play(() => travel.play?.toggle());
      else if (intent.ui === 'report') change(reportPressed(unnoted(hushed(state()))));
      else if (intent.ui === 'speed') play(() => travel.play?.faster(intent.by));
      // Viewing the past is like holding the screen, so the hold key returns to the live view.
      else if (intent.ui === 'now' || (intent.ui === 'hold' && state().past !== null)) move(travel, travel.toNow, '');
      else return false;
      return true;
    },
  };
}

/** Toggles the drill report. */
const reportPressed = (state: UiState): UiState =>
  state.layers.at(-1)?.kind === 'drill' ? closeTop(state) : layered(state, { kind: 'drill', top: null });

/** Abbreviates the home directory in a path to `~`, as a shell does. */
const shortPath = (path: string, home: string | undefined): string =>
  home !== undefined && path.startsWith(`${home}/`) ? `~${path.slice(home.length)}` : path;

function hasMoved(before: Position, after: Position): boolean {
  return before.moves !== after.moves || (!after.moves && before.at !== after.at);
}

function nothingThere(travel: Travel, to: 'second' | 'event' | 'incident', by: 1 | -1): string {
  const recorded = travel.play !== null;
  if (to !== 'second') return `there is no ${to} ${by === 1 ? 'after' : 'before'} this`;
  if (by === -1) return beginsText(travel);
  return recorded ? 'the recording ends here' : 'this is now';
}

function beginsText(travel: Travel): string {
  const first = travel.position().range?.from ?? null;
  if (first === null) return 'nothing is kept of the past';
  return `${travel.play === null ? 'what is kept' : 'the recording'} begins at ${clock(first)}`;
}
