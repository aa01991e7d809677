/** What `profile --json` says of a plan beside its steps. */
import type { SystemName } from '../../base/topology.ts';
import type { PlannedChange } from '../compose/types.ts';

export type MemoryEstimate = {
  /** Memory for the new services: their last measured usage, or else their limits (see `measured`). */
  readonly needsBytes: number;
  /** Memory currently used by the services that will be removed. */
  readonly freesBytes: number;
  readonly measured: boolean;
  /** Available memory of this machine; null if the engine is remote. */
  readonly availableBytes: number | null;
};

export type ProfileDetails = {
  /** The current profile, inferred from the containers; null if there are none or no profile matches. */
  readonly from: string | null;
  /** The profile's name. After `--add` or `--remove`, the names of all active profiles, joined by commas. */
  readonly to: string;
  readonly profiles: Readonly<Record<'before' | 'after' | 'configuredButOff', readonly string[]>>;
  /** The services that are not removed. */
  readonly services: readonly string[];
  /** The containers that the step `start` creates or starts. */
  readonly starts: readonly PlannedChange[];
  readonly changesMembers: boolean;
  readonly memory: MemoryEstimate;
  readonly moves: readonly { readonly system: SystemName; readonly from: string; readonly to: string }[];
  /** Messages about effects that cannot be predicted because services were not recognised. */
  readonly unknown: readonly string[];
};
