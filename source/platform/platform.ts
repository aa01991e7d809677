/**
 * The contract that every platform implements: `Platform`, and the optional `Capabilities`. The helpers at the end tell a
 * platform that failed to answer from one that answered "there is no such thing".
 *
 * A platform translates its objects into `ContainerDetails`, because no layer above reads its labels. paws-top hides the
 * keys, drills and checks that need a capability that it omits. Its tunnels must report their failures to a
 * `TunnelHealthTracker`, so that a member behind a broken one is unknown, and not down.
 */
import type { Duplex, Readable } from 'node:stream';
import { fallbackOnStackError, type Problem, StackError } from '../base/errors.ts';
import { sanitizeLine } from '../base/format.ts';
import type { LibpqRestrictions, SslMode } from '../base/ssl-modes.ts';
import { type ConnectionRoute, isTunnel } from '../base/topology.ts';
import type { ResourceUsageSample } from '../base/usage.ts';
import type { ProjectFile } from '../config/project-file.ts';
import type { ClientAttacher } from './attach/attacher.ts';
import type {
  ContainerConfiguration,
  ContainerDetails,
  ContainerEvent,
  ContainerProcess,
  ContainerSummary,
  ListedContainer,
  PartlyListedContainer,
  UninspectedContainer,
} from './container.ts';
import type { Deployer } from './deployment.ts';
import type { PlatformFaults } from './faults/injector.ts';
import type { NetworkAttachment } from './faults/undo-steps.ts';
import type { FileInspector } from './files.ts';
import type { OrchestratorStatus, ServiceRelay } from './orchestrator.ts';
import type { ContainerStorage } from './storage.ts';
import type { VolumeAccess } from './volumes.ts';

/** The address for reaching a member's port from this machine. For `exec` and `port-forward`, it is a local tunnel. */
export type Endpoint = {
  readonly via: ConnectionRoute;
  readonly host: string;
  readonly port: number;
  /** For `ssh`: the target endpoint on the remote machine. */
  readonly remote?: Endpoint;
  /** For `port-forward`: the port that it leads to. */
  readonly containerPort?: number;
  /** If absent, TLS is used when the member supports it, and only `needsTrust` verifies it. */
  readonly ssl?: SslPolicy;
  /** The certificate must be valid for `host`, by the CAs of `ssl` or else the system's, unless the user accepts it. */
  readonly needsTrust?: true;
  /** The address rests on a guess of paws-top's, so any program may listen there. PostgreSQL's client heeds this. */
  readonly isGuessed?: true;
};

/** Tells a broken tunnel from a server that is down. To a client, both look like a closed or silent connection. */
export type TunnelHealth = {
  /** Why the tunnel does not work; null if it does. It stays until a check succeeds. */
  readonly failure: string | null;
  /** How often the platform has failed to open a connection. A slow one that still opens does not count. */
  readonly failedOpenCount: number;
  /** Returns a message if a client has waited too long for the tunnel to open, which explains its timeout; otherwise null. */
  findDelay(): string | null;
};

/** The open port-forwards and exec tunnels of this process, by their local ports. */
export const tunnelHealthByPort = new Map<number, TunnelHealth>();

type MemberEndpoints = {
  readonly endpoint: Endpoint | null;
  readonly postgres: { readonly endpoint: Endpoint | null } | null;
};

/** Returns the health of the tunnels through which a member, and the PostgreSQL that it manages, are reached. */
export function listTunnelsOf({ endpoint, postgres }: MemberEndpoints): readonly TunnelHealth[] {
  const endpoints = [endpoint, postgres?.endpoint].filter((candidate) => candidate != null);
  const tunnels = endpoints.filter(({ via }) => isTunnel(via)).map(({ port }) => tunnelHealthByPort.get(port));
  return tunnels.filter((tunnel) => tunnel !== undefined);
}

export type SslPolicy = {
  readonly mode: SslMode;
  /** The trusted CAs as PEM texts, or `system`. If absent, certificates are not verified; if empty, all are rejected. */
  readonly ca?: readonly string[];
  /** With `verify-full`, the certificate must be valid for one of these names. */
  readonly hostNames: readonly string[];
  /** The mode requires TLS, but nothing indicates that the member supports it. */
  readonly isTlsAssumed?: true;
  readonly libpq?: LibpqRestrictions;
};

/**
 * `misrouted`: a published port does not lead to its container. `unverified`: that cannot be determined at the moment.
 * Without `recheckAfterMs`, the result holds until the container stops.
 */
