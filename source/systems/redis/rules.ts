import { bytes, duration, list } from '../../base/format.ts';
import { unacknowledged, unwritten } from '../../base/heartbeat.ts';
import { worst } from '../../base/levels.ts';
import { because, memberReasons, named } from '../../base/member-reasons.ts';
import { memberAt, mostNamed } from '../../base/members.ts';
import { isComing, isOut, type Present, seeAll } from '../../base/presence.ts';
import { atOnce } from '../../base/reading.ts';
import type { RedisClaim } from '../../base/usage.ts';
import type { Reason, RedisReport } from '../../stack/report.ts';
import type { Probed, Snapshot } from '../../stack/snapshot.ts';
import { lagOf, redisRow } from './rows.ts';
import type { SentinelView } from './sentinel/rules.ts';
import { redisSets } from './sets.ts';
import { assessShards } from './shards.ts';

type Node = Present<Probed<RedisClaim>>;

/** Replication lag above this many bytes is reported. */
const farBehind = 16 * 2 ** 20;

/** Builds the Redis report and the reasons for its verdict; null without Redis. `sentinels` is null without Sentinels. */
export function assessRedis(
  snapshot: Snapshot,
  sentinels: SentinelView | null,
): { report: RedisReport; reasons: readonly Reason[] } | null {
  if (snapshot.redis === null || snapshot.redis.length === 0) return null;
  const shards = assessShards(snapshot);
  if (shards !== null) return shards;
  const all = seeAll(snapshot.redis, snapshot);
  const sets = redisSets(snapshot);
  const set = sets.find((names) => names.some((name) => name === sentinels?.master)) ?? sets[0] ?? [];
  // A node that has not answered yet may belong to the replication set.
  const others = all.filter((node) => node.reading.value !== null && !set.includes(node.name));
  const alone = set.length > 0 || others.length > 1 ? others : [];
  const nodes = all.filter((node) => !alone.includes(node));
  const masters = atOnce(
    nodes.filter((node) => node.presence === 'current' && node.claim?.role === 'master'),
    (node) => node.reading,
    snapshot.intervalMs,
  );
  const expected = expectedMaster(nodes, sentinels);
  const master = pickMaster(nodes, masters, expected);
  const works = master !== null && !isOut(master);
  const inSync = master === null ? [] : nodes.filter((node) => isInSync(node, master, nodes));
  const heirs = inSync.filter(({ claim }) => claim?.neverMaster !== true);
  const shared = areActive(masters);
  const canLose = shared ? masters.length - 1 : works && sentinels?.canElect && masters.length < 2 ? heirs.length : 0;
  const unknown = nodes.every((node) => node.presence !== 'current') && !nodes.every(isOut);
  const reasons = [
    ...masterReasons(nodes, masters, master, expected, sentinels),
    ...(unknown && nodes.length > 1 && !nodes.every(isComing)
      ? [because('redis', 'unknown', null, 'no Redis node answers, so what they do is unknown')]
      : []),
    ...memberReasons(nodes, {
      system: 'redis',
      role: (node) => roleOf(node, master, expected),
      unknown,
      canLose: works && (sentinels !== null || shared) && !unknown ? canLose : null,
      special: (node) =>
        outMaster(node, set.length > 0 ? expected : all.length === 1 ? node.name : null, masters, sentinels, nodes),
    }),
    ...memberReasons(alone, { system: 'redis', role: () => null, unknown: false, canLose: null }),
    ...(works ? replicaReasons(nodes, master, sentinels !== null) : []),
    ...loadingReasons(all, master),
    ...(works ? fullReasons(master) : []),
    ...(works && master.claim?.full === undefined ? silentReasons(master, snapshot) : []),
  ];
  const report: RedisReport = {
    verdict: worst(reasons),
    masterName: sentinels?.masterName ?? null,
    master: works ? master.name : null,
    ...unwritten(snapshot.heartbeat?.redis, snapshot.at),
    canLose,
    members: all.map((node) => ({
      ...redisRow(node, works && !alone.includes(node) ? master : null, nodes, snapshot.at),
      replicated: set.length > 1 && set.includes(node.name),
    })),
  };
  return { report, reasons };
}

/** With multi-master replication (KeyDB active-replica), several masters are not a split brain. */
const areActive = (masters: readonly Node[]): boolean =>
  masters.length > 0 && masters.every(({ claim }) => claim?.active === true);

