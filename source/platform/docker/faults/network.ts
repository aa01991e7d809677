/** The faults that change a member's network namespace from a helper container. */
import { StackError } from '../../../base/errors.ts';
import type { ContainerDetails } from '../../container.ts';
import { type FaultRequest, helperNotStartedCode } from '../../faults/injector.ts';
import type { PlatformFault } from '../../faults/kinds.ts';
import {
  blackholeScript,
  clearNetworkRulesScript,
  netemCheckScript,
  packetDelayScript,
  packetLossScript,
  parseInjectionTime,
  partitionScript,
  rateLimitScript,
} from '../../faults/network-rules.ts';
import type { EngineUndo } from '../../faults/undo-steps.ts';
import { type ContainerControl, wasHelperNotStarted } from '../../platform.ts';

/** The image for helper containers in a member's network namespace. Contains both iptables variants, ip, tc and a shell. */
export const nettoolsImage = 'paws-top/nettools:latest';

export const networkFaultKinds = ['partition', 'delay', 'loss', 'rate', 'blackhole'] as const;
type NetworkFault = Extract<PlatformFault, { kind: (typeof networkFaultKinds)[number] }>;

/** `apply` resolves with the time at which the rules took effect, in epoch ms by the engine's clock; null if unknown. */
export type NetworkChange = { readonly undo: EngineUndo; apply(): Promise<number | null> };

/** @throws StackError `precondition` if the member has no network of its own, as the rules would affect the whole host */
export async function prepareNetworkChange(
  control: ContainerControl,
  { networks }: ContainerDetails,
  request: FaultRequest<NetworkFault>,
): Promise<NetworkChange> {
  const { target, project } = request;
  if (networks.length === 0 || networks.some(({ name }) => name === 'host' || name === 'none'))
    throw new StackError('precondition.no-own-network', `${target.name} has no network of its own`);

  // Connections come and go, so the script for a black hole is built at the last moment.
  const script = request.fault.kind === 'blackhole' ? null : await buildScript(request);
  return {
    undo: { op: 'clear-network', container: target.containerId, name: target.name },
    apply: async () => runFaultScript(control, script ?? (await buildScript(request)), target, project),
  };
}

async function buildScript({ fault, findPeers, findConnections }: FaultRequest<NetworkFault>): Promise<string> {
  if (fault.kind === 'delay') return packetDelayScript(fault.ms, fault.jitterMs);
  if (fault.kind === 'loss') return packetLossScript(fault.percent);
  if (fault.kind === 'rate') return rateLimitScript(fault.kbit);
  if (fault.kind === 'partition') return partitionScript(await findPeers());
  if (findConnections === undefined) throw new StackError('internal', 'a black hole needs the open connections');

  const { port, sparedPorts, mayBeNone } = await findConnections();
  return blackholeScript(port, sparedPorts, mayBeNone);
}

async function runFaultScript(
  control: ContainerControl,
  script: string,
  target: FaultRequest['target'],
  project: string,
): Promise<number> {
  const { exitCode, output } = await runSidecarScript(control, target.containerId, script, project).catch(
    (error: unknown) => {
      if (!wasHelperNotStarted(error)) throw error;
      const message = `cannot start a helper container, so the network of ${target.name} was not changed: ${error.message}`;
      throw new StackError(helperNotStartedCode, message, { cause: error.cause });
    },
  );
  const at = parseInjectionTime(output);
  if (exitCode === 0 && at !== null) return at;
  if (/qdisc kind is unknown/i.test(output))
    throw new StackError('precondition.no-netem', `the engine's kernel cannot delay packets: it has no sch_netem`);

  const why = output.trim().split('\n').at(-1) || `exit code ${exitCode}`;
  throw new StackError('rejected.network-fault', `cannot change the network of ${target.name}: ${why}`);
}

/** Removes the rules of network faults. Returns what was done; null if there were none. */
export async function clearNetworkFaults(control: ContainerControl, containerId: string, project: string) {
  const { exitCode, output } = await runSidecarScript(control, containerId, clearNetworkRulesScript, project);
  // The script prints `cleared` if it has removed something, and `kept` if a blocked connection could not be reset.
  if (exitCode === 0 && /^kept$/m.test(output))
    return "network rules removed, but the engine's kernel did not reset the blocked connections, whose writes may still arrive";
  if (exitCode === 0) return /^cleared$/m.test(output) ? 'network rules removed' : null;

  const errors = output.replaceAll(/^(cleared|kept)$/gm, '').trim();
  const detail = errors.replaceAll(/\s*\n\s*/g, '; ') || `exit code ${exitCode}`;
  throw new StackError('rejected.network-undo', `cannot remove the network rules: ${detail}`);
}

/** Tests harmlessly, in a running container's namespace, whether the kernel can delay packets. Needs the helper image. */
export async function hasNetem(control: ContainerControl, containerId: string, project: string): Promise<boolean> {
  const networks = await control.networksOf(containerId);
  // The test adds a network interface, so it must run in a namespace of the container's own.
  if (networks.length === 0) return false; // it may use the host's network

  const { exitCode } = await runSidecarScript(control, containerId, netemCheckScript, project);
  return exitCode === 0;
}

/** Runs a script in a helper container that shares a container's network namespace, or the host's if the id is `host`. */
export const runSidecarScript = (control: ContainerControl, containerId: string, script: string, project: string) =>
  control.runSidecar(containerId, { image: nettoolsImage, argv: ['sh', '-c', script], project });
