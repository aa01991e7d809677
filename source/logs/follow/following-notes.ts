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
  setFollowed(shouldFollow: boolean): void;
};

/** How long to wait for the first line: a busy engine can deliver output this late. */
const firstLineTimeoutMs = 2_000;
const maxQueuedNotes = 100;

type Options = {
  /** The container's index among the log sources. */
  readonly source: number;
  readonly sink: LogSink;
  /** Starts a timer, and returns the function that cancels it. */
  readonly after: (ms: number, callback: () => void) => () => void;
};

export function createLogNoteInserter({ source, sink, after }: Options): LogNoteInserter {
  let isFollowed = false;
  let queued: { text: string; at: LogTimestamp }[] = [];
  let exitedAt: LogTimestamp | null = null;
  let heldStart: { readonly text: string; readonly at: LogTimestamp; readonly cancel: () => void } | null = null;

  function addNote(text: string, at: LogTimestamp): void {
    if (isFollowed) sink({ source, kind: 'note', at, entry: at, text: Buffer.from(text), cut: 0 });
    else queued = [...queued, { text, at }].slice(-maxQueuedNotes);
  }

  /** Inserts the start note that is being held back, if any, no later than the first line of the new process. */
  function releaseStartNote(firstLineAt: LogTimestamp | null): void {
    if (heldStart === null) return;
    const { text, at, cancel } = heldStart;
    heldStart = null;
    cancel();
    addNote(text, firstLineAt !== null && isEarlierTimestamp(firstLineAt, at) ? firstLineAt : at);
  }

  return {
    add: addNote,
    sink(line: LogLine) {
      if (heldStart !== null && (exitedAt === null || isEarlierTimestamp(exitedAt, line.at))) releaseStartNote(line.at);
      sink(line);
    },
    addStart(text, at) {
      releaseStartNote(null);
      heldStart = { text, at, cancel: after(firstLineTimeoutMs, () => releaseStartNote(null)) };
    },
    addExit(text, at) {
      releaseStartNote(null);
      exitedAt = at;
      addNote(text, at);
    },
    setFollowed(shouldFollow) {
      if (!shouldFollow) releaseStartNote(null);
      isFollowed = shouldFollow;
      if (!shouldFollow) return;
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

/** Describes an exit, e.g. `killed` or `exited (3)`. `killEvents` holds the container's events and signals since it started. */
export function describeContainerExit(event: ContainerEvent, killEvents: ReadonlySet<string>): string {
  if (killEvents.has('oom')) return 'killed: out of memory';
  if (killEvents.has('SIGKILL')) return 'killed';
  return formatExitNote(event.exitCode?.toString());
}

export function formatExitNote(code: string | number | null | undefined): string {
  return code === undefined || code === null || code === '' ? 'exited' : `exited (${code})`;
}
