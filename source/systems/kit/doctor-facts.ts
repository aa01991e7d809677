import type { SslMode } from '../../base/ssl-modes.ts';
import type { TypesBySystem } from '../../base/system-types.ts';
import type { SystemName } from '../../base/topology.ts';
import type { Report } from '../../model/report.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { ComposeFile } from '../../platform/docker/compose/compose-file.ts';
import type { EngineNetwork } from '../../platform/docker/compose/preflight-network.ts';

/** The input of all doctor checks. Facts that could not be read are null or empty, and are listed in `readFailures`. */
export type DoctorFacts = {
  readonly stackState: { readonly snapshot: Snapshot; readonly report: Report } | null;
  readonly machine: MachineFacts;
  readonly engine: EngineFacts | null;
  /** Why no engine responds, and how to get one. Absent if an engine responds. */
  readonly noEngine?: { readonly message: string; readonly advice: string };
  /** The stack's containers. Their details include secrets, so a check may report a variable's name but never its value. */
  readonly containers: readonly ContainerDetails[];
  readonly compose: {
    readonly file: ComposeFile;
    /** The shell command that recreates the containers. Absent for the included stack. */
    readonly upCommand?: string;
  } | null;
  /** Last log lines of restarting or exited containers, by container name, oldest first. Null if they could not be read. */
  readonly lastLogLines: Readonly<Record<string, readonly string[] | null>>;
  /** Connections that do not verify the server; absent if the members are unknown. */
  readonly unverified?: readonly UnverifiedConnection[];
  /** An orchestrator runs the containers, so the checks of a container engine do not apply. */
  readonly isOrchestrated?: true;
  readonly readFailures: readonly string[];
} & MemberFactsBySystem;

/** A connection to a member that leaves this machine without verifying the server. */
export type UnverifiedConnection = {
  readonly member: string;
  /** The connection's destination, such as `db1` or `PostgreSQL of db1`. */
  readonly target: string;
  readonly address: string;
  readonly mode: SslMode | null;
  readonly hasPassword: boolean;
};

type MemberFactsOf<S> = S extends { readonly doctorFacts: infer Facts } ? Facts : never;

/** For each system, the facts of every member that was queried. */
export type MemberFactsBySystem = { readonly [Kind in SystemName]: readonly MemberFactsOf<TypesBySystem[Kind]>[] };

/** Facts about this machine. A value is null if it cannot be read here. */
export type MachineFacts = {
  readonly platform: string;
  readonly memoryBytes: number;
  readonly availableBytes: number | null;
  readonly inotifyInstances: number | null;
  readonly inotifyWatches: number | null;
};

export type EngineFacts = {
  /** The engine's name and version, such as `Docker 20.10.24` or `Podman 5.2`. */
  readonly version: string;
  readonly local: boolean;
  /** The Compose version. Null if Compose is not installed; undefined if the query timed out. */
  readonly compose: string | null | undefined;
  /** The cgroup version: `1` or `2`. */
  readonly cgroup: string | null;
  readonly dataFolder: string | null;
  readonly diskFreeBytes: number | null;
  readonly diskTotalBytes: number | null;
  /** The engine's clock minus ours. Containers share their engine's clock: time namespaces do not affect the time of day. */
  readonly skewMs: number | null;
  readonly networks: readonly Pick<EngineNetwork, 'name' | 'project' | 'subnets'>[];
  /** Subnets of the machine's interfaces and routes, excluding the engine's own. */
  readonly routes: readonly { readonly device: string; readonly cidr: string }[];
  /** The number of OOM-killed processes per container since it started. Containers with none are omitted. */
  readonly outOfMemoryKills: Readonly<Record<string, number>>;
  /** Ports that the Compose file publishes but another process or container holds. */
  readonly portsHeld: readonly { readonly port: number; readonly service: string; readonly heldBy: string | null }[];
  /** Images of the stack that were built from outdated files, or replaced after their container was created. */
  readonly staleImages: readonly { readonly image: string; readonly why: string }[];
  /** Containers that differ from what the Compose file and the current variables would create. */
  readonly drifted: readonly { readonly container: string; readonly service: string }[];
  /** NAT rules for bridges that no longer exist, left behind by a killed engine. */
  readonly staleNatRules: readonly string[];
};
