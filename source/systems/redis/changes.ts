import type { ChangeEvent, Fact } from '../../base/events.ts';
import { formatList } from '../../base/format.ts';
import { createChangeEvent, eventFactFields, pairRowsByName } from '../contract/changes.ts';
import type { FactInterpretation } from '../system.ts';
import { masterChangedEvent } from './sentinel/event-builders.ts';
import type { RedisReport } from './types.ts';

/** Lists the replication group's masters. Empty if there is no master, or for a Redis Cluster, which has one per shard. */
function listMasterNames(report: RedisReport): readonly string[] {
  // Only the report of a Redis Cluster has `masters`.
  if (report.master === null || report.masters !== undefined) return [];
  const masters = report.members
    .filter((row) => row.replicated && row.role === 'master' && row.reading === 'ok')
    .map((row) => row.name);
  // Two masters are a split brain only if the verdict is "down". Otherwise, the old master's reply is just outdated.
  return masters.length > 1 && report.verdict !== 'down' ? [report.master] : masters;
}

export function diffRedisReports(old: RedisReport, now: RedisReport): ChangeEvent[] {
  const events: ChangeEvent[] = [];
  const masterLostEvent = {
    ...createChangeEvent('redis.leader-lost', 'bad', 'no master'),
    ...eventFactFields('redis.master', null),
  };
  if (old.master !== now.master)
    events.push(now.master === null ? masterLostEvent : masterChangedEvent(now.master, old.master));

  const masters = listMasterNames(now);
  const oldCount = listMasterNames(old).length;
  if (masters.length > 1 && oldCount < 2)
    events.push(createChangeEvent('redis.split-brain', 'bad', `split brain: ${formatList(masters)} are masters`));
  if (masters.length === 1 && oldCount > 1)
    events.push(
      createChangeEvent('redis.split-brain-resolved', 'good', `split brain resolved: ${masters[0]} is the only master`),
    );

  for (const { previous, current } of pairRowsByName(old.members, now.members)) {
    const { name, link } = current;
    if (current.reading !== 'ok' || link === previous.link || link === null) continue;
    const loss = previous.link === 'up' ? 'lost its link' : 'has no link';
    if (link === 'down')
      events.push(createChangeEvent('redis.link-lost', 'warning', `${name} ${loss} to the master`, name));
    else if (previous.link === 'down')
      events.push(createChangeEvent('redis.link-restored', 'good', `${name} reconnected to the master`, name));
  }
  return events;
}

/** A Redis server reporting itself as master does not count as an election; elections are reported by the Sentinels. */
export function interpretRedisFact({ topic, value }: Fact): FactInterpretation {
  if (topic === 'redis.writable') return { acceptsWrites: value === 'yes' };
  return topic === 'redis.master' ? { acceptsWrites: value !== null } : {};
}
