import { join } from 'node:path';
import { StackError, shellExitCodes } from '../../base/errors.ts';
import { withLock } from '../../base/process/lock.ts';
import { setCancellableTimeout, whenAborted } from '../../base/wait.ts';
import { type LogArchive, listLogArchive, readArchivedLines } from '../../logs/archive/archive-read.ts';
import { openArchiveWriter } from '../../logs/archive/archive-write.ts';
import { createStackLogFollower } from '../../logs/follow/following.ts';
import { compareTimestamps } from '../../logs/merge.ts';
import type { LogLine, LogTimestamp } from '../../logs/types.ts';
import { createLogErrorReporter } from './logs-errors.ts';
import { parseSince } from './logs-flags.ts';
import { createLogSourceRegistry, type LogsCommandOptions, resolveLogSelection } from './logs-sources.ts';

const flushMs = 1_000;
/** How much of the archived log is read again on resuming, because stdout and stderr lines can arrive out of order. */
const overlapMs = 1_000;

/**
 * `paws-top logs --archive DIR`: archives the services' logs until interrupted, or only the existing lines with
 * `--no-follow`. It resumes where the archive ends and writes no line twice.
 */
export async function archiveLogs(options: LogsCommandOptions): Promise<number> {
  const dir = options.flags.archive ?? '.';
  const folder = join(dir, '.lock');
  try {
    return await withLock(folder, () => writeArchive(options, dir), { waitMs: 1_000, what: `archiving into ${dir}` });
  } catch (error) {
    if (error instanceof StackError || (error as NodeJS.ErrnoException).code === undefined) throw error;
    throw new StackError('precondition.cannot-write', `cannot write to ${dir}`, { cause: error });
  }
}

async function writeArchive(options: LogsCommandOptions, dir: string): Promise<number> {
  const { flags, print, interrupted } = options;
  const selection = await Promise.race([resolveLogSelection(options), whenAborted(interrupted)]);
  if (selection === undefined) return shellExitCodes.interrupted;

  const writeFailure = Promise.withResolvers<never>();
  const sources = createLogSourceRegistry();
  const sourceOf = (number: number) => {
    const { service = 'unknown', container = 'unknown' } = sources.get(number) ?? {};
    return { service, container, isMasked: !flags.raw };
  };
  const writer = await openArchiveWriter({ dir, limit: flags.archiveSize, sourceOf, print });
  const archiveEnds = await readArchiveEnds(await listLogArchive(dir), interrupted);
  /** Maps the follower's source indexes to the numbers in `sources`. */
  const sourceNumbers: number[] = [];
  let isPaused = false;

  /** Archives a line that is not archived yet. If the writer has no room left, pauses all sources until it has written. */
  function sink(line: LogLine): void {
    const number = sourceNumbers[line.source];
    const source = number === undefined ? null : sources.get(number);
    if (source === null || number === undefined || archiveEnds.get(source.container)?.isArchived(line)) return;

    const hasRoom = writer.add({ ...line, source: number });
    if (hasRoom || isPaused) return;

    setPaused(true);
    writer.written().then(() => setPaused(false), writeFailure.reject);
  }

  function setPaused(shouldPause: boolean): void {
    isPaused = shouldPause;
    for (let index = 0; index < sourceNumbers.length; index++) follower.setPaused(index, shouldPause);
  }

  const requestedSince = flags.since === undefined ? epochStart : parseSince(flags.since, Date.now());
  const follower = createStackLogFollower({
    connect: selection.connect,
    project: () => selection.project,
    sink,
    isRaw: flags.raw,
    maxLines: Number.POSITIVE_INFINITY,
    since: (container) => chooseStartTime(archiveEnds.get(container)?.from, requestedSince),
    follow: flags.follow,
    ...(flags.tail === undefined ? {} : { tail: flags.tail }),
    now: Date.now,
    after: setCancellableTimeout,
  });
  follower.subscribe(() => {
    for (const { source } of follower.sources) sourceNumbers[source.index] = sources.numberOf(source);
  });

  const errorReporter = createLogErrorReporter(print, flags.follow);
  errorReporter.watch(follower, selection.services);
  const flushTimer = setInterval(() => void writer.flush().catch(writeFailure.reject), flushMs);
  const servicesText = selection.services?.join(', ') ?? `all services (${selection.containers.length})`;
  const limit = formatSizeLimit(flags.archiveSize);
  const warning = flags.raw ? '; secrets in them are not masked' : '';
  print(`archiving the logs of ${servicesText} into ${dir} (size limit: ${limit})${warning}`);
  follower.select(selection.services);

  try {
    await Promise.race([follower.done, writeFailure.promise, errorReporter.timedOut, whenAborted(interrupted)]);
    const isComplete = follower.error === null;
    await writer.close();
    if (interrupted.aborted) return shellExitCodes.interrupted;
    if (!isComplete) throw new StackError('rejected.logs-incomplete', 'some logs could not be read');
    return 0;
  } finally {
    clearInterval(flushTimer);
    errorReporter.stop();
    follower.stop();
  }
}

