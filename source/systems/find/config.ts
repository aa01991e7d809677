import { posix } from 'node:path';
import { debug, logIgnoredError } from '../../base/debug.ts';
import { fallbackOnStackError, StackError } from '../../base/errors.ts';
import type { ContainerDetails } from '../../platform/container.ts';
import type { Platform } from '../../platform/platform.ts';
import { requireCapability } from '../../platform/platform.ts';
import { extractCommands, isScript, type ProgramCommand, withoutScriptExtension } from './command.ts';
import type { CertificateFiles, DiscoveryRules, MemberConfig, ReadContainerFile } from './discovery-types.ts';
import { cachePerContainerStart } from './start-cache.ts';

// A member's configuration is put together from its container's arguments and variables, the secret files that they
// name, and its configuration file. If that leaves the port or the login open, the running process is examined too.
// `own` means the member's own port, and `postgres` that of a PostgreSQL server that it manages, as Patroni does.
// A container's `pid` is null unless it runs, and `isShipped` marks the stack that is included with paws-top.

type Configs = ReturnType<typeof cachePerContainerStart<MemberConfig, [DiscoveryRules]>>;
/** One cache per system, because a container may run several systems. */
const configs = new Map<DiscoveryRules, Configs>();

/** Reads a member's configuration, cached per container start. Rejects if the engine does not respond. */
export function readMemberConfig(
  platform: Platform,
  details: ContainerDetails,
  discovery: DiscoveryRules,
): Promise<MemberConfig> {
  const cache = configs.get(discovery) ?? cachePerContainerStart(loadMemberConfig);
  configs.set(discovery, cache);
  return cache.read(platform, details, discovery);
}

/** Drops the cached configuration of containers that no longer exist. */
export function pruneConfigCache(platform: Platform, details: readonly ContainerDetails[]): void {
  for (const { keepOnly } of configs.values()) keepOnly(platform, details);
}

/** Returns the configuration from the arguments and environment alone, for when the engine cannot be queried. */
export function configWithoutFiles(details: LaunchDetails, discovery: DiscoveryRules): MemberConfig {
  return { args: findMemberArgs(discovery, details), env: details.env, file: null };
}

/** Returns a reader for the container's files. It asks the engine first, and only then runs a command in the container. */
function createFileReader(platform: Platform, details: ContainerDetails): ReadContainerFile {
  const launchText = JSON.stringify([details.argv, details.env, details.processes]);

  const readAbsolute = async (path: string): Promise<string | null> => {
    const text = await requireCapability(platform, 'readFile')(details.container.id, path).catch(nullIfRejected);
    if (text != null) return text;

    // A file on tmpfs, such as one generated at startup, can only be read from inside the container. That is tried only
    // if the container's command, variables or processes mention the file or its folder.
    const isNamedAtLaunch = launchText.includes(path) || launchText.includes(`"${posix.dirname(path)}"`);
    if (details.pid === null || !isNamedAtLaunch) return null;
    return runInside(platform, details.container.id, ['cat', path]).catch(nullIfRejected);
  };

  const read: ReadContainerFile = (path) => {
    const reading = readAbsolute(posix.resolve(details.workingDirectory || '/', path));
    debug?.track('discovery', `read ${path} in ${details.container.name}`, reading, (text) =>
      text === null ? 'missing or unreadable' : 'ok',
    );
    return reading;
  };

  read.list = async (path) => {
    const names = (await platform.listFolder?.(details.container.id, path).catch(nullIfRejected)) ?? [];
    if (names.length > 0 || details.pid === null) return names;

    const listing = await runInside(platform, details.container.id, ['ls', `${path}/`]).catch(nullIfRejected);
    return listing?.split('\n') ?? [];
  };
  return read;
}

/** Shows why a configured port refuses connections, such as a server that binds only the loopback. */
async function logOpenPorts(platform: Platform, { container, pid }: ContainerDetails): Promise<void> {
  const ports = await platform.listeningPorts?.({ id: container.id, pid }).catch(fallbackOnStackError(undefined));
  if (ports === undefined) return;

  const portList = ports.join(', ') || 'none found; a server that binds only the loopback cannot be reached';
  debug?.writeIfNew('route', `ports of ${container.name} that are open to its network: ${portList}`);
}

