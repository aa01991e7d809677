/**
 * Judges a running container by its sockets. It fails if none of its ports is served, and there is evidence that one
 * should be: the port is bound to loopback, another is open in its place, it was served before, or the program crashed.
 */
import { formatList } from '../../base/format.ts';
import type { Container } from '../../base/topology.ts';
import type { LogSigns, ServiceObservation } from '../../model/service.ts';
import type { Listeners } from '../../platform/sockets.ts';
import type { ServiceInput, ServiceJudgement, ServiceRemark } from './types.ts';

/** The defaults of Node.js's inspector, debugpy, JDWP, Delve, Xdebug, rdbg, LiveReload and Vite's HMR. */
const debuggerPorts = [9229, 9230, 5858, 5678, 5005, 2345, 40000, 9003, 12345, 35729, 24678];
/** Projects also publish those of Vite, webpack, Storybook, Jupyter, SSH and HTTPS for a program that is started on demand. */
const onDemandPorts = [...debuggerPorts, 5173, 3035, 3036, 6006, 8888, 22, 443, 8443];
/** SSH, PHP-FPM, Supervisor, Erlang's distribution and metrics are not what a published port was meant for. */
const internalPorts = [...debuggerPorts, 22, 9000, 9001, 4369, 25672, 9090, 9100, 9394, 9464];
/** JMX, Hazelcast, Cassandra, JGroups, Kafka and Elasticsearch open these well before the port for their clients. */
const peerPorts = [1099, 5701, 7000, 7199, 7800, 9093, 9300];
/** Linux assigns these to a program that asks for any port (ip-sysctl.rst, ip_local_port_range). */
const firstEphemeralPort = 32768;
/** The images of MongoDB, ClickHouse, MySQL, InfluxDB and Solr run their init scripts against a private server. */
const initialisingPorts = [27017, 8123, 3306, 8086, 8983];

/** How long a log must have been quiet, by its phase, before a closed port no longer counts as a start. */
const patienceMs: Readonly<Record<LogSigns['phase'], number>> = {
  crashed: 0,
  error: 1_500,
  ready: 2_500,
  unknown: 10_000,
  booting: 45_000,
  waiting: 30_000,
  starting: 60_000,
};
/** A program that is this busy still compiles. A watcher that polls files usually stays below it. */
const busyCpuPercent = 20;
const maxBusyMs = { afterError: 10_000, otherwise: 300_000 };
/** A worker with a spare port may log new lines for ever. */
const maxUnexplainedStartMs = 90_000;
const maxStartMs = 600_000;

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
const isOwnPort = (port: number): boolean =>
  port < firstEphemeralPort && !debuggerPorts.includes(port) && !peerPorts.includes(port);
/** A published port with a debugger's number may be a server's, such as n8n's. Its log then says so. */
const isServerPort = (port: number, log: LogSigns | null): boolean =>
  !debuggerPorts.includes(port) || log?.announcedPorts.includes(port) === true;

/** Lists the published ports. A debugger's counts only if it is the only kind. */
export function listExpectedPorts({ ports = [] }: Pick<Container, 'ports'>): readonly number[] {
  const all = ports.map(({ port }) => port);
  const own = all.filter((port) => !debuggerPorts.includes(port));
  return own.length > 0 ? own : all;
}

/** A service that publishes no port serves other containers. */
export function isServed(container: Pick<Container, 'ports'>, { open }: Listeners): boolean {
  const expected = listExpectedPorts(container);
  return open.some((port) => (expected.length === 0 ? isOwnPort(port) : expected.includes(port)));
}

const toFailure = (text: string, more: Pick<ServiceRemark, 'fix' | 'loggedError'>): ServiceJudgement => ({
  state: 'failing',
  remarks: [{ code: 'containers.not-serving', level: 'degraded', text, ...more }],
});
const toNote = (text: string): ServiceRemark => ({ code: 'containers.port-unused', level: 'ok', text });

export function judgePorts(input: Input): ServiceJudgement {
  const { container, observed } = input;
  const { listeners, log } = observed;
  if (observed.networkFix) return toFailure('has no network', { fix: observed.networkFix });
  if (log?.phase === 'crashed')
    return toFailure('has crashed, although its container runs', { loggedError: log.error });
  if (listeners === null) return { state: 'running', remarks: [] };

  const expected = listExpectedPorts(container);
  const hidden = listeners.loopback.filter((port) =>
    expected.length === 0 ? input.hasFailingDependent && isOwnPort(port) : expected.includes(port),
  );
  const hiddenText = `listens on ${formatPorts(hidden)} only at 127.0.0.1, which cannot be reached from outside its container`;
  const notes = hidden.length > 0 ? [toNote(hiddenText)] : [];
  if (isServed(container, listeners)) return { state: 'serving', remarks: notes };
  // What the user starts by hand in such a container is not its service.
  if (observed.isIdle && log?.phase !== 'error' && log?.phase !== 'ready') return { state: 'running', remarks: notes };

  const hiddenPort = hidden.find((port) => isServerPort(port, log));
  if (hiddenPort === undefined || container.health === 'starting' || isInitialising(input))
    return judgeClosedPorts(input, listeners);
  return toFailure(hiddenText, { fix: adviseOnAddress(hiddenPort, log) });
}

