/** How to connect to each member. These types hold passwords, so they are kept apart from snapshots and reports. */
import type { Member, Topology } from '../base/topology.ts';
import type { ProjectFile } from '../config/project-file.ts';
import type { OperatorSettings } from '../platform/container.ts';
import type { Endpoint } from '../platform/platform.ts';

export type Credentials = {
  readonly username: string | null;
  readonly password: string | null;
  /** No password may be sent, because the server cannot be verified yet. */
  readonly isWithheld?: true;
};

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
    /** The password is an application's, so it is never sent in cleartext without TLS, and is retried rarely. */
    readonly isApplicationLogin?: true;
    /** The statements are sent as they are, and logged like any client's. Otherwise they are kept out of the log. */
    readonly isLogged?: true;
    /** The server's own address, if `endpoint` is another route to it. Its shutdown ends the sessions on both. */
    readonly server?: Endpoint;
    /** The client certificate, in case the server requests one. TLS support itself is negotiated with the server. */
    readonly certificate?: ClientCertificate;
  } | null;
  /** Leads to PostgreSQL's Unix socket, where the role `postgres` needs no password. Absent if its password is known. */
  readonly peerEndpoint?: Endpoint;
  /** The host ports that its container publishes, but that may lead to another program. */
  readonly unusablePorts?: readonly number[];
  /** Whether the endpoint requires TLS. */
  readonly tls: TlsSetting;
  /** The operator that manages the member, if the platform knows one. */
  readonly manager?: string;
  readonly operatorSettings?: OperatorSettings;
  /** The URL path, for systems that are queried over HTTP at a configurable path. */
  readonly path?: string;
  /** System-specific settings that are in the member's configuration but not in its responses. */
  readonly configured?: object;
};

/** The result of one discovery: the containers and members, how to reach them, and the project file's settings. */
export type DiscoveredStack = {
  readonly topology: Topology;
  readonly access: readonly MemberAccess[];
  readonly logins?: ProjectFile['logins'];
  readonly commands?: ProjectFile['commands'];
  /** The project file's `client-probes`. If it is false, entry points are not probed with new connections. */
  readonly probesClients?: boolean;
  /** The codes of the findings and the ids of the checks that the project file turns into notes. */
  readonly accepted?: ProjectFile['accepted'];
  /** Set for the stack that is included with paws-top. */
  readonly shipped?: true;
  /** The folder of the project's Compose files, if they are the user's and are on this machine. */
  readonly folder?: string;
  /** Set for the screen if the project belongs to this other folder, so that a command would refuse to change it. */
  readonly otherFolder?: string | null;
  /** The delay before repeating discovery, because a member may still appear in a container that has just started. */
  readonly rediscoverAfterMs?: number;
  /** Whether the project's files call for another discovery. It is cheap enough to call every second. */
  readonly isOutdated?: () => boolean;
  /** Resolves when the containers have been compared with the files. The next discovery has the result. */
  readonly comparing?: Promise<void>;
};
