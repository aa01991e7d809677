/** Containers, members and Compose projects as discovery finds them, and the rules that classify services and ports. */
import type { TypesBySystem } from './system-types.ts';

/** The identifier of a monitored system; each system has its own verdict. */
export type SystemName = keyof TypesBySystem;

/** The role of a container; `backend` is the bundled sample application, and null is anything unrecognised. */
export type ContainerRole = SystemName | 'backend' | null;

/** The container label that sets the role explicitly. With an unknown value, the container has no role. */
export const systemLabel = 'paws-top.system';

/** Docker's container states (API `State.Status`), plus `missing` for an expected container that does not exist. */
export type ContainerState =
  'created' | 'running' | 'paused' | 'restarting' | 'removing' | 'exited' | 'dead' | 'missing';

export type ContainerHealth = 'none' | 'starting' | 'healthy' | 'unhealthy';

/** What a container is to its Compose project. Each field is absent if it does not apply. */
export type ServiceFacts = {
  /** The service is declared, has not been started, and is not needed. Its state is `missing`. */
  readonly isNotStarted?: true;
  /** It is meant to exit: another service waits for it, the project file says so, or `docker compose run` started it. */
  readonly isJob?: true;
  /** The service builds its own image. */
  readonly hasBuild?: true;
  /** The Compose files have changed since the container was created. */
  readonly differsFromFile?: true;
  /** It is a finished job, and has not run with its current image. */
  readonly hasOldImage?: true;
  /** No file defines its service any more. */
  readonly isOrphan?: true;
  /** The dependencies that keep a created container from starting. */
  readonly waitsFor?: readonly { readonly service: string; readonly until: 'started' | 'healthy' | 'completed' }[];
  /** Its published TCP ports. `hostIp` is null if the port is published on all addresses. */
  readonly ports?: readonly { readonly hostIp: string | null; readonly hostPort: number; readonly port: number }[];
};

/**
 * What a service's definition says about its kind.
 * - `awaited`: another service waits for it to complete.
 * - `server`: it starts a database, is kept running, or is a server that another service needs.
 * - `published`: it publishes a port, which makes it a server unless the user marks it as a job.
 * - `image-server`: it runs the command of an image that exposes a port.
 * - `health-check`: it has one, which a job may have inherited from a shared definition.
 */
export type ServiceSign = 'awaited' | 'server' | 'published' | 'image-server' | 'health-check';

/** The last run of a container that has exited. */
type EndedRun = {
  readonly exitCode: number | null;
  /** Null if the engine has forgotten whether it was asked to stop. */
  readonly wasStopped: boolean | null;
  readonly ranMs: number;
};

type KindEvidence = {
  readonly sign: ServiceSign | undefined;
  /** Null unless its container has exited. */
  readonly run: EndedRun | null;
  /** Another service depends on its start. */
  readonly hasDependents: boolean;
  /** The service belongs to a Compose profile. */
  readonly hasProfile?: boolean;
};

/** Docker counts a container that has run for this long as started successfully (moby restartmanager). */
const shortestServerMs = 10_000;
/** A run that ends sooner suggests a job. A longer one may still be a job, such as a restore or a download. */
const usualJobMs = 600_000;
/** A run that lasts this long suggests a server. */
const longestJobMs = 3 * 3_600_000;
/**
 * A stop sends SIGTERM, or the image's own signal, and then SIGKILL. A process that dies of it exits with 128 + n.
 * The engine reports 255 for the containers that ran when it went down (moby, daemon/daemon.go).
 */
const stopExitCodes: readonly (number | null)[] = [130, 131, 137, 143, 255];

/**
 * Says whether a service runs to completion, for plans and for the verdict. Compose has no kind of service for jobs,
 * and a server that was stopped may exit with 0 just like one. A plan starts an `unknown` service, as Compose does,
 * and the verdict does not count its exit with 0 as a problem.
 */
