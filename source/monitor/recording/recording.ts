import { StackError } from '../../base/errors.ts';
import type { EventCode, StackEvent } from '../../base/events.ts';
import type { Incident } from '../../model/incident.ts';
import { isActionAnnouncement } from '../../stack/incident-signals.ts';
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
  /** The raw reports of the drills that finished during the recording. */
  readonly drills: readonly unknown[];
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
  const events = upgradeEvents(recordedEvents);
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
    drills,
    historyAt: history.at,
    notes,
    close() {
      history.close();
      file.close();
    },
  };
}

/**
 * Adds two fields that early 0.1.0 builds did not record: `code`, and `ends`, the announcement of the action that an
 * event completes. In those builds, an action's last event begins with the text of its announcement.
 */
function upgradeEvents(events: readonly StackEvent[]): readonly StackEvent[] {
  const announcements: string[] = [];
  return events.map((event) => {
    if (event.code !== undefined) return event;
    if (isActionAnnouncement(event)) announcements.push(event.text);
    const mayEndAction = event.source === 'paws-top' && event.mark !== 'cause';
    const ends = mayEndAction ? announcements.findLast((text) => event.text.startsWith(text)) : undefined;
    return { ...event, code: inferLegacyCode(event), ...(ends === undefined ? {} : { ends }) };
  });
}

function inferLegacyCode({ source, fact, text }: StackEvent): EventCode {
  const { topic = '', value = null } = fact ?? {};
  if (topic === 'verdict') return 'verdict.stack-changed';
  if (source === 'docker') return inferLegacyDockerCode(text, value);
  if (topic.startsWith('verdict.')) return value === null ? 'verdict.component-removed' : 'verdict.changed';
  if (source === 'paws-top') return text.startsWith('watching ') ? 'monitor.started' : 'monitor.recorded';

  // For example `patroni.leader` or `redis.master@NAME`.
  const isLeaderTopic = /^\w+\.(leader|master)(@|$)/.test(topic);
  if (isLeaderTopic) return value === null ? `${source}.leader-lost` : `${source}.leader-changed`;
  if (/^\S+ does not answer/.test(text)) return `${source}.member-unresponsive`;
  return /^\S+ answers( again)?$/.test(text) ? `${source}.member-responsive` : `${source}.recorded`;
}

function inferLegacyDockerCode(text: string, value: string | null): EventCode {
  // For example "engine lost" or "host db1 answers again".
  const [, kind, state] = /^(engine|host) (?:\S+ )?(lost|answers again)/.exec(text) ?? [];
  if (kind !== undefined) return `${kind}.${state === 'lost' ? 'disconnected' : 'reconnected'}`;
  if (text.endsWith(' taken off its network')) return 'container.network-disconnected';
  if (text.endsWith(' ran out of memory')) return 'container.out-of-memory';
  if (value === 'missing') return 'container.missing';

  // The word after the container's name, as in "redis1 restarted" or "redis1 failed (exit 1)".
  const change = /^\S+ (appeared|healthy|unhealthy|killed|failed|paused|started|stopped|re[a-z]+(ed|ing))( \(|$)/;
  return `container.${change.exec(text)?.[1] ?? 'recorded'}`;
}
