import { noop } from 'cockatiel';
import { Etcd3, GRPCDeadlineExceededError, GRPCGenericError } from 'etcd3';
import { debug } from '../../../base/debug.ts';
import { StackError } from '../../../base/errors.ts';
import { nullOnFailureOrTimeout } from '../../../base/timeout.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { Endpoint } from '../../../platform/platform.ts';
import {
  createPersistentProbe,
  formatMemberWithAddress,
  type PollHints,
  type Probe,
  type ProbeConnection,
  refreshIntervalMs,
  timeRequest,
} from '../../clients/connection.ts';
import {
  createProbeError,
  errorMessageOf,
  missingPasswordError,
  systemErrorCodeOf,
  toSocketError,
} from '../../clients/failures.ts';
import { type MemberHttpClient, openMemberHttpClient } from '../../clients/http.ts';
import type { EtcdPeer, EtcdProbeResult } from '../types.ts';
import { checkTcpReachable, type ManagedGrpcChannel, openGrpcChannel } from './channel.ts';
import { createPublicStatusReader } from './public-status.ts';
import { memberListRefreshMs, memberListTimeoutMs, parseEtcdMemberList, parseEtcdStatus } from './responses.ts';

/** Token refresh interval. etcd's auth tokens expire after 5 minutes. */
const tokenRefreshMs = 240_000;

/** Opens a gRPC probe, for etcd members that require TLS or credentials or have no JSON gateway. */
export function openEtcdGrpcProbe(access: MemberAccess, timeoutMs: number): Probe<EtcdProbeResult> {
  const subject = formatMemberWithAddress(access.member.name, access.endpoint);
  let roster: readonly EtcdPeer[] | null = null;
  let memberListFetchedAt = Number.NEGATIVE_INFINITY;

  return createPersistentProbe({
    subject,
    endpoint: access.endpoint,
    timeoutMs,
    open: (endpoint) => openClient(endpoint, access, subject),
    async query(connection, hints) {
      const startedAt = performance.now();
      // Let our own timeout fire before the gRPC deadline: ours closes the connection and allows for stalls of this process.
      const deadline = Date.now() + 4 * timeoutMs;

      // grpc-js reports a failed TLS handshake only as text, so the original error is used if there is one.
      const rethrowWithTlsCause = (error: unknown): never => {
        const cause = connection.handshakeError();
        throw systemErrorCodeOf(cause) === '' ? error : toSocketError(subject, cause);
      };

      const client = await connection.ready(deadline).catch(rethrowWithTlsCause);
      const reading = timeRequest(hints, () => connection.readStatus(client, deadline, hints)).catch(
        rethrowWithTlsCause,
      );
      debug?.track('etcd', `${subject} gRPC status`, reading);

      const status = await reading;
      if (
        hints?.isThorough ||
        performance.now() - memberListFetchedAt > refreshIntervalMs(memberListRefreshMs, hints)
      ) {
        // Request the member list last: a learner rejects the request, and etcd3 then closes the connection.
        const list = client.cluster.memberList({ linearizable: false }, { deadline });
        debug?.track('etcd', `${subject} gRPC member list`, list);
        const answer = await nullOnFailureOrTimeout(list, memberListTimeoutMs(timeoutMs, startedAt));
        if (answer === null) connection.invalidate();
        else roster = parseEtcdMemberList(answer);
        memberListFetchedAt = performance.now();
      }
      return { ...status, roster };
    },
    classifyError: (error) => classifyGrpcError(error, subject),
  });
}

type Client = ProbeConnection & {
  /** Connects and logs in, unless that has been done and the token is still fresh. */
  ready(deadline: number): Promise<Etcd3>;
  readStatus(client: Etcd3, deadline: number, hints?: PollHints): Promise<EtcdProbeResult>;
  /** Marks the connection as unusable, so that the next probe reconnects. */
  invalidate(): void;
  handshakeError(): unknown;
};

