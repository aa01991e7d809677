/**
 * Orders the start of Redis nodes that replicate. A replica overwrites its data with its master's, and the Sentinels
 * promote whichever replica answers (redis.io, "High availability with Redis Sentinel"). So the node with the newest
 * data, called the *source*, must be the master before any other node returns.
 *
 * The result is a list of stages, a refusal, or `anyOrder` if the order does not matter. This file only plans:
 * newest.ts finds the source, and the tasks of roles.ts change the roles between the stages.
 */

import { formatList } from '../../../base/format.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import { shell } from '../../../base/quoting.ts';
import {
  anyOrder,
  describeEmptyMembers,
  listStartedContainers,
  mergeStartOrders,
  type OrderStart,
  refuseStart,
  type StartOrder,
  type StartStage,
  type StoredMember,
} from '../../contract/actions/start-order.ts';
import { mergeOverlappingGroups } from '../../contract/clusters.ts';
import type { StoredState } from './foreign-writes.ts';
import {
  comparePositions,
  findLastCopyTime,
  findNewestData,
  hasLostData,
  holdsKeys,
  isLiveCopy,
  isOutdated,
  listDisputedNodes,
  mayHideNewerData,
  type NewestData,
  type NodeFacts,
  type SavedMaster,
} from './newest.ts';
import { type MonitoredMaster, type NodeSetup, readGroup, readMonitoredMasters, readNodeSetup } from './read.ts';
import { RoleKeeper } from './roles.ts';

/** `master` is the container that the Sentinel's file names, if any. `epoch` is null without a saved state. */
export type SentinelFacts = Pick<StoredMember, 'name' | 'container' | 'state' | 'isStarted' | 'missingVolume'> & {
  readonly master: string | null;
  readonly epoch: number | null;
};

export type GroupFacts = {
  readonly nodes: readonly NodeFacts[];
  readonly sentinels: readonly SentinelFacts[];
  /** The group is that of the stack that comes with paws-top, whose start scripts find the master by themselves. */
  readonly isIncluded: boolean;
};

type Active = Pick<StoredMember, 'state' | 'isStarted'>;
/** Whether the member runs after the change. `isStarted` means that the change starts it, not that it runs now. */
const isActive = ({ state, isStarted }: Active): boolean => isStarted || state === 'running';
const formatNames = (members: readonly { readonly name: string }[]): string =>
  formatList(members.map(({ name }) => name));

/** `leader` is the node that the user has named with `--leader`, or null. */
export const orderRedisStart: OrderStart = async (members, leader) => {
  const nodes = members.filter(({ system }) => system === 'redis');
  const sentinels = members.filter(({ system }) => system === 'sentinel');
  const all = [...nodes, ...sentinels];
  const isAffected = all.some(({ isStarted }) => isStarted) || nodes.some(({ isAwaited }) => isAwaited);
  if (nodes.length < 2 || (leader === null && !isAffected)) return anyOrder;

  const isIncluded = nodes.every(({ startup }) => startup.origin.isShipped);
  // If only one member of the included stack will run, last-master.ts decides whether it may run alone.
  const [firstActive, ...otherActive] = all.filter(isActive);
  if (isIncluded && otherActive.length === 0 && firstActive?.missingVolume === null) return anyOrder;

  const [setups, monitored] = await Promise.all([
    Promise.all(nodes.map(readNodeSetup)),
    Promise.all(sentinels.map(readMonitoredMasters)),
  ]);
  const findContainer = (host: string | null): string | null => findMemberByAddress(nodes, host)?.container ?? null;
  const groups = isIncluded ? [nodes.map(({ container }) => container)] : groupNodes(setups, monitored, findContainer);

  const orders = groups.map(async (group) => {
    const facts = await readGroup(setups.filter(({ member }) => group.includes(member.container)));
    const watching = sentinels.map((sentinel, index) =>
      describeSentinel(sentinel, monitored[index] ?? [], group, findContainer),
    );
    return orderGroup(
      { nodes: facts, sentinels: watching.filter((sentinel) => sentinel !== null), isIncluded },
      leader,
    );
  });
  return mergeStartOrders(await Promise.all(orders));
};

