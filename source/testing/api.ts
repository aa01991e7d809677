/// <reference lib="esnext.disposable" />
// The type declarations of `paws-top/test`. The build ships this file as it is, so it has no code and no imports.

/** Selects the stack. Without options, it is the project of the current folder; see "Which stack" in `paws-top help own-project`. */
export type StackOptions = {
  readonly project?: string;
  readonly cluster?: string;
  /** A container engine, such as `ssh://box`. */
  readonly host?: string;
  readonly config?: string;
  /** Further arguments of the command: any flag, an address, or a fault's option such as `delay=200ms`. */
  readonly args?: readonly string[];
  readonly cwd?: string;
};

/** Calling a function confirms its fault, as `--yes` does. Anything more dangerous needs its own option. */
export type SafetyOptions = {
  readonly yesRemote?: boolean;
  readonly allowDataLoss?: boolean;
  readonly allowSplitBrain?: boolean;
};

export type FaultOptions = StackOptions &
  SafetyOptions & {
    /** After this long, the fault is undone and `release` rejects. The default is `10m`. */
    readonly timeout?: string;
  };

export type DrillOptions = StackOptions &
  SafetyOptions & {
    /** A URL of the application to check during the drill. */
    readonly app?: string;
  };

export type HeldFault = AsyncDisposable & {
  readonly stack: string;
  readonly fault: string;
  /** The names of the affected members. */
  readonly targets: readonly string[];
  /** What may surprise the test, such as a host port that changes. Each is also emitted as a process warning. */
  readonly warnings: readonly string[];
  /** Times in ISO 8601. */
  readonly confirmedAt: string;
  readonly expiresAt: string;
  /** Undoes the fault and waits until the stack has recovered. Rejects if that fails, or if the fault ended early. */
  release(): Promise<void>;
};

/** A variable is absent if the stack lacks its system, or if this machine cannot reach it. */
export type StackEnvironment = {
  readonly DATABASE_URL?: string;
  readonly REDIS_URL?: string;
  readonly [name: string]: string | undefined;
};

/** The main fields of `paws-top drill --json`. The others are present too. */
export type DrillReport = {
  readonly drill: string;
  readonly verdict: 'passed' | 'failed' | 'inconclusive' | 'not-run';
  readonly why: string;
  readonly healed: boolean;
  readonly systems: readonly {
    readonly system: string;
    readonly outageMs: number | null;
    /** `lost` is null if the writes could not be read back. */
    readonly writes: { readonly lost: number | null };
  }[];
};

export type RelayOptions = StackOptions &
  Pick<SafetyOptions, 'yesRemote'> & {
    /** `HOST`, `PORT` or `HOST:PORT`. The default is a free port on loopback. */
    readonly listen?: string;
  };

/** A port of its own that leads to the server. Its faults affect no other client. */
export type Relay = AsyncDisposable & {
  /** It contains the password, and stays the same through every fault. */
  readonly url: string;
  readonly host: string;
  readonly port: number;
  readonly variables: StackEnvironment;
  /** An outage affects all connections; the other faults only those that are open now. */
  hold(fault: 'outage' | 'demotion' | 'blackhole'): Promise<AsyncDisposable & { release(): Promise<void> }>;
  /** The next statement that contains these words, in any case, runs; its connection then closes without the answer. */
  loseAnswer(text: string): Promise<void>;
  /** The connection closes before the next statement that contains these words reaches the server. */
  cutBefore(text: string): Promise<void>;
  /** Returns how many of these cuts have happened, so that a test can assert that its statement was reached. */
  countCuts(): Promise<number>;
  /** Returns the statement that was cut last, without its values; null before the first cut. */
  lastCut(): Promise<string | null>;
  close(): Promise<void>;
};

/** A command of paws-top failed. */
export declare class PawsTopError extends Error {
  /** A stable code, such as `precondition.busy`; `paws-top help codes` describes them. */
  readonly code: string;
  constructor(code: string, message: string);
}

/**
 * Runs `paws-top break`, and resolves once the fault is confirmed. The fault is also undone if this process dies.
 * `target` is a role, a member, or a container's name, id or published address.
 */
export declare function holdFault(fault: string, target: string, options?: FaultOptions): Promise<HeldFault>;

/** Runs `paws-top env`. The result contains passwords. */
export declare function readEnvironment(options?: StackOptions): Promise<StackEnvironment>;

/** Runs one drill of `paws-top drill --list`. Resolves with its report, whatever the verdict. */
export declare function runDrill(id: string, options?: DrillOptions): Promise<DrillReport>;

/** Runs `paws-top relay` for a PostgreSQL or Redis address, or else for the stack. It ends with this process. */
export declare function startRelay(address?: string, options?: RelayOptions): Promise<Relay>;
