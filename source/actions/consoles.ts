import { ignoreError } from '../base/debug.ts';
import { StackError, toProblem } from '../base/errors.ts';
import { pollUntil } from '../base/wait.ts';
import type { StackState } from '../model/view.ts';
import type { ContainerDetails } from '../platform/container.ts';
import type { ConnectionStringInput } from '../systems/clients/connection-strings.ts';
import { type ConsoleCommand, shellCommand } from '../systems/contract/actions/console.ts';
import type {
  ConsoleExit,
  ConsoleFinder,
  ConsoleKind,
  FoundConsole,
} from '../systems/contract/actions/console-types.ts';
import type { ActionTarget } from '../systems/contract/actions/types.ts';
import { buildClientCommand, findServerOfApplication, noDatabaseError } from './console-client.ts';
import {
  checkCli,
  detectPrograms,
  fromProjectCommand,
  prepareProgram,
  type SessionDependencies,
} from './console-session.ts';

export type ConsoleDependencies = SessionDependencies & {
  readonly env: NodeJS.ProcessEnv;
  /** Returns the members with their connection details, and all containers. Runs discovery again on every call. */
  readonly discover: () => Promise<ConnectionStringInput>;
  /** Tells which member leads. */
  readonly readState?: () => StackState | null;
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

      const found = await findCommand(dependencies, kind, subject, { access, containers }, details);
      if (dependencies.platform.terminal === undefined)
        await checkCli(dependencies.toolsFor(found.details.container.id).cli);
      const run = await prepareProgram(dependencies, found.details, found.command, { hasTerminal: true });
      return createConsole(dependencies, found, run);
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

type FoundCommand = { readonly name: string; readonly details: ContainerDetails; readonly command: ConsoleCommand };

/** On an application's row, the client opens in the container of its database. */
async function findCommand(
  { platform, readState }: ConsoleDependencies,
  kind: ConsoleKind,
  { name, system }: ActionTarget,
  stack: ConnectionStringInput,
  selected: ContainerDetails | undefined,
): Promise<FoundCommand> {
  if (kind === 'client' || kind === 'cluster') {
    const member = stack.access.find(
      ({ member }) => member.container === selected?.container.name && (system === null || member.system === system),
    );
    if (member !== undefined || selected === undefined) {
      const details = requireRunning(name, selected);
      if (member === undefined) throw noDatabaseError(name);
      return {
        name,
        details,
        command: await buildClientCommand(platform, {
          server: member,
          details,
          stack,
          isForCluster: kind === 'cluster',
        }),
      };
    }

    const found = await findServerOfApplication(selected, stack.access, readState?.() ?? null);
    if (found === null) throw noDatabaseError(name);
    const { name: serverName, container } = found.server.member;
    const details = requireRunning(
      serverName,
      stack.containers.find((other) => other.container.name === container),
    );
    return { name: serverName, details, command: await buildClientCommand(platform, { ...found, details, stack }) };
  }

  const details = requireRunning(name, selected);
  if (kind !== 'shell')
    return { name, details, command: { ...fromProjectCommand(kind), exitHint: '', hasOwnExitStatus: true } };
  const { shell } = await detectPrograms(platform, details, []);
  if (shell === null)
    throw new StackError('precondition.no-shell', `the image of ${name} (${details.container.image}) has no shell`);
  return { name, details, command: { ...shellCommand(shell), shell } };
}

function createConsole(
  { platform }: ConsoleDependencies,
  { name, details, command }: FoundCommand,
  run: (signal: AbortSignal) => Promise<number>,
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

  return {
    title,
    exitHint: command.exitHint,
    async run(signal) {
      const openedAt = performance.now();
      try {
        const exitCode = await run(signal);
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
