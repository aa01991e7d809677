/** Requests to the API server. kubeconfig.ts says why @kubernetes/client-node is not used. */

import type { Agent, ClientRequest, IncomingMessage } from 'node:http';
import type { Agent as HttpsAgent, RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import { buffer } from 'node:stream/consumers';
import {
  checkServerIdentity,
  createSecureContext,
  type PeerCertificate,
  type SecureContext,
  type SecureContextOptions,
} from 'node:tls';
import { debug } from '../../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { sendHttpRequest } from '../../../base/http.ts';
import { withRequestTimeout } from '../../../base/timeout.ts';
import { pause, type Work } from '../../../base/wait.ts';
import { type Credentials, loadCredentials, readPem, rejectedCredentialsError } from './credentials.ts';
import { addressOf, type Env, invalidKubeconfigError, type Target, targetAt, textIn } from './kubeconfig.ts';
import { createAgent, findProxy, trustOptions } from './transport.ts';

export type Query = Readonly<Record<string, string | number | boolean | readonly string[]>>;
/** One request to the API server. */
export type Call = {
  readonly path: string;
  readonly method?: 'POST' | 'PATCH' | 'DELETE';
  readonly query?: Query;
  readonly body?: object;
  readonly patchType?: 'merge-patch+json' | 'strategic-merge-patch+json' | 'apply-patch+yaml';
  /** For `open`, it limits only the wait for the response's header. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** A POST that only asks, so it may be sent again. */
  readonly changesNothing?: true;
};

/** How the API server is reached and verified. */
type Transport = {
  readonly proxy: URL | null;
  readonly agent: Agent;
  readonly trust: SecureContextOptions;
  readonly verification: Pick<RequestOptions, 'rejectUnauthorized' | 'servername'>;
};
type LostListener = (error: StackError) => void;

const defaultTimeoutMs = 10_000;
/** While credentials are rejected, they are loaded again at most this often, because a plugin may be slow. */
const minRenewalIntervalMs = 5_000;

/** The HTTP status behind an error of this client; null if there was no response. */
export const statusCodeOf = (error: unknown): number | null =>
  (error instanceof StackError && (error as { statusCode?: number }).statusCode) || null;

/** Creates a catch handler that returns null for these HTTP statuses. */
export const nullIfStatus =
  (...statuses: readonly number[]) =>
  (error: unknown): null => {
    if (statuses.includes(statusCodeOf(error) ?? 0)) return null;
    throw error;
  };

/** Whether an error concerns the connection to the API server, and not one request. */
export const isConnectionError = (error: unknown): boolean =>
  error instanceof StackError && ['no-engine', 'not-permitted', 'usage'].includes(error.kind);

/** Credentials by the target's address. All clients share them, so that a plugin which asked the user at startup is not run again. */
const credentialCache = new Map<string, CacheEntry>();
/** `endedAt` is when the loading succeeded or failed, in epoch ms; 0 until then. */
type CacheEntry = { readonly loading: Promise<Credentials>; endedAt: number };

function cacheCredentials(address: string, loading: Promise<Credentials>): Promise<Credentials> {
  const markEnded = (): void => {
    entry.endedAt = Date.now();
  };
  const entry: CacheEntry = { loading: loading.finally(markEnded), endedAt: 0 };
  credentialCache.set(address, entry);
  return entry.loading;
}

/** Loads the credentials into the cache while a credential plugin may still use the terminal. */
export async function logInInteractively(target: Target, env: Env): Promise<void> {
  await cacheCredentials(addressOf(target), loadCredentials(target, env, true));
}

/** `onLost` receives every connection error, before the request that met it fails. */
export async function createApi(target: Target, env: Env, onLost: LostListener = () => {}): Promise<Api> {
  const { server, cluster } = target;
  const proxy = findProxy(server, env, textIn(cluster, 'proxy-url'));
  const agent = await createAgent(server, proxy);
  const trust = trustOptions(await readPem(cluster, 'certificate-authority'), env);

  const serverName = textIn(cluster, 'tls-server-name') ?? server.hostname.replace(/^\[|\]$/g, '');
  const verification = {
    rejectUnauthorized: cluster.values['insecure-skip-tls-verify'] !== true,
    servername: isIP(serverName) === 0 ? serverName : '',
  };
  // An IP address cannot be a `servername`, and behind a proxy Node.js would check for "localhost" in its place. The
  // check is set on the agent, because a request with its own check does not reuse connections.
  Object.assign((agent as HttpsAgent).options, {
    checkServerIdentity: (_: string, peer: PeerCertificate) => checkServerIdentity(serverName, peer),
  });

  debug?.writeIfNew('platform', describeTarget(target, proxy));
  return new Api(target, env, { proxy, agent, trust, verification }, onLost);
}

export class Api {
  readonly target: Target;
  readonly #address: string;
  readonly #env: Env;
  readonly #transport: Transport;
  readonly #onLost: LostListener;
  readonly #secureContexts = new WeakMap<Credentials, SecureContext>();

  constructor(target: Target, env: Env, transport: Transport, onLost: LostListener) {
    this.target = target;
    this.#address = addressOf(target);
    this.#env = env;
    this.#transport = transport;
    this.#onLost = onLost;
  }

  /** Returns the path of a collection or an object in the namespace. `group` is such as `apps/v1`. */
  pathOf(resource: string, group?: string): string {
    const root = group === undefined ? '/api/v1' : `/apis/${group}`;
    return `${root}/namespaces/${this.target.namespace}/${resource}`;
  }

  urlOf({ path, query = {} }: Call): URL {
    const { server } = this.target;
    const url = new URL(server.pathname.replace(/\/$/, '') + path, server);
    for (const [name, value] of Object.entries(query))
      for (const item of [value].flat()) url.searchParams.append(name, String(item));
    return url;
  }

  unreachableError(cause: unknown): StackError {
    const { server } = this.target;
    const { proxy } = this.#transport;
    const { code, message } = cause as NodeJS.ErrnoException;
    const why = code === 'ECONNREFUSED' ? 'connection refused' : message || code;
    const route = proxy === null ? server.host : `${server.host} through the proxy ${proxy.host}`;
    const text = `cannot connect to the API server of ${this.target.context} at ${route}: ${why}`;
    return new StackError('no-engine.kubernetes', sanitizeLine(text));
  }

  /** Resolves with a successful response, or with one that `accepts` takes. @throws StackError */
  open(call: Call, accepts = (_: IncomingMessage): boolean => false): Promise<IncomingMessage> {
    return this.authenticated(call, async (options) => {
      const response = await this.#send(call, options);
      if ((response.statusCode ?? 0) < 300 || accepts(response)) return response;
      throw await toApiError(response);
    });
  }

  async json<T>(call: Call): Promise<T> {
    const response = await this.open(call);
    const text = (await readBody(response, call)).toString();
    const looksLikeJson = /^\s*[{[]/.test(text);
    try {
      if (looksLikeJson) return JSON.parse(text);
    } catch {} // reported below
    throw new StackError('garbage.not-json', `${this.target.server.host} did not answer like a Kubernetes API server`);
  }

  /**
   * Calls `attempt` with the request options that carry the credentials. If the server rejects those, and renewing them
   * gives new ones, it calls `attempt` once more. It also reports connection errors to `onLost`.
   */
  async authenticated<T>(call: Call, attempt: (options: RequestOptions) => Promise<T>): Promise<T> {
    // The value is wrapped, so that null can only mean "401 Unauthorized".
    const sendWith = (credentials: Credentials): Promise<{ value: T } | null> => {
      const options = this.#optionsWith(credentials);
      const sending = repeatWhileBusy(call, () => attempt(options));
      debug?.track('kubernetes', describeCall(call), sending);
      return sending.then((value) => ({ value }), nullIfStatus(401));
    };

    try {
      const credentials = await this.#currentCredentials();
      const first = await sendWith(credentials);
      if (first !== null) return first.value;

      const renewed = await this.#currentCredentials(credentials);
      if (renewed === credentials) throw rejectedCredentialsError(this.target, credentials);

      const second = await sendWith(renewed);
      if (second !== null) return second.value;
      throw rejectedCredentialsError(this.target, renewed);
    } catch (error) {
      if (error instanceof StackError && isConnectionError(error)) this.#onLost(error);
      throw error;
    }
  }

  readonly close = (): void => this.#transport.agent.destroy();

  /**
   * Returns the cached credentials, and renews them if they are due or are the ones that the server has `rejected`. A
   * renewal reads the kubeconfig again, because a login in another terminal rewrites it.
   */
  async #currentCredentials(rejected?: Credentials): Promise<Credentials> {
    const cached = credentialCache.get(this.#address);
    if (cached !== undefined) {
      const loaded = await cached.loading.catch(() => null); // the error is thrown below, or by the next attempt
      // Another request began a renewal during the wait, so use its result.
      if (credentialCache.get(this.#address) !== cached) return this.#currentCredentials();

      const isUsable = loaded !== null && loaded !== rejected && Date.now() < loaded.renewAt;
      const wasJustLoaded = Math.abs(Date.now() - cached.endedAt) < minRenewalIntervalMs;
      if (isUsable || wasJustLoaded) return cached.loading;
    }

    const loading = targetAt(this.#address, this.#env)
      .catch(fallbackOnStackError(this.target))
      .then((target) => loadCredentials(target, this.#env, false));
    return cacheCredentials(this.#address, loading);
  }

  #optionsWith(credentials: Credentials): RequestOptions & { secureContext: SecureContext } {
    const { agent, trust, verification } = this.#transport;
    const { cert, key, headers } = credentials;
    const secureContext =
      this.#secureContexts.get(credentials) ?? toSecureContext({ ...trust, cert, key }, this.target);
    this.#secureContexts.set(credentials, secureContext);
    // The agent pools connections by `cert`, so a renewed certificate gets new ones.
    return { agent, secureContext, cert, ...verification, headers: { ...headers, 'user-agent': 'paws-top' } };
  }

  #send(call: Call, options: RequestOptions): Promise<IncomingMessage> {
    const { method = 'GET', body, patchType = 'json' } = call;
    const headers = { ...options.headers, ...(body && { 'content-type': `application/${patchType}` }) };

    const send = (signal: AbortSignal): Promise<IncomingMessage> => {
      let outgoing: ClientRequest | undefined;
      const prepare = (request: ClientRequest): void => {
        outgoing = request;
      };

      const request = { ...options, method, headers, body: body && JSON.stringify(body), signal, prepare };
      return sendHttpRequest(this.urlOf(call), request).catch((error: unknown) => {
        // The server may have closed an idle connection just now.
        if (outgoing?.reusedSocket && method === 'GET' && !signal.aborted) return send(signal);
        throw this.unreachableError(error);
      });
    };

    // The call's own signal must still end the response after its header has arrived.
    return withCallTimeout(call, (givenUp) => send(call.signal ? AbortSignal.any([call.signal, givenUp]) : givenUp));
  }
}

const describeCall = ({ method, path, query }: Call): string =>
  `${method ?? 'GET'} ${path}${query?.watch ? ' (watch)' : ''}`;

/** Names the kubeconfig's settings without their values. */
function describeTarget({ context, namespace, server, files, cluster, user }: Target, proxy: URL | null): string {
  const route = proxy === null ? server.origin : `${server.origin} through the proxy ${proxy.host}`;
  const settings = `the cluster sets ${Object.keys(cluster.values)}; user "${user.name}" sets ${Object.keys(user.values)}`;
  return `Kubernetes context "${context}", namespace "${namespace}", at ${route}; from ${files.join(', ')}: ${settings}`;
}

/** How often client-go repeats a request (rest/request.go, maxRetries). */
const maxRepeats = 10;

/** Retries a read after Retry-After, within the call's timeout. A write is not retried, because drills measure from it. */
async function repeatWhileBusy<T>(call: Call, attempt: () => Promise<T>): Promise<T> {
  const isRepeatable = call.method === undefined || call.changesNothing === true;
  const deadline = performance.now() + (call.timeoutMs ?? defaultTimeoutMs);
  for (let repeats = 0; ; repeats++) {
    try {
      return await attempt();
    } catch (error) {
      // An error without Retry-After gets an infinite delay, so it is always thrown.
      const { retryAfterMs = Number.POSITIVE_INFINITY } = error as { retryAfterMs?: number };
      if (!isRepeatable || repeats >= maxRepeats || performance.now() + retryAfterMs > deadline) throw error;
      await pause(retryAfterMs, call.signal);
    }
  }
}

/** @throws StackError `timeout`, or `closed` if the call's signal aborts */
export const withCallTimeout = <T>({ timeoutMs = defaultTimeoutMs, path, signal }: Call, work: Work<T>): Promise<T> =>
  withRequestTimeout(work, timeoutMs, { name: 'the API server', operation: path }, signal);

export async function readBody(response: IncomingMessage, call: Call): Promise<Buffer> {
  try {
    return await withCallTimeout(call, buffer(response));
  } catch (cause) {
    response.destroy();
    throw cause instanceof StackError
      ? cause
      : new StackError('closed', 'the API server closed the connection', { cause });
  }
}

/** Captures the value of `"message"` with its quotes, provided that it is a valid JSON string. */
const messageFieldPattern = /"message":\s*("(?:[^"\\]|\\["\\/bfnrt]|\\u[\da-f]{4})*")/i;

/** A failure's body is a Status object (Kubernetes API conventions, "Response Status Kind"), unless a proxy sent it. */
export async function toApiError(response: IncomingMessage): Promise<StackError> {
  const { statusCode = 0 } = response;
  const text = (await readBody(response, { path: '' })).toString();
  const withoutControlCharacters = text.replace(/\p{Cc}/gu, ' ');
  const quoted = messageFieldPattern.exec(withoutControlCharacters)?.[1];
  const message = sanitizeLine(quoted === undefined ? `HTTP ${statusCode}` : JSON.parse(quoted));
  const error = new StackError(statusCode === 403 ? 'rejected.forbidden' : 'rejected', message);

  const seconds = /^\d+$/.exec(response.headers['retry-after'] ?? '')?.[0];
  const isBusy = seconds !== undefined && (statusCode === 429 || statusCode >= 500);
  return Object.assign(error, { statusCode }, isBusy && { retryAfterMs: 1_000 * Number(seconds) });
}

function toSecureContext(pem: SecureContextOptions, { user }: Target): SecureContext {
  try {
    return createSecureContext(pem);
  } catch (error) {
    throw invalidKubeconfigError(
      `cannot load the certificate and key of user "${user.name}": ${(error as Error).message}`,
    );
  }
}
