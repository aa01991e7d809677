import { isUtf8 } from 'node:buffer';
import { closeSync, constants, createReadStream, fstatSync, openSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { isatty, ReadStream } from 'node:tty';
import { getSystemErrorMap } from 'node:util';
import { StackError } from '../base/errors.ts';

const mebibyte = 2 ** 20;
/** The size limit of project files, drill files and `.env` files. */
export const maxFileBytes = mebibyte;
/** Reading from a pipe fails after this long without data. */
const pipeTimeoutMs = 30_000;

/** Reads a user's text file as UTF-8, without its byte-order mark, and with LF for CRLF. @throws StackError `usage` */
export async function readText(path: string, maxBytes = maxFileBytes): Promise<string> {
  const bytes = await readBytes(path, maxBytes);
  const text = new TextDecoder().decode(bytes).replace(/\r(?=\n|$)/g, '');
  // UTF-16 can be valid UTF-8 with NULs. After a lone CR, a parser would take the next line for part of a comment or value.
  if (isUtf8(bytes) && !/[\0\r]/.test(text)) return text;

  const line = text.split('\n').findIndex((content) => /[\0\r\uFFFD]/.test(content)) + 1;
  const problem = 'unsupported encoding or line ending; save the file as UTF-8, with LF or CRLF line endings';
  throw new StackError('usage.invalid-encoding', `${path}, line ${line}: ${problem}`);
}

/** Caches the content of pipes such as `--config <(…)`, which can be read only once but are needed on every connect. */
const pipeContents = new Map<string, Promise<Buffer>>();

/** Reads a file, pipe or device, and stops as soon as it exceeds `maxBytes`. @throws StackError `usage` */
export async function readBytes(path: string, maxBytes = maxFileBytes): Promise<Buffer> {
  try {
    return await (pipeContents.get(path) ?? openAndRead(path, maxBytes));
  } catch (error) {
    const { errno, message } = error as NodeJS.ErrnoException;
    if (errno === undefined) throw error;
    throw unreadableError(path, getSystemErrorMap().get(errno)?.[1] ?? message);
  }
}

function openAndRead(path: string, maxBytes: number): Promise<Buffer> {
  // A blocking open or read of a pipe occupies a thread that process.exit() waits for, so Ctrl+C would hang.
  const fd = openSync(path, constants.O_RDONLY | (constants.O_NONBLOCK ?? 0));
  const stats = fstatSync(fd);
  if (stats.isFile() && stats.size > maxBytes) {
    closeSync(fd);
    throw tooLargeError(path, maxBytes);
  }
  if (!stats.isFIFO() && !isatty(fd)) return collect(createReadStream(path, { fd }), path, maxBytes);

  const stream = stats.isFIFO() ? new Socket({ fd, writable: false }) : new ReadStream(fd);
  stream.setTimeout(pipeTimeoutMs, () =>
    stream.destroy(unreadableError(path, `no data for ${pipeTimeoutMs / 1000} s`)),
  );
  const bytes = collect(stream, path, maxBytes);
  pipeContents.set(path, bytes);
  return bytes;
}

async function collect(stream: Readable, path: string, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > maxBytes) throw tooLargeError(path, maxBytes);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

const unreadableError = (path: string, why: string) =>
  new StackError('usage.unreadable-file', `cannot read ${path}: ${why}`);
const tooLargeError = (path: string, maxBytes: number): StackError =>
  new StackError('usage.file-too-large', `${path} is too large: the size limit is ${maxBytes / mebibyte} MiB`);
