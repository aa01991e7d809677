/** Tells which system, if any, a container runs. */
import type { ContainerRole, SystemName as Name } from '../../base/topology.ts';
import { type ComposeService, declaredSystemOf } from '../../platform/compose/compose-file.ts';
import type { ContainerDetails, ContainerProcess } from '../../platform/container.ts';
import { systemNames } from '../by-system.ts';
import type { System } from '../system.ts';
import { systems } from '../systems.ts';
import { extractCommands, type ProgramCommand, withoutScriptExtension } from './command.ts';
import type { DiscoveryClues, DiscoveryRules } from './discovery-types.ts';
import { isRecentlyStarted } from './start-cache.ts';

// The evidence is tried from the strongest to the weakest: a label, the command, the running processes, typical
// variables or arguments ("clues"), the image's name, and the exposed ports. Plain PostgreSQL is considered last,
// because the containers of other systems, such as Patroni, run a PostgreSQL server too.

/** A container, or a Compose service that has no container yet. */
type Recognisable = Pick<ContainerDetails, 'argv' | 'env' | 'origin' | 'ports' | 'mounts'> & {
  readonly container: Pick<ContainerDetails['container'], 'image'> &
    Partial<Pick<ContainerDetails['container'], 'project' | 'startedAt'>>;
  readonly processes?: readonly ContainerProcess[];
};

/** `reason` completes the word "because" in the debug log. */
type Recognition = { readonly role: ContainerRole; readonly reason: string };

/** Identifies a container's system by its program, image, environment or ports, never by its name. Null if none. */
export const recogniseContainerRole = (details: Recognisable): ContainerRole => recogniseContainer(details).role;

/** Each step of a discovery asks about every container again, and a container's details never change. */
const recognitions = new WeakMap<Recognisable, Recognition>();
const conclusiveRoles = new WeakMap<Recognisable, ContainerRole | undefined>();

export function recogniseContainer(details: Recognisable): Recognition {
  const recognition = recognitions.get(details) ?? recogniseAnySystem(details);
  recognitions.set(details, recognition);
  return recognition;
}

function recogniseAnySystem(details: Recognisable): Recognition {
  const other = recogniseExceptPostgres(details);
  const hasLabel = details.origin.system !== undefined;
  if (other.role !== null || hasLabel) return other;

  const role = recognisePostgresServer(details);
  return role === null ? other : { role, reason: 'its command, processes or image are those of a PostgreSQL server' };
}

function recognisePostgresServer(details: Recognisable): Name | null {
  const { argv, env, container, processes = [] } = details;
  const commands = extractCommands(argv, env).map(withoutScriptExtension);
  const clues = { ...details, imageKeywords: splitIntoKeywords(container.image, container.project) };

  const isRecognised = (rules: DiscoveryRules): boolean => {
    const allCommands = [...commands, ...processCommands(processes)];
    if (allCommands.some((command) => rules.isAuxiliary?.(command))) return false;
    if (allCommands.some((command) => matchesProgram(rules, command))) return true;
    if (commands.some(isNonMember) || runsOtherProgram(details) || isHelperImage(rules, clues)) return false;
    return rules.matchesClues?.(clues) === true;
  };

  const postgresSystems = systemNames.filter((name) => systems[name].discovery.isPostgresServer);
  return postgresSystems.find((name) => isRecognised(systems[name].discovery)) ?? null;
}

/** Whether a helper's keyword follows the system's name in the image, as in `redis-exporter` but not `test-redis`. */
function isHelperImage(rules: DiscoveryRules, { imageKeywords }: DiscoveryClues): boolean {
  const systemKeywordIndex = imageKeywords.findLastIndex((keyword) => rules.imageKeywords.includes(keyword));
  return imageKeywords.slice(systemKeywordIndex + 1).some((keyword) => helperKeywords.has(keyword));
}

