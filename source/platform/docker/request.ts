/** Sends requests to the engine's API through docker-modem, dockerode's HTTP layer. Each has a timeout, and throws StackError. */
import type { Duplex, Readable } from 'node:stream';
import type Docker from 'dockerode';
import { debug } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { withRequestTimeout } from '../../base/timeout.ts';

/** An engine API request. `operation` names it in messages, such as `list containers`. */
type Call = {
  readonly operation: string;
  readonly path: string;
  readonly query?: Readonly<Record<string, string | number | boolean>>;
  readonly timeoutMs: number;
};

/**
 * Runs one call with a timeout. On expiry the signal is aborted, and the promise rejects even if the call ignores the
 * signal (docker-modem never calls back if the engine closes the connection mid-response).
 */
export async function withEngineTimeout<T>(
  what: string,
  timeoutMs: number,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const startedAt = performance.now();
  try {
    return await withRequestTimeout(run, timeoutMs, { name: 'the engine', operation: what });
  } catch (error) {
    throw toEngineError(what, error, performance.now() - startedAt);
  }
}

export function getJson(docker: Docker, call: Call): Promise<unknown> {
  return withEngineTimeout(call.operation, call.timeoutMs, async (signal) => {
    const stream = await openStream(docker, call, signal);
    const body = await readAll(stream, Number.POSITIVE_INFINITY);
    const text = body.toString();
    try {
      return JSON.parse(text) as unknown;
    } catch (cause) {
      throw new StackError('garbage', `the engine sent invalid JSON (${call.operation})`, { cause });
    }
  });
}

/** Sends a GET request and returns the body; stops reading once `limit` bytes have arrived. */
export function getBytes(docker: Docker, call: Call, limit: number): Promise<Buffer> {
  return withEngineTimeout(call.operation, call.timeoutMs, async (signal) =>
    readAll(await openStream(docker, call, signal), limit),
  );
}

/** Sends a GET request for a stream. The timeout applies only until the stream starts; `signal` ends it. */
export async function getStream(docker: Docker, call: Call, signal: AbortSignal): Promise<Readable> {
  return withEngineTimeout(call.operation, call.timeoutMs, (expired) =>
    openStream(docker, call, AbortSignal.any([signal, expired])),
  );
}

/** A request that changes state or starts a stream. `body` is sent as JSON. */
type MutatingCall = Call & { readonly method: 'POST' | 'DELETE'; readonly body?: object };

/** Sends a POST or DELETE and returns the JSON response, or null if it is empty. 304 (not modified) is not an error. */
export async function sendMutatingRequest(docker: Docker, command: MutatingCall): Promise<unknown> {
  return withEngineTimeout(command.operation, command.timeoutMs, async (signal) => {
    const response = await dial(docker, { ...toModemOptions(command), abortSignal: signal });
    // docker-modem parses a JSON body, and returns any other body as a Buffer.
    return Buffer.isBuffer(response) ? null : response;
  });
}

/** Sends a POST that returns a stream. The stream must start within the timeout; the caller closes it. */
export function postForStream(docker: Docker, command: MutatingCall): Promise<Readable> {
  return withEngineTimeout(command.operation, command.timeoutMs, async (signal) => {
    return (await dial(docker, { ...toModemOptions(command), isStream: true, abortSignal: signal })) as Readable;
  });
}

/** Sends a POST after which the connection carries a process's input and output. The caller closes it. */
export function postForConnection(docker: Docker, command: MutatingCall): Promise<Duplex> {
  return withEngineTimeout(command.operation, command.timeoutMs, async (signal) => {
    return (await dial(docker, {
      ...toModemOptions(command),
      isStream: true,
      hijack: true,
      // Without a body, docker-modem sends an empty chunk, which Podman passes on to the process.
      file: Buffer.alloc(0),
      abortSignal: signal,
    })) as Duplex;
  });
}

function toModemOptions({ method, path, query = {}, body = {} }: MutatingCall): ModemRequest & { statusCodes: object } {
  const options = { _query: { ...query }, _body: body }; // docker-modem omits an empty body
  // docker-modem appends the query only to a path that has a question mark.
  const requestPath = Object.keys(query).length === 0 ? path : `${path}?`;
  return { method, path: requestPath, options, statusCodes: commandStatusCodes };
}

/** In docker-modem's tables of status codes, `true` means success, and a string is the reason for an error. */
const errorStatusCodes = {
  400: 'bad parameter',
  403: 'forbidden',
  404: 'not found',
  409: 'conflict',
  500: 'server error',
};
const commandStatusCodes = { 200: true, 201: true, 204: true, 304: true, ...errorStatusCodes };

function openStream(docker: Docker, { path, query = {} }: Call, abortSignal: AbortSignal): Promise<Readable> {
  const options = { ...query };
  const statusCodes = { 200: true, ...errorStatusCodes };
  const request = { method: 'GET', path: `${path}?`, options, abortSignal, isStream: true, statusCodes };
  return dial(docker, request) as Promise<Readable>;
}

/** `options` holds the query and the body. */
type ModemRequest = { readonly method: string; readonly path: string; readonly options: object };

function dial<Request extends ModemRequest>(docker: Docker, request: Request): Promise<unknown> {
  const modem = docker.modem as Docker['modem'] & { dial(options: object, done: Done): void };
  const outcome = new Promise((resolve, reject) => {
    modem.dial(request, (error, response) => (error === null ? resolve(response) : reject(error)));
  });
  debug?.track('docker', describeRequest(request), outcome);
  return outcome;
}

type Done = (error: Error | null, response: unknown) => void;

/** Of the query, only the path of a file in a container is shown. */
function describeRequest({ method, path, options }: ModemRequest): string {
  const file = 'path' in options ? ` for ${options.path}` : '';
  const barePath = path.replace(/\?$/, '');
  const pathWithShortId = barePath.replace(/\b([\da-f]{12})[\da-f]{52}\b/, '$1');
  return `${method} ${pathWithShortId}${file}`;
}

async function readAll(stream: Readable, limit: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    length += chunk.length;
    if (length >= limit) break; // leaving the loop destroys the stream
  }
  return Buffer.concat(chunks);
}

/** Converts any error from an engine call to a StackError. The engine's original message is kept in `cause`. */
export function toEngineError(what: string, error: unknown, tookMs: number): StackError {
  if (error instanceof StackError) return error;

  const { code, statusCode } = error as { code?: string; statusCode?: number };
  const options = { cause: error, tookMs };
  if (statusCode === 404) return new StackError('rejected.not-found', `${what}: not found`, options);
  if (statusCode === 409)
    return new StackError('not-running', `the container's state does not allow this (${what})`, options);
  if (statusCode !== undefined) return new StackError('rejected', `the engine rejected the request (${what})`, options);
  if (code === 'EACCES' || code === 'EPERM')
    return new StackError('not-permitted.socket', 'permission denied on the container engine', options);
  if (unreachableCodes.includes(code ?? ''))
    return new StackError('no-engine', 'cannot connect to the engine', options);
  if (code?.startsWith('HPE_')) return new StackError('garbage', `the engine sent invalid HTTP (${what})`, options);
  return new StackError('closed', `the engine closed the connection before it answered (${what})`, options);
}

const unreachableCodes = ['ENOENT', 'ECONNREFUSED', 'ENOTFOUND', 'EHOSTUNREACH', 'ENETUNREACH', 'EAI_AGAIN', 'ENOTDIR'];