function isInitialising({ container, observed: { log, uptimeMs, listeners, closedMs }, cpuPercent }: Input): boolean {
  const isDatabase = listExpectedPorts(container).some((port) => initialisingPorts.includes(port));
  if (!isDatabase || closedMs !== null || listeners?.open.some(isOwnPort) || uptimeMs > maxStartMs) return false;
  return (log?.quietMs ?? uptimeMs) < patienceMs.starting || (cpuPercent ?? 0) >= busyCpuPercent;
}

function judgeClosedPorts(input: Input, listeners: Listeners): ServiceJudgement {
  const { container, observed } = input;
  const expected = listExpectedPorts(container);
  const subject = expected.length === 0 ? 'any port' : `its published ${formatPorts(expected)}`;
  const failure = findWrongPort(input, listeners, subject) ?? findEndedServer(input, listeners, subject);
  const mayOpenPort = failure !== null || expected.some((port) => isServerPort(port, observed.log));
  const isWorking = failure === null && (container.health === 'healthy' || listeners.open.some(isOwnPort));
  if (isInitialising(input) || (mayOpenPort && !isWorking && isStillStarting(input))) {
    const text = `is starting, and does not yet listen on ${subject}`;
    return { state: 'starting', remarks: [{ code: 'containers.starting', level: 'ok', text }] };
  }
  if (failure !== null) return failure;

  const notes = mayOpenPort && !observed.isIdle ? [toNote(`does not listen on ${subject}`)] : [];
  return { state: listeners.open.some(isOwnPort) ? 'serving' : 'running', remarks: notes };
}

function findWrongPort(
  { container, observed: { log } }: Input,
  listeners: Listeners,
  subject: string,
): ServiceJudgement | null {
  const { open, loopback } = listeners;
  const expected = listExpectedPorts(container);
  const announced = log?.announcedPorts ?? [];
  const vitePort = log?.server === 'vite' ? expected.find((port) => port === 5173) : undefined;
  const meantPort = expected.find((port) => !onDemandPorts.includes(port)) ?? vitePort;
  const otherPort =
    [...open, ...loopback].find((port) => isOwnPort(port) && announced.includes(port)) ??
    open.find((port) => isOwnPort(port) && !internalPorts.includes(port));
  if (meantPort === undefined || otherPort === undefined) return null;

  const text = `listens on port ${otherPort}, but not on ${subject}`;
  // Another of its programs may have failed.
  if (log?.phase === 'error' || announced.includes(meantPort)) return toFailure(text, { loggedError: log?.error });
  const fix = open.includes(otherPort)
    ? `In its \`ports\`, change the container's port (the last number) from ${meantPort} to ${otherPort}, or make it listen on ${meantPort}.`
    : `Make it listen on 0.0.0.0:${meantPort}.`;
  return toFailure(text, { fix });
}

function findEndedServer(input: Input, { open }: Listeners, subject: string): ServiceJudgement | null {
  const { container, observed, dependents = [] } = input;
  const { log, closedMs } = observed;
  const expected = listExpectedPorts(container);
  const isAnnounced = expected.some((port) => log?.announcedPorts.includes(port));
  // With another port open, the closed one may belong to a program that was started on demand.
  if (open.some(isOwnPort) && !isAnnounced) return null;

  const isPublished = expected.some((port) => isServerPort(port, log));
  const isWanted = isPublished || dependents.length > 0;
  const wasServed = closedMs !== null || isAnnounced || (expected.length > 0 && log?.hasAnswered === true);
  const hasError = log?.error != null && container.health !== 'healthy';
  const loggedError = log?.error;
  if (wasServed && (isWanted || hasError)) {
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

function isStillStarting({ observed, cpuPercent, container }: Input): boolean {
  const { log, closedMs, uptimeMs } = observed;
  const { phase = 'unknown', quietMs = uptimeMs } = log ?? {};
  if (container.health === 'starting') return true;

  const isBusy = (cpuPercent ?? 0) >= busyCpuPercent;
  const limitMs = isBusy || phase === 'starting' ? maxStartMs : maxUnexplainedStartMs;
  // Only a first start is as old as its container.
  const startingMs = closedMs ?? (mayHaveServed(observed) ? 0 : uptimeMs);
  if (startingMs > limitMs) return false;

  const stillMs = Math.min(quietMs, closedMs ?? quietMs);
  if (isBusy) return stillMs < (phase === 'error' ? maxBusyMs.afterError : maxBusyMs.otherwise);
  return stillMs < findPatienceMs(observed);
}

const mayHaveServed = ({ closedMs, log }: ServiceObservation): boolean =>
  closedMs !== null || (log !== null && (log.hasAnswered || log.announcedPorts.length > 0));

function findPatienceMs(observed: ServiceObservation): number {
  const { log, closedMs, listeners, uptimeMs } = observed;
  const { phase = 'unknown', quietMs = uptimeMs } = log ?? {};
  if (closedMs !== null) {
    // A line from long before the port closed announces no restart.
    const isSilent = phase === 'unknown' || quietMs > closedMs + patienceMs.unknown;
    return isSilent ? patienceMs.ready : patienceMs[phase];
  }
  const isListening = [...(listeners?.open ?? []), ...(listeners?.loopback ?? [])].some(isOwnPort);
  if (isListening && phase !== 'waiting') return phase === 'ready' ? patienceMs.ready : patienceMs.unknown;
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
