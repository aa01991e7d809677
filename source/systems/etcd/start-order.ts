/**
 * Orders the start of etcd members of which some have lost their data. The danger is that the empty members form a
 * majority, create a new cluster, and so hide the keys that the others (the "survivors") still have.
 * A member's `isStarted` means that the planned change will start it, and not that it runs now.
 */
import { posix } from 'node:path';
import { formatList, sanitizeLine } from '../../base/format.ts';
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
import { extractCommands } from '../find/command.ts';
import type { MemberConfig } from '../find/discovery-types.ts';
import { configFileOf, etcdDataDirectories, etcdDiscovery, etcdSetting } from './discovery.ts';
import { openEtcdProbe } from './probes/probe.ts';

const probeTimeoutMs = 5_000;

type ConfiguredMember = StoredMember & { readonly config: MemberConfig };

async function addConfig(member: StoredMember): Promise<ConfiguredMember> {
  const { argv, env } = member.startup;
  const given = { args: extractCommands(argv, env).flatMap(({ args }) => args), env };
  const file = await etcdDiscovery.readConfigFile(given, member.readSettings);
  return { ...member, config: { ...given, file } };
}

export const orderEtcdStart: OrderStart = async (members) => {
  const etcdMembers = members.filter(({ system }) => system === 'etcd');
  if (etcdMembers.length < 2 || !etcdMembers.some(({ isStarted }) => isStarted)) return anyOrder;

  const all = await Promise.all(etcdMembers.map(addConfig));
  const clusters = Map.groupBy(all, ({ config, container }) => etcdSetting(config, 'initial-cluster') ?? container);
  const started = [...clusters.values()].filter(
    (cluster) => cluster.length > 1 && cluster.some(({ isStarted }) => isStarted),
  );
  const orders = await Promise.all(started.map(orderCluster));
  return mergeStartOrders([...orders, ...all.map(warnOfUnreadFile)]);
};

/** Without its file, a member's cluster is unknown, so it takes part in no order. */
function warnOfUnreadFile({ name, config }: ConfiguredMember): StartOrder {
  const path = configFileOf(config);
  if (path === null || config.file !== null) return anyOrder;
  return { ...anyOrder, doubts: [{ name, why: `its configuration file ${sanitizeLine(path)} cannot be read` }] };
}

/** `StoredMember.isEmpty` takes the directory from flags and variables, which etcd ignores if it has a file. */
async function isEmpty(member: ConfiguredMember): Promise<boolean> {
  const { config, startup, state } = member;
  if (config.file === null) return member.isEmpty();
  if (state !== 'stopped') return false;
  const paths = etcdDataDirectories(config).map((path) => posix.resolve(startup.workingDirectory || '/', path));
  const folders = await member.readFiles(paths);
  return folders.every((folder) => folder?.isEmpty ?? true);
}

/** Starts members with data first, or an empty majority would create a new cluster (etcd.io, "Disaster recovery"). */
async function orderCluster(cluster: readonly ConfiguredMember[]): Promise<StartOrder> {
  const areEmpty = await Promise.all(cluster.map(isEmpty));
  const survivors = cluster.filter((_, index) => !areEmpty[index]);
  const empty = cluster.filter((member, index) => areEmpty[index] && member.isStarted);
  // Founders could create a new cluster. A member that is set to join an existing one (a joiner) never does.
  const founders = empty.filter(({ config }) => etcdSetting(config, 'initial-cluster-state') !== 'existing');
  const [survivor] = survivors;
  if (survivor === undefined) return anyOrder;
  if (founders.length === 0) return orderJoiners(survivors, empty, majorityOf(cluster.length));

  const names = formatList(survivors.map(({ name }) => name));
  const needed = majorityOf(cluster.length);
  if (survivors.length < needed && !(await hasLeader(survivor))) {
    const problem = `${empty.map(describeEmptyMember).join(', ')}; only ${names} has etcd's data, but a quorum needs ${needed} members`;
    return refuseStart(`${problem}; restore the volumes, or ${adviseRecovery(survivor, founders)}`);
  }

  const containers = survivors.map(({ container }) => container);
  const active = survivors.filter(({ state, isStarted }) => isStarted || state === 'running');
  // Wait for an election only if enough survivors will run to hold one.
  const task = active.length < needed ? undefined : waitForLeader(containers, names);
  return {
    ...anyOrder,
    stages: [{ containers: listStartedContainers(survivors), task }, { containers: listStartedContainers(empty) }],
    ...describeEmptyMembers(empty, `It starts after ${names}, and must rejoin them.`),
  };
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
