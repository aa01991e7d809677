/**
 * A PostgreSQL connection on top of node-postgres (pg). It logs in on first use, and tries other TLS settings where
 * sslmode allows that. A server in a smart shutdown waits for all its sessions, so every open session is registered,
 * and is released (closed after its pending queries) once any connection notices the shutdown.
 */

import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TLSSocket } from 'node:tls';
import { Client } from 'pg';
import { debug } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import type { SslMode } from '../../base/ssl-modes.ts';
import type { MemberAccess, TlsSetting } from '../../model/access.ts';
import { passwordNotFoundText } from '../../model/presence.ts';
import type { Endpoint } from '../../platform/platform.ts';
import type { ProbeConnection } from '../clients/connection.ts';
import { type ConnectionPurpose, ConnectionSlot, loginRequest } from '../clients/connection-budget.ts';
import { createProbeError, errorMessageOf, missingPasswordError, systemErrorCodeOf } from '../clients/failures.ts';
import { ownStatementTag, rememberOwnRefusal, rememberOwnStatement } from '../clients/own-statements.ts';
import { loginOwnerOf, trackLogin } from '../find/login-backoff.ts';
import { guardAuthentication } from './login/authentication.ts';
import { describeLoginAttempt, describeSession, describeStatement } from './login/describe.ts';
import { type ChangedSetting, formatQuietOptions, formatSessionSetup } from './login/session-setup.ts';
import { openPostgresSocket } from './login/socket.ts';
import { isShutdownRefusal, registerOpenSession, releaseSessions } from './shutdown/open-sessions.ts';

export { escapeLiteral } from 'pg';

type Statement = string | { readonly name: string; readonly text: string };

export type PostgresClient = ProbeConnection & {
  /** Identifies the server, the role and the database. */
  readonly target: string;
  /** Connects on the first call. */
  ready(): Promise<unknown>;
  /**
   * Runs one statement. A named statement is prepared only once, except behind a pooler. Rejects with pg's error, whose
   * `code` is the SQLSTATE. Without a name and values, several statements run as one transaction, and the rows are those
   * of the first query among them. Any address may be a pooler's, so a setting must not outlast its transaction.
   */
  query<Row>(statement: Statement, values?: readonly string[]): Promise<readonly Row[]>;
  /** Whether the address is a pooler's, which may run each transaction in another session. */
  isPooled(): Promise<boolean>;
  /** Whether the server has asked for the password. One that trusts our address does not. */
  hasSentPassword?(): boolean;
  /** Whether the session has logged in with TLS. */
  isEncrypted?(): boolean;
  /** Subscribes to the server's notices of severity WARNING or higher. */
  onWarning(listener: (text: string) => void): void;
  /** Calls the listener when the server or the network closes the connection. */
  onEnd(listener: () => void): void;
  /** Returns the last period in which paws-top's limit on its own connections may have hidden a recovery. */
  readonly heldBack?: ConnectionSlot['heldBack'];
};

type PostgresLogin = Pick<
  NonNullable<MemberAccess['postgres']>,
  'credentials' | 'database' | 'pooled' | 'certificate' | 'isApplicationLogin' | 'server' | 'isLogged'
> & { readonly purpose?: ConnectionPurpose };

/** Statements that share this many leading characters count as one kind of request, as all test writes do. */
const requestKindLength = 120;

/** For each `target`: the startup options that turn statement logging off, if the server logs and lets us change that. */
const quietOptionsByTarget = new Map<string, string>();
/** The SQLSTATEs with which those options are refused: by a pooler, by an older server, and after a privilege was revoked. */
const optionRefusals = ['08P01', '42704', '42501'];

/** The protocol's Terminate message: the letter X, and its length. */
const terminateMessage = Buffer.from([0x58, 0, 0, 0, 4]);

/**
 * Opens one Postgres connection. `close` rejects its pending queries. The connection ends by itself when its server is
 * found to be shutting down, unless the caller takes that over with `onShutdown`.
 */
