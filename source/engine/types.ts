import type { Duplex, Readable } from 'node:stream';
import type Docker from 'dockerode';
import type { Problem } from '../base/errors.ts';
import type { SslMode } from '../base/ssl-modes.ts';
import type { ConnectionRoute, Container, Member, Topology } from '../base/topology.ts';
import type { ResourceUsageSample } from '../base/usage.ts';
import type { ProjectFile } from './project-file.ts';

/** An inspected container, the input of discovery. Holds secrets, so it is never printed or recorded. */
export type ContainerDetails = {
  readonly container: Omit<Container, 'role'>;
  /** Inspecting the container failed during listing; the other fields are from an earlier inspect, or empty. */
  readonly partial?: true;
  /** Entrypoint and command as one argv. */
  readonly argv: readonly string[];
  /** The container's processes; present only if discovery needed to list them. */
  readonly processes?: readonly ContainerProcess[];
  readonly env: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly hostname: string;
  /** Process ID on the engine's machine; null if the container is not running. */
  readonly pid: number | null;
  /** The container has a TTY, so its output is one unframed stream. Absent if it has none or this is unknown. */
  readonly tty?: true;
  /** The container's last exit was an out-of-memory kill. */
  readonly oomKilled?: true;
  /** The engine's error from a failed start, such as a port in use or a missing file. */
  readonly startError?: string;
  /** When the container last exited, in epoch ms; present only if it has been started again since. */
  readonly lastExitAt?: number;
  /** Container ports, published or only exposed; TCP only. */
  readonly ports: readonly Readonly<{ port: number; hostIp: string | null; hostPort: number | null }>[];
  readonly networks: readonly {
    readonly name: string;
    readonly address: string | null;
    /** The IPv6 address, if the container also has an IPv4 address. */
    readonly ipv6?: string;
    /** The MAC address; present only while the container is running. */
    readonly mac?: string;
    readonly aliases: readonly string[];
  }[];
  /** The container's mounts, sorted by destination; absent if the engine does not report them. */
  readonly mounts?: readonly {
    readonly destination: string;
    /** The engine's mount type, such as `bind`, `volume` or `tmpfs`. */
    readonly type: string;
    /** The volume name. Anonymous volumes have a name of 64 hex digits. */
    readonly name: string | null;
  }[];
};

/** A process in a container. `owner` is its UID:GID there. Arguments that contain spaces appear split in `argv`. */
export type ContainerProcess = { readonly owner: string; readonly argv: readonly string[] };

/** A container event from the engine, such as `kill`, `die`, `start`, `pause` or `health_status: healthy`. */
export type EngineEvent = {
  readonly containerId: string;
  readonly name: string;
  readonly project: string | null;
  readonly action: string;
  /** The time on the engine's clock, in fractional epoch ms (from timeNano). */
  readonly at: number;
  readonly attributes: Readonly<Record<string, string>>;
};

/** The address for reaching a member's port from this machine. For `exec`, it is a local tunnel into the container. */
export type Endpoint = {
  readonly via: ConnectionRoute;
  readonly host: string;
  readonly port: number;
  /** For `ssh`: the target endpoint on the remote machine. */
  readonly remote?: Endpoint;
  /** If absent, TLS is used when the member supports it, without verification. */
  readonly ssl?: SslPolicy;
};

export type SslPolicy = {
  readonly mode: SslMode;
  /** The trusted CAs as PEM texts, or `system`. If absent, certificates are not verified; if empty, all are rejected. */
  readonly ca?: readonly string[];
  /** With `verify-full`, the certificate must be valid for one of these names. */
  readonly hostNames: readonly string[];
  /** The mode requires TLS, but nothing indicates that the member supports it. */
  readonly isTlsAssumed?: true;
};

export type Credentials = { readonly username: string | null; readonly password: string | null };

/** A certificate from a member's own configuration, used as a client certificate. `files` are its paths on the member. */
export type ClientCertificate = {
  readonly cert: string;
  readonly key: string;
  readonly files: { readonly cert: string; readonly key: string };
};

