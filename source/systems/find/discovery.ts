import { debug } from '../../base/debug.ts';
import { fallbackOnStackError } from '../../base/errors.ts';
import { hostOfAddress } from '../../base/members.ts';
import { createReplicaNamer, displayName } from '../../base/replicas.ts';
import {
  type Container,
  type ContainerRole,
  compareByName,
  type Member,
  type SystemName,
  serviceWithHostSuffix,
} from '../../base/topology.ts';
import type { ConfiguredConnectionSettings, ProjectFile, SslSettings } from '../../config/project-file.ts';
import type { Credentials, DiscoveredStack, MemberAccess, TlsSetting } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import { openInnerEndpoint } from '../../platform/inner-endpoints.ts';
import type { Endpoint, Platform } from '../../platform/platform.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import {
  collectMemberAliases,
  createSharedNetworkResolver,
  disambiguateAliases,
  type MemberNetworkPlacement,
  type NetworkedContainer,
} from './aliases.ts';
import { configWithoutFiles, pruneConfigCache, readMemberConfig } from './config.ts';
import { logChangedLogins, logContainerSettings, logContainers } from './describe.ts';
import { type ListenConfig, type MemberConfig, noCredentials, withOwnPostgres } from './discovery-types.ts';
import { inheritCredentials } from './inherit-credentials.ts';
import { findInnerEndpoint } from './inner-listener.ts';
import { listInstancePorts } from './instances.ts';
import { type MemberTlsPolicies, resolveMemberTlsPolicies } from './member-policies.ts';
import { applyPortChecks, checkPublishedPorts } from './port-checks.ts';
import { applyListenOverrides, findListenOverrides, findServiceConfig } from './project-config.ts';
import { findPublishedPorts } from './published-ports.ts';
import { colocatedSystems } from './recognise.ts';
import { fallbackServerTrust, withholdPasswordsIfUnverified } from './server-trust.ts';
import { usesTls, withSslPolicy } from './ssl-policy.ts';
import { type ContainerGroup, findStack } from './stacks.ts';
import { isRecentlyStarted } from './start-cache.ts';
import { assignClusters, type MemberClusterConfig } from './stores.ts';

// Discovery chooses one stack among the containers, and reads each member's configuration to build its "access": the
// endpoint, login and TLS settings with which it is queried. It then fills in missing passwords from other members,
// adds placeholders for missing services, and gives the members unique aliases and their clusters.

/** The services that get a row even without a container. Such a service is missing, unless it `isNotStarted`. */
export type ExpectedServices = {
  readonly profile: string | null;
  readonly expected: readonly {
    readonly service: string;
    readonly role: ContainerRole;
    readonly isNotStarted?: boolean;
  }[];
};

type Options = {
  /** The Compose project; null selects the only one with members. */
  readonly project: string | null;
  readonly expectedServices?: ExpectedServices | null;
  readonly projectFile?: ProjectFile | null;
  /** Ask a member which of several logins in its configuration is right. Otherwise the likeliest is used. */
  readonly triesLogins?: boolean;
};

