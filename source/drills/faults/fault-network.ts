import { StackError } from '../../base/errors.ts';
import type { Member } from '../../base/topology.ts';
import { nettoolsImage } from '../../engine/nettools.ts';
import type { ContainerControl, ContainerDetails } from '../../engine/types.ts';
import {
  clearScript,
  cutScript,
  delayScript,
  effectTime,
  lossScript,
  netemScript,
  rateScript,
} from '../../systems/kit/drills/network-rules.ts';
import type { DrillTarget, Fault } from '../../systems/kit/drills/types.ts';

/** A fault that is injected in a member's network namespace, and therefore needs the helper image. */
export type NetworkFault = Extract<Fault, { kind: 'partition' | 'delay' | 'loss' | 'rate' }>;

export function changesNetwork(fault: Fault): fault is NetworkFault {
  return fault.kind === 'partition' || fault.kind === 'delay' || fault.kind === 'loss' || fault.kind === 'rate';
}

/**
 * Returns the fault's script. `all` lists every container. Throws `precondition` if there are no peers to partition
 * from, or if the member has no network of its own: rules in the host's namespace would affect the whole host.
 */
export function networkScript(
  fault: NetworkFault,
  target: DrillTarget,
  all: readonly ContainerDetails[],
  members: readonly Member[],
): string {
  const targetNetworks = all.find(({ container }) => container.id === target.containerId)?.networks ?? [];
  if (targetNetworks.length === 0 || targetNetworks.some(({ name }) => name === 'host' || name === 'none')) {
    throw new StackError('precondition', `${target.name} has no network of its own`);
  }
  if (fault.kind === 'delay') return delayScript(fault.ms, fault.jitterMs);
  if (fault.kind === 'loss') return lossScript(fault.percent);
  if (fault.kind === 'rate') return rateScript(fault.kbit);
  const cutFrom = peersOf(fault, target, members);
  const others = all.filter(({ container }) => cutFrom.has(container.name) && container.id !== target.containerId);
  const peerAddresses = others.flatMap(({ networks }) =>
    networks.flatMap(({ address, ipv6, mac = null }) =>
      [address, ipv6 ?? null].flatMap((one) => (one === null ? [] : { address: one, mac })),
    ),
  );
  const distinct = [...new Map(peerAddresses.map((peer) => [peer.address, peer])).values()];
  if (distinct.length === 0) throw new StackError('precondition', `there is nobody to cut ${target.name} from`);
  return cutScript(distinct);
}

function peersOf({ from }: Extract<Fault, { kind: 'partition' }>, target: DrillTarget, members: readonly Member[]) {
  const cut = members.filter(({ system }) => from === 'all' || from.includes(system));
  return new Set(cut.map(({ container }) => container).filter((container) => container !== target.container));
}

/** Runs the script in a sidecar of the member. Resolves with the time it took effect, in epoch ms by the engine's clock. */
export async function injectNetwork(
  control: ContainerControl,
  script: string,
  target: DrillTarget,
  project: string,
): Promise<number> {
  const { exitCode, output } = await runSidecarScript(control, target.containerId, script, project);
  const at = effectTime(output);
  if (exitCode === 0 && at !== null) return at;
  if (/qdisc kind is unknown/i.test(output)) {
    throw new StackError('precondition', `the engine's kernel cannot delay packets: it has no sch_netem`);
  }
  const why = output.trim().split('\n').at(-1) || `exit code ${exitCode}`;
  throw new StackError('rejected', `the network of ${target.name} could not be changed: ${why}`);
}

/** Removes the rules of network faults. Returns whether there were any. */
export async function clearNetwork(control: ContainerControl, containerId: string, project: string): Promise<boolean> {
  const { exitCode, output } = await runSidecarScript(control, containerId, clearScript, project);
  if (exitCode !== 0) {
    const why =
      output
        .replaceAll(/^cleared$/gm, '')
        .trim()
        .replaceAll(/\s*\n\s*/g, '; ') || `exit code ${exitCode}`;
    throw new StackError('rejected', `firewall rules could not be removed: ${why}`);
  }
  return /^cleared$/m.test(output);
}

/**
 * Checks whether the engine's kernel can delay packets (netem), by a harmless test in a running container's namespace.
 * Returns false if the container has no network of its own. Needs the helper image.
 */
export async function hasNetem(
  control: ContainerControl,
  runningContainerId: string,
  project: string,
): Promise<boolean> {
  if ((await control.networksOf(runningContainerId)).length === 0) return false; // it may use the host's network
  return (await runSidecarScript(control, runningContainerId, netemScript, project)).exitCode === 0;
}

function runSidecarScript(control: ContainerControl, containerId: string, script: string, project: string) {
  return control.runBeside(containerId, { image: nettoolsImage, argv: ['sh', '-c', script], project });
}
