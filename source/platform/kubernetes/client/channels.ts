/**
 * Exec and port forwarding. Both are WebSockets whose messages begin with a channel number
 * (k8s.io/apimachinery, pkg/util/httpstream/wsstream).
 */

import { Duplex } from 'node:stream';
import { WebSocket } from 'ws';
import { StackError, shellExitCodes } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/format.ts';
import { type Api, type Call, toApiError, withCallTimeout } from './api.ts';

const v4 = 'v4.channel.k8s.io';
const v5 = 'v5.channel.k8s.io';
/** RFC 6455, section 7.4.1: the connection ended without a close frame. */
const abnormalClosure = 1006;
const execChannels = { stdin: 0, stderr: 2, status: 3, resize: 4, close: 255 };

/** Resolves with a paused socket. @throws StackError */
function openSocket(api: Api, call: Call, protocols: readonly string[]): Promise<WebSocket> {
  const connect = (options: object, givenUp: AbortSignal) =>
    new Promise<WebSocket>((resolve, reject) => {
      const socket = new WebSocket(api.urlOf(call), [...protocols], { ...options, perMessageDeflate: false });
      const fail = (error: unknown): void => {
        reject(error);
        socket.terminate();
      };

      givenUp.addEventListener('abort', () => socket.terminate());
      // A healthy API server also hangs up if its own connection to the kubelet breaks.
      socket.on('error', (error: NodeJS.ErrnoException) => {
        if (error.code === 'ECONNRESET') fail(new StackError('closed', 'the API server closed the connection'));
        else fail(api.unreachableError(error));
      });
      socket.once('unexpected-response', (_, response) => void toApiError(response).then(fail, fail));
      socket.once('open', () => {
        socket.pause();
        resolve(socket);
      });
    });

  return api.authenticated(call, (options) => withCallTimeout(call, (givenUp) => connect(options, givenUp)));
}

const frame = (channel: number, data: Buffer): Buffer => Buffer.concat([Buffer.of(channel), data]);

/**
 * Creates a stream that writes to channel 0: stdin, or a forwarded port's data. The caller pushes incoming messages
 * into it. `final` is called when the writing side ends.
 */
function streamOver(socket: WebSocket, final: (done: (error?: Error) => void) => void): Duplex {
  return new Duplex({
    read: () => socket.resume(),
    // A write that fails is not reported, because the socket's `close` event ends the stream.
    write: (chunk: Buffer, _, done) => socket.send(frame(0, chunk), () => done()),
    final,
    destroy(error, done) {
      socket.terminate();
      done(error);
    },
  });
}

/** `onBroken` is awaited before the stream ends, if the connection to the pod's node broke. */
export async function openPortForward(
  api: Api,
  { pod, port, signal }: { readonly pod: string; readonly port: number; readonly signal?: AbortSignal },
  onBroken: () => Promise<unknown>,
): Promise<Duplex> {
  const call = { path: api.pathOf(`pods/${pod}/portforward`), query: { ports: port }, ...(signal && { signal }) };
  const socket = await openSocket(api, call, [v4]);
  const stream = streamOver(socket, (done) => {
    socket.close();
    done();
  });

  // Channel 0 carries the port's data, and channel 1 an error, such as a refused connection.
  const startedChannels = new Set<number>();
  let hasReportedError = false;
  socket.on('message', (message: Buffer) => {
    const channel = message[0] ?? 0;
    // The first message of each channel begins with the port number.
    const portBytes = startedChannels.has(channel) ? 0 : 2;
    const data = message.subarray(1 + portBytes);
    startedChannels.add(channel);
    if (data.length === 0) return;

    if (channel !== 0) {
      hasReportedError = true;
      socket.close();
    } else if (!stream.push(data)) socket.pause();
  });
  socket.once('close', async (code) => {
    const wasClosedByUs = hasReportedError || stream.destroyed || stream.writableEnded;
    if (code === abnormalClosure && !wasClosedByUs) await onBroken();
    stream.push(null);
  });
  return stream;
}

export type ExecRequest = {
  readonly pod: string;
  readonly container: string;
  readonly argv: readonly string[];
  readonly hasStdin?: boolean;
  readonly hasTty?: boolean;
  /** If it is not set, stderr is read from the stream like stdout. */
  readonly onStderr?: (text: Buffer) => void;
  /** Called before the stream ends. */
  readonly onExit?: (exitCode: number) => void;
};

export type ExecSession = { readonly stream: Duplex; resize(columns: number, rows: number): void };

/** Starts a process. The stream fails if it ends without an exit status. @throws StackError */
export async function openExec(api: Api, request: ExecRequest, signal?: AbortSignal): Promise<ExecSession> {
  const { pod, container, argv, hasStdin = false, hasTty = false, onStderr, onExit } = request;
  const query = { container, command: argv, stdin: hasStdin, stdout: true, stderr: !hasTty, tty: hasTty };
  const call = { path: api.pathOf(`pods/${pod}/exec`), query, ...(signal && { signal }) };
  const socket = await openSocket(api, call, [v5, v4]);

  // Only version 5 can close stdin.
  const stream = streamOver(socket, (done) => {
    if (socket.protocol === v5) socket.send(frame(execChannels.close, Buffer.of(execChannels.stdin)), () => done());
    else done(new StackError('precondition.unsupported', 'sending a file to a pod requires Kubernetes 1.30 or newer'));
  });

  let status = '';
  socket.on('message', (message: Buffer) => {
    const channel = message[0];
    const data = message.subarray(1);
    if (data.length === 0) return;
    if (channel === execChannels.status) status += data;
    else if (channel === execChannels.stderr && onStderr !== undefined) onStderr(data);
    else if (!stream.push(data)) socket.pause();
  });
  socket.once('close', () => {
    const exitCode = parseExitStatus(status);
    if (exitCode instanceof StackError) return void stream.destroy(exitCode);
    onExit?.(exitCode);
    stream.push(null);
  });

  function resize(columns: number, rows: number): void {
    const size = JSON.stringify({ Width: columns, Height: rows });
    socket.send(frame(execChannels.resize, Buffer.from(size)), () => {});
  }

  return { stream, resize };
}

/** Parses the Status object on channel 3 (k8s.io/kubelet, pkg/cri/streaming/remotecommand/exec.go). */
function parseExitStatus(status: string): number | StackError {
  if (/"status":\s*"Success"/.test(status)) return 0;

  const exitCode = /"ExitCode",\s*"message":\s*"(\d+)"/.exec(status)?.[1];
  if (exitCode !== undefined) return Number(exitCode);
  if (/executable file .*not found|no such file or directory/i.test(status)) return shellExitCodes.commandNotFound;

  const message = /"message":\s*"((?:[^"\\]|\\.)*)"/.exec(status)?.[1];
  if (message === undefined)
    return new StackError('closed', 'the connection to the container ended before its process');
  return new StackError(/is forbidden/.test(message) ? 'rejected.forbidden' : 'rejected', sanitizeLine(message));
}
