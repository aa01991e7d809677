import { isIP } from 'node:net';
import { StackError } from '../../base/errors.ts';
import { nettoolsImage } from '../../engine/nettools.ts';
import type { Engine } from '../../engine/types.ts';
import { clearHostScript, effectTime, hostCutScript } from '../../systems/kit/drills/network-rules.ts';
import type { DrillTarget, Fault, Undo } from '../../systems/kit/drills/types.ts';
import type { FaultContext, PreparedFault } from './faults.ts';

/** Returns the host that a fault partitions as a whole, or null if the fault targets a member. */
export const partitionedHostOf = (fault: Fault): string | null =>
  fault.kind === 'partition' ? (fault.host ?? null) : null;

/** Prepares firewall rules in the host's own network, which cut off all its members at once. `target` is one of them. */
export async function prepareHostPartition(
  name: string,
  target: DrillTarget,
  { engine, project }: FaultContext,
): Promise<PreparedFault> {
  const all = (await engine.hosts?.all()) ?? [];
  const hostEngine = engine.hosts?.of(target.containerId);
  if (hostEngine == null || hostEngine.rootless === true) {
    throw new StackError('precondition', `the firewall of ${name} can only be changed by an engine that runs as root`);
  }
  const others = all.filter(({ address }) => address !== hostEngine.address);
  const addresses = others.flatMap(({ machine }) => {
    const known = machine.addresses.filter((one) => isIP(one) !== 0 && !hostEngine.machine.addresses.includes(one));
    if (known.length > 0) return known;
    throw new StackError('precondition', `no address of ${machine.name} is known: name it as ssh:// or tcp://HOST`);
  });
  if (!hostEngine.local && hostEngine.machine.door === null) {
    throw new StackError(
      'precondition',
      `the way from here to ${name} is not known and might be cut too: name it as ssh://`,
    );
  }
  const script = hostCutScript(
    addresses,
    all.flatMap(({ machine }) => machine.door ?? []),
  );
  return {
    undo: [{ op: 'clear-host', engine: hostEngine.address, name }],
    inject: async () => ({ at: effectTime(await runOnHost(hostEngine, name, script, project)) ?? Date.now() }),
  };
}

/** Removes a host partition's rules. Returns a description of what was done, or null if there was nothing to remove. */
export async function clearHostPartition(
  { engine: address, name }: Extract<Undo, { op: 'clear-host' }>,
  { engine, project }: Pick<FaultContext, 'engine' | 'project'>,
): Promise<string | null> {
  const hostEngine = await engine.hosts?.at(address);
  if (hostEngine == null) throw new StackError('no-engine', `${address} is not among the hosts`);
  return /^cleared$/m.test(await runOnHost(hostEngine, name, clearHostScript, project))
    ? `${name}: firewall rules removed`
    : null;
}

async function runOnHost({ control }: Engine, name: string, script: string, project: string): Promise<string> {
  const { exitCode, output } = await control.runBeside('host', {
    image: nettoolsImage,
    argv: ['sh', '-c', script],
    project,
  });
  if (exitCode === 0) return output;
  throw new StackError('rejected', `the firewall of ${name} could not be changed: ${output.trim().split('\n').at(-1)}`);
}
