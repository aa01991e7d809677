/** The "static" platform, for members that are known only by address: from a members file, or from the command line. */
import { basename } from 'node:path';
import { debug } from '../../base/debug.ts';
import { StackError } from '../../base/errors.ts';
import { listConfiguredFaultKinds } from '../../config/fault-settings.ts';
import type { ProjectFile } from '../../config/project-file.ts';
import { restoreStartAddress } from '../../config/start-address.ts';
import { startAddressSeparator } from '../../config/startup.ts';
import { readText } from '../../config/text-file.ts';
import { toMembersFileAddress } from '../address.ts';
import type { PlatformFaults } from '../faults/injector.ts';
import { noEngineVersion, type Platform } from '../platform.ts';

/** Opens the platform of members listed by address, which has no containers. Its only faults are the file's commands. @throws StackError `usage` */
export async function openMembersFile(path: string, env: Readonly<NodeJS.ProcessEnv>): Promise<Platform> {
  const { parseProjectFile } = await import('../../config/project-file.ts');
  const membersFile = parseProjectFile(await readText(path), path, env);
  if (membersFile.hosts !== undefined) {
    const hint = 'name the file .paws-top.yaml and run paws-top in its folder without --config';
    throw new StackError('usage.hosts-in-config', `${path}: "hosts" cannot be used with --config; ${hint}`);
  }

  debug?.writeIfNew('platform', `no container engine is used: the members are listed in ${path}`);
  const faults = offerCommands(membersFile);
  return { ...createStaticPlatform(toMembersFileAddress(path), membersFile), ...(faults && { faults }) };
}

function offerCommands(file: ProjectFile): PlatformFaults | null {
  if (file.faults === undefined) return null;
  const offer = { kinds: listConfiguredFaultKinds(file.faults), usesCommands: true } as const;
  return {
    offer: () => offer,
    open: async () => (await import('../commands/injector.ts')).createCommandInjector(file),
  };
}

/** Opens a static platform whose members are discovered from start addresses. Its `stack` is a label for messages and prompts. */
export function openStartAddress(address: string, env: Readonly<NodeJS.ProcessEnv>): Platform {
  const startAddresses = address.split(startAddressSeparator).map((single) => restoreStartAddress(single, env));
  debug?.writeIfNew('platform', 'no container engine is used: the members are found from addresses');
  const stack = startAddresses
    .map(
      ({ servers, query, path }) =>
        servers[0]?.host || query.service || query.host || query.hostaddr || basename(path) || 'localhost',
    )
    .join(', ');
  return createStaticPlatform(address, { path: address, stack, startAddresses, systems: {}, services: {}, apps: [] });
}

function createStaticPlatform(address: string, membersFile: ProjectFile): Platform {
  return {
    address,
    local: false,
    lacks: ['lifecycle'],
    machine: { name: membersFile.stack, addresses: [], controlPort: null, resolveEndpoint: async () => null },
    membersFile,
    version: async () => noEngineVersion,
    skew: async () => ({ ms: 0, halfTripMs: 0 }),
    ping: async () => {},
    list: async () => [],
    inspect: async () => null,
    async *events(signal, opened) {
      opened();
      await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
    },
    pastEvents: async () => [],
    endpoint: async () => null,
    close: () => {},
  };
}
