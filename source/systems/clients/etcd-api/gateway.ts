import { StackError } from '../../../base/errors.ts';
import { recordOrEmpty, stringOrEmpty, type UnknownRecord } from '../../../base/fields.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import { formatMemberWithAddress } from '../connection.ts';
import { createProbeError, missingPasswordError, noEndpointError } from '../failures.ts';
import { type HttpJsonResponse, openMemberHttpClient } from '../http.ts';

export type EtcdGateway = {
  readonly subject: string;
  /** Sends one request, such as `/v3/kv/range`, with a timeout. @throws StackError with etcd's own message */
  call(path: string, body: unknown, timeoutMs: number): Promise<UnknownRecord>;
  /**
   * Watches keys and passes each message, `{ header, events? }`, including the `created` one, to `onMessage`. Resolves
   * when etcd ends the watch. @throws StackError, or the socket error
   */
  watch(request: EtcdWatchRequest, onMessage: (result: UnknownRecord) => void): Promise<void>;
  /** Streams the member's whole database, followed by a 32-byte SHA-256 digest. @throws StackError, or the socket error */
  snapshot(onBytes: (bytes: Buffer) => Promise<void>, signal: AbortSignal): Promise<void>;
  close(): void;
};

/** The keys from `key` up to but excluding `range_end`, both in base64. Without `range_end`, only `key` itself. */
export type EtcdRange = { readonly key: string; readonly range_end?: string };
/** With `progress_notify`, etcd reports the delivered revision every ten minutes (etcd api/etcdserverpb/rpc.proto). */
export type EtcdWatchRequest = EtcdRange & { readonly start_revision?: string; readonly progress_notify?: boolean };

/** The timeout for fetching the auth token before a stream is opened. */
const streamAuthTimeoutMs = 2_000;

/**
 * A login needs a quorum (etcdserver/v3_server.go, Authenticate). Before 3.5.28, etcd answers these requests without one,
 * so they are tried without one first, and then also work during an election.
 */
const publicPaths = ['/v3/maintenance/status', '/v3/cluster/member/list'];

/** Tokens outlive their gateway, so that a reconnection during a failover needs no login. Null if etcd requires none. */
export const etcdTokens = new WeakMap<MemberAccess, string | null>();

/** etcd's messages for a missing, invalid or outdated token (api/v3rpc/rpctypes/error.go). */
const rejectedTokenPattern = /user name is empty|invalid auth token|revision of auth store is old/;

export const isTokenRejected = (error: unknown): boolean =>
  error instanceof StackError && (error.kind === 'unauthorized' || rejectedTokenPattern.test(error.message));

/** Returns a function that stores a new token for the member. Calls that overlap share one request. */
function createLogin(access: MemberAccess, post: (body: object, timeoutMs: number) => Promise<HttpJsonResponse>) {
  const { username, password } = access.credentials;
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  let request: Promise<void> | null = null;

  async function logIn(timeoutMs: number): Promise<void> {
    if (username === null || password === null) return;
    etcdTokens.set(access, parseLoginAnswer(await post({ name: username, password }, timeoutMs), subject));
  }

  return (timeoutMs: number): Promise<void> => {
    request ??= logIn(timeoutMs).finally(() => {
      request = null;
    });
    return request;
  };
}

/** Returns the token, or null if authentication is disabled. @throws StackError, `unauthorized` for a wrong password */
export function parseLoginAnswer({ status, body }: HttpJsonResponse, subject: string): string | null {
  if (status === 200) return stringOrEmpty(recordOrEmpty(body).token);
  if (status === 404) throw new StackError('rejected.no-gateway', `${subject} has no JSON gateway`);

  const text = gatewayErrorText(body);
  if (/not enabled/.test(text)) return null;
  throw /authentication failed/.test(text) ? createProbeError('unauthorized', subject) : toGatewayError(body, subject);
}

/**
 * Opens a client for one member's JSON gateway, with optional TLS and credentials (etcd-io/website,
 * dev-guide/api_grpc_gateway). It logs in when a request needs that.
 */
