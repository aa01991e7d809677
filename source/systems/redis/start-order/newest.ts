/**
 * Decides which node of a replication group has the newest data, so that a start does not let older data overwrite it.
 * That is the last master, unless it has lost its data or one of its copies is ahead. All functions are pure.
 *
 * A *copy* is a node that got its data from a master. A node has *led* if it has been a master.
 */
import type { StoredMember } from '../../contract/actions/start-order.ts';
import type { ReplicationPosition } from '../snapshot-keys.ts';
import type { NodeHistory } from './history.ts';

/** The files that a node loads. Their times are epoch ms, in whole seconds. */
export type StoredData = {
  readonly hasKeys: boolean;
  readonly isAppendOnly: boolean;
  readonly modifiedAt: number;
  /** When the append-only file got its last command; null if it is not known to have any. */
  readonly loggedAt: number | null;
  /** The size of the append-only file, without its manifest. */
  readonly logBytes?: number | null;
  /** Null unless the snapshot is the newest file, and says where it was in its master's stream. */
  readonly position: ReplicationPosition | null;
};

/**
 * What is known about a node before a start. `isStarted`: the planned change will start it. `isAwaited`: it runs, but
 * is not healthy, and the change would wait for it. `run`: its container's last run, or null if there was none.
 */
export type NodeFacts = Pick<
  StoredMember,
  'name' | 'container' | 'project' | 'state' | 'isStarted' | 'isAwaited' | 'run' | 'missingVolume'
> & {
  /** Null if the node's settings cannot be read. */
  readonly startsAsMaster: boolean | null;
  /** Its role is in a file that Redis rewrites, so the role that it starts in is the one that it had last. */
  readonly isRoleSaved: boolean;
  /** Whether the node was last a master or a copy; null if that is unknown. */
  readonly history: NodeHistory | null;
  /** The replication offset that a running node has reported, if it was asked. */
  readonly livePosition?: ReplicationPosition | null;
  /** The node cannot start first, because its start script waits for its declared master. */
  readonly needsDeclaredMaster?: boolean;
  /**
   * A note of the included stack's start script. `diverged`: the node refuses to copy its master. `unconfirmed`: it has
   * accepted writes as a master that was not confirmed.
   */
  readonly marker?: 'diverged' | 'unconfirmed' | null;
  /** An earlier start has recorded that it has writes that its leader lacks. */
  readonly hasConflict?: boolean;
  /** If `data` is unknown: the files in the places where images usually keep them. */
  readonly likelyData?: StoredData | null;
  /** If `likelyData` is null too: the node has no container, and its mounts have files that may be its data. */
  readonly hasMountedFiles?: boolean;
  /**
   * `missing`: its data files do not exist. `volatile`: it saves nothing, by design. `unknown`: its settings do not
   * show where it saves.
   */
  readonly data: StoredData | 'missing' | 'volatile' | 'unknown';
};

/** The master in the Sentinels' newest saved state. `isComplete`: every Sentinel has a saved state. */
export type SavedMaster = { readonly node: NodeFacts; readonly epoch: number; readonly isComplete: boolean };

export type NewestData =
  /** `lastMaster` differs from `node` if it has lost data that `node` still has. */
  | { readonly kind: 'found'; readonly node: NodeFacts; readonly lastMaster: NodeFacts | null }
  /** Each of these nodes may have writes that the others lack. */
  | { readonly kind: 'undecided'; readonly nodes: readonly NodeFacts[] }
  /** No node has any data. */
  | { readonly kind: 'nothing' }
  /** Nothing can be read about these nodes. */
  | { readonly kind: 'unknown' };

/** Two files that were written at the same moment may differ by this much. */
const fileTimeErrorMs = 1_000;
/** The time of something that is still going on, which sorts after every real time. */
const ongoing = Number.MAX_SAFE_INTEGER;

const filesOf = ({ data }: NodeFacts): StoredData | null => (typeof data === 'string' ? null : data);
const historyAsMaster = ({ history }: NodeFacts) => (history?.kind === 'led' ? history : null);
const undecided = (nodes: readonly NodeFacts[]): NewestData => ({ kind: 'undecided', nodes });

