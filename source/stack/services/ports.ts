/**
 * Judges a running container by its sockets. It fails if it leaves connections unaccepted, if it listens but on none of
 * its published addresses and ports, or if they are closed although they were served before or the program has crashed.
 * A slow start looks the same, so most of this file decides for how long a closed port still counts as starting.
 *
 * A port is "expected" if it is published, "announced" if the log says that the program listens on it, and "confined"
 * if it is bound to an address that clients may not reach, such as 127.0.0.1. An "own" port is neither ephemeral nor a
 * development tool's. A "stall" is a port whose connections wait. `closedMs` is the time since the program stopped
 * serving, or null if it was not seen to stop. `quietMs` is the time since its last new log line.
 */

import { formatList, plural } from '../../base/format.ts';
import { shell } from '../../base/quoting.ts';
import { firstEphemeralPort, isOwnPort, isServed, listExpectedPorts, toolPorts } from '../../base/topology.ts';
import type { LogSigns, ServiceObservation } from '../../model/service.ts';
import type { Stall } from '../../platform/socket-queues.ts';
import type { ConfinedPort } from '../../platform/socket-table.ts';
import type { WatchedListeners } from '../../platform/socket-watch.ts';
import type { ServiceInput, ServiceJudgement, ServiceRemark } from './types.ts';

/** The images of MongoDB, ClickHouse, MySQL, InfluxDB and Solr run their init scripts against a private server. */
const initialisingPorts = [27017, 8123, 3306, 8086, 8983];

/** For how long after the last new log line a closed port still counts as starting, by the phase that the log shows. */
const patienceMs: Readonly<Record<LogSigns['phase'], number>> = {
  crashed: 0,
  error: 1_500,
  ready: 2_500,
  unknown: 10_000,
  booting: 45_000,
  waiting: 30_000,
  starting: 60_000,
};
/** A sign of booting that is logged within this time of the container's start belongs to that start, not to a reload. */
const firstBootMs = 10_000;
/** How long after its start a service may listen on no port, if nothing shows that it has failed. */
const silentStartMs = 90_000;
/** A line that was logged longer than this before the port closed announces no restart. */
const maxRestartNoticeMs = 10_000;
/** A program that is this busy still compiles. A watcher that polls files usually stays below it. */
const busyCpuPercent = 20;
/** Replaces `patienceMs` while the program is busy. */
const maxBusyMs = { afterError: 10_000, otherwise: 300_000 };
/** Ends a start that shows neither a build nor CPU use, since a worker without a port may log new lines for ever. */
const maxUnexplainedStartMs = 90_000;
const maxStartMs = 600_000;

/** The option that makes a development server listen on all addresses. Each key lists the servers that share one. */
const hostOptions: Readonly<Record<string, string>> = {
  'vite astro nuxt angular webpack flask uvicorn laravel artisan jekyll': '--host 0.0.0.0',
  'next.js': '--hostname 0.0.0.0',
  'django statreloader': 'runserver 0.0.0.0:PORT',
  gunicorn: '--bind 0.0.0.0:PORT',
  puma: '--bind tcp://0.0.0.0:PORT',
  rails: '--binding 0.0.0.0',
  hugo: '--bind 0.0.0.0',
};

type Input = ServiceInput & { readonly observed: ServiceObservation };

const formatPorts = (ports: readonly number[]): string =>
  `${ports.length === 1 ? 'port' : 'ports'} ${formatList(ports.map(String))}`;

/** Names the container's expected ports, and the host's ports too if their numbers differ. */
function describeExpectedPorts(container: ServiceInput['container']): string {
  const expected = listExpectedPorts(container);
  if (expected.length === 0) return 'any port';

  const mappings = container.ports?.filter(({ port }) => expected.includes(port)) ?? [];
  if (mappings.every(({ port, hostPort }) => port === hostPort)) return `its published ${formatPorts(expected)}`;

  const hostPorts = mappings.map(({ hostPort }) => String(hostPort));
  return `its ${formatPorts(expected)} (published as ${formatList(hostPorts)})`;
}

export const isBusy = ({ cpuPercent }: ServiceInput): boolean => (cpuPercent ?? 0) >= busyCpuPercent;
/** A published port with a debugger's number may be a server's, such as n8n's. Its log then says so. */
const isServerPort = (port: number, log: LogSigns | null): boolean =>
  !toolPorts.includes(port) || log?.announcedPorts.includes(port) === true;
const publishesServerPort = ({ container, observed }: Input): boolean =>
  listExpectedPorts(container).some((port) => isServerPort(port, observed.log));

