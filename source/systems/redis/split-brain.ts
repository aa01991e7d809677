/** Describes several masters in one replication set: which has the later writes, and how to join them. */

import { formatList, plural, sanitizeLine } from '../../base/format.ts';
import { findMemberByAddress } from '../../base/members.ts';
import type { Advice, Finding } from '../../model/finding.ts';
import { createReason } from '../../model/member-reasons.ts';
import type { Snapshot } from '../../model/snapshot.ts';
import { redisRiskyFixes } from '../advice/risky-fixes/redis.ts';
import type { RedisNode } from './rows.ts';

type SplitBrain = {
  /** At least two of `nodes`, which all accept writes. */
  readonly masters: readonly RedisNode[];
  readonly nodes: readonly RedisNode[];
  /** The name of the node that should be master, and of the one that the Sentinels report. */
  readonly expected: string | null;
  readonly named: string | null;
};

export function createSplitBrainReason(split: SplitBrain, snapshot: Snapshot): Finding {
  const { masters, nodes, expected, named } = split;
  const names = masters.map(({ name }) => name);
  const newest = masters.find((node) => masters.every((other) => other === node || hasAllWritesOf(node, other)));
  const clauses = [
    `split brain: ${formatList(names)} ${names.length > 2 ? 'all' : 'both'} accept writes`,
    newest === undefined ? 'it is unknown which has the later writes' : `${newest.name} has the later writes`,
    ...(named === null ? [] : [`the Sentinels report ${named} as master`]),
  ];
  const member = names.find((name) => name !== expected) ?? null;
  const reason = createReason('redis.split-brain', 'down', member, clauses.join('; '));
  if (maySentinelsEndIt(split, snapshot)) return reason;

  const evidence = [masters.map((node) => describeMaster(node, nodes)).join('; ')];
  return { ...reason, evidence, ...adviseJoin(split, newest, snapshot), isLasting: true };
}

/**
 * Whether `node` is known to lack nothing of `other`: that is empty, or has not advanced since `node` was promoted from
 * its history. Offsets alone prove nothing, because pings and the Sentinels' messages advance them too (replication.c).
 */
function hasAllWritesOf({ status: node }: RedisNode, { status: other }: RedisNode): boolean {
  if (node === null || other === null || other.loading || other.infoRefusal !== undefined) return false;
  if (other.keys === 0) return node.keys > 0;

  const [, formerId] = node.replicationIds ?? [];
  const isContinuation = formerId !== undefined && formerId === other.replicationIds?.[0];
  return isContinuation && other.offset < (node.forkOffset ?? 0);
}

/** A Sentinel demotes a master that it knows as a replica (sentinel.c, "+convert-to-slave"). One that has not answered may too. */
function maySentinelsEndIt({ masters, nodes }: SplitBrain, { sentinel }: Snapshot): boolean {
  return (sentinel ?? []).some(({ reading }) => {
    if (reading.status === 'absent') return false;
    if (reading.value === null) return true;
    const addresses = reading.value.masters.flatMap((master) => [master, ...master.replicas]);
    const known = addresses.map(({ address }) => findMemberByAddress(nodes, address));
    return masters.every((master) => known.includes(master));
  });
}

function describeMaster({ name, status }: RedisNode, nodes: readonly RedisNode[]): string {
  if (status === null || status.infoRefusal !== undefined) return `${name} does not report its keys`;
  const replicas = nodes.filter(
    (node) => findMemberByAddress(nodes, node.status?.masterAddress ?? null)?.name === name,
  );
  return `${name} has ${plural(status.keys, 'key')} and ${plural(replicas.length, 'replica')}`;
}

/** The master that the Sentinels name stays the master, so that they and their clients need no change. */
function adviseJoin({ masters, nodes, named }: SplitBrain, newest: RedisNode | undefined, snapshot: Snapshot): Advice {
  const target = masters.find(({ name }) => name === named) ?? newest ?? masters[0];
  const source = newest ?? masters.find((node) => node !== target);
  const toServer = (node: RedisNode | undefined) =>
    node && { name: node.name, address: findAddress(node, nodes, snapshot) };
  return redisRiskyFixes.joinMasters.advise({
    target: toServer(target),
    source: source === target ? undefined : toServer(source),
    isNewestKnown: newest !== undefined,
    others: nodes.filter((node) => node !== target && node.presence === 'current').map(({ name }) => name),
  });
}

/** Returns `HOST PORT` as the Sentinels, the other nodes or their configuration name a node. */
function findAddress(node: RedisNode, nodes: readonly RedisNode[], { sentinel }: Snapshot): string {
  const addresses = [
    ...(sentinel ?? []).flatMap(({ reading }) => reading.value?.masters.map(({ address }) => address) ?? []),
    ...nodes.map(({ status }) => status?.masterAddress ?? ''),
    ...nodes.flatMap(({ declaredSet = [] }) => declaredSet),
  ].filter((address) => /:\d+$/.test(address));
  const known = addresses.find((address) => findMemberByAddress(nodes, address) === node);
  // The nodes of one set almost always share a port, and a wrong one only leaves the link down.
  const port = addresses[0]?.replace(/.*:/, '') ?? '6379';
  const address = known ?? (/:\d+$/.test(node.name) ? node.name : `${node.name}:${port}`);
  return sanitizeLine(address.replace(/^\[?(.*?)\]?:(\d+)$/, '$1 $2'));
}
