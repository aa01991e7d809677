/** Describes the stranded clients: those that stay connected to a former leader after a failover. */
import { clip, formatList, plural } from '../base/format.ts';
import type { SystemName as Name } from '../base/topology.ts';
import type { Finding } from '../model/finding.ts';
import { createReason } from '../model/member-reasons.ts';
import type { Snapshot, StrandedClient } from '../model/snapshot.ts';

export const strandedClientKey = ({ system, member, client }: StrandedClient): string =>
  `${system} ${member} ${client}`;

const formatClientNames = (clients: readonly StrandedClient[]): string =>
  formatList(clients.map(({ client }) => clip(client, 80)));

/** Returns one message per former leader, such as `backend still has 3 connections to patroni1 and none to …`. */
export function describeStrandedClients(stranded: readonly StrandedClient[]): readonly string[] {
  const groups = Map.groupBy(stranded, ({ member, leader }) => JSON.stringify([member, leader]));
  return [...groups.values()].map(describeGroup);
}

/** Describes one or more clients that have the same former leader and the same current leader. */
function describeGroup(clients: readonly StrandedClient[]): string {
  const { member: formerLeader, leader } = clients[0] as StrandedClient;
  const connections = clients.reduce((sum, client) => sum + client.connections, 0);
  const hasOrHave = clients.length === 1 ? 'has' : 'have';
  const message = `${formatClientNames(clients)} still ${hasOrHave} ${plural(connections, 'connection')} to ${formerLeader} and none to the leader ${leader}`;

  const writers = clients.filter(({ writes }) => writes);
  if (writers.length === 0) return message;

  const subject = clients.length === 1 ? 'it' : formatClientNames(writers);
  const isOrAre = writers.length === 1 ? 'is' : 'are';
  return `${message}; ${subject} ${isOrAre} trying to write to ${formerLeader}`;
}

/** These reasons have the level ok, because the stack is healthy and it is the client that needs fixing. */
export const strandedClientReasons = ({ stranded = [] }: Snapshot): readonly Finding[] =>
  [...Map.groupBy(stranded, ({ system }) => system)].flatMap(([system, group]) =>
    describeStrandedClients(group).map((text) => createReason(`${system as Name}.stranded-client`, 'ok', null, text)),
  );
