import { basename } from 'node:path';
import { StackError } from '../base/errors.ts';
import { toMembersFileAddress } from './address.ts';
import { type ProjectFile, parseProjectFile } from './project-file.ts';
import { restoreStartAddress } from './start-address.ts';
import { readText } from './text-file.ts';
import type { Engine } from './types.ts';

/** Returns a stub engine for members listed by address: it has no containers to control. @throws StackError `usage` */
export async function openMembersFileEngine(path: string, env: Readonly<NodeJS.ProcessEnv>): Promise<Engine> {
  const membersFile = parseProjectFile(await readText(path), path, env);
  if (membersFile.hosts !== undefined) {
    const hint = 'name the file .paws-top.yaml and run paws-top in its folder without --config';
    throw new StackError('usage.hosts-in-config', `${path}: "hosts" cannot be used with --config; ${hint}`);
  }
  return createStubEngine(toMembersFileAddress(path), membersFile);
}

/** Returns a stub engine whose members are discovered from one address. Its `stack` is a label for messages and prompts. */
export function openStartAddressEngine(address: string, env: Readonly<NodeJS.ProcessEnv>): Engine {
  const startAddress = restoreStartAddress(address, env);
  const { servers, query, path } = startAddress;
  const stack = servers[0]?.host ?? query.service ?? query.host ?? basename(path);
  return createStubEngine(address, { path: address, stack, startAddress, systems: {}, services: {}, apps: [] });
}

function createStubEngine(address: string, membersFile: ProjectFile): Engine {
  const unsupported = async (): Promise<never> => {
    const message = `this operation requires a container engine, but the members of ${membersFile.stack} are known only by address`;
    throw new StackError('precondition.engine-required', message);
  };
  return {
    address,
    local: false,
    machine: { name: membersFile.stack, addresses: [], controlPort: null, resolveEndpoint: async () => null },
    clientEnvironment: async () => ({}),
    membersFile,
    version: async () => 'no container engine',
    skew: async () => ({ ms: 0, halfTripMs: 0 }),
    ping: async () => {},
    list: async () => [],
    inspect: async () => null,
    async *events(signal, opened) {
      opened();
      await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
    },
    pastEvents: async () => [],
    processes: async () => [],
    listeningPorts: async () => [],
    peers: async () => [],
    exec: unsupported,
    readFile: unsupported,
    logs: unsupported,
    usage: () => ({ sample: async () => new Map() }),
    control: {
      ...{ kill: unsupported, stop: unsupported, start: unsupported, restart: unsupported },
      ...{ pause: unsupported, unpause: unsupported, networksOf: unsupported },
      ...{ disconnect: unsupported, connect: unsupported, runSidecar: unsupported, command: unsupported },
    },
    close: () => {},
  };
}
