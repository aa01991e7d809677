/** What the user wants. A command or a key only builds one of these. */

import type { SystemName } from '../base/topology.ts';
import type { FaultCommands } from '../platform/commands/command-fault.ts';
import type { ColdStartRequirements } from '../systems/contract/actions/cold-start.ts';
import type { ActionTarget } from '../systems/contract/actions/types.ts';
import type { PreparedChange } from './compose/prepare.ts';
import type { Departure, ProjectRequest } from './compose/types.ts';
import type { Declared } from './containers/hooks.ts';
import type { ProfileChoice } from './profile/selection.ts';

/** The flags of `up`, and the choices of a dialog that stand for them. */
export type StartOptions = Omit<ProjectRequest, 'services' | 'starts' | 'replaces' | 'profiles' | 'removes'> & {
  /** The user has agreed to stop the included stack, which holds a port. */
  readonly stopsIncluded?: boolean;
};

/** Starts or replaces services, as `up` and `start` do. */
export type ServicesRequest = {
  readonly kind: 'services';
  readonly services: ProjectRequest['services'];
  readonly options: StartOptions & Pick<ProjectRequest, 'starts' | 'replaces' | 'profiles'>;
  /** `started`: what it has started. `requested`: also what ran already. `stack`: an ok verdict and a test write. */
  readonly awaits: 'nothing' | 'started' | 'requested' | 'stack';
  /** The variables that removed containers had from a shell, which nothing else records. */
  readonly shellValues?: Readonly<Record<string, string>>;
};

/** Makes profiles active, as `profile` and `up PROFILE` do. */
export type ProfileRequest = {
  readonly kind: 'profile';
  readonly profile: ProfileChoice;
  readonly options: StartOptions;
  /** As `up` does, it also applies edits, and ends with an ok verdict and a test write. */
  readonly isUp?: boolean;
  /** The machine is ready for the included stack, or a dry run takes that for granted. */
  readonly isPrepared?: boolean;
};

/**
 * The later parts of a change of profiles, which depend on what the started members say. `undecided` are the systems
 * that may need further members, and `temporary` the services that run only for this change.
 */
export type ProfileSequelRequest = {
  readonly kind: 'profile-sequel';
  readonly first: ProfileRequest;
  readonly profiles: ProfileSequel;
  readonly undecided: readonly ColdStartRequirements[];
  readonly temporary: readonly string[];
  readonly hasImages?: boolean;
};
export type ProfileSequel = Readonly<Record<'before' | 'after' | 'staying', readonly string[]>>;

/** Returns to the profiles from before a start that has failed. */
export type RevertRequest = {
  readonly kind: 'revert';
  readonly failed: PreparedChange;
  /** The containers that had to make way for it. */
  readonly early: readonly Departure[];
};

/** Acts on containers that exist, one at a time, and the leader last. */
export type ContainersRequest = {
  readonly kind: 'containers';
  readonly verb: 'stop' | 'restart' | 'pause' | 'remove';
  readonly targets: readonly ActionTarget[];
  /** A restart also covers the running services whose `depends_on` has `restart: true`, as Compose's does. */
  readonly followsDependents?: boolean;
  /** A leader always switches over first, as in a rolling restart. */
  readonly alwaysSwitchesOver?: boolean;
  /** The user's own commands for the only target, which has no container. */
  readonly byCommands?: FaultCommands & { readonly warnings: readonly string[] };
  /** The stopped services start first, because the others may need them. */
  readonly startsFirst?: ServicesRequest | ResumeRequest | undefined;
};

/** Starts or unpauses containers that exist, without their Compose files. */
export type ResumeRequest = {
  readonly kind: 'resume';
  readonly targets: readonly ActionTarget[];
  readonly awaits: 'nothing' | 'targets' | 'stack';
  /** The members that led when a snapshot of this very data was saved. */
  readonly leaders?: readonly string[] | undefined;
  /** What the files say of them, if the caller has just read that. */
  readonly declared?: Declared;
  /** Sentences that say why the files are not used. */
  readonly notes?: readonly string[];
};

/** Replaces services one at a time, and the leader last. With `builds` among the options, it is a rebuild. */
export type ReplaceRequest = {
  readonly kind: 'replace';
  readonly targets: readonly ActionTarget[];
  readonly options: StartOptions;
};

export type DownRequest = {
  readonly kind: 'down';
  /** Only these services are removed, and the networks stay. */
  readonly services?: readonly string[] | undefined;
  readonly volumes?: boolean;
  /** Goes on after a failed read, unless that read decides which volumes are deleted. */
  readonly allowDataLoss?: boolean | undefined;
  /** A dry run shows which volumes would go, also without `allowDataLoss`. */
  readonly isDryRun?: boolean | undefined;
  readonly folder?: string | null;
  readonly composeFile?: string | null;
};

export type SnapshotRequest = {
  readonly kind: 'snapshot';
  readonly verb: 'save' | 'restore' | 'delete' | 'prune';
  /** A restore and a deletion need one. */
  readonly name?: string | undefined;
  /** The other folder whose snapshots are meant. */
  readonly savedIn?: string | undefined;
  /** The save is the automatic one before a backup is loaded into this system. */
  readonly beforeImport?: SystemName;
  /** What the run has done already: undone an earlier change's leftovers, or created the missing containers too. */
  readonly after?: 'heal' | 'create';
};

export type Request =
  | ServicesRequest
  | ProfileRequest
  | ProfileSequelRequest
  | RevertRequest
  | ContainersRequest
  | ResumeRequest
  | ReplaceRequest
  | DownRequest
  | SnapshotRequest;
