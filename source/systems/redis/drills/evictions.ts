import { stringOrEmpty } from '../../../base/fields.ts';
import type { LossUnknown } from '../../../model/drills/outage.ts';
import { parseInfoReply, type RedisCommand } from '../probes/client.ts';

export const evictionCommands: readonly RedisCommand[] = [
  ['info', 'server'],
  ['info', 'stats'],
];

/**
 * Detects whether an eviction explains missing test writes, from the replies to `evictionCommands` before and after
 * them. All test writes share one key, so evicting it removes every earlier write. Returns null if nothing was evicted,
 * or if a restart or a failover (a new `run_id`) makes the counters incomparable.
 */
export function explainEviction(before: readonly unknown[], after: readonly unknown[]): LossUnknown | null {
  const first = parseInfoReply(before.map(stringOrEmpty).join('\r\n'));
  const last = parseInfoReply(after.map(stringOrEmpty).join('\r\n'));
  const hasEvicted = Number(last.get('evicted_keys')) > Number(first.get('evicted_keys'));
  if (!hasEvicted || first.get('run_id') !== last.get('run_id')) return null;

  const text = 'Redis reached maxmemory and evicted keys, and the test writes are gone';
  return { cause: 'removed', text, remedy: 'measure with more free memory' };
}
