/** Assesses Patroni's distributed configuration store (DCS), which holds the leader key. */
import { formatList, plural, sanitizeLine } from '../../../base/format.ts';
import type { TypesBySystem } from '../../../base/system-types.ts';
import { majorityOf, spareVotes } from '../../../base/tolerance.ts';
import type { StateStore } from '../../../base/topology.ts';
import { isKnownDown } from '../../../model/presence.ts';
import type { Snapshot } from '../../../model/snapshot.ts';
import { isCutOffFromDcs, type PatroniMemberProblem, type PatroniNode } from '../leader.ts';

type EtcdQuorumState = TypesBySystem['etcd']['shared'];

const titles: Readonly<Record<string, string>> = {
  consul: 'Consul',
  exhibitor: 'ZooKeeper',
  kubernetes: 'Kubernetes',
  raft: 'Raft',
  zookeeper: 'ZooKeeper',
};
export const dcsTitleOf = ({ kind }: StateStore): string => titles[kind] ?? kind;

/** Returns the DCS if the configuration names a kind other than etcd. A monitored etcd is then unrelated to Patroni. */
export const findNonEtcdDcs = (members: readonly { readonly store?: StateStore }[] | null): StateStore | null =>
  members?.map(({ store }) => store).find((store) => store !== undefined && store.kind !== 'etcd') ?? null;

export type DcsVotes = {
  readonly size: number;
  readonly needed: number;
  /** One entry per voter that is not known to be down: the Patroni member that it runs beside, or null if it runs alone. */
  readonly up: readonly (string | null)[];
};

/**
 * Counts the voters of a DCS whose configuration lists them all: `self_addr` and `partner_addrs` for Raft, and by
 * convention `hosts` for ZooKeeper (Patroni docs, yaml_configuration.rst). Returns null if the voters are unknown, as
 * with Consul, whose setting names only one agent.
 */
export function countDcsVotes(store: StateStore | null, nodes: readonly PatroniNode[]): DcsVotes | null {
  const { kind = '', servers = [] } = store ?? {};
  if (!['raft', 'zookeeper'].includes(kind) || servers.length === 0) return null;
  const down = nodes.filter(isKnownDown).map(({ name }) => name);
  const up = servers.filter(({ member = '', isStopped }) => !isStopped && !down.includes(member));
  return { size: servers.length, needed: majorityOf(servers.length), up: up.map(({ member }) => member ?? null) };
}

export type DcsAssessment = {
  /** Why the DCS is unusable, so that no member can renew or take the leader key; null if no such problem is known. */
  readonly loss: { readonly code: PatroniMemberProblem['code']; readonly cause: string } | null;
  /** If DCS voters run beside Patroni members: how many members can fail before the DCS loses its quorum. Otherwise null. */
  readonly limit: { readonly members: number; readonly cause: string } | null;
  /** Names the DCS if paws-top has not read it. It may then be about to lose its quorum, or fail with a member. */
  readonly unread?: string;
  readonly isMonitored?: true;
};

/** How long the DCS must be silent to count as lost. Reads also fail briefly while a healthy DCS elects a leader. */
const minSilenceMs = 5_000;

/** Assesses the DCS. If it is a monitored etcd, `etcd` decides. Otherwise the voters and the members' reports decide. */
export function assessDcs(
  snapshot: Snapshot,
  nodes: readonly PatroniNode[],
  etcd: EtcdQuorumState | null,
): DcsAssessment {
  const nonEtcdStore = findNonEtcdDcs(nodes);
  if (nonEtcdStore === null && etcd !== null)
    return {
      loss: etcdLosses[etcd] ?? null,
      limit: null,
      ...(etcd === 'unknown' && { unread: 'etcd', isMonitored: true }),
    };

  const store = nonEtcdStore ?? nodes.find((node) => node.store !== undefined)?.store ?? null;
  const title = store === null ? 'the DCS' : dcsTitleOf(store);
  const votes = countDcsVotes(store, nodes);
  const tally = votes && `${votes.up.length} of ${plural(votes.size, 'voter')} running, ${votes.needed} needed`;
  // Count Raft's voters, because members read their own copy and never report a lost quorum (patroni/dcs/raft.py).
  if (store?.kind === 'raft' && votes !== null && votes.up.length < votes.needed)
    return { loss: { code: 'patroni.dcs-no-quorum', cause: `${title} has no quorum (${tally})` }, limit: null };

  // For any other DCS, the evidence of a loss is that none of the responsive members can read it.
  const reports = nodes
    .filter(({ presence }) => presence === 'current')
    .map(({ status }) => status)
    .filter((status) => status !== null);
  const areAllCutOff = reports.every(
    (reported) => isCutOffFromDcs(reported) && snapshot.at - (reported.dcsLastSeen ?? 0) >= minSilenceMs,
  );
  if (reports.length > 0 && areAllCutOff) {
    const addresses = store?.servers.map(({ address }) => sanitizeLine(address)) ?? [];
    const location = addresses.length === 0 ? '' : ` at ${formatList(addresses)}`;
    const cause = `no member can reach ${title}${location}`;
    return { loss: { code: 'patroni.dcs-unreachable', cause }, limit: null };
  }
  // A voter that is a member has answered with it. Kubernetes keeps its state outside the members' pods.
  const isRead = store?.kind === 'kubernetes' || votes?.up.every((member) => member !== null);
  const unread = isRead ? {} : { unread: title };
  if (votes === null) return { loss: null, limit: null, ...unread };

  // A voter that runs beside a member fails with it. If there are more of those than the quorum can spare, the DCS
  // limits how many members may fail.
  const spare = spareVotes(votes.up.length, votes.needed);
  const onMembers = votes.up.filter((member) => member !== null);
  const cause = `${title} runs on the members, and would lose its quorum with one of them (${tally})`;
  return { loss: null, limit: onMembers.length > spare ? { members: spare, cause } : null, ...unread };
}

const noEtcdQuorum = { code: 'patroni.etcd-no-quorum', cause: 'etcd has no quorum' } as const;
/** The states of etcd's quorum in which Patroni cannot renew or take the leader key. */
const etcdLosses: Partial<Record<EtcdQuorumState, DcsAssessment['loss']>> = {
  lost: noEtcdQuorum,
  leaderless: noEtcdQuorum,
  refuses: { code: 'patroni.etcd-read-only', cause: 'etcd refuses writes' },
};