export function classifyService({ sign, run, hasDependents, hasProfile }: KindEvidence): 'job' | 'server' | 'unknown' {
  if (sign === 'awaited') return 'job';
  if (sign === 'server' || run === null) return 'server';
  // A server keeps its profile on, so every later start would repeat what may be a test runner or a seed.
  if (sign === 'published' && !hasProfile) return 'server';

  const { exitCode, wasStopped, ranMs } = run;
  if (wasStopped || stopExitCodes.includes(exitCode)) return 'server';
  if (hasDependents && ranMs >= longestJobMs) return 'server';
  if (exitCode === 0 && wasStopped === false) return 'job';

  // What remains has either failed, or exited with 0 without a record of whether it was asked to stop.
  const mayBeCrash = exitCode !== 0 && !hasProfile;
  if (mayBeCrash || ranMs >= longestJobMs) return 'server';
  // It looks like a server, and may have run for long enough to have been a working one that was stopped.
  if (sign !== undefined) return wasStopped === null && ranMs >= shortestServerMs ? 'server' : 'unknown';
  return ranMs < usualJobMs ? 'job' : 'unknown';
}

const observerPattern =
  /(?:postgres|pg|pgbouncer|redis)[_-]exporter|prometheus|grafana|fluent-?(?:d|bit)|filebeat|logspout/i;

/** Whether it is a monitor or a log shipper, and so no part of the user's application. */
export const isObserver = ({ image, service }: Pick<Container, 'image' | 'service'>): boolean =>
  observerPattern.test(image + service);

/** Returns the line of the project file that marks a service as a job, and changes nothing else. */
export const formatJobMark = (service: string): string => `jobs: { ${service}: always }`;

/** A Compose project as a whole. */
export type ProjectStatus = {
  readonly state: 'stopped' | 'starting' | 'running' | 'stopping';
  /** The profiles that are switched on. */
  readonly profiles: readonly string[];
};

/** What a Compose project's files add to its containers. */
export type ProjectFacts = Pick<ProjectStatus, 'profiles'> & {
  /** The services of the profiles that are switched off. */
  readonly inactiveServices: readonly string[];
  /** The services that declare `develop.watch`; absent if there are none. */
  readonly watchableServices?: readonly string[];
  /** Why the files cannot be read as they are now. */
  readonly fileProblem?: string;
  /** What could not be checked, and why. */
  readonly unchecked?: string;
  /** Set for the included stack. */
  readonly isShipped?: true;
  /** The command that applies its files, for the folder and the flags with which it is watched. */
  readonly upCommand?: string;
  /** How its next start would differ from Compose's. */
  readonly notice?: string;
};

/** A container as the engine describes it. A missing one has an empty id. */
export type Container = ServiceFacts & {
  readonly id: string;
  readonly name: string;
  /** Compose service, or null outside of Compose. */
  readonly service: string | null;
  /** Its name among the replicas of a scaled service, such as `api-2`; absent if the service has one container. */
  readonly replica?: string;
  readonly project: string | null;
  readonly image: string;
  readonly role: ContainerRole;
  readonly state: ContainerState;
  readonly health: ContainerHealth;
  readonly restarts: number;
  readonly exitCode: number | null;
  /** Epoch ms; null if it is not running. */
  readonly startedAt: number | null;
  /** When it last exited, epoch ms by the engine's clock; null while running, absent if the engine does not report it. */
  readonly finishedAt?: number | null;
  readonly memoryLimitBytes: number | null;
  /** Network mode: a network name (`bridge` in Podman), `host`, `none` or `container:ID`; absent if not reported. */
  readonly network?: string;
  /** Absent if it is on its networks as declared. */
  readonly networkLoss?: NetworkLoss;
  /** It is stopped, and a plain start would leave it without any network. */
  readonly startsCutOff?: true;
  /** The host that runs the container; set only in multi-host stacks. */
  readonly host?: string;
  /** The services that its Compose file requires to be running. */
  readonly dependencies?: readonly string[];
  /** Set for an exited container whose Compose definition suggests that it is a job or a server. */
  readonly sign?: ServiceSign;
  /** The user has stopped it through paws-top. */
  readonly isStoppedByUser?: true;
  /** Set for an exited container: the running ones of its project that have its address in a variable. */
  readonly usedBy?: readonly string[];
  readonly notice?: ContainerNotice;
  /** Why its processes could not be listed, although only they can show which members it has. */
  readonly processListFailure?: string;
  /** The host ports that it publishes, but that do not lead to it from this machine. */
  readonly misroutedPorts?: readonly number[];
  /** An orchestrator manages it, and lists it for as long as it should exist, even while it is missing. */
  readonly hasController?: true;
  /** A command of the user's runs before it is told to stop. */
  readonly hasStopHook?: true;
};

