/**
 * The connection to a Redis server or Sentinel that all other code builds on. It wraps ioredis, logs in, and counts
 * paws-top's own commands and errors. This file also translates Redis's errors, and parses INFO.
 */
import { connect as connectTcp, type Socket } from 'node:net';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { AbstractConnector, Redis } from 'ioredis';
import { debug } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import type { Credentials, MemberAccess } from '../../../model/access.ts';
import type { Endpoint } from '../../../platform/platform.ts';
import {
  createPersistentProbe,
  formatMemberWithAddress,
  type Probe,
  type ProbeConnection,
} from '../../clients/connection.ts';
import { type ConnectionPurpose, ConnectionSlot, loginRequest } from '../../clients/connection-budget.ts';
import {
  createProbeError,
  errorMessageOf,
  missingPasswordError,
  systemErrorCodeOf,
  toSocketError,
} from '../../clients/failures.ts';
import { reportHandshake } from '../../clients/handshakes.ts';
import { checkMemberCertificate, memberTlsOptions } from '../../clients/tls.ts';
import { loginOwnerOf, trackLogin } from '../../find/login-backoff.ts';
import { countOwnError } from './error-counts.ts';
import { countOwnCommand, countOwnSuccess } from './own-commands.ts';

export type RedisCommand = readonly [name: string, ...parameters: (string | Buffer)[]];

export type RedisClient = ProbeConnection & {
  /** Sends all commands in one write. An error reply is returned as an `Error` at its command's position, not thrown. */
  send(commands: readonly RedisCommand[]): Promise<readonly (unknown | Error)[]>;
  /** After subscribing, only PING can be sent. `onEnd` is called when the connection ends and messages stop. */
  subscribe(pattern: string, onMessage: (channel: string, message: string) => void, onEnd: () => void): Promise<void>;
  /** Subscribes to the keys that CLIENT TRACKING reports. Null stands for all keys, as after FLUSHDB. */
  followChangedKeys?(onChanged: (keys: readonly string[] | null) => void): Promise<void>;
  /** Calls the listener when the server or the network closes the connection. */
  onEnd(listener: () => void): void;
  readonly heldBack?: ConnectionSlot['heldBack'];
};

type SocketSource = { readonly openSocket: () => Socket };

/** Makes ioredis use our socket, which the connection budget counts and closes. ioredis passes its options in. */
class SocketConnector extends AbstractConnector {
  readonly #source: SocketSource;

  constructor(options: unknown) {
    super(0);
    this.#source = options as SocketSource;
  }

  async connect(): Promise<Socket> {
    const socket = this.#source.openSocket();
    // The base class closes this stream when a reply cannot be parsed.
    this.stream = socket;
    return socket.once('error', (error) => {
      this.firstError = error;
    });
  }
}

/**
 * The ioredis features that would hide an outage (queueing, resending, retrying, reconnecting) are disabled. RESP2 is
 * sufficient here and saves the HELLO command.
 */
function createRedis(endpoint: Endpoint, { tls }: MemberAccess, slot: ConnectionSlot, timeoutMs: number) {
  const { host, port } = endpoint;

  function openSocket(): Socket {
    const socket = tls ? connectTls({ host, port, ...memberTlsOptions(tls, endpoint) }) : connectTcp({ host, port });
    slot.addSocket(socket);
    // Slightly longer than the caller's timeout, so that the caller's fires first.
    socket.setTimeout(timeoutMs + 50, () => {
      redis.emit('error', Object.assign(new Error('connect ETIMEDOUT'), { code: 'ETIMEDOUT' }));
      slot.close();
    });
    return socket.once(tls ? 'secureConnect' : 'connect', () => socket.setTimeout(0));
  }

  const connector = { Connector: SocketConnector, openSocket };
  const redis = new Redis({
    ...connector,
    // This makes ioredis wait for the handshake.
    ...(tls ? { tls: {} } : {}),
    protocol: 2,
    lazyConnect: true,
    connectTimeout: 0,
    enableOfflineQueue: false,
    enableReadyCheck: false,
    autoResendUnfulfilledCommands: false,
    maxRetriesPerRequest: 0,
    retryStrategy: null,
    reconnectOnError: null,
    disableClientInfo: true,
  });
  return redis;
}

