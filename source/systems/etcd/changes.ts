import type { Fact } from '../../base/events.ts';
import type { ChangeEvent } from '../../stack/differences.ts';
import type { EtcdReport } from '../../stack/report.ts';
import { createChangeEvent, eventFactFields, formatTransition, pairRowsByName } from '../kit/changes.ts';
import type { FactInterpretation } from '../system.ts';

/** Lists changes of quorum, leader and alarms. */
export function diffEtcdReports(old: EtcdReport, now: EtcdReport): ChangeEvent[] {
  const hasQuorum = (report: EtcdReport) => report.quorum.healthy >= report.quorum.needed;
  const isQuorumLost = (report: EtcdReport) => report.verdict === 'down' && !hasQuorum(report);
  const ratio = `${now.quorum.healthy}/${now.quorum.size}`;
  const lost = createChangeEvent('etcd.quorum-lost', 'bad', `quorum lost · ${ratio}`);
  const restored = createChangeEvent('etcd.quorum-restored', 'good', `quorum restored · ${ratio}`);
  return [
    ...(!isQuorumLost(old) && isQuorumLost(now) ? [lost] : []),
    ...(isQuorumLost(old) && hasQuorum(now) ? [restored] : []),
    ...leaderChanges(old, now),
    ...pairRowsByName(old.members, now.members).flatMap(({ was, is: { name, alarms } }) => [
      ...alarms
        .filter((alarm) => !was.alarms.includes(alarm))
        .map((alarm) => createChangeEvent('etcd.alarm-raised', 'bad', `${name} raised the ${alarm} alarm`, name)),
      ...was.alarms
        .filter((alarm) => !alarms.includes(alarm))
        .map((alarm) => createChangeEvent('etcd.alarm-cleared', 'good', `${name} cleared the ${alarm} alarm`, name)),
    ]),
  ];
}

function leaderChanges(old: EtcdReport, { leader, term }: EtcdReport): ChangeEvent[] {
  const leaderFact = eventFactFields('etcd.leader', leader === null ? null : `${leader} term ${term ?? '?'}`);
  const terms = `term ${formatTransition(old.term, term)}`;
  if (leader !== old.leader) {
    if (leader === null) return [{ ...createChangeEvent('etcd.leader-lost', 'bad', 'no leader'), ...leaderFact }];
    const text = `${leader} is now leader · ${terms}`;
    return [{ ...createChangeEvent('etcd.leader-changed', 'info', text, leader), ...leaderFact }];
  }
  if (term === null || old.term === null || term <= old.term) return [];
  const election = createChangeEvent('etcd.term-changed', 'info', `new election · ${terms}`);
  return [leader === null ? election : { ...election, ...leaderFact }];
}

/** etcd members detect a lost leader and elect a new one themselves, so a new leader implies all phases at once. */
export function interpretEtcdFact({ topic, value }: Fact): FactInterpretation {
  if (topic !== 'etcd.leader') return {};
  return value === null ? { acceptsWrites: false } : { detected: true, elected: true, acceptsWrites: true };
}