export type PortCheck = { readonly state: 'usable' | 'misrouted' | 'unverified'; readonly recheckAfterMs?: number };

export type ImageDetails = {
  readonly id: string;
  readonly volumes: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly entrypoint?: readonly string[];
  readonly command?: readonly string[];
  readonly workingDirectory?: string;
};

export type ContainerRef = { readonly id: string; readonly pid: number | null };

export type UsageSampler = {
  /** The minimum interval between samples, if sampling is expensive. */
  readonly intervalMs?: number;
  /** Samples these containers; rates are relative to the previous sample. Never throws: failures are Error values. */
  sample(containers: readonly ContainerRef[]): Promise<ReadonlyMap<string, ResourceUsageSample | Error>>;
};

/**
 * Operations that change a container. Each resolves when the engine has finished.
 * @throws StackError `not-running` if the container is in the wrong state (409), `rejected` if it does not exist
 */
export type ContainerControl = {
  /** Sends `signal` (default SIGKILL). Disables the restart policy until the next start (moby daemon/kill.go). */
  kill(id: string, signal?: string): Promise<void>;
  /** `graceS` is the number of seconds until SIGKILL; it defaults to the container's stop timeout. */
  stop(id: string, graceS?: number): Promise<void>;
  /** Succeeds if the container is already running. */
  start(id: string): Promise<void>;
  restart(id: string, graceS?: number): Promise<void>;
  pause(id: string): Promise<void>;
  unpause(id: string): Promise<void>;
  /** Returns the container's configured network attachments, even while it is stopped. */
  networksOf(id: string): Promise<readonly NetworkAttachment[]>;
  disconnect(id: string, network: string): Promise<void>;
  connect(id: string, settings: NetworkAttachment): Promise<void>;
  /**
   * Runs a command in a temporary helper container in the network namespace of container `id` (`host` means the
   * machine's), with only the NET_ADMIN and NET_RAW capabilities. The helper is always removed afterwards.
   * After an error, `wasHelperNotStarted` tells whether the command has certainly not run.
   */
  runSidecar(
    id: string,
    helper: { readonly image: string; readonly argv: readonly string[]; readonly project: string },
  ): Promise<CommandOutput>;
  /** Deletes everything in a folder of a stopped container, and verifies that. It needs no program in the image. */
  emptyFolder(id: string, path: string): Promise<void>;
  /** Runs a command in a container and waits for it to exit. `user` (`0` or `UID:GID`) overrides the image's user. */
  command(id: string, argv: readonly string[], options?: { readonly user?: string }): Promise<CommandOutput>;
};
export type CommandOutput = { readonly exitCode: number; readonly output: string };

/** Selects log lines. `since` and `until` are inclusive, in `SECONDS.NANOSECONDS` since the epoch. */
export type LogRange = {
  /** Keep streaming until the container exits. */
  readonly follow?: boolean;
  readonly since?: string;
  readonly until?: string;
  /** The number of lines from the end (default: all). Applied before `since`. */
  readonly tail?: number;
};

export type LogStream = {
  /** Each line or partial line is prefixed with an RFC 3339 timestamp with nanoseconds, and a space. */
  readonly stream: Readable;
  /** True if the stream has frames that separate stdout from stderr; false if the container has a TTY. */
  readonly framed: boolean;
  /** True if each part of a long line has its own timestamp (Podman) instead of repeating the first. */
  readonly timestampsEachPart: boolean;
  readonly hold?: HoldStream;
};

/** Leaves what arrives in the kernel's buffer until the returned function is called. */
export type HoldStream = () => () => void;

export type ExecOptions = {
  /** Added to the container's environment. Pass secrets here, because any user can read a command line. */
  readonly env?: Readonly<Record<string, string>>;
  /** Receives the process's stderr, which is discarded if this is not set. */
  readonly onStderr?: (text: Buffer) => void;
  /** Called with the exit code before the stream ends. */
  readonly onExit?: (exitCode: number) => void;
};

/** A program to run on the user's terminal. Secrets appear only in `env`. */
export type TerminalCommand = { readonly argv: readonly string[]; readonly env: Readonly<Record<string, string>> };

/** How far a remote clock is ahead of the local one, and the margin of error (half the round trip), both in ms. */
export type ClockSkew = { readonly ms: number; readonly halfTripMs: number };

/** A host's status: why it is unreachable (null if it is up), and since when it has been in this state, in epoch ms. */
export type HostStatus = { readonly name: string; readonly since: number; readonly problem: Problem | null };