/** Connects on the first call to `ready`. With credentials, it authenticates before sending any other request. */
function openClient(
  endpoint: Endpoint,
  { tls, credentials: { username, password } }: MemberAccess,
  subject: string,
): Client {
  const closing = new AbortController();
  let managedChannel: ManagedGrpcChannel | null = null;
  let client: Etcd3 | null = null;
  let isInvalid = false;
  /** Null until the login. Its `text` is null if the server has authentication disabled. */
  let token: { readonly text: string | null; readonly at: number } | null = null;
  let http: MemberHttpClient | null = null;
  /** Set once etcd has denied the status request, and used instead of it from then on. */
  let readPublicStatus: ((hints?: PollHints) => Promise<EtcdProbeResult>) | null = null;

  return {
    async ready(deadline) {
      if (client === null) {
        await checkTcpReachable(endpoint, closing.signal);
        closing.signal.throwIfAborted();
        managedChannel = openGrpcChannel(endpoint, tls);
        client = openEtcd3(endpoint, managedChannel, () => token?.text ?? null);
      }

      const needsToken = token === null || performance.now() - token.at > tokenRefreshMs;
      if (username !== null && password !== null && needsToken) {
        token = null;
        const authenticating = authenticate(client, username, password, deadline);
        debug?.track('etcd', `${subject} gRPC log in as "${username}"`, authenticating);
        token = { text: await authenticating, at: performance.now() };
      }
      return client;
    },
    async readStatus(etcd, deadline, hints) {
      if (readPublicStatus !== null) return readPublicStatus(hints);
      try {
        return parseEtcdStatus(await etcd.maintenance.status({ deadline }), subject);
      } catch (error) {
        if (!/permission denied/.test(errorMessageOf(error)) || closing.signal.aborted) throw error;
      }

      // Some versions of etcd show the status only to the root role. Fall back to what they publish over HTTP.
      http = openMemberHttpClient(endpoint, tls, subject);
      readPublicStatus = createPublicStatusReader(http, subject);
      return readPublicStatus().catch((cause: unknown) => {
        const problem = `${subject} shows its status only to the root role`;
        throw new StackError('unauthorized', `${problem}: grant it to ${username}, or upgrade etcd`, { cause });
      });
    },
    invalidate() {
      isInvalid = true;
    },
    handshakeError: () => managedChannel?.handshakeError() ?? null,
    isDead: () => isInvalid || (managedChannel?.isDead() ?? false),
    close() {
      closing.abort();
      http?.close();
      client?.close();
      managedChannel?.close();
    },
  };
}

/**
 * Returns an auth token, or null if authentication is disabled. We avoid etcd3's own `auth` option, because it opens a
 * separate connection that is never closed and retries forever once a token has expired.
 */
async function authenticate(client: Etcd3, name: string, password: string, deadline: number): Promise<string | null> {
  try {
    return (await client.auth.authenticate({ name, password }, { deadline })).token;
  } catch (error) {
    if (/authentication is not enabled/.test(errorMessageOf(error))) return null;
    throw error;
  }
}

/** Creates an etcd3 client for one member, without retries or the circuit breaker, which would hide an outage. */
function openEtcd3(endpoint: Endpoint, { channel }: ManagedGrpcChannel, token: () => string | null): Etcd3 {
  return new Etcd3({
    hosts: `${endpoint.host}:${endpoint.port}`,
    // etcd3 1.1 takes the policies of cockatiel 3, so package.json keeps that version.
    faultHandling: { host: () => noop, global: noop },
    grpcOptions: { channelOverride: channel, interceptors: [sendToken(token)] },
  });
}

type Headers = { set(name: string, value: string): void };
type Call = { start(headers: Headers, listener: unknown): void };

/** Creates a gRPC interceptor that adds the current auth token to the headers of each call. */
const sendToken =
  (token: () => string | null) =>
  (options: unknown, next: (options: unknown) => Call): Call => {
    const call = next(options);
    const start = call.start.bind(call);
    call.start = (headers, listener) => {
      const text = token();
      if (text !== null) headers.set('token', text);
      start(headers, listener);
    };
    return call;
  };

/** Classifies a gRPC error by its message and class, which are all that etcd3 preserves. */
function classifyGrpcError(error: unknown, subject: string): StackError | null {
  const text = errorMessageOf(error);
  if (error instanceof GRPCDeadlineExceededError) return createProbeError('timeout', subject, error);
  if (/user name is empty/.test(text)) return missingPasswordError(subject, error);
  if (/auth|permission denied/i.test(text)) return createProbeError('unauthorized', subject, error);
  if (/ECONNREFUSED/.test(text)) return createProbeError('refused', subject, error);
  if (/ECONNRESET|EPIPE|Connection dropped|Failed to connect|closed|GOAWAY/i.test(text))
    return createProbeError('closed', subject, error);
  if (/etcdserver:/.test(text)) return createProbeError('rejected', subject, error, text);
  if (/SSL|TLS|Protocol error/.test(text)) return createProbeError('garbage', subject, error);
  if (error instanceof GRPCGenericError) return createProbeError('garbage', subject, error, text);
  return null;
}
