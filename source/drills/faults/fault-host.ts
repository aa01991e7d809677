import { isIP } from 'node:net';
import { StackError } from '../../base/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { requireCapability } from '../../platform/platform.ts';
import {
  clearHostFirewallScript,
  hostPartitionScript,
  parseInjectionTime,
} from '../../systems/kit/drills/network-rules.ts';
import type { DrillTarget, Fault, UndoStep } from '../../systems/kit/drills/types.ts';
import { runSidecarScript } from './fault-network.ts';
import type { FaultContext, PreparedFault } from './faults.ts';

/** Returns the host that a fault affects as a whole, or null if the fault targets a member. */
export const faultedHostOf = (fault: Fault): string | null => ('host' in fault ? (fault.host ?? null) : null);

/** Prepares firewall rules on the host `name` that cut off all its members at once. `target` is one of the members. */
export async function prepareHostPartition(
  name: string,
  target: DrillTarget,
  { engine, project }: FaultContext,
): Promise<PreparedFault> {
  const all = (await engine.hosts?.all()) ?? [];
  const hostEngine = engine.hosts?.of(target.containerId);
  if (hostEngine == null || hostEngine.rootless === true) {
    const message = `changing the firewall of ${name} requires a rootful container engine`;
    throw new StackError('precondition.rootless', message);
  }
  const others = all.filter(({ address }) => address !== hostEngine.address);
  const addresses = others.flatMap(({ machine }) => {
    const known = machine.addresses.filter((ip) => isIP(ip) !== 0 && !hostEngine.machine.addresses.includes(ip));
    if (known.length > 0) return known;
    const message = `the IP address of ${machine.name} is unknown; specify the host as ssh://HOST or tcp://HOST`;
    throw new StackError('precondition.unknown-host-address', message);
  });
  if (!hostEngine.local && hostEngine.machine.controlPort === null) {
    const message = `the partition might cut paws-top's own connection to ${name}; specify the host as ssh://HOST`;
    throw new StackError('precondition.unknown-host-port', message);
  }
  const enginePorts = all.flatMap(({ machine }) => machine.controlPort ?? []);
  const script = hostPartitionScript(addresses, enginePorts);
  return {
    undo: [{ op: 'clear-host', engine: hostEngine.address, name }],
    inject: async () => ({ at: parseInjectionTime(await runOnHost(hostEngine, name, script, project)) ?? Date.now() }),
  };
}

/** Removes a host partition's rules. Returns a description of what was done, or null if there was nothing to remove. */
export async function clearHostPartition(
  { engine: address, name }: Extract<UndoStep, { op: 'clear-host' }>,
  { engine, project }: Pick<FaultContext, 'engine' | 'project'>,
): Promise<string | null> {
  const hostEngine = await engine.hosts?.at(address);
  if (hostEngine == null) throw new StackError('no-engine.unknown-host', `${address} is not a host of this stack`);
  const output = await runOnHost(hostEngine, name, clearHostFirewallScript, project);
  return /^cleared$/m.test(output) ? `${name}: firewall rules removed` : null;
}

async function runOnHost(host: Platform, name: string, script: string, project: string): Promise<string> {
  const { exitCode, output } = await runSidecarScript(requireCapability(host, 'control'), 'host', script, project);
  if (exitCode === 0) return output;
  const detail = output.trim().split('\n').at(-1);
  throw new StackError('rejected.network-fault', `cannot change the firewall of ${name}: ${detail}`);
}