function recogniseExceptPostgres(details: Recognisable): Recognition {
  const definite = recogniseConclusively(details);
  if (definite !== undefined) return definite;

  const imageKeywords = splitIntoKeywords(details.container.image, details.container.project);
  const clues = { argv: details.argv, env: details.env, ports: details.ports, imageKeywords };
  const findUnlessHelper = (matches: (rules: DiscoveryRules) => boolean): Name | undefined =>
    findLastSystem((rules) => !isHelperImage(rules, clues) && matches(rules));

  const byClues = findUnlessHelper((rules) => rules.matchesClues?.(clues) === true);
  if (byClues !== undefined) return { role: byClues, reason: 'its variables or arguments are typical of that system' };
  // Ignore the image and ports once the container is known to run something else.
  if (runsOtherProgram(details)) return { role: null, reason: 'none of its processes is a supported server' };

  const byImage = findUnlessHelper((rules) => hasKeyword(rules, imageKeywords));
  if (byImage !== undefined) return { role: byImage, reason: 'its image is named after that system' };

  // A command that is only options starts the image's default server. Its other ports then mean nothing: the
  // timescaledb-ha image, for example, always exposes Patroni's.
  const takesOptions = extractCommands(details.argv, details.env).at(-1)?.args[0]?.startsWith('-') === true;
  if (takesOptions && recognisePostgresServer(details) !== null) return unrecognised;
  const byPorts = findUnlessHelper((rules) => hasPorts(rules, details.ports));
  return byPorts === undefined ? unrecognised : { role: byPorts, reason: 'it exposes the ports of that system' };
}

const unrecognised: Recognition = {
  role: null,
  reason: 'its command, image, variables and ports match no supported server',
};

/**
 * Returns the role if the container's label, command or processes identify it for certain. Null means that they rule
 * out a role, and undefined that they leave it open.
 */
export function conclusiveContainerRole(details: Recognisable): ContainerRole | undefined {
  if (!conclusiveRoles.has(details)) conclusiveRoles.set(details, recogniseConclusively(details)?.role);
  return conclusiveRoles.get(details);
}

/** Whether its command ends by starting a server that holds data, or one that such a server depends on. */
export function startsStatefulServer({ argv, env }: Pick<Recognisable, 'argv' | 'env'>): boolean {
  const command = extractCommands(argv, env).map(withoutScriptExtension).at(-1);
  const stores = systemNames.filter((name) => systems[name].data !== undefined);
  const stateful = stores.flatMap((name) => [name, ...(systems[name].dependsOn ?? [])]);
  return command !== undefined && stateful.some((name) => matchesProgram(systems[name].discovery, command));
}

function recogniseConclusively(details: Recognisable): Recognition | undefined {
  const { argv, env, origin, processes = [] } = details;
  const label = origin.system;
  if (label !== undefined) {
    const reason = `the label paws-top.system, the project file or the platform declares it as "${label}"`;
    if (isRole(label)) return { role: label, reason };
    return { role: null, reason: `${reason}, which is none of ${systemNames.join(', ')}` };
  }

  const commands = extractCommands(argv, env).map(withoutScriptExtension);
  const started = commands.map(recogniseCommand).find((name) => name !== undefined);
  if (started !== undefined) return { role: started, reason: 'its command starts that server' };
  if (commands.some(isNonMember)) return { role: null, reason: 'its command runs a client, a tool or an application' };

  const running = chooseMainSystem(systemsRunBy(processCommands(processes)));
  return running === undefined ? undefined : { role: running, reason: 'that server is among its processes' };
}

const processCommands = (processes: readonly ContainerProcess[]) =>
  processes.flatMap(({ argv }) => extractCommands(argv, {}));

const systemsRunBy = (commands: readonly ProgramCommand[]): readonly Name[] =>
  commands.map((command) => recogniseCommand(withoutScriptExtension(command))).filter((system) => system != null);

/** Lists the other systems in the same container, such as a Sentinel next to Redis or an etcd next to Patroni. */
export function colocatedSystems(details: Recognisable, main: ContainerRole): readonly Name[] {
  const { argv, env, origin, processes = [] } = details;
  if (main === null || main === 'backend' || origin.system !== undefined) return [];
  const commands = [...extractCommands(argv, env), ...processCommands(processes)];
  return [...new Set(systemsRunBy(commands))].filter((name) => name !== main);
}

/** Picks the main system of a container: a database rather than its proxy, Patroni rather than its etcd. */
function chooseMainSystem(names: readonly Name[]): Name | undefined {
  const isProxy = (name: Name) => (systems[name] as System).writes?.backends !== undefined;
  const nonProxies = names.filter((name) => !isProxy(name));
  const dependent = nonProxies.find((name) =>
    (systems[name] as System).dependsOn?.some((dependency) => nonProxies.includes(dependency)),
  );
  return dependent ?? nonProxies[0] ?? names[0];
}

