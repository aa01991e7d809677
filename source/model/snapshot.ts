/** The snapshot, which is everything that was observed about a stack at one moment, and simple queries on it. */
import { type ErrorCode, errorCodeOf, type Problem, StackError } from '../base/errors.ts';
import type { HeartbeatState } from '../base/heartbeat.ts';
import type { Reading } from '../base/reading.ts';
import { nameOneOff } from '../base/replicas.ts';
import type { Container, DashboardServer, ProjectFacts, SystemName } from '../base/topology.ts';
import type { ResourceUsageSample } from '../base/usage.ts';
import type { FaultOffer } from '../platform/faults/kinds.ts';
import type { OrchestratorStatus } from '../platform/orchestrator.ts';
import type { HostStatus, UserCapability } from '../platform/platform.ts';
import type { BySystem, MembersBySystem } from './by-system.ts';
import type { WatchStatus } from './compose-watch.ts';
import type { Evidence } from './evidence.ts';

/** A client that is still connected to the former leader and has no connection to the current leader. */
export type StrandedClient = {
  readonly client: string;
  readonly system: string;
  readonly connections: number;
  readonly member: string;
  readonly leader: string;
  /** The client was seen trying to write to the former leader. */
  readonly writes?: true;
};

/** A fault or a temporary change whose undo has not been confirmed: an entry that was left in the fault journal. */
export type UnhealedFault = {
  readonly what: string;
  /** Epoch ms; null if unknown. */
  readonly since: number | null;
  /** Why the last attempt to undo it failed. */
  readonly error?: string;
  readonly code?: ErrorCode;
};

/** A container of the stack whose details the platform failed to return at the last request, as in `docker inspect`. */
export type InspectionFailure = {
  readonly container: string;
  readonly problem: Problem;
  /** When the details that are still used were read, in epoch ms; null if it has never been inspected. */
  readonly detailsAt: number | null;
};

export type PlatformConnectionStatus = {
  readonly state: 'connected' | 'reconnecting';
  /** `Docker 20.10.24`, `Podman 5.2`; null before the first answer. */
  readonly version: string | null;
  /** When the connection entered this state, in epoch ms. */
  readonly since: number;
  readonly problem: Problem | null;
  /** The capabilities that the platform lacks; absent if it has all. */
  readonly lacks?: readonly UserCapability[];
  /** The state of each engine if there are several, as long as at least one responds. */
  readonly hosts?: readonly HostStatus[];
  /** Absent if the platform injects no faults itself. */
  readonly faults?: FaultOffer;
  /** Kept, without its findings, while the connection is lost. */
  readonly orchestrator?: OrchestratorStatus;
};

/**
 * Everything known at one moment: immutable, JSON-serialisable and free of secrets. The UI and `status --json` show the
 * report derived from it, and a recording is a sequence of snapshots. Each system's members are under the system's name.
 */
export type Snapshot = {
  readonly schema: 1;
  /** Epoch ms. */
  readonly at: number;
  readonly intervalMs: number;
  readonly engine: PlatformConnectionStatus;
  readonly stack: string;
  readonly profile: string | null;
  readonly containers: readonly (Container & { readonly usage: Reading<ResourceUsageSample> })[];
  /** Absent if every container of the stack could be inspected. */
  readonly uninspected?: readonly InspectionFailure[];
  /** The running containers of `docker compose run`; absent if there are none. */
  readonly oneOffs?: readonly Container[];
  /** The project files whose members were left out, because the user has not trusted them; absent if there are none. */
  readonly untrustedFiles?: readonly string[];
  /** Absent unless the stack is a Compose project whose files are on this machine. */
  readonly project?: ProjectFacts;
  /** Only the screen has it, and only for a project that declares `develop.watch`. */
  readonly watch?: WatchStatus;
  /** Every container that still runs has been asked to stop. */
  readonly isStopping?: true;
  /** Absent if no client is stranded or the check has not run. */
  readonly stranded?: readonly StrandedClient[];
  readonly unhealed?: readonly UnhealedFault[];
  /** The errors of the monitor's own tasks that have not succeeded since; absent if there are none. */
  readonly internalErrors?: readonly string[];
  /** The codes and check ids that the project file accepts. */
  readonly accepted?: readonly string[];
  /** Absent if the `observe` monitoring containers are not running. */
  readonly graphs?: DashboardServer;
  /** Maps client addresses, as the members report them, to container names. */
  readonly clients?: Readonly<Record<string, string>>;
  /** The result of the last inspection; absent if there has been none. */
  readonly evidence?: Evidence;
  /** Results of the heartbeat writes; absent if none are sent. */
  readonly heartbeat?: { readonly [Kind in SystemName]?: HeartbeatState };
  /** The last single test write to each leader. Only commands without a heartbeat send them, so they are never recorded. */
  readonly testWrites?: readonly (HeartbeatState & { readonly system: SystemName })[];
  /**
   * The test writes for which paws-top lacks permission, although clients may still write. On the leader of a system's
   * first cluster, which is the one that the heartbeat uses, such a write is a failure in `testWrites` instead.
   */
  readonly forbiddenWrites?: readonly HeartbeatState[];
} & BySystem<MembersOrNone>;

/** With `--cluster`, any system that is left out is null, also in a recording. */
type MembersOrNone = { readonly [Kind in SystemName]: MembersBySystem[Kind] | null };

/** Names what paws-top is connected to, for messages. */
export const platformTitleOf = (
  engine: Pick<PlatformConnectionStatus, 'version'> | undefined,
  engineTitle = 'the container engine',
): string => (engine?.version?.startsWith('Kubernetes') ? 'the Kubernetes API server' : engineTitle);

/** Whether all members are known only by address. */
export const isWithoutEngine = ({ engine }: Snapshot): boolean => engine.lacks?.includes('control') === true;

/** Returns the namespace that is watched; null on a platform without namespaces. */
export const namespaceOf = ({ engine, stack }: Snapshot): string | null =>
  engine.orchestrator === undefined ? null : stack;

/** Returns the hosts that the platform has lost contact with, although the platform itself answers. */
export const unreachableHostsOf = (engine: PlatformConnectionStatus | undefined): readonly string[] =>
  engine?.orchestrator?.unreachableHosts ?? [];

export const containerEventSourceOf = (engine: PlatformConnectionStatus | undefined): 'docker' | 'k8s' =>
  engine?.orchestrator === undefined ? 'docker' : 'k8s';

/** @throws StackError `usage` if a project file or `--cluster` is invalid, so that the stack does not just look missing */
export function assertValidProjectFiles({ engine: { problem } }: Snapshot): void {
  if (problem?.kind === 'usage') throw new StackError(errorCodeOf(problem), problem.message);
}

/** Explains why a snapshot has no member to work with. */
export function describeMissingStack(snapshot: Snapshot | undefined): string {
  if (snapshot?.engine.problem) return snapshot.engine.problem.message;
  if (snapshot?.stack)
    return `the stack "${snapshot.stack}" has no containers; start it, or name another with --project`;
  return 'no container of a supported system was found';
}

/** Lists the stack's containers, and then those of `docker compose run`. */
export const listAllContainers = ({ containers, oneOffs }: Snapshot): readonly Container[] =>
  oneOffs === undefined ? containers : [...containers, ...oneOffs.map(nameOneOff)];