/**
 * Returns the latest time at which an append-only file can have got a write; 0 without keys in such a file. That may be
 * after `loggedAt`, because a rewrite replaces the commands with a snapshot (src/aof.c, rewriteAppendOnlyFile).
 */
export const findLatestWriteTime = (files: StoredData | null): number =>
  files?.isAppendOnly && files.hasKeys ? files.modifiedAt : 0;

/** Whether the node has copied a master in its present run, so that its memory is ahead of its snapshot. */
export const isLiveCopy = ({ state, history, run }: NodeFacts): boolean =>
  state !== 'stopped' && history?.kind === 'copied' && history.at >= (run?.startedAt ?? 0);

/** Whether the node may have keys. An append-only file is always up to date, so it decides alone. */
export const holdsKeys = (node: NodeFacts): boolean => {
  const files = filesOf(node);
  if (files?.isAppendOnly) return files.hasKeys;
  return isLiveCopy(node) || files?.hasKeys === true || node.data === 'unknown';
};

/** Whether `node` started empty, and `other` has keys from before that start. */
function startedWithoutKeysOf(node: NodeFacts, other: NodeFacts): boolean {
  const emptyAt = historyAsMaster(node)?.emptyAt ?? null;
  const files = filesOf(other);
  if (emptyAt === null || files === null || node.data === 'volatile') return false;
  return files.hasKeys && files.modifiedAt + fileTimeErrorMs < emptyAt && other.state !== 'running';
}

/**
 * Whether the node has lost the data that it once had. Being empty is not enough, because a master whose keys were all
 * deleted has lost nothing.
 */
export function hasLostData(node: NodeFacts, nodes: readonly NodeFacts[]): boolean {
  if (node.state === 'stopped' && (node.data === 'missing' || node.data === 'volatile')) return true;
  return nodes.some((other) => other !== node && startedWithoutKeysOf(node, other));
}

/** Finds the last master, and then checks whether another node has data that this master lacks. */
export function findNewestData(nodes: readonly NodeFacts[], saved: SavedMaster | null): NewestData {
  const candidates = listPossibleMasters(nodes, saved);
  if (candidates === null) return { kind: 'unknown' };

  const [firstCandidate] = candidates;
  if (firstCandidate === undefined) return pickNewestCopy(nodes, null);
  const lastMaster = candidates.length === 1 ? firstCandidate : findSuccessor(candidates, nodes, saved);
  if (lastMaster === null) return undecided(candidates);

  const others = nodes.filter((node) => node !== lastMaster);
  if (hasLostData(lastMaster, nodes)) return findNewestAfterLoss(lastMaster, others);

  const copies = others.filter((node) => !candidates.includes(node) && holdsKeys(node));
  // If every Sentinel has saved its state, and the newest names this master, no later failover has happened.
  const isConfirmed = saved?.node === lastMaster && saved.isComplete;
  const { ahead, doubtful } = Object.groupBy(copies, (copy) => compareWithMaster(copy, lastMaster, { isConfirmed }));
  if (ahead !== undefined) return pickNewestCopy(ahead, lastMaster);
  if (doubtful !== undefined) return undecided([lastMaster, ...doubtful]);
  return { kind: 'found', node: lastMaster, lastMaster };
}

function findNewestAfterLoss(lastMaster: NodeFacts, others: readonly NodeFacts[]): NewestData {
  // The master may have accepted writes after its loss. It then has the later keys, and its copies the earlier ones.
  const hasNewKeys = lastMaster.state === 'stopped' && filesOf(lastMaster)?.hasKeys === true;
  if (hasNewKeys) return undecided([lastMaster, ...others.filter(holdsKeys)]);
  // If the master saves nothing, a copy's snapshot may be only what a full synchronisation has left behind.
  const isCurrent = (node: NodeFacts): boolean => isLiveCopy(node) || filesOf(node)?.isAppendOnly === true;
  return pickNewestCopy(lastMaster.data === 'volatile' ? others.filter(isCurrent) : others, lastMaster);
}

