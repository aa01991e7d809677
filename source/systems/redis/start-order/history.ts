/** Reads from a node's log whether it holds a copy or data of its own. The lines are those of src/replication.c. Pure. */
import type { TimedLine } from '../../../platform/log-lines.ts';

/** Times are epoch ms by the engine's clock. */
export type NodeHistory =
  /** Its data came from a master. */
  | { readonly kind: 'copied'; readonly at: number }
  /** It has been a master, most recently from `since` on, and has copied nothing since. */
  | {
      readonly kind: 'led';
      readonly since: number;
      readonly promotedAt: number | null;
      /** It may have been started as a replica again, without reaching a master. */
      readonly isMaster: boolean;
      /** When it started without any data. */
      readonly emptyAt: number | null;
      /** paws-top has stopped its writes, and has given it no role since. It may have writes that no other node has. */
      readonly isFenced?: boolean;
    };

/** No server can listen on port 0. */
export const fenceAddress = { ip: '127.0.0.1', port: '0' };

/** Valkey says "primary" for "master". */
const events = {
  initialized: /Server initialized/,
  loaded: /DB loaded from/,
  ready: /(ready|Ready) to accept connections/,
  promoted: /(MASTER|PRIMARY) MODE enabled/,
  demoted: /REPLICAOF \S+ enabled/,
  copied: /sync: Finished with success|Successful partial resynchronization with/,
};
export const historyLine = new RegExp(
  Object.values(events)
    .map(({ source }) => source)
    .join('|'),
);

/** Each line begins with the process id and the role, as in `1:M` (src/server.c, serverLogRaw). */
const readRole = ({ text }: TimedLine): string | undefined => /^\d+:([MS]) /.exec(text)?.[1];

/** `startedAt` is that of the last run. Returns null if the lines show neither. */
export function readHistory(lines: readonly TimedLine[], startedAt: number): NodeHistory | null {
  let copiedAt: number | null = null;
  let promotedAt: number | null = null;
  let emptyAt: number | null = null;
  let isLoading = false;
  for (const { at, text } of lines) {
    if (events.initialized.test(text)) isLoading = true;
    if (events.ready.test(text) && isLoading) emptyAt = at;
    if (events.ready.test(text) || events.loaded.test(text)) isLoading = false;
    if (events.promoted.test(text)) {
      promotedAt = at;
      copiedAt = null;
    }
    if (events.copied.test(text)) {
      copiedAt = at;
      promotedAt = null;
      emptyAt = null;
    }
  }

  const lastEvent = lines.findLast(({ text }) => historyLine.test(text));
  if (lastEvent?.text.includes(`REPLICAOF ${fenceAddress.ip}:${fenceAddress.port} enabled`)) {
    const since = Math.max(promotedAt ?? 0, startedAt);
    return { kind: 'led', since, promotedAt, isMaster: false, emptyAt, isFenced: true };
  }

  const isMaster = lines.map(readRole).findLast(Boolean) === 'M';
  if (isMaster) return { kind: 'led', since: Math.max(promotedAt ?? 0, startedAt), promotedAt, isMaster, emptyAt };
  if (promotedAt !== null) return { kind: 'led', since: promotedAt, promotedAt, isMaster, emptyAt };
  return copiedAt === null ? null : { kind: 'copied', at: copiedAt };
}
