import { closeSync, constants, fchmodSync, fstatSync, ftruncateSync, openSync, readSync, writeFileSync } from 'node:fs';
import { StackError } from '../../base/errors.ts';
import { describeFileError } from '../../monitor/recording/recorder-file.ts';

export type DebugLogFile = {
  /** Writes at once, so that the last lines survive a crash. After a failure, it does nothing. */
  append(line: string): void;
  read(): Buffer;
};

type Options = { readonly onError: (message: string) => void; readonly maxBytes?: number };

/** The log's first line. Its start, `signature`, identifies an earlier log, which may be overwritten. */
const header =
  'paws-top debug log. Each line has a time (UTC), a topic and a text; see "paws-top help troubleshooting".\n';
const signature = 'paws-top debug log';
const gapLine = '… lines were removed here, to limit the size of this file …\n';

/** At this size, the log keeps only its start and its latest lines. */
const maxLogBytes = 10 * 2 ** 20;

/** Creates a log that only its owner can read, or replaces an earlier one. @throws StackError `usage` */
export function openDebugLogFile(path: string, { onError, maxBytes = maxLogBytes }: Options): DebugLogFile {
  const descriptor = openEmptyLog(path);
  let size = Buffer.byteLength(header);
  let hasFailed = false;

  return {
    append(line) {
      if (hasFailed) return;
      try {
        const bytes = Buffer.from(line);
        if (size + bytes.length > maxBytes) size = removeMiddle(descriptor, maxBytes);
        writeFileSync(descriptor, bytes);
        size += bytes.length;
      } catch (error) {
        hasFailed = true;
        onError(`stopped writing the debug log ${path}: ${describeFileError(error)}`);
      }
    },
    read: () => readStart(descriptor, fstatSync(descriptor).size),
  };
}

function openEmptyLog(path: string): number {
  let descriptor: number | null = null;
  try {
    // Without O_NONBLOCK, opening a device could wait for ever.
    const { O_RDWR, O_CREAT, O_APPEND, O_NONBLOCK } = constants;
    descriptor = openSync(path, O_RDWR | O_CREAT | O_APPEND | O_NONBLOCK, 0o600);
    checkIsReplaceable(descriptor, path);
    fchmodSync(descriptor, 0o600);
    ftruncateSync(descriptor);
    writeFileSync(descriptor, header);
    return descriptor;
  } catch (error) {
    if (descriptor !== null) closeSync(descriptor);
    if (error instanceof StackError) throw error;
    const message = `cannot write the debug log ${path}: ${describeFileError(error)}; choose another file`;
    throw new StackError('usage.file-not-writable', message);
  }
}

function checkIsReplaceable(descriptor: number, path: string): void {
  if (!fstatSync(descriptor).isFile())
    throw new StackError('usage.not-a-file', `${path} is not a regular file; give --debug the name of a new file`);

  const start = readStart(descriptor, signature.length).toString();
  if (start !== '' && start !== signature)
    throw new StackError('usage.file-exists', `${path} exists and is not a debug log; choose another file name`);
}

function readStart(descriptor: number, length: number): Buffer {
  const buffer = Buffer.alloc(length);
  return buffer.subarray(0, readSync(descriptor, buffer, 0, length, 0));
}

/** Keeps the start, which has the first discovery, and the latest lines. Returns the new size. */
function removeMiddle(descriptor: number, maxBytes: number): number {
  const keptBytes = Math.floor(maxBytes / 4);
  const content = readStart(descriptor, maxBytes);
  // If lines were removed before, cut at the same marker again. Both cuts are made at line breaks.
  const gapAt = content.indexOf(`\n${gapLine}`);
  const headLength = 1 + (gapAt === -1 ? content.lastIndexOf('\n', keptBytes) : gapAt);
  const tailStart = content.indexOf('\n', content.length - keptBytes) + 1;
  const tail = Buffer.concat([Buffer.from(gapLine), content.subarray(tailStart)]);

  ftruncateSync(descriptor, headLength);
  writeFileSync(descriptor, tail);
  return headLength + tail.length;
}
