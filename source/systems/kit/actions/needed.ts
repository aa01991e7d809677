import type { System } from '../../../base/topology.ts';
import type { ComposeService } from '../../../engine/compose/compose-file.ts';
import type { Run } from '../../../engine/run.ts';
import type { Access } from '../../../engine/types.ts';

/** A member that the compose file defines, whether or not it is running. */
export type Rostered = {
  readonly service: string;
  readonly role: System;
  /** The member belongs to the requested profile. */
  readonly stays: boolean;
  /** The member's data still exists; true if that cannot be determined. */
  readonly hasData: boolean;
  /** The names and addresses by which other members may know it, in lower case. */
  readonly addresses: readonly string[];
};

/** Members outside the profile that must be started so that the profile's members can elect a leader. */
export type Needed = {
  readonly services: readonly string[];
  /** A message with the reason, or with the data that is lost; null if there is nothing to report. */
  readonly why: string | null;
};

export const nobodyElse: Needed = { services: [], why: null };

/** Determines which members a system needs in order to restart from its old data. Used only if absent members have data. */
export type Needs = {
  /** Decides from the stored data, before anything starts; null if the data is inconclusive. */
  readonly byData?: (ground: DataGround) => Promise<Needed | null>;
  /** Decides by querying the profile's members once they run; null if none responds. */
  readonly byMembers: (ground: DataGround & { readonly access: readonly Access[] }) => Promise<Needed | null>;
};

export type DataGround = {
  readonly roster: readonly Rostered[];
  /** The services of the compose file. */
  readonly services: readonly ComposeService[];
  /** The running services. */
  readonly running: ReadonlySet<string | null>;
  /** Maps volume keys in the compose file to the engine's volume names. */
  readonly volumes: ReadonlyMap<string, string>;
  /** Runs `docker` or `podman` against the selected engine. */
  readonly cli: Run;
  readonly signal?: AbortSignal | undefined;
  /** How long a member that has just been started may take to respond. */
  readonly deadlineMs: number;
};

export const servicesOf = (members: readonly Rostered[]): readonly string[] => members.map(({ service }) => service);
