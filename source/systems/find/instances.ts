/** Finds the servers of one system that share a container, such as the six nodes of a Redis Cluster for development. */
import type { ContainerRole } from '../../base/topology.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { systemByName } from '../systems.ts';
import { extractCommands } from './command.ts';

const maxInstances = 50;

/** Returns their ports, or none if there is a single server. One that the command starts counts even if it has ended. */
export function listInstancePorts(role: ContainerRole, { argv, env, processes }: ContainerDetails): readonly number[] {
  const rules = systemByName(role ?? '')?.discovery;
  if (rules?.instancePort === undefined || processes === undefined) return [];

  const listPorts = (commandLines: readonly (readonly string[])[]): readonly number[] =>
    commandLines
      .flatMap((line) => extractCommands(line, env))
      .filter((command) => rules.matchesCommand(command))
      .map(({ args }) => rules.instancePort?.(args))
      .filter((port) => port != null);

  // A script with branches need not start every server that it names.
  const isPlain = (line: readonly string[]): boolean => !/\b(?:if|case)\s|\|\|/.test(line.join(' '));
  const ports = new Set(listPorts([argv, ...processes.map((process) => process.argv)].filter(isPlain)));
  return ports.size < 2 ? [] : [...ports].sort((a, b) => a - b).slice(0, maxInstances);
}

/** Whether the command starts a server in the background, so that only the processes tell how many there are. */
export const mayStartSeveral = (role: ContainerRole, { argv, origin }: ContainerDetails): boolean =>
  !origin.isShipped &&
  systemByName(role ?? '')?.discovery.instancePort !== undefined &&
  argv.some((arg) => /[^&>]&(?:\s|$)|daemonize yes|\bfor \w+ in /.test(arg));
