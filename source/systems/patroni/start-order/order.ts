/**
 * Orders the start of Patroni's members. An election compares only the members that run, and without the cluster's keys
 * in etcd, the first member to start creates the cluster (patroni/ha.py, is_healthiest_node and bootstrap). The others
 * are then rewound, so a member that has every write must start first.
 */
import { formatList } from '../../../base/format.ts';
import {
  anyOrder,
  askForLeader,
  describeEmptyMembers,
  listStartedContainers,
  mergeStartOrders,
  type OrderStart,
  refuseStart,
  type StartOrder,
  type StartStage,
  type StoredMember,
} from '../../contract/actions/start-order.ts';
import type { FindStoredData } from '../../contract/data-rules.ts';
import type { MemberConfig } from '../../find/discovery-types.ts';
import { patroniDiscovery } from '../discovery.ts';
import {
  describeData,
  includesWrites,
  isReadable,
  type ReadableNode,
  readConfigFile,
  readNode,
  type StoredNode,
  succeeds,
} from './read.ts';
import { overwriteMembers, promoteChosen, waitForLeader, waitForServer } from './tasks.ts';

type Members = readonly StoredMember[];
type Nodes = readonly StoredNode[];

/** `hasKeys`: Patroni's store has its data. `delay`: how many stages the store may need before it has a quorum. */
type Store = { readonly hasKeys: boolean; readonly delay: number };

export const createPatroniOrder =
  (findStoredData: FindStoredData): OrderStart =>
  async (members, leader) => {
    const clusters = await groupByCluster(members.filter(({ system }) => system === 'patroni'));
    const started = clusters.filter(
      (cluster) => cluster.length > 1 && cluster.some(({ isStarted, name }) => isStarted || name === leader),
    );
    if (started.length === 0) return anyOrder;

    const store = await readStore(members, findStoredData);
    const read = (member: StoredMember) => readNode(member, { skipsRunning: store.hasKeys && leader === null });
    const nodes = await Promise.all(started.map((cluster) => Promise.all(cluster.map(read))));
    const order = mergeStartOrders(nodes.map((cluster) => orderCluster(cluster, store.hasKeys, leader)));
    const idle = Array.from({ length: order.stages.length > 0 ? store.delay : 0 }, () => ({ containers: [] }));
    return { ...order, stages: [...idle, ...order.stages] };
  };

/** A store outside the project is taken to have its data. Empty etcd members join the others one at a time. */
async function readStore(members: Members, findStoredData: FindStoredData): Promise<Store> {
  const states = await Promise.all(members.filter(({ system }) => system === 'etcd').map(findStoredData));
  const hasKeys = states.length === 0 || states.includes('found');
  return { hasKeys, delay: hasKeys ? states.filter((state) => state !== 'found').length : 0 };
}

const nameCluster = ({ startup }: StoredMember, file: MemberConfig['file']): string | null =>
  patroniDiscovery.cluster?.({ args: [], env: startup.env, file }).name ?? null;

/**
 * Groups members by the cluster name in their variables or their configuration files. If the name of any member stays
 * unknown, only the variables are used, so that this member is not separated from its peers.
 */
async function groupByCluster(members: Members): Promise<readonly Members[]> {
  const readName = async (member: StoredMember): Promise<string | null> =>
    member.startup.origin.isShipped ? null : nameCluster(member, await readConfigFile(member));
  const names = await Promise.all(members.map(readName));
  const groups = Map.groupBy(members, (member, index) =>
    names.includes(null) ? nameCluster(member, null) : names[index],
  );
  return [...groups.values()];
}

const listNames = (members: Members): string => formatList(members.map(({ name }) => name));
const listContainers = (members: Members): readonly string[] => members.map(({ container }) => container);
const isRunning = ({ state }: StoredMember): boolean => state === 'running';
const willRun = (member: StoredMember): boolean => member.isStarted || isRunning(member);

/** Lists the members that have data, of which `source` may lack some. */
const listDifferent = (nodes: Nodes, source: StoredNode): Nodes =>
  nodes
    .filter((node) => node !== source && node.data !== 'empty')
    .filter((node) => !isReadable(source) || !isReadable(node) || !includesWrites(source.data, node.data));

