import type { RedisCluster } from '../../../base/usage.ts';
import { parseInfoReply } from './client.ts';

/**
 * Parses CLUSTER INFO and CLUSTER NODES (redis.io/docs/latest/commands/cluster-nodes). Returns null if there is no
 * cluster data. Node lines are `ID IP:PORT@BUSPORT,HOSTNAME FLAGS MASTER PING PONG EPOCH LINK SLOT …`.
 */
export function parseRedisCluster(info: unknown, nodes: unknown): RedisCluster | null {
  const state = parseInfoReply(String(info)).get('cluster_state');
  if (state === undefined || nodes instanceof Error) return null;
  const lines = String(nodes).split('\n').filter(Boolean);
  return {
    ok: state === 'ok',
    nodes: lines.map((line) => {
      const [id = '', address = '', flags = '', master = '', , , , , ...slots] = line.split(' ');
      const flagList = flags.split(',');
      return {
        id,
        address: address.replace(/@.*$/, ''),
        masterId: master === '-' || master === '' ? null : master,
        failed: flagList.includes('fail'),
        slots: slots.filter((range) => /^\d/.test(range)).reduce((sum, range) => sum + slotCountOf(range), 0),
        ...(flagList.includes('myself') ? { self: true as const } : {}),
      };
    }),
  };
}

/** Counts the slots in a range such as `5461-10922`, or in a single slot number. */
function slotCountOf(range: string): number {
  const [from = 0, to = from] = range.split('-').map(Number);
  return to - from + 1;
}
