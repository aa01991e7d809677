import { randomBytes } from 'node:crypto';
import { ignoreError } from '../base/debug.ts';
import { StackError, shellExitCodes, toProblem } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import type { RunInteractive, RunSubprocess } from '../base/process/run.ts';
import type { ProjectCommand } from '../base/project-command.ts';
import { withoutHostSuffix } from '../base/topology.ts';
import { pollUntil } from '../base/wait.ts';
import type { MemberAccess } from '../model/access.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { ConsoleUndo, RegisterCleanup } from '../platform/faults/undo-steps.ts';
import type { Platform } from '../platform/platform.ts';
import { type ContainerControl, requireCapability } from '../platform/platform.ts';
import { adoptOrphansCommand, superviseCommand } from '../platform/terminal-session.ts';
import type { ConnectionStringInput } from '../systems/clients/connection-strings.ts';
import type { ConsoleCommand } from '../systems/contract/actions/console.ts';
import type {
  ConsoleExit,
  ConsoleFinder,
  ConsoleKind,
  FoundConsole,
} from '../systems/contract/actions/console-types.ts';
import type { ActionTarget } from '../systems/contract/actions/types.ts';
import { loadSystemOperations } from './operable-systems.ts';

export type ConsoleDependencies = {
  readonly platform: Pick<Platform, 'inspect' | 'terminal'> & { readonly control?: Pick<ContainerControl, 'command'> };
  readonly env: NodeJS.ProcessEnv;
  readonly registerCleanup: RegisterCleanup;
  /** Returns the members with their connection details, and all containers. Runs discovery again on every call. */
  readonly discover: () => Promise<ConnectionStringInput>;
  /** Returns the `docker` or `podman` CLI, pointed at the engine that hosts this container. */
  readonly toolsFor: (containerId: string) => { readonly cli: RunSubprocess; readonly interactive: RunInteractive };
};

/**
 * Opens consoles in containers through the platform's own terminal, or else through the docker or podman CLI. A member
 * without a container gets a client on this machine. For a Compose service that does not run, `findOneOffShell` offers
 * a shell in a temporary container, as `docker compose run` does.
 */
export function createConsoleFinder(
  openDependencies: () => Promise<ConsoleDependencies>,
  findOneOffShell?: (service: string) => Promise<FoundConsole | null>,
): ConsoleFinder {
  return {
    async find(kind, subject) {
      if (subject.container === null) {
        const message = `${subject.name} has no container; select a container or member`;
        throw new StackError('precondition.no-container', message);
      }

      const dependencies = await openDependencies();
      const { access, containers } = await dependencies.discover();
      // An empty name is a member that runs outside any container, whereas null (above) is a cluster or the stack.
      if (subject.container === '') {
        const { findLocalConsole } = await import('./local-console.ts');
        return findLocalConsole(kind, subject, { access, env: dependencies.env });
      }

      const details = containers.find(({ container }) => container.name === subject.container);
      if (kind === 'shell' && needsOneOffContainer(details)) {
        const shell = await findOneOffShell?.(details?.container.service ?? subject.name);
        if (shell) return shell;
      }

      const running = requireRunning(subject.name, details);
      if (dependencies.platform.terminal === undefined) await checkCli(dependencies.toolsFor(running.container.id).cli);
      const lookup = { details: running, access, exec: requireCapability(dependencies.platform, 'control').command };
      const [command, supervisor] = await Promise.all([
        isProjectCommand(kind) ? toConsoleCommand(kind) : buildConsoleCommand(kind, subject, lookup),
        chooseSupervisor(kind, lookup),
      ]);
      return createConsole(dependencies, subject.name, running, { ...command, supervisor });
    },
  };
}

/** Docker regards a restart as successful after this time (moby, restartmanager/restartmanager.go). */
const successfulRestartMs = 10_000;

/** A container in a crash loop counts as not running: it runs for moments, but its next crash would end the shell. */
function needsOneOffContainer(details: ContainerDetails | undefined): boolean {
  if (details === undefined) return true;
  // Only a container that was created from a project's files has a `folder`.
  if (details.origin.folder === undefined || details.origin.isOneOff) return false;

  const { state, restarts, startedAt } = details.container;
  const isInCrashLoop = restarts > 1 && Date.now() - (startedAt ?? 0) < successfulRestartMs;
  return state === 'running' ? isInCrashLoop : state !== 'paused';
}

