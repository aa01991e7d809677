import { posix } from 'node:path';
import { StackError } from '../../base/errors.ts';
import { isShipped } from '../../engine/compose/shipped.ts';
import { environmentOf } from '../../engine/processes.ts';
import type { Certificate, ContainerDetails, Engine } from '../../engine/types.ts';
import { bare, commandsOf } from './command.ts';
import { onceEachStart } from './each-start.ts';
import type { CertificateFiles, Finding } from './finding.ts';
import type { Servers } from './server-trust.ts';

/** How a member was configured, from everything that can be read from outside. Holds secrets. */
export type MemberConfig = {
  /** Arguments of the member's program. */
  readonly args: readonly string[];
  /** Environment, with the content of `NAME_FILE` under `NAME`. */
  readonly env: Readonly<Record<string, string>>;
  /** Its configuration file: YAML as a tree, lines as directive → value; null when none could be read. */
  readonly file: Readonly<Record<string, unknown>> | null;
  /** Certificates that its configuration has, for a client to show. */
  readonly certificates?: Readonly<Partial<Record<'own' | 'postgres', Certificate>>>;
  readonly servers?: Servers;
  /** Where somebody listens in its container; left out where the configuration names the port. */
  readonly listening?: readonly number[];
};

/** A file's text from the container; null where there is none. */
export type ReadFile = {
  (path: string): Promise<string | null>;
  /** The names in a folder; none where there is no such folder. */
  list?(path: string): Promise<readonly string[]>;
};

type Configs = ReturnType<typeof onceEachStart<MemberConfig, [Finding]>>;
/** Several systems may run in one container, each with its own. */
const configs = new Map<Finding, Configs>();

/**
 * Reads a member's configuration; once for each start of its container, as soon as that is some seconds old. What is
 * not there counts as not configured; an engine that does not answer rejects, and is asked again next time.
 */
export function memberConfig(engine: Engine, details: ContainerDetails, finding: Finding): Promise<MemberConfig> {
  const known = configs.get(finding) ?? onceEachStart(load);
  configs.set(finding, known);
  return known.read(engine, details, finding);
}

/** Forgets containers that no longer exist. */
export function forgetConfigs(engine: Engine, details: readonly ContainerDetails[]): void {
  for (const { keepOnly } of configs.values()) keepOnly(engine, details);
}

/** What can be told without asking the engine, for when it can't be asked. */
export function outerConfig(details: Startable, finding: Finding): MemberConfig {
  return { args: argsOf(finding, details, details.env), env: details.env, file: null };
}

/** Instead of what the engine could not tell; a mistake of our own is never taken for that. */
export const unlessTold =
  <T>(instead: T) =>
  (error: unknown): T => {
    if (error instanceof StackError) return instead;
    throw error;
  };

async function load(engine: Engine, details: ContainerDetails, finding: Finding): Promise<MemberConfig> {
  const named = JSON.stringify([details.argv, details.env, details.processes]);
  // What lies in memory (tmpfs), as a file that was made at the start may, only the container itself can read.
  const read: ReadFile = async (path) =>
    (await engine.readFile(details.container.id, path).catch(unlessRefused)) ??
    (details.pid !== null && (named.includes(path) || named.includes(`"${posix.dirname(path)}"`))
      ? runInside(engine, details.container.id, ['cat', path]).catch(unlessRefused)
      : null);
  read.list = async (path) => {
    const names = (await engine.listFolder?.(details.container.id, path).catch(unlessRefused)) ?? [];
    if (names.length > 0 || details.pid === null) return names;
    return (await runInside(engine, details.container.id, ['ls', `${path}/`]).catch(unlessRefused))?.split('\n') ?? [];
  };
  const configured = await configFrom(details.env, details, finding, read);
  const env = isToldAll(configured, details, finding)
    ? null
    : await ownEnvironment(engine, details, finding).catch(unlessRefused);
  const config = env === null ? configured : await configFrom({ ...details.env, ...env }, details, finding, read);
  const { container, pid } = details;
  // Elsewhere asking takes a command in the container; what the shipped stack publishes is no other program's port.
  const isUsual = isShipped(details.labels) && details.ports.some((one) => one.port === finding.port && one.hostPort);
  const isAsked = pid !== null && !isUsual && finding.door(config)?.port === null;
  const listening = isAsked
    ? { listening: (await engine.listening({ id: container.id, pid }).catch(unlessRefused)) ?? [] }
    : {};
  const { own = null, postgres = null } = finding.certificates?.(config) ?? {};
  const certificates = {
    ...(await certificateIn('own', own, read)),
    ...(await certificateIn('postgres', postgres, read)),
  };
  // The shipped stack has no TLS, and each file costs the engine some 45 ms.
  const files = isShipped(details.labels) ? undefined : await finding.serverFiles?.(config, read);
  const servers =
    files === undefined ? {} : { servers: await (await import('./server-trust.ts')).readServers(files, read) };
  return { ...config, ...listening, ...servers, ...(Object.keys(certificates).length > 0 ? { certificates } : {}) };
}