/** Whether to use TLS, or the client certificate to use with it. */
export type TlsSetting = boolean | ClientCertificate;

/** Connection settings for one member. Holds secrets. Can be compared as JSON to detect changes. */
export type MemberAccess = {
  readonly member: Member;
  /** The etcd client API, Patroni REST, Redis or Sentinel port; null if no route to it is known. */
  readonly endpoint: Endpoint | null;
  readonly credentials: Credentials;
  /** The PostgreSQL server of a Patroni member. */
  readonly postgres: {
    readonly endpoint: Endpoint | null;
    readonly credentials: Credentials;
    readonly database: string;
    /** The server is behind a pooler, which rejects startup options and may run each statement on another connection. */
    readonly pooled?: true;
    /** The client certificate, in case the server requests one. TLS support itself is negotiated with the server. */
    readonly certificate?: ClientCertificate;
  } | null;
  /** Whether the endpoint requires TLS. */
  readonly tls: TlsSetting;
  /** The URL path, for systems that are queried over HTTP at a configurable path. */
  readonly path?: string;
  /** System-specific settings that are in the member's configuration but not in its responses. */
  readonly configured?: object;
};

export type DiscoveredStack = {
  readonly topology: Topology;
  readonly access: readonly MemberAccess[];
  readonly logins?: ProjectFile['logins'];
  readonly shipped?: true;
  /** The delay before repeating discovery, because a member may still appear in a container that has just started. */
  readonly rediscoverAfterMs?: number;
};

export type ContainerRef = { readonly id: string; readonly pid: number | null };

export type UsageSampler = {
  /** The minimum interval between samples, if sampling is expensive. */
  readonly intervalMs?: number;
  /** Samples these containers; rates are relative to the previous sample. Never throws: failures are Error values. */
  sample(containers: readonly ContainerRef[]): Promise<ReadonlyMap<string, ResourceUsageSample | Error>>;
};

/** A container's attachment to one network, with the settings needed to restore it. */
export type NetworkAttachment = {
  readonly network: string;
  /** Static addresses; null if assigned by the engine. */
  readonly ipv4: string | null;
  readonly ipv6: string | null;
  /** Excludes the container's short ID, which the engine adds automatically. */
  readonly aliases: readonly string[];
  readonly links: readonly string[];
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
   */
  runSidecar(
    id: string,
    helper: { readonly image: string; readonly argv: readonly string[]; readonly project: string },
  ): Promise<CommandOutput>;
  /** Runs a command in a container and waits for it to exit. `user` (`0` or `UID:GID`) overrides the image's user. */
  command(id: string, argv: readonly string[], options?: { readonly user?: string }): Promise<CommandOutput>;
};
type CommandOutput = { readonly exitCode: number; readonly output: string };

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
};

export type ExecOptions = {
  /** Added to the container's environment. Pass secrets here, because any user can read a command line. */
  readonly env?: Readonly<Record<string, string>>;
  /** Receives the process's stderr, which is discarded if this is not set. */
  readonly onStderr?: (text: Buffer) => void;
  /** Called with the exit code before the stream ends. */
  readonly onExit?: (exitCode: number) => void;
};

/** How far a remote clock is ahead of the local one, and the margin of error (half the round trip), both in ms. */
export type ClockSkew = { readonly ms: number; readonly halfTripMs: number };

/** A host's status: why it is unreachable (null if it is up), and since when it has been in this state, in epoch ms. */
export type HostStatus = { readonly name: string; readonly since: number; readonly problem: Problem | null };

/** The individual engines behind a multi-host engine. */
export type EngineHosts = {
  statuses(): readonly HostStatus[];
  /** Returns the engine that owns a listed container, even if that engine is currently unreachable. */
  of(containerId: string): Engine | null;
  /** @throws StackError if any engine does not respond */
  all(): Promise<readonly Engine[]>;
  at(address: string): Promise<Engine | null>;
};

