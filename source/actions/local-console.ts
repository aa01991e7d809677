import { StackError, toProblem } from '../base/errors.ts';
import { createInteractiveRunner } from '../base/process/run.ts';
import type { MemberAccess } from '../model/access.ts';
import { readProgramVersion, withLocalClient } from '../systems/clients/local-client.ts';
import type { ConsoleKind, FoundConsole } from '../systems/contract/actions/console-types.ts';
import type { ActionTarget } from '../systems/contract/actions/types.ts';
import { loadSystemOperations } from './operable-systems.ts';

const connectionsHint = 'press o for connection strings to use with your own client';

/** Finds the console of a member that has no container: its client on this machine. @throws StackError */
export async function findLocalConsole(
  kind: ConsoleKind,
  { name, system }: ActionTarget,
  { access: members, env }: { readonly access: readonly MemberAccess[]; readonly env: NodeJS.ProcessEnv },
): Promise<FoundConsole> {
  if (kind === 'shell')
    throw new StackError('precondition.no-shell', `cannot open a shell: ${name} is known only by its address`);

  const access = members.find(({ member }) => member.system === system && member.name === name);
  const systems = await loadSystemOperations();
  const { clients = [], local } = systems.find((entry) => entry.system === system)?.console ?? {};
  if (access === undefined || local === undefined)
    throw new StackError('precondition.no-client', `${name} has no console on this machine; ${connectionsHint}`);

  const versions = await Promise.all(clients.map((program) => readProgramVersion(program, env)));
  const client = clients.find((_, index) => versions[index] !== null);
  if (client === undefined)
    throw new StackError(
      'precondition.no-client',
      `${clients[0]} was not found in PATH; install it, or ${connectionsHint}`,
    );

  const title = `${client} on ${name}`;
  return {
    title,
    exitHint: local.exitHint,
    async run(signal) {
      try {
        const { exitCode } = await withLocalClient(local.prepare, { access, env }, (setup) =>
          createInteractiveRunner(setup.env)([client, ...setup.args], { env: {}, signal }),
        );
        if (exitCode === 0 || signal.aborted) return { message: null, hasUnreadOutput: false };
        return { message: `${title} exited with status ${exitCode}`, hasUnreadOutput: true };
      } catch (error) {
        return { message: `cannot open ${title}: ${toProblem(error).message}`, hasUnreadOutput: true };
      }
    },
  };
}
