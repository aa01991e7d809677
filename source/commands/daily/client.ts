import process from 'node:process';
import { buildClientCommand, listServers, selectLeader } from '../../actions/console-client.ts';
import { runProgram } from '../../actions/console-session.ts';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import type { StackState } from '../../model/view.ts';
import { runStackDiscovery } from '../../systems/find/stack-discovery.ts';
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
  const { access } = await runStackDiscovery(platform, all, { project, ignoresComposeFiles: true });
  const servers = await listServers(access, program);
  const [only] = servers;
  if (only === undefined)
    throw new StackError(
      'precondition.not-a-database',
      `the stack has no server for ${program}; if its files define one, start it with \`paws-top up\``,
    );
  if (servers.length === 1 && cluster === undefined) return { server: only, access };

  const monitor = await context.openMonitor(false, project ?? undefined);
  await monitor.refresh();
  const state: StackState | null = monitor.store.get();
  await monitor.stop();
  return { server: await selectLeader(servers, state), access };
}
