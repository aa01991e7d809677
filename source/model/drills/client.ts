/** Outages, and what a report of `paws-top measure` adds to a drill's. There, times are ms since the command started. */
import type { WriteHistogram } from './ledger.ts';
import type { Ending, OwnTrouble } from './outage.ts';

export type Period = { readonly startMs: number; readonly durationMs: number };

/** A gap between successful requests. `isOngoing`: it lasted until the measurement ended. */
export type Gap = Period & { readonly isOngoing: boolean };

/** A gap between the acknowledged writes that survived. */
export type Outage = Gap & {
  /** The longest part of it in which no write was acknowledged at all. It is shorter only if writes were lost. */
  readonly unavailableMs: number;
  /** The number of writes that got an error, and the first error. With none, the writes waited or were lost. */
  readonly errors: number;
  readonly why: string | null;
  /** Present if paws-top's own trouble hid its start or end. It then lasted between this and `durationMs`. */
  readonly minMs?: number;
};

/** What one stream of test writes shows, in the same terms for a drill and for `paws-top measure`. */
export type WriteAvailability = {
  /** The first 100 outages. */
  readonly outages: readonly Outage[];
  /** The longest time without service: no write was acknowledged, whether or not it survived. */
  readonly unavailableMs: number;
  /** The longest time for which every acknowledged write was lost; null if the loss is unknown. */
  readonly lostSpanMs: number | null;
  /** Since when writes have succeeded without another outage; null unless the ending is steady. */
  readonly recoveredMs: number | null;
  readonly ending: Ending;
  /** `minOutageMs` is the downtime that is certain. During `untestedMs`, nothing showed whether the service was up. */
  readonly ownTrouble?: OwnTrouble & { readonly minOutageMs: number; readonly untestedMs: number };
};

/** What became of an open connection. `old-server`: new connections reach another server. `failing`: it gets errors. */
export type ConnectionFate = 'kept' | 'closed' | 'hanging' | 'read-only' | 'old-server' | 'failing';
export type ConnectionPeriod = Period & { readonly fate: ConnectionFate; readonly why: string | null };

/** Whether an endpoint leads to another server afterwards, to the same one after a restart, or to the same process. */
export type ServerChange = 'changed' | 'restarted' | 'stayed' | 'unknown';

/** What a client saw at one endpoint. The writes on new connections are in the enclosing `SystemDrillResult`. */
export type ClientResult = {
  readonly endpoint: string;
  readonly outages: readonly Outage[];
  readonly totalOutageMs: number;
  /** The periods in which writes succeeded, but took much longer than before the command. */
  readonly slowPeriods: readonly (Period & { readonly slowestMs: number })[];
  readonly reads: { readonly outages: readonly Gap[]; readonly lane: WriteHistogram };
  /** The last state of a connection that was open before the command, and the troubles that preceded it. */
  readonly openConnection: ConnectionPeriod & {
    readonly earlier: readonly ConnectionPeriod[];
    readonly lane: WriteHistogram;
  };
  readonly server: ServerChange;
  /** When each host name first resolved to a new address. */
  readonly nameChanges: readonly {
    readonly host: string;
    readonly atMs: number;
    readonly from: readonly string[];
    readonly to: readonly string[];
  }[];
};

export type CommandResult = {
  /** The arguments are never stored, because any of them may be a password. */
  readonly program: string;
  /** All three are null if the command was still running when the measurement was stopped. */
  readonly exitCode: number | null;
  readonly signal: string | null;
  readonly endedMs: number | null;
};
