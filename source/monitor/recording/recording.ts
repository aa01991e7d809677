import { StackError } from '../../base/errors.ts';
import type { StackEvent } from '../../base/events.ts';
import { type Incident, incidentsOf } from '../../stack/incidents.ts';
import type { SnapshotHistory } from '../types.ts';
import type { RecordingMeta } from './recorder.ts';
import { openRecordingFile } from './recording-file.ts';
import { createRecordedHistory, type RecordedHistory } from './recording-history.ts';
import { indexRecording } from './recording-index.ts';
import type { MinuteMetrics } from './recording-metrics.ts';
import { decompressJson } from './recording-pack.ts';
import { createRecordedPast } from './recording-past.ts';

export type OpenedRecording = {
  readonly meta: RecordingMeta;
  readonly past: SnapshotHistory;
  /** All events in the order they were logged, including those from before the first snapshot. */
  readonly events: readonly StackEvent[];
  /** The incidents derived from all events. */
  readonly incidents: readonly Incident[];
  /** The raw reports of the drills that finished during the recording. */
  readonly drills: readonly unknown[];
  /** Returns the metric history as of a given time. */
  readonly historyAt: RecordedHistory['at'];
  /** User-facing notes about data that could not be read. */
  readonly notes: readonly string[];
  close(): void;
};

/**
 * Opens a recording, even one that is still being written. If the recorder was killed, only its last record is lost.
 * @throws StackError with a one-line hint: `usage` if the file does not exist, `precondition` if it is not a recording,
 * has a newer format version, or is empty
 */
export function openRecording(path: string): OpenedRecording {
  const file = openRecordingFile(path);
  const { meta, places, events, drills, figures, notes } = indexRecording(file);
  if (places.length === 0) {
    file.close();
    throw new StackError('precondition.empty-recording', `${path} has no data: recording ended before the first poll`);
  }
  const past = createRecordedPast(file, places);
  const history = createRecordedHistory({
    past,
    recorded(minute) {
      const place = figures.get(minute);
      return place === undefined ? null : (decompressJson(file.payload(place)) as MinuteMetrics);
    },
    intervalMs: meta?.intervalMs || 1_000,
  });
  let incidents: readonly Incident[] | null = null;
  return {
    meta: meta ?? { version: '', stack: '', intervalMs: 0, startedAt: past.range?.from ?? 0 },
    past,
    events,
    get incidents() {
      incidents ??= incidentsOf(events);
      return incidents;
    },
    drills,
    historyAt: history.at,
    notes,
    close() {
      history.close();
      file.close();
    },
  };
}
