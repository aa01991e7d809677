/**
 * Decides in which order to start Patroni members after data was lost. While etcd has the cluster's keys, Patroni lets
 * no empty or stale member lead, so any order is safe. Without the keys, the first member to start creates the cluster
 * (patroni/ha.py, bootstrap), so it must have the newest data.
 */
import { posix } from 'node:path';
import { formatList } from '../../base/format.ts';
import type { StackState } from '../../model/view.ts';
import {
  anyOrder,
  describeEmptyMember,
  describeEmptyMembers,
  listStartedContainers,
  mergeStartOrders,
  type OrderStart,
  type StartOrder,
  type StartTask,
  type StoredMember,
  startTaskTimeoutMs,
} from '../contract/actions/start-order.ts';
import type { DataRules } from '../contract/data-rules.ts';
import { configWithoutFiles } from '../find/config.ts';
import type { MemberConfig } from '../find/discovery-types.ts';
import { patroniDiscovery } from './discovery.ts';
import { readPatroniConfig } from './discovery-files.ts';

/** Read from PostgreSQL's global/pg_control. `isPrimary` is true unless the server last ran as a standby. */
type ControlData = { readonly timeline: number; readonly isPrimary: boolean };
/** `data` is `missing` if the member has lost its data, and `unknown` if its pg_control could not be read. */
type StoredNode = { readonly member: StoredMember; readonly data: ControlData | 'missing' | 'unknown' };
type DirectoryRules = Pick<DataRules, 'findDeclaredDirectory' | 'readSetup'>;

/** The data directory in the included stack (compose/patroni/patroni.yml). */
const includedDirectory = '/var/lib/postgresql/data';
/** The offsets in ControlFileData since PostgreSQL 11, and two values of DBState (src/include/catalog/pg_control.h). */
const controlFile = { state: 16, timeline: 48, recoveryStates: [2, 5] };

export function parseControlData(file: Buffer): ControlData | 'unknown' {
  if (file.length < controlFile.timeline + 4) return 'unknown';
  const isPrimary = !controlFile.recoveryStates.includes(file.readUInt32LE(controlFile.state));
  return { timeline: file.readUInt32LE(controlFile.timeline), isPrimary };
}

async function readNode(member: StoredMember, rules: DirectoryRules): Promise<StoredNode> {
  if (member.missingVolume !== null) return { member, data: 'missing' };
  const { startup, readSettings, readFiles } = member;
  const configured = startup.origin.isShipped
    ? includedDirectory
    : (await rules.readSetup(startup, readSettings))?.directory;
  const directory = configured ?? rules.findDeclaredDirectory(startup);
  if (directory === null) return { member, data: 'unknown' };

  const [file] = await readFiles([posix.resolve(startup.workingDirectory || '/', directory, 'global/pg_control')]);
  if (file) return { member, data: parseControlData(file.head) };
  // Without pg_control, a stopped member has lost its data. A running member may still be copying the leader.
  return { member, data: member.state === 'stopped' ? 'missing' : 'unknown' };
}

/** Creates the function that orders the start. Patroni's keys count as lost if all etcd members start without data. */
export const createPatroniOrder =
  (rules: DirectoryRules): OrderStart =>
  async (members) => {
    const patroniMembers = members.filter(({ system }) => system === 'patroni');
    // `isStarted` means that the planned change starts the member, and not that it runs now.
    if (patroniMembers.length < 2 || !patroniMembers.some(({ isStarted }) => isStarted)) return anyOrder;

    const isEtcdEmpty = await areAllEmpty(members.filter(({ system }) => system === 'etcd'));
    const active = patroniMembers.filter(({ state, isStarted }) => isStarted || state === 'running');
    if (!isEtcdEmpty) return mergeStartOrders(groupByVariables(active).map(describeMissingVolumes));

    const orders = (await groupByConfiguration(active)).map(async (cluster) => {
      const nodes = await Promise.all(cluster.map((member) => readNode(member, rules)));
      return orderByNewestData(nodes);
    });
    return mergeStartOrders(await Promise.all(orders));
  };

type Cluster = readonly StoredMember[];

const nameCluster = ({ startup }: StoredMember, file: MemberConfig['file']): string | null =>
  patroniDiscovery.cluster?.({ args: [], env: startup.env, file }).name ?? null;

/** Groups members into Patroni clusters by the cluster name in their environment variables. */
const groupByVariables = (members: readonly StoredMember[]): readonly Cluster[] => [
  ...Map.groupBy(members, (member) => nameCluster(member, null)).values(),
];