type FindContainer = (host: string | null) => string | null;

/** Returns the replication groups. Only replication settings and Sentinels' files link nodes, so a cache is in no group. */
function groupNodes(
  setups: readonly NodeSetup[],
  monitored: readonly (readonly MonitoredMaster[])[],
  findContainer: FindContainer,
): readonly (readonly string[])[] {
  const declared = setups.map(({ member, master }) => [member.container, findContainer(master)]);
  const watched = monitored.flat().map(({ host, replicas }) => [host, ...replicas].map(findContainer));
  const links = [...declared, ...watched].map((names) => names.filter((name) => name !== null));
  return mergeOverlappingGroups(links).filter((group) => group.length > 1);
}

/** Returns null if the Sentinel is known to monitor only other nodes. */
function describeSentinel(
  { name, container, state, isStarted, missingVolume }: StoredMember,
  masters: readonly MonitoredMaster[],
  group: readonly string[],
  findContainer: FindContainer,
): SentinelFacts | null {
  const isOurs = ({ host, replicas }: MonitoredMaster): boolean =>
    [host, ...replicas].some((other) => group.includes(findContainer(other) ?? ''));
  const own = masters.find(isOurs);
  if (own === undefined && masters.length > 0 && masters.every(({ host }) => findContainer(host) !== null)) return null;
  const master = own === undefined ? null : findContainer(own.host);
  return { name, container, state, isStarted, missingVolume, master, epoch: own?.epoch ?? null };
}

/** Returns the master in the saved state with the highest epoch, which every failover raises. */
function findSavedMaster({ nodes, sentinels }: GroupFacts): SavedMaster | null {
  const saved = sentinels.filter(({ epoch }) => epoch !== null);
  const [newest] = saved.toSorted((a, b) => (b.epoch ?? 0) - (a.epoch ?? 0));
  const node = nodes.find(({ container }) => container === newest?.master);
  if (node === undefined) return null;
  return { node, epoch: newest?.epoch ?? 0, isComplete: saved.length === sentinels.length };
}

/**
 * A history of the kind `led` means that the node has been a master. The included stack's start script marks a node as
 * `diverged` if it refuses to copy its master. Only the script then runs, so the logged role is that of an earlier run.
 */
const isRunningMaster = ({ state, history, marker }: NodeFacts): boolean =>
  state === 'running' && history?.kind === 'led' && history.isMaster && marker !== 'diverged';

/** Whether the change would wait in vain for a running node (`isAwaited`) that refuses to copy another's data. */
const awaitsChoice = (nodes: readonly NodeFacts[]): boolean =>
  nodes.some(({ isAwaited, marker }) => isAwaited && marker === 'diverged') && nodes.filter(holdsKeys).length > 1;

/**
 * Whether an earlier start has fenced the node (made it reject writes) and stopped it, because a sync would have erased
 * its writes. That is a *conflict*, which lasts until the user chooses whose data to keep.
 */
const isFenced = ({ history, hasConflict }: NodeFacts): boolean =>
  hasConflict === true || (history?.kind === 'led' && history.isFenced === true);

const describeAppointment = ({ name }: NodeFacts): string =>
  `Makes ${name} the Redis master. The other nodes replace their data with a copy of it.`;

/**
 * Orders one replication group by the user's choice of `leader`, or else by the evidence. Pure, apart from the tasks
 * that it returns.
 */
