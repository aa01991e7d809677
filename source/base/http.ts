/**
 * The HTTP client for members, applications, alerts and Kubernetes; only the engine has its own, in dockerode. It is
 * node:http, because `fetch` cannot check a certificate before the first byte, or connect through a given agent.
 */
import { type ClientRequest, type IncomingMessage, request as requestHttp } from 'node:http';
import { type RequestOptions, request as requestHttps } from 'node:https';
import { finished } from 'node:stream';
import type { SecureContext } from 'node:tls';
import { ignoreError } from './debug.ts';
import { withTimeout } from './wait.ts';

export type HttpRequest = RequestOptions & {
  readonly secureContext?: SecureContext | undefined;
  readonly body?: string | undefined;
  /** Nothing is written until this has resolved. If it rejects, so does the request. */
  readonly prepare?: (request: ClientRequest) => void | Promise<void>;
};

/**
 * Resolves once the response's header has arrived, whatever its status, and follows no redirect. It has no timeout, and
 * `signal` also ends the response. Rejects with Node's own error; an invalid header is thrown at once.
 */
export function sendHttpRequest(
  target: URL | Readonly<{ protocol: 'http:' | 'https:'; host: string; port: number; path: string }>,
  { body, prepare, ...options }: HttpRequest,
): Promise<IncomingMessage> {
  const open = target.protocol === 'https:' ? requestHttps : requestHttp;
  const request = target instanceof URL ? open(target, options) : open({ ...target, ...options });
  // Node.js does not set the framing headers for the body of a GET or DELETE request.
  if (body !== undefined) request.setHeader('content-length', Buffer.byteLength(body));

  return new Promise((resolve, reject) => {
    request.on('error', reject);
    const onClose = (): void => reject(Object.assign(new Error('connection closed'), { code: 'ECONNRESET' }));
    request.once('close', onClose);
    request.once('response', (response) => {
      request.off('close', onClose);
      // Node.js tells the request why a body is invalid, and the response only that it has ended early.
      request.on('error', (error) => response.complete || response.destroy(error));
      resolve(response);
    });

    Promise.resolve(prepare?.(request)).then(
      () => request.destroyed || request.end(body),
      (error: Error) => request.destroy(error),
    );
  });
}

/** Reads a body until it ends, or until `isEnough` accepts the text so far. The caller then closes the connection. */
export function readHttpText(response: IncomingMessage, isEnough = (_text: string): boolean => false): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = '';
    const onData = (chunk: string): void => {
      text += chunk;
      if (!isEnough(text)) return;
      response.off('data', onData);
      resolve(text);
    };

    response.setEncoding('utf8').on('data', onData);
    finished(response, (error) => (error ? reject(error) : resolve(text)));
  });
}

/** Returns as much of an error's body as arrives within `waitMs`, up to about `maxLength` characters. Never rejects. */
export async function peekHttpText(response: IncomingMessage, maxLength: number, waitMs: number): Promise<string> {
  let arrived = '';
  const reading = readHttpText(response, (text) => {
    arrived = text;
    return text.length > maxLength;
  });
  await withTimeout(reading, waitMs, () => {}).catch(ignoreError("read an error's body"));
  return arrived;
}

/** The value of an Authorization header. Servers compare UTF-8 bytes (RFC 7617, section 2.1; patroni/api.py). */
export const basicAuthorization = (username: string, password: string): string =>
  `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
