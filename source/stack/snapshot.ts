import type { Problem } from '../base/errors.ts';
import type { Beat } from '../base/heartbeat.ts';
import type { Reading } from '../base/reading.ts';
import type { Container, Graphs, System, Via } from '../base/topology.ts';
import type { UsageClaim } from '../base/usage.ts';
import type { HostView } from '../engine/types.ts';
import type { BySystem, Members } from '../systems/systems.ts';

/** One member and what was read of it. */
export type Probed<T> = {
  readonly name: string;
  readonly container: string;
  readonly aliases: readonly string[];
  /** As in `Member`. */
  readonly cluster?: string;
  readonly keptBy?: readonly string[];
  readonly via: Via | null;
  readonly reading: Reading<T>;
};

/** A client that holds on to who led before, and has not found who leads now. */
export type Stranded = {
  readonly client: string;
  readonly system: string;
  readonly connections: number;
  readonly member: string;
  readonly leader: string;
  /** It was seen trying to write there. */
  readonly writes?: true;
};

/** A fault or a temporary change whose undo has not been confirmed: an entry that was left in the fault journal. */
export type Unhealed = {
  readonly what: string;
  /** Epoch ms; null if unknown. */
  readonly since: number | null;
  /** Why the last attempt to undo it failed. */
  readonly error?: string;
};

export type EngineView = {
  readonly state: 'connected' | 'reconnecting';
  /** `Docker 20.10.24`, `Podman 5.2`; null before the first answer. */
  readonly version: string | null;
  /** Since when it is so, epoch ms. */
  readonly since: number;
  readonly problem: Problem | null;
  /** Each of several engines, as long as one of them answers. */
  readonly hosts?: readonly HostView[];
};

/**
 * Everything known at one moment: immutable, JSON-serialisable, without secrets. The screen draws it (through `report`),
 * `status --json` prints its report, a recording is a sequence of them. Of each system it has the members.
 */
export type Snapshot = {
  readonly schema: 1;
  /** Epoch ms. */
  readonly at: number;
  readonly intervalMs: number;
  readonly engine: EngineView;
  readonly stack: string;
  readonly profile: string | null;
  readonly containers: readonly (Container & { readonly usage: Reading<UsageClaim> })[];
  /** Absent: nobody, or nobody has looked. */
  readonly stranded?: readonly Stranded[];
  /** Absent if there is none. */
  readonly unhealed?: readonly Unhealed[];
  /** Absent where observe does not run. */
  readonly graphs?: Graphs;
  /** What the containers are called, by the addresses that members know their clients by. */
  readonly clients?: Readonly<Record<string, string>>;
  /** What becomes of our own writes; absent where none is sent. */
  readonly heartbeat?: { readonly [Kind in System]?: Beat };
} & BySystem<Members>;