export function orderGroup(group: GroupFacts, leader: string | null): StartOrder {
  const { nodes, sentinels, isIncluded } = group;
  const chosen = nodes.find(({ name }) => name === leader);
  if (chosen !== undefined && isIncluded && isActive(chosen)) return orderAfterChoice(chosen, group);
  const startsAnything = [...nodes, ...sentinels].some(({ isStarted }) => isStarted);
  if (!startsAnything && !awaitsChoice(nodes)) return anyOrder;
  if (chosen !== undefined) {
    const successors = listSuccessors(chosen, group);
    if (successors.length > 0) return refuseChoice(chosen, successors);
    return orderAfter(chosen, 'you chose it', group, 'chosen');
  }

  const order = orderByEvidence(group);
  if (order.dangers.length === 0) return order;
  // `dangers` are the reasons for a refusal, which the user may override. The included stack's nodes and fenced ones
  // never give up their data by themselves, so the stages must then appoint a master.
  const appointed = isIncluded || nodes.some(isFenced) ? pickFallbackMaster(group) : pickHeir(order, nodes);
  if (appointed === undefined) return order;
  const effects = [...order.effects, describeAppointment(appointed)];
  return { ...order, stages: listStages(appointed, group, 'chosen'), effects };
}

/**
 * Picks the candidate with the latest data to lead, if a node that is empty or older may start as the master. A user who
 * overrides the refusal gives up only the differences between the candidates, but that node would overwrite them all.
 */
function pickHeir({ candidates }: StartOrder, nodes: readonly NodeFacts[]): NodeFacts | undefined {
  if (nodes.some(isRunningMaster)) return undefined;
  const canLead = (node: NodeFacts): boolean => isActive(node) && holdsKeys(node) && !node.needsDeclaredMaster;
  const possibleHeirs = candidates.flatMap((name) => nodes.filter((node) => node.name === name)).filter(canLead);
  const [heir] = possibleHeirs.toSorted((a, b) => (findLastCopyTime(b) ?? 0) - (findLastCopyTime(a) ?? 0));
  if (heir === undefined) return undefined;

  const mayStartAsMaster = ({ isStarted, startsAsMaster }: NodeFacts): boolean => isStarted && startsAsMaster !== false;
  const others = nodes.filter(({ name }) => !candidates.includes(name));
  return others.some((node) => mayStartAsMaster(node) && isOutdated(node, heir)) ? heir : undefined;
}

function orderByEvidence(group: GroupFacts): StartOrder {
  const { nodes, sentinels } = group;
  const saved = findSavedMaster(group);
  const newest = findNewestData(nodes, saved);
  const isAnyStarted = nodes.some(({ isStarted }) => isStarted);
  if (awaitsChoice(nodes) || (isAnyStarted && hasMarkedConflict(nodes, newest)))
    return refuseUndecided(nodes.filter(holdsKeys));
  if (isAnyStarted && nodes.some(isFenced)) return refuseConflict(nodes);
  if (newest.kind === 'found') {
    const reason = newest.node === newest.lastMaster ? 'it was the last Redis master' : 'it has the newest Redis data';
    const why = `its append-only file may have writes that ${newest.node.name} lacks; if so, add --leader NAME to paws-top up`;
    const doubted = nodes.filter((node) => mayHideNewerData(node, newest.node, nodes, saved));
    return { ...orderAfter(newest.node, reason, group, 'newest'), doubts: doubted.map(({ name }) => ({ name, why })) };
  }
  if (newest.kind === 'nothing' || !isAnyStarted) return anyOrder;
  // Masters that all run already are a split brain, which the verdict reports.
  if (newest.kind === 'undecided')
    return newest.nodes.every(isRunningMaster) ? anyOrder : refuseUndecided(newest.nodes);

  // From here on, neither files nor logs show which node was the last master.
  if (nodes.some(isRunningMaster)) return anyOrder;

  const disputed = listDisputedNodes(nodes, sentinels.length > 0);
  if (disputed.length > 0) return refuseUndecided(disputed);
  const why = 'neither files nor logs show which node was the last master';
  return { ...anyOrder, doubts: [{ name: formatNames(nodes), why }] };
}

