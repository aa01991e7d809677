/** Chooses the server and the database on which a database client opens. */
import { StackError } from '../base/errors.ts';
import { formatList, sanitizeLine } from '../base/format.ts';
import { loadSystemOperations } from '../changes/operable-systems.ts';
import { findLeaderOf, listClusterLeaders } from '../evidence/leaders.ts';
import type { MemberAccess } from '../model/access.ts';
import type { StackState } from '../model/view.ts';
import type { ContainerDetails } from '../platform/container.ts';
import { ambiguousClusterMessage } from '../stack/clusters.ts';
import { listApplicationLinks } from '../systems/clients/application-database.ts';
import type { ConnectionStringInput } from '../systems/clients/connection-strings.ts';
import type { ConsoleCommand } from '../systems/contract/actions/console.ts';
import { detectPrograms, inferShell, type SessionDependencies } from './console-session.ts';

const listSystems = (servers: readonly MemberAccess[]) => [...new Set(servers.map(({ member }) => member.system))];

/** Lists the members that hold data, and whose client is `program`. */
export async function listServers(access: readonly MemberAccess[], program: string): Promise<readonly MemberAccess[]> {
  const operations = await loadSystemOperations(listSystems(access));
  const fitting = operations.filter(({ holdsData, console }) => holdsData && console?.clients[0] === program);
  return access.filter(({ member }) => fitting.some(({ system }) => system === member.system));
}

/** @throws StackError `precondition` unless the servers have exactly one leader */
export async function selectLeader(servers: readonly MemberAccess[], state: StackState | null): Promise<MemberAccess> {
  if (state === null) throw new StackError('precondition.not-polled', 'the stack has not been polled yet; try again');
  const { report } = state;
  const systems = listSystems(servers);
  const operations = await loadSystemOperations(systems);
  const leaders = servers.filter(({ member }) => listClusterLeaders(report, member.system).includes(member.name));
  const names = formatList(servers.map(({ member }) => member.name));
  const ambiguity =
    ambiguousClusterMessage(report, systems) ??
    operations.map(({ dump }) => dump?.describeAmbiguity?.(state)).find(Boolean) ??
    (leaders.length > 1 ? `several of ${names} lead; select one with --cluster NAME` : null);
  if (ambiguity !== null) throw new StackError('precondition.ambiguous-cluster', sanitizeLine(ambiguity));
  if (leaders[0] !== undefined) return leaders[0];
  const message = `none of ${names} is the leader; \`paws-top status\` shows why, and \`paws-top exec\` reaches each one`;
  throw new StackError('precondition.no-leader', sanitizeLine(message));
}

/** Returns the leader and the database that an application uses, PostgreSQL's first; null if the stack has none. */
export async function findServerOfApplication(
  application: ContainerDetails,
  access: readonly MemberAccess[],
  state: StackState | null,
): Promise<Pick<ClientTarget, 'server' | 'database'> | null> {
  const groups = [await listServers(access, 'psql'), await listServers(access, 'redis-cli')];
  for (const servers of groups) {
    const links = listApplicationLinks(application, servers);
    const link = links.find(({ variable }) => variable === 'DATABASE_URL') ?? links[0];
    if (link === undefined) continue;
    const { system, name } = link.server.member;
    const leader = state === null ? null : findLeaderOf(state.report, system, name);
    const server = servers.find(({ member }) => member.system === system && member.name === leader) ?? link.server;
    return { server, database: link.database || undefined };
  }

  // Its address may be in a file, or lead to a proxy.
  const [only, ...others] = groups.find(({ length }) => length > 0) ?? [];
  if (only === undefined) return null;
  return { server: others.length === 0 ? only : await selectLeader([only, ...others], state) };
}

/**
 * Adds the databases that applications are connected to. With `mayGuess`, a running server that does not answer is
 * skipped, which suits the screen, because it shows the database that it has chosen. @throws StackError
 */
export async function addUsedDatabases(
  stack: ConnectionStringInput,
  { servers = stack.access, mayGuess = false }: { servers?: readonly MemberAccess[]; mayGuess?: boolean } = {},
): Promise<ConnectionStringInput> {
  const operations = await loadSystemOperations(listSystems(servers));
  const used = servers.map(async (server) => {
    const { name, system, container } = server.member;
    const isRunning = stack.containers.some(
      (one) => one.container.name === container && one.container.state === 'running',
    );
    const list = operations.find((entry) => entry.system === system)?.console?.listUsedDatabases;
    const listing = isRunning ? list?.(server, stack) : undefined;
    const databases = await (listing ?? Promise.resolve([])).catch((error: unknown) => {
      if (!(error instanceof StackError)) throw error;
      if (mayGuess) return [];
      const problem = `cannot ask ${name} which database the application uses: ${error.message}`;
      throw new StackError(error.code, `${problem}; try again, or set the member's \`database\` in .paws-top.yaml`);
    });
    return databases.map((database) => ({ container, database }));
  });
  return { ...stack, usedDatabases: (await Promise.all(used)).flat() };
}

type ClientTarget = {
  readonly server: MemberAccess;
  readonly details: ContainerDetails;
  readonly stack: ConnectionStringInput;
  /** By default, the one that the stack's applications use. */
  readonly database?: string | undefined;
  /** False makes it an error if the server cannot be asked which database the applications use. */
  readonly mayGuess?: boolean;
  /** Prefers the tool for the whole cluster, such as patronictl. */
  readonly isForCluster?: boolean;
  /** A script may call the client often, so its presence is not checked first. The shell reports a missing one. */
  readonly isPiped?: boolean;
};

/** Builds the command line of the client that the server's image has. @throws StackError `precondition` */
export async function buildClientCommand(
  platform: SessionDependencies['platform'],
  { server, details, stack, database, mayGuess = true, isForCluster, isPiped }: ClientTarget,
): Promise<ConsoleCommand> {
  const { name, system } = server.member;
  const [operations] = await loadSystemOperations([system]);
  if (operations?.console === undefined) throw noDatabaseError(name);

  const consoles = [isForCluster ? operations.clusterConsole : undefined, operations.console].filter(
    (entry) => entry !== undefined,
  );
  const programs = consoles.flatMap(({ clients }) => clients);
  const inferred = isPiped && programs.length === 1 ? inferShell(details) : undefined;
  const { shell, installed } =
    inferred === undefined
      ? await detectPrograms(platform, details, programs)
      : { shell: inferred, installed: new Set(programs) };
  for (const { clients, command, findDatabase } of consoles) {
    const client = clients.find((program) => installed.has(program));
    if (client === undefined) continue;
    const context = { access: server, details, client, shell };
    const opened = database ?? findDatabase?.([server], await addUsedDatabases(stack, { servers: [server], mayGuess }));
    return { ...command({ ...context, database: opened }), shell };
  }

  const hint = 'press o for connection strings to use with your own client, or run `paws-top env`';
  throw new StackError(
    'precondition.no-client',
    `the image of ${name} has no ${operations.console.clients[0]}; ${hint}`,
  );
}

export const noDatabaseError = (name: string): StackError =>
  new StackError('precondition.not-a-database', `${name} has no database console; press e to open a shell in it`);
