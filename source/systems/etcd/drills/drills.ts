import { compareByName } from '../../../base/topology.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import {
  type DrillSupport,
  expectNewLeader,
  expectNoDowntime,
  faultObservationMs,
  holdForDuration,
  holdUntilRecovered,
  nothingToUndo,
  optionalNameToList,
} from '../../contract/drills/drill-support.ts';
import { configWithoutFiles } from '../../find/config.ts';
import { etcdDiscovery, etcdSetting } from '../discovery.ts';
import { assessEtcdFaultImpact, defaultElectionTimeoutMs, predictEtcdDowntime } from './predict.ts';

/** Long enough for Patroni, with its default loop_wait and retry_timeout, to demote the primary, in ms. */
const untilReadOnlyMs = 30_000;
const noLeader = 'etcd has no leader: wait until one is elected';

export const etcdDrills: DrillSupport = {
  roles: {
    leader: { membersIn: ({ etcd }) => optionalNameToList(etcd?.leader), missingMessage: noLeader },
    follower: {
      membersIn({ etcd }) {
        const followers =
          etcd?.members.filter((row) => row.name !== etcd.leader && !row.learner && row.reading === 'ok') ?? [];
        const [firstFollower] = followers.toSorted(compareByName);
        return optionalNameToList(firstFollower?.name);
      },
      missingMessage: 'no etcd follower is responding: start another member',
    },
    /** The fewest voters whose loss breaks the quorum, starting with the leader. */
    majority: {
      membersIn({ etcd }) {
        if (etcd?.leader == null) return [];
        const voters = etcd.members.filter((row) => !row.learner && row.name !== etcd.leader).toSorted(compareByName);
        const lost = etcd.quorum.size - etcd.quorum.needed + 1;
        return [etcd.leader, ...voters.map((row) => row.name)].slice(0, lost);
      },
      missingMessage: noLeader,
    },
  },
  drills: [
    {
      id: 'etcd-leader-kill',
      label: 'kill leader',
      does: 'Kills the container of the etcd leader; the others elect a new one, and Patroni keeps its leader.',
      breaks: [{ fault: { kind: 'kill' }, target: 'etcd.leader' }],
      expects: { etcd: expectNewLeader, patroni: expectNoDowntime },
      ...holdUntilRecovered,
    },
    {
      id: 'etcd-follower-kill',
      label: 'kill follower',
      does: 'Kills an etcd follower; etcd keeps its quorum and writes continue.',
      breaks: [{ fault: { kind: 'kill' }, target: 'etcd.follower' }],
      expects: { etcd: expectNoDowntime, patroni: expectNoDowntime },
      ...holdForDuration(faultObservationMs),
    },
    {
      id: 'etcd-move-leader',
      label: 'move leader',
      does: 'Asks the etcd leader to transfer leadership to a follower.',
      breaks: [{ fault: { kind: 'etcd-move-leader' }, target: 'etcd.leader' }],
      expects: { etcd: { ...expectNewLeader, outage: 'none' }, patroni: expectNoDowntime },
      ...nothingToUndo,
    },
    {
      id: 'etcd-quorum-loss',
      label: 'lose quorum',
      title: 'quorum loss',
      does: 'Kills enough etcd members to break the quorum: etcd rejects writes and Patroni is read-only until the fault is healed.',
      breaks: [{ fault: { kind: 'kill' }, target: 'etcd.majority' }],
      expects: {
        etcd: { change: 'either', outage: 'until-healed' },
        patroni: { change: 'either', outage: 'until-healed' },
      },
      hold: { ms: untilReadOnlyMs },
      beyondTolerance: true,
    },
  ],
  // Predictions use the longest election timeout of any member.
  facts: (containers) => ({
    etcdElectionMs: Math.max(...containers.map(readElectionTimeoutMs), 0) || defaultElectionTimeoutMs,
  }),
  predict: predictEtcdDowntime,
  quorumImpact: assessEtcdFaultImpact,
};

/** A configuration file is not read here, so a member that has one counts with the default. */
const readElectionTimeoutMs = (details: ContainerDetails): number =>
  Number(etcdSetting(configWithoutFiles(details, etcdDiscovery), 'election-timeout')) || defaultElectionTimeoutMs;