/** Whether a node's marker shows data that the source may lack. `unconfirmed` marks writes to an unconfirmed master. */
function hasMarkedConflict(nodes: readonly NodeFacts[], newest: NewestData): boolean {
  const source = newest.kind === 'found' ? newest.node : null;
  const isMarked = (node: NodeFacts): boolean =>
    node.marker === 'diverged' || (node.marker === 'unconfirmed' && node !== source);
  return nodes.some(isMarked) && nodes.filter(holdsKeys).length > 1;
}

/** Returns the best master among the nodes that will run, for a user who starts them despite a refusal. */
function pickFallbackMaster(group: GroupFacts): NodeFacts | undefined {
  const active = group.nodes.filter(isActive);
  // A fenced node has the latest files, but may have nothing else than its few writes.
  const unfenced = active.filter((node) => !isFenced(node));
  const nodes = !group.isIncluded && unfenced.some(holdsKeys) ? unfenced : active;
  const newest = findNewestData(nodes, findSavedMaster({ ...group, nodes }));
  const newestNode = newest.kind === 'found' ? newest.node : undefined;
  const candidate = newest.kind === 'undecided' ? newest.nodes.find(holdsKeys) : undefined;
  return nodes.find(isRunningMaster) ?? newestNode ?? candidate ?? nodes.find(holdsKeys) ?? nodes[0];
}

/** Applies `--leader` to the included stack, even if nothing starts: a running node may be waiting for that choice. */
function orderAfterChoice(chosen: NodeFacts, group: GroupFacts): StartOrder {
  // Unless the chosen node is the master already, the Sentinels may promote a running replica instead.
  const isRival = (node: NodeFacts) => isRunningMaster(node) || (mayBePromoted(node) && !isRunningMaster(chosen));
  const rivals = group.nodes.filter((node) => node !== chosen && isRival(node));
  if (rivals.length > 0) return refuseChoice(chosen, rivals);
  const effects = [describeAppointment(chosen)];
  return { ...anyOrder, stages: listStages(chosen, group, 'chosen'), effects };
}

/** Lists the replicas that running Sentinels may promote before the chosen node leads, which would overwrite its data. */
function listSuccessors(chosen: NodeFacts, { nodes, sentinels }: GroupFacts): readonly NodeFacts[] {
  const mayFailOver = !nodes.some(isRunningMaster) && sentinels.some(({ state }) => state === 'running');
  if (!mayFailOver || !isActive(chosen)) return [];
  return nodes.filter((node) => node !== chosen && node.state === 'running');
}

function refuseChoice(chosen: NodeFacts, rivals: readonly NodeFacts[]): StartOrder {
  const problem = `cannot make ${chosen.name} the master while ${formatNames(rivals)} can accept writes or be promoted`;
  const containers = rivals.map(({ container }) => container);
  return refuseStart(`${problem}; run ${shell`docker stop ${containers}`}, and then try again`);
}

/** The included stack's start script bars a promotion, with replica-priority 0, until the node has copied a master. */
const mayBePromoted = (node: NodeFacts): boolean => node.state === 'running' && isLiveCopy(node);

/** The files of a server that has not ended may be much older than its data. */
function describeAge({ name, state, data }: NodeFacts): string {
  if (state === 'suspended') return `${name} has its data in memory, but cannot be asked`;
  if (typeof data === 'string') return `${name}'s files are unknown`;
  const time = new Date(data.modifiedAt).toISOString().replace('.000', '');
  // A snapshot or a rewrite also renews the files of an outdated node.
  if (data.loggedAt === null) return `${name} saved its files at ${time} but its data may be older`;
  return `${name} last stored data at ${time}`;
}

function refuseUndecided(nodes: readonly NodeFacts[]): StartOrder {
  const times = nodes.map(describeAge);
  const problem = `cannot tell whether ${nodes.map(({ name }) => name).join(' or ')} has the newest data (${times.join(', ')})`;
  return askForLeader(problem, nodes);
}