/** Builds the topology and each member's connection details from the engine's containers. Repeated calls are cheap. */
export async function discoverTopology(
  platform: Platform,
  allContainers: readonly ContainerDetails[],
  { project, expectedServices = null, projectFile = null, triesLogins = false }: Options,
): Promise<DiscoveredStack> {
  pruneConfigCache(platform, allContainers);
  const group = withoutReplaced(findStack(allContainers, project));
  if (debug !== null) logContainers(debug, allContainers, group, project);

  const replicaOf = createReplicaNamer(group.containers.map(({ details }) => details.container));
  const discovered: { readonly details: ContainerDetails; readonly access: MemberAccess }[] = [];
  const placements = new Map<string, MemberPlacement>();
  // The remote members whose files could not be read. Those may name a CA, so an unverified server gets no password.
  const unreadRemote = new Set<string>();
  // Whether a container that has just started has yet to confirm its login or its port.
  let isAnyUnconfirmed = false;
  const networkOf = createSharedNetworkResolver(allContainers);

  const definitions = group.containers.flatMap(listSystemsInContainer).flatMap(({ details, role, main }) => {
    // Scaled services keep their container names, because member names appear in JSON output and metric labels.
    const isScaled = replicaOf(details.container).replica !== undefined;
    const baseName = isScaled ? details.container.name : displayName(details.container);
    const member =
      role === main
        ? defineMainMember(role, baseName, details, projectFile)
        : defineColocatedMember(role, baseName, projectFile);
    return splitIntoInstances(member, details).map((definition) => ({ details, definition }));
  });
  await Promise.all(
    definitions.map(async ({ details, definition }) => {
      const resolved = await resolveAccess(platform, networkOf(details), definition);
      if (resolved === null) return;

      const { placement, hasUnreadRemoteFiles, logins } = resolved;
      let choice = { access: resolved.access, isDecided: true };
      if (triesLogins && logins.length > 1) {
        const { chooseLogin } = await import('./choose-login.ts');
        choice = await chooseLogin(platform, details, resolved.access, logins);
      }

      const { access, isDecided } = choice;
      const isUnconfirmed = !isDecided || resolved.isPortGuessed;
      if (isUnconfirmed && isRecentlyStarted(details.container, startupMs)) isAnyUnconfirmed = true;
      if (hasUnreadRemoteFiles) unreadRemote.add(memberKey(access.member));
      discovered.push({ details, access });
      placements.set(memberKey(access.member), placement);
    }),
  );

  const withInheritedLogins = await inheritCredentials(platform, discovered);
  const finalAccess = withInheritedLogins.map((entry) =>
    unreadRemote.has(memberKey(entry.member)) ? withholdPasswordsIfUnverified(entry) : entry,
  );
  if (debug !== null) logChangedLogins(debug, discovered, finalAccess);

  const missing = createMissingPlaceholders(group, expectedServices);
  const members = [...discovered.map(({ access }) => access.member), ...missing.members].sort(bySystemAndName);
  const placementOf = (member: Member) => placements.get(memberKey(member)) ?? unknownPlacement;
  const disambiguated = disambiguateAliases(members, placementOf);
  const clusterMembers = assignClusters(disambiguated, (member) => placementOf(member).cluster, allContainers);

  const accessByMember = new Map(finalAccess.map((entry) => [memberKey(entry.member), entry]));
  const present = group.containers.map(({ details, role }) => ({
    ...details.container,
    ...replicaOf(details.container),
    ...findPublishedPorts(details),
    role,
  }));
  const containers = [...present, ...missing.containers].sort(compareByName);

  const stack = {
    topology: { stack: group.name, profile: expectedServices?.profile ?? null, containers, members: clusterMembers },
    access: clusterMembers.map((member) => ({ ...(accessByMember.get(memberKey(member)) ?? noAccess), member })),
    ...(unreadRemote.size > 0 || isAnyUnconfirmed ? { rediscoverAfterMs: rediscoveryDelayMs } : {}),
  };
  const memberContainers = new Set(discovered.map(({ details }) => details));
  return applyPortChecks(stack, await checkPublishedPorts(platform, [...memberContainers]));
}

/**
 * While a member's passwords are withheld, or its login or port is unconfirmed, discovery is repeated after this delay
 * instead of at the next engine event.
 */
const rediscoveryDelayMs = 2_000;
/** How long a new container may take to start its server. */
const startupMs = 120_000;

/**
 * Where a member is on the network, and which cluster its configuration names. Aliases and clusters derive from it.
 * `shared` means that other containers or servers have the same addresses, as with `network_mode: host`.
 */
type MemberPlacement = MemberNetworkPlacement & { readonly cluster: MemberClusterConfig | undefined };
type ResolvedAccess = {
  readonly access: MemberAccess;
  readonly placement: MemberPlacement;
  /** The member is on a remote engine, and its configuration files could not be read. */
  readonly hasUnreadRemoteFiles: boolean;
  /** The server does not listen yet, and its port is unconfirmed: it comes from a variable, or no route leads to it. */
  readonly isPortGuessed: boolean;
  /** The logins to choose from; empty if the project file names one. */
  readonly logins: readonly Credentials[];
};

/** Lists every system that runs in a container, the main one first. */
function listSystemsInContainer({ details, role: main }: ContainerGroup['containers'][number]) {
  if (main === null || main === 'backend') return [];
  return [main, ...colocatedSystems(details, main)].map((role) => ({ details, role, main }));
}

const unknownPlacement: MemberPlacement = { port: null, shared: false, cluster: undefined };
const noAccess = { endpoint: null, credentials: noCredentials, postgres: null, tls: false };

const memberKey = ({ system, container, name }: Member) => `${system} ${container} ${name}`;

function bySystemAndName(a: Member, b: Member): number {
  if (a.system === b.system) return compareByName(a, b);
  return a.system < b.system ? -1 : 1;
}