async function certificateIn(
  whose: 'own' | 'postgres',
  files: CertificateFiles | null,
  read: ReadFile,
): Promise<MemberConfig['certificates']> {
  const cert = files?.cert ?? null;
  if (cert === null) return {};
  const key = files?.key ?? cert;
  const texts = await Promise.all([read(cert), read(key)]);
  return texts[0] === null || texts[1] === null
    ? {}
    : { [whose]: { cert: texts[0], key: texts[1], files: { cert, key } } };
}

async function configFrom(
  given: Readonly<Record<string, string>>,
  details: ContainerDetails,
  finding: Finding,
  read: ReadFile,
): Promise<MemberConfig> {
  const env: Record<string, string> = { ...given };
  for (const [name, path] of Object.entries(given)) {
    const plain = name.replace(/_FILE$/, '');
    if (plain === name || !path.startsWith('/') || !/PASS|SECRET|USER/.test(plain) || env[plain]) continue;
    const content = await read(path);
    if (content !== null) env[plain] = content.trim();
  }
  const args = await Promise.all(argsOf(finding, details, env).map((word) => withSecrets(word, read)));
  return { args, env, file: await finding.file({ args, env }, read) };
}

/** Whether there is no need to look at what an entrypoint may have told the program beside what the container says. */
const isToldAll = (config: MemberConfig, { argv, labels, pid }: ContainerDetails, finding: Finding): boolean =>
  finding.readsEnvironment !== true ||
  pid === null ||
  isShipped(labels) ||
  finding.runs(bare(commandsOf(argv, config.env)[0] ?? nothing)) ||
  (finding.door(config)?.port !== null && finding.postgres?.(config).credentials.password !== null);
const nothing = { program: '', path: '', args: [] };

async function ownEnvironment(
  engine: Engine,
  { container, pid, processes }: ContainerDetails,
  finding: Finding,
): Promise<Readonly<Record<string, string>> | null> {
  const own = (processes ?? (await engine.processes({ id: container.id, pid }))).find(({ argv }) =>
    commandsOf(argv, {}).some((command) => finding.runs(bare(command))),
  );
  return own === undefined ? null : environmentOf(engine, container.id, own);
}

type Startable = Pick<ContainerDetails, 'argv' | 'env' | 'processes'>;

/** Arguments of the member's own program, else of the last command: an entrypoint hands on what it was given. */
function argsOf(
  finding: Finding,
  { argv, processes = [] }: Startable,
  env: Readonly<Record<string, string>>,
): readonly string[] {
  const commands = commandsOf(argv, env);
  const running = processes.flatMap((process) => commandsOf(process.argv, {}));
  return ([...commands, ...running].find((command) => finding.runs(bare(command))) ?? commands.at(-1))?.args ?? [];
}

/** `$(cat /run/secrets/password)` in a word of a script, as the shell fills it in. */
async function withSecrets(word: string, read: ReadFile): Promise<string> {
  const [whole, path] = /\$\(\s*(?:cat\s|<)\s*(\/[^\s)]+)\s*\)/.exec(word) ?? [];
  const text = path === undefined ? null : await read(path);
  return whole === undefined || text === null ? word : word.replace(whole, () => text.trimEnd());
}

async function runInside({ control }: Engine, id: string, argv: readonly string[]): Promise<string | null> {
  const { exitCode, output } = await control.command(id, argv, { user: '0' });
  return exitCode === 0 ? output : null;
}

/** What is not there to be read, or can't be run in this container: an image without `cat`, an engine whose `top` needs `ps` there. */
function unlessRefused(error: unknown): null {
  if (error instanceof StackError && error.kind === 'rejected') return null;
  throw error;
}

/** Words that are places in the container. */
export const absolute = (word: string | null | undefined): readonly string[] => (word?.startsWith('/') ? [word] : []);

/** The first of the files that there is. */
export async function firstOf(paths: readonly string[], read: ReadFile): Promise<string | null> {
  for (const path of paths) {
    const text = await read(path);
    if (text !== null) return text;
  }
  return null;
}

export const parseYaml = async (text: string | null): Promise<MemberConfig['file']> =>
  text === null ? null : (await import('../../engine/yaml.ts')).parseYaml(text);

/** A text at a path of keys in a tree; null when there is none. Numbers and booleans count as text. */
export const textAt = (tree: MemberConfig['file'], ...path: readonly string[]): string | null =>
  asText(valueAt(tree, path));

/** The same of a list, or of one text. */
export function textsAt(tree: MemberConfig['file'], ...path: readonly string[]): readonly string[] {
  const value = valueAt(tree, path);
  return (Array.isArray(value) ? value : [value]).flatMap((entry: unknown) => asText(entry) ?? []);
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
