import type { LocalSettings, SystemName } from '../../base/topology.ts';
import type { ConfiguredConnectionSettings, ListedMember, ProjectFile } from '../../config/project-file.ts';
import type { StartAddress } from '../../config/start-address.ts';
import type { ClientCertificate, Credentials, MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { ProgramCommand } from './command.ts';

// In these types, `own` refers to the member's own port, such as Patroni's REST API, and `postgres` to the port of the
// PostgreSQL server that the member manages.

/** A member's configuration, collected from its arguments, environment and files. Contains secrets. */
export type MemberConfig = {
  readonly args: readonly string[];
  /** The environment. If `NAME_FILE` points to a secret file, `NAME` holds the content of that file. */
  readonly env: Readonly<Record<string, string>>;
  /** The parsed configuration file: a tree for YAML, directive → value for line formats; null if none could be read. */
  readonly file: Readonly<Record<string, unknown>> | null;
  /** Certificates from the member's configuration that we can present as client certificates. */
  readonly certificates?: Readonly<Partial<Record<'own' | 'postgres', ClientCertificate>>>;
  /** The CAs with which we can verify the member's own certificates; absent if its files were not examined. */
  readonly servers?: ServerTrust;
  /** The listening ports in the container; absent if the configuration specifies the port. */
  readonly listening?: readonly number[];
};

/** Reads a text file from the container, relative to its working directory; null if it does not exist. */
export type ReadContainerFile = {
  (path: string): Promise<string | null>;
  /** Lists the names in a directory; empty if it does not exist. */
  list?(path: string): Promise<readonly string[]>;
};

/** The ports on which a member's configuration enables TLS, each with the CAs that verify the server, if any. */
export type ServerTrust = Readonly<Partial<Record<'own' | 'postgres', { readonly ca: readonly string[] | undefined }>>>;

/** Describes how to recognise a system's members among containers, and how to connect to them. */
export type DiscoveryRules = {
  /** Whether the command (without `.py` or `.sh`) is this system's program. A match is conclusive. */
  matchesCommand(command: ProgramCommand): boolean;
  /** Whether the command runs a server only for its own use, so that the container is no member. */
  isAuxiliary?(command: ProgramCommand): boolean;
  /** Words that identify this system if one of them is a part of the image's name. */
  readonly imageKeywords: readonly string[];
  /** Checks for other evidence, such as an environment variable that only this system reads. */
  matchesClues?(clues: DiscoveryClues): boolean;
  /** A combination of ports that is specific to this system; the last resort, for custom images. */
  readonly ports?: readonly number[];

  /** Set if the system reads settings from environment variables, including any that an entrypoint script adds. */
  readonly readsEnvironment?: true;
  /** Set if the program overwrites its arguments in the process list. */
  readonly replacesProcessTitle?: true;
  /** Finds and parses the configuration file; null if there is none or it is not needed (each read costs about 45 ms). */
  readConfigFile(given: Omit<MemberConfig, 'file'>, read: ReadContainerFile): Promise<MemberConfig['file']>;
  /** Returns the member's names within its cluster, and the host names that it advertises. */
  names(config: MemberConfig): readonly (string | null)[];
  /** Returns the configured cluster name, and where the cluster's state is stored. */
  cluster?(config: MemberConfig): { readonly name: string | null; readonly store?: ConfiguredStore };
  /** Lists the names of the settings that the member is started with, so that a fix can say where to change one. */
  localSettings?(config: MemberConfig): LocalSettings;
  /** Lists the servers that the configuration declares as one cluster, including `member.name` if it belongs to it. */
  declaredSet?(
    config: MemberConfig,
    member: { readonly name: string; readonly argv: readonly string[] },
  ): readonly string[];
  /** For a server that may run several times in one container: the port that its arguments or process title name. */
  instancePort?(args: readonly string[]): number | null;
  /** The default for the member's own port. */
  readonly port: number;
  /** Paths of client certificates that the member and its PostgreSQL would accept; null if none is required. */
  certificates?(config: MemberConfig): Readonly<Record<'own' | 'postgres', CertificateFiles | null>>;
  /** The server certificates of the member's own port and of its PostgreSQL; null if TLS is off on that port. */
  serverFiles?(
    config: MemberConfig,
    read: ReadContainerFile,
  ): Promise<Readonly<Partial<Record<'own' | 'postgres', ServerTlsFiles | null>>>>;
  /** The protocol of the member's own port, if a platform can use the knowledge. */
  readonly protocol?: 'http';
  /** The member's own port speaks the PostgreSQL protocol, in which TLS is negotiated. */
  readonly speaksPostgres?: true;
  /** Given a CA, the system's own client (such as redis-cli) does not check the certificate's host name. */
  readonly ignoresCertificateNames?: true;
  /**
   * The member is a PostgreSQL server, so its own port is also `MemberAccess.postgres`. Other systems run such a server
   * too, so a container belongs to this system only if it belongs to no other.
   */
  readonly isPostgresServer?: true;
  /** Returns the port and credentials for querying the member; null if it has no monitoring endpoint. */
  listenConfig(config: MemberConfig): ListenConfig | null;
  /** Locates the member's Unix socket, for a system whose clients may connect without a network. */
  socket?(config: MemberConfig, port: number): UnixSocket;
  /** For a system whose images take the login from several places, of which only the server knows the right one. */
  readonly logins?: {
    /** Lists the logins in the container's own configuration, the likeliest first. */
    candidates(config: MemberConfig): readonly Credentials[];
    /** Logs in once. @throws StackError, `unauthorized` if the server rejects the login */
    verify(access: MemberAccess): Promise<unknown>;
  };
  /** Whether the member gives full access without authentication; omitted if unknown. */
  allowsUnauthenticated?(given: Pick<ContainerDetails, 'argv' | 'env'>): boolean;
  /** Lists the members registered in the system's store (such as etcd), with their settings as environment variables. */
  members?(access: readonly MemberAccess[]): Promise<readonly RegisteredMember[]>;
  /** Returns the credentials that the member uses for other members, each with the names or addresses they apply to. */
  peerCredentials?(config: MemberConfig): readonly InheritedCredentials[];
  /** Returns the hosts that a PostgreSQL server's configuration names, one of which may be its primary. */
  namedHosts?(details: ContainerDetails, config: MemberConfig | null): readonly string[];
  /** The PostgreSQL server behind the member, if it needs a separate connection. */
  postgres?(config: MemberConfig): ListenConfig & { readonly port: number; readonly database: string };
  /** How to find a cluster from an address with one of these schemes, without a container engine. */
  readonly start?: { readonly schemes: readonly string[]; load(): Promise<FindCluster> };
};

/** Returns null if the server belongs to another system with the same scheme. @throws StackError if no server answers */
export type FindCluster = (search: ClusterSearch) => Promise<ListedCluster | null>;
export type ListedCluster = Pick<ProjectFile, 'systems'> & { readonly name: string };
/** What a system needs in order to find a cluster from an address that the user gave. */
export type ClusterSearch = {
  readonly address: StartAddress;
  /** The earlier result, whose members are to be asked instead of `address`. */
  readonly known: ListedCluster | null;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Builds the connection details of a server that the search wants to ask. */
  accessOf(system: SystemName, member: ListedMember, settings: ConfiguredConnectionSettings): Promise<MemberAccess>;
  /** Finds the cluster of another system, such as the etcd that a Patroni configuration names. */
  findOther(address: StartAddress): Promise<ListedCluster>;
};

/** The service in which a cluster keeps its state, such as Patroni's etcd, according to a member's configuration. */
export type ConfiguredStore = {
  /** A system's name, if paws-top can monitor this kind of store. */
  readonly kind: string;
  /** Each is `host` or `host:port`. */
  readonly addresses: readonly string[];
  /** The one of `addresses` that the member serves itself. */
  readonly ownAddress?: string;
};

/** The paths of a certificate and its private key. `key` is null if the certificate file also contains the key. */
export type CertificateFiles = { readonly cert: string | null; readonly key: string | null };

/** The paths of a server's TLS files inside its container. */
export type ServerTlsFiles = {
  /** The certificate that the server presents. */
  readonly cert: string | null;
  /** The CA with which the server verifies its clients. It may have signed the server's certificate too. */
  readonly clientCa: string | null;
  /** The CA with which the member's own tools verify this server. */
  readonly serverCa?: string | null;
};

/** A member as its cluster's store lists it. `env` has its settings in the form of environment variables. */
export type RegisteredMember = {
  /** Unique within the system. */
  readonly name: string;
  readonly address: string;
  readonly env: Readonly<Record<string, string>>;
};

/** The login with which one member connects to others, which paws-top may use for the members at these addresses. */
export type InheritedCredentials = {
  readonly system: SystemName;
  readonly addresses: readonly string[];
  readonly credentials: Credentials;
};

/** Evidence that is used when the program does not identify the system. `imageKeywords` are the parts of the image name. */
export type DiscoveryClues = Pick<ContainerDetails, 'argv' | 'env' | 'ports' | 'mounts'> & {
  readonly imageKeywords: readonly string[];
};

/** `path` is null if the server has no socket. */
export type UnixSocket = { readonly path: string | null; readonly isOnlyListener: boolean };

export type ListenConfig = {
  /** The port inside the container; null means the default. */
  readonly port: number | null;
  /** A port from a setting that the server may not have read. The ports on which it listens take precedence. */
  readonly likelyPort?: number | null;
  readonly tls: boolean;
  /** The port is bound to the container's loopback on purpose, because only monitoring uses it. */
  readonly isLoopback?: true;
  /** A TLS port in addition to a plaintext `port`; used when sslmode requires TLS. */
  readonly tlsPort?: number;
  /** May include a password that the member does not require; a probe that learns this should continue without it. */
  readonly credentials: Credentials;
  /** The URL path for members that are queried over HTTP; if omitted, the system's default is used. */
  readonly path?: string;
  /** Settings from the configuration file that the probe needs but cannot query. Contains no secrets. */
  readonly configured?: object;
};

export const noCredentials: Credentials = { username: null, password: null };

export const credentialsFromSettings = ({ user, password }: ConfiguredConnectionSettings): Credentials => ({
  username: user ?? null,
  password: password ?? null,
});

/** Completes the access to a member that is a PostgreSQL server itself. */
export const withOwnPostgres = (access: MemberAccess, database = 'postgres'): MemberAccess => ({
  ...access,
  postgres: { endpoint: access.endpoint, credentials: access.credentials, database },
});
