import { Agent, type ClientRequest, type IncomingMessage } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { debug } from '../../base/debug.ts';
import { timeOrNull } from '../../base/fields.ts';
import { readHttpText, sendHttpRequest } from '../../base/http.ts';
import type { TlsSetting } from '../../model/access.ts';
import type { Endpoint } from '../../platform/platform.ts';
import { requireTrustedSocket } from '../../trust/certificates.ts';
import { createProbeError, errorMessageOf, systemErrorCodeOf, toTlsVerificationError } from './failures.ts';
import { reportHandshake } from './handshakes.ts';
import { memberTlsOptions } from './tls.ts';

export type HttpJsonResponse = { readonly status: number; readonly body: unknown };
export type HttpTextResponse = { readonly status: number; readonly text: string };

/** Handles one parsed line of a streamed response. If it returns a promise, reading pauses until that resolves. */
type OnLine = (line: unknown) => void | Promise<void>;

export type MemberHttpClient = {
  /** GETs a JSON document, whatever the HTTP status. Aborting `signal` destroys the socket. */
  get(path: string, signal?: AbortSignal): Promise<HttpJsonResponse>;
  getText(path: string, signal?: AbortSignal): Promise<HttpTextResponse>;
  /** GETs a page and returns the server's time from its Date header, in epoch ms; null if it has none. */
  getTime(path: string, signal?: AbortSignal): Promise<number | null>;
  post(path: string, body: unknown, signal?: AbortSignal): Promise<HttpJsonResponse>;
  postForText(path: string, body: unknown, signal?: AbortSignal): Promise<HttpTextResponse>;
  /** POSTs a form as a browser does, and returns the redirect location. */
  submit(path: string, form: string, signal?: AbortSignal): ReturnType<typeof readLocation>;
  patchForText(path: string, body: unknown, signal?: AbortSignal): Promise<HttpTextResponse>;
  /** POSTs and passes each JSON line of the response to `onLine`. Rejects on a status other than 200 or a disconnect. */
  stream(path: string, body: unknown, onLine: OnLine, signal: AbortSignal): Promise<void>;
  /** Destroys every socket, busy ones included. */
  close(): void;
};

const maxResponseBytes = 1024 * 1024;

/** Opens a keep-alive HTTP client for one member. `authorization` is called for each request; null sends no header. */
export function openMemberHttpClient(
  endpoint: Endpoint,
  tls: TlsSetting,
  subject: string,
  authorization: () => string | null = () => null,
): MemberHttpClient {
  const needsTrust = Boolean(tls && endpoint.needsTrust);
  // A resumed TLS session presents no certificate, so none is resumed if we must check the certificate ourselves.
  const agentOptions = { keepAlive: true, maxSockets: 4, ...(needsTrust && { maxCachedSessions: 0 }) };
  const agent = tls ? new TlsAgent({ ...agentOptions, ...memberTlsOptions(tls, endpoint) }) : new Agent(agentOptions);
  const protocol = tls ? 'https:' : 'http:';
  const running = new Set<ClientRequest>();

  function prepare(outgoing: ClientRequest): Promise<void> | undefined {
    running.add(outgoing);
    outgoing.once('close', () => running.delete(outgoing));
    // Make the server's certificate available to the certificate checks, once per connection.
    if (tls)
      outgoing.once(
        'response',
        ({ socket }) => outgoing.reusedSocket || reportHandshake(endpoint, socket as TLSSocket),
      );
    return needsTrust ? requireTrustedSocket(outgoing, endpoint) : undefined;
  }

  const sendRequest = <T>(
    method: 'GET' | 'POST' | 'PATCH',
    path: string,
    body: string | undefined,
    read: (incoming: IncomingMessage, subject: string) => Promise<T>,
    signal?: AbortSignal,
    extraHeaders: Readonly<Record<string, string>> = {},
  ): Promise<T> => {
    const { host, port } = endpoint;
    let status: number | undefined;

    async function exchange(): Promise<T> {
      const secret = authorization();
      const headers = { ...defaultHeaders, ...extraHeaders, ...(secret !== null && { authorization: secret }) };
      try {
        const incoming = await sendHttpRequest(
          { protocol, host, port, path },
          { method, agent, headers, body, signal, prepare },
        );
        status = incoming.statusCode;
        return await read(incoming, subject);
      } catch (error) {
        // The error codes of Node's HTTP parser begin with `HPE_`.
        if (systemErrorCodeOf(error).startsWith('HPE_'))
          throw createProbeError('garbage.not-http', subject, error, 'not HTTP');
        throw toTlsVerificationError(subject, error) ?? error;
      }
    }

    const outcome = exchange();
    debug?.track(
      'http',
      `${method} ${protocol}//${host}:${port}${path.split('?', 1)[0]}`,
      outcome,
      () => `HTTP ${status}`,
    );
    return outcome;
  };

  return {
    get: (path, signal) => sendRequest('GET', path, undefined, readJson, signal),
    getText: (path, signal) => sendRequest('GET', path, undefined, readText, signal),
    getTime: (path, signal) => sendRequest('GET', path, undefined, readTime, signal),
    post: (path, body, signal) => sendRequest('POST', path, JSON.stringify(body), readJson, signal),
    postForText: (path, body, signal) => sendRequest('POST', path, JSON.stringify(body), readText, signal),
    submit: (path, form, signal) => sendRequest('POST', path, form, readLocation, signal, formHeaders),
    patchForText: (path, body, signal) => sendRequest('PATCH', path, JSON.stringify(body), readText, signal),
    stream: (path, body, onLine, signal) =>
      sendRequest('POST', path, JSON.stringify(body), (incoming) => readLines(incoming, subject, onLine), signal),
    close() {
      for (const outgoing of running) outgoing.destroy();
      agent.destroy();
    },
  };
}