const toFailure = (text: string, more: Pick<ServiceRemark, 'fix' | 'loggedError'>): ServiceJudgement => ({
  state: 'failing',
  remarks: [{ code: 'containers.not-serving', level: 'degraded', text, ...more }],
});
const toNote = (code: ServiceRemark['code'], text: string): ServiceRemark => ({ code, level: 'ok', text });
const toStart = (text: string): ServiceJudgement => ({
  state: 'starting',
  remarks: [toNote('containers.starting', text)],
});

export function judgePorts(input: Input): ServiceJudgement {
  const judgement = judgeListeners(input);
  if (!input.observed.hasDroppedPorts || judgement.state === 'failing') return judgement;

  const text = 'has none of its ports published, as happens if all its networks are internal';
  const fix = 'Add a network without `internal: true` to it. If it needs no port, remove its `ports`.';
  // Its dependents may be its only clients.
  if ((input.dependents ?? []).length === 0) return toFailure(text, { fix });
  return { ...judgement, remarks: [...judgement.remarks, toNote('containers.port-unused', text)] };
}

function judgeListeners(input: Input): ServiceJudgement {
  const { container, observed } = input;
  const { listeners, log } = observed;
  if (observed.networkFix) return toFailure('has no network', { fix: observed.networkFix });
  if (log?.phase === 'crashed')
    return toFailure('has crashed, although its container runs', { loggedError: log.error });
  if (listeners === null) return { state: 'running', remarks: [] };

  const stall = listeners.stalls.find(({ port }) => isServerPort(port, log));
  if (stall !== undefined) return judgeStall(input, stall);

  const expected = listExpectedPorts(container);
  // Without a published port, a port on loopback matters only if a service that depends on this one fails.
  const confined = listeners.confined.filter(({ port, scope }) =>
    expected.length === 0
      ? scope === 'loopback' && input.hasFailingDependent && isOwnPort(port)
      : expected.includes(port),
  );
  const notes = confined.map((entry) => toNote('containers.port-unused', describeConfinedPort(entry)));
  const mayBeIpv6Only = confined.some(({ scope }) => scope === 'ipv6');
  if (isServed(container, listeners)) return { state: mayBeIpv6Only ? 'running' : 'serving', remarks: notes };
  // An idle container, such as a dev container, only keeps itself alive. What the user starts in it is not its service.
  if (observed.isIdle && log?.phase !== 'error' && log?.phase !== 'ready') return { state: 'running', remarks: notes };

  const unreachable = confined.find(({ port }) => isServerPort(port, log));
  if (unreachable === undefined || container.health === 'starting' || isInitialising(input))
    return judgeClosedPorts(input, listeners);
  return toFailure(describeConfinedPort(unreachable), { fix: adviseOnAddress(unreachable.port, log) });
}

/**
 * Judges a port whose connections wait. That is only a note if a debugger may have paused the program, or if the
 * connections were accepted, and their clients gave up before the requests were read (`unread`).
 */
function judgeStall(input: Input, stall: Stall): ServiceJudgement {
  const { container, observed } = input;
  if (container.health === 'starting' || isLoading(input, stall))
    return toStart(`is starting, and does not yet answer on port ${stall.port}`);

  // A program at a breakpoint uses no processor.
  const isSpinning = stall.isSpinning ?? isBusy(input);
  const mayBePaused = (observed.hasTerminal || observed.isIdle || stall.debugger === 'possible') && !isSpinning;
  if (stall.debugger === 'attached' || mayBePaused || stall.kind === 'unread')
    return { state: 'running', remarks: [toNote('containers.not-answering', describeStall(stall))] };
  return toFailure(describeStall(stall), {
    fix: `If it does not go on, restart it: ${shell`docker restart ${container.name}`}`,
  });
}

/** A server may open its port before it loads the application, and keep it open during a build or a reload. */
function isLoading(input: Input, { hasAccepted }: Stall): boolean {
  const { log, uptimeMs } = input.observed;
  const isBootingAgain = log?.phase === 'booting' && uptimeMs - log.quietMs > firstBootMs;
  const isReloading = (isBootingAgain || log?.phase === 'starting') && log.quietMs < patienceMs.starting;
  return isReloading || (!hasAccepted && mayBeFirstStart(input));
}

/** Whether the program has not been seen to close a port, and is still logging or busy since its container started. */
function mayBeFirstStart(input: Input): boolean {
  const { log, uptimeMs, closedMs } = input.observed;
  if (closedMs !== null || uptimeMs > maxStartMs) return false;
  return (log?.quietMs ?? uptimeMs) < patienceMs.starting || isBusy(input);
}

/** Whether a database image may still be running its init scripts (see `initialisingPorts`). */
function isInitialising(input: Input): boolean {
  const isDatabase = listExpectedPorts(input.container).some((port) => initialisingPorts.includes(port));
  return isDatabase && !input.observed.listeners?.open.some(isOwnPort) && mayBeFirstStart(input);
}