async function loadMemberConfig(
  platform: Platform,
  details: ContainerDetails,
  discovery: DiscoveryRules,
): Promise<MemberConfig> {
  const read = createFileReader(platform, details);
  const config = await readEffectiveConfig(platform, details, discovery, read);
  let completed = await addListeningPorts(platform, details, discovery, config);

  const { own = null, postgres = null } = discovery.certificates?.(config) ?? {};
  const certificates = {
    ...(await readCertificate('own', own, read)),
    ...(await readCertificate('postgres', postgres, read)),
  };

  // The included stack has no TLS, and reading a file through the engine takes about 45 ms.
  const files = details.origin.isShipped ? undefined : await discovery.serverFiles?.(config, read);
  if (files !== undefined) {
    const { readServerTrust } = await import('./server-trust.ts');
    completed = { ...completed, servers: await readServerTrust(files, read) };
  }
  return Object.keys(certificates).length > 0 ? { ...completed, certificates } : completed;
}

/** Builds the configuration from the container's variables, and again with those of its process if they are needed. */
async function readEffectiveConfig(
  platform: Platform,
  details: ContainerDetails,
  discovery: DiscoveryRules,
  read: ReadContainerFile,
): Promise<MemberConfig> {
  const config = await buildConfig(details.env, details, discovery, read);
  if (canSkipProcessEnv(config, details, discovery)) return config;

  const onError = discovery.isPostgresServer ? fallbackOnStackError(null) : nullIfRejected;
  const processEnv = await readProcessEnv(platform, details, discovery).catch(onError);
  if (processEnv === null) return config;
  return buildConfig({ ...details.env, ...processEnv }, details, discovery, read);
}

/** Adds the ports on which the container listens, if the configuration does not name the member's port. */
async function addListeningPorts(
  platform: Platform,
  details: ContainerDetails,
  discovery: DiscoveryRules,
  config: MemberConfig,
): Promise<MemberConfig> {
  const { container, origin, pid } = details;
  // The included stack uses the default ports. Before Patroni runs, its start script listens on one that is not the API's.
  if (pid === null || origin.isShipped) return config;

  const isPortUnknown = discovery.listenConfig(config)?.port === null;
  if (!isPortUnknown) {
    if (debug) await logOpenPorts(platform, details);
    return config;
  }

  const listPorts = requireCapability(platform, 'listeningPorts');
  const listening = await listPorts({ id: container.id, pid }).catch(nullIfRejected);
  return { ...config, listening: listening ?? [] };
}

/** Reads a client certificate and its key. Returns them under the key `portKind`, or nothing if either is missing. */
async function readCertificate(
  portKind: 'own' | 'postgres',
  files: CertificateFiles | null,
  read: ReadContainerFile,
): Promise<MemberConfig['certificates']> {
  const cert = files?.cert ?? null;
  if (cert === null) return {};
  const key = files?.key ?? cert;
  const [certPem, keyPem] = await Promise.all([read(cert), read(key)]);
  if (certPem === null || keyPem === null) return {};
  return { [portKind]: { cert: certPem, key: keyPem, files: { cert, key } } };
}

/** Builds the configuration from the `given` variables, the secret files that they name, the arguments and the file. */
async function buildConfig(
  given: Readonly<Record<string, string>>,
  details: ContainerDetails,
  discovery: DiscoveryRules,
  read: ReadContainerFile,
): Promise<MemberConfig> {
  const env: Record<string, string> = { ...given };
  for (const [name, path] of Object.entries(given)) {
    // For example, POSTGRES_PASSWORD_FILE names the file that holds POSTGRES_PASSWORD.
    const baseName = name.replace(/_FILE$/, '');
    const isSecretFile = baseName !== name && path.startsWith('/') && /PASS|SECRET|USER/.test(baseName);
    if (!isSecretFile || env[baseName]) continue;

    const content = await read(path);
    if (content !== null) env[baseName] = content.trim();
  }

  const args = await Promise.all(
    findMemberArgs(discovery, { ...details, env }).map((arg) => expandSecretFile(arg, read)),
  );
  return { args, env, file: await discovery.readConfigFile({ args, env }, read) };
}

/** Whether we can skip reading the process's environment, to which an entrypoint may have added variables. */
function canSkipProcessEnv(config: MemberConfig, details: ContainerDetails, discovery: DiscoveryRules): boolean {
  const { argv, origin, pid } = details;
  if (discovery.readsEnvironment !== true || pid === null || origin.isShipped) return true;

  // If the container starts the server directly, no entrypoint can have added anything.
  const [first] = extractCommands(argv, config.env);
  if (first !== undefined && discovery.matchesCommand(withoutScriptExtension(first))) return true;

  // Otherwise, the process is read only if the port or the login is still unknown.
  const listenConfig = discovery.listenConfig(config);
  if (discovery.isPostgresServer) {
    const isLoginKeptByOperator = origin.manager !== undefined;
    const hasUserOrPassword = Object.values(listenConfig?.credentials ?? {}).some(Boolean);
    return isLoginKeptByOperator || hasUserOrPassword;
  }

  if (listenConfig?.port === null) return false;
  if (discovery.postgres === undefined) return true;
  return discovery.postgres(config).credentials.password !== null;
}

