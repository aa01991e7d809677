import { isIP } from 'node:net';
import { StackError } from '../../base/errors.ts';
import { nettoolsImage } from '../../engine/nettools.ts';
import type { Engine } from '../../engine/types.ts';
import { clearHostScript, effectTime, hostCutScript } from '../../systems/kit/drills/network-rules.ts';
import type { Fault, Target, Undo } from '../../systems/kit/drills/types.ts';
import type { FaultGround, PreparedFault } from './faults.ts';

/** Returns the host that a fault partitions as a whole, or null if the fault targets a member. */
export const hostCutBy = (fault: Fault): string | null => (fault.kind === 'partition' ? (fault.host ?? null) : null);

/** Prepares firewall rules in the host's own network, which cut off all its members at once. `target` is one of them. */
export async function prepareHostCut(
  name: string,
  target: Target,
  { engine, project }: FaultGround,
): Promise<PreparedFault> {
  const all = (await engine.hosts?.all()) ?? [];
  const own = engine.hosts?.of(target.containerId);
  if (own == null || own.rootless === true) {
    throw new StackError('precondition', `the firewall of ${name} can only be changed by an engine that runs as root`);
  }
  const others = all.filter(({ address }) => address !== own.address);
  const addresses = others.flatMap(({ machine }) => {
    const known = machine.addresses.filter((one) => isIP(one) !== 0 && !own.machine.addresses.includes(one));
    if (known.length > 0) return known;
    throw new StackError('precondition', `no address of ${machine.name} is known: name it as ssh:// or tcp://HOST`);
  });
  if (!own.local && own.machine.door === null) {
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
    undo: [{ op: 'clear-host', engine: own.address, name }],
    inject: async () => ({ at: effectTime(await onHost(own, name, script, project)) ?? Date.now() }),
  };
}

/** Removes a host partition's rules. Returns a description of what was done, or null if there was nothing to remove. */
export async function clearHost(
  { engine: address, name }: Extract<Undo, { op: 'clear-host' }>,
  { engine, project }: Pick<FaultGround, 'engine' | 'project'>,
): Promise<string | null> {
  const own = await engine.hosts?.at(address);
  if (own == null) throw new StackError('no-engine', `${address} is not among the hosts`);
  return /^cleared$/m.test(await onHost(own, name, clearHostScript, project))
    ? `${name}: firewall rules removed`
    : null;
}

async function onHost({ control }: Engine, name: string, script: string, project: string): Promise<string> {
  const { exitCode, output } = await control.runBeside('host', {
    image: nettoolsImage,
    argv: ['sh', '-c', script],
    project,
  });
  if (exitCode === 0) return output;
  throw new StackError('rejected', `the firewall of ${name} could not be changed: ${output.trim().split('\n').at(-1)}`);
}
