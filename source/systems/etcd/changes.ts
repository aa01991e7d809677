import type { Fact } from '../../base/events.ts';
import type { Difference } from '../../stack/differences.ts';
import type { EtcdReport } from '../../stack/report.ts';
import { createDifference, type DifferenceLevel, fact, formatTransition, pairRowsByName } from '../kit/changes.ts';
import type { FactMeaning } from '../system.ts';

/** Lists changes of quorum, leader and alarms. */
export function etcdChanges(old: EtcdReport, now: EtcdReport): Difference[] {
  const change = (level: DifferenceLevel, text: string, subject: string | null = null) =>
    createDifference('etcd', level, text, subject);
  const hasQuorum = (report: EtcdReport) => report.quorum.healthy >= report.quorum.needed;
  const isQuorumLost = (report: EtcdReport) => report.verdict === 'down' && !hasQuorum(report);
  const ratio = `${now.quorum.healthy}/${now.quorum.size}`;
  const leaderFact = fact('etcd.leader', `${now.leader} term ${now.term ?? '?'}`);
  return [
    ...(!isQuorumLost(old) && isQuorumLost(now) ? [change('bad', `quorum lost · ${ratio}`)] : []),
    ...(isQuorumLost(old) && hasQuorum(now) ? [change('good', `quorum back · ${ratio}`)] : []),
    ...(old.leader !== now.leader
      ? [
          now.leader === null
            ? { ...change('bad', 'no leader'), ...fact('etcd.leader', null) }
            : {
                ...change('info', `${now.leader} leads · term ${formatTransition(old.term, now.term)}`, now.leader),
                ...leaderFact,
              },
        ]
      : now.term !== null && old.term !== null && now.term > old.term
        ? [
            {
              ...change('info', `term ${formatTransition(old.term, now.term)}`),
              ...(now.leader === null ? {} : leaderFact),
            },
          ]
        : []),
    ...pairRowsByName(old.members, now.members).flatMap(({ was, is }) => [
      ...is.alarms
        .filter((alarm) => !was.alarms.includes(alarm))
        .map((alarm) => change('bad', `${is.name} raised ${alarm}`, is.name)),
      ...was.alarms
        .filter((alarm) => !is.alarms.includes(alarm))
        .map((alarm) => change('good', `${is.name} cleared ${alarm}`, is.name)),
    ]),
  ];
}

/** etcd members detect a lost leader and elect a new one themselves, so a new leader implies all phases at once. */
export function interpretEtcdFact({ topic, value }: Fact): FactMeaning {
  if (topic !== 'etcd.leader') return {};
  return value === null ? { taken: false } : { detected: true, elected: true, taken: true };
}
