import type { ErrorCode } from '../../base/errors.ts';
import type { SystemName } from '../../base/topology.ts';
import type { ProfileStep } from '../../systems/kit/actions/scale-down.ts';

export type ProfilePlan = {
  /** The current profile, inferred from the containers; null if there are none or no profile matches. */
  readonly from: string | null;
  readonly to: string;
  readonly steps: readonly ProfileStep[];
  readonly memory: {
    /** Memory for the new services: their last measured usage, or else their limits (see `measured`). */
    readonly needsBytes: number;
    /** Memory currently used by the services that will be removed. */
    readonly freesBytes: number;
    readonly measured: boolean;
    /** Available memory of this machine; null if the engine is remote. */
    readonly availableBytes: number | null;
  };
  /** The planned leader switchovers. */
  readonly moves: readonly { readonly system: SystemName; readonly from: string; readonly to: string }[];
  /** Messages that describe what stays available, the expected downtime and any loss of redundancy. */
  readonly effects: readonly string[];
  /** Messages about effects that cannot be predicted because services were not recognised. */
  readonly unknown: readonly string[];
  /** Messages that explain why the plan cannot run now; empty if it can. */
  readonly missing: readonly string[];
  /** The code of each message in `missing`. */
  readonly missingCodes: readonly ErrorCode[];
};