/** What a running container has lost: a network that its stack reaches it on, its static address, or only its DNS name. */
export type NetworkLoss = {
  readonly kind: 'network' | 'address' | 'name';
  readonly network: string;
  /** Its static address there, if the files declare one. */
  readonly declaredAddress?: string;
  /** The address that it has in place of the static one. */
  readonly address?: string;
  readonly fix: string;
};

/** Whether a container runs, but not where its clients look for it. One that has lost only its name may still be found. */
export const isCutOff = ({ state, networkLoss }: Pick<Container, 'state' | 'networkLoss'>): boolean =>
  networkLoss !== undefined && networkLoss.kind !== 'name' && (state === 'running' || state === 'paused');

/** A problem with a container, as reported by its orchestrator. */
export type ContainerNotice = { readonly level: 'degraded' | 'unknown'; readonly text: string };

/** Qualifies a name with its host, since several hosts may use the same name. Container names cannot contain `@`. */
export const withHostSuffix = (name: string, host: string): string => `${name}@${host}`;
/** Returns the service name plus the container name's `@host` suffix, if it has one; null outside of Compose. */
export const serviceWithHostSuffix = ({ service, name }: Pick<Container, 'service' | 'name'>): string | null =>
  service === null ? null : service + name.slice(withoutHostSuffix(name).length);
/** Strips the `@host` suffix. The result is the name that the container's own engine uses. */
export const withoutHostSuffix = (name: string): string => name.replace(/@.*/, '');

/** One process of a cluster: an etcd node, a Patroni node with its Postgres, a Redis, a Sentinel. */
export type Member = {
  /** Unique within its system: the Compose service, the replica name (`redis-2`), or else the container name. */
  readonly name: string;
  readonly system: SystemName;
  /** Name of the member's container. */
  readonly container: string;
  /** All names and addresses by which peers may refer to it, in lower case: hostname, aliases, IPs, configured name. */
  readonly aliases: readonly string[];
  /** The name of the member's cluster; set only if its system has several clusters. */
  readonly cluster?: string;
  /** The members of another system (etcd) that store this member's state; set only if not all of them do. */
  readonly keptBy?: readonly string[];
  /** Where the member stores its cluster's state; set only if none of the configured addresses is a monitored member's. */
  readonly store?: StateStore;
  readonly localSettings?: LocalSettings;
  /** The names or addresses of the servers that its configuration declares to be one cluster. */
  readonly declaredSet?: readonly string[];
  /** The members that it has been seen to replicate from since paws-top started. */
  readonly seenSources?: readonly string[];
};

/** The settings that a member is started with, which override those that its system changes by command. No values. */
export type LocalSettings = {
  /** A path or a variable; null for the command line. */
  readonly source: string | null;
  readonly names: readonly string[];
};

/** Identifies where a member's data lives: its container, or else the member itself. A container's name has no space. */
export const storageKeyOf = (member: Readonly<Record<'system' | 'name' | 'container', string | null>>): string =>
  member.container || `${member.system} ${member.name}`;

/** A store of cluster state, such as Patroni's DCS. */
export type StateStore = { readonly kind: string; readonly servers: readonly StoreServer[] };
export type StoreServer = {
  readonly address: string;
  /** Null if the server is not found in the engine. */
  readonly container: string | null;
  /** The member that the server runs beside, and fails with. */
  readonly member?: string;
  /** Its container is not running. That container may belong to another stack. */
  readonly isStopped?: true;
};

/** The stack's dashboard server and its port on localhost. */
export type DashboardServer = { readonly by: 'grafana' | 'prometheus'; readonly port: number };

