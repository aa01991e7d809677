/** Reads from a node's log whether it was last a replica or a master. The lines are those of src/replication.c. Pure. */
import type { TimedLine } from '../../../platform/log-lines.ts';

/** Times are epoch ms by the engine's clock. */
export type NodeHistory =
  /** The node's data came from a master, with which it last synchronised at `at`. */
  | { readonly kind: 'copied'; readonly at: number }
  /** The node has been a master, most recently from `since` on, and has copied no master after that. */
  | {
      readonly kind: 'led';
      readonly since: number;
      /** Null if the log shows no promotion, as for a node that started as a master. */
      readonly promotedAt: number | null;
      /** False if the node is a replica now, but has not reached a master yet. */
      readonly isMaster: boolean;
      /** When the node last started without loading any data; null if the log shows no such start. */
      readonly emptyAt: number | null;
      /** The node was fenced, and has had no role since. It may have writes that no other node has. */
      readonly isFenced?: boolean;
    };

/** To *fence* a master is to stop its writes by making it a replica of this address. No server can listen on port 0. */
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
/** Matches any of the `events`. */
export const historyLine = new RegExp(
  Object.values(events)
    .map(({ source }) => source)
    .join('|'),
);

/**
 * Each line begins with the process id and the role, as in `1:M` for a master, or `1:S` for a replica (src/server.c,
 * serverLogRaw).
 */
const readRole = ({ text }: TimedLine): string | undefined => /^\d+:([MS]) /.exec(text)?.[1];

/** `startedAt` is the container's last start. Returns null if the lines show neither a master nor a synchronisation. */
export function readHistory(lines: readonly TimedLine[], startedAt: number): NodeHistory | null {
  let copiedAt: number | null = null;
  let promotedAt: number | null = null;
  let emptyAt: number | null = null;
  // A start logs "initialized" and then "ready". Between them, it logs "loaded" only if it finds data.
  let isStartingEmpty = false;
  for (const { at, text } of lines) {
    if (events.initialized.test(text)) isStartingEmpty = true;
    if (events.ready.test(text) && isStartingEmpty) emptyAt = at;
    if (events.ready.test(text) || events.loaded.test(text)) isStartingEmpty = false;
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

  const lastRole = lines.map(readRole).findLast(Boolean);
  const isMaster = lastRole === 'M';
  if (isMaster) return { kind: 'led', since: Math.max(promotedAt ?? 0, startedAt), promotedAt, isMaster, emptyAt };
  if (promotedAt !== null) return { kind: 'led', since: promotedAt, promotedAt, isMaster, emptyAt };
  return copiedAt === null ? null : { kind: 'copied', at: copiedAt };
}