async function readProcessEnv(
  platform: Platform,
  { container, pid, processes }: ContainerDetails,
  discovery: DiscoveryRules,
): Promise<Readonly<Record<string, string>> | null> {
  const running = processes ?? (await requireCapability(platform, 'processes')({ id: container.id, pid }));
  const memberProcess = running.find(({ argv }) =>
    extractCommands(argv, {}).some((command) => discovery.matchesCommand(withoutScriptExtension(command))),
  );
  if (memberProcess === undefined) return null;

  const { readProcessEnvironment } = await import('../../platform/processes.ts');
  return readProcessEnvironment(platform, container.id, memberProcess);
}

type LaunchDetails = Pick<ContainerDetails, 'argv' | 'env' | 'processes'>;

/** Returns the arguments of the member's program. Falls back to the last command, as entrypoints pass arguments on. */
function findMemberArgs(discovery: DiscoveryRules, { argv, env, processes = [] }: LaunchDetails): readonly string[] {
  const isMember = (command: ProgramCommand) => discovery.matchesCommand(withoutScriptExtension(command));
  const commands = extractCommands(argv, env);
  const launched = commands.find(isMember);
  if (launched !== undefined) return launched.args;

  const last = commands.at(-1);
  const running = processes.flatMap((process) => extractCommands(process.argv, {})).find(isMember);
  if (running === undefined) return last?.args ?? [];

  // A server such as Redis overwrites its arguments in the process list, so add those given to its entrypoint.
  const hasHiddenArgs = discovery.replacesProcessTitle === true && last !== undefined && isScript(last);
  return hasHiddenArgs ? [...running.args, ...last.args] : running.args;
}

/** Expands `$(cat /run/secrets/password)` in a script argument, as the shell would. */
async function expandSecretFile(arg: string, read: ReadContainerFile): Promise<string> {
  const [whole, path] = /\$\(\s*(?:cat\s|<)\s*(\/[^\s)]+)\s*\)/.exec(arg) ?? [];
  if (whole === undefined || path === undefined) return arg;

  const text = await read(path);
  return text === null ? arg : arg.replace(whole, () => text.trimEnd());
}

async function runInside(platform: Platform, id: string, argv: readonly string[]): Promise<string | null> {
  const { exitCode, output } = await requireCapability(platform, 'control').command(id, argv, { user: '0' });
  return exitCode === 0 ? output : null;
}

/** Returns null if the engine rejected the request, as it does when a file, `cat` or `ps` is missing; otherwise rethrows. */
function nullIfRejected(error: unknown): null {
  if (!(error instanceof StackError) || error.kind !== 'rejected') throw error;
  logIgnoredError("read a part of a container's configuration", error);
  return null;
}

export const keepIfAbsolutePath = (arg: string | null | undefined): readonly string[] =>
  arg?.startsWith('/') ? [arg] : [];

/** Returns the content of the first file that exists; null if none does. */
export async function readFirstExisting(paths: readonly string[], read: ReadContainerFile): Promise<string | null> {
  for (const path of paths) {
    const text = await read(path);
    if (text !== null) return text;
  }
  return null;
}

export async function parseYamlConfig(text: string | null): Promise<MemberConfig['file']> {
  if (text === null) return null;
  const { parseYamlMapping } = await import('../../config/yaml.ts');
  return parseYamlMapping(text);
}

/** Returns the string at a key path in a tree; null if there is none. Numbers and booleans are converted to strings. */
export const stringAtPath = (tree: MemberConfig['file'], ...path: readonly string[]): string | null =>
  asText(valueAt(tree, path));

/** Like `stringAtPath`, for a list or a single value. */
export function stringsAtPath(tree: MemberConfig['file'], ...path: readonly string[]): readonly string[] {
  const value = valueAt(tree, path);
  return (Array.isArray(value) ? value : [value]).map((entry: unknown) => asText(entry)).filter((text) => text != null);
}

const asText = (value: unknown): string | null =>
  ['string', 'number', 'boolean'].includes(typeof value) ? String(value) : null;

function valueAt(tree: MemberConfig['file'], path: readonly string[]): unknown {
  let current: unknown = tree;
  for (const key of path) {
    if (typeof current !== 'object' || current === null) return null;
    current = (current as Record<string, unknown>)[key];
  }
  return current;
}