/**
 * The last change of an append-only file may have been a write or only a rewrite. Assumes a write for `node`, and
 * returns whether `source` then is no longer the node with the newest data.
 */
export function mayHideNewerData(
  node: NodeFacts,
  source: NodeFacts,
  nodes: readonly NodeFacts[],
  saved: SavedMaster | null,
): boolean {
  const files = filesOf(node);
  if (node === source || files === null) return false;

  const assumed = { ...node, data: { ...files, loggedAt: findLatestWriteTime(files) } };
  const replace = (other: NodeFacts): NodeFacts => (other === node ? assumed : other);
  const newest = findNewestData(nodes.map(replace), saved && { ...saved, node: replace(saved.node) });
  return newest.kind !== 'found' || newest.node !== source;
}

/**
 * Use this if no node is known to have led. Lists the nodes with data if a start in the declared roles may overwrite
 * some of it, and otherwise none. `mayHaveFailedOver`: something could have promoted a replica.
 */
export function listDisputedNodes(facts: readonly NodeFacts[], mayHaveFailedOver: boolean): readonly NodeFacts[] {
  const nodes = facts.map((node) => ({ ...node, data: node.likelyData ?? node.data }));
  // A new container has no data outside its mounts.
  const mayHoldKeys = (node: NodeFacts): boolean =>
    node.data === 'unknown' ? node.run !== null || node.hasMountedFiles === true : holdsKeys(node);
  const holders = nodes.filter(mayHoldKeys);
  const masters = nodes.filter(({ startsAsMaster }) => startsAsMaster !== false);
  const mayMasterBeEmpty = masters.some(({ missingVolume }) => missingVolume !== null) || !masters.some(mayHoldKeys);
  // An empty master would erase the data of every node that copies it.
  if (masters.length > 0 && mayMasterBeEmpty) return holders;
  if (!mayHaveFailedOver || holders.length < 2) return [];

  function mayBeOverwritten(copy: NodeFacts, master: NodeFacts): boolean {
    const stored = filesOf(master);
    if (stored === null || !stored.hasKeys || copy.data === 'unknown') return true;
    if (masters.length === 1) return compareWithMaster(copy, master, { isConfirmed: false }) !== 'not-ahead';

    // If the roles are not declared, the node that is further in the stream may simply be the master, so its files must
    // be newer too.
    const leadBytes = comparePositions(copy, master);
    const mayBeAhead = leadBytes === null || leadBytes > 0;
    return mayBeAhead && wasWrittenLater(copy, stored);
  }
  const isDisputed = masters.some((master) =>
    holders.some((copy) => copy !== master && mayBeOverwritten(copy, master)),
  );
  return isDisputed ? holders : [];
}

/**
 * Lists the nodes that may have been the last master: those that are known to have led, or else those that are declared
 * as masters. Returns null if no node is known to have led, and a node with unknown data may have.
 */
function listPossibleMasters(nodes: readonly NodeFacts[], saved: SavedMaster | null): readonly NodeFacts[] | null {
  // A node whose log ends with copying a master is no master, whatever the Sentinels or its settings say.
  const uncopied = nodes.filter(({ history }) => history?.kind !== 'copied');
  const hasLed = (node: NodeFacts): boolean =>
    historyAsMaster(node) !== null || node === saved?.node || (node.isRoleSaved && node.startsAsMaster === true);
  if (uncopied.some(hasLed)) return uncopied.filter(hasLed);
  if (uncopied.some(({ data }) => data === 'unknown')) return null;
  return uncopied.filter(({ startsAsMaster }) => startsAsMaster === true);
}

