import type { StackError } from '../../base/errors.ts';
import type { StackView } from '../../model/view.ts';
import type { MonitorStore } from '../types.ts';
import { createRecorderFile } from './recorder-file.ts';
import { createMetricsRecorder } from './recorder-metrics.ts';
import { compressJson, createFrameCompressor } from './recording-compression.ts';
import {
  encodeRecord,
  minuteMs,
  type RecordingMeta,
  type RecordKind,
  recordingHeaderLine,
  recordKinds,
} from './recording-file.ts';
import { createSnapshotEncoder } from './snapshot-codec.ts';

export type RecorderOptions = {
  readonly path: string;
  readonly store: MonitorStore;
  readonly now: () => number;
  readonly version: string;
  /** Subscribes to the reports of finished drills; `close` emits any that remain. If omitted, none are recorded. */
  readonly drillReports?: (emit: (report: unknown) => void) => { close(): Promise<void> };
  /** Called if recording fails, e.g. because the disk is full or the file was removed. `stop` is then unnecessary. */
  readonly onEnd: (error: StackError) => void;
};

export type SessionRecorder = {
  readonly bytes: number;
  /** The start time in epoch ms. */
  readonly since: number;
  /** Resolves when all data is written and the file is complete. */
  stop(): Promise<void>;
};

/**
 * Records every published view to a new file: its exact snapshot and its new events. Events from before the start are
 * included, so that an ongoing incident is recorded with its beginning. Callers never wait for the disk.
 * @throws StackError `usage` if the file already exists or cannot be created
 */
export function startRecorder({ path, store, now, version, drillReports, onEnd }: RecorderOptions): SessionRecorder {
  const since = now();
  const encoder = createSnapshotEncoder();
  const compress = createFrameCompressor();
  let lastSnapshot: StackView['snapshot'] | null = null;
  /** The stack that the last metadata record names. A new record is written when that name changes. */
  let stack: string | null = null;
  let lastEventId = 0;
  let hasEnded = false;

  const file = createRecorderFile(path, (error) => {
    end();
    void drills?.close();
    void file.close();
    onEnd(error);
  });
  const append = (kind: RecordKind, at: number, payload: Uint8Array): void =>
    file.append(encodeRecord(kind, at, payload));
  const appendMeta = (view: StackView | null): void => {
    stack = view?.snapshot.stack ?? '';
    const meta: RecordingMeta = { version, stack, intervalMs: view?.snapshot.intervalMs ?? 0, startedAt: since };
    append(recordKinds.meta, since, Buffer.from(JSON.stringify(meta)));
  };

  const metricsRecorder = createMetricsRecorder((minute, metrics) =>
    append(recordKinds.metrics, minute * minuteMs, compressJson(metrics)),
  );

  function recordCurrentView(): void {
    const view = store.get();
    if (view === null) return;

    const { snapshot, events } = view;
    // The previous minute's metrics must precede this minute's records.
    if (snapshot !== lastSnapshot) metricsRecorder.take(view);
    if (snapshot.stack !== stack) appendMeta(view);

    const lastRecordedIndex = events.findLastIndex(({ id }) => id <= lastEventId);
    const newEvents = events.slice(lastRecordedIndex + 1);
    lastEventId = events.at(-1)?.id ?? lastEventId;
    if (newEvents.length > 0) append(recordKinds.events, snapshot.at, compressJson(newEvents));
    if (snapshot === lastSnapshot) return;

    lastSnapshot = snapshot;
    // A key frame holds a whole snapshot. Any other holds only the changes since the previous one.
    const frame = encoder.encode(snapshot);
    append(frame.key ? recordKinds.key : recordKinds.delta, snapshot.at, compress(frame));
  }

  file.append(Buffer.from(recordingHeaderLine));
  if (store.get() === null) appendMeta(null);
  recordCurrentView();
  const unsubscribe = store.subscribe(recordCurrentView);
  const drills = drillReports?.((report) => append(recordKinds.drill, now(), compressJson(report)));

  function end(): void {
    if (hasEnded) return;
    hasEnded = true;
    unsubscribe();
  }

  return {
    get bytes() {
      return file.bytes;
    },
    since,
    async stop() {
      if (hasEnded) return;
      end();
      metricsRecorder.end();
      await drills?.close();
      await file.close();
    },
  };
}