/** A member, and what the project file says about it. */
type MemberDefinition = {
  readonly system: SystemName;
  readonly name: string;
  /** The project file's ports and logins: `own` for the member's own port, and `postgres` for its PostgreSQL. */
  readonly overrides: ReturnType<typeof findListenOverrides>;
  /** `settings` is the member's entry in the project file, and `defaults` is that file's top level. */
  readonly settings: ConfiguredConnectionSettings | undefined;
  readonly defaults: SslSettings | undefined;
  /** Other servers of its system run in its container, and may reach it over the loopback. */
  readonly sharesLoopback?: true;
};

/** Several servers of one system in a container are named by their ports. A port in the project file selects one. */
function splitIntoInstances(member: MemberDefinition, details: ContainerDetails): readonly MemberDefinition[] {
  const { system, name, overrides } = member;
  const ports = overrides.own?.port === undefined ? listInstancePorts(system, details) : [];
  if (ports.length === 0) return [member];
  return ports.map((port) => ({
    ...member,
    name: `${name}:${port}`,
    overrides: { ...overrides, own: { credentials: {}, ...overrides.own, port } },
    sharesLoopback: true,
  }));
}

/** A container may run several systems. The main one gets its name, and its settings from the project file. */
function defineMainMember(
  system: SystemName,
  name: string,
  details: ContainerDetails,
  projectFile: ProjectFile | null,
): MemberDefinition {
  return {
    system,
    name,
    overrides: findListenOverrides(projectFile, details),
    settings: projectFile === null ? undefined : findServiceConfig(projectFile, details)?.settings,
    defaults: projectFile?.ssl,
  };
}

function defineColocatedMember(
  system: SystemName,
  mainName: string,
  projectFile: ProjectFile | null,
): MemberDefinition {
  return { system, name: `${mainName}-${system}`, overrides: {}, settings: undefined, defaults: projectFile?.ssl };
}

/** Builds a member's connection details. Null if it has no monitoring endpoint, like a proxy without a stats page. */
async function resolveAccess(
  platform: Platform,
  { details, shared }: NetworkedContainer,
  member: MemberDefinition,
): Promise<ResolvedAccess | null> {
  const { system, name, overrides, settings, defaults, sharesLoopback = shared } = member;
  const { discovery }: System = systems[system];
  // If a file cannot be read right now, keep the member, although its password may then be unknown.
  const fallback = configWithoutFiles(details, discovery);
  const config = await readMemberConfig(platform, details, discovery).catch(fallbackOnStackError(fallback));
  const isConfigUnread = config === fallback;

  const containerListenConfig = resolveListenConfig(system, config, shared);
  const listenConfig =
    containerListenConfig === null ? null : applyListenOverrides(containerListenConfig, overrides.own);
  if (debug !== null) logContainerSettings(debug, member, { details, config, own: containerListenConfig });
  if (listenConfig === null && !isConfigUnread) return null;

  const configuredPostgres = discovery.postgres?.(config);
  const postgres = configuredPostgres && applyListenOverrides(configuredPostgres, overrides.postgres);

  const { machine, local } = platform.hosts?.of(details.container.id) ?? platform;
  const hostAddresses = [machine.name, 'host.docker.internal', ...machine.addresses];
  const aliases = collectMemberAliases(system, details, config, hostAddresses);
  const policies = await resolveMemberTlsPolicies({
    discovery,
    settings,
    defaults,
    hasTls: Boolean(listenConfig?.tls),
    servers: isConfigUnread ? await fallbackServerTrust(discovery, fallback) : config.servers,
    // Accept any of the member's names, because its certificate was not issued for a published port or a tunnel.
    hostNames: [...new Set([...aliases.map(hostOfAddress), 'localhost', '127.0.0.1'])],
  });

  const access = await buildAccess(
    platform,
    { details, shared },
    {
      member: {
        name,
        system,
        container: details.container.name,
        aliases,
        ...findLocalSettings(discovery, config),
        ...toDeclaredSetField(discovery.declaredSet?.(config, { name, argv: details.argv })),
      },
      settings,
      config,
      listenConfig,
      postgres,
      policies,
    },
  );
  const placement = {
    port: listenConfig?.port ?? null,
    shared: sharesLoopback,
    cluster: discovery.cluster?.(config),
  };
  const completed = discovery.isPostgresServer ? withOwnPostgres(access, settings?.database) : access;

  const expectsCustomPort = (listenConfig?.likelyPort ?? discovery.port) !== discovery.port;
  const hasLoginOverride = (port: 'own' | 'postgres'): boolean =>
    Object.keys(overrides[port]?.credentials ?? {}).length > 0;
  // A login in the project file is the user's choice, so no other login or route is tried.
  const mayTryLogins = !isConfigUnread && !hasLoginOverride('own') && !details.origin.isShipped;
  const hasConfiguredLogin = hasLoginOverride('own') || hasLoginOverride('postgres');
  const peerEndpoint = hasConfiguredLogin ? null : await findPeerEndpoint(platform, details, completed);

  return {
    access: peerEndpoint === null ? completed : { ...completed, peerEndpoint },
    logins: mayTryLogins ? (discovery.logins?.candidates(config) ?? []) : [],
    isPortGuessed: (expectsCustomPort || access.endpoint === null) && config.listening?.length === 0,
    placement,
    hasUnreadRemoteFiles: isConfigUnread && !local && !details.origin.isShipped,
  };
}

