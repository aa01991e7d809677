/** The types of the planner for Compose: a request for services, the facts about them, and the calls that result. */

import type { ContainerRole, ContainerState, ServiceSign } from '../../base/topology.ts';
import type { ServiceDependency } from '../../platform/compose/compose-file.ts';
import type { ValueChoice } from '../../platform/compose/project/compare.ts';
import type { FileChoice } from '../../platform/compose/project/definitions.ts';
import type { Difference } from '../../platform/compose/project/differences.ts';
import type { NetworkAttachment } from '../../platform/faults/undo-steps.ts';
import type { StartOrder, StartTask } from '../../systems/contract/actions/start-order.ts';
import type { PlanTable } from '../../systems/contract/actions/types.ts';
import type { Blocker } from '../blockers.ts';

export type ProjectRequest = {
  /** Null selects the services of the active profiles, and any other that has a container. */
  readonly services: readonly string[] | null;
  /** Which stopped `services` start. `new`: only those that were added to the file, or that a failed job held up. */
  readonly starts: 'all' | 'new';
  /** Which of their containers are replaced. */
  readonly replaces: 'none' | 'changed' | 'all';
  /** Compose's `--build`. */
  readonly builds?: boolean;
  /** Compose's `--no-cache`. */
  readonly skipsCache?: boolean;
  readonly pull?: 'always' | 'missing' | 'never' | undefined;
  /** The pulls and builds are done. */
  readonly hasImages?: boolean;
  /** The containers that are replaced get new anonymous volumes. */
  readonly renewsVolumes?: boolean;
  /** A finished job among `services` runs again. */
  readonly repeatsJobs?: boolean;
  /** The `manual` jobs that the services wait for run too. */
  readonly runsJobs?: boolean;
  /** Compose's `--remove-orphans`. */
  readonly removesOrphans?: boolean;
  /** The profiles that are active afterwards, if they change. */
  readonly profiles?: readonly string[] | undefined;
  /**
   * Which of the services outside `profiles` are removed: all, or those of the profiles that are switched off. With
   * `includesServers`, the other services outside `profiles` go too, except jobs. By default, none is removed.
   */
  readonly removes?: 'all' | { readonly profiles: readonly string[]; readonly includesServers: boolean };
  /** What becomes of the values that containers got from an earlier shell. */
  readonly values?: ValueChoice;
  readonly files?: FileChoice;
  /** The member that has the newest data, according to the user. */
  readonly leader?: string | undefined;
};

/** `removed`: the container refers to a network that was removed. `misconfigured`: it lacks its address or its name. */
export type Reconnection = {
  readonly container: string;
  readonly attachment: NetworkAttachment;
  readonly cause: 'disconnected' | 'removed' | 'misconfigured';
  /** The engine has no network of that name. */
  readonly isMissing: boolean;
};

export type ContainerFacts = {
  readonly name: string;
  readonly number: number;
  readonly state: ContainerState;
  readonly exitCode: number | null;
};

/** What a plan needs to know of a service. Plain data without any variable's value. */
export type ServiceFacts = {
  readonly name: string;
  /** Services with the same number have the same files and values, so one Compose command can serve them. */
  readonly input: number;
  readonly files: readonly string[];
  /** The files that its container was created from, and that no longer apply. */
  readonly droppedFiles: readonly string[];
  readonly profiles: readonly string[];
  readonly dependsOn: readonly ServiceDependency[];
  /** The services whose network, processes or volumes it uses. It must be replaced with them. */
  readonly attachedTo: readonly string[];
  readonly image: {
    readonly name: string;
    readonly exists: boolean;
    readonly isBuilt: boolean;
    readonly pullPolicy: string;
    /** It needs another platform's image, or one for a hook or a mount. Only Compose knows whether that exists. */
    readonly hasVariants?: boolean;
  };
  readonly containers: readonly ContainerFacts[];
  readonly containerName: string | null;
  /** The number of containers to keep. */
  readonly scale: number;
  /** The file's scale if it was edited since the last start; otherwise null. */
  readonly editedScale: number | null;
  readonly declaredScale: number;
  readonly isJob: boolean;
  readonly sign?: ServiceSign | undefined;
  /** The user has marked the job `manual`, so it runs only if it is selected, or if the project has no data yet. */
  readonly isManual?: boolean;
  /** The service was not in the file at the last start, as far as is known. */
  readonly isNew: boolean;
  /** A program on this machine provides it, instead of a container. */
  readonly isProvider: boolean;
  /** It declares Compose's `models`. */
  readonly usesModels: boolean;
  /** It has a `develop.watch` rule that copies files into its container, and no watch of ours would build them in again. */
  readonly syncsFiles: boolean;
  readonly differences: readonly Difference[];
  /** One of its containers cannot be inspected, and the user lets the change go on around it. */
  readonly isUninspected?: true;
  /** The variables whose values from the shell of an earlier start are kept. */
  readonly keptVariables: readonly string[];
  /** The variables whose values from such a shell cannot be kept. */
  readonly lostVariables: readonly string[];
  /** The variables without which it cannot get a new container. */
  readonly missingVariables: readonly string[];
  /** The variables that Compose calls unset, by where they are used. */
  readonly blankVariables: Readonly<Record<'container' | 'build', readonly string[]>>;
  /** The volumes that it had at the last start, and that its new container will not mount. */
  readonly abandonedVolumes: readonly string[];
  /** The networks that its containers lack. */
  readonly reconnections?: readonly Reconnection[];
};

