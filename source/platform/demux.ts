import { Duplex } from 'node:stream';
import { StackError } from '../base/errors.ts';

const headerBytes = 8;
const stdoutStreamId = 1;

/** Returns the length of the buffer's first frame, including its header. */
const readFrameLength = (buffer: Buffer): number => headerBytes + buffer.readUInt32BE(4);

export const createCutOutputError = (): StackError =>
  new StackError('closed', "the engine closed the connection before the end of a command's output");

/**
 * Wraps an exec connection as a duplex stream. Writes go to stdin unchanged; reads return stdout, extracted from frames
 * of an 8-byte header (stream, 3 zeros, length) and a payload (docs.docker.com/reference/api/engine, ContainerAttach,
 * "Stream format"). `ended` is awaited before the stream ends.
 */
export function demuxExecStream(
  connection: Duplex,
  { onStderr, ended }: { readonly onStderr?: (text: Buffer) => void; readonly ended?: () => Promise<void> } = {},
): Duplex {
  let pending: Buffer = Buffer.alloc(0);
  const duplex = new Duplex({
    allowHalfOpen: true,
    read: () => connection.resume(),
    write: (chunk, encoding, done) => void connection.write(chunk, encoding, done),
    final: (done) => void connection.end(done),
    destroy: (error, done) => {
      connection.destroy();
      done(error);
    },
  });
  connection.on('data', (chunk: Buffer) => {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    while (pending.length >= headerBytes) {
      const end = readFrameLength(pending);
      if (pending.length < end) return;

      const isStdout = pending[0] === stdoutStreamId;
      const payload = pending.subarray(headerBytes, end);
      pending = pending.subarray(end);
      if (isStdout && payload.length > 0 && !duplex.push(payload)) connection.pause();
      if (!isStdout) onStderr?.(payload);
    }
  });
  connection.on('end', () => {
    const end = () => void duplex.push(null);
    if (pending.length > 0) duplex.destroy(createCutOutputError());
    else if (ended === undefined) end();
    else ended().then(end, (error: Error) => duplex.destroy(error));
  });
  connection.on('error', (error) => duplex.destroy(error));

  // After a normal end, keep the stream alive: the reader may still have buffered data.
  connection.on('close', () => {
    if (!connection.readableEnded) duplex.destroy(new Error('the connection was closed'));
  });
  return duplex;
}

/** Collects a process's stdout and stderr in frame order, up to `limit` bytes. @throws StackError `closed` */
export async function readFramedOutput(frames: AsyncIterable<Uint8Array>, limit: number): Promise<string> {
  const texts: Buffer[] = [];
  let pending: Buffer = Buffer.alloc(0);
  let length = 0;
  for await (const chunk of frames) {
    pending = Buffer.concat([pending, chunk]);
    while (pending.length >= headerBytes && pending.length >= readFrameLength(pending)) {
      const end = readFrameLength(pending);
      texts.push(pending.subarray(headerBytes, end));
      length += end - headerBytes;
      pending = pending.subarray(end);
    }
    if (length >= limit) break; // leaving the loop destroys the stream
  }
  if (length < limit && pending.length > 0) throw createCutOutputError();
  return Buffer.concat(texts).subarray(0, limit).toString();
}
