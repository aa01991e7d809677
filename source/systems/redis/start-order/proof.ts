/**
 * Decides whether one Redis node has every write of another. Only what the servers report or store can prove that. The
 * time of a file can only refute it. All functions are pure.
 */
import { fileTimeErrorMs, hasLastWrites } from './append-only.ts';
import type { NodeFacts } from './read.ts';

/** The master according to the servers' own records. `isElected`: the Sentinels chose it in a failover. */
export type LastMaster = { readonly node: NodeFacts | undefined; readonly isElected: boolean };

/** `replaces`: the node is the other's master, and nothing shows a later write there. The other's data is saved first. */
export type Relation = 'contains' | 'replaces' | 'unproven';

/** Whether the server has not ended, but cannot be asked what it has in memory. */
const isSilent = ({ state, live }: NodeFacts): boolean => state !== 'stopped' && live === null;

export function isEmpty(node: NodeFacts): boolean {
  if (node.live !== null) return node.live.keys === 0;
  return node.files.kind === 'empty' && (node.files.log !== null || !isSilent(node));
}

export const isReadable = (node: NodeFacts): boolean =>
  node.live !== null || (node.files.kind !== 'damaged' && (node.files.kind !== 'unknown' || isSilent(node)));

function findPosition(node: NodeFacts): NodeFacts['files']['position'] {
  const { live, files } = node;
  if (live !== null) return { id: live.replicationIds[0] ?? '', offset: live.offset, isCurrent: true };
  return files.position && { ...files.position, isCurrent: files.position.isCurrent && !isSilent(node) };
}

/** Whether the node is at least as far in the other's stream of writes; null if they share none (redis.io, "Replication ID explained"). */
function isAsFar(node: NodeFacts, other: NodeFacts, master: LastMaster): boolean | null {
  const own = findPosition(node);
  const theirs = findPosition(other);
  if (!own?.isCurrent || theirs === null) return null;
  // An earlier position still shows whom a replica follows, and a master that has run ever since is ahead of it.
  const isFollower = node.live?.role === 'master' && other.live?.role !== 'master' && other !== master.node;
  if (!theirs.isCurrent && !isFollower) return null;
  if (own.id === theirs.id) return own.offset >= theirs.offset || (isFollower && other.live !== null);
  return node.live?.replicationIds[1] === theirs.id && theirs.offset < (node.live.forkOffset ?? 0) ? true : null;
}

const findChangeTime = (node: NodeFacts): number =>
  node.files.log === null && node.state !== 'stopped' ? Date.now() : node.files.changedAt;

const hasChangedLater = (node: NodeFacts, other: NodeFacts): boolean =>
  findChangeTime(node) > findChangeTime(other) + fileTimeErrorMs;

const compareLogs = async ({ files }: NodeFacts, other: NodeFacts): Promise<boolean | null> =>
  files.log && other.files.log && hasLastWrites(files.log, other.files.log);

/**
 * Whether the node has gone on from the other's data with writes of its own. One that has lost its data starts a new file
 * and a new count instead.
 */
async function isSuccessor(node: NodeFacts, other: NodeFacts): Promise<boolean> {
  if (!hasChangedLater(node, other)) return false;
  const { log } = node.files;
  if (log === null) return (findPosition(node)?.offset ?? -1) >= (findPosition(other)?.offset ?? Infinity);
  const hasBegunAsCopy =
    log.startedAt > (other.files.log?.startedAt ?? 0) && log.startedAt <= other.files.changedAt + fileTimeErrorMs;
  return hasBegunAsCopy && (await compareLogs(other, node)) === false;
}

/** Whether a master's role may decide, because a rewrite or a pause hides the offsets. A snapshot's must never be missing. */
function isUndisputed(master: NodeFacts, other: NodeFacts): boolean {
  if (master.files.log === null || other.files.log === null) return isSilent(master) || isSilent(other);
  const hasOwnStream = [master, other].every(({ state, files }) => state === 'stopped' && files.position?.isCurrent);
  return !(hasOwnStream && hasChangedLater(other, master));
}

export async function relate(node: NodeFacts, other: NodeFacts, master: LastMaster): Promise<Relation> {
  if (node === other || isEmpty(other)) return 'contains';
  if (!isReadable(node) || !isReadable(other)) return 'unproven';

  const byOffset = isAsFar(node, other, master);
  // A stopped node loads its append-only file, whatever position its snapshot has.
  const byLog = byOffset !== null && node.live && other.live ? null : await compareLogs(node, other);
  if (byOffset !== null && byLog !== false) return byOffset ? 'contains' : 'unproven';
  if (isEmpty(node)) return 'unproven';
  if (byLog === true && (node === master.node || !hasChangedLater(other, node))) return 'contains';

  if (node !== master.node) return 'unproven';
  const isReplacing =
    (byLog !== false && isUndisputed(node, other)) || (master.isElected && (await isSuccessor(node, other)));
  return isReplacing ? 'replaces' : 'unproven';
}