export function openPostgresClient(endpoint: Endpoint, login: PostgresLogin, onShutdown?: () => void): PostgresClient {
  const connection = new PostgresConnection(endpoint, login, onShutdown);
  // Return a plain object, because callers copy the client with `...`, which would lose the methods of a class.
  return {
    target: connection.target,
    ready: () => connection.ready(),
    hasSentPassword: () => connection.hasSentPassword,
    isEncrypted: () => connection.isEncrypted(),
    isPooled: () => connection.isPooled(),
    query: (statement, values) => connection.query(statement, values),
    onWarning: (listener) => connection.onWarning(listener),
    onEnd: (listener) => connection.onEnd(listener),
    heldBack: () => connection.slot.heldBack(),
    isDead: () => connection.isDead(),
    close: () => connection.close(),
  };
}

class PostgresConnection {
  hasSentPassword = false;
  readonly target: string;
  /** Whether to tag the statements as paws-top's own, and keep them out of the server's log. False for a drill's ledger. */
  readonly #isQuiet: boolean;
  /** The server announces its version during the login. */
  #majorVersion = 0;
  readonly #endpoint: Endpoint;
  readonly #login: PostgresLogin;
  readonly #onShutdown: () => void;
  readonly #sslMode: SslMode;
  /** The client certificate, or true for TLS without one. */
  readonly #certificate: TlsSetting;
  /**
   * This connection's place in paws-top's connection budget. It owns the sockets, because pg cannot close a connection
   * immediately and cannot treat TLS as optional.
   */
  readonly slot: ConnectionSlot;
  readonly #warningListeners: ((text: string) => void)[] = [];
  readonly #endListeners: (() => void)[] = [];
  /** The socket on which the login succeeded. */
  #socket: Socket | null = null;
  /** The session has failed, ended or been released, and takes no more queries. */
  #hasEnded = false;
  #pendingQueries = 0;
  /** The server is shutting down, so the connection closes as soon as no query is pending. */
  #isReleased = false;
  /** The login; null until the first use. */
  #connected: Promise<Client> | null = null;
  /** The answer of `isPooled`, which the session's first statement finds out; null until the first use. */
  #pooling: Promise<boolean> | null;