const toDeclaredSetField = (declaredSet: readonly string[] = []): Pick<Member, 'declaredSet'> =>
  declaredSet.length === 0 ? {} : { declaredSet };

/** Returns the settings that the member is started with, if there are any, or if the path of their file is known. */
function findLocalSettings(discovery: System['discovery'], config: MemberConfig): Pick<Member, 'localSettings'> {
  const localSettings = discovery.localSettings?.(config);
  return localSettings?.names.length || localSettings?.source?.startsWith('/') ? { localSettings } : {};
}

type AccessParts = {
  readonly member: Member;
  readonly settings: ConfiguredConnectionSettings | undefined;
  readonly config: MemberConfig;
  readonly listenConfig: ResolvedListenConfig | null;
  readonly postgres: (ListenConfig & { readonly port: number; readonly database: string }) | undefined;
  readonly policies: MemberTlsPolicies;
};

/** Asks the platform for the endpoints of a member's ports, and adds the logins and TLS settings. */
async function buildAccess(
  platform: Platform,
  networked: NetworkedContainer,
  { member, settings, config, listenConfig, postgres, policies }: AccessParts,
): Promise<MemberAccess> {
  const { discovery }: System = systems[member.system];
  const isSecured = usesTls(policies.own, Boolean(listenConfig?.tls));
  const isPortInProjectFile = settings?.port !== undefined;
  const tlsPort = isSecured && !isPortInProjectFile ? listenConfig?.tlsPort : undefined;
  const port = tlsPort ?? listenConfig?.port;
  const protocol = isSecured ? undefined : discovery.protocol;
  const { details } = networked;

  async function findEndpoint(ownPort: number): Promise<Endpoint | null> {
    // A port that is bound to the container's loopback address can be reached only from inside the container.
    if (listenConfig?.isLoopback && details.container.network !== 'host' && !isPortInProjectFile)
      return (await openInnerEndpoint(platform, details, ownPort)) ?? platform.endpoint(details, ownPort, protocol);

    const inner = await findInnerEndpoint(platform, networked, ownPort, discovery.socket?.(config, ownPort));
    // Undefined means that the usual route applies, whereas null means that there is no route.
    return inner === undefined ? platform.endpoint(details, ownPort, protocol) : inner;
  }

  return {
    member,
    endpoint: port === undefined ? null : withSslPolicy(await findEndpoint(port), policies.own),
    credentials: listenConfig?.credentials ?? noCredentials,
    postgres:
      postgres === undefined
        ? null
        : {
            endpoint: withSslPolicy(await platform.endpoint(details, postgres.port), policies.postgres),
            credentials: postgres.credentials,
            database: postgres.database,
            ...(config.certificates?.postgres === undefined ? {} : { certificate: config.certificates.postgres }),
          },
    // The project file may enable TLS without naming a certificate.
    tls: isSecured && (config.certificates?.own ?? true),
    ...(details.origin.manager !== undefined && { manager: details.origin.manager }),
    ...(details.origin.operatorSettings !== undefined && { operatorSettings: details.origin.operatorSettings }),
    ...(listenConfig?.path === undefined ? {} : { path: listenConfig.path }),
    ...(listenConfig?.configured === undefined ? {} : { configured: listenConfig.configured }),
  };
}

