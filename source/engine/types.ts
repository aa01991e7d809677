import type { Duplex, Readable } from 'node:stream';
import type Docker from 'dockerode';
import type { Problem } from '../base/errors.ts';
import type { SslMode } from '../base/ssl-modes.ts';
import type { Container, Member, Topology, Via } from '../base/topology.ts';
import type { UsageClaim } from '../base/usage.ts';
import type { EngineMachine } from './machine.ts';
import type { ProjectFile } from './project-file.ts';

/** A container as inspected: what discovery reads. Holds secrets, so it never leaves engine/, probes/ and monitor/. */
export type ContainerDetails = {
  readonly container: Omit<Container, 'role'>;
  /** It could not be inspected when it was listed: the rest is what was known before, or nothing. */
  readonly partial?: true;
  /** Entrypoint and command as one argv. */
  readonly argv: readonly string[];
  /** What runs in it, where somebody had to look. */
  readonly processes?: readonly Process[];
  readonly env: Readonly<Record<string, string>>;
  readonly labels: Readonly<Record<string, string>>;
  readonly hostname: string;
  /** Process id on the engine's machine; null when it does not run. */
  readonly pid: number | null;
  /** It has a terminal: what it writes comes as one stream without frames. Absent where it has none, or is not known. */
  readonly tty?: true;
  /** The kernel ended it for want of memory, the last time that it ended. */
  readonly oomKilled?: true;
  /** Why the engine could not start it: a taken port, a missing file. */
  readonly startError?: string;
  /** When it ended the last time, epoch ms, where it has been started again since. */
  readonly endedBefore?: number;
  /** Container ports, published or only exposed; TCP only. */
  readonly ports: readonly {
    readonly port: number;
    readonly hostIp: string | null;
    readonly hostPort: number | null;
  }[];
  readonly networks: readonly {
    readonly name: string;
    readonly address: string | null;
    /** Where it has one beside an IPv4 address. */
    readonly ipv6?: string;
    /** Of its network card, while it runs. */
    readonly mac?: string;
    readonly aliases: readonly string[];
  }[];
  /** What lies on it from outside, by its place in the container; absent where the engine does not say. */
  readonly mounts?: readonly {
    readonly destination: string;
    /** `bind`, `volume`, `tmpfs` …, as the engine calls it. */
    readonly type: string;
    /** A volume's; one that nobody named has 64 hex digits. */
    readonly name: string | null;
  }[];
};

/** A process in a container; `owner`: UID:GID there. Where an argument had spaces cannot be told. */
export type Process = { readonly owner: string; readonly argv: readonly string[] };

/** What the engine's event stream tells of containers: `kill`, `die`, `start`, `pause`, `health_status: healthy` … */
export type EngineEvent = {
  readonly containerId: string;
  readonly name: string;
  readonly project: string | null;
  readonly action: string;
  /** Engine's time, epoch ms with fractions (from timeNano). */
  readonly at: number;
  readonly attributes: Readonly<Record<string, string>>;
};

/** Where a member's port is reached from here. For `exec` it is a local listener tunnelled into the container. */
export type Endpoint = {
  readonly via: Via;
  readonly host: string;
  readonly port: number;
  /** For `ssh`: where it leads on the far machine. */
  readonly there?: Endpoint;
  /** Absent: TLS is used where the member has it, and is not verified. */
  readonly ssl?: SslPolicy;
};

/** How connections to an endpoint are secured. */
export type SslPolicy = {
  readonly mode: SslMode;
  /** The PEM texts of the trusted CAs, or `system`. Absent: certificates are not verified. Empty: none is accepted. */
  readonly ca?: readonly string[];
  /** With `verify-full`, the certificate must be for one of these. */
  readonly hostNames: readonly string[];
  /** The mode requires TLS, but nothing says that the member has it. */
  readonly isTlsAssumed?: true;
};

export type Credentials = { readonly username: string | null; readonly password: string | null };

/** One that a member's own configuration has, to be shown where clients are asked for theirs; `files`: where it lies there. */
export type Certificate = {
  readonly cert: string;
  readonly key: string;
  readonly files: { readonly cert: string; readonly key: string };
};

/** Whether there is TLS, or with which certificate of our own. */
export type Tls = boolean | Certificate;

