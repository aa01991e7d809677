import type { ContainerDetails, Discovered, Engine } from '../engine/types.ts';
import type { Unhealed } from '../stack/snapshot.ts';
import type { WhoDid } from './attribution.ts';
import type { HeartbeatOptions } from './heartbeat.ts';
import type { OpenProbe } from './members/members.ts';
import type { OpenPushes } from './pushes.ts';

export type MonitorOptions = {
  readonly connect: () => Promise<Engine>;
  /** Finds the stack and the ways to its members among what the engine knows; `stack` is the one watched so far. */
  readonly survey: (engine: Engine, details: readonly ContainerDetails[], stack: string | null) => Promise<Discovered>;
  readonly openProbe: OpenProbe;
  /** The only one to watch of several; left out: all. */
  readonly cluster?: string | null;
  /** Opens the systems' own watches; left out: nothing is pushed but the engine's events. */
  readonly openPushes?: OpenPushes;
  /** Writes of our own, which prove that a client can write; left out: none. */
  readonly heartbeat?: HeartbeatOptions | null;
  /** Whether figures become series; left out: yes. One report needs none. */
  readonly keepsFigures?: boolean;
  /** Whether to keep what was seen; left out: no. */
  readonly keepsPast?: boolean;
  /** What the fault journal still holds for a stack; left out: the journal is not read. Never rejects. */
  readonly readUnhealed?: (stack: string, engine: string) => Promise<readonly Unhealed[]>;
  readonly whoDid?: WhoDid;
  readonly intervalMs: number;
  /** How long one call to a member may take. */
  readonly deadlineMs: number;
  readonly now: () => number;
};
