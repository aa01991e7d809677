import { StackError } from '../../base/errors.ts';
import type { StackEvent } from '../../base/events.ts';
import { migrateDrillReport, migrateEvents } from '../../migration/migrate.ts';
import type { DrillReport } from '../../model/drills/report.ts';
import type { Incident } from '../../model/incident.ts';
import { deriveIncidents } from '../../stack/incidents.ts';
import type { SnapshotHistory } from '../types.ts';
import { decompressJson } from './recording-compression.ts';
import { openRecordingFile, type RecordingMeta } from './recording-file.ts';
import { createRecordedMetricHistory, type RecordedMetricHistory } from './recording-history.ts';
import { indexRecording } from './recording-index.ts';
import type { MinuteMetrics } from './recording-metrics.ts';
import { createRecordedSnapshotReader } from './recording-snapshots.ts';

export type OpenedRecording = {
  readonly meta: RecordingMeta;
  readonly past: SnapshotHistory;
  /** All events in the order they were logged, including those from before the first snapshot. */
  readonly events: readonly StackEvent[];
  readonly incidents: readonly Incident[];
  /** The reports of the drills that finished during the recording. */
  readonly drills: readonly DrillReport[];
  readonly historyAt: RecordedMetricHistory['at'];
  /** User-facing notes about unreadable data and shifted times. */
  readonly notes: readonly string[];
  close(): void;
};

/**
 * Opens a recording, even one that is still being written. If the recorder was killed, only its last record is lost.
 * @throws StackError `usage` if the file cannot be read; `precondition` if it is empty or not a supported recording
 */
export function openRecording(path: string): OpenedRecording {
  const file = openRecordingFile(path);
  const { meta, snapshots, events: recordedEvents, drills, metrics, notes } = indexRecording(file);
  const events = migrateEvents(recordedEvents);
  if (snapshots.length === 0) {
    file.close();
    throw new StackError('precondition.empty-recording', `${path} has no readable snapshots to show`);
  }

  const past = createRecordedSnapshotReader(file, snapshots);
  const history = createRecordedMetricHistory({
    past,
    recorded(minute) {
      const location = metrics.get(minute);
      return location === undefined ? null : (decompressJson(file.payload(location)) as MinuteMetrics);
    },
    intervalMs: meta?.intervalMs || 1_000,
  });
  let incidents: readonly Incident[] | null = null;

  return {
    meta: meta ?? { version: '', stack: '', intervalMs: 0, startedAt: past.range?.from ?? 0 },
    past,
    events,
    get incidents() {
      incidents ??= deriveIncidents(events);
      return incidents;
    },
    drills: drills.map(migrateDrillReport).filter((report) => report !== null),
    historyAt: history.at,
    notes,
    close() {
      history.close();
      file.close();
    },
  };
}
