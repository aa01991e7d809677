/**
 * Orders the start of Redis nodes that replicate. A replica overwrites its data with its master's, and the Sentinels
 * promote whichever replica answers (redis.io, "High availability with Redis Sentinel"). So the *source*, which is the
 * node that provably has every write or that the user has chosen, must be the master before any other node returns.
 */

import { formatBytes, formatList } from '../../../base/format.ts';
import { findMemberByAddress } from '../../../base/members.ts';
import { shell } from '../../../base/quoting.ts';
import {
  anyOrder,
  askForLeader,
  type Candidate,
  describeEmptyMembers,
  listStartedContainers,
  mergeStartOrders,
  type OrderStart,
  refuseStart,
  type StartOrder,
  type StartStage,
  type StoredMember,
} from '../../contract/actions/start-order.ts';
import { findConflictTime } from './conflicts.ts';
import { isEmpty, isReadable, type LastMaster, type Relation, relate } from './proof.ts';
import { type Group, type NodeFacts, readGroups } from './read.ts';
import { type Basis, mayBePromoted, RoleKeeper } from './roles.ts';

const isRunning = ({ state }: StoredMember): boolean => state === 'running';
/** Whether the member runs after the change. */
const isActive = (member: StoredMember): boolean => member.isStarted || isRunning(member);
const isRunningMaster = (node: NodeFacts): boolean => isRunning(node) && node.live?.role === 'master';
const isDeclaredMaster = ({ masterHost }: NodeFacts): boolean => masterHost === null;
/** Bitnami's script waits for the master that its variables name (bitnami/containers, libredis.sh). */
const canStartFirst = (node: NodeFacts): boolean =>
  node.state !== 'stopped' || isDeclaredMaster(node) || node.setup.master !== undefined;
const formatNames = (members: readonly StoredMember[]): string => formatList(members.map(({ name }) => name));

export const orderRedisStart: OrderStart = async (members, leader) => {
  if (members.filter(({ system }) => system === 'redis').length < 2) return anyOrder;
  const all = members.filter(({ system }) => system === 'redis' || system === 'sentinel');
  const isAffected = ({ isStarted, isAwaited, name }: StoredMember) => isStarted || isAwaited || name === leader;
  // Members that are all unpaused or reconnected together go on with the roles and the data that they had.
  const isResumed = (member: StoredMember) => member.state === 'suspended' && member.isStarted;
  if (!all.some(isAffected) || (leader === null && all.every(isResumed))) return anyOrder;

  const groups = (await readGroups(all, leader)).filter(({ nodes, strays }) => nodes.length > 1 || strays.length > 0);
  const affected = groups.filter(({ nodes, sentinels }) => [...nodes, ...sentinels].some(isAffected));
  return mergeStartOrders(await Promise.all(affected.map((group) => orderGroup(group, leader))));
};

function findLastMaster({ nodes, sentinels }: Group): LastMaster {
  const [newest] = sentinels.filter(({ master }) => master !== null).toSorted((a, b) => b.epoch - a.epoch);
  // Epoch 0 proves no failover, and Sentinels that have forgotten one have it too.
  if (newest?.master && newest.epoch > 0) return { node: newest.master, isElected: true };
  const records = [nodes.filter(isRunningMaster), [newest?.master ?? []].flat(), nodes.filter(isDeclaredMaster)];
  return { node: records.find(({ length }) => length === 1)?.[0], isElected: false };
}

/** Whether an earlier start has stopped the node for writes that its leader lacks (conflicts.ts). */
const hasConflict = (node: NodeFacts): boolean =>
  !isEmpty(node) && node.live?.link !== 'up' && !!findConflictTime({ project: node.project, name: node.container });

/** Sorts the nodes so that the one which leads with the least change comes first. */
function rank(nodes: readonly NodeFacts[], master: LastMaster): readonly NodeFacts[] {
  const isLastMaster = (node: NodeFacts): boolean => node === master.node;
  const merits = [canStartFirst, isRunningMaster, isLastMaster, isActive, isDeclaredMaster];
  const compare = (a: NodeFacts, b: NodeFacts) => merits.map((has) => Number(has(b)) - Number(has(a))).find(Boolean);
  return nodes.toSorted((a, b) => compare(a, b) ?? b.files.changedAt - a.files.changedAt);
}