export type ProjectFacts = {
  readonly name: string;
  /** A call that meets another program's containers may be repeated. */
  readonly isRepeatable?: boolean;
  readonly profiles: readonly string[];
  readonly services: readonly ServiceFacts[];
  /** The containers whose services the files no longer define. */
  readonly orphans: readonly Pick<PlannedChange, 'container' | 'service'>[];
  /** The project has data that a manual job could overwrite. It is read only if such a job has not finished. */
  readonly hasData?: boolean;
  /** The containers of `pre_start` hooks that have failed or have yet to run. Compose removes them as it sees fit. */
  readonly hookRunners?: readonly string[];
  /** The active profiles that COMPOSE_PROFILES does not name. */
  readonly profilesByHand: readonly string[];
  /** The profiles that were taken out of COMPOSE_PROFILES, and still have containers. */
  readonly droppedProfiles: readonly string[];
  /** What the user should read first: how the files were chosen, and Compose's warnings about them. */
  readonly notices: readonly string[];
  readonly warnings: readonly string[];
  /** This version of Compose replaces the dependents of whatever it replaces. */
  readonly replacesDependents: boolean;
  /** The plan always names the containers to replace, so Compose never decides that. True for the included stack. */
  readonly namesReplacements: boolean;
  /** The order in which the members that the plan starts must return. */
  readonly order?: StartOrder;
};

export type PlannedChange = {
  readonly container: string;
  readonly service: string;
  readonly kind: 'create' | 'replace' | 'start' | 'restart' | 'resume' | 'reconnect' | 'remove';
  /** What the container does afterwards. */
  readonly outcome: 'runs' | 'completes' | 'stopped';
  /** Only its last exit suggests that it completes, and that may have been a server's. */
  readonly mayKeepRunning?: true;
  readonly differences: readonly Difference[];
};

/** A container that is removed because no active profile has its service. */
export type Departure = {
  readonly name: string;
  readonly service: string;
  readonly role: ContainerRole;
  readonly state: ContainerState;
  /** A starting service needs its port or its name, so it goes first. The others go once the new services work. */
  readonly makesWay: boolean;
};

/** `staying` names the services that do not depart, whether or not they have a container. */
export type DeparturePlan = { readonly staying: readonly string[]; readonly departures: readonly Departure[] };

export type ComposeCall = {
  readonly step: 'pull' | 'build' | 'create' | 'resume' | 'start' | 'restart';
  /** The `input` of its services, which selects the files and values that Compose gets. */
  readonly input: number;
  readonly profiles: readonly string[];
  /** The arguments before the services' names. */
  readonly args: readonly string[];
  readonly services: readonly string[];
  /** What must hold before the call, because the call leaves these dependencies out. */
  readonly awaits: readonly Pick<ServiceDependency, 'service' | 'condition'>[];
};

/** `settle` waits between two stages of an ordered start. */
export type PlanStep =
  | ComposeCall
  | { readonly step: 'remove'; readonly containers: readonly string[] }
  | { readonly step: 'reconnect'; readonly reconnections: readonly Reconnection[] }
  | { readonly step: 'settle'; readonly task: StartTask };

export type ProjectPlan = {
  readonly project: string;
  readonly changes: readonly PlannedChange[];
  /** What changes as well if a pull or a build yields another image. */
  readonly possibleChanges: readonly PlannedChange[];
  readonly calls: readonly PlanStep[];
  readonly reconnections: readonly Reconnection[];
  /** The networks and volumes that Compose creates, also those that it removes first. */
  readonly createdResources?: readonly string[];
  /** The jobs that `runsJobs` would add. */
  readonly offeredJobs: readonly string[];
  /** The manual jobs that are left out and have no container, so that no wait may expect one. */
  readonly absentJobs: readonly string[];
  /** Sentences for the user: what cannot be kept, every change, then what is kept. */
  readonly effects: readonly string[];
  /** The `effects` that say that something cannot be kept. */
  readonly losses: readonly string[];
  readonly table: PlanTable;
  readonly blockers: readonly Blocker[];
};

/** A plan with its departures, and its calls as a user would type them. */
export type PrintablePlan = ProjectPlan &
  DeparturePlan & {
    readonly commands: readonly string[];
    /** Another project has services of the same names on one of this project's networks. */
    readonly sharesNetwork?: boolean;
    /** Says of each pair of servers that they may use the same data. The guard asks about that. */
    readonly sharedData?: readonly string[];
  };
