/**
 * Detects a cluster whose members are all empty while the DCS (such as etcd) still has the cluster's `initialize` key.
 * An empty member runs initdb only without that key, so all of them wait for a leader (patroni/ha.py, bootstrap).
 */

import { patroniRiskyFixes } from '../../advice/risky-fixes/patroni.ts';
import type { CauseSearch } from '../../contract/diagnosis/cause-search.ts';
import { findStatus, isWaitingWithoutData, readClusterKey, readGroupOption, waitingMessage } from './empty-members.ts';

export const emptyClusterSearch: CauseSearch = {
  what: "whether the DCS has the cluster's initialize key",
  explains: ['patroni.no-leader', 'patroni.no-candidate', 'patroni.postgres-refused', 'patroni.member-unhealthy'],
  async find(context) {
    const { running, memberNames } = context;
    const [first] = running;
    const areWaiting = await Promise.all(running.map((member) => isWaitingWithoutData(member, context)));
    if (first === undefined || areWaiting.includes(false)) return [];

    const { scope = '', settings } = findStatus(first, context) ?? {};
    // The key's value is the cluster's system identifier. It is empty while a member runs initdb.
    const hasInitializeKey = (await readClusterKey('initialize', first, context)) !== '';
    // The key can be read only from etcd. In any DCS, stored settings also prove that the cluster once had a leader.
    if (!hasInitializeKey && settings == null) return [];

    const members = running.map(({ access }) => access.member.name);
    const stopped = memberNames.filter((name) => !members.includes(name));
    const subject = stopped.length === 0 ? 'no member' : 'no running member';
    const storedState = hasInitializeKey
      ? `etcd keeps the initialize key of ${scope}`
      : `the DCS still knows the cluster ${scope}`;
    const groupOption = await readGroupOption(first);
    const advice = patroniRiskyFixes.forgetCluster.advise({
      scope,
      groupOption,
      hasInitializeKey,
      stopped,
    });
    return [
      {
        code: 'patroni.data-missing',
        members,
        text: `${subject} has data, but ${storedState}, so none runs initdb`,
        evidence: [`${first.access.member.name} logs: ${waitingMessage}`],
        ...advice,
      },
    ];
  },
};