async function orderGroup(group: Group, leader: string | null): Promise<StartOrder> {
  const { nodes, strays } = group;
  const master = findLastMaster(group);
  const active = nodes.filter(isActive);
  async function listRelated(source: NodeFacts, others: readonly NodeFacts[], wanted: readonly Relation[]) {
    const relations = await Promise.all(others.map((node) => relate(source, node, master)));
    return others.filter((_, index) => wanted.includes(relations[index] as Relation)).map((node) => node.container);
  }
  const holders = active.filter(({ live, files }) => live !== null || files.kind !== 'empty');
  const listOverwritten = (source: NodeFacts) => listRelated(source, holders, ['replaces', 'unproven']);
  async function prove(): Promise<StartOrder> {
    const ask = (why: string): StartOrder => askForLeader(why, nodes.map(describeCandidate));
    if (strays.some(({ isStarted }) => isStarted)) return ask(`the master of ${formatNames(strays)} is unknown`);
    const conflicts = nodes.filter((node) => hasConflict(node) && nodes.some((at) => at !== node && !isEmpty(at)));
    if (conflicts.length > 0) return ask(`${formatNames(conflicts)} has accepted writes beside another master`);
    for (const source of rank(nodes, master)) {
      // Beside a master that runs already, the nodes that stay stopped are at no risk.
      if ((await listRelated(source, isRunningMaster(source) ? active : nodes, ['unproven'])).length > 0) continue;
      const basis = isRoutine(source, group, master) ? 'routine' : 'proven';
      return { ...orderAfter(source, group, basis), overwritten: await listOverwritten(source) };
    }
    return ask('no Redis node is known to have all the data of the others');
  }

  const chosen = nodes.find(({ name }) => name === leader);
  const isFirstStart = nodes.every((node) => isEmpty(node) && node.live === null && node.files.changedAt === 0);
  if (chosen === undefined && isFirstStart) return anyOrder;
  const order = chosen === undefined ? await prove() : orderAfter(chosen, group, 'chosen');
  const damagedFiles = holders
    .filter((node) => node !== chosen && node.state === 'stopped' && node.files.kind === 'damaged')
    .flatMap(({ container, files }) => files.paths.map((path) => ({ container, path })));
  if (order.dangers.length === 0)
    return chosen ? { ...order, overwritten: await listOverwritten(chosen), damagedFiles } : order;

  // The user may override the refusal. One node must lead even then, or an empty one could overwrite them all.
  const isFit = (node: NodeFacts): boolean => isReadable(node) && !isEmpty(node) && !hasConflict(node);
  const heir = active.find(isRunningMaster) ?? rank(active, master).find(isFit) ?? active[0];
  if (heir === undefined || strays.length > 0) return { ...order, overwritten: listStartedContainers(strays) };
  const effects = [`If you accept the loss, the other Redis nodes copy ${heir.name}.`];
  return { ...order, effects, stages: listStages(heir, group, 'chosen'), overwritten: await listOverwritten(heir) };
}

function describeCandidate(node: NodeFacts): Candidate {
  const { name, live, files } = node;
  if (live !== null) return { name, holds: `runs with ${live.keys} keys` };
  if (files.changedAt === 0) return { name, holds: isEmpty(node) ? 'has no data' : 'has data that cannot be read' };
  const kind = files.kind === 'damaged' ? 'truncated or damaged files' : 'files';
  const time = new Date(files.changedAt).toISOString().replace('.000', '');
  return { name, holds: `has ${formatBytes(files.bytes)} of ${kind}, last changed at ${time}` };
}

function isRoutine(source: NodeFacts, { nodes, sentinels }: Group, master: LastMaster): boolean {
  const isMaster = source.live === null ? source === master.node : source.live.role === 'master';
  const mayLead = (node: NodeFacts): boolean =>
    isRunningMaster(node) || (node.isStarted && node.state === 'stopped' && isDeclaredMaster(node));
  if (nodes.some((node) => node !== source && mayLead(node))) return false;
  if (!(source.state === 'stopped' ? isDeclaredMaster(source) : isMaster)) return false;
  if (sentinels.length === 0 && source.isAwaited && !isDeclaredMaster(source)) return false;

  const voters = sentinels.filter(sentinels.some(isRunning) ? isRunning : isActive);
  return voters.every((voter) => voter.master === source || (voter.master === null && isRunning(voter)));
}

