import process from 'node:process';
import { buildClientCommand, listServers, selectLeader } from '../../actions/console-client.ts';
import { runProgram } from '../../actions/console-session.ts';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { Member } from '../../base/topology.ts';
import type { DiscoveredStack, MemberAccess } from '../../model/access.ts';
import type { StackState } from '../../model/view.ts';
import { lendWithListing } from '../../platform/listing.ts';
import { runStackDiscovery } from '../../systems/find/stack-discovery.ts';
import { systems } from '../../systems/systems.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { runUntilAborted } from '../until-aborted.ts';
import { hasTerminal, type OpenStack, withStack } from './open-stack.ts';

/** Returns the command that opens `program`, such as psql, on the current leader. */
export const createClientCommand =
  (program: string) =>
  (context: CommandDependencies): Promise<number> =>
    withStack(context, async (stack) => {
      const { userCommand, env } = context;
      const { signal, all: containers } = stack;
      const { server, access } = await runUntilAborted(signal, () => findLeader(context, stack, program));
      const details = containers.find(({ container }) => container.name === server.member.container);
      if (details === undefined) {
        const { findLocalClient } = await import('../../actions/local-console.ts');
        const client = await findLocalClient(server, env);
        // A terminal sends Ctrl+C to the client too, which cancels its statement and goes on.
        if (process.stdin.isTTY) process.removeAllListeners('SIGINT').on('SIGINT', () => {});
        return client.start(userCommand, signal);
      }
      if (details.container.state !== 'running')
        throw new StackError(
          'not-running.console',
          sanitizeLine(`${server.member.name} is not running; start it with \`paws-top start\``),
        );

      const command = await buildClientCommand(stack.platform, {
        server,
        details,
        stack: { access, containers },
        mayGuess: userCommand.some((word) => /^(-d|--dbname)/.test(word)),
        isPiped: !hasTerminal(),
      });
      const argv = [...command.argv, ...userCommand];
      return runProgram(stack, details, { ...command, argv }, { hasTerminal: hasTerminal() }, signal);
    });

/** The members are polled only if there is a choice. */
async function findLeader(context: CommandDependencies, { platform, all, project }: OpenStack, program: string) {
  const { cluster } = context.flags;
  const stack = await runStackDiscovery(platform, all, { project, ignoresComposeFiles: true });
  const { access } = stack;
  const servers = await listServers(access, program);
  const [only] = servers;
  if (only === undefined)
    throw new StackError(
      'precondition.not-a-database',
      `the stack has no server for ${program}; if its files define one, start it with \`paws-top up\``,
    );
  if (servers.length === 1 && cluster === undefined) return { server: only, access };

  // `--cluster` may name a cluster of any system.
  const discovered = cluster === undefined ? keepVoters(stack, servers) : stack;
  const known = { platform: lendWithListing(platform, all), discovered };
  const monitor = await context.openMonitor(false, project ?? undefined, known);
  monitor.sampleOnly(new Set());
  await monitor.refresh();
  const state: StackState | null = monitor.store.get();
  await monitor.stop();
  return { server: await selectLeader(servers, state), access };
}

/** Keeps the members that have a say in which server leads: the servers themselves, and their electors. */
export function keepVoters(stack: DiscoveredStack, servers: readonly MemberAccess[]): DiscoveredStack {
  function isVoter({ system }: Member): boolean {
    const { purpose } = systems[system];
    const subject = purpose.kind === 'elector' ? purpose.of : system;
    return servers.some(({ member }) => member.system === subject);
  }

  const topology = { ...stack.topology, members: stack.topology.members.filter(isVoter) };
  return { ...stack, topology, access: stack.access.filter(({ member }) => isVoter(member)) };
}
