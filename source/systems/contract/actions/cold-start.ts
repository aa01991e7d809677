/**
 * A cold start brings a stack up from its stored data. If the requested profile is smaller than the one that ran last,
 * its members may be unable to elect a leader. Through these types, a system names the other members that must start
 * too.
 */
import type { RunSubprocess } from '../../../base/process/run.ts';
import type { SystemName } from '../../../base/topology.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ComposeService } from '../../../platform/compose/compose-file.ts';

/** A member that the compose file defines, whether or not it is running. */
export type DeclaredMember = {
  readonly service: string;
  readonly role: SystemName;
  /** The member belongs to the requested profile. */
  readonly isInProfile: boolean;
  /** The member's data still exists; true if that cannot be determined. */
  readonly hasData: boolean;
  /** The names and addresses by which other members may know it, in lower case. */
  readonly addresses: readonly string[];
};

/** Members outside the profile that must be started so that the profile's members can elect a leader. */
export type RequiredMembers = {
  readonly services: readonly string[];
  /** Explains why these members are needed, or which data will be lost; null if there is nothing to report. */
  readonly why: string | null;
};

export const noRequiredMembers: RequiredMembers = { services: [], why: null };

/** Determines which members a system needs in order to restart from its old data. Used only if absent members have data. */
export type ColdStartRequirements = {
  /** Decides from the stored data, before anything starts; null if the data is inconclusive. */
  readonly fromStoredData?: (context: ColdStartContext) => Promise<RequiredMembers | null>;
  /** Decides by querying the profile's members once they run; null if none responds. */
  readonly fromRunningMembers: (
    context: ColdStartContext & { access: readonly MemberAccess[] },
  ) => Promise<RequiredMembers | null>;
};

export type ColdStartContext = {
  readonly declaredMembers: readonly DeclaredMember[];
  readonly services: readonly ComposeService[];
  readonly running: ReadonlySet<string | null>;
  /** Maps volume keys in the compose file to the engine's volume names. */
  readonly volumes: ReadonlyMap<string, string>;
  /** Runs `docker` or `podman` against the selected engine. */
  readonly cli: RunSubprocess;
  readonly signal?: AbortSignal | undefined;
  /** How long a member that has just been started may take to respond. */
  readonly timeoutMs: number;
};

export const serviceNamesOfMembers = (members: readonly DeclaredMember[]): readonly string[] =>
  members.map(({ service }) => service);
