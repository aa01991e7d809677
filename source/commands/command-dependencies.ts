import type { ProgressOutput } from '../changes/progress.ts';
import type { StackScope } from '../drills/plan/scope.ts';
import type { Monitor } from '../monitor/types.ts';
import type { DrillMonitor } from '../systems/contract/drills/types.ts';
import type { TextOptions } from '../text/plain-table.ts';
import type { StartFlags } from './flags.ts';
import type { KnownStack } from './open-monitor.ts';

export type CommandDependencies<OwnFlags = unknown> = {
  readonly flags: StartFlags &
    OwnFlags & {
      /** For a command that starts a relay: the addresses as typed, with their passwords and driver options. */
      readonly typedAddresses?: readonly string[];
      /** For a command that starts a relay: the variables of `--vars-file`, which the application may read too. */
      readonly envFileVariables?: NodeJS.ProcessEnv;
    };
  readonly args: readonly string[];
  /** The command line of another program, as after `--`; empty if there is none. */
  readonly userCommand: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** The command line that starts another instance of this program. */
  readonly program: readonly string[];
  readonly version: () => string;
  /** Whether both the input and the output are a terminal. */
  readonly isInteractive: boolean;
  /** Creates a monitor without starting it. With `isContinuous`, it also subscribes to the systems' notifications. */
  readonly openMonitor: (isContinuous: boolean, project?: string, known?: KnownStack) => Promise<Monitor>;
  /** Creates and starts a fast-polling monitor for `project`, or by default for the project that the flags select. */
  readonly openDrillMonitor: (project?: string, scope?: StackScope) => Promise<DrillMonitor>;
  readonly stdout: TextOptions & {
    readonly write: (text: string) => Promise<void>;
    /** The underlying stream, for commands that keep writing until the reading process closes the pipe. */
    readonly stream: NodeJS.WritableStream;
  };
  readonly stderr: ProgressOutput;
  /** Prints an error to stderr, and returns its exit code. With `--json`, one line of JSON follows. */
  readonly printError: (error: unknown) => Promise<number>;
  /** Whether stderr supports colour. */
  readonly color: boolean;
  /** Returns a signal that aborts when the process is interrupted. Throws a `usage` error if `--read-only` is set. */
  readonly createMutationSignal: () => AbortSignal;
  /** Returns a signal that aborts when the process is interrupted. It is for commands that `--read-only` allows. */
  readonly createInterruptSignal: () => AbortSignal;
};
