/** The contract for running a relay inside the network namespace of a client's container. */
import type { Duplex } from 'node:stream';
import type { ContainerDetails } from '../container.ts';
import type { DetachUndo } from '../faults/undo-steps.ts';

export type HelperProcess = {
  /** Its standard input and output. The helper removes its rules as soon as its program ends. */
  readonly stream: Duplex;
  /** Returns the end of its standard error. */
  readErrors(): string;
};

export type PreparedAttachment = {
  /** Must be in the journal before `startHelper` is called. */
  readonly undo: DetachUndo;
  /** False while no helper has been created. An engine that rejects one would reject the undo's too. */
  isUndoNeeded(): boolean;
  /** `program` is the source of a CommonJS module for Node.js 20. */
  startHelper(program: Buffer): Promise<HelperProcess>;
  /** Ends the helper and restarts the client, which is frozen during `work`, so that it opens no connection before. */
  restartClient(work: () => Promise<void>): Promise<void>;
};

export type HelperSetUp = {
  readonly project: string;
  readonly env: NodeJS.ProcessEnv;
  readonly onStep: (text: string) => void;
  readonly signal: AbortSignal;
};

/** Each function throws StackError. */
export type ClientAttacher = {
  /** Changes nothing. Refuses with a `precondition` unless the rules would affect this container alone. */
  prepare(client: ContainerDetails, all: readonly ContainerDetails[], project: string): PreparedAttachment;
  /** Builds the helper's image, unless it is up to date. */
  setUp(options: HelperSetUp): Promise<void>;
  /** Ends the helper, verifies that its rules are gone, and starts the client if it has crashed. Returns what was done. */
  detach(undo: DetachUndo, project: string): Promise<string>;
};

/** The alternative wherever attaching is refused. */
export const withoutAttachingHint = 'start the application behind a relay instead: paws-top rehearse -- COMMAND';
