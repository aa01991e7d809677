import type { ComposeService } from '../../engine/compose/compose-file.ts';
import type { Run } from '../../engine/run.ts';
import type { Access } from '../../engine/types.ts';
import {
  type DataGround,
  type Needed,
  type Needs,
  nobodyElse,
  type Rostered,
  servicesOf,
} from '../kit/actions/needed.ts';
import { until } from '../kit/until.ts';
import { openNodes, replicationOf } from './actions/nodes.ts';

export const redisNeeded: Needs = {
  /**
   * If most Sentinels are running, they determine the master themselves. Otherwise check their saved state: a Redis
   * that runs alone may be a former master that no Sentinel can demote, and it must not act as master.
   */
  async byData({ roster, services, running, volumes, cli, signal }) {
    const sentinels = servicesOf(roster.filter(({ role }) => role === 'sentinel'));
    if (sentinels.filter((service) => running.has(service)).length > sentinels.length / 2) return null;
    const those = services.filter(({ name }) => sentinels.includes(name));
    return redisNeeds(await readSentinelViews(cli, those, volumes, signal), roster);
  },
  async byMembers({ roster, access, ...patience }) {
    const staying = servicesOf(roster.filter(({ role, stays }) => role === 'redis' && stays));
    const ways = access.filter(({ member }) => member.system !== 'redis' || staying.includes(member.name));
    return redisNeedsByRole(await readRedisMasters(ways, patience), roster);
  },
};

/** The state saved in one Sentinel's config file: the last known master and the epoch of that failover. */
type SentinelView = { readonly master: string; readonly epoch: number };

/** Parses the lines `sentinel monitor NAME HOST PORT QUORUM` and `sentinel config-epoch NAME N` of one config file. */
export function parseSentinelView(text: string): SentinelView | null {
  const master = /^sentinel monitor "?\S+"? "?([^\s"]+)"? \d+ /m.exec(text)?.[1];
  if (master === undefined) return null;
  return { master: master.toLowerCase(), epoch: Number(/^sentinel config-epoch "?\S+"? (\d+)/m.exec(text)?.[1] ?? 0) };
}

/**
 * Determines the required services from the Sentinels' newest saved state; null if it names no known member. Without
 * Sentinels, Redis starts in its configured role: a former replica stays a replica forever, and a former master that
 * missed a failover accepts writes that are lost when the Sentinels start again.
 */
export function redisNeeds(views: readonly SentinelView[], roster: readonly Rostered[]): Needed | null {
  const newest = Math.max(...views.map(({ epoch }) => epoch));
  const masters = views.filter(({ epoch }) => epoch === newest).map(({ master }) => master);
  const known = masters.flatMap((address) => redisAt(roster, address) ?? []);
  if (known.length === 0) return null;
  const leaving = known.find(({ stays }) => !stays);
  return leaving === undefined ? nobodyElse : redisAndSentinels(leaving.service, roster);
}

/** Like `redisNeeds`, but from the remaining nodes' roles. `follows` has each node's master address, or null for a master. */
export function redisNeedsByRole(follows: readonly (string | null)[], roster: readonly Rostered[]): Needed {
  if (follows.length === 0 || follows.includes(null)) return nobodyElse;
  const masters = follows.map((address) => redisAt(roster, address ?? ''));
  if (masters.some((member) => member?.stays)) return nobodyElse;
  return redisAndSentinels(masters[0]?.service ?? follows[0] ?? '', roster);
}

/**
 * Requires all Redis nodes and Sentinels: failing back needs a majority of all Sentinels ever known, and only the
 * Sentinels may change the master, because their saved state is trusted at every start.
 */
function redisAndSentinels(master: string, roster: readonly Rostered[]): Needed {
  const absent = roster.filter(({ role, stays }) => (role === 'redis' || role === 'sentinel') && !stays);
  const able = absent.filter(({ hasData }) => hasData);
  if (able.some(({ role, service }) => role === 'redis' && service === master)) {
    return { services: servicesOf(able), why: `the last Redis master is ${master}` };
  }
  const staying = roster.find(({ role, stays }) => role === 'redis' && stays)?.service ?? 'the other';
  return {
    services: [],
    why: `the last Redis master was ${master}, and its data is gone; \`replicaof no one\` at ${staying} makes that master, without what it never got`,
  };
}

function redisAt(roster: readonly Rostered[], address: string): Rostered | null {
  return roster.find(({ role, addresses }) => role === 'redis' && addresses.includes(address)) ?? null;
}

/**
 * Reads the Sentinels' saved state from their volumes with a temporary container, because their own containers may no
 * longer exist. Returns an empty list if the volumes cannot be read.
 */
export async function readSentinelViews(
  cli: Run,
  services: readonly ComposeService[],
  volumes: ReadonlyMap<string, string>,
  signal?: AbortSignal,
): Promise<readonly SentinelView[]> {
  const mounts = services.flatMap((service) =>
    service.volumes.flatMap(({ name }) => {
      const volume = volumes.get(name);
      return volume === undefined ? [] : [`${volume}:/sentinels/${volume}:ro`];
    }),
  );
  const image = services.find(({ image }) => image !== null)?.image ?? null;
  if (mounts.length === 0 || image === null) return [];
  const { exitCode, stdout } = await cli(
    [
      ...['run', '--rm', '--pull', 'never', '--network', 'none', '--entrypoint', 'sh'],
      ...[...new Set(mounts)].flatMap((mount) => ['--volume', mount]),
      image,
      ...['-c', 'for at in /sentinels/*; do echo; grep -rhE "^sentinel (monitor|config-epoch) " "$at"; done; true'],
    ],
    { timeoutMs: 20_000, signal },
  );
  if (exitCode !== 0) return [];
  return stdout.split(/\n\s*\n/).flatMap((text) => parseSentinelView(text) ?? []);
}

/** Returns each node's master address, or null for a master. Nodes that do not answer within the timeout are omitted. */
async function readRedisMasters(
  access: readonly Access[],
  { deadlineMs, signal }: Pick<DataGround, 'deadlineMs' | 'signal'>,
): Promise<readonly (string | null)[]> {
  const nodes = openNodes(access);
  try {
    const answers = nodes.redis.map((node) => {
      const ask = async () => {
        signal?.throwIfAborted();
        return { claim: await replicationOf(node) };
      };
      return until(ask, { everyMs: 200, deadlineMs, what: `${node.member.name} answers` }).catch(() => null);
    });
    return (await Promise.all(answers)).flatMap((answer) => {
      if (answer === null) return [];
      const { role, masterAddress } = answer.claim;
      return role === 'master' ? [null] : [(masterAddress ?? '').replace(/:\d+$/, '').toLowerCase()];
    });
  } finally {
    nodes.close();
  }
}