export type Topology = {
  /** The stack's name, which is its Compose project if it has one. */
  readonly stack: string;
  /** The Compose profile that matches the existing containers; null if there are no profiles or none matches. */
  readonly profile: string | null;
  readonly containers: readonly Container[];
  readonly members: readonly Member[];
  /** The running containers of `docker compose run`. */
  readonly oneOffs?: readonly Container[];
  readonly project?: ProjectFacts;
  readonly graphs?: DashboardServer;
  /** The project files whose members were left out, because the user has not trusted them. */
  readonly untrustedFiles?: readonly string[];
};

/** How a member is reached: its published port, its container's address, either of them over ssh, an exec in it, or the Kubernetes API. */
export type ConnectionRoute = 'published' | 'address' | 'ssh' | 'exec' | 'port-forward';

/** Whether the member is reached through a local tunnel, which is only as reliable as the connection to the engine. */
export const isTunnel = (via: ConnectionRoute | null | undefined): boolean =>
  via === 'ssh' || via === 'exec' || via === 'port-forward';

const toSortKey = (name: string): string => name.toLowerCase().replace(/\d+/g, (digits) => digits.padStart(20, '0'));

/** Compares names in natural order, so that etcd10 comes after etcd9. Creating an Intl.Collator takes 18 ms. */
export function compareByName(a: { readonly name: string }, b: { readonly name: string }): number {
  const first = toSortKey(a.name);
  const second = toSortKey(b.name);
  if (first === second) return 0;
  return first < second ? -1 : 1;
}

/** Default networks, which do not indicate that containers belong together. */
export const defaultNetworks: ReadonlySet<string> = new Set(['bridge', 'host', 'none', 'podman', 'default']);

/** Whether a container runs one of the user's programs, rather than a member. */
export const isApplication = ({ role }: Pick<Container, 'role'>): boolean => role === null || role === 'backend';

/** The name of the containers without a project, unless they have a network of their own. It always selects them. */
export const plainStackName = 'containers';

/** Normalizes a name taken from a Compose file or its folder, like Compose (compose-go, NormalizeProjectName). */
export const normalizeName = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');

/** The project name of the included stack, unless `--project` gives it another. */
export const includedStackName = (env: Readonly<Record<string, string | undefined>>): string =>
  normalizeName(env.PAWS_PROJECT || 'paws');

/** The defaults of Node.js's inspector, debugpy, JDWP, Delve, Xdebug and rdbg. */
export const debuggerPorts: readonly number[] = [9229, 9230, 5858, 5678, 5005, 2345, 40000, 9003, 12345];
/** LiveReload and Vite's HMR, like a debugger, listen beside the program and do not serve its clients. */
export const toolPorts: readonly number[] = [...debuggerPorts, 35729, 24678];
/** Linux assigns these to a program that asks for any port (ip-sysctl.rst, ip_local_port_range). */
export const firstEphemeralPort = 32768;

/** Whether a port may be the one on which a program serves: it is neither ephemeral nor a development tool's. */
export const isOwnPort = (port: number): boolean => port < firstEphemeralPort && !toolPorts.includes(port);

/** Lists the container ports that are published, without the `toolPorts` unless there are no others. */
export function listExpectedPorts({ ports = [] }: Pick<Container, 'ports'>): readonly number[] {
  const all = ports.map(({ port }) => port);
  const own = all.filter((port) => !toolPorts.includes(port));
  return own.length > 0 ? own : all;
}

/**
 * Whether the container listens on a published port or, if it publishes none, on any port for clients. `open` has the
 * ports that it listens on. The `confined` ones are bound only to loopback, to IPv6, or to another network.
 */
export function isServed(
  container: Pick<Container, 'ports'>,
  { open, confined = [] }: Readonly<{ open: readonly number[]; confined?: readonly { port: number; scope: string }[] }>,
): boolean {
  const expected = listExpectedPorts(container);
  if (expected.length === 0) return open.some(isOwnPort);

  // A port that is bound only to IPv6 may still be reached, so it is given the benefit of the doubt.
  const unreachable = confined.filter(({ scope }) => scope !== 'ipv6').map(({ port }) => port);
  return expected.some((port) => open.includes(port) && !unreachable.includes(port));
}