/** A fenced node has the latest files, but may lack everything since a failover. So it is listed last, without a time. */
function refuseConflict(nodes: readonly NodeFacts[]): StartOrder {
  const fenced = nodes.filter(isFenced);
  const unfenced = nodes.filter((node) => !isFenced(node));
  const masters = unfenced.filter(isRunningMaster);
  const others = masters.length > 0 ? masters : unfenced.filter(holdsKeys);
  const states = others.map((node) => (isRunningMaster(node) ? `${node.name} is the master now` : describeAge(node)));
  const problem = `an earlier start stopped ${formatNames(fenced)}, which had returned as a master and accepted writes; each side may have writes that the other lacks`;
  const details = states.length > 0 ? ` (${states.join(', ')})` : '';
  const warning = 'do not run docker compose up, which may overwrite either side';
  return askForLeader(`${problem}${details}; ${warning}`, [...others, ...fenced]);
}

function askForLeader(problem: string, nodes: readonly NodeFacts[]): StartOrder {
  const save = nodes.some(({ state }) => state !== 'stopped') ? 'run SAVE on those that have not stopped, ' : '';
  const fix = `${save}back up their volumes, and repeat paws-top up with --leader NAME; the other nodes then copy that one`;
  return { ...refuseStart(`${problem}; ${fix}`), candidates: nodes.map(({ name }) => name) };
}

/**
 * Orders the start so that `source` leads, or refuses it if another node could overwrite the data of `source`. `reason`
 * completes "Starts it first, because".
 */
function orderAfter(source: NodeFacts, reason: string, group: GroupFacts, basis: 'newest' | 'chosen'): StartOrder {
  const { nodes, sentinels } = group;
  const others = nodes.filter((node) => node !== source);
  const started = others.filter(({ isStarted }) => isStarted);
  if (!isActive(source)) {
    // The source stays down, so the others may start only if none of them can become the master.
    const mayAnotherLead = sentinels.some(isActive) || started.some(({ startsAsMaster }) => startsAsMaster !== false);
    return started.length > 0 && mayAnotherLead ? refuseStaleStart(started, source, group) : anyOrder;
  }
  const rival = others.find(isRunningMaster);
  if (rival !== undefined) {
    // If the source and the rival both run already, no order can protect the source's data.
    if (!source.isStarted) return anyOrder;
    const problem = `${rival.name} is running as the master without the data of ${source.name}, and would overwrite it`;
    return refuseStart(`${problem}; run ${shell`docker stop ${rival.container}`}, and then try again`);
  }
  if (source.state === 'stopped' && source.needsDeclaredMaster) return judgeDeclaredOrder(source, others);

  const emptied = started.filter((node) => node.data !== 'volatile' && hasLostData(node, nodes));
  const sentinelsWithoutState = sentinels.filter(({ isStarted, missingVolume }) => isStarted && missingVolume !== null);
  const emptyNotes = describeEmptyMembers([...emptied, ...sentinelsWithoutState], `It follows ${source.name}.`);
  // A conflict ends only when every node has copied the chosen one. The two shortcuts below would not confirm that.
  const endsConflict = basis === 'chosen' && !group.isIncluded && nodes.some(isFenced);
  if (!endsConflict && needsNoOrder(source, group)) {
    const { stages, effects } = orderDemotions(source, group, basis);
    return { ...anyOrder, stages, effects: [...emptyNotes.losses, ...effects] };
  }

  const effects = source.isStarted ? [`Starts ${source.name} first, because ${reason}.`] : [];
  const isOnlyMaster = source.startsAsMaster === true && !others.some(mayReturnAsMaster);
  if (!endsConflict && isOnlyMaster && isNamedByAllSentinels(source, group))
    return { ...anyOrder, stages: listStages(source, group, 'routine'), effects: [...emptyNotes.losses, ...effects] };

  const stages = listStages(source, group, basis);
  if (!group.isIncluded) effects.push(describeRoles(source, group));
  return { ...anyOrder, stages, effects: [...emptyNotes.effects, ...effects], losses: emptyNotes.losses };
}