/**
 * Groups members by the cluster name in their variables or their configuration files. If the name of any member stays
 * unknown, only the variables are used, so that this member is not separated from its peers.
 */
async function groupByConfiguration(members: readonly StoredMember[]): Promise<readonly Cluster[]> {
  const names = await Promise.all(members.map(readClusterName));
  if (names.includes(null)) return groupByVariables(members);
  return [...Map.groupBy(members, (_, index) => names[index]).values()];
}

async function readClusterName(member: StoredMember): Promise<string | null> {
  const { startup, readSettings } = member;
  if (startup.origin.isShipped) return null;
  return nameCluster(member, await readPatroniConfig(configWithoutFiles(startup, patroniDiscovery), readSettings));
}

/** Checks one member at a time, because each check starts a container, and the first member usually has data. */
async function areAllEmpty(members: readonly StoredMember[]): Promise<boolean> {
  for (const member of members) if (!(await member.isEmpty())) return false;
  return members.length > 0;
}

/** Announces the members that have no volume. That is not reported as data loss, because a new member has no volume either. */
function describeMissingVolumes(cluster: Cluster): StartOrder {
  const empty = cluster.filter(({ missingVolume }) => missingVolume !== null);
  if (empty.length === cluster.length) return anyOrder;
  return { ...anyOrder, effects: empty.map((member) => `${describeEmptyMember(member)}. It copies the leader.`) };
}

/** Orders the start of one cluster whose keys in etcd are lost: the members with the newest data first, and then the rest. */
export function orderByNewestData(nodes: readonly StoredNode[]): StartOrder {
  const nodesWithData = nodes.filter(({ data }) => data !== 'missing');
  if (nodesWithData.length === 0 || nodes.length < 2) return anyOrder;

  const first = findNewestNodes(nodesWithData).map(({ member }) => member);
  const cluster = nodes.map(({ member }) => member);
  const later = cluster.filter((member) => !first.includes(member));
  const names = formatList(first.map(({ name }) => name));
  const empty = nodes.filter(({ data }) => data === 'missing').map(({ member }) => member);
  const { effects, losses } = describeEmptyMembers(empty, 'It starts last, and copies the leader.');
  // Wait for a leader before starting the rest, except in the included stack: its members compare their data themselves,
  // and a standby waits until all have started.
  const task = first.every(({ startup }) => startup.origin.isShipped) ? undefined : waitForLeader(first, cluster);
  return {
    ...anyOrder,
    stages: [{ containers: listStartedContainers(first), task }, { containers: listStartedContainers(later) }],
    effects: [`etcd has no data, so Patroni does not know its leader. The cluster starts from ${names}.`, ...effects],
    losses,
  };
}

/**
 * Returns the members on the highest timeline, preferring former primaries. Returns all members if a timeline is
 * unknown. If several are returned, they start together and Patroni compares them.
 */
function findNewestNodes(nodesWithData: readonly StoredNode[]): readonly StoredNode[] {
  const controlOf = ({ data }: StoredNode): ControlData | null => (typeof data === 'string' ? null : data);
  if (nodesWithData.some((node) => controlOf(node) === null)) return nodesWithData;

  const timeline = Math.max(...nodesWithData.map((node) => controlOf(node)?.timeline ?? 0));
  const latest = nodesWithData.filter((node) => controlOf(node)?.timeline === timeline);
  const primaries = latest.filter((node) => controlOf(node)?.isPrimary);
  return primaries.length > 0 ? primaries : latest;
}

/** Whether one of these members leads. `report.patroni` alone may describe another cluster of the stack. */
function hasLeader(cluster: Cluster, { report, snapshot }: StackState): boolean {
  const reports = [report.patroni, ...(report.clusters ?? []).filter((entry) => entry.system === 'patroni')];
  const leaders = (snapshot.patroni ?? []).filter(({ name }) => reports.some((entry) => entry?.leader === name));
  return leaders.some((leader) => cluster.some(({ container }) => container === leader.container));
}

function waitForLeader(first: readonly StoredMember[], cluster: Cluster): StartTask {
  const what = `${first.map(({ name }) => name).join(' or ')} leads Patroni`;
  return {
    what,
    async run({ dependencies, signal }) {
      await dependencies.refresh();
      await dependencies.waitUntil((state) => hasLeader(cluster, state), {
        timeoutMs: startTaskTimeoutMs,
        what,
        signal,
      });
    },
  };
}