/** A stack that the user can switch to, and the flags that select it. */
export type StackChoice = { readonly label: string; readonly flags: readonly string[] };

/** The containers that a caller cannot do without: those of the stack with this name, or those with these names. */
export type ListScope = string | readonly string[];

/** The platforms of the hosts behind a composed platform. */
export type PlatformHosts = {
  statuses(): readonly HostStatus[];
  /** Returns the engine that owns a listed container, even if that engine is currently unreachable. */
  of(containerId: string): Platform | null;
  /** @throws StackError if any engine does not respond */
  all(): Promise<readonly Platform[]>;
  at(address: string): Promise<Platform | null>;
};

/**
 * Where members run: Docker or Podman, a swarm, several hosts, Kubernetes, or static addresses. Every call has a timeout
 * and throws StackError; only `list` retries. A platform without containers lists none.
 */
export type Platform = Partial<Capabilities> & {
  /** Identifies the platform in state paths and the journal, such as `unix:///var/run/docker.sock`. */
  readonly address: string;
  /** Whether the containers' processes and cgroups are on this machine. */
  readonly local: boolean;
  readonly machine: PlatformMachine;
  /** Present if the platform is composed of one for each host. */
  readonly hosts?: PlatformHosts;
  /** Absent if the platform cannot inject faults. */
  readonly faults?: PlatformFaults;
  /** Absent if the platform cannot put a relay between a running client and its servers. */
  openAttacher?(): Promise<ClientAttacher>;
  /** Features that are unavailable although their capability is present, such as `lifecycle` within `control`. */
  readonly lacks?: readonly UserCapability[];
  /** Present if the members are declared by address instead of discovered. */
  readonly membersFile?: ProjectFile;
  /** With a rootless engine, container addresses are in a separate network namespace and unreachable from here. */
  readonly rootless?: boolean;
  /** Returns the product and version, such as `Docker 20.10.24`. */
  version(): Promise<string>;
  /** Measures the skew of the clock that timestamps events and containers; 0 on this machine. */
  skew(): Promise<ClockSkew>;
  /** A cheap liveness check that detects a platform that hangs without closing its socket. */
  ping(): Promise<void>;
  /**
   * Lists all containers, running or not. One outside `scope` is left out if it cannot be inspected.
   * @throws StackError `precondition` if one in `scope`, by default any, fails a second inspection
   */
  list(scope?: ListScope): Promise<readonly ContainerDetails[]>;
  /** Also lists the containers that could not be inspected. Absent if `list` needs no request for each container. */
  listAll?(): Promise<readonly ListedContainer[]>;
  /** Like `listAll`, but inspects only the containers that the caller needs, and returns the summaries of the others. */
  readonly listPartly?:
    | ((needsDetails: (summary: ContainerSummary) => boolean) => Promise<readonly PartlyListedContainer[]>)
    | undefined;
  /** Returns each container's condition by its id, in one request. It shows the changes that `events` has missed. */
  readonly listConditions?: (() => Promise<ReadonlyMap<string, ContainerCondition>>) | undefined;
  /** The containers that `list` leaves out, because the user lets a change go on without their details. */
  readonly omitted?: readonly UninspectedContainer[];
  /** Returns null if the container no longer exists. */
  inspect(id: string, timeoutMs?: number): Promise<ContainerDetails | null>;
  /**
   * Streams container events from now on. `opened` is called once the stream is open, and again whenever events may
   * have been missed. Throws when the stream is lost.
   */
  events(signal: AbortSignal, opened: () => void): AsyncIterable<ContainerEvent>;
  /** Returns the events between two times (epoch ms). Docker keeps only the last 256, including health checks. */
  pastEvents(since: number, until: number): Promise<readonly ContainerEvent[]>;
  /** Finds a route from this machine to a container's port; null if there is none. HTTP may have a cheaper route. */
  endpoint(details: ContainerDetails, port: number, protocol?: 'http'): Promise<Endpoint | null>;
  /** Checks where a container's published port leads, without sending anything. `endpoint` already does this. */
  checkPublishedPort?(details: ContainerDetails, port: number): Promise<PortCheck>;
  /** Finds a route to the Unix socket of a container's PostgreSQL, if its operator is known to admit `postgres` there. */
  peerEndpoint?(details: ContainerDetails): Promise<Endpoint | null>;
  /** Connects to a Unix socket in a container without running anything there; null if that is not possible. */
  connectToSocket?(id: string, path: string): Promise<Duplex | null>;
  /** Runs a program in a container on this process's terminal, and returns its exit code. If absent, the engine's CLI does. */
  terminal?(id: string, command: TerminalCommand, signal: AbortSignal): Promise<number>;
  /** Returns why an operation or a fault cannot be applied to a container, or not be undone; null if it can. */
  refusal?(containerId: string, operation: string): string | null;
  /** Returns the request that restarts a container, if that affects more than the one container. */
  describeRestart?(container: string): string;
  /** Returns what the platform knows beyond its containers. Cheap: it makes no request. */
  status?(): OrchestratorStatus;
  /** Prepares a route through a Service. `containerId` is a member behind it. @throws StackError `precondition` */
  prepareRelay?(service: string, containerId: string): Promise<ServiceRelay>;
  /** Lists the stacks that the user can switch to. */
  listStacks?(): Promise<readonly StackChoice[]>;
  /** Present if the platform deploys the included stack by itself, without Compose and its profiles. */
  readonly deployer?: Deployer;
  /** The project file's settings that select this platform; absent if it is found without any. */
  readonly selection?: Pick<ProjectFile, 'kubernetes'>;
  /** Whether a member gets another address whenever it is replaced. */
  readonly hasChangingAddresses?: boolean;
  /** Describes a container's file systems; null if the platform does not report them. @throws StackError */
  storage?(details: ContainerDetails): Promise<ContainerStorage | null>;
  /** Returns null if the engine lacks the image. Absent on a platform of several hosts. @throws StackError */
  inspectImage?(nameOrId: string): Promise<ImageDetails | null>;
  /** Null if the container no longer exists. Absent on a platform of several hosts. @throws StackError */
  configuration?(id: string): Promise<ContainerConfiguration | null>;
  /** Present only on a single engine. */
  openFiles?(): Promise<FileInspector>;
  /** Present only on a single engine, outside a swarm. */
  readonly openVolumes?: (() => Promise<VolumeAccess>) | undefined;
  /** Whether a stack has any volume here. Absent on a platform of several hosts. */
  hasVolumes?(project: string): Promise<boolean>;
  close(): void;
};