/** While Compose or Swarm replaces a container, the old and the new one briefly coexist. Keeps only the newer one. */
function withoutReplaced({ name, containers }: ContainerGroup): ContainerGroup {
  const newestBySlot = new Map<string, ContainerGroup['containers'][number]>();
  const startTimeOf = (entry: ContainerGroup['containers'][number]) => entry.details.container.startedAt ?? 0;
  for (const entry of containers) {
    const slot = slotOf(entry.details);
    const other = newestBySlot.get(slot);
    if (other === undefined || startTimeOf(entry) > startTimeOf(other)) newestBySlot.set(slot, entry);
  }
  return { name, containers: [...newestBySlot.values()] };
}

/** A container and its replacement share a slot: the service and replica number, or else a name that is reused. */
function slotOf({ container, origin }: ContainerDetails): string {
  const service = serviceWithHostSuffix(container);
  if (service !== null && origin.replicaNumber !== undefined) return `${service} ${origin.replicaNumber}`;
  return origin.isReplaceable ? container.name : container.id;
}

function createMissingPlaceholders(group: ContainerGroup, expectedServices: ExpectedServices | null) {
  const present = new Set(group.containers.map(({ details }) => details.container.service));
  const absent = (expectedServices?.expected ?? []).filter(({ service }) => !present.has(service));

  const containers: Container[] = [];
  const members: Member[] = [];
  for (const { service, role, isNotStarted } of absent) {
    const containerName = `${group.name}-${service}-1`;
    containers.push({
      ...missingContainer(containerName, service, group.name, role),
      ...(isNotStarted && { isNotStarted }),
    });
    if (role !== null && role !== 'backend' && !isNotStarted)
      members.push({ name: service, system: role, container: containerName, aliases: [service.toLowerCase()] });
  }
  return { containers, members };
}

function missingContainer(name: string, service: string, project: string, role: ContainerRole): Container {
  return {
    id: '',
    name,
    service,
    project,
    image: '',
    role,
    state: 'missing',
    health: 'none',
    restarts: 0,
    exitCode: null,
    startedAt: null,
    memoryLimitBytes: null,
  };
}

type ResolvedListenConfig = Omit<ListenConfig, 'port' | 'tls'> & { readonly port: number; readonly tls: TlsSetting };

/**
 * Determines the port on which a member is queried: the configured port, else the likely or the default port, else the only
 * listening port. Null if it has no endpoint. Exposed ports are ignored because they may belong to another program, and so are
 * listening ports in a shared network namespace, such as the host's.
 */
export function resolveListenConfig(
  system: SystemName,
  config: MemberConfig,
  shared = false,
): ResolvedListenConfig | null {
  const { discovery }: System = systems[system];
  const configured = discovery.listenConfig(config);
  if (configured === null) return null;

  const tls = configured.tls && (config.certificates?.own ?? true);
  const likelyPort = configured.likelyPort ?? discovery.port;
  const port = configured.port ?? (shared ? likelyPort : chooseListeningPort(discovery, config, likelyPort));
  return { ...configured, tls, port };
}

function chooseListeningPort(
  { port: defaultPort, postgres }: System['discovery'],
  config: MemberConfig,
  likelyPort: number,
): number {
  const { listening = [] } = config;
  if (listening.includes(likelyPort)) return likelyPort;
  if (listening.includes(defaultPort)) return defaultPort;

  // The server listens on none of the expected ports. Rule out those of other programs, and see if one is left.
  const reservedPorts = [
    postgres?.(config).port,
    ...Object.values<System>(systems)
      .filter(({ discovery }) => !discovery.isPostgresServer)
      .map(({ discovery }) => discovery.port),
  ];
  const [firstPort, ...otherPorts] = listening.filter((candidate) => !reservedPorts.includes(candidate));
  return firstPort !== undefined && otherPorts.length === 0 ? firstPort : likelyPort;
}

/**
 * Finds a route to PostgreSQL's Unix socket, where peer authentication admits the superuser without a password. An
 * operator may publish only an application's login, which sees neither standbys nor waiting commits. Returns null if
 * the superuser's password is known, or if there is no such route.
 */
async function findPeerEndpoint(
  platform: Platform,
  details: ContainerDetails,
  { postgres }: MemberAccess,
): Promise<Endpoint | null> {
  if (postgres === null || platform.peerEndpoint === undefined) return null;

  const { username, password } = postgres.credentials;
  const hasSuperuserPassword = (username ?? 'postgres') === 'postgres' && password !== null;
  return hasSuperuserPassword ? null : platform.peerEndpoint(details);
}
