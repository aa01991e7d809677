/** Explains the decisions of discovery in the debug log. It names where a password came from, and never its value. */
import type { DebugLog } from '../../base/debug.ts';
import { isPublicVariable, mentionsSecret } from '../../base/redact/secret-words.ts';
import type { SystemName } from '../../base/topology.ts';
import type { StartAddress } from '../../config/start-address.ts';
import type { Credentials, DiscoveredStack, MemberAccess } from '../../model/access.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Endpoint } from '../../platform/platform.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import { extractCommands } from './command.ts';
import type { ListedCluster, MemberConfig } from './discovery-types.ts';
import { joinHostPort } from './ports.ts';
import type { findListenOverrides } from './project-config.ts';
import { recogniseContainer } from './recognise.ts';
import type { ContainerGroup } from './stacks.ts';

/** `project`: the stack that was asked for, if any. */
export function logContainers(
  log: DebugLog,
  all: readonly ContainerDetails[],
  chosen: ContainerGroup,
  project: string | null,
): void {
  const why = project === null ? 'it has the most members' : 'it was asked for, or chosen earlier';
  const choice = chosen.name === '' ? 'found no stack' : `watching the stack "${chosen.name}", because ${why}`;
  log.writeIfNew('discovery', `${choice}; containers seen: ${all.length}, in the stack: ${chosen.containers.length}`);

  for (const details of all) {
    const { name, image, state } = details.container;
    const decision = describeMembership(details, chosen);
    log.writeIfNew('discovery', `container ${name} (image ${image}, ${state}): ${decision}`);
  }
}

function describeMembership(details: ContainerDetails, chosen: ContainerGroup): string {
  if (details.origin.isOneOff) return 'left out, because it is a one-off container, such as one of "compose run"';

  const { role, reason } = recogniseContainer(details);
  const { id, project } = details.container;
  const recognition = role === null ? `not a member, because ${reason}` : `recognised as ${role}, because ${reason}`;
  if (chosen.containers.some((entry) => entry.details.container.id === id))
    return role === null ? `${recognition} (${describeClues(details)})` : recognition;
  if (project === chosen.name) return `left out, because a newer container replaces it; ${recognition}`;

  const place = project === null ? 'no project' : `the project "${project}"`;
  return `left out, because it belongs to ${place}, outside the watched stack; ${recognition}`;
}

/** Names the programs without their arguments, which may be passwords. */
function describeClues({ argv, env, processes = [], ports }: ContainerDetails): string {
  const commands = [
    ...extractCommands(argv, env),
    ...processes.flatMap((process) => extractCommands(process.argv, {})),
  ];
  const programs = new Set(commands.map(({ program }) => program).filter((program) => /^[\w.-]+$/.test(program)));
  const programList = [...programs].join(', ') || 'unknown';
  const portList = ports.map(({ port }) => port).join(', ') || 'none';
  return `programs: ${programList}; ports: ${portList}`;
}

type ConfiguredMember = {
  readonly system: SystemName;
  readonly name: string;
  /** What the project file sets. */
  readonly overrides: ReturnType<typeof findListenOverrides>;
};
type ContainerSettings = {
  readonly details: ContainerDetails;
  readonly config: MemberConfig;
  /** What the container's configuration gives for the member's own port. */
  readonly own: { readonly port: number; readonly credentials: Credentials } | null;
};

/** Records where the port and the passwords of a member in a container came from. */
export function logContainerSettings(log: DebugLog, member: ConfiguredMember, settings: ContainerSettings): void {
  const { system, name, overrides } = member;
  const { config, own } = settings;
  const subject = `${system} member ${name}`;
  // Register the container's secrets, so that the log masks them. A variable that ends in FILE or METHOD holds none.
  for (const [variable, value] of Object.entries(config.env)) {
    if (mentionsSecret(variable) && !isPublicVariable(variable) && !/(FILE|METHOD)$/.test(variable)) log.hide(value);
  }

  const file = config.file === null ? 'no configuration file was read' : 'its configuration file was read';
  if (own === null) {
    log.writeIfNew('discovery', `${subject}: its settings have no port for monitoring, such as a stats page; ${file}`);
    return;
  }

  const port = overrides.own?.port ?? own.port;
  const source = overrides.own?.port === undefined ? describePortSource(config, port) : 'it is set in the project file';
  log.writeIfNew('route', `${subject}: using port ${port} in the container, because ${source}; ${file}`);
  log.writeIfNew(
    'login',
    `${subject}: ${describePasswordSource(settings, own.credentials, overrides.own?.credentials)}`,
  );

  const { discovery }: System = systems[system];
  const postgres = discovery.postgres?.(config).credentials;
  if (postgres === undefined) return;
  const postgresSource = describePasswordSource(settings, postgres, overrides.postgres?.credentials);
  log.writeIfNew('login', `the PostgreSQL of ${subject}: ${postgresSource}`);
}