/** Whether a running container is past its startup and its processes are known, so a member would have been seen. */
const runsOtherProgram = ({ processes = [], container: { startedAt = null } }: Recognisable): boolean =>
  processes.length > 0 && startedAt !== null && !isRecentlyStarted({ startedAt });

/** Besides the systems, a label may name the role `backend`, which is the included stack's sample application. */
const isRole = (label: string): label is NonNullable<ContainerRole> =>
  label === 'backend' || (systemNames as readonly string[]).includes(label);

/** Returns the last system that matches. A later system can also match an earlier one, as `redis-sentinel` does Redis. */
const findLastSystem = (matches: (rules: DiscoveryRules) => boolean): Name | undefined =>
  systemNames.findLast((name) => !systems[name].discovery.isPostgresServer && matches(systems[name].discovery));

const hasKeyword = ({ imageKeywords }: DiscoveryRules, among: readonly string[]): boolean =>
  imageKeywords.some((keyword) => among.includes(keyword));
const hasPorts = ({ ports = [] }: DiscoveryRules, exposed: ContainerDetails['ports']): boolean =>
  ports.length > 0 && ports.every((port) => exposed.some((entry) => entry.port === port));

/** Bitnami images start every program through /opt/bitnami/scripts/NAME/run.sh. */
const bitnamiName = ({ path }: ProgramCommand): string | undefined =>
  /\/bitnami\/scripts\/([^/]+)\/run\.sh$/.exec(path)?.[1];

function matchesProgram(rules: DiscoveryRules, command: ProgramCommand): boolean {
  const script = bitnamiName(command);
  return script === undefined ? rules.matchesCommand(command) : hasKeyword(rules, splitIntoKeywords(script));
}

const recogniseCommand = (command: ProgramCommand): Name | undefined =>
  findLastSystem((rules) => matchesProgram(rules, command));

/** Whether the command is known to run something other than a member. */
const isNonMember = (command: ProgramCommand): boolean =>
  bitnamiName(command) !== undefined ||
  nonMemberPrograms.has(command.program) ||
  splitIntoKeywords(command.program).some((keyword) => helperKeywords.has(keyword));

/**
 * Programs that may run in a monitored system's image without being a member of that system. Supported servers such as
 * `haproxy` are still recognised, because their own rules are tried before this list.
 */
const nonMemberPrograms = new Set(
  `etcdctl etcdutl redis-cli redis-benchmark redis-check-aof redis-check-rdb valkey-cli patronictl patroni_raft_controller
   psql pg_dump pg_dumpall pg_basebackup pg_isready pgbench postgres pgbouncer haproxy confd nginx envoy traefik
   keepalived vip-manager zookeeper zkServer consul sleep tail cat true false watch curl wget nc socat node npm java
   dotnet gunicorn uvicorn celery`.split(/\s+/),
);

/** Keywords in the name of an image or program that supports a system without being a member of it. */
const helperKeywords = new Set(
  `exporter commander insight redisinsight ui web webui browser admin dashboard console cli client ctl operator proxy
   haproxy pgbouncer confd keeper etcdkeeper backup restore adapter metrics manager controller workbench benchmark
   bench test loader seed migrate twemproxy predixy envoy api app worker gateway`.split(/\s+/),
);

/** Splits an image name into keywords, without the project prefix of an image that Compose built (`PROJECT-service`). */
function splitIntoKeywords(image: string, project: string | null = null): string[] {
  // Remove the digest and the tag.
  const repository = image.replace(/@.*$/, '').replace(/:[^/:]*$/, '');
  const name = repository.split('/').pop() ?? '';
  const hasPrefix = project !== null && /^[-_]/.test(name.slice(project.length)) && name.startsWith(project);
  const keywords = (hasPrefix ? name.slice(project.length + 1) : name).toLowerCase().split(/[-_.]+/);
  return keywords.map((keyword) => keyword.replace(/\d+$/, '')); // patroni1 → patroni
}

export function recogniseComposeService(service: ComposeService, configured?: string | null): ContainerRole {
  const { name, image, argv, environment: env, ports } = service;
  const origin = { system: configured ?? declaredSystemOf(service) };
  return recogniseContainerRole({ argv, env, origin, ports, container: { image: image ?? name } });
}