/** Returns the master that has replaced all the others; null if nothing shows that. */
function findSuccessor(
  masters: readonly NodeFacts[],
  nodes: readonly NodeFacts[],
  saved: SavedMaster | null,
): NodeFacts | null {
  function wasPromotedAfter(node: NodeFacts, other: NodeFacts): boolean {
    // If `other` has no container, the last change of its files is the latest sign that it ran.
    const since = historyAsMaster(other)?.since ?? (other.run === null ? filesOf(other)?.modifiedAt : undefined);
    return (historyAsMaster(node)?.promotedAt ?? 0) > (since ?? Infinity);
  }

  const promoted = masters.find((node) => masters.every((other) => other === node || wasPromotedAfter(node, other)));
  if (promoted !== undefined) {
    // Clients may have kept writing to the former master, unless the Sentinels sent them elsewhere.
    const promotedAt = historyAsMaster(promoted)?.promotedAt ?? 0;
    const isUndisputed = masters.every((other) => other === promoted || !mayHaveWrittenAfter(other, promotedAt));
    if (isUndisputed) return promoted;
  }
  // Epoch 0 proves nothing, because Sentinels that have forgotten a failover have it too.
  if (saved !== null && saved.epoch > 0 && masters.includes(saved.node)) return saved.node;

  // If at most one master still has its data, there is nothing to choose between.
  const holders = masters.filter((node) => !hasLostData(node, nodes));
  return holders.length > 1 ? null : (holders[0] ?? masters[0] ?? null);
}

function mayHaveWrittenAfter(node: NodeFacts, time: number): boolean {
  if (filesOf(node)?.isAppendOnly) return wasLogChangedAfter(node, time);
  return node.state !== 'stopped' || (node.run?.endedAt ?? 0) > time;
}

const positionOf = (node: NodeFacts): ReplicationPosition | null | undefined =>
  node.state === 'stopped' ? filesOf(node)?.position : node.livePosition;

/** Returns by how many bytes `a` is ahead; null unless both have a position in the same stream. */
export function comparePositions(a: NodeFacts, b: NodeFacts): number | null {
  const first = positionOf(a);
  const second = positionOf(b);
  return first && second && first.id === second.id ? first.offset - second.offset : null;
}

/** Whether the node's append-only file certainly got a command after `time`. */
const wasAppendedAfter = (node: NodeFacts, time: number): boolean =>
  (filesOf(node)?.loggedAt ?? 0) > time + fileTimeErrorMs;

/** Whether the node's append-only file got a command, or was rewritten, after `time`. */
const wasLogChangedAfter = (node: NodeFacts, time: number): boolean =>
  findLatestWriteTime(filesOf(node)) > time + fileTimeErrorMs;

const mayHaveCopiedAfter = (copy: NodeFacts, time: number): boolean =>
  filesOf(copy)?.isAppendOnly ? wasLogChangedAfter(copy, time) : isLiveCopy(copy);

/** Says whether a copy has writes that the last master lacks. `isConfirmed`: the Sentinels rule out a later failover. */
function compareWithMaster(
  copy: NodeFacts,
  master: NodeFacts,
  { isConfirmed }: { readonly isConfirmed: boolean },
): 'ahead' | 'not-ahead' | 'doubtful' {
  const stored = filesOf(master);
  if (stored === null || master.state !== 'stopped') return 'not-ahead';
  const leadBytes = comparePositions(copy, master);
  if (leadBytes !== null) return leadBytes > 0 ? 'ahead' : 'not-ahead';

  // A crash costs a master without an append-only file the writes since its last snapshot.
  const copiedAt = copy.history?.kind === 'copied' ? copy.history.at : null;
  if (!stored.isAppendOnly && master.run?.isCleanExit === false) {
    const hasCopiedSince = (copiedAt ?? 0) > stored.modifiedAt + fileTimeErrorMs;
    if (hasCopiedSince || wasAppendedAfter(copy, stored.modifiedAt)) return 'ahead';
    return mayHaveCopiedAfter(copy, stored.modifiedAt) ? 'doubtful' : 'not-ahead';
  }

  // The copy can now be ahead only if a failover happened after the master had stopped.
  const hasCopiedOnlyThisMaster = copiedAt !== null && copiedAt <= (master.run?.endedAt ?? 0);
  if (isConfirmed || hasCopiedOnlyThisMaster) return 'not-ahead';
  return wasWrittenLater(copy, stored) ? 'doubtful' : 'not-ahead';
}

