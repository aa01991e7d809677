import { openRecording } from '../../monitor/recording/recording.ts';
import { parseSince } from '../logs/logs-flags.ts';
import { resolveRecordingPath } from '../recording-path.ts';
import { formatTimelineLines } from './events-print.ts';
import type { EventFormat } from './events-text.ts';

/**
 * Formats a recording's events as lines. A relative `since` counts back from the recording's end. `print` receives
 * warnings about unreadable parts. @throws StackError `usage`, or `precondition` if nothing can be shown
 */
export function formatRecordedEvents(
  path: string,
  options: { readonly since: string | undefined; readonly format: EventFormat; readonly print: (line: string) => void },
): readonly string[] {
  const { since, format, print } = options;
  const recording = openRecording(resolveRecordingPath(path));
  try {
    for (const note of recording.notes) print(note);
    const end = recording.past.range?.to ?? Date.now();
    const from = since === undefined ? Number.NEGATIVE_INFINITY : parseSince(since, end).ms;
    const incidents = recording.incidents.filter(({ to }) => to === null || to >= from);
    const events = recording.events.filter(({ at }) => at >= from);
    return formatTimelineLines(events, incidents, format);
  } finally {
    recording.close();
  }
}
