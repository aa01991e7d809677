/** A scripted API server, and proxies that lead only to it, on the loopback. All are closed when the test ends. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { onTestFinished, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import type { StackError } from '../../../source/base/errors.ts';
import { type Api, createApi } from '../../../source/platform/kubernetes/client/api.ts';
import { type Env, selectTarget } from '../../../source/platform/kubernetes/client/kubeconfig.ts';
import { certificatesFor } from '../../helpers/certificates.ts';

export type Values = Readonly<Record<string, unknown>>;

export const { 'ca.pem': ca = '', 'node.pem': cert = '', 'node.key': key = '' } = certificatesFor('api.test');
export const base64 = (text: string): string => Buffer.from(text).toString('base64');
export const clientCertificate = { 'client-certificate-data': base64(cert), 'client-key-data': base64(key) };

/** Writes executable files into a new folder, and returns the folder. Objects are written as JSON. */
export function folderWith(files: Readonly<Record<string, string | object>>): string {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'paws-top-kubeconfig-')));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content), { mode: 0o700 });
  }
  return folder;
}

/** A kubeconfig whose cluster, user and context are all called `name`. */
export const kubeconfigOf = (name: string, cluster: Values, user: Values = {}, context: Values = {}): Values => ({
  'current-context': name,
  clusters: [{ name, cluster }],
  users: [{ name, user }],
  contexts: [{ name, context: { cluster: name, user: name, ...context } }],
});

/** Moves `Date.now` forward, and leaves timers alone. */
export function skipTime(ms: number): void {
  vi.setSystemTime(Date.now() + ms);
  onTestFinished(() => void vi.useRealTimers());
}

export async function listen(server: Server) {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => sockets.add(socket.on('error', () => {})));
  const start = (port: number): Promise<unknown> => once(server.listen(port, '127.0.0.1'), 'listening');
  await start(0);
  const { port } = server.address() as AddressInfo;
  const stop = (): void => {
    server.close();
    for (const socket of sockets) if (!socket.destroyed) socket.resetAndDestroy();
  };
  onTestFinished(stop);
  return { port, sockets, stop, restart: () => start(port) };
}

/** A platform's watches outlive it by 10 s. While they reconnect, their port must not go to another test's server. */
export function holdPort(port: number): void {
  const holder = createServer((socket) => socket.destroy());
  // Another process may have taken the port in this moment.
  holder.on('error', () => {});
  holder.listen(port, '127.0.0.1').unref();
  setTimeout(() => holder.close(), 30_000).unref();
}

export type Received = {
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  readonly headers: IncomingHttpHeaders;
  readonly hasCertificate: boolean;
  readonly servername: unknown;
};
export type Handler = (request: Received, response: ServerResponse) => unknown;
type Setup = { cluster?: Values; user?: Values; env?: Env; files?: Readonly<Record<string, string>> };

export const reply = (response: ServerResponse, status: number, body: unknown = {}): unknown =>
  response.writeHead(status).end(JSON.stringify(body));

/** Every WebSocket acts as a process that prints "hello" and exits with code 0. */
export async function startApiServer(handle: Handler = (_, response) => reply(response, 200)) {
  const requests: Received[] = [];
  const record = ({ url = '', headers, socket }: ServerResponse['req']): Received => {
    const { pathname: path, searchParams } = new URL(url, 'https://api.test');
    const { authorized: hasCertificate, servername } = socket as TLSSocket;
    const received = { path, query: Object.fromEntries(searchParams), headers, hasCertificate, servername };
    requests.push(received);
    return received;
  };
  const tls = { ca, cert, key, requestCert: true, rejectUnauthorized: false };
  const server = createHttpsServer(tls, (request, response) => handle(record(request), response));
  new WebSocketServer({ server }).on('connection', (socket, request) => {
    record(request);
    socket.on('error', () => {}).send(Buffer.from('\x01hello'));
    socket.send(Buffer.from('\x03{"status":"Success"}'));
    socket.close();
  });
  const listener = await listen(server);
  const lost: StackError[] = [];
  async function client({ cluster, user, env = {}, files }: Setup = {}): Promise<Api> {
    const own = { server: `https://127.0.0.1:${listener.port}`, 'certificate-authority-data': base64(ca), ...cluster };
    const kubeconfig = join(folderWith({ ...files, config: kubeconfigOf('mock', own, user) }), 'config');
    const api = await createApi(await selectTarget({ kubeconfig }, env), env, (error) => lost.push(error));
    onTestFinished(api.close);
    return api;
  }
  return { ...listener, requests, lost, client };
}

/** Records the hosts that clients ask for, but connects all of them to `port`. `status` is the answer to CONNECT. */
export async function startProxy(scheme: 'http' | 'socks5', port: number, status = 200) {
  const hosts: string[] = [];
  const tunnel = (socket: Duplex, host: string, answer: string | Buffer): void => {
    hosts.push(host);
    socket.write(answer);
    const upstream = connect(port, '127.0.0.1').on('error', () => socket.destroy());
    socket.pipe(upstream).pipe(socket);
  };
  const http = createHttpServer().on('connect', ({ url = '' }, socket) => {
    if (status === 200) tunnel(socket, url.replace(/:\d+$/, ''), 'HTTP/1.1 200 OK\r\n\r\n');
    else socket.end(`HTTP/1.1 ${status} Denied\r\ncontent-length: 0\r\n\r\n`);
  });
  // RFC 1928: a greeting, then a request with an IPv4 address (type 1) or a name.
  const socks = createServer((socket) =>
    socket.once('data', () => {
      socket.write(Buffer.of(5, 0));
      socket.once('data', (request: Buffer) => {
        const host = request[3] === 1 ? request.subarray(4, 8).join('.') : request.subarray(5, -2).toString();
        tunnel(socket, host, Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0));
      });
    }),
  );
  const listener = await listen(scheme === 'http' ? http : socks);
  return { ...listener, hosts, url: `${scheme}://127.0.0.1:${listener.port}` };
}