/** What only some platforms can do. The keys, drills and checks that need a missing one are hidden. */
export type Capabilities = {
  readonly control: ContainerControl;
  /** Starts a process in the container and returns its stdio as one stream. */
  exec(id: string, argv: readonly string[], options?: ExecOptions): Promise<Duplex>;
  /** Reads a text file of at most 1 MiB from the container. */
  readFile(id: string, path: string): Promise<string>;
  /** Lists a folder of a running or stopped container. @throws StackError `rejected` if it is missing or too large */
  listFolder(id: string, path: string): Promise<readonly string[]>;
  /** Whether a folder of a running or stopped container is missing or has no file at any depth. @throws StackError */
  isFolderEmpty?(id: string, path: string): Promise<boolean>;
  /** Lists the paths outside its mounts that a running or stopped container has added or changed. @throws StackError */
  listWrittenPaths?(id: string): Promise<readonly string[]>;
  processes(container: ContainerRef): Promise<readonly ContainerProcess[]>;
  /** Returns the container's listening TCP ports, excluding loopback; empty if they cannot be read. */
  listeningPorts(container: ContainerRef): Promise<readonly number[]>;
  /** Returns the peer address of each TCP connection, such as `172.28.2.1:5432`; empty if they cannot be read. */
  peers(container: ContainerRef): Promise<readonly string[]>;
  /** Streams a running or stopped container's log until `signal` aborts. @throws StackError `rejected` if unreadable */
  logs(id: string, range: LogRange, signal: AbortSignal): Promise<LogStream>;
  usage(): UsageSampler;
  /** Returns the variables that point the docker and podman CLIs here, for Compose and for consoles. */
  clientEnvironment(): Promise<Readonly<Record<string, string>>>;
};

/** The version of the platform whose members are known only by address. */
export const noEngineVersion = 'no container engine';

export type ContainerPlatform = Platform & Capabilities;

/** The capabilities that decide which keys and drills are offered. */
export const userCapabilities = ['control', 'exec', 'logs', 'clientEnvironment'] as const;
/** `lifecycle` is the part of `control` that stops, starts and pauses single containers. */
export type UserCapability = (typeof userCapabilities)[number] | 'lifecycle';

