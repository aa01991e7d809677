import type { ContainerEvent } from '../../platform/container.ts';
import type { LogLine, LogSink, LogTimestamp } from '../types.ts';
import { isEarlierTimestamp } from './follow-bookmark.ts';

/** Inserts paws-top's own notes into a container's log, e.g. that the container exited or restarted. */
export type LogNoteInserter = {
  /** The sink that the container's lines must pass through. */
  readonly sink: LogSink;
  add(text: string, at: LogTimestamp): void;
  /**
   * Notes a restart at `at`. The first log lines may predate the start event, so the note is held back and inserted
   * before the first line that is newer than the exit. If no such line arrives soon, it is inserted anyway.
   */
  addStart(text: string, at: LogTimestamp): void;
  addExit(text: string, at: LogTimestamp): void;
  /** Sets whether the container is followed. While it is not, notes are queued until following resumes. */
  follow(on: boolean): void;
};

/** How long to wait for the first line: a busy engine can deliver output this late. */
const firstLineTimeoutMs = 2_000;
const maxQueuedNotes = 100;

type Options = {
  readonly source: number;
  readonly sink: LogSink;
  readonly after: (ms: number, callback: () => void) => () => void;
};

export function createLogNoteInserter({ source, sink, after }: Options): LogNoteInserter {
  let followed = false;
  let queued: { text: string; at: LogTimestamp }[] = [];
  let end: LogTimestamp | null = null;
  let start: { readonly text: string; readonly at: LogTimestamp; readonly cancel: () => void } | null = null;

  function addNote(text: string, at: LogTimestamp): void {
    if (followed) sink({ source, kind: 'note', at, entry: at, text: Buffer.from(text), cut: 0 });
    else queued = [...queued.slice(1 - maxQueuedNotes), { text, at }];
  }

  function release(before: LogTimestamp | null): void {
    if (start === null) return;
    const { text, at, cancel } = start;
    start = null;
    cancel();
    addNote(text, before !== null && isEarlierTimestamp(before, at) ? before : at);
  }

  return {
    add: addNote,
    sink(line: LogLine) {
      if (start !== null && (end === null || isEarlierTimestamp(end, line.at))) release(line.at);
      sink(line);
    },
    addStart(text, at) {
      release(null);
      start = { text, at, cancel: after(firstLineTimeoutMs, () => release(null)) };
    },
    addExit(text, at) {
      release(null);
      end = at;
      addNote(text, at);
    },
    follow(on) {
      if (!on) release(null);
      followed = on;
      if (!on) return;
      for (const { text, at } of queued) addNote(text, at);
      queued = [];
    },
  };
}

/** Converts an engine event time, keeping the fraction of a millisecond as far as floating point allows. */
export function toLogTimestamp(epochMs: number): LogTimestamp {
  const ms = Math.floor(epochMs);
  return { ms, ns: Math.round((epochMs - ms) * 1e6) % 1_000_000 };
}

/** Describes an exit, e.g. `killed` or `exited (3)`. `before` holds the container's events and signals since it started. */
export function describeContainerExit(event: ContainerEvent, before: ReadonlySet<string>): string {
  if (before.has('oom')) return 'killed: out of memory';
  if (before.has('SIGKILL')) return 'killed';
  return formatExitNote(event.exitCode?.toString());
}

export function formatExitNote(code: string | number | null | undefined): string {
  return code === undefined || code === null || code === '' ? 'exited' : `exited (${code})`;
}