/** How to reach and talk to one member. Holds secrets. Comparable by JSON, so that a change is noticed. */
export type Access = {
  readonly member: Member;
  /** etcd client API, Patroni REST, Redis or Sentinel port; null: no way in is known. */
  readonly endpoint: Endpoint | null;
  readonly credentials: Credentials;
  /** Postgres behind a Patroni member. */
  readonly postgres: {
    readonly endpoint: Endpoint | null;
    readonly credentials: Credentials;
    readonly database: string;
    /** A pooler stands before it, which takes no options at the start, and may give each statement to another connection. */
    readonly pooled?: true;
    /** What it may ask for; whether it takes TLS at all it says itself. */
    readonly certificate?: Certificate;
  } | null;
  /** Whether the endpoint wants TLS. */
  readonly tls: Tls;
  /** The page there, of what is asked by HTTP and can be told to have it elsewhere. */
  readonly path?: string;
  /** What its configuration says and its answers do not; only its own system knows what that is. */
  readonly told?: object;
};

export type Discovered = {
  readonly topology: Topology;
  readonly access: readonly Access[];
  /** It is the stack that comes with paws-top. */
  readonly shipped?: true;
  /** A member may still show in what has just been started: when to look again, ms. */
  readonly againMs?: number;
};

export type UsageSampler = {
  /** No more often than that, where a sample is dear. */
  readonly everyMs?: number;
  /** Samples only these containers; rates come from the sample before. Never throws: a failed container is an Error. */
  sample(
    containers: readonly { readonly id: string; readonly pid: number | null }[],
  ): Promise<ReadonlyMap<string, UsageClaim | Error>>;
};

/** A container's place on one network, as it must be put back. */
export type NetworkSettings = {
  readonly network: string;
  /** Static addresses; null where the engine gave them. */
  readonly ipv4: string | null;
  readonly ipv6: string | null;
  /** Without the container's own short id, which the engine adds itself. */
  readonly aliases: readonly string[];
  readonly links: readonly string[];
};

/**
 * What changes a container. Each call resolves when the engine has done it, and throws StackError: `not-running` where the
 * container is not in the state that it takes (409), `rejected` where it does not exist.
 */
export type Control = {
  /** `signal`: SIGKILL when left out. Switches the restart policy off until the next start (moby daemon/kill.go). */
  kill(id: string, signal?: string): Promise<void>;
  /** `graceS`: seconds until SIGKILL; left out: as the container was configured. */
  stop(id: string, graceS?: number): Promise<void>;
  /** No error when it runs already. */
  start(id: string): Promise<void>;
  restart(id: string, graceS?: number): Promise<void>;
  pause(id: string): Promise<void>;
  unpause(id: string): Promise<void>;
  /** Where it is on its networks, as configured: also while it does not run. */
  networksOf(id: string): Promise<readonly NetworkSettings[]>;
  disconnect(id: string, network: string): Promise<void>;
  connect(id: string, settings: NetworkSettings): Promise<void>;
  /**
   * Runs a command in a throw-away container inside another's network namespace, with NET_ADMIN and NET_RAW and nothing
   * else; resolves with its exit code and output. The helper is removed whatever happens. The id `host` is the machine's own.
   */
  runBeside(
    id: string,
    helper: { readonly image: string; readonly argv: readonly string[]; readonly project: string },
  ): Promise<{ readonly exitCode: number; readonly output: string }>;
  /** Sends a command into a container and waits for its end; `user`: as this one, `0` or `UID:GID`, whatever the image says. */
  command(
    id: string,
    argv: readonly string[],
    options?: { readonly user?: string },
  ): Promise<{ readonly exitCode: number; readonly output: string }>;
};

/** Which lines of a log are asked for. Moments are `SECONDS.NANOSECONDS` since the epoch, and both belong to it. */
export type LogRange = {
  /** The stream goes on until the container ends. */
  readonly follow?: boolean;
  readonly since?: string;
  readonly until?: string;
  /** So many lines from the end; all when left out. Taken before `since` is. */
  readonly tail?: number;
};

export type LogStream = {
  /** Each line, or part of one, behind its stamp, RFC 3339 with nanoseconds and a space. */
  readonly stream: Readable;
  /** In frames that tell stdout from stderr; false where the container has a terminal. */
  readonly framed: boolean;
  /** Parts of a long line have each a stamp of their own (Podman), not that of the first. */
  readonly stampsParts: boolean;
};

