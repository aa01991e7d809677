/** Runs a program in a container, on this process's terminal or pipes, so that it ends when paws-top does. */
import { randomBytes } from 'node:crypto';
import { StackError, shellExitCodes } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import type { RunInteractive, RunSubprocess } from '../base/process/run.ts';
import type { ProjectCommand } from '../base/project-command.ts';
import { displayName } from '../base/replicas.ts';
import { withoutHostSuffix } from '../base/topology.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { ConsoleUndo, RegisterCleanup } from '../platform/faults/undo-steps.ts';
import { type ContainerControl, type Platform, requireCapability } from '../platform/platform.ts';
import { adoptOrphansCommand, superviseCommand, supervisePipedCommand } from '../platform/terminal-session.ts';
import type { ConsoleCommand } from '../systems/contract/actions/console.ts';

export type SessionDependencies = {
  readonly platform: Pick<Platform, 'inspect' | 'terminal'> & { readonly control?: Pick<ContainerControl, 'command'> };
  readonly registerCleanup: RegisterCleanup;
  /** Returns the `docker` or `podman` CLI, pointed at the engine that hosts this container. */
  readonly toolsFor: (containerId: string) => { readonly cli: RunSubprocess; readonly interactive: RunInteractive };
};

export type SessionCommand = Pick<ConsoleCommand, 'name' | 'argv' | 'env' | 'shell'> & {
  /** It goes on when paws-top ends, because it may be a migration. */
  readonly mayFinish?: boolean;
};

export type SessionOptions = {
  readonly hasTerminal: boolean;
  /** Further flags of `docker exec`. */
  readonly engineFlags?: readonly string[];
  readonly isDetached?: boolean;
};

/** `args` are appended, as `npm run` does. */
export function fromProjectCommand({ name, run }: ProjectCommand, args: readonly string[] = []): SessionCommand {
  const common = { name: sanitizeLine(name), env: {}, mayFinish: true };
  if (typeof run !== 'string') return { ...common, argv: [...run, ...args] };
  return {
    ...common,
    argv: args.length === 0 ? ['sh', '-c', run] : ['sh', '-c', `${run.trimEnd()} "$@"`, 'sh', ...args],
  };
}

export async function checkCli(cli: RunSubprocess): Promise<void> {
  const { exitCode } = await cli(['--version'], { timeoutMs: 5_000 });
  if (exitCode !== shellExitCodes.commandNotFound) return;
  throw new StackError('precondition.no-cli', 'a console requires the docker or podman command; install one of them');
}

/** Shells to search for in a container, most preferred first. */
const preferredShells = ['bash', 'zsh', 'ash', 'sh'] as const;

/** Detects a container's shell and `wanted` programs with one script. If there is no shell, it tries each program. */
export async function detectPrograms(
  platform: SessionDependencies['platform'],
  { container: { id } }: ContainerDetails,
  wanted: readonly string[],
): Promise<{ readonly shell: readonly string[] | null; readonly installed: ReadonlySet<string> }> {
  const exec = requireCapability(platform, 'control').command;
  const script = `for p in ${[...preferredShells, ...wanted].join(' ')}; do command -v "$p" >/dev/null 2>&1 && echo "$p"; done; exit 0`;
  for (const runner of [['sh'], ['busybox', 'sh'], ['bash']]) {
    const { exitCode, output } = await exec(id, [...runner, '-c', script]);
    if (exitCode !== 0) continue;
    const installed = new Set(output.split(/\s+/).filter(Boolean));
    const shell = preferredShells.find((program) => installed.has(program));
    return { shell: shell === undefined ? runner : [shell], installed };
  }

  const attempts = await Promise.all(
    wanted.map(async (program) => {
      const { exitCode } = await exec(id, [program, '--version']);
      return { program, exitCode };
    }),
  );
  const executed = attempts.filter(({ exitCode }) => exitCode < shellExitCodes.cannotExecute);
  return { shell: null, installed: new Set(executed.map(({ program }) => program)) };
}

/** An image whose entry point is `sh` or a shell script has `sh`. Knowing that saves running a program to find out. */
export const inferShell = ({ argv: [program = ''] }: ContainerDetails): readonly string[] | undefined =>
  /(^|[/.])sh$/.test(program) ? ['sh'] : undefined;

/**
 * Whether the program gets a variable that is no shell name, such as `spring.profiles.active`. Debian's `sh`, dash,
 * does not pass those on, whereas bash does.
 */
function hasUnusualVariable({ env }: ContainerDetails, { engineFlags = [] }: SessionOptions): boolean {
  const given = engineFlags.flatMap((flag) => /^--env=([^=]+)/.exec(flag)?.[1] ?? []);
  return [...Object.keys(env), ...given].some((name) => !/^[A-Za-z_]\w*$/.test(name));
}