/** A master stores each write before its replicas do, so a later write suggests a failover that left no other trace. */
function wasWrittenLater(copy: NodeFacts, master: StoredData): boolean {
  const copied = filesOf(copy);
  if (wasAppendedAfter(copy, master.modifiedAt)) return true;
  // Every shutdown writes a snapshot, so a later one counts only if both nodes have a position. The callers have already
  // ruled out a copy that is level or behind in the same stream.
  if (copied?.position == null || master.position === null) return false;
  if (!copied.isAppendOnly) return copied.modifiedAt > master.modifiedAt + fileTimeErrorMs;
  // Every full synchronisation rewrites an append-only file, so a later change counts only in another stream.
  return copied.position.id !== master.position.id && wasLogChangedAfter(copy, master.modifiedAt);
}

/**
 * Returns the latest time at which a replica can have got data from its master; null if that is unknown. That is the
 * time of its files, unless it has newer data in memory.
 */
export function findLastCopyTime(node: NodeFacts): number | null {
  const files = filesOf(node);
  if (files?.isAppendOnly || !isLiveCopy(node)) return files?.modifiedAt ?? null;
  return node.state === 'running' ? ongoing : null;
}

/**
 * Returns the latest time at which the node certainly got data. Only a command or a synchronisation proves that, because
 * an outdated replica gets new files too, from a rewrite or from the snapshot at its shutdown.
 */
function findProvenCopyTime(node: NodeFacts): number {
  const synchronisedAt = node.history?.kind === 'copied' ? node.history.at : 0;
  return Math.max(filesOf(node)?.loggedAt ?? 0, synchronisedAt);
}

/** Whether `node` would erase data of `source` if it led. */
export function isOutdated(node: NodeFacts, source: NodeFacts): boolean {
  if (!holdsKeys(node)) return true;
  const leadBytes = comparePositions(node, source);
  if (leadBytes !== null) return leadBytes < 0;
  // After a crash, a snapshot may lack writes that the copies of its node have, so their later files count.
  const mayLackWrites = !filesOf(source)?.isAppendOnly && source.run?.isCleanExit === false;
  const time = mayLackWrites ? (findLastCopyTime(node) ?? 0) : findProvenCopyTime(node);
  return time < (findLastCopyTime(source) ?? Infinity);
}

/** Whether `rival` may have data that `copy` lacks, although its files are not newer. */
function mayBeBehind(copy: NodeFacts, rival: NodeFacts): boolean {
  const copyTime = findLastCopyTime(copy);
  if (filesOf(copy) === null || copyTime === ongoing || comparePositions(copy, rival) !== null) return false;
  return findProvenCopyTime(copy) + fileTimeErrorMs < (findLastCopyTime(rival) ?? 0);
}

/**
 * Picks the node with the highest replication offset. Where offsets do not decide, it picks the one that got data last,
 * and then the one that ran last.
 */
function pickNewestCopy(nodes: readonly NodeFacts[], lastMaster: NodeFacts | null): NewestData {
  const holders = nodes.filter(holdsKeys);
  if (holders.length > 1 && holders.some((node) => findLastCopyTime(node) === null)) return undecided(holders);

  const endOf = ({ state, run }: NodeFacts): number => (state === 'running' ? ongoing : (run?.endedAt ?? 0));
  const [node] = holders.toSorted(
    (a, b) => comparePositions(b, a) || (findLastCopyTime(b) ?? 0) - (findLastCopyTime(a) ?? 0) || endOf(b) - endOf(a),
  );
  if (node === undefined) return { kind: 'nothing' };
  const rivals = holders.filter((other) => other !== node && mayBeBehind(node, other));
  return rivals.length > 0 ? undecided([node, ...rivals]) : { kind: 'found', node, lastMaster };
}
