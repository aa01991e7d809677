/**
 * Every change of a Compose project takes the same way: `prepare.ts` makes a plan, `guard.ts` checks it for data loss,
 * the screen or the command has it confirmed, and `apply.ts` runs it and compares the outcome with it.
 */
import type { ErrorCode } from '../../base/errors.ts';
import type { ContainerState } from '../../base/topology.ts';
import type { ServiceDependency } from '../../platform/compose/compose-file.ts';
import type { ValueChoice } from '../../platform/compose/project/compare.ts';
import type { FileChoice } from '../../platform/compose/project/definitions.ts';
import type { Difference } from '../../platform/compose/project/differences.ts';

export type ProjectRequest = {
  /** Null selects the services of the active profiles, and any other that has a container. */
  readonly services: readonly string[] | null;
  /** Which of them start if they do not run. `new`: only those that were added to the file, or that a failed job held up. */
  readonly starts: 'all' | 'new';
  /** Which of their containers are replaced. */
  readonly replaces: 'none' | 'changed' | 'all';
  /** Builds their images again, and replaces their containers. A missing image is built in any case. */
  readonly builds?: boolean;
  /** The containers that are replaced get new anonymous volumes. */
  readonly renewsVolumes?: boolean;
  /** A finished job among `services` runs again. */
  readonly repeatsJobs?: boolean;
  /** The profiles that are active afterwards, if they change. */
  readonly profiles?: readonly string[] | undefined;
  readonly values?: ValueChoice;
  readonly files?: FileChoice;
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
  };
  readonly containers: readonly ContainerFacts[];
  readonly containerName: string | null;
  /** The number of containers to keep, and the file's number if that was edited since. */
  readonly scale: number;
  readonly editedScale: number | null;
  readonly declaredScale: number;
  readonly isJob: boolean;
  /** It was not in the file at the last start, as far as is known. */
  readonly isNew: boolean;
  /** A program on this machine provides it, instead of a container. */
  readonly isProvider: boolean;
  readonly syncsFiles: boolean;
  readonly differences: readonly Difference[];
  /** Its container has a setting that neither an edit nor this shell explains, which is no reason to replace it. */
  readonly hasUnexplainedSetting: boolean;
  /** The variables whose values from an earlier shell are kept, and those whose values cannot be. */
  readonly keptVariables: readonly string[];
  readonly lostVariables: readonly string[];
  /** The volumes that it had at the last start, and that its new container will not mount. */
  readonly abandonedVolumes: readonly string[];
};

export type ProjectFacts = {
  readonly name: string;
  readonly profiles: readonly string[];
  readonly services: readonly ServiceFacts[];
  readonly orphans: readonly string[];
};

export type PlannedChange = {
  readonly container: string;
  readonly service: string;
  readonly kind: 'create' | 'replace' | 'start' | 'restart' | 'resume' | 'remove';
  /** What the container does afterwards. */
  readonly outcome: 'runs' | 'completes' | 'stopped';
  readonly differences: readonly Difference[];
};

export type ComposeCall = {
  readonly step: 'pull' | 'build' | 'create' | 'resume' | 'start' | 'restart';
  readonly input: number;
  readonly profiles: readonly string[];
  /** The arguments before the services' names. */
  readonly args: readonly string[];
  readonly services: readonly string[];
  /** What must hold before the call, because the call leaves these dependencies out. */
  readonly awaits: readonly Pick<ServiceDependency, 'service' | 'condition'>[];
  /** The call is skipped if this image has been pulled. */
  readonly unlessPulled?: string;
};

export type Blocker = { readonly code: ErrorCode; readonly message: string };

export type ProjectPlan = {
  readonly project: string;
  readonly changes: readonly PlannedChange[];
  readonly calls: readonly ComposeCall[];
  /** Sentences for the user: every change, then what is kept or cannot be kept. */
  readonly effects: readonly string[];
  /** Whether one of them says that something cannot be kept. */
  readonly hasWarnings: boolean;
  readonly blockers: readonly Blocker[];
};
