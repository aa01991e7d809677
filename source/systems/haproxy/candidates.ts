/**
 * Checks whether the proxies would send writes to a replica once it is promoted. Polling cannot tell, because a replica is
 * always DOWN in a backend for writes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { findMemberByAddress } from '../../base/members.ts';
import type { Member } from '../../base/topology.ts';
import type { Finding } from '../../model/finding.ts';
import { createObstacle } from '../../model/member-reasons.ts';
import type { ExaminedMember } from '../clients/connection.ts';
import { type InspectionContext, probeTimeoutMs } from '../contract/diagnosis/inspection.ts';
import type { HaproxyServer, HaproxyStatus } from './stats.ts';
import { openHaproxyProbe } from './stats-page.ts';

export type PolledProxy = { readonly proxy: ExaminedMember; readonly status: HaproxyStatus };

/** The last health check may be from before a recovery, so a failed one is read again after this time. */
export const recheckDelayMs = 3_000;
/** A proxy may take this long to learn the address of a container that has just started. */
const addressLearningMs = 60_000;

/**
 * Whether the health check got no response at all: the name does not resolve, or the connection failed or timed out. A
 * reachable replica responds, and fails only because of its role (management guide, 9.1 "CSV format").
 */
export const isUnreachable = ({ status, check }: HaproxyServer): boolean =>
  status === 'MAINT (resolution)' || (status.startsWith('DOWN') && /L4(CON|TOUT)/.test(check ?? ''));

/** Returns the member that an HAProxy server stands for, by its address or else by its name. */
const findMemberBehind = ({ address, name }: HaproxyServer, members: readonly Member[]): Member | null =>
  findMemberByAddress(members, address) ?? findMemberByAddress(members, name);

export async function findRoutingObstacles(
  proxies: readonly PolledProxy[],
  context: InspectionContext,
): Promise<readonly Finding[]> {
  const checks: Promise<Finding | null>[] = [];
  for (const [system, { listCandidates }] of context.inspections) {
    for (const cluster of context.clustersOf(system)) {
      if (listCandidates === undefined || cluster.verdict !== 'ok') continue;

      const names = cluster.members.map(({ name }) => name);
      const members = context.access
        .map(({ member }) => member)
        .filter((member) => member.system === system && names.includes(member.name));
      const candidateNames = listCandidates(context);
      const candidates = members.filter(({ name }) => candidateNames.includes(name));
      checks.push(...candidates.map((candidate) => findRoutingObstacle(candidate, members, proxies, context)));
    }
  }

  const findings = await Promise.all(checks);
  return findings.filter((finding) => finding !== null);
}

/** Reports a replica that no backend for writes lists, or that a proxy cannot reach in two readings in a row. */
async function findRoutingObstacle(
  candidate: Member,
  members: readonly Member[],
  proxies: readonly PolledProxy[],
  { snapshot, unchecked }: InspectionContext,
): Promise<Finding | null> {
  const backends = proxies
    .flatMap(({ proxy, status }) => status.routes.map((route) => ({ proxy, ...route })))
    .filter(({ wants, servers }) => wants === 'writes' && servers.some((server) => findMemberBehind(server, members)));
  const [first] = backends;
  if (first === undefined) return null;

  const { system, name, container } = candidate;
  const isCandidate = (server: HaproxyServer): boolean => findMemberBehind(server, members) === candidate;
  const allServers = backends.flatMap(({ servers }) => servers);
  // An unknown server, or a proxy that is down, may lead to the candidate. It then cannot be reported as missing.
  const areAllRoutesKnown =
    proxies.length === snapshot.haproxy?.length && allServers.every((server) => findMemberBehind(server, members));
  if (areAllRoutesKnown && !allServers.some(isCandidate)) {
    const backend = `backend ${first.name} of ${first.proxy.access.member.name}`;
    const text = `would get no writes after a promotion: it is not a server in ${backend}`;
    return createObstacle(system, name, text, `Add ${name} to ${backend} and reload, or exclude it from failovers.`);
  }

  const isCutOff = (server: HaproxyServer): boolean => isCandidate(server) && isUnreachable(server);
  const suspect = backends.find(({ servers }) => servers.some(isCutOff));
  const startedAt = snapshot.containers.find((row) => row.name === container)?.startedAt ?? 0;
  if (suspect === undefined || snapshot.at - startedAt < addressLearningMs) return null;

  const proxy = suspect.proxy.access.member.name;
  await sleep(recheckDelayMs);
  const probe = openHaproxyProbe(suspect.proxy.access, probeTimeoutMs);
  const read = () => probe.query().finally(() => probe.close());
  const status = await unchecked.attempt(`whether ${proxy} reaches ${name}`, read, probeTimeoutMs);
  const server = status?.routes.find((route) => route.name === suspect.name)?.servers.find(isCutOff);
  if (server === undefined) return null;

  // HAProxy puts `* ` before the last result while another check is running.
  const why = server.status.startsWith('DOWN') ? server.check?.replace('* ', '') : 'its name does not resolve';
  const text = `would get no writes after a promotion: ${proxy} cannot reach it at ${server.address ?? server.name} (${why})`;
  const fix = `Correct the address and the check port of ${suspect.name}/${server.name} in ${proxy}, or the firewall between them.`;
  return createObstacle(system, name, text, fix);
}
