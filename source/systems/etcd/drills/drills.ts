import { fallbackOnStackError } from '../../../base/errors.ts';
import { compareByName } from '../../../base/topology.ts';
import type { ContainerDetails } from '../../../platform/container.ts';
import type { Platform } from '../../../platform/platform.ts';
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
import { readMemberConfig } from '../../find/config.ts';
import { configFileOf, etcdDiscovery, etcdSetting } from '../discovery.ts';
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
  async facts(containers, platform) {
    const timeouts = await Promise.all(containers.map((details) => readElectionTimeoutMs(platform, details)));
    const isKnown = timeouts.length > 0 && timeouts.every((ms) => ms !== null);
    return isKnown ? { etcdElectionMs: Math.max(...timeouts) } : {};
  },
  predict: predictEtcdDowntime,
  quorumImpact: assessEtcdFaultImpact,
};

/** Returns null if the member's configuration cannot be read. */
async function readElectionTimeoutMs(platform: Platform, details: ContainerDetails): Promise<number | null> {
  const config = await readMemberConfig(platform, details, etcdDiscovery).catch(fallbackOnStackError(null));
  if (config === null || (configFileOf(config) !== null && config.file === null)) return null;
  return Number(etcdSetting(config, 'election-timeout')) || defaultElectionTimeoutMs;
}
