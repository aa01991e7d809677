import { stringOrEmpty } from '../../../base/fields.ts';
import type { LossUnknown } from '../../../model/drills/outage.ts';
import { parseInfoReply, type RedisCommand } from '../probes/client.ts';

export const evictionCommands: readonly RedisCommand[] = [
  ['info', 'server'],
  ['info', 'stats'],
];

/**
 * Compares the replies to `evictionCommands` before and after the test writes. They are in one key, so an eviction takes
 * all that were written until then. After a restart or a failover, the counters cannot be compared.
 */
export function explainEviction(before: readonly unknown[], after: readonly unknown[]): LossUnknown | null {
  const first = parseInfoReply(before.map(stringOrEmpty).join('\r\n'));
  const last = parseInfoReply(after.map(stringOrEmpty).join('\r\n'));
  const hasEvicted = Number(last.get('evicted_keys')) > Number(first.get('evicted_keys'));
  if (!hasEvicted || first.get('run_id') !== last.get('run_id')) return null;

  const text = 'Redis reached maxmemory and evicted keys, and the test writes are gone; measure with more free memory';
  return { cause: 'removed', text };
}
