import type { SslMode } from '../base/ssl-modes.ts';
import type { System } from '../base/topology.ts';
import type { ComposeFile } from '../engine/compose/compose-file.ts';
import type { ContainerDetails } from '../engine/types.ts';
import type { Report } from '../stack/report.ts';
import type { Snapshot } from '../stack/snapshot.ts';
import type { Shapes } from '../systems/systems.ts';

/** Everything that the checks look at, gathered at once; null or empty where it could not be had, which is said in `unread`. */
export type DoctorFacts = {
  readonly seen: { readonly snapshot: Snapshot; readonly report: Report } | null;
  readonly machine: MachineFacts;
  readonly engine: EngineFacts | null;
  /** Why no engine answers, and how to get one; left out where one does. */
  readonly noEngine?: { readonly said: string; readonly advice: string };
  /** Of the stack. Hold secrets: only checks on passwords look there, and tell names, never values. */
  readonly containers: readonly ContainerDetails[];
  /** The compose file behind them. */
  readonly compose: {
    readonly file: ComposeFile;
    /** What makes them anew, as it is typed; left out for our own stack. */
    readonly again?: string;
  } | null;
  /** Last lines of containers that restart, or died; by container name, oldest first; null: they could not be read. */
  readonly lastLines: Readonly<Record<string, readonly string[] | null>>;
  /** Left out where the members are not known. */
  readonly unverified?: readonly UnverifiedConnection[];
  readonly unread: readonly string[];
} & Examined;

/** A connection to a member that leaves this machine without verifying the server. */
export type UnverifiedConnection = {
  readonly member: string;
  /** `db1`, `PostgreSQL of db1`. */
  readonly target: string;
  readonly address: string;
  /** null: none is set. */
  readonly mode: SslMode | null;
  readonly hasPassword: boolean;
};

type ExaminedOf<S> = S extends { readonly examined: infer One } ? One : never;

/** Of each member of a system that was asked. */
export type Examined = { readonly [Kind in System]: readonly ExaminedOf<Shapes[Kind]>[] };

/** Sizes in bytes, times in ms. null: not known here. */
export type MachineFacts = {
  readonly platform: string;
  readonly memoryBytes: number;
  readonly availableBytes: number | null;
  readonly inotifyInstances: number | null;
  readonly inotifyWatches: number | null;
};

export type EngineFacts = {
  /** `Docker 20.10.24`, `Podman 5.2`. */
  readonly version: string;
  readonly local: boolean;
  /** null: there is none; undefined: it did not answer in time. */
  readonly compose: string | null | undefined;
  /** `1` or `2`. */
  readonly cgroup: string | null;
  readonly dataFolder: string | null;
  readonly diskFreeBytes: number | null;
  readonly diskTotalBytes: number | null;
  /** Engine's clock less ours. Containers have their engine's (time namespaces leave the time of day alone). */
  readonly skewMs: number | null;
  readonly networks: readonly {
    readonly name: string;
    readonly project: string | null;
    readonly subnets: readonly string[];
  }[];
  /** Subnets of the machine's own interfaces and routes that are not the engine's. */
  readonly routes: readonly { readonly device: string; readonly cidr: string }[];
  /** By container: processes that the kernel killed for want of memory since its start, where there are any. */
  readonly outOfMemoryKills: Readonly<Record<string, number>>;
  /** Who else listens on ports that the compose file publishes. */
  readonly portsHeld: readonly { readonly port: number; readonly service: string; readonly by: string | null }[];
  /** Images of the stack made from other files than there are now, or replaced since their container was made. */
  readonly staleImages: readonly { readonly image: string; readonly why: string }[];
  /** Containers of the stack that are not what the compose file, with the variables here, would make now. */
  readonly drifted: readonly { readonly container: string; readonly service: string }[];
  /** Address rewriting rules left by an engine that was killed: bridges that are no more. */
  readonly staleRules: readonly string[];
};
