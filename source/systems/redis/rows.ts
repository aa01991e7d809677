import { findMemberByAddress } from '../../base/members.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import { commonRowFields, type MemberWithAvailability } from '../../model/presence.ts';
import type { RedisProbeResult, RedisRow } from './types.ts';

export type RedisNode = MemberWithAvailability<ProbedMember<RedisProbeResult>>;

export function buildRedisRow(
  node: RedisNode,
  master: RedisNode | null,
  nodes: readonly RedisNode[],
  now: number,
): Omit<RedisRow, 'replicated'> {
  const last = node.reading.value;
  // A member that is down is no longer shown as master, whatever role it last reported.
  const role = last === null || (last.role === 'master' && node !== master && node.status === null) ? null : last.role;
  return {
    ...commonRowFields(node, now),
    role,
    offset: last?.offset ?? null,
    lagBytes: redisLagBytes(node, master, nodes),
    opsPerSecond: last?.opsPerSecond ?? null,
    memoryBytes: last?.memoryBytes ?? null,
    clients: last?.clients ?? null,
    link: last?.link ?? null,
    latencyMs: node.reading.tookMs,
  };
}

/** Returns a replica's lag in bytes. Prefers the offset that the master reports for it over the replica's own offset. */
export function redisLagBytes(node: RedisNode, master: RedisNode | null, nodes: readonly RedisNode[]): number | null {
  const own = node.reading.value;
  const lead = master?.reading.value ?? null;
  if (own === null || lead === null || node === master) return null;
  const listed = lead.replicas.find((replica) => findMemberByAddress(nodes, replica.address) === node);
  return Math.max(0, lead.offset - (listed?.offset ?? own.offset));
}
