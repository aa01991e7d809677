import type { ContainerDetails, DiscoveredStack, Engine } from '../engine/types.ts';
import type { UnhealedFault } from '../stack/snapshot.ts';
import type { InitiatorLookup } from './attribution.ts';
import type { HeartbeatOptions } from './heartbeat.ts';
import type { OpenMemberProbe } from './members/members.ts';
import type { LoadSubscriptions } from './pushes.ts';

export type MonitorOptions = {
  readonly connect: () => Promise<Engine>;
  /** Discovers the stack and its members' endpoints among the engine's containers. `stack` is the one monitored so far. */
  readonly discover: (
    engine: Engine,
    details: readonly ContainerDetails[],
    stack: string | null,
  ) => Promise<DiscoveredStack>;
  readonly openProbe: OpenMemberProbe;
  /** The one cluster to monitor when there are several. Default: all. */
  readonly cluster?: string | null;
  /** Opens the systems' event subscriptions. If omitted, only engine events are pushed. */
  readonly loadSubscriptions?: LoadSubscriptions;
  /** Enables heartbeat writes, which verify that a client can write. Default: no writes. */
  readonly heartbeat?: HeartbeatOptions | null;
  /** Whether to keep a history of metrics. Default: true. A one-off report does not need it. */
  readonly keepsMetrics?: boolean;
  /** Whether to keep past snapshots. Default: false. */
  readonly keepsSnapshots?: boolean;
  /** Reads a stack's unhealed faults from the fault journal. Never rejects. If omitted, the journal is not read. */
  readonly readUnhealed?: (stack: string, engine: string) => Promise<readonly UnhealedFault[]>;
  readonly findInitiator?: InitiatorLookup;
  readonly intervalMs: number;
  /** The timeout for one request to a member. */
  readonly timeoutMs: number;
  readonly now: () => number;
};