  constructor(endpoint: Endpoint, login: PostgresLogin, onShutdown?: () => void) {
    this.#endpoint = endpoint;
    this.#login = login;
    this.target = [endpoint.host, endpoint.port, login.credentials.username, login.database].join(' ');
    this.#isQuiet = !login.isLogged && login.purpose !== 'ledger';
    this.#onShutdown = onShutdown ?? (() => this.#release());
    this.#sslMode = endpoint.ssl?.mode ?? 'prefer';
    this.#certificate = endpoint.ssl?.libpq?.certificate ?? login.certificate ?? true;
    this.#pooling = login.pooled ? Promise.resolve(true) : null;
    this.slot = new ConnectionSlot({
      endpoint,
      login: `${login.credentials.username} ${login.database}`,
      purpose: login.purpose ?? 'probe',
      // Without this message, the server logs the end of every TLS connection as an error.
      terminate: () => {
        if (this.#socket?.writable) this.#socket.write(terminateMessage);
      },
    });
  }

  ready(): Promise<Client> {
    this.#connected ??= this.slot.track(loginRequest, () => this.#logIn());
    return this.#connected;
  }

  isPooled(): Promise<boolean> {
    this.#pooling ??= this.ready().then((client) => this.slot.track('pooling', () => this.#setUpSession(client)));
    return this.#pooling;
  }

  async query<Row>(statement: Statement, values: readonly string[] = []): Promise<readonly Row[]> {
    this.#pendingQueries++;
    try {
      const config = await this.#toQueryConfig(statement);
      const client = await this.ready();
      const kind = config.text.slice(0, requestKindLength);
      rememberOwnStatement(kind, config.text);
      const send = () => client.query({ ...config, text: this.#tag(config.text), values: [...values] });
      // On a destroyed socket, node-postgres rejects the statement unsent, so do not track it as a request.
      const isUnsendable = this.#hasEnded && this.#socket?.destroyed;
      const outcome = isUnsendable ? send() : this.slot.track(kind, send);
      debug?.track(
        'postgres',
        `${this.#endpoint.host}:${this.#endpoint.port} ${describeStatement(statement)}`,
        outcome,
      );

      // pg returns an array if the text has several statements.
      const results = [await outcome].flat();
      // TLS confirms a write only in the next turn of the event loop. Wait for that, because an unconfirmed write would
      // hold back the Terminate message that `close` sends.
      if (this.#socket?.writableLength) await nextTurn();
      const result = results.find(({ command }) => command === 'SELECT') ?? results[0];
      return result?.rows as Row[];
    } finally {
      this.#pendingQueries--;
      if (this.#isReleased) this.#release();
    }
  }

  onWarning(listener: (text: string) => void): void {
    this.#warningListeners.push(listener);
  }

  onEnd(listener: () => void): void {
    this.#endListeners.push(listener);
  }

  isEncrypted(): boolean {
    return this.#socket instanceof TLSSocket;
  }

  isDead(): boolean {
    return this.#hasEnded || this.slot.isClosed();
  }

  close(): void {
    // A writer's commit may be waiting for a standby, and its server process then survives the disconnect.
    const isWriter = this.slot.purpose === 'ledger' || this.slot.purpose === 'heartbeat';
    this.slot.close({ awaitsAnswer: isWriter && this.#socket !== null });
  }

  /** Closes the connection once no query is pending, so that the outcome of a running write is known. */
  #release(): void {
    this.#isReleased = true;
    if (this.#pendingQueries > 0) return;
    this.#hasEnded = true;
    this.close();
  }

  #tag(text: string): string {
    return this.#isQuiet ? ownStatementTag + text : text;
  }

  /** Runs the session's first statement (see `formatSessionSetup`). Returns whether the address is a pooler's. */
  async #setUpSession(client: Client): Promise<boolean> {
    const announcedPid = announcedPidOf(client);
    const text = formatSessionSetup({ announcedPid, majorVersion: this.#majorVersion, isQuiet: this.#isQuiet });
    rememberOwnStatement('pooling', text);
    const { rows } = await client.query<ChangedSetting>(ownStatementTag + text);
    const options = formatQuietOptions(rows);
    if (options !== '') quietOptionsByTarget.set(this.target, options);
    // The statement returns this row only if a pooler has announced another pid than the server's own.
    return rows.some(({ name }) => name === 'application_name');
  }

  async #toQueryConfig(statement: Statement) {
    const canPrepare = !(await this.isPooled());
    if (typeof statement === 'string') return { text: statement };
    // Behind a pooler, send the statement unnamed. The extended protocol still refuses a second statement in the text.
    return canPrepare ? statement : { text: statement.text, queryMode: 'extended' };
  }

  async #logIn(): Promise<Client> {
    const { credentials, database, isApplicationLogin } = this.#login;
    await this.slot.acquire();
    const owner = isApplicationLogin ? 'application' : loginOwnerOf(this.slot.purpose);
    const backoff = trackLogin(this.#endpoint, credentials, { database, owner });
    // If the server has rejected this login recently, that error is thrown again without a new attempt.
    const rejection = backoff.pendingRejection();
    const askedAt = performance.now();

    try {
      if (rejection !== null) {
        debug?.writeIfNew(
          'login',
          `${this.#endpoint.host}:${this.#endpoint.port}: not repeating a rejected login for now`,
        );
        // Connect without logging in. The server does not log that, and a failure shows that the server is gone.
        const socket = await openPostgresSocket(this.#endpoint, false, this.slot.addSocket);
        socket.destroy();
        throw rejection;
      }

      const startsWithoutTls = this.#sslMode === 'disable' || this.#sslMode === 'allow';
      const client = await this.#openWithFallback(startsWithoutTls ? false : this.#certificate);
      backoff.reset();
      return client;
    } catch (error) {
      const isNewRejection = error !== rejection && isLoginRejection(error);
      // A drill's writer (`measurement`) must retry at once after an error that a failover can cause too.
      const mayBeOutage = owner === 'measurement' && ambiguousPoolerError.test(errorMessageOf(error));
      if (isNewRejection && !mayBeOutage) backoff.recordRejection(error);
      if (isShutdownRefusal(error)) releaseSessions(this.#login.server ?? this.#endpoint, askedAt);
      // The server may come back with other passwords.
      if (systemErrorCodeOf(error) === 'ECONNREFUSED') backoff.reset();
      throw error;
    }
  }

  /** Logs in. If the server refuses the quiet startup options or this choice of TLS, tries again with others. */
  #openWithFallback(tls: TlsSetting): Promise<Client> {
    const options = this.#isQuiet ? quietOptionsByTarget.get(this.target) : undefined;
    const opening = this.#open(tls, options);
    debug?.hide(this.#login.credentials.password);
    debug?.track('postgres', describeLoginAttempt(this.#endpoint, this.#login, tls), opening, () =>
      describeSession(this.#socket),
    );

    return opening.catch((error: unknown) => {
      if (this.slot.isClosed()) throw error;
      if (options !== undefined && optionRefusals.includes(systemErrorCodeOf(error))) {
        quietOptionsByTarget.delete(this.target);
        return this.#openWithFallback(tls);
      }

      const next = tlsFallback(this.#sslMode, tls, this.#certificate, error);
      if (next === null) throw error;
      return this.#openWithFallback(next);
    });
  }

  /** Makes one attempt to log in, and registers the session if it succeeds. */
  async #open(tls: TlsSetting, options: string | undefined): Promise<Client> {
    const socket = await openPostgresSocket(this.#endpoint, tls, this.slot.addSocket);
    const isEncrypted = socket instanceof TLSSocket;
    const { channelBinding = 'disable' } = this.#endpoint.ssl?.libpq ?? {};
    const enableChannelBinding = isEncrypted && channelBinding !== 'disable';
    const client = newClient(this.#login, socket, enableChannelBinding, () => {
      this.hasSentPassword = true;
    });
    // Poolers refuse the startup parameter `options`, and pg has no setting that keeps it from sending PGOPTIONS.
    Reflect.get(client, 'connectionParameters').options = options;
    client.connection.on('parameterStatus', ({ parameterName, parameterValue }) => {
      if (parameterName === 'server_version') this.#majorVersion = Number.parseInt(parameterValue, 10);
    });

    // If the server asks for a forbidden login method, we destroy the socket. pg then sees only a lost connection, so
    // the real reason is kept here.
    let firstRefusal: StackError | undefined;
    const { ssl, isGuessed = false } = this.#endpoint;
    // Anyone can get a certificate from the system's CAs, so only the user's own CA vouches for a guessed address.
    const isVouchedFor = isEncrypted && ssl?.ca?.includes('system') === false;
    const rules = {
      ...ssl?.libpq,
      isEncrypted,
      allowsCleartext: !this.#login.isApplicationLogin,
      mayBeStranger: isGuessed && !isVouchedFor,
    };
    guardAuthentication(client.connection, rules, ({ code, message }) => {
      firstRefusal ??= new StackError(
        code,
        `refusing to log in to ${this.#endpoint.host}:${this.#endpoint.port}: ${message}`,
      );
      socket.destroy();
    });

    // node-postgres refuses all queries after this event, even if the socket is still open.
    client.on('error', () => {
      this.#hasEnded = true;
    });
    client.on('notice', ({ code, message }) => {
      // Filter by code, because the severity is localised. Informational notices have the success code 00000.
      if (code !== '00000') for (const listener of this.#warningListeners) listener(message ?? 'a warning');
    });

    await client.connect().catch((error: unknown) => {
      // Remember only paws-top's own refusals. A refusal of the application's login is evidence of its problem.
      if (!this.#login.isApplicationLogin) rememberOwnRefusal(errorMessageOf(error));
      throw firstRefusal ?? error;
    });
    if (firstRefusal !== undefined) throw firstRefusal;

    this.#socket = socket;
    const server = this.#login.server ?? this.#endpoint;
    if (!socket.destroyed) {
      const unregister = registerOpenSession(server, announcedPidOf(client), this.#onShutdown);
      socket.once('close', unregister);
    }
    client.once('end', () => {
      this.#hasEnded = true;
      for (const listener of this.#endListeners) listener();
    });
    return client;
  }
}

/** Returns the pid that was announced at the login. pg has no public property for it. */
const announcedPidOf = (client: Client): number => Number(Reflect.get(client, 'processID'));

/** The SQLSTATE class "Invalid Authorization Specification". */
const authorizationErrorClass = /^28/;
const invalidAuthorization = '28000';
const protocolViolation = '08P01';
/** PgBouncer also sends this if it loses the server during auth_query (src/objects.c), as in a failover. */
const ambiguousPoolerError = /^bouncer config error/;
const poolerRejection = /^(\w+ authentication failed|no such user|login rejected|bouncer config error)/;

/**
 * Whether the server rejected the login, so that it should not be repeated soon. A NOLOGIN error does not count
 * (InitializeSessionUserId in miscinit.c): the password was right, and the verdict must recover as soon as the role may
 * log in. PgBouncer reports all its errors as 08P01, so their text decides (src/client.c).
 */
function isLoginRejection(error: unknown): error is Error {
  const isAuthorizationError = authorizationErrorClass.test(systemErrorCodeOf(error));
  const isNoLoginRole = Reflect.get(Object(error), 'routine') === 'InitializeSessionUserId';
  return (isAuthorizationError && !isNoLoginRole) || poolerRejection.test(errorMessageOf(error));
}

/**
 * Returns what to try after the server refused `tried`: false for plaintext, true for TLS, a client certificate, or
 * null to give up. Never retries a server that failed verification.
 */
function tlsFallback(mode: SslMode, tried: TlsSetting, certificate: TlsSetting, error: unknown): TlsSetting | null {
  const code = systemErrorCodeOf(error);
  // The server rejected the client certificate (for example, because of its CA). Retry without it, because a
  // certificate is needed only if pg_hba.conf requires one.
  if (typeof tried === 'object' && /_ALERT_/.test(code)) return true;

  // As in libpq, `allow` falls back to TLS, and `prefer` falls back to plaintext after `hostssl … reject`.
  if (!tried) {
    const isPlaintextRejected = code === invalidAuthorization || code === protocolViolation;
    return mode === 'allow' && isPlaintextRejected ? certificate : null;
  }
  const isTlsRejected = code === invalidAuthorization && /SSL (on|encryption)$/.test(errorMessageOf(error));
  return mode === 'prefer' && isTlsRejected ? false : null;
}

function newClient(
  { credentials: { username, password }, database }: PostgresLogin,
  socket: Socket,
  enableChannelBinding: boolean,
  onPasswordRequest: () => void,
): Client {
  return new Client({
    user: username ?? 'postgres',
    // Pass a function, so that pg never looks for a password in the environment or in ~/.pgpass.
    password: () => {
      if (password === null) throw new Error(passwordNotFoundText);
      onPasswordRequest();
      return password;
    },
    database,
    // The socket is already secured. Without the second setting, pg would read PGSSLNEGOTIATION.
    ssl: false,
    sslnegotiation: 'postgres',
    enableChannelBinding,
    application_name: 'paws-top',
    keepAlive: true,
    stream: () => alreadyConnected(socket),
  });
}

/** pg calls `connect` on the socket and waits for the event, so simulate both for an already connected socket. */
function alreadyConnected(socket: Socket): Socket {
  socket.connect = () => {
    setImmediate(() => socket.emit('connect'));
    return socket;
  };
  return socket;
}

/** Maps SQLSTATE classes (PostgreSQL manual, appendix A) and pg's own password errors to a StackError. */
export function classifyPostgresError(error: unknown, subject: string): StackError | null {
  if (error instanceof StackError) return error;

  const code = systemErrorCodeOf(error);
  const text = errorMessageOf(error);
  if (text === passwordNotFoundText) return missingPasswordError(subject, error);
  if (authorizationErrorClass.test(code) || /SASL|password/i.test(text))
    return createProbeError('unauthorized', subject, error, text);

  // A SQLSTATE has five characters, like the system error EPIPE, but always contains a digit.
  const isSqlState = /^[0-9A-Z]{5}$/.test(code) && /\d/.test(code);
  if (isSqlState) return createProbeError('rejected', subject, error, text);
  if (/terminated|not queryable|Client was closed/i.test(text)) return createProbeError('closed', subject, error);
  return code === '' ? createProbeError('garbage', subject, error, text) : null;
}