/**
 * For a start that needs no order. If Sentinels watch a running source, the only danger left is a node that starts as a
 * second master, so this plans its demotion.
 */
function orderDemotions(source: NodeFacts, group: GroupFacts, basis: Basis): StartOrder {
  const { nodes, sentinels, isIncluded } = group;
  const isWatched = isRunningMaster(source) && sentinels.some(({ state }) => state === 'running');
  const masters = nodes.filter((node) => node.isStarted && node.state === 'stopped' && node.startsAsMaster !== false);
  if (isIncluded || !isWatched || masters.length === 0) return anyOrder;

  const containers = listStartedContainers(masters);
  const task = createRoleKeeper(source, group, basis).demote(containers);
  const effects = [`If ${formatNames(masters)} starts as a master, uses REPLICAOF to make it copy ${source.name}.`];
  return { ...anyOrder, stages: [{ containers, task }], effects };
}

const mayReturnAsMaster = ({ isStarted, startsAsMaster, history }: NodeFacts): boolean =>
  isStarted && (startsAsMaster !== false || history?.kind === 'led');

/**
 * Whether every Sentinel that will run names the source as master. In the included stack, one may also name none yet.
 */
const isNamedByAllSentinels = (source: NodeFacts, { sentinels, isIncluded }: GroupFacts): boolean =>
  sentinels.filter(isActive).every(({ master }) => master === source.container || (isIncluded && master === null));

/** Whether the source is, or will be, the master in whatever order the others return. */
function needsNoOrder(source: NodeFacts, group: GroupFacts): boolean {
  const { nodes, sentinels } = group;
  // Without Sentinels, nothing changes the roles in which the nodes start.
  if (sentinels.length === 0) return source.startsAsMaster === true;
  // Until the source runs as the master, the Sentinels may promote any other node that runs.
  if (!isRunningMaster(source)) return nodes.filter(isActive).length < 2 && source.startsAsMaster === true;

  // The source runs as the master. A running Sentinel that names it, or no other node, is expected to keep it so.
  const running = sentinels.filter(({ state }) => state === 'running');
  if (running.length > 0) return running.some(({ master }) => master === source.container || master === null);
  // No Sentinel runs, so nothing that starts may claim the role, or name another master from its saved state.
  if (source.startsAsMaster !== true || nodes.some(mayReturnAsMaster)) return false;
  const mayMislead = (sentinel: SentinelFacts): boolean => sentinel.isStarted && sentinel.master !== source.container;
  return group.isIncluded || !sentinels.some(mayMislead);
}

/**
 * Judges a start whose source waits for its declared master, and so cannot start first. The start is safe only if that
 * master lacks nothing.
 */
function judgeDeclaredOrder(source: NodeFacts, others: readonly NodeFacts[]): StartOrder {
  const declared = others.filter(({ isStarted, needsDeclaredMaster }) => isStarted && !needsDeclaredMaster);
  const doubtful = declared.filter((node) => {
    const leadBytes = comparePositions(node, source);
    return leadBytes === null || leadBytes < 0;
  });
  if (doubtful.length === 0) return anyOrder;

  const names = formatNames(doubtful);
  const problem = `${source.name} has the newest data, but is declared as a replica of ${names}, which would overwrite it`;
  const fix = `declare ${source.name} as the master and the others as its replicas, and try again`;
  // Only snapshots have a replication offset. Without one the copy may still be complete, and the user may know that.
  const copy = doubtful.find(({ history }) => history?.kind === 'copied' || history === null);
  if (copy === undefined || !holdsKeys(copy)) return refuseStart(`${problem}; ${fix}`);
  const choice = `if you know that ${copy.name} had copied all writes, add ${shell`--leader ${copy.name}`} to paws-top up instead`;
  return { ...refuseStart(`${problem}; ${fix}; ${choice}`), candidates: [copy.name] };
}

