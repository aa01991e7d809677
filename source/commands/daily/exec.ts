import { runProgram, type SessionCommand, type SessionOptions } from '../../actions/console-session.ts';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { compareByName } from '../../base/topology.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { assignReplicaNames } from '../../platform/replicas.ts';
import { findStack } from '../../systems/find/stacks.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import type { ExecFlags } from './declaration.ts';
import { type OpenStack, selectByName, toSessionOptions, withStack } from './open-stack.ts';

export function execCommand(context: CommandDependencies<ExecFlags>): Promise<number> {
  const {
    flags,
    args: [service = ''],
    userCommand: argv,
  } = context;
  const options = toSessionOptions(flags);
  const engineFlags = [...options.engineFlags, ...(flags.privileged ? ['--privileged'] : [])];
  const command = { name: sanitizeLine(argv[0] ?? ''), argv, env: {} };
  const run = (stack: OpenStack) =>
    runInService(stack, service, command, { ...options, engineFlags, index: flags.index });
  return withStack(context, run, service);
}

export const listStackContainers = ({ all, project }: OpenStack): readonly ContainerDetails[] =>
  assignReplicaNames(findStack(all, project).containers.map(({ details }) => details));

/** Runs a command in the service's first running container, or in its replica `index`. @throws StackError */
export function runInService(
  stack: OpenStack,
  service: string,
  command: SessionCommand,
  { index, ...options }: SessionOptions & { readonly index?: string | undefined },
): Promise<number> {
  const rows = listStackContainers(stack).map((details) => ({ ...details.container, details }));
  const running = selectByName(rows, service)
    .toSorted(compareByName)
    .find(
      ({ state, details }) =>
        state === 'running' && (index ?? details.origin.replicaNumber) === details.origin.replicaNumber,
    );
  if (running !== undefined) return runProgram(stack, running.details, command, options, stack.signal);

  const subject = index === undefined ? service : `replica ${index} of ${service}`;
  const message = `${subject} is not running; start it with \`${shell`paws-top start ${service}`}\``;
  throw new StackError('not-running.console', sanitizeLine(message));
}
