/** Compose has no kind of service for jobs, and a server that was stopped may exit with 0 just like one. */
import type { ContainerDetails, ContainerEvent } from '../../container.ts';
import type { ComposeFile, ComposeService } from '../compose-file.ts';
import type { ExitCause } from './last-start.ts';

/** Without other evidence, a container that lasted longer than this is taken for a server. */
const longestJobMs = 600_000;
/** A stop sends SIGTERM, or the image's own signal, and then SIGKILL. A process that dies of it exits with 128 + n. */
const signalExitCodes = [130, 131, 137, 143];

export const isAwaitedJob = ({ services }: Pick<ComposeFile, 'services'>, name: string): boolean =>
  services.some(({ dependsOn }) =>
    dependsOn.some(({ service, condition }) => service === name && condition === 'completed'),
  );

/** Returns null if the engine has forgotten the container's last exit. */
export function findExitCause(events: readonly ContainerEvent[], containerId: string): ExitCause | null {
  const types = events.filter((event) => event.containerId === containerId).map(({ type }) => type);
  const lastRun = types.slice(types.lastIndexOf('started') + 1);
  if (lastRun.includes('signalled') || lastRun.includes('stopped')) return 'stopped';
  return lastRun.includes('exited') ? 'ended-by-itself' : null;
}

/**
 * Whether the service runs to completion. In doubt it does, because a stopped service can be started by name, whereas
 * a job that ran again may have reset a database. Pure.
 */
export function isJob(
  file: ComposeFile,
  service: ComposeService,
  details: ContainerDetails | undefined,
  exitCause: ExitCause | null = null,
): boolean {
  if (isAwaitedJob(file, service.name)) return true;
  if (details?.container.state !== 'exited' || details.origin.isShipped || exitCause === 'stopped') return false;

  const { exitCode, finishedAt } = details.container;
  const isKeptRunning = service.restart === 'always' || service.restart === 'unless-stopped';
  if (isKeptRunning || signalExitCodes.includes(exitCode ?? 0)) return false;
  // The engine reports 255 for the containers that ran when it went down (moby, daemon/daemon.go).
  if (exitCode === 255) return false;

  // An image that exposes a port starts its server, unless it is given another program.
  const [program] = service.argv;
  const runsImageServer = details.ports.length > 0 && (program === undefined || program.startsWith('-'));
  if (service.ports.length > 0 || runsImageServer) return false;
  if (exitCode === 0 && exitCause === 'ended-by-itself') return true;

  const lifetimeMs = (finishedAt ?? 0) - (details.lastStartAt ?? 0);
  const mayBeCrash = exitCode !== 0 && service.profiles.length === 0;
  return !mayBeCrash && !service.hasHealthCheck && lifetimeMs < longestJobMs;
}
