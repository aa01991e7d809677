/**
 * Compares append-only files, which have no replication offset. A replica logs the same commands as its master, so the
 * commands show whether one node has got another's last writes (src/server.c, propagateNow). All functions are pure.
 */
import type { FileEntry } from '../../../platform/files.ts';
import { lacksSampledKey } from '../stored-data.ts';

/** An append-only file: a `base`, which is a snapshot of the time `startedAt`, and the `commands` since. Times are epoch ms. */
export type CommandLog = {
  readonly parts: readonly FileEntry[];
  readonly base: FileEntry | null;
  readonly hasBaseKeys: boolean;
  readonly startedAt: number;
  readonly changedAt: number;
  readonly commands: string;
};

/** The times of files are whole seconds, so two that were written together may differ by this much. */
export const fileTimeErrorMs = 1_000;
const tailBytes = 4_096;
/** Each node writes timestamps, SELECT, transactions and the state of consumer groups in its own way (src/aof.c, src/t_stream.c). */
const localCommand = /^(#|\*\d+\r\n\$\d+\r\n(select|multi|exec|xclaim|xgroup)\r\n)/i;
/** Before Redis 7, each node turns a relative expiry into a time by its own clock (src/aof.c, feedAppendOnlyFile). */
const localExpiry = /(\nPXAT\r\n|\nPEXPIREAT\r\n\$\d+\r\n.*\r\n)\$13\r\n\d+/gi;

/** Returns the commands that all nodes log alike; null if the text is cut off or damaged. */
export function parseCommands(text: string): string | null {
  const header = /\*(\d+)\r\n|#TS:\d+\r\n/y;
  const argument = /\$(\d+)\r\n/y;
  const commands: string[] = [];
  while (header.lastIndex < text.length) {
    const start = header.lastIndex;
    const match = header.exec(text);
    if (match === null) return null;
    argument.lastIndex = header.lastIndex;
    for (let left = Number(match[1] ?? 0); left > 0; left--) {
      const size = argument.exec(text)?.[1];
      if (size === undefined || !text.startsWith('\r\n', argument.lastIndex + Number(size))) return null;
      argument.lastIndex += Number(size) + 2;
    }
    header.lastIndex = argument.lastIndex;
    const command = text.slice(start, header.lastIndex);
    if (!localCommand.test(command)) commands.push(command);
  }
  return commands.join('').replaceAll(localExpiry, '$1');
}

/** Counts the places in `commands` at which `tail` can end, including those at which it began before them. */
function countMatches(commands: string, tail: string): number {
  const inner = new Set([commands.indexOf(tail), commands.lastIndexOf(tail)].filter((index) => index >= 0));
  const starts = [...tail.matchAll(/(?<=\r\n)\*\d+\r\n/g)];
  return inner.size + starts.filter(({ index }) => commands.startsWith(tail.slice(index))).length;
}

/** Whether `log` has got the last writes of `other`. Null if a rewrite or a repeated command hides that. */
export async function hasLastWrites(log: CommandLog, other: CommandLog): Promise<boolean | null> {
  // Whatever happened before `log` began can only be in its base.
  const isInBase = log.hasBaseKeys ? null : false;
  if (log.startedAt > other.changedAt + fileTimeErrorMs) return isInBase;

  const isSameStart = log.startedAt === other.startedAt;
  if (log.startedAt < other.startedAt || (isSameStart && !log.hasBaseKeys)) {
    if (!log.commands.includes(other.commands)) return false;
    if (other.base !== null && (await lacksSampledKey(other.base, log.parts))) return false;
  }
  if (other.commands === '') return null;
  if (isSameStart && log.commands.startsWith(other.commands)) return true;

  const matches = countMatches(log.commands, other.commands.slice(-tailBytes));
  if (matches > 0) return matches === 1 ? true : null;
  return other.changedAt > log.startedAt + fileTimeErrorMs ? false : isInBase;
}
