/** The contract for deploying the included stack, on platforms that do it without Compose. */
import type { RunSubprocess } from '../base/process/run.ts';

export type Deployer = {
  /** Creates or updates the included stack. It may not be healthy yet when this resolves. @throws StackError */
  deploy(options: DeployOptions & { readonly withBuiltImages?: WithBuiltImages }): Promise<void>;
  /** Removes the stack; with `volumes`, also its data. @throws StackError */
  remove(options: DeployOptions & { readonly volumes: boolean }): Promise<void>;
};

export type DeployOptions = { readonly signal: AbortSignal; readonly progress: StepProgress };

/** Builds those of the images that the local engine lacks, then calls `use` with a runner whose programs reach that engine. */
export type WithBuiltImages = (images: readonly string[], use: (run: RunSubprocess) => Promise<void>) => Promise<void>;

/** Receives the progress of long-running work. Each step ends when the next one begins. */
export type StepProgress = {
  step(name: string): void;
  /** Sets the step's transient status text, replacing the previous one. */
  detail(text: string): void;
  /** Prints a permanent line above the following steps. */
  note(text: string): void;
  /** Ends the step and prints its result. */
  done(text: string): void;
  /** Starts a background task that runs alongside the steps and has its own line until it is done. */
  startBackgroundTask(name: string): BackgroundProgress;
};

export type BackgroundProgress = Pick<StepProgress, 'detail' | 'note'> & {
  /** Ends the task and prints `text`, unless it is empty. */
  done(text: string): void;
};
