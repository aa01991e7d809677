import { fallbackOnStackError } from '../../base/errors.ts';
import type { ProbedMember } from '../../model/by-system.ts';
import type { Link } from '../../model/link.ts';
import { describeStack, type LinkContext } from '../links/stack.ts';

/**
 * Lists the members that refuse paws-top, but listen on their port and have connected clients. Such a server is bound
 * to another of its addresses, or a firewall stands between it and this machine.
 */
export async function findMembersServingOthers(context: LinkContext, links: readonly Link[]): Promise<string[]> {
  const names: string[] = [];
  for (const { system, name, details, ports, access } of describeStack(context).servers) {
    // Patroni is polled on another port than the one that its clients use.
    if (access.postgres !== null && access.postgres.endpoint?.port !== access.endpoint?.port) continue;

    const members: readonly ProbedMember<unknown>[] = context.snapshot[system] ?? [];
    const reading = members.find((member) => member.name === name)?.reading;
    const isRefused = reading?.problem?.kind === 'refused' && reading.problem.code !== 'refused.shutting-down';
    const hasClients = links.some(
      ({ member, state, kind }) => member === name && state === 'connected' && kind === 'application',
    );
    if (!isRefused || reading.value !== null || !hasClients || details === null) continue;

    const container = { id: details.container.id, pid: details.pid };
    const listening = await context.platform.listeningPorts?.(container).catch(fallbackOnStackError(undefined));
    if (ports.some((port) => listening?.includes(port))) names.push(name);
  }
  return names;
}
