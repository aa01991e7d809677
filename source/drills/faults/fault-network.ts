import { isIP } from 'node:net';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { hostOfAddress, isLoopback } from '../../base/members.ts';
import type { Member } from '../../base/topology.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { nettoolsImage } from '../../platform/docker/nettools.ts';
import type { ContainerControl } from '../../platform/platform.ts';
import {
  clearNetworkRulesScript,
  netemCheckScript,
  type PeerAddress,
  packetDelayScript,
  packetLossScript,
  parseInjectionTime,
  partitionScript,
  rateLimitScript,
} from '../../systems/kit/drills/network-rules.ts';
import type { DrillTarget, Fault } from '../../systems/kit/drills/types.ts';

/** A fault that is injected in a member's network namespace, and therefore needs the helper image. */
export type NetworkFault = Extract<Fault, { kind: 'partition' | 'delay' | 'loss' | 'rate' }>;

export const needsNettoolsImage = (fault: Fault): fault is NetworkFault =>
  ['partition', 'delay', 'loss', 'rate'].includes(fault.kind);

/** Returns the fault's script. Throws if the member has no network of its own, as the rules would affect the whole host. */
export function networkFaultScript(
  fault: NetworkFault,
  target: DrillTarget,
  all: readonly ContainerDetails[],
  members: readonly Member[],
): string {
  const targetNetworks = all.find(({ container }) => container.id === target.containerId)?.networks ?? [];
  if (targetNetworks.length === 0 || targetNetworks.some(({ name }) => name === 'host' || name === 'none')) {
    throw new StackError('precondition.no-own-network', `${target.name} has no network of its own`);
  }
  if (fault.kind === 'delay') return packetDelayScript(fault.ms, fault.jitterMs);
  if (fault.kind === 'loss') return packetLossScript(fault.percent);
  if (fault.kind === 'rate') return rateLimitScript(fault.kbit);
  return partitionScript(partitionPeersOf(fault, target, all, members));
}

/** Returns the addresses that a partition blocks. @throws StackError `precondition` if there are none */
export function partitionPeersOf(
  fault: Extract<Fault, { kind: 'partition' }>,
  target: DrillTarget,
  all: readonly ContainerDetails[],
  members: readonly Member[],
): readonly PeerAddress[] {
  const servers = fault.from === 'all' ? storeServersOf(target, members) : [];
  const cutFrom = new Set([...findPeers(fault, target, members), ...servers.map(({ container }) => container)]);
  const others = all.filter(({ container }) => cutFrom.has(container.name) && container.id !== target.containerId);
  const peerAddresses = others.flatMap(({ networks }) =>
    networks.flatMap(({ address, ipv6, mac = null }) =>
      [address, ipv6 ?? null].flatMap((ip) => (ip === null ? [] : { address: ip, mac })),
    ),
  );
  const outside = servers.flatMap(({ container, host }) => (container === null ? { address: host, mac: null } : []));
  const distinct = [...new Map([...peerAddresses, ...outside].map((peer) => [peer.address, peer])).values()];
  if (distinct.length === 0)
    throw new StackError('precondition.no-peers', `${target.name} cannot be partitioned: no peer address was found`);
  return distinct;
}

/** Lists the servers of the target's DCS that a partition must block. Throws if the address of one is unknown. */
function storeServersOf(target: DrillTarget, members: readonly Member[]) {
  const { store } = members.find(({ system, name }) => system === target.system && name === target.name) ?? {};
  // If such a store is monitored, an unknown address probably leads to it, and the partition includes its members.
  const isMonitored = members.some(({ system }) => system === store?.kind);
  return (store?.servers ?? []).flatMap(({ address, container }) => {
    const host = hostOfAddress(address);
    if (container === null && (isMonitored || isLoopback(host))) return [];
    if (container !== null || isIP(host) > 0) return { container, host };
    const text = `${target.name} cannot be partitioned: its DCS at ${address} is neither a container nor an IP address`;
    throw new StackError('precondition.no-peers', `${sanitizeLine(text)}; use the fault isolate instead`);
  });
}

function findPeers({ from }: Extract<Fault, { kind: 'partition' }>, target: DrillTarget, members: readonly Member[]) {
  const cut = members.filter(({ system }) => from === 'all' || from.includes(system));
  return new Set(cut.map(({ container }) => container).filter((container) => container !== target.container));
}

/** Runs the script in a sidecar of the member. Resolves with the time it took effect, in epoch ms by the engine's clock. */
export async function injectNetworkFault(
  control: ContainerControl,
  script: string,
  target: DrillTarget,
  project: string,
): Promise<number> {
  const { exitCode, output } = await runSidecarScript(control, target.containerId, script, project);
  const at = parseInjectionTime(output);
  if (exitCode === 0 && at !== null) return at;
  if (/qdisc kind is unknown/i.test(output))
    throw new StackError('precondition.no-netem', `the engine's kernel cannot delay packets: it has no sch_netem`);
  const why = output.trim().split('\n').at(-1) || `exit code ${exitCode}`;
  throw new StackError('rejected.network-fault', `cannot change the network of ${target.name}: ${why}`);
}

/** Removes the rules of network faults. Returns whether there were any. */
export async function clearNetworkFaults(control: ContainerControl, containerId: string, project: string) {
  const { exitCode, output } = await runSidecarScript(control, containerId, clearNetworkRulesScript, project);
  if (exitCode === 0) return /^cleared$/m.test(output);
  const errors = output.replaceAll(/^cleared$/gm, '').trim();
  const detail = errors.replaceAll(/\s*\n\s*/g, '; ') || `exit code ${exitCode}`;
  throw new StackError('rejected.network-undo', `cannot remove the network rules: ${detail}`);
}

/** Tests harmlessly, in a running container's namespace, whether the kernel can delay packets. Needs the helper image. */
export async function hasNetem(control: ContainerControl, containerId: string, project: string): Promise<boolean> {
  if ((await control.networksOf(containerId)).length === 0) return false; // it may use the host's network
  return (await runSidecarScript(control, containerId, netemCheckScript, project)).exitCode === 0;
}

/** Runs a script in a helper container that shares a container's network namespace, or the host's if the id is `host`. */
export const runSidecarScript = (control: ContainerControl, containerId: string, script: string, project: string) =>
  control.runSidecar(containerId, { image: nettoolsImage, argv: ['sh', '-c', script], project });