type Supervisor = Pick<ConsoleUndo, 'shell' | 'adoptsOrphans' | 'mayFinish'>;

/**
 * Chooses the supervisor: the shell below which the program runs, so that paws-top can end its processes. Returns null
 * for an image without a shell, in which nothing can send a signal.
 */
async function chooseSupervisor(
  { platform }: SessionDependencies,
  details: ContainerDetails,
  options: SessionOptions,
  { mayFinish = false, shell: given }: SessionCommand,
): Promise<Supervisor | null> {
  const { hasTerminal } = options;
  const known = given ?? (hasTerminal || hasUnusualVariable(details, options) ? undefined : inferShell(details));
  const [shell, adoption] = await Promise.all([
    known === undefined ? detectPrograms(platform, details, []).then(({ shell }) => shell) : known,
    // Adoption takes the standard output for itself.
    hasTerminal ? requireCapability(platform, 'control').command(details.container.id, adoptOrphansCommand) : null,
  ]);
  if (shell === null) return null;
  // The supervisor's script relies on word splitting, which zsh does not do.
  return { shell: shell[0] === 'zsh' ? ['sh'] : shell, adoptsOrphans: adoption?.exitCode === 0, mayFinish };
}

/** Returns the function that runs the program, and resolves with its exit code. @throws StackError */
export async function prepareProgram(
  dependencies: SessionDependencies,
  details: ContainerDetails,
  command: SessionCommand,
  options: SessionOptions,
): Promise<(signal: AbortSignal) => Promise<number>> {
  const { platform, toolsFor, registerCleanup } = dependencies;
  const { hasTerminal, engineFlags = [], isDetached } = options;
  const { id, name } = details.container;
  const { env } = command;
  if (platform.terminal !== undefined && (!hasTerminal || engineFlags.length > 0))
    throw new StackError(
      'precondition.unsupported',
      'on Kubernetes, a program needs a terminal, and takes no further flags; use kubectl exec',
    );

  async function run(argv: readonly string[], signal: AbortSignal): Promise<number> {
    if (platform.terminal !== undefined) return platform.terminal(id, { argv, env }, signal);
    // An orchestrator gives a replacement the same name, so only the id identifies such a container.
    const container = details.origin.isReplaceable ? id : withoutHostSuffix(name);
    const { exitCode } = await toolsFor(id).interactive(consoleExecArgs(container, { argv, env }, options), {
      env,
      signal,
    });
    return exitCode;
  }

  const supervisor = isDetached ? null : await chooseSupervisor(dependencies, details, options, command);
  return async (signal) => {
    if (supervisor === null) return run(command.argv, signal);

    const token = randomBytes(8).toString('hex');
    const title = `${command.name} on ${displayName(details.container)}`;
    const undo: ConsoleUndo = { op: 'end-console', container: id, name: title, token, ...supervisor };
    const cleanup = await registerCleanup(undo);
    try {
      const exitCode = await run((hasTerminal ? superviseCommand : supervisePipedCommand)(undo, command.argv), signal);
      // The CLI also exits when it loses the engine, or is detached from a terminal. Only this proves the program's end.
      if (exitCode === 0 && !hasTerminal && !signal.aborted) await cleanup.cancel();
      return exitCode;
    } finally {
      cleanup.start();
    }
  };
}

/** Returns the program's exit code. @throws StackError */
export async function runProgram(
  dependencies: SessionDependencies,
  details: ContainerDetails,
  command: SessionCommand,
  options: SessionOptions,
  signal: AbortSignal,
): Promise<number> {
  const exitCode = await (await prepareProgram(dependencies, details, command, options))(signal);
  if (exitCode === shellExitCodes.commandNotFound && dependencies.platform.terminal === undefined)
    await checkCli(dependencies.toolsFor(details.container.id).cli);
  return exitCode;
}

/**
 * Builds the docker or podman arguments for a console. `-e NAME` reads the value from the CLI's environment, which
 * keeps secrets out of `ps`. The detach keys are remapped because shells need the default Ctrl+P, Ctrl+Q.
 */
export function consoleExecArgs(
  container: string,
  { argv, env }: Pick<ConsoleCommand, 'argv' | 'env'>,
  { hasTerminal, engineFlags = [] }: SessionOptions = { hasTerminal: true },
): readonly string[] {
  const streams = hasTerminal ? ['-it', '--detach-keys=ctrl-@,ctrl-@'] : ['-i'];
  const envArgs = Object.keys(env).flatMap((name) => ['-e', name]);
  return ['exec', ...streams, ...envArgs, ...engineFlags, container, ...argv];
}
