/**
 * Orders the start of etcd members of which some have lost their data. The danger is that the empty members form a
 * majority, create a new cluster, and so hide the keys that the others (the "survivors") still have.
 * A member's `isStarted` means that the planned change will start it, and not that it runs now.
 */
import { formatList } from '../../base/format.ts';
import { majorityOf } from '../../base/tolerance.ts';
import {
  anyOrder,
  describeEmptyMember,
  describeEmptyMembers,
  listStartedContainers,
  mergeStartOrders,
  type OrderStart,
  refuseStart,
  type StartOrder,
  type StartTask,
  type StoredMember,
  startTaskTimeoutMs,
} from '../contract/actions/start-order.ts';
import { etcdSetting } from './discovery.ts';
import { openEtcdProbe } from './probes/probe.ts';
import { findEtcdData, readStoredConfig, type StoredConfig } from './stored-data.ts';

const probeTimeoutMs = 5_000;

type EtcdMember = StoredMember & { readonly config: StoredConfig; readonly data: 'found' | 'empty' | 'unknown' };

async function readMember(member: StoredMember): Promise<EtcdMember> {
  const [config, data] = await Promise.all([readStoredConfig(member), findEtcdData(member)]);
  return { ...member, config, data };
}

/** Members whose settings are hidden from us are taken for one cluster, because they may be one. */
const nameCluster = ({ config, container }: EtcdMember): string | null =>
  etcdSetting(config, 'initial-cluster') ?? (config.isComplete ? container : null);

export const orderEtcdStart: OrderStart = async (members) => {
  const etcdMembers = members.filter(({ system }) => system === 'etcd');
  if (etcdMembers.length < 2 || !etcdMembers.some(({ isStarted }) => isStarted)) return anyOrder;

  const clusters = Map.groupBy(await Promise.all(etcdMembers.map(readMember)), nameCluster);
  const started = [...clusters.values()].filter(
    (cluster) => cluster.length > 1 && cluster.some(({ isStarted }) => isStarted),
  );
  return mergeStartOrders(await Promise.all(started.map(orderCluster)));
};

/** Starts members with data first, or an empty majority would create a new cluster (etcd.io, "Disaster recovery"). */
async function orderCluster(cluster: readonly EtcdMember[]): Promise<StartOrder> {
  const holders = cluster.filter(({ data }) => data !== 'empty');
  if (holders.length === 0) return anyOrder;

  const survivors = cluster.filter(({ data }) => data === 'found');
  const later = cluster.filter(({ data, isStarted }) => data !== 'found' && isStarted);
  const empty = later.filter(({ data }) => data === 'empty');
  const needed = majorityOf(cluster.length);
  // Founders could create a new cluster. A member that is set to join an existing one (a joiner) never does.
  const founders = later.filter(({ config }) => etcdSetting(config, 'initial-cluster-state') !== 'existing');
  if (founders.length === 0) return orderJoiners(holders, empty, needed);

  const names = formatList(survivors.map(({ name }) => name));
  const [survivor] = survivors;
  if (survivors.length < needed && !(survivor && (await hasLeader(survivor)))) {
    const refusal = refuseStart(explainRefusal(survivors, founders, needed));
    return { ...refusal, overwritten: holders.map(({ container }) => container) };
  }

  const containers = survivors.map(({ container }) => container);
  const active = survivors.filter(({ state, isStarted }) => isStarted || state === 'running');
  // Wait for an election only if enough survivors will run to hold one.
  const task = active.length < needed ? undefined : waitForLeader(containers, names);
  return {
    ...anyOrder,
    stages: [{ containers: listStartedContainers(survivors), task }, { containers: listStartedContainers(later) }],
    ...describeEmptyMembers(empty, `It starts after ${names}, and must rejoin them.`),
  };
}

/** There is no choice of a leader to offer, because an empty majority wins whichever member starts first. */
function explainRefusal(survivors: readonly EtcdMember[], founders: readonly EtcdMember[], needed: number): string {
  const unknown = founders.filter(({ data }) => data === 'unknown').map(({ name }) => name);
  const [survivor] = survivors;
  if (survivor === undefined || unknown.length > 0) {
    const names = formatList(unknown.length > 0 ? unknown : founders.map(({ name }) => name));
    return `cannot find the data of ${names}, and empty etcd members could replace the cluster with a new one; set ETCD_DATA_DIR in the Compose file to the directory that each member uses`;
  }

  const names = formatList(survivors.map(({ name }) => name));
  const problem = `${founders.map(describeEmptyMember).join(', ')}; only ${names} has etcd's data, but a quorum needs ${needed} members`;
  return `${problem}; restore the volumes, or ${adviseRecovery(survivor, founders)}`;
}

/** Starts joining members one by one. Two that join at once wait for each other for ever (seen with etcd 3.5.16). */
function orderJoiners(
  survivors: readonly StoredMember[],
  joiners: readonly StoredMember[],
  quorum: number,
): StartOrder {
  if (joiners.length < 2) return anyOrder;

  const active = survivors.filter(({ state, isStarted }) => isStarted || state === 'running');
  const containers = active.map(({ container }) => container);
  const stages = joiners.map(({ container }, index) => {
    const voters = [...active, ...joiners.slice(0, index + 1)];
    const names = formatList(voters.map(({ name }) => name));
    const canElect = active.length > 0 && voters.length >= quorum;
    return { containers: [container], task: canElect ? waitForLeader(containers, names) : undefined };
  });
  return { ...anyOrder, stages: [{ containers: listStartedContainers(survivors) }, ...stages] };
}

/**
 * Advises how to recover from one survivor. An empty member that joins an existing cluster takes the id of its peer
 * URL, without needing a quorum (etcd, membership/cluster.go, ValidateClusterAndAssignIDs). It then elects the
 * survivor, which commits its whole log. `--force-new-cluster` would discard the entries after the stored commit index
 * (etcdserver/raft.go, restartAsStandaloneNode), and after a crash these include acknowledged writes.
 */
function adviseRecovery({ name, startup }: StoredMember, empty: readonly StoredMember[]): string {
  // The included stack gets a new etcd instead, because outdated keys could make Patroni promote a stale member.
  if (startup.origin.isShipped)
    return "start with a new etcd as paws-top help troubleshooting describes; that keeps PostgreSQL's data, but not your own keys or your changes to Patroni's configuration";

  const names = formatList(empty.map((member) => member.name));
  return `start ${name}, set initial-cluster-state to existing for ${names}, and try again; that keeps every write that ${name} received, but none that it missed`;
}

/** Asks the member, as a cluster that has shrunk may have a leader with fewer voters than configured. @throws StackError */
async function hasLeader(member: StoredMember): Promise<boolean> {
  const access = member.state === 'running' ? await member.findAccess() : null;
  if (access === null) return false;
  const probe = openEtcdProbe(access, probeTimeoutMs);
  const { leaderId } = await probe.query().finally(() => probe.close());
  return leaderId !== null;
}

function waitForLeader(containers: readonly string[], names: string): StartTask {
  const what = `${names} have elected a leader`;
  return {
    what,
    async run({ dependencies, signal }) {
      await dependencies.refresh();
      await dependencies.waitUntil(
        ({ snapshot }) =>
          (snapshot.etcd ?? []).some(
            ({ container, reading }) =>
              containers.includes(container) && reading.status === 'ok' && reading.value?.leaderId != null,
          ),
        { timeoutMs: startTaskTimeoutMs, what, signal },
      );
    },
  };
}