export function openEtcdGateway(access: MemberAccess): EtcdGateway {
  const { credentials, endpoint, tls } = access;
  const subject = formatMemberWithAddress(access.member.name, endpoint);
  if (endpoint === null) throw noEndpointError(subject);

  const closing = new AbortController();
  const client = openMemberHttpClient(endpoint, tls, subject, () => etcdTokens.get(access) ?? null);

  const post = (path: string, body: unknown, timeoutMs: number): Promise<HttpJsonResponse> =>
    withRequestTimeout((signal) => client.post(path, body, signal), timeoutMs, subject, closing.signal);

  const login = createLogin(access, (body, timeoutMs) => post('/v3/auth/authenticate', body, timeoutMs));

  /** Runs a request with a token. etcd applies no request whose token it rejects, so that is repeated with a new one. */
  async function withToken<T>(timeoutMs: number, send: () => Promise<T>, isPublic = false): Promise<T> {
    if (!isPublic && !etcdTokens.has(access)) await login(timeoutMs);
    try {
      return await send();
    } catch (error) {
      if (credentials.password === null || !isTokenRejected(error)) throw error;
      etcdTokens.delete(access);
      await login(timeoutMs);
      return send();
    }
  }

  return {
    subject,
    call(path, body, timeoutMs) {
      const send = async () => {
        const answer = await post(path, body, timeoutMs);
        if (answer.status === 404) throw new StackError('rejected.no-gateway', `${subject} has no JSON gateway`);
        if (answer.status === 200) return recordOrEmpty(answer.body);
        throw toGatewayError(answer.body, subject);
      };
      return withToken(timeoutMs, send, publicPaths.includes(path));
    },
    watch: (request, onMessage) =>
      withToken(streamAuthTimeoutMs, () => {
        const onLine = (line: unknown) => {
          const result = recordOrEmpty(recordOrEmpty(line).result);
          // etcd rejects a watch's token by cancelling the watch (v3rpc/watch.go, recvLoop).
          if (rejectedTokenPattern.test(stringOrEmpty(result.cancel_reason)))
            throw createProbeError('unauthorized', subject);
          onMessage(result);
        };
        return client.stream('/v3/watch', { create_request: request }, onLine, closing.signal);
      }),
    snapshot: (onBytes, signal) =>
      withToken(streamAuthTimeoutMs, () => {
        const onLine = async (line: unknown) => {
          const { result, error } = recordOrEmpty(line);
          if (error !== undefined) {
            const detail = stringOrEmpty(recordOrEmpty(error).message);
            throw createProbeError('rejected', subject, undefined, detail);
          }
          const blob = stringOrEmpty(recordOrEmpty(result).blob);
          await onBytes(Buffer.from(blob, 'base64'));
        };
        return client.stream('/v3/maintenance/snapshot', {}, onLine, AbortSignal.any([signal, closing.signal]));
      }),
    close() {
      closing.abort();
      client.close();
    },
  };
}

export const toBase64 = (text: string): string => Buffer.from(text).toString('base64');
export const fromBase64 = (value: unknown): string => Buffer.from(stringOrEmpty(value), 'base64').toString();

/** Returns the range of all keys with a prefix. It ends at the prefix with its last byte incremented. */
export function etcdPrefixRange(prefix: string): EtcdRange {
  const end = Buffer.from(prefix);
  end[end.length - 1] = (end.at(-1) ?? 0) + 1;
  return { key: toBase64(prefix), range_end: end.toString('base64') };
}

/** Returns the range from `key` up to but excluding `until`, or only `key` if `until` is omitted. */
export const etcdKeyRange = (key: string, until?: string): EtcdRange =>
  until === undefined ? { key: toBase64(key) } : { key: toBase64(key), range_end: toBase64(until) };

/** Returns the gateway's error text, which is in `error` up to etcd 3.5 and in `message` in later versions. */
const gatewayErrorText = (body: unknown): string =>
  stringOrEmpty(recordOrEmpty(body).error) || stringOrEmpty(recordOrEmpty(body).message);

export function toGatewayError(body: unknown, subject: string): StackError {
  const text = gatewayErrorText(body);
  return /user name is empty/.test(text)
    ? missingPasswordError(subject)
    : createProbeError('rejected', subject, undefined, text);
}