/** @throws StackError `precondition` if the platform lacks the capability */
export function requireCapability<P extends object, Name extends keyof P & keyof Capabilities>(
  platform: P,
  name: Name,
): NonNullable<P[Name]> {
  const capability = platform[name];
  if (capability != null) return capability;
  const message = 'this operation requires a container engine, but the members are known only by address';
  throw new StackError('precondition.engine-required', message);
}

/** Returns the name that confirms a change on another machine or on a cluster; null on this computer. */
export const findRemoteName = ({ local, machine }: Pick<Platform, 'local' | 'machine'>): string | null =>
  local || machine.isOnThisComputer ? null : machine.name;

export type PlatformMachine = {
  /** The machine's host name, which the user types to confirm a destructive action on it. Never empty. */
  readonly name: string;
  /** The machine's addresses on its network, as far as they can be determined from here. */
  readonly addresses: readonly string[];
  /** The TCP port through which paws-top connects to the machine; faults must never block it. */
  readonly controlPort: number | null;
  /** Its published ports appear on this machine's loopback address, as those of a desktop engine do. */
  readonly forwardsPorts?: boolean;
  /** It is a desktop engine's virtual machine, or the host of paws-top's container, so a change there needs no `--yes-remote`. */
  readonly isOnThisComputer?: boolean;
  /** Its engine is Ubuntu's Docker snap. */
  readonly isSnap?: boolean;
  /** Translates an endpoint on that machine into one reachable from here; null if it is reachable only through the engine. */
  resolveEndpoint(endpoint: Endpoint): Promise<Endpoint | null>;
};

/** Whether a call failed because its container no longer exists. Platforms report that as HTTP status 404. */
export function isNotFoundError(error: unknown): boolean {
  const cause = error instanceof StackError ? (error.cause ?? error) : error;
  return (cause as { statusCode?: number } | undefined)?.statusCode === 404;
}

/** Rethrows an error of `runSidecar`, with a mark that says that the helper's command has certainly not run. */
export function throwAsNotStarted(error: unknown): never {
  throw error instanceof StackError ? Object.assign(error, { wasHelperNotStarted: true }) : error;
}

export const wasHelperNotStarted = (error: unknown): error is StackError =>
  error instanceof StackError && 'wasHelperNotStarted' in error;

/**
 * Matches status 500 errors that a retry would not fix: a path through a file (tested on Docker 20.10), a missing or
 * incompatible `ps` on the host (moby, daemon/top_unix.go), and Podman without an event log (libpod/events/nullout.go).
 */
const permanentErrorPattern = /not a directory|(?:^|[\s"])ps: |\bps output\b|cannot read events with/;
/** The engine's answer for the log of a container with a logging driver such as `none` (moby daemon/logs.go). */
const httpNotImplemented = 501;

/**
 * Whether the platform failed to answer, as opposed to answering that a file or a container is missing, or that access
 * is denied.
 */
export function isFailedRequest(error: unknown): error is StackError {
  if (!(error instanceof StackError)) return false;
  if (['timeout', 'closed', 'garbage', 'no-engine'].includes(error.kind)) return true;
  if (error.kind === 'not-running') return false;
  const { statusCode = 0, message = '' } = (error.cause ?? error) as { statusCode?: number; message?: string };
  return statusCode >= 500 && statusCode !== httpNotImplemented && !permanentErrorPattern.test(message);
}

/**
 * Repeats a read once if the platform fails, and returns `absent` only if it answers that there is nothing to read.
 * @throws StackError if it fails again
 */
export function readOrAbsent<T>(read: () => Promise<T>, absent: T): Promise<T> {
  return read()
    .catch((error: unknown) => (isFailedRequest(error) ? read() : Promise.reject(error)))
    .catch((error: unknown) => (isFailedRequest(error) ? Promise.reject(error) : fallbackOnStackError(absent)(error)));
}

export type ContainerCondition = Pick<ContainerDetails['container'], 'state'> & { readonly isUnhealthy: boolean };

export const isUninspected = (listed: PartlyListedContainer): listed is UninspectedContainer => 'failure' in listed;
export const isInspected = (listed: PartlyListedContainer): listed is ContainerDetails =>
  'argv' in listed && !isUninspected(listed);

/** Describes why a container could not be inspected, with the engine's own error message if there is one. */
export function describeFailedInspection(name: string, { kind, message, cause }: Problem): string {
  const detail = kind === 'rejected' && cause !== null ? `${message}: ${cause.trim()}` : message;
  return sanitizeLine(`cannot inspect ${name}: ${detail}`);
}
