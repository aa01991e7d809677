import { close, closeSync, fdatasync, fstatSync, openSync, stat, write } from 'node:fs';
import { promisify } from 'node:util';
import { ignoreError } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';

const movedProblem = 'the file was moved or removed';

const closeFile = promisify(close);
const statFile = promisify(stat);
const writeFile = promisify(write);

/** Recording stops if more than this is waiting to be written to disk. */
const maxBacklogBytes = 16 * 2 ** 20;
const checkIntervalMs = 1_000;

/**
 * Creates a file that only its owner can read, and appends to it one write at a time. If the disk fills up or the file
 * is removed, `onError` is called once and nothing more is written.
 * @throws StackError `usage` if the file already exists or cannot be created
 */
export function createRecorderFile(
  path: string,
  onError: (error: StackError) => void,
  syncFile: (descriptor: number) => Promise<void> = promisify(fdatasync),
) {
  const descriptor = createExclusiveFile(path);
  const inode = fstatSync(descriptor).ino;
  let waiting: Uint8Array[] = [];
  let waitingBytes = 0;
  let bytes = 0;
  /** True after a failure or `close`. Nothing more is then written or reported. */
  let hasEnded = false;
  let writing: Promise<void> | null = null;
  let syncing: Promise<void> | null = null;
  let hasUnsyncedData = false;
  let closing: Promise<void> | null = null;
  const checkTimer = setInterval(() => {
    void checkFileExists();
    if (hasUnsyncedData) syncing ??= sync();
  }, checkIntervalMs);
  checkTimer.unref();

  function fail(message: string, cause?: unknown): void {
    if (hasEnded) return;
    hasEnded = true;
    waiting = [];
    onError(new StackError('precondition.recording-stopped', `stopped recording to ${path}: ${message}`, { cause }));
  }

  async function drain(): Promise<void> {
    while (waiting.length > 0 && !hasEnded) {
      const chunk = Buffer.concat(waiting);
      waiting = [];
      waitingBytes = 0;
      try {
        let offset = 0;
        while (offset < chunk.length) {
          const { bytesWritten } = await writeFile(descriptor, chunk, offset, chunk.length - offset, null);
          offset += bytesWritten;
          hasUnsyncedData = true;
        }
      } catch (error) {
        fail(describeFileError(error), error);
      }
    }
    writing = null;
  }

  /** Checks that the file still exists, because writes to a deleted file succeed but are lost. */
  async function checkFileExists(): Promise<void> {
    try {
      const { ino } = await statFile(path);
      if (ino !== inode) fail(movedProblem);
    } catch (error) {
      const isGone = (error as NodeJS.ErrnoException).code === 'ENOENT';
      fail(isGone ? movedProblem : describeFileError(error), error);
    }
  }

  /** Syncs to disk, so that a power failure loses at most the last second. Takes about 2 ms, longer on a slow disk. */
  async function sync(): Promise<void> {
    hasUnsyncedData = false;
    await syncFile(descriptor).catch((error: unknown) => fail(describeFileError(error), error));
    syncing = null;
  }

  async function finish(): Promise<void> {
    clearInterval(checkTimer);
    await writing;
    await syncing;
    if (hasUnsyncedData) await sync();
    hasEnded = true;
    await closeFile(descriptor).catch(ignoreError('close the recording file')); // write errors were already reported
  }

  return {
    get bytes() {
      return bytes;
    },
    /** Appends whole records, so only a machine crash can leave a partial one. They are synced to disk within a second. */
    append(records: Uint8Array): void {
      if (hasEnded) return;
      bytes += records.length;
      waitingBytes += records.length;
      waiting.push(records);
      if (waitingBytes > maxBacklogBytes) fail('writes to the disk have stalled');
      writing ??= drain();
    },
    /** Resolves when all data is on disk or the failure has been reported. */
    close(): Promise<void> {
      closing ??= finish();
      return closing;
    },
  };
}

function createExclusiveFile(path: string): number {
  try {
    const descriptor = openSync(path, 'wx', 0o600);
    if (fstatSync(descriptor).isFile()) return descriptor;
    closeSync(descriptor);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST')
      throw new StackError('usage.file-exists', `${path} already exists; remove it or choose another file name`);
    const message = `cannot write ${path}: ${describeFileError(error)}`;
    throw new StackError('usage.file-not-writable', message, { cause: error });
  }
  throw new StackError('usage.not-a-file', `${path} is not a regular file; specify the name of a new file`);
}

const errorMessages: Readonly<Record<string, string>> = {
  ENOENT: 'no such directory',
  EISDIR: 'it is a directory',
  ENOTDIR: 'no such directory',
  EACCES: 'permission denied',
  EPERM: 'operation not permitted',
  EROFS: 'read-only file system',
  ENOSPC: 'no space left on device',
  EDQUOT: 'disk quota exceeded',
};

export function describeFileError(error: unknown): string {
  const { code = '', message = String(error) } = error as NodeJS.ErrnoException;
  return errorMessages[code] ?? message;
}
