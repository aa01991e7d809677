import { bytes, duration, elapsed } from '../../base/format.ts';
import { type Spans, span } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import { formatDate, formatTimeOfDay } from '../overview/timeline.ts';
import type { PlayModel } from './screen.ts';

/** The displayed time and the recording state, as shown in the header. */
export type TimeMarks = {
  /** The displayed moment (epoch ms). */
  readonly at: number;
  /** The real time (epoch ms). */
  readonly clock: number;
  /** Whether the displayed moment is in the history of a live stack. */
  readonly past: boolean;
  readonly play: Pick<PlayModel, 'name' | 'speed' | 'moves' | 'range'> | null;
  readonly recorded: { readonly since: number; readonly bytes: number } | null;
};

/** Returns the PAST or REPLAY indicator as alternative wordings, longest first. Empty in the live view. */
export function pastMarks({ at, clock: now, past, play }: TimeMarks): readonly Spans[] {
  if (play !== null) {
    const { range, moves } = play;
    const stoppedLabel = range !== null && at >= range.to ? ' ended' : ' paused';
    // When playback is stopped, show the speed only if it is not 1x.
    const pace = moves || play.speed !== 1 ? ` ${play.speed}x` : '';
    const playbackState: Spans = [...(moves ? [] : [span(stoppedLabel, 'strong')]), span(pace)];
    const brief: Spans = [span(' REPLAY ', 'inverse'), ...playbackState];
    const named: Spans = [span(` REPLAY ${sanitizeText(play.name, 40)} `, 'inverse'), ...playbackState];
    if (range === null) return [named, brief];
    const position = span(` ${elapsed(at - range.from)} of ${elapsed(range.to - range.from)}`, 'faint');
    return [[...named, position], [...brief, position], brief];
  }
  if (!past) return [];
  const mark = span(` PAST ${formatTimeOfDay(at)} `, 'inverse');
  return [[mark, span(` ${elapsed(now - at)} ago`)], [mark]];
}

/** Returns the REC indicator as alternative wordings, longest first. Empty if not recording. */
export function recordMarks({ clock: now, recorded }: TimeMarks): readonly Spans[] {
  if (recorded === null) return [];
  const brief: Spans = [span('●', 'bad'), span(' REC', 'strong')];
  return [[...brief, span(` ${duration(now - recorded.since)} ${bytes(recorded.bytes)}`)], brief];
}

/** Returns the time of day, unless the PAST indicator shows it. A recording from another day also gets its date. */
export function timeOfDay({ at, clock: now, past, play }: TimeMarks): Spans {
  if (past) return [];
  if (play === null) return [span(formatTimeOfDay(now))];
  const date = formatDate(at);
  return [...(date === formatDate(now) ? [] : [span(`${date} `, 'faint')]), span(formatTimeOfDay(at))];
}