/** Opens one connection to a Redis server or Sentinel. */
export function openRedisClient(
  endpoint: Endpoint,
  access: MemberAccess,
  timeoutMs: number,
  purpose: ConnectionPurpose = 'probe',
): RedisClient {
  const { tls, credentials } = access;
  // `slot` is this connection's place in the connection budget. `backoff` delays the repetition of a rejected login.
  const slot = new ConnectionSlot({ endpoint, login: credentials.username ?? '', purpose });
  const backoff = trackLogin(endpoint, credentials, { owner: loginOwnerOf(slot.purpose) });
  const redis = createRedis(endpoint, access, slot, timeoutMs);
  let firstConnectionError: Error | null = null;
  // The first command connects and logs in. All others await the same promise.
  let connected: Promise<void> | null = null;

  // ioredis always rejects with "Connection is closed"; only this event carries the real cause.
  redis.on('error', (error: Error) => {
    firstConnectionError ??= error;
    // The server may come back with other passwords.
    if (systemErrorCodeOf(error) === 'ECONNREFUSED') backoff.reset();
  });

  /** Sends the commands, and counts them, so that paws-top's share can be subtracted from the server's statistics. */
  const sendAndCount = async (commands: readonly RedisCommand[]): Promise<readonly (unknown | Error)[]> => {
    for (const [name] of commands) countOwnCommand(access.member.name, name);
    // ioredis would take over a transaction that begins with its own `multi` method.
    const calls = commands.map((command) => (command[0] === 'multi' ? ['call', ...command] : [...command]));
    const outcome = redis.pipeline(calls).exec();
    debug?.track(
      'redis',
      `${endpoint.host}:${endpoint.port} ${commands.map(describeCommand).join(', ')}`,
      outcome,
      describeReplies,
    );
    const results = (await outcome) ?? [];
    for (const [index, [name]] of commands.entries()) {
      const [error, reply] = results[index] ?? [];
      if (error != null && isReply(error)) countOwnError(endpoint, name, error);
      if (error === null && reply !== 'QUEUED') countOwnSuccess(access.member.container, name);
    }
    return results.map(([error, reply]) => error ?? reply);
  };

  function closeAndThrow(error: Error): never {
    firstConnectionError ??= error;
    slot.close();
    throw error;
  }

  // Send AUTH and SETNAME ourselves: ioredis sets the name too early, and prints a warning if no password is needed.
  const handshake = async () => {
    if (tls) await checkMemberCertificate(redis.stream as TLSSocket, endpoint).catch(closeAndThrow);
    if (tls) reportHandshake(endpoint, redis.stream as TLSSocket);
    // If the server has rejected this login recently, that error is thrown again without a new attempt.
    const rejection = backoff.pendingRejection();
    if (rejection !== null) throw rejection;

    const auth = buildAuthCommands(credentials);
    const [reply] = await sendAndCount([...auth, ['client', 'setname', 'paws-top']]);
    if (!(reply instanceof Error)) return backoff.reset();
    if (isDenied(reply)) throw reply;
    // Without a password, the error is that of SETNAME, which is allowed to fail.
    if (auth.length === 0) return backoff.reset();

    // If AUTH is renamed, the server quotes the password in its error (redis src/server.c, commandCheckExistence).
    reply.message = reply.message.replace(/, with args beginning with.*/s, '');
    if (/^(WRONGPASS|ERR invalid password)/.test(reply.message)) backoff.recordRejection(reply);
    const isPasswordUnneeded = /without any password|no password is set/.test(reply.message);
    if (!isPasswordUnneeded) throw reply;
  };

  const connect = async (): Promise<void> => {
    await slot.acquire();
    const connecting = redis.connect();
    debug?.hide(credentials.password);
    debug?.track(
      'redis',
      `${endpoint.host}:${endpoint.port} connect ${tls ? 'with' : 'without'} TLS, for the user "${credentials.username ?? 'default'}"`,
      connecting.catch((error: unknown) => Promise.reject(firstConnectionError ?? error)),
    );
    return connecting.then(handshake);
  };

  return {
    async send(commands) {
      try {
        connected ??= slot.track(loginRequest, connect);
        await connected;
        const kind = commands.map(([name]) => name).join();
        return await slot.track(kind, () => sendAndCount(commands).then(throwIfConnectionFailed));
      } catch (error) {
        if (error instanceof Error && isReply(error)) throw error;
        throw firstConnectionError ?? error;
      }
    },
    async subscribe(pattern, onMessage, onEnd) {
      connected ??= slot.track(loginRequest, connect);
      await connected;
      redis.on('pmessage', (_pattern: string, channel: string, message: string) => onMessage(channel, message));
      redis.once('end', onEnd);
      await slot.track('psubscribe', () => redis.psubscribe(pattern));
    },
    async followChangedKeys(onChanged) {
      connected ??= slot.track(loginRequest, connect);
      await connected;
      // This message is a list, which only the event for buffers passes on unchanged.
      redis.on('messageBuffer', (_channel, keys: unknown) => onChanged(Array.isArray(keys) ? keys.map(String) : null));
      await slot.track('subscribe', () => redis.subscribe('__redis__:invalidate'));
    },
    onEnd: (listener) => void redis.once('end', listener),
    heldBack: () => slot.heldBack(),
    isDead: () => slot.isClosed() || redis.status === 'end' || redis.status === 'close',
    close: () => slot.close(),
  };
}

