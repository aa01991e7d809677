import { formatBytes, formatDate, formatDuration, formatElapsed, formatTimeOfDay } from '../../base/format.ts';
import { type Spans, span } from '../../text/spans.ts';
import { sanitizeText } from '../../text/text.ts';
import type { PlaybackState } from './screen.ts';

/** The displayed time and the recording state, as shown in the header. */
export type HeaderTimeState = {
  /** The displayed moment (epoch ms). */
  readonly at: number;
  /** The real time (epoch ms). */
  readonly clock: number;
  /** Whether the user is viewing an earlier moment of a live stack. False during a replay. */
  readonly past: boolean;
  readonly play: Pick<PlaybackState, 'name' | 'speed' | 'isAdvancing' | 'range'> | null;
  readonly recorded: { readonly since: number; readonly bytes: number } | null;
};

/** Returns the PAST or REPLAY indicator as alternative wordings, longest first. Empty in the live view. */
export function historyIndicators({ at, clock: now, past, play }: HeaderTimeState): readonly Spans[] {
  if (play !== null) {
    const { range, isAdvancing } = play;
    const stoppedLabel = range !== null && at >= range.to ? ' ended' : ' paused';
    // When playback is stopped, show the speed only if it is not 1x.
    const pace = isAdvancing || play.speed !== 1 ? ` ${play.speed}x` : '';
    const playbackState: Spans = [...(isAdvancing ? [] : [span(stoppedLabel, 'strong')]), span(pace)];
    const brief: Spans = [span(' REPLAY ', 'inverse'), ...playbackState];
    const named: Spans = [span(` REPLAY ${sanitizeText(play.name, 40)} `, 'inverse'), ...playbackState];
    if (range === null) return [named, brief];

    const position = span(` ${formatElapsed(at - range.from)} of ${formatElapsed(range.to - range.from)}`, 'faint');
    return [[...named, position], [...brief, position], brief];
  }
  if (!past) return [];

  const mark = span(` PAST ${formatTimeOfDay(at)} `, 'inverse');
  return [[mark, span(` ${formatElapsed(now - at)} ago`)], [mark]];
}

/** Returns the REC indicator as alternative wordings, longest first. Empty if not recording. */
export function recordingIndicators({ clock: now, recorded }: HeaderTimeState): readonly Spans[] {
  if (recorded === null) return [];
  const brief: Spans = [span('●', 'bad'), span(' REC', 'strong')];
  return [[...brief, span(` ${formatDuration(now - recorded.since)} ${formatBytes(recorded.bytes)}`)], brief];
}

/** Returns the time of day, unless the PAST indicator shows it. A recording from another day also gets its date. */
export function headerClock({ at, clock: now, past, play }: HeaderTimeState): Spans {
  if (past) return [];
  if (play === null) return [span(formatTimeOfDay(now))];
  const date = formatDate(at);
  return [...(date === formatDate(now) ? [] : [span(`${date} `, 'faint')]), span(formatTimeOfDay(at))];
}
