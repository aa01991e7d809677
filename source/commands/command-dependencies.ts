import type { Monitor } from '../monitor/types.ts';
import type { DrillMonitor } from '../systems/kit/drills/types.ts';
import type { TextOptions } from '../text/plain-table.ts';
import type { Flags } from './flags.ts';
import type { ProgressOutput } from './stack/progress.ts';

export type CommandDependencies = {
  readonly flags: Flags;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** The command line that starts another instance of this program. */
  readonly program: readonly string[];
  readonly version: () => string;
  /** Opens an unstarted monitor of the stack. A continuous one also subscribes to the systems' notifications. */
  readonly openMonitor: (isContinuous: boolean) => Promise<Monitor>;
  /** Opens a started monitor of a project (default: from the flags) that polls twice as often as the UI. */
  readonly openDrillMonitor: (project?: string) => Promise<DrillMonitor>;
  readonly stdout: TextOptions & {
    readonly write: (text: string) => Promise<void>;
    /** For streaming output that continues until the reader closes it. */
    readonly stream: NodeJS.WritableStream;
  };
  readonly stderr: ProgressOutput;
  /** Prints an error to stderr. With `--json`, its code and message follow as one line of JSON. */
  readonly printError: (error: unknown) => Promise<void>;
  /** Whether stderr supports colour. */
  readonly color: boolean;
  /** Returns a signal that aborts when the process is interrupted. Throws a `usage` error with `--read-only`. */
  readonly createMutationSignal: () => AbortSignal;
  /** Like `createMutationSignal`, but for commands that only read: it also works with `--read-only`. */
  readonly createInterruptSignal: () => AbortSignal;
};
