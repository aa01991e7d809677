import type { Fact } from '../../base/events.ts';
import { list } from '../../base/format.ts';
import { highest } from '../../base/members.ts';
import type { Difference } from '../../stack/differences.ts';
import type { PatroniReport } from '../../stack/report.ts';
import { arrow, fact, type Mood, pairs, tell } from '../kit/changes.ts';
import type { Meaning } from '../system.ts';
import { isSync } from './rows.ts';

/** Lists the changes between two reports: leader, writability, sync standbys, maintenance mode and streaming. */
export function patroniChanges(old: PatroniReport, now: PatroniReport): Difference[] {
  const say = (level: Mood, text: string, subject: string | null = null) => tell('patroni', level, text, subject);
  const syncOf = (report: PatroniReport) => report.members.filter((row) => isSync(row.role)).map((row) => row.name);
  const [syncWas, syncIs] = [list(syncOf(old)), list(syncOf(now))];
  // While there is no leader the cluster has no timeline, so use the highest timeline of its members.
  const timelineWas = old.timeline ?? highest(old.members.map((row) => row.timeline));
  const timeline = now.timeline === null ? [] : [{ topic: 'patroni.timeline', value: `${now.timeline}` }];
  return [
    ...(old.leader !== now.leader
      ? [
          now.leader === null
            ? { ...say('bad', 'no leader'), ...fact('patroni.leader', null) }
            : {
                ...say('info', `${now.leader} leads · TL ${arrow(timelineWas, now.timeline)}`, now.leader),
                ...fact('patroni.leader', now.leader, ...timeline),
              },
        ]
      : []),
    ...(now.writable !== null && now.writable !== old.writable
      ? [
          now.writable
            ? {
                ...say('good', `${now.leader ?? 'the primary'} is writable`, now.leader),
                ...fact('patroni.writable', 'yes'),
              }
            : { ...say('bad', 'not writable'), ...fact('patroni.writable', 'no') },
        ]
      : []),
    ...(syncWas !== syncIs && now.leader !== null
      ? [
          syncIs === ''
            ? { ...say('warning', 'no sync standby'), ...fact('patroni.sync', null) }
            : {
                ...say('info', `sync standby ${syncWas === '' ? '' : `${syncWas} → `}${syncIs}`),
                ...fact('patroni.sync', syncOf(now).join(', ')),
              },
        ]
      : []),
    ...(old.paused !== now.paused
      ? [
          {
            ...say(now.paused ? 'warning' : 'good', now.paused ? 'paused: no automatic failover' : 'resumed'),
            ...fact('patroni.paused', now.paused ? 'yes' : 'no'),
          },
        ]
      : []),
    ...pairs(old.members, now.members).flatMap(({ was, is }) => {
      const streamed = was.state === 'streaming';
      const streams = is.state === 'streaming';
      return [
        ...(streams && !streamed ? [say('good', `${is.name} streams`, is.name)] : []),
        ...(streamed && !streams && is.reading === 'ok' && is.name !== now.leader
          ? [say('warning', `${is.name} does not stream (${is.state ?? 'unknown'})`, is.name)]
          : []),
        ...(is.pendingRestart && !was.pendingRestart ? [say('info', `${is.name} waits for a restart`, is.name)] : []),
      ];
    }),
  ];
}

export function patroniMeaning({ topic, value }: Fact): Meaning {
  if (topic === 'patroni.writable') return { taken: value === 'yes' };
  return { elected: topic === 'patroni.leader' && value !== null };
}
