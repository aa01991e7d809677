import { isIP } from 'node:net';
import { StackError } from '../../../base/errors.ts';
import type { FaultRequest } from '../../faults/injector.ts';
import { clearHostFirewallScript, hostPartitionScript, parseInjectionTime } from '../../faults/network-rules.ts';
import type { EngineUndo } from '../../faults/undo-steps.ts';
import { type Platform, requireCapability } from '../../platform.ts';
import { type NetworkChange, runSidecarScript } from './network.ts';

/** Prepares firewall rules on the host `name` that cut off all its members at once. `target` is one of the members. */
export async function prepareHostPartition(
  engine: Platform,
  name: string,
  { target, project }: FaultRequest,
): Promise<NetworkChange> {
  const allHosts = (await engine.hosts?.all()) ?? [];
  const hostEngine = engine.hosts?.of(target.containerId);
  if (hostEngine == null || hostEngine.rootless === true) {
    const message = `changing the firewall of ${name} requires a rootful container engine`;
    throw new StackError('precondition.rootless', message);
  }

  const otherHosts = allHosts.filter(({ address }) => address !== hostEngine.address);
  const addresses = otherHosts.flatMap(({ machine }) => {
    const ips = machine.addresses.filter((ip) => isIP(ip) !== 0 && !hostEngine.machine.addresses.includes(ip));
    if (ips.length > 0) return ips;
    const message = `the IP address of ${machine.name} is unknown; specify the host as ssh://HOST or tcp://HOST`;
    throw new StackError('precondition.unknown-host-address', message);
  });
  if (!hostEngine.local && hostEngine.machine.controlPort === null) {
    const message = `the partition might cut paws-top's own connection to ${name}; specify the host as ssh://HOST`;
    throw new StackError('precondition.unknown-host-port', message);
  }

  // The ports through which paws-top reaches the engines stay open, or it could not undo the partition.
  const enginePorts = allHosts.map(({ machine }) => machine.controlPort).filter((port) => port != null);
  const script = hostPartitionScript(addresses, enginePorts);
  return {
    undo: { op: 'clear-host', engine: hostEngine.address, name },
    apply: async () => parseInjectionTime(await runOnHost(hostEngine, name, script, project)),
  };
}

/** Removes a host partition's rules. Returns a description of what was done, or null if there was nothing to remove. */
export async function clearHostPartition(
  engine: Platform,
  { engine: address, name }: Extract<EngineUndo, { op: 'clear-host' }>,
  project: string,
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