const defaultHeaders = { accept: 'application/json', 'user-agent': 'paws-top' };

const formHeaders = { 'content-type': 'application/x-www-form-urlencoded' };

async function readLocation(incoming: IncomingMessage, subject: string): Promise<{ status: number; location: string }> {
  const { status } = await readText(incoming, subject);
  return { status, location: incoming.headers.location ?? '' };
}

async function readTime(incoming: IncomingMessage, subject: string): Promise<number | null> {
  await readText(incoming, subject);
  return timeOrNull(incoming.headers.date);
}

async function readJson(incoming: IncomingMessage, subject: string): Promise<HttpJsonResponse> {
  const { status, text } = await readText(incoming, subject);
  if (status === 404) return { status, body: null }; // ignore the body of the error page
  try {
    return { status, body: JSON.parse(text) };
  } catch (error) {
    throw notJsonError(status, text, subject, error);
  }
}

async function readText(incoming: IncomingMessage, subject: string): Promise<HttpTextResponse> {
  const status = incoming.statusCode ?? 0;
  const endsOnlyByClosing = (incoming.headers['content-length'] ?? incoming.headers['transfer-encoding']) === undefined;
  // Finish as soon as the JSON is complete. Patroni sends no length, and waiting for the connection to close would cost a
  // second when containerd forwards it.
  const isEnough = (text: string) => text.length > maxResponseBytes || (endsOnlyByClosing && isWholeJson(text));
  const text = await readHttpText(incoming, isEnough);
  if (text.length > maxResponseBytes) {
    incoming.destroy();
    throw createProbeError('garbage.too-large', subject, undefined, 'more than 1 MiB');
  }

  if (status === 401) throw createProbeError('unauthorized', subject, undefined, 'HTTP 401');
  if (status === 403) throw forbiddenError(subject, text);
  return { status, text };
}

function isWholeJson(text: string): boolean {
  try {
    return /[}\]]$/.test(text) && JSON.parse(text) !== null;
  } catch {
    return false;
  }
}

/** Hints for the two causes of HTTP 403 in Patroni. Neither is a wrong password (patroni/api.py, check_access). */
const forbiddenHints: ReadonlyMap<string, string> = new Map([
  ['Access is denied', "add this machine's address to restapi.allowlist"],
  ['client certificate required', 'set ctl.certfile and ctl.keyfile to a certificate that restapi.cafile accepts'],
]);

function forbiddenError(subject: string, body: string): Error {
  const isHtml = body.trimStart().startsWith('<');
  const reason = isHtml ? '' : body.trim();
  const hint = forbiddenHints.get(reason);

  let detail = 'HTTP 403';
  if (reason) detail += `, ${reason}`;
  if (hint) detail += `; ${hint}`;
  return createProbeError('rejected.forbidden', subject, undefined, detail);
}

async function readLines(incoming: IncomingMessage, subject: string, onLine: OnLine): Promise<void> {
  if (incoming.statusCode !== 200) {
    const { status, text } = await readText(incoming, subject);
    throw createProbeError('rejected.http-status', subject, undefined, `HTTP ${status}, ${text}`);
  }

  let partialLine = '';
  incoming.setEncoding('utf8');
  for await (const chunk of incoming as AsyncIterable<string>) {
    const lines = (partialLine + chunk).split('\n');
    partialLine = lines.pop() ?? '';
    if (partialLine.length > maxResponseBytes)
      throw createProbeError('garbage.too-large', subject, undefined, 'a line exceeds 1 MiB');
    for (const line of lines) {
      if (line.trim() !== '') await onLine(parseJsonLine(line, subject));
    }
  }
}

function parseJsonLine(line: string, subject: string): unknown {
  try {
    return JSON.parse(line);
  } catch (error) {
    throw createProbeError('garbage.not-json', subject, error, 'a line of the response is not valid JSON');
  }
}

function notJsonError(status: number, text: string, subject: string, error: unknown): Error {
  // An HTTP/1.0 response may have no length, so a dropped connection looks like a truncated body.
  if (text === '' || /end of JSON|Unterminated/i.test(errorMessageOf(error)))
    return createProbeError('closed', subject, error);
  return createProbeError('garbage.not-json', subject, error, `HTTP ${status} with a body that is not JSON`);
}