/** Reports a master that does not acknowledge our heartbeat writes. */
function silentReasons(master: Node, { heartbeat, at }: Snapshot): readonly Reason[] {
  const none = unacknowledged(heartbeat?.redis, at);
  return none === null
    ? []
    : [because('redis', none.level, master.name, `${named(master.name, 'master')} ${none.text}`)];
}

/** The expected master: the one the Sentinels name, else the one most replicas follow, else the last known master. */
function expectedMaster(nodes: readonly Node[], sentinels: SentinelView | null): string | null {
  if (sentinels?.master != null) return sentinels.master;
  const followed = nodes.map((node) => memberAt(nodes, node.claim?.masterAddress ?? null)?.name ?? null);
  return mostNamed(followed)?.value ?? nodes.find((node) => node.reading.value?.role === 'master')?.name ?? null;
}

/** Picks the node that accepts writes: one that reports being master, preferring the expected master if several do. */
function pickMaster(nodes: readonly Node[], masters: readonly Node[], expected: string | null): Node | null {
  const wanted = nodes.find((node) => node.name === expected);
  if (wanted !== undefined && (masters.includes(wanted) || (masters.length === 0 && mayStillLead(wanted, nodes))))
    return wanted;
  return masters[0] ?? null;
}

/** Whether an unresponsive node may still be master: it is not known to be down, and was last master or has a linked replica. */
function mayStillLead(node: Node, nodes: readonly Node[]): boolean {
  if (node.presence === 'current' || isOut(node)) return false;
  const { value } = node.reading;
  const isFollowed = ({ presence, claim }: Node) =>
    presence === 'current' && claim?.link === 'up' && memberAt(nodes, claim.masterAddress) === node;
  return value === null ? nodes.some(isFollowed) : value.role === 'master';
}

function masterReasons(
  nodes: readonly Node[],
  masters: readonly Node[],
  master: Node | null,
  expected: string | null,
  sentinels: SentinelView | null,
): readonly Reason[] {
  if (areActive(masters)) {
    return masters
      .filter(({ claim }) => claim?.link === 'down')
      .map(({ name, claim }) => {
        const other = memberAt(nodes, claim?.masterAddress ?? null)?.name ?? claim?.masterAddress ?? 'the others';
        return because('redis', 'degraded', name, `${name} has lost its link to ${other}: it lacks what that takes`);
      });
  }
  const accepting = masters.filter(({ claim }) => claim?.full === undefined);
  if (masters.length > 1 && accepting.length < 2) {
    return masters
      .filter((node) => node !== master)
      .map(({ name }) => because('redis', 'degraded', name, `${name} says that it is master too; it refuses writes`));
  }
  if (masters.length > 1) {
    const names = accepting.map((node) => node.name);
    const all = `${list(names)} ${names.length > 2 ? 'all' : 'both'} accept writes, and all but one side's will be lost`;
    const right = sentinels?.master != null ? `; the Sentinels name ${sentinels.master}` : '';
    return [because('redis', 'down', names.find((name) => name !== expected) ?? null, `${all}${right}`)];
  }
  const answering = nodes.filter((node) => node.presence === 'current');
  const lost = nodes.find((node) => node.name === expected);
  if (master === null) {
    if (answering.length === 0 || (lost !== undefined && isOut(lost))) return []; // see memberReasons
    const followed = answering.flatMap(({ claim }) => (claim?.link === 'up' ? (claim.masterAddress ?? []) : []));
    const elsewhere = followed.find((address) => memberAt(nodes, address) === null);
    if (elsewhere !== undefined)
      return [because('redis', 'degraded', null, `the master is ${elsewhere}, which is no container here`)];
    return [
      because(
        'redis',
        'down',
        null,
        `no Redis node is master: ${list(answering.map((node) => node.name))} only follow${answering.length > 1 ? '' : 's'}`,
      ),
    ];
  }
  if (sentinels?.master != null && sentinels.master !== master.name) {
    const text = `${master.name} says that it is master, the Sentinels name ${sentinels.master}`;
    return [because('redis', 'degraded', master.name, text)];
  }
  return [];
}

/** After this long, the Sentinels have agreed that a dead master is down and, if able, have begun a failover. */
const electionMs = 15_000;

