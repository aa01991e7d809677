/** Describes a stopped member to the start order, with a folder of this machine as its container's file system. */
import { createReadStream } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { orderStart } from '../../source/guard/start-order.ts';
import type { FileEntry, FileReading } from '../../source/platform/files.ts';
import type { Platform } from '../../source/platform/platform.ts';
import type { StoredMember } from '../../source/systems/contract/actions/start-order.ts';

async function readEntry(path: string, reading: FileReading | undefined): Promise<FileEntry | null> {
  const stats = await stat(path).catch(() => null);
  if (stats === null) return null;
  const { mode, uid, gid, mtimeMs: modifiedAt } = stats;
  const isFolder = stats.isDirectory();
  const isScanned = !isFolder && typeof reading === 'function';
  // As from the engine, the pieces do not end where pages do.
  if (isScanned) await reading(createReadStream(path, { highWaterMark: 50_000 }));
  const head = isFolder || isScanned ? Buffer.alloc(0) : await readFile(path);
  const size = isFolder ? 0 : stats.size;
  const isEmpty = (isFolder ? (await readdir(path)).length : size) === 0;
  return {
    kind: isFolder ? 'folder' : 'file',
    mode,
    uid,
    gid,
    modifiedAt,
    head,
    isEmpty,
    size,
    isWhole: !isScanned,
  };
}

/** `name` is the system's name and a digit. */
export function describeStoppedMember(
  name: string,
  root: string,
  startup: Partial<StoredMember['startup']>,
  more: Partial<StoredMember> = {},
): StoredMember {
  const system = name.startsWith('etcd') ? 'etcd' : 'patroni';
  return {
    name,
    container: name,
    project: null,
    system,
    aliases: [name],
    state: 'stopped',
    isStarted: true,
    startup: { argv: [system], env: {}, workingDirectory: '/', origin: {}, ...startup },
    run: { startedAt: 0, endedAt: 1, isCleanExit: true },
    missingVolume: null,
    readSettings: (path) => readFile(join(root, path), 'utf8').catch(() => null),
    readFiles: (paths, reading) => Promise.all(paths.map((path) => readEntry(join(root, path), reading))),
    findAccess: async () => null,
    ...more,
  };
}

/** Returns the order with each stage as one text, such as `etcd2 etcd3`. */
export async function summarizeOrder(members: readonly StoredMember[], leader: string | null = null) {
  const { stages, dangers, candidates, overwritten } = await orderStart({} as Platform, () => members, leader);
  return {
    stages: stages.map(({ containers }) => containers.join(' ')),
    refusal: dangers.map(({ text }) => text).join('\n'),
    candidates,
    overwritten,
  };
}

export const unordered = { stages: [], refusal: '', candidates: [], overwritten: [] };
