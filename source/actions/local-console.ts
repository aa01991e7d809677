import { StackError, toProblem } from '../base/errors.ts';
import { createInteractiveRunner } from '../base/process/run.ts';
import { loadSystemOperations } from '../changes/operable-systems.ts';
import type { MemberAccess } from '../model/access.ts';
import { readProgramVersion, withLocalClient } from '../systems/clients/local-client.ts';
import type { ConsoleKind, FoundConsole } from '../systems/contract/actions/console-types.ts';
import type { ActionTarget } from '../systems/contract/actions/types.ts';

const connectionsHint = 'press o for connection strings to use with your own client, or run `paws-top env`';

/** Finds the console of a member that has no container: its client on this machine. @throws StackError */
export async function findLocalConsole(
  kind: ConsoleKind,
  { name, system }: ActionTarget,
  { access: members, env }: { readonly access: readonly MemberAccess[]; readonly env: NodeJS.ProcessEnv },
): Promise<FoundConsole> {
  if (kind === 'shell')
    throw new StackError('precondition.no-shell', `cannot open a shell: ${name} is known only by its address`);

  const access = members.find(({ member }) => member.system === system && member.name === name);
  if (access === undefined) throw noLocalClientError(name);

  const { client, exitHint, start } = await findLocalClient(access, env);
  const title = `${client} on ${name}`;
  return {
    title,
    exitHint,
    async run(signal) {
      try {
        const exitCode = await start([], signal);
        if (exitCode === 0 || signal.aborted) return { message: null, hasUnreadOutput: false };
        return { message: `${title} exited with status ${exitCode}`, hasUnreadOutput: true };
      } catch (error) {
        return { message: `cannot open ${title}: ${toProblem(error).message}`, hasUnreadOutput: true };
      }
    },
  };
}

const noLocalClientError = (name: string): StackError =>
  new StackError('precondition.no-client', `${name} has no console on this machine; ${connectionsHint}`);

/** Finds the member's client on this machine. `start` resolves with its exit code. @throws StackError */
export async function findLocalClient(access: MemberAccess, env: NodeJS.ProcessEnv) {
  const [operations] = await loadSystemOperations([access.member.system]);
  const { clients = [], local } = operations?.console ?? {};
  if (local === undefined) throw noLocalClientError(access.member.name);

  const versions = await Promise.all(clients.map((program) => readProgramVersion(program, env)));
  const client = clients.find((_, index) => versions[index] !== null);
  if (client === undefined)
    throw new StackError(
      'precondition.no-client',
      `${clients[0]} was not found in PATH; install it, or ${connectionsHint}`,
    );

  const start = async (args: readonly string[], signal: AbortSignal): Promise<number> => {
    local.checkArgs?.(args);
    const { exitCode } = await withLocalClient(local.prepare, { access, env }, (setup) =>
      createInteractiveRunner(setup.env)([client, ...setup.args, ...args], { env: {}, signal }),
    );
    return exitCode;
  };
  return { client, exitHint: local.exitHint, start };
}
