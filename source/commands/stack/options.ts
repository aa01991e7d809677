import type { RunSubprocess } from '../../base/process/run.ts';
import type { ProgressOutput, ProgressReporter } from '../../changes/progress.ts';
import type { ActionDependenciesOpener, ReadinessCheck, Session } from '../../changes/session.ts';
import type { ComposeProject } from '../../platform/compose/compose.ts';
import type { ComposeEngine } from '../../platform/compose/engine.ts';
import type { FileChoice } from '../../platform/compose/project/definitions.ts';
import type { connectPlatform } from '../../platform/connect.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { SteppedRun } from '../change/run.ts';
import type { ConsentFlags } from '../consent.ts';
import type { UpFlags } from './declaration.ts';

export type StackCommandOptions = ConsentFlags & {
  readonly project: string | null;
  readonly composeFile: string | null;
  /** The folder that the user has named. */
  readonly folder?: string | null;
  readonly env: NodeJS.ProcessEnv;
  readonly host: string | null;
  /** Receives the plan of a dry run. Everything else goes to `stderr`. */
  readonly stdout: ProgressOutput;
  readonly stderr: ProgressOutput;
  readonly color: boolean;
  /** Aborted by Ctrl+C. The command then ends within a second, and the next run resumes the work. */
  readonly signal?: AbortSignal | undefined;
  /** Opens the dependencies needed to move leadership to the remaining members. */
  readonly openDependencies: ActionDependenciesOpener;
  /** Containers may be removed although their data is lost with them. */
  readonly allowDataLoss?: boolean;
  readonly dryRun?: boolean;
  readonly readOnly?: boolean;
  readonly services?: readonly string[];
  /** Overrides for tests. */
  readonly connect?: typeof connectPlatform;
  readonly run?: RunSubprocess;
};

export type UpOptions = StackCommandOptions &
  Partial<UpFlags> & {
    /** Null means `full` for the included stack, and the active profiles for any other project. */
    readonly profile: string | null;
    /** Whether packages may be installed. */
    readonly install: boolean;
    readonly noCache?: boolean;
    /** Decides when the stack is ready. Default: when every container is healthy. */
    readonly ready?: ReadinessCheck | undefined;
    readonly timeoutMs?: number | undefined;
  };

/** The context of `up` once its engine and its project are known. */
export type UpContext = Omit<UpOptions, 'project'> &
  Pick<Session, 'assertMayChange'> & {
    readonly project: ComposeProject;
    readonly progress: ProgressReporter;
    readonly setup: ComposeEngine;
    readonly files: FileChoice;
    /** All containers of the engine, as they were just listed. */
    readonly containers: readonly ContainerDetails[];
    readonly stepped: SteppedRun;
  };
