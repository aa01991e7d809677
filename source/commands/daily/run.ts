import { resolve } from 'node:path';
import { fromProjectCommand } from '../../actions/console-session.ts';
import { findOneOff, type OneOff } from '../../actions/one-off.ts';
import { StackError } from '../../base/errors.ts';
import { formatFullList, sanitizeLine } from '../../base/format.ts';
import { loadStackProjectFile } from '../../systems/find/project-config.ts';
import { startsStatefulServer } from '../../systems/find/recognise.ts';
import type { CommandDependencies } from '../command-dependencies.ts';
import { conflictingFlagsError } from '../flags.ts';
import { runUntilAborted } from '../until-aborted.ts';
import type { RunFlags } from './declaration.ts';
import { listStackContainers, runInService } from './exec.ts';
import { type OpenStack, toSessionOptions, withStack } from './open-stack.ts';

type Context = CommandDependencies<RunFlags>;

/** Runs a one-off container of a service, or else the team's command of that name. */
export function runCommand(context: Context): Promise<number> {
  const {
    flags,
    args: [name = ''],
    env,
  } = context;
  return withStack(context, async (stack) => {
    const { project, signal } = stack;
    const query = { env, project: project ?? '', composeFile: flags.composeFile ?? null };
    const isCompose = project !== null && listStackContainers(stack).every(({ origin }) => origin.folder !== undefined);
    const oneOff = isCompose ? await runUntilAborted(signal, () => findOneOff(stack, query, name, 'update')) : null;
    return oneOff === null ? runTeamCommand(context, stack, name) : runOneOff(context, stack, oneOff);
  });
}

function listContainerFlags(flags: RunFlags): readonly string[] {
  const { entrypoint, publish, volume, label, capAdd, capDrop, envFromFile, pull } = flags;
  const { build, servicePorts, useAliases, quietPull } = flags;
  return [
    ...(entrypoint === undefined ? [] : [`--entrypoint=${entrypoint}`]),
    ...publish.map((ports) => `--publish=${ports}`),
    ...volume.map((mount) => `--volume=${mount}`),
    ...label.map((pair) => `--label=${pair}`),
    ...capAdd.map((name) => `--cap-add=${name}`),
    ...capDrop.map((name) => `--cap-drop=${name}`),
    // Compose runs in the project's folder, which need not be the current one.
    ...envFromFile.map((path) => `--env-from-file=${resolve(path)}`),
    ...(pull === undefined ? [] : [`--pull=${pull}`]),
    ...(build ? ['--build'] : []),
    ...(servicePorts ? ['--service-ports'] : []),
    ...(useAliases ? ['--use-aliases'] : []),
    ...(quietPull ? ['--quiet-pull'] : []),
  ];
}

async function runOneOff(context: Context, { project, signal }: OpenStack, oneOff: OneOff): Promise<number> {
  const { flags, userCommand: argv } = context;
  if (!flags.allowDataLoss && startsSecondServer(context, oneOff)) {
    const problem = `nothing was changed: this would start a server on the volumes of ${oneOff.service}, which can corrupt its data`;
    const hint = 'use `paws-top up` or `paws-top exec`, or add --allow-data-loss';
    throw new StackError('precondition.volatile-data', sanitizeLine(`${problem}; ${hint}`));
  }

  // Compose would start them without the guard, and in any order.
  if (flags.deps && oneOff.dependencies.length > 0) {
    const { startDependencies } = await import('./lifecycle.ts');
    const named = { ...context, flags: { ...flags, project: project ?? undefined, dryRun: false } };
    await startDependencies(named, oneOff.dependencies, signal);
  }

  const { engineFlags, hasTerminal } = toSessionOptions(flags);
  const runFlags = [...engineFlags, ...listContainerFlags(flags), ...(hasTerminal ? [] : ['-T'])];
  return oneOff.run({ flags: runFlags, argv, name: flags.name, removes: flags.rm, isDetached: flags.detach }, signal);
}

/** A server's lock file does not keep out a second container, because each has its own process IDs. */
function startsSecondServer({ flags, userCommand }: Context, { hasVolumes, defaultArgv }: OneOff): boolean {
  const given = [...(flags.entrypoint?.split(' ') ?? []), ...userCommand];
  // The official images take arguments that begin with a dash for the server's.
  const argv = given.length > 0 && !given[0]?.startsWith('-') ? given : defaultArgv;
  return hasVolumes && startsStatefulServer({ argv, env: {} });
}

async function runTeamCommand({ flags, userCommand }: Context, stack: OpenStack, name: string): Promise<number> {
  const { commands = [] } = (await loadStackProjectFile(listStackContainers(stack), stack.all)) ?? {};
  const command = commands.find((candidate) => candidate.name === name);
  if (command === undefined) {
    const names = formatFullList(commands.map((candidate) => candidate.name));
    const problem = `"${name}" is neither a service of your Compose project, nor a command for its running containers`;
    throw new StackError('precondition.no-target', sanitizeLine(`${problem}${names && `; the commands are ${names}`}`));
  }

  const [flag] = [...listContainerFlags(flags), ...(flags.name === undefined ? [] : ['--name'])];
  if (flag !== undefined)
    throw conflictingFlagsError(
      `${flag.split('=')[0]} needs a service; the team's commands run in a running container`,
    );
  return runInService(stack, command.service, fromProjectCommand(command, userCommand), toSessionOptions(flags));
}
