import type { UnknownRecord } from '../../base/fields.ts';
import type { SystemName } from '../../base/topology.ts';
import type { StackState } from '../../model/view.ts';
import type { AddressChoice } from '../../platform/compose/choose-addresses.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { ComposeService } from '../../platform/compose/compose-file.ts';
import type { ColdStartRequirements } from '../../systems/contract/actions/cold-start.ts';
import type { Blocker } from '../blockers.ts';
import type { Departure } from '../compose/types.ts';
import type { Policy } from '../included/policy.ts';
import type { ComposeStart } from '../observe/compose.ts';
import type { SystemWithOperations } from '../operable-systems.ts';
import type { AwaitedContainer } from '../wait/readiness.ts';
import type { SavedMemoryUsage } from './memory.ts';
import type { ProfileSelection } from './selection.ts';

export type ExistingContainer = Omit<Departure, 'makesWay'>;

/** The parts of each system's live configuration that a plan depends on. */
export type LiveSystemSettings = Readonly<Partial<Record<SystemName, UnknownRecord>>>;

/** What the removal of a profile's containers is planned from. */
export type RemovalInput = {
  readonly systems: readonly SystemWithOperations[];
  readonly project: ComposeProject;
  readonly policy: Policy;
  readonly staying: readonly ComposeService[];
  readonly departures: readonly Departure[];
  /** The services outside the profiles that run only for this change, because the others cannot lead without them. */
  readonly temporary: readonly string[];
  /** Null if the members were not polled, or could not be. */
  readonly stackState: StackState | null;
  readonly settings: LiveSystemSettings;
};

/** What a change of profiles is planned from. */
export type ProfileInput = RemovalInput & {
  readonly activeProfiles: readonly string[];
  readonly selection: Pick<ProfileSelection, 'profiles' | 'profilesOff' | 'effects'>;
  /** Null if the wanted services all run. */
  readonly start: ComposeStart | null;
  readonly containers: readonly ExistingContainer[];
  /** The containers of the requested profiles that run already. An interrupted change may have left them unproven. */
  readonly running: readonly AwaitedContainer[];
  /** The systems that can tell only once their members run whether they need others. */
  readonly undecided: readonly ColdStartRequirements[];
  readonly savedMemoryUsage: SavedMemoryUsage;
  /** Available memory of this machine; null if the engine is remote. */
  readonly availableBytes: number | null;
  /** Blockers that the planner cannot detect itself. */
  readonly blockers: readonly Blocker[];
  /** The replacements for ports that are taken. */
  readonly portChoices: readonly AddressChoice[];
};

/** Unrecognised containers (null) and the sample backend are no members. */
export const isMember = ({ role }: Pick<Departure, 'role'>): boolean => role !== null && role !== 'backend';