const isProjectCommand = (kind: ConsoleKind): kind is ProjectCommand => typeof kind !== 'string';

const toConsoleCommand = ({ name, run }: ProjectCommand): ConsoleCommand => ({
  name: sanitizeLine(name),
  argv: typeof run === 'string' ? ['sh', '-c', run] : run,
  env: {},
  exitHint: '',
  hasOwnExitStatus: true,
});

async function checkCli(cli: RunSubprocess): Promise<void> {
  const { exitCode } = await cli(['--version'], { timeoutMs: 5_000 });
  if (exitCode !== shellExitCodes.commandNotFound) return;
  throw new StackError('precondition.no-cli', 'a console requires the docker or podman command; install one of them');
}

/** @throws StackError `not-running`, with a hint on how to start the container */
function requireRunning(name: string, details: ContainerDetails | undefined): ContainerDetails {
  const state = details?.container.state ?? 'missing';
  if (details !== undefined && state === 'running') return details;

  const hints: Readonly<Partial<Record<typeof state, string>>> = {
    missing: 'has no container; press S to start it',
    paused: 'is paused; press S to unpause it',
    restarting: 'is restarting; try again once it is running',
    removing: 'is being removed',
  };
  const hint = hints[state] ?? 'is stopped; press S to start it';
  throw new StackError('not-running.console', `cannot open a console: ${name} ${hint}`);
}

type ConsoleLookup = {
  readonly details: ContainerDetails;
  readonly access: readonly MemberAccess[];
  readonly exec: ContainerControl['command'];
};

async function buildConsoleCommand(
  kind: ConsoleKind,
  { name, system }: ActionTarget,
  { details, access, exec }: ConsoleLookup,
): Promise<ConsoleCommand> {
  const member = access.find(
    (entry) => entry.member.container === details.container.name && (system === null || entry.member.system === system),
  );
  const operations = (await loadSystemOperations()).find((entry) => entry.system === member?.member.system);
  if (kind !== 'shell' && (member === undefined || operations?.console === undefined)) {
    throw new StackError(
      'precondition.not-a-database',
      `${name} has no database console; press e to open a shell in it`,
    );
  }

  const clusterConsole = kind === 'cluster' ? operations?.clusterConsole : undefined;
  const consoles = [clusterConsole, operations?.console].filter((entry) => entry !== undefined);
  const programs = consoles.flatMap(({ clients }) => clients);
  const { shell, installed } = await detectPrograms(details.container.id, programs, exec);
  if (kind === 'shell' || member === undefined) {
    if (shell === null)
      throw new StackError('precondition.no-shell', `the image of ${name} (${details.container.image}) has no shell`);
    const { shellCommand } = await import('../systems/contract/actions/console.ts');
    return shellCommand(shell);
  }

  for (const { clients, command: buildCommand } of consoles) {
    const client = clients.find((program) => installed.has(program));
    if (client !== undefined) return buildCommand({ access: member, details, client, shell });
  }

  const hint = 'press o for connection strings to use with your own client';
  throw new StackError(
    'precondition.no-client',
    `the image of ${name} has no ${operations?.console?.clients[0]}; ${hint}`,
  );
}

type Supervisor = Pick<ConsoleUndo, 'shell' | 'adoptsOrphans' | 'mayFinish'>;
type SupervisedCommand = ConsoleCommand & { readonly supervisor: Supervisor | null };

/**
 * Chooses the supervisor: the shell below which the console runs, so that paws-top can end the console's processes.
 * Returns null for an image without a shell, in which nothing can send a signal.
 */
async function chooseSupervisor(kind: ConsoleKind, { details, exec }: ConsoleLookup): Promise<Supervisor | null> {
  const { id } = details.container;
  const [{ shell }, adoption] = await Promise.all([detectPrograms(id, [], exec), exec(id, adoptOrphansCommand)]);
  if (shell === null) return null;
  return {
    // The supervisor's script relies on word splitting, which zsh does not do.
    shell: shell[0] === 'zsh' ? ['sh'] : shell,
    adoptsOrphans: adoption.exitCode === 0,
    // A project's command is allowed to finish, because it may be a migration.
    mayFinish: isProjectCommand(kind),
  };
}

