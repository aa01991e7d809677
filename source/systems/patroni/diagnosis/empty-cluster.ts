/**
 * Detects a cluster whose members are all empty while the DCS (such as etcd) still has the cluster's `initialize` key.
 * An empty member runs initdb only without that key, so all of them wait for a leader (patroni/ha.py, bootstrap).
 */

import { patroniRiskyFixes } from '../../advice/risky-fixes/patroni.ts';
import { namesOf, type Rule } from '../../contract/diagnosis/rule.ts';
import { isWaitingWithoutData, readClusterKey, symptomsOfEmptyMembers, waitingMessage } from './empty-members.ts';

export const emptyClusterRule: Rule<'patroni'> = {
  when: 'trouble',
  explains: symptomsOfEmptyMembers,
  find(input) {
    const running = input.members.filter(({ isRunning }) => isRunning);
    const [first] = running;
    const waiting = running.filter((member) => isWaitingWithoutData(member, input));
    const key = first && waiting.length === running.length ? readClusterKey('initialize', first, input) : null;
    if (first === undefined || key === null) return [];

    const { scope = '', settings } = first.status ?? {};
    // The key's value is the cluster's system identifier. It is empty while a member runs initdb.
    const hasInitializeKey = key.value !== '';
    // The key can be read only from etcd. In any DCS, stored settings also prove that the cluster once had a leader.
    if (!hasInitializeKey && settings == null) return [];

    const members = namesOf(running);
    const stopped = namesOf(input.members).filter((name) => !members.includes(name));
    const subject = stopped.length === 0 ? 'no member' : 'no running member';
    const storedState = hasInitializeKey
      ? `etcd keeps the initialize key of ${scope}`
      : `the DCS still knows the cluster ${scope}`;
    const advice = patroniRiskyFixes.forgetCluster.advise({
      scope,
      groupOption: key.groupOption,
      hasInitializeKey,
      stopped,
    });
    return [
      {
        code: 'patroni.data-missing',
        members,
        text: `${subject} has data, but ${storedState}, so none runs initdb`,
        evidence: [`${first.name} logs: ${waitingMessage}`],
        ...advice,
      },
    ];
  },
};
