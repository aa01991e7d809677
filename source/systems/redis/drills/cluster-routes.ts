/** The routes to a Redis Cluster: one for each shard, because shards fail over independently. */
import { fallbackOnStackError, StackError } from '../../../base/errors.ts';
import { arrayOrEmpty } from '../../../base/fields.ts';
import type { MemberAccess } from '../../../model/access.ts';
import type { ClientRoute } from '../../contract/drills/client-route.ts';
import { finalReadTimeoutMs } from '../../contract/drills/ledger-store.ts';
import { type RedisRouteConnection, withConnection } from './client-connection.ts';
import { ledgerKeyOf } from './ledger.ts';
import { createMasterRoute } from './master-route.ts';
import { registerAdvertisedServer, type ServerDirectory } from './server-directory.ts';

/** The first of `nodes` is the master. */
type Shard = { readonly ranges: (readonly [first: number, last: number])[]; readonly nodes: readonly string[] };

/** Each entry of CLUSTER SLOTS is a first slot, a last slot, the master and its replicas: https://redis.io/commands/cluster-slots/ */
function parseShards(directory: ServerDirectory, slots: readonly unknown[], asked: MemberAccess): readonly Shard[] {
  const byMaster = new Map<string, Shard>();
  for (const [first, last, ...addresses] of slots.map(arrayOrEmpty)) {
    const nodes = addresses
      .map(arrayOrEmpty)
      .map(([host, port]) => registerAdvertisedServer(directory, host, port, asked));
    const [master = ''] = nodes;
    const shard = byMaster.get(master) ?? { ranges: [], nodes };
    shard.ranges.push([Number(first), Number(last)]);
    byMaster.set(master, shard);
  }
  return [...byMaster.values()];
}

const ownsSlot = ({ ranges }: Shard, slot: number): boolean =>
  ranges.some(([first, last]) => first <= slot && slot <= last);

/** A run id that was chosen so that its test key (`ledgerKeyOf(run)`) hashes to `slot`. */
type ShardKey = { readonly run: string; readonly slot: number };

const keysPerRequest = 256;
/** Enough to find a key even for a shard that has one of the 16,384 slots. */
const maxKeys = 262_144;

/** `slots` is the reply of `server` to CLUSTER SLOTS. The routes are in the order of their slots. @throws StackError */
export async function createShardRoutes(
  directory: ServerDirectory,
  server: string,
  slots: readonly unknown[],
  run: string,
): Promise<readonly ClientRoute[]> {
  const shards = parseShards(directory, slots, await directory.accessTo(server));
  const findKeys = (connection: RedisRouteConnection) => findShardKeys(connection, shards, run);
  const keys = await withConnection(directory, server, run, findKeys, finalReadTimeoutMs);
  if (shards.length === 0 || keys.size < shards.length)
    throw new StackError('precondition.not-writable', `cannot write to each shard of ${server}; assign all hash slots`);

  const allNodes = shards.flatMap(({ nodes }) => nodes);
  const sorted = [...keys].sort(([a], [b]) => firstSlotOf(a) - firstSlotOf(b));
  return sorted.map(([shard, key]) => {
    const { seeds, refresh } = followSlot(directory, shard, key, allNodes);
    const route = createMasterRoute({ ...directory, seeds }, formatShard(shard), key.run);
    return { ...route, refreshTargets: refresh };
  });
}

const firstSlotOf = ({ ranges }: Shard): number => ranges[0]?.[0] ?? 0;

function formatShard({ ranges }: Shard): string {
  const [first, ...others] = ranges.map((range) => range.join('-'));
  return others.length > 0 ? `slots ${first} and others` : `slots ${first}`;
}

/** A key's hash decides its shard, so this tries the ids `RUNs0`, `RUNs1` and so on, until each shard has one. */
async function findShardKeys(
  connection: RedisRouteConnection,
  shards: readonly Shard[],
  run: string,
): Promise<ReadonlyMap<Shard, ShardKey>> {
  const keys = new Map<Shard, ShardKey>();
  for (let tried = 0; tried < maxKeys && keys.size < shards.length; tried += keysPerRequest) {
    const candidates = Array.from({ length: keysPerRequest }, (_, index) => `${run}s${tried + index}`);
    const replies = await connection.send(candidates.map((id) => ['cluster', 'keyslot', ledgerKeyOf(id)]));
    for (const [index, slot] of replies.entries()) {
      if (typeof slot !== 'number') throw slot;
      const shard = shards.find((candidate) => ownsSlot(candidate, slot));
      if (shard !== undefined && !keys.has(shard)) keys.set(shard, { run: candidates[index] ?? '', slot });
    }
  }
  return keys;
}

const slotRefresh = { intervalMs: 50, timeoutMs: 1_000 };

/**
 * Returns the nodes of a slot as `seeds`. `refresh` asks the cluster's other nodes in turn, in the background, and adds
 * new nodes to that same array. That is needed because CLUSTER SLOTS may not list a new replica until it has taken
 * over.
 */
function followSlot(directory: ServerDirectory, shard: Shard, { run, slot }: ShardKey, allNodes: readonly string[]) {
  const seeds = [...shard.nodes];
  const [master] = seeds;
  const others = allNodes.filter((node) => node !== master);
  const asking = new Set<string>();
  let askedAt = 0;
  let turn = 0;

  async function ask(node: string): Promise<void> {
    const readSlots = ({ send }: RedisRouteConnection) => send([['cluster', 'slots']]);
    const [slots] = await withConnection(directory, node, run, readSlots, slotRefresh.timeoutMs);
    const shards = parseShards(directory, arrayOrEmpty(slots), await directory.accessTo(node));
    const owners = shards.find((candidate) => ownsSlot(candidate, slot))?.nodes ?? [];
    seeds.push(...owners.filter((owner) => !seeds.includes(owner)));
  }

  function refresh(): void {
    if (performance.now() - askedAt < slotRefresh.intervalMs) return;
    turn += 1;
    const node = others[turn % others.length];
    if (node === undefined || asking.has(node)) return;

    askedAt = performance.now();
    asking.add(node);
    void ask(node)
      .catch(fallbackOnStackError(undefined))
      .finally(() => asking.delete(node));
  }

  return { seeds, refresh };
}
