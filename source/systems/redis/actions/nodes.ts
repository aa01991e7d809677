import { StackError } from '../../../base/errors.ts';
import { memberAt, mostNamed } from '../../../base/members.ts';
import type { Member } from '../../../base/topology.ts';
import type { RedisClaim } from '../../../base/usage.ts';
import type { Access } from '../../../engine/types.ts';
import { fieldsOf, numberOrNull, textOf } from '../../kit/fields.ts';
import { twice } from '../../kit/until.ts';
import { parseRedisInfo } from '../ask/probe.ts';
import { openRedisSession, type RedisSession } from '../ask/session.ts';
import { onlyMaster } from '../sentinel/failover.ts';
import { fieldsOfReply } from '../sentinel/probe.ts';

const deadlineMs = 1_000;

/** A Redis server or Sentinel, with a session for sending it commands. */
export type Node = { readonly member: Member; readonly access: Access; readonly session: RedisSession };
export type Address = { readonly ip: string; readonly port: string };
export type Nodes = { readonly redis: readonly Node[]; readonly sentinels: readonly Node[]; close(): void };

/** Creates a session for every Redis server and Sentinel. The sessions connect on first use. */
export function openNodes(access: readonly Access[]): Nodes {
  const of = (system: 'redis' | 'sentinel'): readonly Node[] =>
    access
      .filter(({ member }) => member.system === system)
      .map((way) => ({ member: way.member, access: way, session: openRedisSession(way, deadlineMs) }));
  const redis = of('redis');
  const sentinels = of('sentinel');
  return {
    redis,
    sentinels,
    close() {
      for (const { session } of [...redis, ...sentinels]) session.close();
    },
  };
}

/** Filters out Redis servers that do not answer, so that their `replica-priority` is neither read nor changed. */
export async function withoutSilentRedis(access: readonly Access[]): Promise<readonly Access[]> {
  const nodes = openNodes(access);
  try {
    const answers = await Promise.all(
      nodes.redis.map((node) =>
        twice(() => replicationOf(node)).then(
          () => [],
          () => [node.access],
        ),
      ),
    );
    const silent = answers.flat();
    return access.filter((way) => !silent.includes(way));
  } finally {
    nodes.close();
  }
}

/** Reads the node's current replication role and offset. @throws StackError */
export async function replicationOf({ member, session }: Node): Promise<RedisClaim> {
  const [info] = await session.ask(['info', 'replication']);
  return parseRedisInfo(textOf(info), member.name);
}

/** @throws StackError */
export async function priorityOf({ session }: Node): Promise<number> {
  const [reply] = await session.ask(['config', 'get', 'replica-priority']);
  const priority = numberOrNull(fieldsOf(fieldsOfReply(reply))['replica-priority']);
  if (priority === null) throw new StackError('rejected', `${session.subject} does not tell its replica-priority`);
  return priority;
}

/**
 * Sets `replica-priority` and saves it to the config file, if the node has one: a Sentinel saves the temporary value
 * there when it changes the node's role. @throws StackError
 */
export async function setPriority({ session }: Node, priority: number): Promise<void> {
  await session.ask(['config', 'set', 'replica-priority', String(priority)]);
  await rewrite(session);
}

/** Runs CONFIG REWRITE. Ignores the refusal from a node that was started without a config file. @throws StackError */
async function rewrite(session: RedisSession): Promise<void> {
  await session.ask(['config', 'rewrite']).catch((error: unknown) => {
    if (!(error instanceof StackError) || error.kind !== 'rejected') throw error;
  });
}

/** Makes the node a replica of `master` and persists that. Paused clients wait until it is unpaused. @throws StackError */
export async function follow({ session }: Node, master: Address): Promise<void> {
  await session.ask(['replicaof', master.ip, master.port]);
  await rewrite(session);
}

/** A replica as reported by a Sentinel. */
type SeenReplica = Address & { readonly priority: number };

/** @throws StackError */
export async function replicasSeen({ session }: Node, masterName: string): Promise<readonly SeenReplica[]> {
  const [replies] = await session.ask(['sentinel', 'replicas', masterName]);
  return (Array.isArray(replies) ? replies : []).map((reply) => {
    const fields = fieldsOfReply(reply);
    return {
      ip: textOf(fields.ip),
      port: textOf(fields.port),
      priority: numberOrNull(fields['slave-priority']) ?? 100,
    };
  });
}

/** The master's address according to this Sentinel. It changes as soon as a replica is promoted. @throws StackError */
export async function masterSeen({ session }: Node, masterName: string): Promise<Address> {
  const [reply] = await session.ask(['sentinel', 'get-master-addr-by-name', masterName]);
  const [ip, port] = Array.isArray(reply) ? reply.map(String) : [];
  if (ip === undefined || port === undefined)
    throw new StackError('rejected', `${session.subject} knows no ${masterName}`);
  return { ip, port };
}

/** Whether this Sentinel is currently running a failover. @throws StackError */
export async function failsOver(node: Node, masterName: string): Promise<boolean> {
  return textOf((await masterFields(node, masterName)).flags)
    .split(',')
    .includes('failover_in_progress');
}

async function masterFields({ session }: Node, masterName: string): Promise<Record<string, unknown>> {
  const [reply] = await session.ask(['sentinel', 'master', masterName]);
  return fieldsOfReply(reply);
}

/** Finds the node for an address reported by a Sentinel. */
export function nodeAt(nodes: readonly Node[], { ip, port }: Address): Node | null {
  const member = memberAt(
    nodes.map((node) => node.member),
    `${ip.includes(':') ? `[${ip}]` : ip}:${port}`,
  );
  return nodes.find((node) => node.member === member) ?? null;
}

/** Returns the master name reported by most Sentinels (each must monitor only one). @throws StackError if none answers */
export async function watchedName(sentinels: readonly Node[]): Promise<string> {
  const names = await Promise.all(sentinels.map(({ session }) => onlyMaster(session).catch(() => null)));
  const name = mostNamed(names)?.value;
  if (name === undefined) throw new StackError('unreachable', 'no Sentinel answers');
  return name;
}

/**
 * Returns the Redis servers that a Sentinel lists under this master, whatever role they report, including a former
 * master that came back. Standalone servers are excluded: they would lose their data if they were made replicas.
 */
export async function watchedNodes({ redis, sentinels }: Nodes, masterName: string): Promise<readonly Node[]> {
  const addresses = async (node: Node): Promise<readonly Address[]> => {
    // During a failover, the leading Sentinel reports the promoted replica as master and lists the old master only
    // here.
    const { ip, port } = await masterFields(node, masterName);
    return [{ ip: textOf(ip), port: textOf(port) }, ...(await replicasSeen(node, masterName))];
  };
  const known = await Promise.all(sentinels.map((node) => addresses(node).catch(() => [])));
  const watched = new Set(known.flat().map((address) => nodeAt(redis, address)));
  return redis.filter((node) => watched.has(node));
}
