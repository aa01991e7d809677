import type { Fact } from '../../base/events.ts';
import type { Difference } from '../../stack/differences.ts';
import type { EtcdReport } from '../../stack/report.ts';
import { arrow, fact, type Mood, pairs, tell } from '../kit/changes.ts';
import type { Meaning } from '../system.ts';

/** Lists changes of quorum, leader and alarms. */
export function etcdChanges(old: EtcdReport, now: EtcdReport): Difference[] {
  const say = (level: Mood, text: string, subject: string | null = null) => tell('etcd', level, text, subject);
  const held = (report: EtcdReport) => report.quorum.healthy >= report.quorum.needed;
  const lost = (report: EtcdReport) => report.verdict === 'down' && !held(report);
  const ratio = `${now.quorum.healthy}/${now.quorum.size}`;
  const led = fact('etcd.leader', `${now.leader} term ${now.term ?? '?'}`);
  return [
    ...(!lost(old) && lost(now) ? [say('bad', `quorum lost · ${ratio}`)] : []),
    ...(lost(old) && held(now) ? [say('good', `quorum back · ${ratio}`)] : []),
    ...(old.leader !== now.leader
      ? [
          now.leader === null
            ? { ...say('bad', 'no leader'), ...fact('etcd.leader', null) }
            : { ...say('info', `${now.leader} leads · term ${arrow(old.term, now.term)}`, now.leader), ...led },
        ]
      : now.term !== null && old.term !== null && now.term > old.term
        ? [{ ...say('info', `term ${arrow(old.term, now.term)}`), ...(now.leader === null ? {} : led) }]
        : []),
    ...pairs(old.members, now.members).flatMap(({ was, is }) => [
      ...is.alarms
        .filter((alarm) => !was.alarms.includes(alarm))
        .map((alarm) => say('bad', `${is.name} raised ${alarm}`, is.name)),
      ...was.alarms
        .filter((alarm) => !is.alarms.includes(alarm))
        .map((alarm) => say('good', `${is.name} cleared ${alarm}`, is.name)),
    ]),
  ];
}

/** etcd members detect a lost leader and elect a new one themselves, so a new leader implies all phases at once. */
export function etcdMeaning({ topic, value }: Fact): Meaning {
  if (topic !== 'etcd.leader') return {};
  return value === null ? { taken: false } : { detected: true, elected: true, taken: true };
}