export type ExecOptions = {
  /** Beside the container's own; secrets belong here, since a command line is for everybody to read. */
  readonly env?: Readonly<Record<string, string>>;
  /** Is handed what it writes to stderr; dropped without. */
  readonly onStderr?: (text: Buffer) => void;
  /** Is told the exit code before the stream ends. */
  readonly onExit?: (exitCode: number) => void;
};

/** How far another clock is ahead of ours, and how far off that may be: half of what asking took, ms. */
export type Skew = { readonly ms: number; readonly halfTripMs: number };

/** One of several hosts: since when it answers or does not, epoch ms, and why not. */
export type HostView = { readonly name: string; readonly since: number; readonly problem: Problem | null };

/** The engines behind one that joins several. */
export type Hosts = {
  views(): readonly HostView[];
  /** The one that has a container that was listed, whether it answers now or not. */
  of(containerId: string): Engine | null;
  /** @throws StackError where one does not answer */
  all(): Promise<readonly Engine[]>;
  at(address: string): Promise<Engine | null>;
};

/** What is different about containers that are tasks of a swarm. */
export type Swarm = {
  has(containerId: string): boolean;
  /** Why a fault of this kind can't be done to it, or not be undone; null: it can. */
  refusal(containerId: string, deed: string): string | null;
  /** For a port that no connected engine publishes. Addresses on an overlay network can be dialled from inside it only. */
  endpoint(details: ContainerDetails, port: number): Promise<Endpoint | null>;
};

/** The container engine. Every call has a deadline and throws StackError; none retries. */
export type Engine = {
  /** `unix:///var/run/docker.sock`, `tcp://…`: what it is connected to. */
  readonly address: string;
  /** Whether containers' processes and cgroups are this machine's. */
  readonly local: boolean;
  readonly machine: EngineMachine;
  readonly hosts?: Hosts;
  /** Of a single engine in swarm mode. */
  readonly node?: { readonly id: string; readonly manages: boolean; readonly docker: Docker };
  readonly swarm?: Swarm;
  /** Variables that point the docker and podman commands at it. */
  clientEnvironment(): Promise<Readonly<Record<string, string>>>;
  /** Members that were told instead of found: there are no containers. */
  readonly listed?: ProjectFile;
  /** Containers' addresses lie in a network namespace of their own and can't be dialled from here. */
  readonly rootless?: boolean;
  /** `Docker 20.10.24`. */
  version(): Promise<string>;
  /** Of the engine's clock, by which it stamps events and containers; 0 where it is the same one. */
  skew(): Promise<Skew>;
  /** Cheap proof of life, for an engine that hangs without closing its socket. */
  ping(): Promise<void>;
  /** All containers, running or not. */
  list(): Promise<readonly ContainerDetails[]>;
  /** Whether a Compose project has a volume here. Only on a single engine. */
  hasVolumes?(project: string): Promise<boolean>;
  /** null when it no longer exists. */
  inspect(id: string): Promise<ContainerDetails | null>;
  /**
   * Container events from now on; `opened` is called once the stream stands, and again where some may have been
   * missed. Ends by throwing when the stream is lost.
   */
  events(signal: AbortSignal, opened: () => void): AsyncIterable<EngineEvent>;
  /** Those of the past that the engine still knows (Docker keeps 256, of health checks too), between moments in epoch ms. */
  happened(since: number, until: number): Promise<readonly EngineEvent[]>;
  /** A process in the container with its stdio as one stream. */
  exec(id: string, argv: readonly string[], options?: ExecOptions): Promise<Duplex>;
  /** What runs in it now. */
  processes(container: { readonly id: string; readonly pid: number | null }): Promise<readonly Process[]>;
  /** TCP ports on which somebody in the container listens for others; none where that can't be read. */
  listening(container: { readonly id: string; readonly pid: number | null }): Promise<readonly number[]>;
  /** Whom it talks to by TCP, `172.28.2.1:5432`, once for each connection; nobody where that can't be read. */
  peers(container: { readonly id: string; readonly pid: number | null }): Promise<readonly string[]>;
  /** A file's text from the container, at most 1 MiB. */
  readFile(id: string, path: string): Promise<string>;
  /** The names in a folder of the container, running or not. Throws StackError `rejected` where it is missing or too large. */
  listFolder?(id: string, path: string): Promise<readonly string[]>;
  /** What a container wrote, running or not. `signal` ends the stream. Throws StackError, `rejected` where it can't be read. */
  logs(id: string, range: LogRange, signal: AbortSignal): Promise<LogStream>;
  usage(): UsageSampler;
  readonly control: Control;
  close(): void;
};