function throwIfConnectionFailed(replies: readonly unknown[]): readonly unknown[] {
  const error = replies.find((reply) => reply instanceof Error && !isReply(reply));
  if (error !== undefined) throw error;
  return replies;
}

function buildAuthCommands({ username, password }: Credentials): readonly RedisCommand[] {
  if (password === null) return [];
  return [username === null ? ['auth', password] : ['auth', username, password]];
}

/** Only these commands are shown with their first argument, which is a subcommand. Any other may be a key or a secret. */
const hasSubcommand = /^(acl|client|cluster|config|info|latency|memory|pubsub|sentinel|slowlog)$/i;

const describeCommand = ([name, first]: RedisCommand): string =>
  (hasSubcommand.test(name) && first !== undefined ? `${name} ${first}` : name).toUpperCase();

/** Describes the replies for the debug log. An error reply is thrown, so that the log redacts what it may quote. */
function describeReplies(results: readonly (readonly [Error | null, unknown])[] | null): string {
  for (const [error] of results ?? []) if (error !== null) throw error;
  return 'ok';
}

/** Protected mode replies DENIED to remote clients and disconnects them (redis src/networking.c, acceptCommonHandler). */
const isDenied = ({ message }: Error): boolean => /^-?DENIED/.test(message);

/** Whether the error is a reply from the server rather than a connection failure. */
const isReply = (error: Error): boolean => error.name === 'ReplyError';

export function translateRedisError(error: unknown, subject: string): StackError | null {
  const text = errorMessageOf(error);
  if (error instanceof Error && isDenied(error)) {
    const why = 'rejects connections from outside its container: protected-mode requires a password';
    return new StackError('rejected.protected-mode', `${subject} ${why}`, { cause: error });
  }
  if (error instanceof Error && isReply(error)) {
    if (/^NOAUTH/.test(text)) return missingPasswordError(subject, error);
    const kind = /^(WRONGPASS|NOPERM|ERR invalid password|ERR AUTH)/.test(text) ? 'unauthorized' : 'rejected';
    return createProbeError(kind, subject, error, text);
  }
  if (/RESP type|ParserError/.test(text))
    return createProbeError('garbage', subject, error, 'not the Redis protocol (RESP)');
  if (/Connection is closed|aborted due to connection close|isn't writeable/.test(text)) {
    return createProbeError('closed', subject, error);
  }
  return toSocketError(subject, error);
}

export function parseInfoReply(text: string): ReadonlyMap<string, string> {
  const lines = text.split('\r\n').filter((line) => line !== '' && !line.startsWith('#'));
  return parseKeyValuePairs(lines, ':');
}

/** Splits each item into a name and a value at the first separator. */
export function parseKeyValuePairs(items: readonly string[], separator: string): ReadonlyMap<string, string> {
  const pairs = new Map<string, string>();
  for (const item of items) {
    const index = item.indexOf(separator);
    pairs.set(item.slice(0, index), item.slice(index + 1));
  }
  return pairs;
}

/** Sends the commands in one write and resolves with their replies. Rejects if any reply is an error. */
export type SendRedisCommands = (commands: readonly RedisCommand[]) => Promise<readonly unknown[]>;

/** Creates a probe that queries one Redis server over a persistent connection. */
export function createRedisCommandProbe<T>(
  access: MemberAccess,
  timeoutMs: number,
  query: (send: SendRedisCommands, subject: string) => Promise<T>,
): Probe<T> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openRedisClient(endpoint, access, timeoutMs),
    query(client) {
      const send: SendRedisCommands = async (commands) => {
        const replies = await client.send(commands);
        for (const reply of replies) if (reply instanceof Error) throw reply;
        return replies;
      };
      return query(send, subject);
    },
    classifyError: (error) => translateRedisError(error, subject),
  });
}