/** Detects a container's shell and `wanted` programs with one script. If there is no shell, it tries each program. */
async function detectPrograms(
  id: string,
  wanted: readonly string[],
  exec: ConsoleLookup['exec'],
): Promise<{ readonly shell: readonly string[] | null; readonly installed: ReadonlySet<string> }> {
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

function createConsole(
  { platform, toolsFor, registerCleanup }: ConsoleDependencies,
  name: string,
  details: ContainerDetails,
  { supervisor, ...command }: SupervisedCommand,
): FoundConsole {
  const { id, startedAt } = details.container;
  const title = `${command.name} on ${name}`;

  /** Describes how the container ended or restarted (either closes the console); null if it is unchanged. */
  const describeContainerExit = async (): Promise<string | null> => {
    const current = await platform.inspect(id);
    if (current === null) return 'was removed';
    const { state, exitCode } = current.container;
    if (state === 'running' || state === 'paused')
      return current.container.startedAt === startedAt ? null : 'was restarted';
    return exitCode === null || exitCode === 0 ? 'stopped' : `exited with status ${exitCode}`;
  };

  const describeExit = async (exitCode: number, tookMs: number): Promise<ConsoleExit> => {
    // A console without an exit hint is not interactive: it prints its output and ends before the user can read it.
    if (exitCode === 0) return { message: null, hasUnreadOutput: command.exitHint === '' };

    // The CLI sees its process exit before the engine reports that the container has stopped.
    const timeoutMs = exitCode === killedExitCode ? 1_500 : 0;
    const pollOptions = { intervalMs: 50, timeoutMs, what: 'the container exits' };
    const why = await pollUntil(describeContainerExit, pollOptions).catch(
      ignoreError('find out why a console ended', null),
    );
    if (why !== null) return { message: `${title} ended: the container ${why}`, hasUnreadOutput: false };

    const ended = `${title} exited with status ${exitCode}`;
    if (command.hasOwnExitStatus) return { message: ended, hasUnreadOutput: true };

    // A shell exits with the status of its last command, so report a failure only if it came before the user could type.
    return tookMs < immediateExitMs ? { message: ended, hasUnreadOutput: true } : silentExit;
  };

  async function runInTerminal(argv: readonly string[], signal: AbortSignal): Promise<number> {
    const { env } = command;
    // An orchestrator gives a replacement the same name, so only the id identifies such a container.
    const container = details.origin.isReplaceable ? id : withoutHostSuffix(details.container.name);
    if (platform.terminal !== undefined) return platform.terminal(id, { argv, env }, signal);
    const { exitCode } = await toolsFor(id).interactive(consoleExecArgs(container, { argv, env }), { env, signal });
    return exitCode;
  }

  async function runSupervised(signal: AbortSignal): Promise<number> {
    if (supervisor === null) return runInTerminal(command.argv, signal);

    const token = randomBytes(8).toString('hex');
    const undo: ConsoleUndo = { op: 'end-console', container: id, name: title, token, ...supervisor };
    const cleanup = await registerCleanup(undo);
    // The CLI also exits when it is detached or loses the engine, so its exit does not prove that of the console.
    return runInTerminal(superviseCommand(undo, command.argv), signal).finally(cleanup.start);
  }

  return {
    title,
    exitHint: command.exitHint,
    async run(signal) {
      const openedAt = performance.now();
      try {
        const exitCode = await runSupervised(signal);
        return signal.aborted ? silentExit : await describeExit(exitCode, performance.now() - openedAt);
      } catch (error) {
        return { message: `${title} ended: ${toProblem(error).message}`, hasUnreadOutput: true };
      }
    },
  };
}

/** Exit code of a killed process: 128 + SIGKILL. */
const killedExitCode = 137;
const immediateExitMs = 1_000;
const silentExit: ConsoleExit = { message: null, hasUnreadOutput: false };

/** Shells to search for in a container, most preferred first. */
const preferredShells = ['bash', 'zsh', 'ash', 'sh'] as const;

/**
 * Builds the docker or podman arguments for a console. `-e NAME` reads the value from the CLI's environment, which
 * keeps secrets out of `ps`. The detach keys are remapped because shells need the default Ctrl+P, Ctrl+Q.
 */
export const consoleExecArgs = (
  container: string,
  { argv, env }: Pick<ConsoleCommand, 'argv' | 'env'>,
): readonly string[] => {
  const envArgs = Object.keys(env).flatMap((name) => ['-e', name]);
  return ['exec', '-it', `--detach-keys=${detachKeys}`, ...envArgs, container, ...argv];
};

const detachKeys = 'ctrl-@,ctrl-@';