/** Judges a container that serves none of its published ports: it is starting, has failed, or does not need them. */
function judgeClosedPorts(input: Input, listeners: WatchedListeners): ServiceJudgement {
  const { container, observed } = input;
  const subject = describeExpectedPorts(container);
  const starting = toStart(`is starting, and does not yet listen on ${subject}`);
  if (isInitialising(input)) return starting;

  // UDP sockets are not checked, so a program that publishes a UDP port may work without ever opening a TCP port.
  const mayServeUdp = observed.hasUdpPort && observed.closedMs === null && observed.log?.phase !== 'error';
  if (!mayServeUdp) {
    const failure = findWrongPort(input, listeners, subject) ?? findEndedServer(input, listeners, subject);
    if (failure !== null) return isStillStarting(input) ? starting : failure;
  }

  const state = listeners.open.some(isOwnPort) ? 'serving' : 'running';
  if (!publishesServerPort(input)) return { state, remarks: [] };
  // A health check may pass without touching the port, so it counts only for a server that may use UDP.
  const worksWithoutPort = state === 'serving' || (mayServeUdp && container.health === 'healthy');
  if (!worksWithoutPort && isStillStarting(input)) return starting;
  if (observed.isIdle) return { state, remarks: [] };

  const text = `does not listen on ${subject}${mayServeUdp ? ' over TCP; UDP is not checked' : ''}`;
  if (listeners.open.length > 0 || mayServeUdp) return { state, remarks: [toNote('containers.port-unused', text)] };
  if (observed.uptimeMs < silentStartMs) return starting;
  return toFailure(text, { fix: 'Read its log to see why. If it needs no port, remove its `ports`.' });
}

/** Returns a failure if the program listens on another port than the published one. `subject` names the latter. */
function findWrongPort(input: Input, { open, loopback }: WatchedListeners, subject: string): ServiceJudgement | null {
  const { container } = input;
  const { log } = input.observed;
  const announced = log?.announcedPorts ?? [];
  const meantPort = listExpectedPorts(container).find((port) => !toolPorts.includes(port));
  const unpublished = [...open, ...loopback].filter((port) => !container.ports?.some((entry) => entry.port === port));
  // A debugger or a build tool talks to its own processes on an ephemeral loopback port, so those ports do not count.
  const mayServeClients = (port: number): boolean =>
    open.includes(port) ? !toolPorts.includes(port) : isOwnPort(port);
  const otherPort = unpublished.find((port) => announced.includes(port)) ?? unpublished.find(mayServeClients);
  if (meantPort === undefined || otherPort === undefined) return null;

  const text = `listens on port ${otherPort}, but not on ${subject}`;
  // The published port may belong to a second program that has failed, so no change of ports is advised.
  if (log?.phase === 'error' || announced.includes(meantPort)) return toFailure(text, { loggedError: log?.error });
  const fix =
    open.includes(otherPort) && otherPort < firstEphemeralPort
      ? `In its \`ports\`, change the container's port (the last number) from ${meantPort} to ${otherPort}, or make it listen on ${meantPort}.`
      : `Make it listen on 0.0.0.0:${meantPort}.`;
  return toFailure(text, { fix });
}

/** Returns a failure if a server in the container has ended, or has failed before it could listen. */
function findEndedServer(input: Input, { open }: WatchedListeners, subject: string): ServiceJudgement | null {
  const { container, observed, dependents = [] } = input;
  const { log, closedMs } = observed;
  const expected = listExpectedPorts(container);
  const isAnnounced = expected.some((port) => log?.announcedPorts.includes(port));
  // With another port open, the closed one may belong to a program that was started on demand.
  if (open.some(isOwnPort) && !isAnnounced) return null;

  const isPublished = publishesServerPort(input);
  const wasServed = closedMs !== null || isAnnounced || (expected.length > 0 && log?.hasAnswered === true);
  const hasError = log?.error != null && container.health !== 'healthy';
  const loggedError = log?.error;
  if (wasServed && (isPublished || dependents.length > 0 || hasError)) {
    const text =
      closedMs === null
        ? `does not listen on ${subject}, although its log suggests that it did`
        : `no longer listens on ${subject}`;
    return toFailure(text, { loggedError });
  }
  if (hasError && (isPublished || input.hasFailingDependent))
    return toFailure(`has logged an error, and does not listen on ${subject}`, { loggedError });
  return null;
}

