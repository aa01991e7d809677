/** What a system provides so that a relay can stand between an application and its server. */

import type { Socket } from 'node:net';
import type { ClusterSearch } from '../../find/discovery-types.ts';
import type { AttachSupport } from './attach-support.ts';
import type { CommandResult, StatementEffect } from './effects.ts';
import type { RowReader } from './rows.ts';

/** An SQL statement or a command, as one execution of it passes through the relay. */
export type RelayedStatement = {
  /** The beginning of the statement. It may contain secrets. */
  readonly text: string;
  /** The server only queues the statement, as Redis does after MULTI, so the answer says nothing about its effect. */
  readonly isQueued: boolean;
  /** These two objects serve only as identities: the statements of one transaction or connection share the same one. */
  readonly transaction: object;
  readonly connection: object;
  /** One for each of the statement's commands that has ended. The session appends them. */
  readonly results: CommandResult[];
};

/**
 * Is told of each statement that passes, and decides where the relay injects a failure. `bytes` are the beginning of a
 * message, and are valid only during the call.
 */
export type StatementObserver = {
  /** Whether to close the connection instead of sending the statement to the server. */
  shouldCutBefore(statement: RelayedStatement, bytes: Buffer): boolean;
  /** Called after `shouldCutBefore`. Nothing more reaches the server on this connection until the promise resolves. */
  findDelay?(statement: RelayedStatement): Promise<void> | null;
  /** Whether to withhold the server's answer. It is called for each part; `hasData` is false for one such as "no rows". */
  shouldLoseAnswer(statement: RelayedStatement, bytes: Buffer, hasData: boolean): boolean;
  onCopyData?(statement: RelayedStatement, bytes: Buffer): void;
  /** The statement has a new result, or one of its results has been committed, rolled back or left unknown. */
  onProgress?(statement: RelayedStatement): void;
};

/** The relay's side of one connection. */
export type RelayLink = StatementObserver & {
  toServer(bytes: Buffer): void;
  toClient(bytes: Buffer): void;
  /** Takes back what was passed to `toClient` for the current chunk. */
  discardAnswers(): void;
  /** Sends what was passed on so far, and closes both sides. */
  cut(): void;
  onWriteRefused(): void;
  /** In DER; undefined if the connection to the server has no TLS. */
  readServerCertificate?(): Buffer | undefined;
  /** Reports the name under which a client library introduces itself. */
  onClientName(name: string): void;
};

/** The protocol's side of one connection. It does no I/O. The readers throw StackError `garbage`. */
export type RelaySession = {
  fromClient(chunk: Buffer): void;
  fromServer(chunk: Buffer): void;
  /** While demoted, the connection refuses writes as a replica does. */
  setDemoted(isDemoted: boolean): void;
  /** Whether closing the connection now would interrupt neither a statement nor a transaction. */
  isIdle(): boolean;
  /** No further answer will arrive. Settles the fate of the open statements. */
  end(): void;
};

export type HostAndPort = { readonly host: string; readonly port: number };

/** The server behind a relay, with the code that speaks its protocol. */
export type RelayTarget = {
  readonly server: HostAndPort;
  /** Connects without logging in. `onSocket` receives each new socket at once. */
  connect(onSocket: (socket: Socket) => void): Promise<Socket>;
  startSession(link: RelayLink): RelaySession;
  /** `bytes` are those that `shouldCutBefore` got with the statement. */
  describe(text: string, bytes: Buffer): StatementEffect;
  openRowReader(): RowReader;
  /** Returns the URL and the variables that lead a client to the relay. An undefined variable must be unset. */
  describeAccess(relay: HostAndPort): { url: string; variables: NodeJS.ProcessEnv };
};

export type RelaySource = Pick<ClusterSearch, 'address' | 'env' | 'accessOf'> & {
  /** The address as it was given, with the options that only the application's driver knows. */
  readonly text: string;
  /** The relay listens beyond loopback. */
  readonly isExposed: boolean;
};

export type RelaySupport = {
  readonly schemes: readonly string[];
  /** The variable of `paws-top env` that has the address. */
  readonly urlVariable: string;
  /** Checks that the server can be relayed. Writes nothing. @throws StackError */
  open(source: RelaySource): Promise<RelayTarget>;
  /** Its protocol must also be listed in attached-protocols.ts. */
  attach(): Promise<AttachSupport>;
};