function orderCluster(nodes: Nodes, hasKeys: boolean, leader: string | null): StartOrder {
  const holders = nodes.filter(({ data }) => data !== 'empty');
  if (holders.length === 0) return anyOrder;
  const readable = nodes.filter(isReadable);
  const primaries = readable.filter(({ data }) => data.isPrimary && !Number.isFinite(data.end));
  const primary = primaries.find((node) =>
    primaries.every((other) => node === other || succeeds(node.data, other.data)),
  );
  const chosen = nodes.find(({ name }) => name === leader);
  if (chosen !== undefined) return orderByChoice(nodes, chosen, hasKeys && chosen === primary);
  if (hasKeys && isLeftToPatroni(holders)) return describeReturn(nodes, primary);

  // After a failover that Patroni remembers, the old timeline's last writes are lost already.
  const hasAllOf = (node: ReadableNode, other: StoredNode): boolean =>
    isReadable(other) && (includesWrites(node.data, other.data) || (hasKeys && succeeds(node.data, other.data)));
  const newest = readable.filter((node) => holders.every((other) => hasAllOf(node, other)));
  const first = newest.filter(willRun);
  if (first[0] !== undefined) return orderByProof(nodes, first, first[0], hasKeys);

  const candidates = holders.map((node) => ({ name: node.name, holds: describeData(node) }));
  const source = newest.find(({ data }) => data.isPrimary) ?? newest[0];
  return {
    ...askForLeader(explainDoubt(holders, newest), candidates),
    lacking: source === undefined ? [] : [source.name],
    overwritten: listContainers(holders),
  };
}

function explainDoubt(holders: Nodes, newest: Nodes): string {
  if (newest.length > 0)
    return `the newest PostgreSQL data is on ${listNames(newest)}, which this change does not start`;
  const unread = holders.filter((node) => !isReadable(node));
  if (unread.length > 0) return `the PostgreSQL data of ${listNames(unread)} cannot be read`;
  return "Patroni's members have WAL that does not fit together";
}

/**
 * Whether an order would add nothing to Patroni's keys: a member with data runs already, the files are out of reach, or the
 * system identifiers differ, in which case Patroni overwrites nothing (patroni/ha.py, _run_cycle).
 */
function isLeftToPatroni(holders: Nodes): boolean {
  const systemIds = new Set(holders.filter(isReadable).map(({ data }) => data.systemId));
  return systemIds.size > 1 || holders.some((node) => node.data === 'unknown' || isRunning(node));
}

/** Describes a start without an order. A member that has no volume may just be new, so that is no loss. */
function describeReturn(nodes: Nodes, source: StoredNode | undefined): StartOrder {
  const started = nodes.filter(({ isStarted }) => isStarted);
  const empty = started.filter(({ missingVolume }) => missingVolume !== null);
  const { losses: effects } = describeEmptyMembers(empty, 'It copies the leader.');
  return { ...anyOrder, effects, overwritten: source ? listContainers(listDifferent(started, source)) : [] };
}

/** `first` have the same data, and `source` is one of them. */
function orderByProof(nodes: Nodes, first: Nodes, source: ReadableNode, hasKeys: boolean): StartOrder {
  const others = nodes.filter((node) => !first.includes(node));
  const isShipped = source.startup.origin.isShipped === true;
  const unordered = describeReturn(nodes, source);
  // In synchronous mode, the keys name the members that may lead. The included stack's scripts check that they exist.
  if (!others.some(willRun) || (hasKeys && isShipped && source.data.isSynchronous)) return unordered;
  if (!hasKeys && others.some(isRunning) && !first.some(isRunning)) return refuseRivals(others, source);

  const { overwritten } = unordered;
  const task = hasKeys && overwritten.length === 0 ? waitForServer(first) : waitForLeader(first);
  const stages: readonly StartStage[] = [
    // Without the keys, a standby of the included stack waits until it has compared its data with that of all members.
    { containers: listStartedContainers(first), task: isShipped && !hasKeys ? undefined : task },
    { containers: listStartedContainers(others) },
  ];
  const effect = `Patroni starts from ${listNames(first)}, where the newest data is.`;
  if (hasKeys) return { ...unordered, stages, effects: [effect, ...unordered.effects] };

  const empty = others.filter(({ data, isStarted }) => data === 'empty' && isStarted);
  const { effects, losses } = describeEmptyMembers(empty, 'It starts last, and copies the leader.');
  return { ...unordered, stages, effects: [effect, ...effects], losses };
}

function orderByChoice(nodes: Nodes, chosen: StoredNode, isLeading: boolean): StartOrder {
  const { name, data } = chosen;
  const others = nodes.filter((node) => node !== chosen);
  if (data === 'empty') return refuseStart(`${name} has no data; name another member with --leader`);
  if (!willRun(chosen)) return refuseStart(`this change does not start ${name}; start it too`);
  if (!isLeading && others.some(isRunning)) return refuseRivals(others, chosen);

  const later = others.filter(willRun);
  const different = listDifferent(later, chosen);
  return {
    ...anyOrder,
    stages: [
      { containers: listStartedContainers([chosen]), task: promoteChosen(chosen) },
      {
        containers: listStartedContainers(later),
        task: different.length > 0 ? overwriteMembers(different) : undefined,
      },
    ],
    effects: [`Patroni starts from ${name}, as you have chosen.`],
    overwritten: listContainers(different),
  };
}

function refuseRivals(others: Nodes, source: StoredNode): StartOrder {
  const names = listNames(others.filter(isRunning));
  const refusal = refuseStart(`${names} could lead Patroni without the data of ${source.name}; stop ${names} first`);
  return { ...refusal, overwritten: [source.container] };
}