/** A master that is down makes Redis "down" until another node has taken over. */
function outMaster(
  node: Node,
  expected: string | null,
  masters: readonly Node[],
  sentinels: SentinelView | null,
  nodes: readonly Node[],
) {
  if (node.name !== expected || masters.length > 0) return null;
  if (!isOut(node)) {
    return sentinels?.odown ? { level: 'down' as const, ending: '; Sentinels agree that it is down' } : null;
  }
  const replicas = nodes.filter((one) => one !== node && one.presence === 'current');
  const barred = replicas.length > 0 && replicas.every(({ claim }) => claim?.neverMaster === true);
  const gaveUp = sentinels?.againMs != null && (node.silentMs ?? 0) > electionMs;
  const electing = barred
    ? '; no replica may take over (replica-priority 0)'
    : gaveUp
      ? `; Sentinels have promoted nobody, and try again within ${duration(sentinels.againMs)}`
      : '; Sentinels have not agreed on a new one yet';
  const canElect = sentinels?.canElect ? electing : '; too few Sentinels to elect another';
  return { level: 'down' as const, ending: sentinels === null ? '; without Sentinels nothing replaces it' : canElect };
}

function roleOf(node: Node, master: Node | null, expected: string | null): string | null {
  if (node === master || (master === null && node.name === expected)) return 'master';
  const last = node.reading.value?.role;
  return last === undefined || (last === 'master' && master === null) ? null : 'replica';
}

function isInSync(node: Node, master: Node, nodes: readonly Node[]): boolean {
  const claim = node.presence === 'current' ? node.claim : null;
  if (claim === null || claim.role !== 'slave' || claim.link !== 'up' || claim.loading) return false;
  return memberAt(nodes, claim.masterAddress) === master && (lagOf(node, master, nodes) ?? 0) <= farBehind;
}

function replicaReasons(nodes: readonly Node[], master: Node, withSentinels: boolean): readonly Reason[] {
  return nodes.flatMap((node) => {
    const claim = node.presence === 'current' ? node.claim : null;
    if (claim === null || claim.role !== 'slave' || node === master) return [];
    const subject = named(node.name, 'replica');
    const followed = memberAt(nodes, claim.masterAddress);
    const reason = (text: string) => [because('redis', 'degraded', node.name, `${subject} ${text}`)];
    // Without Sentinels, chained replication is assumed to be intentional.
    const chained = !withSentinels && followed?.claim?.role === 'slave';
    if (followed !== master && !chained) {
      return reason(`follows ${followed?.name ?? claim.masterAddress ?? 'nobody'}, not the master ${master.name}`);
    }
    if (claim.link === 'down') return reason(`has lost its link to ${followed?.name ?? master.name}`);
    const lag = lagOf(node, master, nodes) ?? 0;
    return lag > farBehind ? reason(`is ${bytes(lag)} behind`) : [];
  });
}

function loadingReasons(nodes: readonly Node[], master: Node | null): readonly Reason[] {
  return nodes.flatMap((node) => {
    if (node.presence !== 'current' || node.claim?.loading !== true) return [];
    const leads = node === master;
    const role = leads ? 'master' : node.claim.role === 'slave' ? 'replica' : null;
    const text = `${named(node.name, role)} is loading its data${leads ? ' and refuses commands' : ''}`;
    return [because('redis', leads ? 'down' : 'degraded', node.name, text)];
  });
}

/** Reports a master that refuses writes. Replicas are not checked: they apply writes regardless of their memory limit. */
function fullReasons(master: Node): readonly Reason[] {
  const claim = master.presence === 'current' ? master.claim : null;
  if (claim?.full === undefined) return [];
  const words: Readonly<Record<typeof claim.full, readonly [why: string, mend: string]>> = {
    memory: [`its ${bytes(claim.maxMemoryBytes)} of memory are full`, 'Remove keys, or raise maxmemory'],
    disk: ['its disk takes nothing', 'Make room on its disk; it goes on by itself'],
    snapshot: [
      'its last snapshot could not be written (stop-writes-on-bgsave-error)',
      'Make room in its folder, and the folder writable, then: redis-cli bgsave',
    ],
    replicas: [
      'fewer replicas keep up than it wants (min-replicas-to-write)',
      'Bring its replicas back, or lower min-replicas-to-write',
    ],
    cluster: [
      'its cluster lacks nodes that hold a part of the keys (CLUSTERDOWN)',
      'Start the nodes that are missing: redis-cli --cluster check HOST:PORT',
    ],
  };
  const [why, mend] = words[claim.full];
  return [{ ...because('redis', 'down', master.name, `${named(master.name, 'master')} refuses writes: ${why}`), mend }];
}
