/**
 * Detects a cluster that cannot elect a leader because its candidates have lost their data. In synchronous mode,
 * Patroni promotes only the members that its sync key names, even if they are empty. With quorum commit, a standby also
 * needs the vote of a second standby (patroni/ha.py, is_healthiest_node).
 */

import { formatList } from '../../../base/format.ts';
import { patroniRiskyFixes } from '../../advice/risky-fixes/patroni.ts';
import { namesOf, type Rule } from '../../contract/diagnosis/rule.ts';
import { type PatroniStoredState, parsePatroniStoredState } from '../dcs/etcd/stored-state.ts';
import { hasNofailoverTag } from '../failover-candidates.ts';
import { buildPatroniNodes, type PatroniNode } from '../leader.ts';
import { formatPatronictl } from '../rules.ts';
import { isWaitingWithoutData, readClusterKey, symptomsOfEmptyMembers } from './empty-members.ts';

export const emptyCandidatesRule: Rule<'patroni'> = {
  when: 'trouble',
  explains: symptomsOfEmptyMembers,
  find(input) {
    const { snapshot } = input;
    const empty = input.members.filter((member) => isWaitingWithoutData(member, input));
    const nodes = buildPatroniNodes(snapshot).filter(({ name }) => namesOf(input.members).includes(name));
    const survivors = nodes.filter(isRunningReplica);
    // The advice is to promote the replica that has the most WAL.
    const [candidate] = survivors
      .filter(({ status }) => status !== null && !hasNofailoverTag(status))
      .toSorted((a, b) => findWalEnd(b) - findWalEnd(a));
    const [firstEmpty] = empty;
    if (firstEmpty === undefined || !candidate?.status) return [];

    const key = readClusterKey('sync', firstEmpty, input);
    if (key === null) return [];

    const stored = parsePatroniStoredState({ sync: key.value, leader: '', history: '' });
    const emptyNames = empty.map(({ status }) => status?.name ?? '');
    if (!isElectionImpossible(stored, emptyNames)) return [];

    const members = namesOf(empty);
    const failover = formatPatronictl(
      ['failover', '--force', '--candidate', candidate.status.name, ...key.groupOption],
      candidate,
      snapshot.engine,
    );
    const areAllKnown = survivors.length + empty.length === nodes.length;
    const subject = `${formatList(members)} ${members.length === 1 ? 'has' : 'have'}`;
    return [
      {
        code: 'patroni.candidates-empty',
        members,
        text: `${subject} no data, and synchronous mode keeps Patroni from promoting another member`,
        evidence: [`the sync key in etcd names ${formatList(stored.sync)}`],
        ...patroniRiskyFixes.promoteSurvivor.advise({ candidate: candidate.name, failover, areAllKnown }),
      },
    ];
  },
};

/** Whether too few members of the sync key have data to elect a leader. `empty` has Patroni's names of the empty members. */
export function isElectionImpossible({ sync, quorum }: PatroniStoredState, empty: readonly string[]): boolean {
  // Patroni compares these names without regard to case (patroni/dcs/__init__.py, SyncState.matches).
  const isEmpty = (name: string): boolean => empty.some((other) => other.toLowerCase() === name.toLowerCase());
  const [leader, ...standbys] = sync;
  if (leader === undefined || !isEmpty(leader)) return false;
  const standbysWithData = standbys.filter((name) => !isEmpty(name));
  // With quorum commit, the candidate needs the vote of a second standby.
  return standbysWithData.length < (quorum ? 2 : 1);
}

const isRunningReplica = ({ presence, status }: PatroniNode): boolean =>
  presence === 'current' && status?.role === 'replica' && status.state === 'running';

const findWalEnd = ({ status }: PatroniNode): number => Math.max(status?.receivedLsn ?? 0, status?.replayedLsn ?? 0);