/** Orders the start so that `source` leads, or refuses it if another node could overwrite its data before it does. */
function orderAfter(source: NodeFacts, group: Group, basis: Basis): StartOrder {
  const { nodes, sentinels } = group;
  const others = nodes.filter((node) => node !== source);
  const started = others.filter(({ isStarted }) => isStarted);
  if (!isActive(source)) {
    if (!started.some((node) => isDeclaredMaster(node) || sentinels.some(isActive))) return anyOrder;
    const problem = `${formatNames(started)} may become the master without the last writes, which only ${source.name} is known to have`;
    return refuseStart(`${problem}; start ${source.name} first, or start everything with paws-top up .`);
  }
  const watching = sentinels.filter(isRunning);
  const isRival = (node: NodeFacts): boolean =>
    isRunningMaster(source)
      ? isRunningMaster(node) && watching.some(({ master }) => master === node)
      : isRunningMaster(node) || (basis === 'chosen' && watching.length > 0 && mayBePromoted(node));
  const rivals = others.filter(isRival);
  if (rivals.length > 0) {
    const fix = `run ${shell`docker stop ${rivals.map(({ container }) => container)}`}, and then try again`;
    return refuseStart(`${formatNames(rivals)} can lead, and would overwrite the data of ${source.name}; ${fix}`);
  }
  if (!canStartFirst(source)) {
    const fix = 'declare it as the master and the others as its replicas, or name another node with --leader NAME';
    return refuseStart(`${source.name} cannot start before its master, which would overwrite its data; ${fix}`);
  }

  const emptied = [...started, ...sentinels].filter((member) => member.isStarted && member.missingVolume !== null);
  const { losses } = describeEmptyMembers(emptied, `It follows ${source.name}.`);
  if (basis === 'routine' && sentinels.length === 0) return { ...anyOrder, losses };
  if (basis === 'routine' && isRunning(source)) return { ...orderBeside(source, group), losses };
  const reason = basis === 'chosen' ? 'you chose it' : 'it has every write';
  const effects = [
    `${source.isStarted ? 'Starts' : 'Makes the other nodes copy'} ${source.name} first, because ${reason}.`,
  ];
  if (basis !== 'routine')
    effects.push('Sets the roles with REPLICAOF. A swap of roles pauses writes briefly, and disconnects clients.');
  return { ...anyOrder, stages: listStages(source, group, basis), effects, losses };
}

/**
 * Starts replicas beside a master that runs. One whose settings name an earlier master would follow that until the
 * Sentinels correct it, which takes their whole `failover-timeout` (redis, src/sentinel.c, sentinelRefreshInstanceInfo).
 */
function orderBeside(source: NodeFacts, group: Group): StartOrder {
  const isMisled = ({ isStarted, state, masterHost }: NodeFacts): boolean =>
    isStarted && state === 'stopped' && findMemberByAddress(group.nodes, masterHost) !== source;
  const misled = group.nodes.filter(isMisled);
  if (misled.length === 0) return anyOrder;
  const containers = listStartedContainers([...group.nodes, ...group.sentinels]);
  return {
    ...anyOrder,
    stages: [{ containers, task: new RoleKeeper(group, source, 'routine').join(misled) }],
    effects: [`Makes ${formatNames(misled)} copy ${source.name}, which is the master now.`],
  };
}

/**
 * The source starts first, then the other nodes, and then the Sentinels, when every node has the data. If some Sentinels
 * run already, the others start with the source, because it may need their votes.
 */
function listStages(source: NodeFacts, group: Group, basis: Basis): readonly StartStage[] {
  const { nodes, sentinels } = group;
  const others = nodes.filter((node) => node !== source);
  const roles = new RoleKeeper(group, source, basis);
  const areEarly = sentinels.some(isRunning);
  const early = areEarly ? sentinels.filter(isActive) : [];
  const late = areEarly ? [] : sentinels.filter(isActive);
  const join = basis === 'routine' ? undefined : roles.join(others.filter(isActive));
  return [
    { containers: listStartedContainers([source, ...early]), task: roles.lead(early) },
    { containers: listStartedContainers(others), task: join },
    { containers: listStartedContainers(late), task: join && roles.align(late) },
  ];
}
