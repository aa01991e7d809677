/** The contract for running a relay inside the network namespace of a client's container. */
import type { Duplex } from 'node:stream';
import type { ContainerDetails } from '../container.ts';
import type { DetachUndo, SupervisedApplication } from '../faults/undo-steps.ts';

/** How long an open transaction may go on before its connection is closed, when attaching and when detaching. */
export const transactionGraceMs = 5_000;

export type HelperProcess = {
  /** Its standard input and output. The helper removes its rules as soon as its program ends. */
  readonly stream: Duplex;
  /** Returns the end of its standard error. */
  readErrors(): string;
};

export type PreparedAttachment = {
  /** Notes what runs in the client. The result must be in the journal before `startHelper` is called. */
  createUndo(options: Pick<SupervisedApplication, 'coversRestarts'>): Promise<DetachUndo>;
  /** Whether the application has exited while its container runs on, as under nodemon. A yes takes a few seconds. */
  hasApplicationExited(): Promise<boolean>;
  /** Resolves with true once that has happened, and with false if it cannot happen or the signal aborts. */
  waitForApplicationExit(signal: AbortSignal): Promise<boolean>;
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
  /** Ends the helper, verifies that its rules are gone, and restarts a client that has crashed. Returns what was done. */
  detach(undo: DetachUndo, project: string): Promise<string>;
};

/** The alternative wherever attaching is refused. */
export const withoutAttachingHint = 'start the application behind a relay instead: paws-top rehearse -- COMMAND';
