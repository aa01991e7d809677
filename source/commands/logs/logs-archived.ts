import { type LogArchive, readArchivedLines } from '../../logs/archive/archive-read.ts';
import { createMultilineEntryTracker } from '../../logs/entries.ts';
import { isLogSourceSelected, nameLogSourceReplicas } from '../../logs/source-names.ts';
import type { LiveLogOptions, LogReadHandle } from './logs-live.ts';

type ArchivedLogOptions = Omit<LiveLogOptions, 'connect' | 'project' | 'follow'> & { readonly archive: LogArchive };

/** Reads log lines from an archive; the counterpart of `readLiveLogs`, which reads from an engine. */
export function streamArchivedLogs(options: ArchivedLogOptions): LogReadHandle {
  const { archive, services, printer, sourceOf } = options;
  const held = new Map<number, PromiseWithResolvers<void>>();
  const chosen = nameLogSourceReplicas(archive.sources).filter((source) => isLogSourceSelected(source, services));
  const numbered = chosen.map(({ files, ...origin }) => ({ files, number: sourceOf(origin) }));
  for (const { number } of numbered) printer.open(number);

  const done = Promise.all(
    numbered.map(async ({ files, number }) => {
      const trackers = { out: createMultilineEntryTracker(), err: createMultilineEntryTracker() };
      await readArchivedLines({
        ...options,
        dir: archive.dir,
        files,
        line(at, kind, text) {
          const entry = kind === 'note' ? at : trackers[kind](text, at);
          printer.sink({ source: number, kind, at, entry, text, cut: 0 });
        },
        ready: async () => held.get(number)?.promise,
      });
      printer.end(number);
    }),
  ).then(() => true);

  return {
    done,
    setPaused(source, on) {
      if (on) held.set(source, held.get(source) ?? Promise.withResolvers());
      else {
        held.get(source)?.resolve();
        held.delete(source);
      }
    },
  };
}
