import { StackError } from '../../base/errors.ts';
import type { Member } from '../../base/topology.ts';
import { nettoolsImage } from '../../engine/nettools.ts';
import type { ContainerDetails, Control } from '../../engine/types.ts';
import {
  clearScript,
  cutScript,
  delayScript,
  effectTime,
  lossScript,
  netemScript,
  rateScript,
} from '../../systems/kit/drills/network-rules.ts';
import type { Fault, Target } from '../../systems/kit/drills/types.ts';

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
  target: Target,
  all: readonly ContainerDetails[],
  members: readonly Member[],
): string {
  const own = all.find(({ container }) => container.id === target.containerId)?.networks ?? [];
  if (own.length === 0 || own.some(({ name }) => name === 'host' || name === 'none')) {
    throw new StackError('precondition', `${target.name} has no network of its own`);
  }
  if (fault.kind === 'delay') return delayScript(fault.ms, fault.jitterMs);
  if (fault.kind === 'loss') return lossScript(fault.percent);
  if (fault.kind === 'rate') return rateScript(fault.kbit);
  const cutFrom = peersOf(fault, target, members);
  const others = all.filter(({ container }) => cutFrom.has(container.name) && container.id !== target.containerId);
  const places = others.flatMap(({ networks }) =>
    networks.flatMap(({ address, ipv6, mac = null }) =>
      [address, ipv6 ?? null].flatMap((one) => (one === null ? [] : { address: one, mac })),
    ),
  );
  const distinct = [...new Map(places.map((place) => [place.address, place])).values()];
  if (distinct.length === 0) throw new StackError('precondition', `there is nobody to cut ${target.name} from`);
  return cutScript(distinct);
}

function peersOf({ from }: Extract<Fault, { kind: 'partition' }>, target: Target, members: readonly Member[]) {
  const cut = members.filter(({ system }) => from === 'all' || from.includes(system));
  return new Set(cut.map(({ container }) => container).filter((container) => container !== target.container));
}

/** Runs the script in a sidecar of the member. Resolves with the time it took effect, in epoch ms by the engine's clock. */
export async function injectNetwork(
  control: Control,
  script: string,
  target: Target,
  project: string,
): Promise<number> {
  const { exitCode, output } = await beside(control, target.containerId, script, project);
  const at = effectTime(output);
  if (exitCode === 0 && at !== null) return at;
  if (/qdisc kind is unknown/i.test(output)) {
    throw new StackError('precondition', `the engine's kernel cannot delay packets: it has no sch_netem`);
  }
  const why = output.trim().split('\n').at(-1) || `exit code ${exitCode}`;
  throw new StackError('rejected', `the network of ${target.name} could not be changed: ${why}`);
}

/** Removes the rules of network faults. Returns whether there were any. */
export async function clearNetwork(control: Control, containerId: string, project: string): Promise<boolean> {
  const { exitCode, output } = await beside(control, containerId, clearScript, project);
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
export async function hasNetem(control: Control, runningContainerId: string, project: string): Promise<boolean> {
  if ((await control.networksOf(runningContainerId)).length === 0) return false; // it may use the host's network
  return (await beside(control, runningContainerId, netemScript, project)).exitCode === 0;
}

function beside(control: Control, containerId: string, script: string, project: string) {
  return control.runBeside(containerId, { image: nettoolsImage, argv: ['sh', '-c', script], project });
}
