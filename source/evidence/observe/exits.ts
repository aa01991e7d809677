/** Reconstructs how a container's last runs ended, from the engine's events and, where those are gone, from its log. */
import type { ServiceExit } from '../../model/service.ts';
import type { ContainerDetails, ContainerEvent } from '../../platform/container.ts';
import type { TimedLine } from '../../platform/log-lines.ts';
import { publishesPort } from '../../systems/find/published-ports.ts';
import { toLineTemplate } from '../classify/log-entries.ts';

/** SIGHUP, SIGUSR1 and SIGUSR2 ask a server to reload. */
const reloadSignals: readonly (number | undefined)[] = [1, 10, 12];
const sigkill = 9;
const stopPattern = /\bSIG(?:TERM|QUIT|WINCH)\b|(?:received|caught|handling) (?:signal|shutdown)/i;
const endlessCommand =
  /\bsleep (?:inf|\d{4}|\d+[hd])|\btail -[fF] \/dev\/null|\bwhile (?:sleep |(?:true|:); do sleep \d+; ?done)/;

/** Whether the command only keeps the container alive, like `sleep infinity`. */
export const waitsForEver = ({ argv }: ContainerDetails): boolean => endlessCommand.test(argv.join(' '));

/**
 * Lists a container's last two exits. Docker resets the exit code at each start (moby container/state.go, SetRunning),
 * so only its events have that of a running container, for as long as it keeps them.
 */
export function listExits(
  details: ContainerDetails,
  events: readonly ContainerEvent[],
  lines: readonly TimedLine[],
): readonly ServiceExit[] {
  const { container, lastStartAt, oomKilled = false } = details;
  const exits: ServiceExit[] = [];
  let run: ContainerEvent[] = [];
  for (const event of events.filter(({ containerId }) => containerId === container.id)) {
    if (event.type === 'started') run = [];
    run.push(event);
    if (event.type === 'exited') exits.push(toExit(run, event));
  }

  // Podman reports a stop after the exit, and without a signal.
  const wasStopped = run.some(({ type }) => type === 'stopped');
  // A server's log proves no stop: a process manager logs the same when it ends its processes because one has failed.
  const logsStop = !publishesPort(details) && lines.slice(-3).some(({ text }) => stopPattern.test(text));
  const seemsStopped = container.state === 'exited' && (waitsForEver(details) || logsStop);
  const exitWithoutEvents = { code: null, wasRequested: seemsStopped || null, ranMs: null, isOutOfMemory: oomKilled };
  const last = exits.pop() ?? exitWithoutEvents;
  const ranMs =
    container.finishedAt && lastStartAt
      ? Math.max(0, container.finishedAt - lastStartAt)
      : (last.ranMs ?? measureLoopMs(details, lines));
  const code = container.exitCode ?? last.code;
  return [...exits.slice(-1), { ...last, code, ranMs, ...(wasStopped && { wasRequested: true, wasStopped }) }];
}

/**
 * Estimates the length of a run in a restart loop, from the log. Each run ends with the same line, so this is the time
 * between the last two of those. The 100 ms allow for a line that the engine stamps just after the exit.
 */
function measureLoopMs({ lastExitAt = 0 }: ContainerDetails, lines: readonly TimedLine[]): number | null {
  const last = lines.findLast(({ at, text }) => at <= lastExitAt + 100 && text.trim() !== '');
  if (last === undefined) return null;
  const template = toLineTemplate(last.text);
  const previous = lines.findLast(({ at, text }) => at < last.at - 100 && toLineTemplate(text) === template);
  return previous === undefined ? null : Math.round(last.at - previous.at);
}

function toExit(run: readonly ContainerEvent[], { at, exitCode }: ContainerEvent): ServiceExit {
  const start = run.find(({ type }) => type === 'started');
  const request = run.find(({ type, signal }) => type === 'signalled' && !reloadSignals.includes(signal));
  return {
    code: exitCode ?? null,
    wasRequested: request !== undefined,
    ...(request !== undefined && request.signal !== sigkill && { wasStopped: true }),
    ranMs: start === undefined ? null : Math.round(at - start.at),
    isOutOfMemory: run.some(({ type }) => type === 'out-of-memory'),
  };
}
