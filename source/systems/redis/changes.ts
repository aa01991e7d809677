import type { Fact } from '../../base/events.ts';
import { list } from '../../base/format.ts';
import type { Difference } from '../../stack/differences.ts';
import type { RedisReport } from '../../stack/report.ts';
import { createDifference, type DifferenceLevel, fact, pairRowsByName } from '../kit/changes.ts';
import type { FactMeaning } from '../system.ts';
import { newMasterFacts } from './sentinel/facts.ts';

/** Lists the changes of master and of replication links between two reports. */
export function redisChanges(old: RedisReport, now: RedisReport): Difference[] {
  const changeEvent = (level: DifferenceLevel, text: string, subject: string | null = null) =>
    createDifference('redis', level, text, subject);
  const mastersOf = (report: RedisReport) => {
    if (report.master === null || report.masters !== undefined) return [];
    const masters = report.members
      .filter((row) => row.replicated && row.role === 'master' && row.reading === 'ok')
      .map((row) => row.name);
    // A real split brain has the verdict "down". Otherwise one of the replies predates the other node's promotion.
    return masters.length > 1 && report.verdict !== 'down' ? [report.master] : masters;
  };
  const masters = mastersOf(now);
  const was = old.master === null ? '' : ` (was ${old.master})`;
  return [
    ...(old.master !== now.master
      ? [
          now.master === null
            ? { ...changeEvent('bad', 'no master'), ...fact('redis.master', null) }
            : {
                ...changeEvent('info', `${now.master} is master${was}`, now.master),
                ...fact('redis.master', now.master, ...newMasterFacts(now.master)),
              },
        ]
      : []),
    ...(masters.length > 1 && mastersOf(old).length < 2
      ? [changeEvent('bad', `${list(masters)} are both master`)]
      : []),
    ...(masters.length === 1 && mastersOf(old).length > 1
      ? [changeEvent('good', `one master again: ${list(masters)}`)]
      : []),
    ...pairRowsByName(old.members, now.members).flatMap(({ was: before, is }) => {
      if (is.reading !== 'ok' || is.link === before.link || is.link === null) return [];
      if (is.link === 'down') return [changeEvent('warning', `${is.name} lost its link to the master`, is.name)];
      return before.link === 'down' ? [changeEvent('good', `${is.name} is linked again`, is.name)] : [];
    }),
  ];
}

/** A Redis server reporting itself as master does not count as an election; elections are reported by the Sentinels. */
export function redisMeaning({ topic, value }: Fact): FactMeaning {
  if (topic === 'redis.writable') return { taken: value === 'yes' };
  return topic === 'redis.master' ? { taken: value !== null } : {};
}