function formatSizeLimit(bytes: number): string {
  const round = (value: number): number => Number(value.toFixed(1));
  const mebibytes = bytes / 2 ** 20;
  return mebibytes >= 1_024 ? `${round(mebibytes / 1_024)} GiB` : `${round(mebibytes)} MiB`;
}

const epochStart: LogTimestamp = { ms: 0, ns: 0 };

/** Where one container's archived log ends. */
type ArchiveEnd = {
  /** The time from which the log is requested again: `overlapMs` before the newest archived line. */
  readonly from: LogTimestamp;
  /** Whether a line is already archived. Must be called once per line, in log order. */
  isArchived(line: LogLine): boolean;
};

/**
 * Reads the end of each container's archived log, keyed by container. A first pass finds the newest timestamp. A second
 * counts the lines in the `overlapMs` before it, which the engine will send again. Lines of the kind `note` are left
 * out, because they come from paws-top, and not from the engine.
 */
async function readArchiveEnds(archive: LogArchive, signal: AbortSignal): Promise<ReadonlyMap<string, ArchiveEnd>> {
  const ends = new Map<string, ArchiveEnd>();
  for (const { container, files } of archive.sources) {
    const readOptions = { dir: archive.dir, tail: null, ready: async () => {}, print: () => {}, signal };
    let last: LogTimestamp | null = null;

    const trackNewest = (at: LogTimestamp, kind: LogLine['kind']): void => {
      if (kind !== 'note' && (last === null || compareTimestamps(last, at) < 0)) last = at;
    };

    // The newest file may contain nothing but an incomplete write, so fall back to older files.
    for (let index = files.length - 1; index >= 0 && last === null; index--) {
      await readArchivedLines({ ...readOptions, files: files.slice(index, index + 1), since: null, line: trackNewest });
    }
    if (last === null) continue;

    const from: LogTimestamp = { ms: (last as LogTimestamp).ms - overlapMs, ns: 0 };
    const counts = new Map<number, number>();

    const count = (at: LogTimestamp, kind: LogLine['kind']): void => {
      if (kind === 'note') return;
      const key = computeLineKey(at, kind, from);
      counts.set(key, (counts.get(key) ?? 0) + 1);
    };

    await readArchivedLines({ ...readOptions, files, since: from, line: count });
    ends.set(container, createArchiveEnd(from, counts));
  }
  return ends;
}

/** Identifies a line by a number, which is cheaper than a string. One second may hold hundreds of thousands of lines. */
function computeLineKey({ ms, ns }: LogTimestamp, kind: LogLine['kind'], from: LogTimestamp): number {
  const offsetNs = (ms - from.ms) * 1e6 + ns;
  const streamBit = kind === 'err' ? 1 : 0;
  return 2 * offsetNs + streamBit;
}

/** `counts` holds the number of archived lines for each key. Lines can share a key, so each match uses up one. */
function createArchiveEnd(from: LogTimestamp, counts: Map<number, number>): ArchiveEnd {
  return {
    from,
    isArchived({ kind, at }) {
      if (kind === 'note') return false;
      if (compareTimestamps(at, from) < 0) return true;
      if (counts.size === 0) return false;

      const key = computeLineKey(at, kind, from);
      const count = counts.get(key) ?? 0;
      if (count > 1) counts.set(key, count - 1);
      else counts.delete(key);
      return count > 0;
    },
  };
}

/** Returns the time from which to request logs, so that archived lines are not fetched again. */
function chooseStartTime(end: LogTimestamp | undefined, requestedSince: LogTimestamp): LogTimestamp {
  return end === undefined || compareTimestamps(end, requestedSince) < 0 ? requestedSince : end;
}