function describeRoles(source: NodeFacts, { sentinels }: GroupFacts): string {
  const finalMaster = sentinels.length === 0 ? 'the declared master' : 'the node that the Sentinels name';
  return `Uses REPLICAOF to make the other nodes copy ${source.name}. After that, ${finalMaster} is the master. A swap of roles pauses writes briefly, and disconnects the former master's clients.`;
}

function refuseStaleStart(started: readonly NodeFacts[], source: NodeFacts, { isIncluded }: GroupFacts): StartOrder {
  const problem = `${formatNames(started)} may become the master without the last writes, which only ${source.name} is known to have`;
  const command = isIncluded ? 'paws-top up full --project NAME' : 'paws-top up .';
  return refuseStart(`${problem}; start ${source.name} first, or start everything with ${command}`);
}

/** Why the source leads: it starts as the only master anyway (`routine`), has the `newest` data, or was `chosen`. */
type Basis = 'routine' | 'newest' | 'chosen';

const describeStoredState = (node: NodeFacts): StoredState => ({
  isEmpty: !holdsKeys(node),
  logBytes: typeof node.data === 'string' ? null : (node.data.logBytes ?? null),
});

/** The included stack has three Sentinels. */
const includedSentinelMajority = 2;

function createRoleKeeper(source: NodeFacts, { nodes, sentinels, isIncluded }: GroupFacts, basis: Basis): RoleKeeper {
  const informed = sentinels.filter((sentinel) => isActive(sentinel) && sentinel.master !== null);
  const others = nodes.filter((node) => node !== source);
  // A node that the plan will recreate counts as stopped, but its run has not ended, so its files may still change.
  const stopped = others.filter(({ state, run }) => state === 'stopped' && run?.endedAt !== null);
  const declaredMaster = sentinels.length === 0 ? others.find(({ startsAsMaster }) => startsAsMaster) : undefined;
  const isRunningReplica = (node: NodeFacts): boolean =>
    isIncluded ? mayBePromoted(node) : node.state === 'running' && node.history?.kind !== 'led';
  return new RoleKeeper({
    project: source.project,
    nodes: nodes.map(({ container }) => container),
    sentinels: sentinels.map(({ container }) => container),
    stored: new Map(stopped.map((node) => [node.container, describeStoredState(node)])),
    source,
    successors: others.filter(isRunningReplica).map(({ container }) => container),
    declaredMaster: declaredMaster?.container ?? null,
    isRoutine: basis === 'routine',
    isChosen: basis === 'chosen',
    findsOwnRoles: isIncluded,
    canSentinelsDecide: informed.length >= includedSentinelMajority,
  });
}

/**
 * The source starts first, then the other nodes, then the Sentinels, when every node has the newest data and every name
 * resolves. If some Sentinels run already, the others start with the source, because their votes may be needed to accept
 * it. The included stack's Sentinels always start with the source.
 */
function listStages(source: NodeFacts, group: GroupFacts, basis: Basis): readonly StartStage[] {
  const { nodes, sentinels, isIncluded } = group;
  const isRoutine = basis === 'routine';
  const others = nodes.filter((node) => node !== source);
  const roles = createRoleKeeper(source, group, basis);
  const areSentinelsEarly = isIncluded || sentinels.some(({ state }) => state === 'running');
  const earlySentinels = areSentinelsEarly ? listStartedContainers(sentinels) : [];
  const lateSentinels = areSentinelsEarly ? [] : listStartedContainers(sentinels);
  const running = sentinels.filter(({ state, isStarted }) => state === 'running' && !isStarted);
  const awaitedSentinels = [...earlySentinels, ...running.map(({ container }) => container)];
  const returning = listStartedContainers(others);
  return [
    { containers: [...listStartedContainers([source]), ...earlySentinels], task: roles.lead(awaitedSentinels) },
    { containers: returning, task: isRoutine ? undefined : roles.join(returning) },
    { containers: lateSentinels, task: isRoutine || isIncluded ? undefined : roles.align(lateSentinels) },
  ];
}
