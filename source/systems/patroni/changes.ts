import type { Fact } from '../../base/events.ts';
import { list } from '../../base/format.ts';
import { maxOrNull } from '../../base/members.ts';
import type { Difference } from '../../stack/differences.ts';
import type { PatroniReport } from '../../stack/report.ts';
import { createDifference, type DifferenceLevel, fact, formatTransition, pairRowsByName } from '../kit/changes.ts';
import type { FactMeaning } from '../system.ts';
import { isSyncRole } from './rows.ts';

/** Lists the changes between two reports: leader, writability, sync standbys, maintenance mode and streaming. */
export function patroniChanges(old: PatroniReport, now: PatroniReport): Difference[] {
  const change = (level: DifferenceLevel, text: string, subject: string | null = null) =>
    createDifference('patroni', level, text, subject);
  const syncOf = (report: PatroniReport) => report.members.filter((row) => isSyncRole(row.role)).map((row) => row.name);
  const [oldSync, newSync] = [list(syncOf(old)), list(syncOf(now))];
  // While there is no leader the cluster has no timeline, so use the highest timeline of its members.
  const oldTimeline = old.timeline ?? maxOrNull(old.members.map((row) => row.timeline));
  const timeline = now.timeline === null ? [] : [{ topic: 'patroni.timeline', value: `${now.timeline}` }];
  return [
    ...(old.leader !== now.leader
      ? [
          now.leader === null
            ? { ...change('bad', 'no leader'), ...fact('patroni.leader', null) }
            : {
                ...change(
                  'info',
                  `${now.leader} leads · TL ${formatTransition(oldTimeline, now.timeline)}`,
                  now.leader,
                ),
                ...fact('patroni.leader', now.leader, ...timeline),
              },
        ]
      : []),
    ...(now.writable !== null && now.writable !== old.writable
      ? [
          now.writable
            ? {
                ...change('good', `${now.leader ?? 'the primary'} is writable`, now.leader),
                ...fact('patroni.writable', 'yes'),
              }
            : { ...change('bad', 'not writable'), ...fact('patroni.writable', 'no') },
        ]
      : []),
    ...(oldSync !== newSync && now.leader !== null
      ? [
          newSync === ''
            ? { ...change('warning', 'no sync standby'), ...fact('patroni.sync', null) }
            : {
                ...change('info', `sync standby ${oldSync === '' ? '' : `${oldSync} → `}${newSync}`),
                ...fact('patroni.sync', syncOf(now).join(', ')),
              },
        ]
      : []),
    ...(old.paused !== now.paused
      ? [
          {
            ...change(now.paused ? 'warning' : 'good', now.paused ? 'paused: no automatic failover' : 'resumed'),
            ...fact('patroni.paused', now.paused ? 'yes' : 'no'),
          },
        ]
      : []),
    ...pairRowsByName(old.members, now.members).flatMap(({ was, is }) => {
      const streamed = was.state === 'streaming';
      const streams = is.state === 'streaming';
      return [
        ...(streams && !streamed ? [change('good', `${is.name} streams`, is.name)] : []),
        ...(streamed && !streams && is.reading === 'ok' && is.name !== now.leader
          ? [change('warning', `${is.name} does not stream (${is.state ?? 'unknown'})`, is.name)]
          : []),
        ...(is.pendingRestart && !was.pendingRestart
          ? [change('info', `${is.name} waits for a restart`, is.name)]
          : []),
      ];
    }),
  ];
}

export function interpretPatroniFact({ topic, value }: Fact): FactMeaning {
  if (topic === 'patroni.writable') return { taken: value === 'yes' };
  return { elected: topic === 'patroni.leader' && value !== null };
}