/** Whether a closed port may yet open: the start is within its overall limit, and has shown progress recently. */
function isStillStarting(input: Input): boolean {
  const { observed, container } = input;
  const { log, closedMs, uptimeMs } = observed;
  const { phase = 'unknown', quietMs = uptimeMs } = log ?? {};
  if (container.health === 'starting' || (showsProgress(input) && uptimeMs <= maxStartMs)) return true;

  const limitMs = isBusy(input) || phase === 'starting' ? maxStartMs : maxUnexplainedStartMs;
  // A restart is timed from when the port closed, and a first start from the container's. If only the log shows that it
  // has served, the beginning is unknown, and no overall limit applies.
  const startingMs = closedMs ?? (mayHaveServed(observed) ? 0 : uptimeMs);
  if (startingMs > limitMs) return false;

  const withoutProgressMs = Math.min(quietMs, closedMs ?? quietMs);
  if (isBusy(input)) return withoutProgressMs < (phase === 'error' ? maxBusyMs.afterError : maxBusyMs.otherwise);
  return withoutProgressMs < findPatienceMs(observed);
}

/** Whether a program that has yet to open any port is getting on with its first start, as its log shows. */
export function showsProgress({ container, observed }: ServiceInput): boolean {
  if (!observed?.log || observed.listeners === null) return false;
  const { log, listeners, closedMs } = observed;
  const { announcedPorts, hasAnswered } = log;
  const isAnnounced = listExpectedPorts(container).some((port) => announcedPorts.includes(port));
  const hasServed = closedMs !== null || hasAnswered || isAnnounced;
  const isListening = [...listeners.open, ...listeners.loopback].some(
    (port) => isOwnPort(port) || announcedPorts.includes(port),
  );
  return !hasServed && !isListening && hasRecentProgress(log);
}

export const hasRecentProgress = ({ phase, progressMs = Number.POSITIVE_INFINITY }: LogSigns): boolean =>
  phase !== 'error' && phase !== 'crashed' && progressMs < patienceMs.starting;

const mayHaveServed = ({ closedMs, log }: ServiceObservation): boolean =>
  closedMs !== null || (log !== null && (log.hasAnswered || log.announcedPorts.length > 0));

/** Chooses from `patienceMs`, and corrects for the cases in which the log's phase would mislead. */
function findPatienceMs(observed: ServiceObservation): number {
  const { log, closedMs, listeners, uptimeMs } = observed;
  const { phase = 'unknown', quietMs = uptimeMs } = log ?? {};
  if (closedMs !== null) {
    const mayAnnounceRestart = phase !== 'unknown' && quietMs <= closedMs + maxRestartNoticeMs;
    return mayAnnounceRestart ? patienceMs[phase] : patienceMs.ready;
  }
  const ports = [...(listeners?.open ?? []), ...(listeners?.loopback ?? [])];
  const isListening = ports.some((port) => isOwnPort(port) || log?.announcedPorts.includes(port));
  // A program that already listens on some port has probably finished its start.
  if (isListening && phase !== 'waiting' && phase !== 'starting')
    return phase === 'ready' ? patienceMs.ready : patienceMs.unknown;
  // Before the first port opens, an error may be survived, and "ready" may be about anything.
  if (!mayHaveServed(observed)) return Math.max(patienceMs[phase], patienceMs.unknown);
  // A start script may print the address before the server has begun.
  return phase === 'ready' && !log?.hasAnswered ? patienceMs.waiting : patienceMs[phase];
}

function adviseOnAddress(port: number, log: LogSigns | null): string {
  const known = Object.entries(hostOptions).find(([servers]) => servers.split(' ').includes(log?.server ?? ''));
  const option = known?.[1].replace('PORT', String(port));
  return option === undefined
    ? 'Make it listen on 0.0.0.0.'
    : `Make it listen on 0.0.0.0: start it with \`${option}\`.`;
}

const scopeTexts: Readonly<Record<ConfinedPort['scope'], string>> = {
  loopback: 'which cannot be reached from outside its container',
  'other-network': 'but its published port leads to another of its networks',
  ipv6: 'which its published port may not reach over IPv4',
};

/** Returns text that follows the service's name. */
const describeConfinedPort = ({ port, address, scope }: ConfinedPort): string =>
  `listens on port ${port} only at ${address}, ${scopeTexts[scope]}`;

/** Returns text that follows the service's name. */
function describeStall({ port, count, kind, debugger: debuggerState }: Stall): string {
  const unaccepted = `${plural(count, 'connection')} ${count === 1 ? 'waits' : 'wait'}`;
  const unread = `${plural(count, 'client')} gave up before it read the request`;
  const reason = debuggerState === 'attached' ? 'a debugger is attached' : 'it is busy, hung or in a debugger';
  return `does not answer on port ${port}: ${kind === 'unaccepted' ? unaccepted : unread}, and ${reason}`;
}