/** Special handling for containers that are Swarm tasks. */
export type SwarmSupport = {
  has(containerId: string): boolean;
  /** Returns why `action` cannot be applied to the container or undone afterwards; null if it is allowed. */
  refusal(containerId: string, action: string): string | null;
  /** Finds an endpoint for a port that no connected engine publishes. Overlay addresses are reachable only from inside. */
  endpoint(details: ContainerDetails, port: number): Promise<Endpoint | null>;
};

/** The container engine. Every call has a timeout and throws StackError; none retries. */
export type Engine = {
  /** The engine's address, such as `unix:///var/run/docker.sock` or `tcp://…`. */
  readonly address: string;
  /** Whether the containers' processes and cgroups are on this machine. */
  readonly local: boolean;
  readonly machine: EngineMachine;
  readonly hosts?: EngineHosts;
  /** Present only for a single engine in swarm mode. */
  readonly node?: { readonly id: string; readonly isManager: boolean; readonly docker: Docker };
  readonly swarm?: SwarmSupport;
  /** Returns environment variables that point the docker and podman CLIs at this engine. */
  clientEnvironment(): Promise<Readonly<Record<string, string>>>;
  /** The members file, if members are configured by address instead of discovered. There are then no containers. */
  readonly membersFile?: ProjectFile;
  /** With a rootless engine, container addresses are in a separate network namespace and unreachable from here. */
  readonly rootless?: boolean;
  /** Returns the product and version, such as `Docker 20.10.24`. */
  version(): Promise<string>;
  /** Measures the skew of the engine's clock, which timestamps events and containers; 0 for a local engine. */
  skew(): Promise<ClockSkew>;
  /** A cheap liveness check that detects an engine that hangs without closing its socket. */
  ping(): Promise<void>;
  /** Lists all containers, running or not. */
  list(): Promise<readonly ContainerDetails[]>;
  /** Whether a Compose project has any volume on this engine. Not available on multi-host engines. */
  hasVolumes?(project: string): Promise<boolean>;
  /** Returns null if the container no longer exists. */
  inspect(id: string): Promise<ContainerDetails | null>;
  /**
   * Streams container events from now on. `opened` is called once the stream is open, and again whenever events may
   * have been missed. Throws when the stream is lost.
   */
  events(signal: AbortSignal, opened: () => void): AsyncIterable<EngineEvent>;
  /** Returns the events between two times (epoch ms). Docker keeps only the last 256, including health checks. */
  pastEvents(since: number, until: number): Promise<readonly EngineEvent[]>;
  /** Starts a process in the container and returns its stdio as one stream. */
  exec(id: string, argv: readonly string[], options?: ExecOptions): Promise<Duplex>;
  processes(container: ContainerRef): Promise<readonly ContainerProcess[]>;
  /** Returns the container's listening TCP ports, excluding loopback; empty if they cannot be read. */
  listeningPorts(container: ContainerRef): Promise<readonly number[]>;
  /** Returns the peer address of each TCP connection, such as `172.28.2.1:5432`; empty if they cannot be read. */
  peers(container: ContainerRef): Promise<readonly string[]>;
  /** Reads a text file of at most 1 MiB from the container. */
  readFile(id: string, path: string): Promise<string>;
  /** Lists a folder of a running or stopped container. @throws StackError `rejected` if it is missing or too large */
  listFolder?(id: string, path: string): Promise<readonly string[]>;
  /** Streams a running or stopped container's log until `signal` aborts. @throws StackError `rejected` if unreadable */
  logs(id: string, range: LogRange, signal: AbortSignal): Promise<LogStream>;
  usage(): UsageSampler;
  readonly control: ContainerControl;
  close(): void;
};

export type EngineMachine = {
  /** The machine's host name, which the user types to confirm a destructive action on it. Never empty. */
  readonly name: string;
  /** The machine's addresses on its network, as far as they can be determined from here. */
  readonly addresses: readonly string[];
  /** The TCP port through which paws-top connects to the machine; faults must never block it. */
  readonly controlPort: number | null;
  /** Translates an endpoint on that machine into one reachable from here; null if it is reachable only through the engine. */
  resolveEndpoint(endpoint: Endpoint): Promise<Endpoint | null>;
};
