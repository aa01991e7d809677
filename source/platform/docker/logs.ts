import type { IncomingMessage } from 'node:http';
import type Docker from 'dockerode';
import { StackError } from '../../base/errors.ts';
import type { LogRange, LogStream } from '../platform.ts';
import { getStream } from './request.ts';

const timeoutMs = 5000;
const httpNotImplemented = 501;

/** Opens a container's stdout and stderr log with timestamps. The timeout applies only until the stream starts. */
export async function openContainerLog(
  docker: Docker,
  { id, tty }: { readonly id: string; readonly tty: boolean },
  range: LogRange,
  signal: AbortSignal,
): Promise<LogStream> {
  const path = `/containers/${encodeURIComponent(id)}/logs`;
  const query = { stdout: 1, stderr: 1, timestamps: 1, ...range, follow: range.follow === true ? 1 : 0 };
  const call = { operation: 'read logs', path, query, timeoutMs };
  const stream = (await getStream(docker, call, signal).catch(rethrowLogError)) as IncomingMessage;
  // Framing is inferred from the TTY: the content type shows it only if both sides use API 1.42 or newer.
  const timestampsEachPart = stream.headers['libpod-api-version'] !== undefined;
  return { stream, framed: !tty, timestampsEachPart, hold: () => holdResponse(stream) };
}

type SocketHandle = { reading?: boolean; readStop(): void };

/**
 * A paused socket goes on reading until its own buffer is full. So this stops its handle, as `pause` does for a socket
 * with `onread`, and `_read` starts it again (Node.js 26, lib/net.js). The first line still wakes the thread once, but
 * runs no code of ours, because libuv takes a socket out of its poll only then.
 */
function holdResponse(response: IncomingMessage): () => void {
  // The connection of a complete response may already serve another request.
  if (response.complete || response.destroyed) return () => {};
  const { socket } = response;
  const { _handle: handle } = socket as { _handle?: SocketHandle | null };
  if (!handle?.reading) return () => {};

  handle.reading = false;
  handle.readStop();
  return () => {
    if (!socket.destroyed) socket._read(0);
  };
}

function rethrowLogError(error: StackError): never {
  const cause = error.cause as { statusCode?: number } | undefined;
  if (cause?.statusCode !== httpNotImplemented) throw error;
  const message = "the container's logging driver does not support reading logs";
  throw new StackError('rejected.logs-unreadable', message, { cause: error.cause });
}