/** The listening ports are looked up only if the settings name no port. */
function describePortSource({ listening }: MemberConfig, port: number): string {
  if (listening === undefined) return 'its settings or the default give it';
  const ports = `the container listens on ${listening.join(', ') || 'no port'}`;
  return listening.includes(port) ? ports : `it is the likeliest, although ${ports}`;
}

function describePasswordSource(
  { details, config }: ContainerSettings,
  { password }: Credentials,
  override: Partial<Credentials> | undefined,
): string {
  if (override?.password !== undefined) return 'the password is from the project file';
  if (password === null) return "found no password in the container's variables, arguments or files";

  const names = Object.keys(config.env).filter((name) => config.env[name] === password && mentionsSecret(name));
  const isFromFile = (name: string): boolean => !details.env[name] && `${name}_FILE` in config.env;
  const sources = names.map((name) => (isFromFile(name) ? `${name}_FILE` : name));
  if (sources.length > 0) return `the password is that of the container's variable ${sources.join(' and ')}`;
  const isInArguments = config.args.some((arg) => arg.includes(password));
  return `the password is from the container's ${isInArguments ? 'arguments' : 'configuration'}`;
}

/** Records the passwords that members have got from other members, or that are withheld. */
export function logChangedLogins(
  log: DebugLog,
  before: readonly { readonly access: MemberAccess }[],
  after: readonly MemberAccess[],
): void {
  for (const [index, access] of after.entries()) {
    const subject = describeMember(access);
    const logins = [access.credentials, access.postgres?.credentials];
    const earlier = [before[index]?.access.credentials, before[index]?.access.postgres?.credentials];
    if (logins.some((login) => login?.isWithheld))
      log.writeIfNew('login', `${subject}: no password is sent, because its TLS settings could not be read`);
    else if (logins.some((login, position) => login?.password !== earlier[position]?.password))
      log.writeIfNew('login', `${subject}: it lacked a password, and uses one from another member's configuration`);
  }
}

/** Records how each member will be queried. */
export function logMembers(log: DebugLog, { topology, access }: DiscoveredStack): void {
  for (const { credentials, postgres } of access) {
    log.hide(credentials.password);
    log.hide(postgres?.credentials.password);
  }

  const names = access.map(describeMember).sort();
  log.writeIfNew('discovery', `the members of "${topology.stack}": ${names.join(', ') || 'none'}`, 'members');
  for (const entry of access) {
    const subject = describeMember(entry);
    log.writeIfNew('route', `${subject}: ${describeAccess(entry)}`, subject);
  }
}

export const describeMember = ({ member }: MemberAccess): string => `${member.system} member ${member.name}`;

function describeAccess({ endpoint, credentials, postgres, tls }: MemberAccess): string {
  const mainPort = `${describeEndpoint(endpoint)}, ${tls ? 'with' : 'without'} TLS, ${describeLogin(credentials)}`;
  if (postgres === null) return mainPort;

  const database = `${describeEndpoint(postgres.endpoint)}, database ${postgres.database}`;
  const postgresText = `${database}, ${describeLogin(postgres.credentials)}`;
  const isPlainPostgres = endpoint !== null && postgres.endpoint === endpoint;
  return isPlainPostgres ? postgresText : `${mainPort}; its PostgreSQL: ${postgresText}`;
}

function describeEndpoint(endpoint: Endpoint | null): string {
  if (endpoint === null) return 'no route';
  const { host, port, via, remote, ssl } = endpoint;
  const target = remote === undefined ? '' : ` to ${joinHostPort(remote.host, remote.port)}`;
  const sslmode = ssl === undefined ? '' : `, sslmode ${ssl.mode}`;
  return `${joinHostPort(host, port)} (route: ${via}${target})${sslmode}`;
}

export function describeLogin({ username, password }: Credentials): string {
  const user = username === null ? 'the default user' : `user "${username}"`;
  return `${user} ${password === null ? 'without' : 'with'} a password`;
}

export function describeStartAddress({ scheme, servers, path }: StartAddress): string {
  if (scheme === 'file') return `the Patroni configuration /${path}`;
  return `the address ${scheme}://${servers.map(({ host, port }) => joinHostPort(host, port)).join()}`;
}

export function describeCluster(cluster: ListedCluster | null): string {
  if (cluster === null) return 'the server answers, but does not belong to that system';
  const members = Object.values(cluster.systems).flatMap((system) => system.members);
  return `found "${cluster.name}" at ${members.map(({ host, port }) => joinHostPort(host, port)).join(', ')}`;
}
