import { StackError, shellExitCodes } from '../../base/errors.ts';
import { whenAborted } from '../../base/wait.ts';
import { type ArchivedSource, listLogArchive, readArchivedLines } from '../../logs/archive/archive-read.ts';
import { createMultilineEntryTracker } from '../../logs/entry/grouping.ts';
import { createRegexMatcher } from '../../logs/finder/finder-matcher.ts';
import { type LogMasker, withMaskedLines } from '../../logs/mask.ts';
import { assignLogReplicaNames, isLogSourceSelected, type LogOrigin } from '../../logs/source-names.ts';
import { createArchiveMasker } from './logs-archive-secrets.ts';
import { createLevelReader } from './logs-entries.ts';
import { createLogFilter } from './logs-filter.ts';
import { parseSince } from './logs-flags.ts';
import { createJsonLogFormatter } from './logs-json.ts';
import { type LiveLogOptions, type LogReadHandle, readLiveLogs } from './logs-live.ts';
import { openPipeWriter } from './logs-output.ts';
import { createLogPrinter } from './logs-printer.ts';
import {
  createLogSourceRegistry,
  type LogsCommandOptions,
  resolveLogSelection,
  resolveLogServiceNames,
} from './logs-sources.ts';
import { createTextLogFormatter } from './logs-text.ts';

/**
 * `paws-top logs`: prints service logs from the engine or an archive, sorted by time. Exits 0 at the end or when the
 * reader closes the pipe, 130 when interrupted, and 1 if a log could not be read or `--grep` takes too long on a line.
 */
export async function logsCommand(options: LogsCommandOptions): Promise<number> {
  const { flags, stdout, color, print, interrupted } = options;
  const output = openPipeWriter(stdout);
  const failure = Promise.withResolvers<never>();
  const signal = AbortSignal.any([interrupted, output.closed]);
  const sources = createLogSourceRegistry();
  const matcher = flags.grep === undefined ? null : createRegexMatcher(flags.grep);
  const excluder = flags.exclude === undefined ? null : createRegexMatcher(flags.exclude, true);
  const terminal = stdout.isTTY === true;
  const needsLevels = flags.level !== undefined || flags.json || color || terminal;

  // The printer and the reader need each other, so `read` fills this in once the reader exists.
  let pauseReader: (source: number, isPaused: boolean) => void = () => {};
  const printer = createLogPrinter({
    selection: createLogFilter({
      level: flags.level ?? null,
      test: matcher?.test ?? null,
      exclude: excluder?.test ?? null,
      context: flags.context,
    }),
    format: flags.json
      ? createJsonLogFormatter(sources)
      : createTextLogFormatter({
          sources,
          color,
          terminal,
          isRaw: flags.raw,
          strip: !flags.color,
          timestamps: flags.timestamps,
        }),
    readLevel: needsLevels ? createLevelReader() : null,
    output,
    setPaused: (source, isPaused) => pauseReader(source, isPaused),
    onError: failure.reject,
  });
  const common = {
    since: flags.since === undefined ? null : parseSince(flags.since, Date.now()),
    tail: flags.tail ?? null,
    isRaw: flags.raw,
    printer,
    sourceOf: sources.numberOf,
    print,
    signal,
  };

  try {
    await Promise.race([output.failed, read(), failure.promise, whenAborted(signal)]);
    if (!signal.aborted) await Promise.race([output.failed, output.flushed(), whenAborted(signal)]);
    return interrupted.aborted ? shellExitCodes.interrupted : 0;
  } finally {
    printer.stop();
    matcher?.close();
    excluder?.close();
  }

  async function read(): Promise<void> {
    const reading = flags.from === undefined ? await fromEngine() : await fromArchive(flags.from);
    pauseReader = reading.setPaused;

    const isComplete = await reading.done;
    if (signal.aborted) return;

    await printer.finish();
    if (!isComplete) throw new StackError('rejected.logs-incomplete', 'some logs could not be read');
  }

  async function fromEngine(): Promise<LogReadHandle> {
    const selection = await resolveLogSelection(options, flags.follow);
    return readLiveLogs({ ...common, ...selection, follow: flags.follow });
  }

  async function fromArchive(dir: string): Promise<LogReadHandle> {
    const archive = await listLogArchive(dir);
    const { otherFiles } = archive;
    if (otherFiles.length > 0) print(`skipping files that are not log archives: ${formatFirstNames(otherFiles)}`);
    if (archive.sources.length === 0)
      throw new StackError('precondition.empty-archive', `no archived logs found in ${dir}`);

    const named = assignLogReplicaNames(archive.sources);
    const services = resolveLogServiceNames(options.services, named);
    const chosen = named.filter((source) => isLogSourceSelected(source, services));
    const unmasked = chosen.filter(({ isMasked }) => !isMasked);
    if (flags.raw && unmasked.length === 0) print('the archive was written without --raw, so its secrets stay masked');
    const masker = flags.raw || unmasked.length === 0 ? null : await createArchiveMasker(unmasked, options);
    return streamArchivedLogs({ ...common, dir, chosen, masker });
  }
}

function formatFirstNames(names: readonly string[]): string {
  const few = names.slice(0, 5).join(', ');
  return names.length > 5 ? `${few} and ${names.length - 5} more` : few;
}

type ArchivedLogOptions = Pick<LiveLogOptions, 'since' | 'tail' | 'printer' | 'sourceOf' | 'print' | 'signal'> & {
  readonly dir: string;
  readonly chosen: readonly (ArchivedSource & LogOrigin)[];
  /** Null if the lines are printed as they are stored. */
  readonly masker: LogMasker | null;
};

/** Reads log lines from an archive; the counterpart of `readLiveLogs`, which reads from an engine. */
function streamArchivedLogs(options: ArchivedLogOptions): LogReadHandle {
  const { chosen, masker, printer, sourceOf } = options;
  const sink = masker === null ? printer.sink : withMaskedLines(printer.sink, masker);
  const pausedSources = new Map<number, PromiseWithResolvers<void>>();
  const numbered = chosen.map(({ files, ...origin }) => ({ files, number: sourceOf(origin) }));
  for (const { number } of numbered) printer.open(number);

  const done = Promise.all(
    numbered.map(async ({ files, number }) => {
      const trackers = { out: createMultilineEntryTracker(), err: createMultilineEntryTracker() };
      await readArchivedLines({
        ...options,
        files,
        line(at, kind, text) {
          // `entry` is the time at which a multi-line entry began. Sorting by it keeps a stack trace together.
          const entry = kind === 'note' ? at : trackers[kind](text, at);
          sink({ source: number, kind, at, entry, text, cut: 0 });
        },
        ready: async () => pausedSources.get(number)?.promise,
      });
      printer.end(number);
    }),
  ).then(() => true);

  return {
    done,
    setPaused(source, isPaused) {
      if (isPaused) pausedSources.set(source, pausedSources.get(source) ?? Promise.withResolvers());
      else {
        pausedSources.get(source)?.resolve();
        pausedSources.delete(source);
      }
    },
  };
}
