/** Reads the files that a Redis node would load. Functions throw StackError. */
import { posix } from 'node:path';
import type { FileEntry } from '../../../platform/files.ts';
import type { StoredMember } from '../../contract/actions/start-order.ts';
import type { DataSetup, ReadDataFiles } from '../../contract/data-rules.ts';
import { isDamagedSnapshot } from '../snapshot-checksum.ts';
import { type ReplicationPosition, readPosition, readSavedAt } from '../snapshot-keys.ts';
import { hasData, listLogNames, readLog } from '../stored-data.ts';
import { type CommandLog, parseCommands } from './append-only.ts';

export type NodeFiles = {
  /** `unknown`: the node's settings do not show where its files are, and the usual places have none. */
  readonly kind: 'empty' | 'sound' | 'damaged' | 'unknown';
  readonly bytes: number;
  readonly changedAt: number;
  /** The position of its snapshot. `isCurrent` is false if its append-only file may have got commands since. */
  readonly position: (ReplicationPosition & { readonly isCurrent: boolean }) | null;
  /** Null without an append-only file, or if that is too large to read. */
  readonly log: CommandLog | null;
  readonly paths: readonly string[];
};

const noFiles: NodeFiles = { kind: 'empty', bytes: 0, changedAt: 0, position: null, log: null, paths: [] };
/** The data directories of the official images and Bitnami's (docker-library/redis, Dockerfile; bitnami/containers). */
const usualDirectories = ['/data', '/bitnami/redis/data', '/bitnami/valkey/data'];
/** The defaults in redis.conf. */
const usualFiles = { loads: 'appendonlydir/appendonly.aof', snapshot: 'dump.rdb' };
/** By default, Redis rewrites a small data set's append-only file at 64 MB (redis.conf, auto-aof-rewrite-min-size). */
const maxFileBytes = 80 * 2 ** 20;

export async function readNodeFiles(member: StoredMember, setup: DataSetup): Promise<NodeFiles> {
  if (setup.isCertain && setup.files?.length === 0) return noFiles;
  if (setup.isCertain) return (await readDirectory(member, setup.directory ?? '.', setup)) ?? noFiles;

  const declared = setup.directory ?? member.startup.env.REDIS_DATA_DIR ?? '.';
  const likely = setup.loads === setup.snapshot ? { ...setup, loads: usualFiles.loads } : setup;
  for (const directory of new Set([declared, ...usualDirectories])) {
    const files = await readDirectory(member, directory, likely);
    if (files !== null) return files;
  }
  const mayHaveFiles = member.run !== null || (await member.hasMountedFiles?.()) === true;
  return { ...noFiles, kind: mayHaveFiles ? 'unknown' : 'empty' };
}

/** Returns null if the directory has no data files. */
async function readDirectory(member: StoredMember, directory: string, setup: DataSetup): Promise<NodeFiles | null> {
  const { loads = usualFiles.loads, snapshot = usualFiles.snapshot } = setup;
  const toPath = (name: string): string => posix.resolve(member.startup.workingDirectory || '/', directory, name);
  async function complete(file: FileEntry | null, name = ''): Promise<FileEntry | null> {
    if (file === null || file.isWhole || file.size > maxFileBytes) return file;
    return (await member.readFiles([toPath(name)], 2 * maxFileBytes))[0] ?? null;
  }
  const paths: string[] = [];
  const read: ReadDataFiles = async (names) => {
    paths.push(...names.map(toPath));
    return Promise.all((await member.readFiles(names.map(toPath))).map((file, index) => complete(file, names[index])));
  };

  const [saved = null, ...entries] = await read([snapshot, ...(loads === snapshot ? [] : listLogNames(loads))]);
  const position = saved && readPosition(saved.head);
  if (entries.some(Boolean)) {
    const files = describeLog(await readLog(loads, entries, read), entries[0] ?? null);
    // A clean shutdown saves the snapshot after the last command (src/server.c, finishShutdown).
    const isCurrent = member.run?.isCleanExit !== false && (saved?.modifiedAt ?? 0) >= files.changedAt;
    return { ...files, paths, position: position && { ...position, isCurrent } };
  }
  if (saved === null) return null;

  // With appendonly on, Redis ignores the snapshot even if the append-only file is gone (src/server.c, loadDataFromDisk).
  const isIgnored = setup.isCertain && loads !== snapshot && hasData(saved);
  const soundKind = hasData(saved) ? 'sound' : 'empty';
  const kind = isDamagedSnapshot(saved) || isIgnored ? 'damaged' : soundKind;
  const current = position && { ...position, isCurrent: true };
  return { kind, bytes: saved.size, changedAt: saved.modifiedAt, position: current, log: null, paths };
}

function describeLog(entries: readonly (FileEntry | null)[], manifest: FileEntry | null): NodeFiles {
  const parts = entries.filter((file) => file !== null).filter((file) => file !== manifest);
  const changedAt = Math.max(0, ...parts.map(({ modifiedAt }) => modifiedAt));
  const files = { ...noFiles, changedAt, bytes: parts.reduce((sum, { size }) => sum + size, 0) };
  const [first, ...rest] = parts;
  if (first === undefined || entries.includes(null)) return { ...files, kind: 'damaged' };
  const hasBaseFile = manifest?.head.includes('type b') === true;
  if ((hasBaseFile ? rest : parts).some(({ isWhole }) => !isWhole)) return { ...files, kind: 'sound' };

  // A file from before Redis 7 has commands after its snapshot, and the first of them selects a database.
  // Valkey 9 begins a snapshot with VALKEY080, which has the same length as Redis's header (valkey, src/rdb.h).
  const isSnapshot = /^(REDIS|VALKEY)/.test(first.head.toString('latin1', 0, 6));
  const selectAt = first.isWhole && (isSnapshot || !hasBaseFile) ? first.head.indexOf('*2\r\n$6\r\nSELECT\r\n') : -1;
  const baseBytes = selectAt < 0 ? first.size : selectAt;
  const base = { ...first, head: first.head.subarray(0, baseBytes) };
  const text = Buffer.concat([first.head.subarray(baseBytes), ...rest.map(({ head }) => head)]).toString('latin1');
  const commands = parseCommands(text);
  const isBaseDamaged = isSnapshot
    ? isDamagedSnapshot(base)
    : base.isWhole && parseCommands(base.head.toString('latin1')) === null;
  if (commands === null || isBaseDamaged) return { ...files, kind: 'damaged' };

  const hasBaseKeys = isSnapshot ? hasData(base) : baseBytes > 0;
  const startedAt = readSavedAt(base.head) ?? (baseBytes > 0 ? base.modifiedAt : 0);
  const log = { parts, base: isSnapshot ? base : null, hasBaseKeys, startedAt, changedAt, commands };
  return { ...files, kind: hasBaseKeys || commands !== '' ? 'sound' : 'empty', log };
}
