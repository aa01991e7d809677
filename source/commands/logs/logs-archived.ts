import { type LogArchive, readArchivedLines } from '../../logs/archive/archive-read.ts';
import { createEntryTracker } from '../../logs/entries.ts';
import { isSelected, type LogOrigin, nameReplicas } from '../../logs/source-names.ts';
import type { LogTimestamp } from '../../logs/types.ts';
import type { LogPrinter } from './logs-printer.ts';

export type ArchivedOptions = {
  readonly archive: LogArchive;
  /** null selects all services. */
  readonly services: readonly string[] | null;
  readonly since: LogTimestamp | null;
  readonly tail: number | null;
  readonly printer: LogPrinter;
  readonly sourceOf: (origin: LogOrigin) => number;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
};

/** Reads log lines from an archive; the counterpart of `readLive`, which reads from an engine. */
export function readArchive(options: ArchivedOptions): {
  done: Promise<boolean>;
  hold(source: number, on: boolean): void;
} {
  const { archive, services, printer, sourceOf, signal } = options;
  const held = new Map<number, PromiseWithResolvers<void>>();
  const chosen = nameReplicas(archive.sources).filter((source) => isSelected(source, services));
  const numbered = chosen.map(({ files, ...origin }) => ({ files, number: sourceOf(origin) }));
  for (const { number } of numbered) printer.open(number);

  const done = Promise.all(
    numbered.map(async ({ files, number }) => {
      const entryOf = {
        out: createEntryTracker(),
        err: createEntryTracker(),
        note: (_: Uint8Array, at: LogTimestamp) => at,
      };
      await readArchivedLines({
        ...options,
        dir: archive.dir,
        files,
        line(at, kind, text) {
          printer.sink({ source: number, kind, at, entry: entryOf[kind](text, at), text, cut: 0 });
        },
        ready: async () => held.get(number)?.promise,
        signal,
      });
      printer.end(number);
    }),
  ).then(() => true);

  return {
    done,
    hold(source, on) {
      if (on) held.set(source, held.get(source) ?? Promise.withResolvers());
      else {
        held.get(source)?.resolve();
        held.delete(source);
      }
    },
  };
}
