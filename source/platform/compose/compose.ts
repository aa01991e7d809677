/**
 * Loads a Compose project from its files, finds and runs Compose, and interprets the results of Compose and of the engine's
 * CLI. "Shipped" refers to the included stack, whose files come with paws-top.
 */

import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fallbackOnStackError, StackError, shellExitCodes } from '../../base/errors.ts';
import {
  createSubprocessRunner,
  lastOutputLines,
  type RunSubprocess,
  type SubprocessOptions,
  type SubprocessResult,
} from '../../base/process/run.ts';
import { includedStackName, normalizeName } from '../../base/topology.ts';
import { retryOnce } from '../../base/wait.ts';
import { parseYamlMapping } from '../../config/yaml.ts';
import type { ComposeFile } from './compose-file.ts';
import { type ComposeFilePaths, readComposeFiles, shippedComposeFiles, toComposeFilePaths } from './compose-files.ts';
import { type ComposeVariables, interpolateVariables } from './compose-variables.ts';
import { type ModelQuery, readComposeModel } from './read-model.ts';
import { type AdjustableAddresses, readAdjustableAddresses } from './saved-addresses.ts';
import { secretsFilePath } from './secrets.ts';
import { shippedComposeDir } from './shipped.ts';

/** A Compose project. `isShipped` is true if its main file is the one that paws-top ships. */
export type ComposeProject = Omit<ComposeFilePaths, 'envFiles'> & {
  readonly name: string;
  /** Env files that supply variables; the last one wins. Does not include paws-top's secrets file. */
  readonly envFiles: readonly string[];
  readonly isShipped: boolean;
  readonly file: ComposeFile;
  /** Values for interpolation: those of `envFiles`, overridden by the environment. */
  readonly variables: ComposeVariables;
  /** Present only for paws-top's own files. The saved values are part of `variables`. */
  readonly addresses?: AdjustableAddresses | undefined;
  /** Sentences on where the name or the files differ from Compose's own choice, and how to get that choice. */
  readonly notices?: readonly string[];
  /** The parts that the user has set. They also apply to containers that were created from other files. */
  readonly explicit?: Partial<ComposeFilePaths>;
};

/**
 * Reads the compose file and resolves the project name like Compose: the flag, `COMPOSE_PROJECT_NAME` (also from
 * `.env`; ignored for the shipped file), the file's `name`, then its folder.
 * @throws StackError `usage` for a missing or invalid file; `precondition` if Compose is missing or fails
 */
export async function loadComposeProject(options: {
  readonly project: string | null;
  readonly composeFile: string | ComposeFilePaths | null;
  readonly env: NodeJS.ProcessEnv;
  /** The included stack whose saved addresses apply, for a shipped file that adds to it. */
  readonly stack?: string;
  /** The engine's address, if it may differ from the one selected at startup. */
  readonly engine?: string | undefined;
  /** The folder of the included stack's files, if it is not this installation's. */
  readonly shipped?: string;
  readonly run?: RunSubprocess;
  /** Lets Compose fetch a remote `include` or `extends`. Only a change that the user asked for may set it. */
  readonly mayFetch?: boolean | undefined;
}): Promise<ComposeProject> {
  const { composeFile } = options;
  const shipped = shippedComposeFiles(options.shipped ?? shippedComposeDir());
  const files = typeof composeFile === 'string' ? toComposeFilePaths(resolve(composeFile)) : (composeFile ?? shipped);
  const { path, overrides, folder } = files;
  const isShipped = path === shipped.path;
  const { texts, envFiles, defaults } = await readComposeFiles(files, options.env);

  const variables: Record<string, string | undefined> = { ...defaults, ...options.env };
  const nameFromVariables = isShipped ? null : variables.COMPOSE_PROJECT_NAME || null;
  const explicitName = options.project ?? nameFromVariables;
  if (explicitName !== null) {
    variables.COMPOSE_PROJECT_NAME = explicitName;
    if (isShipped) variables.PAWS_PROJECT = explicitName;
  }

  const [text = ''] = texts;
  const shippedName = explicitName ?? includedStackName(variables);
  // Only the included stack, and a shipped file that adds to it, have addresses that paws-top may choose.
  const stack = isShipped ? shippedName : options.stack;
  const addresses = stack === undefined ? undefined : readAdjustableAddresses({ ...options, stack }, text, defaults);
  Object.assign(variables, addresses?.saved);

  const location = { ...files, envFiles, name: explicitName };
  const file = await readComposeModel({
    location,
    texts,
    variables,
    tracesVariables: stack !== undefined,
    env: options.env,
    config: createConfigRunner(location, options),
  });

  const name = explicitName ?? normalizeName(file.name || basename(folder));
  return { name, path, overrides, folder, envFiles, isShipped, file, variables, addresses };
}

function createConfigRunner(
  location: ProjectLocation,
  options: { readonly env: NodeJS.ProcessEnv; readonly run?: RunSubprocess; readonly mayFetch?: boolean | undefined },
): ModelQuery['config'] {
  const { run = createSubprocessRunner(options.env), mayFetch } = options;
  // Without an env file, Compose would open a `.env` that is a password manager's pipe.
  const envFiles = location.envFiles.length > 0 ? location.envFiles : ['/dev/null'];
  // Enable all profiles, or Compose omits the services of inactive ones.
  const args = [
    ...buildProjectArgs({ ...location, envFiles }),
    '--profile',
    '*',
    'config',
    '--no-consistency',
    '--format',
    'json',
  ];
  return async (flags) => {
    const compose = await findCompose(run);
    if (compose === null)
      throw new StackError(
        'precondition.no-compose',
        `reading ${location.path} requires Compose v2, which is not installed`,
      );
    const env = mayFetch ? {} : offlineEnv;
    const result = await run([...compose.command, ...args, ...flags], { cwd: location.folder, env, timeoutMs: 20_000 });
    assertComposeAnswered(result, location.path);
    return result;
  };
}

/** Even `config` runs git or downloads an artifact for a remote file, unless these are set (docker/compose, pkg/remote). */
export const offlineEnv = { COMPOSE_EXPERIMENTAL_GIT_REMOTE: 'false', COMPOSE_EXPERIMENTAL_OCI_REMOTE: 'false' };

/** Returns the name that Compose would give these files. It starts no process. A broken file names nothing. */
export async function readProjectName(files: ComposeFilePaths, env: NodeJS.ProcessEnv): Promise<string> {
  const { texts, defaults } = await readComposeFiles(files, env).catch(
    fallbackOnStackError({ texts: [], defaults: {} }),
  );
  const variables = { ...defaults, ...env };
  // Compose merges the documents of one file as it does several files (compose-go, loader/loader.go).
  const named = texts.flatMap((text) => text.split(/^---(?=\s)/m)).filter((text) => /\bname["']?\s*:/.test(text));
  const trees = named.map((text) => parseYamlMapping(text, { asTyped: true, maxAliasCount: 10_000 }));
  const name = String(trees.findLast((tree) => tree?.name)?.name ?? '');
  return (
    variables.COMPOSE_PROJECT_NAME || normalizeName(interpolateVariables(name, variables) || basename(files.folder))
  );
}

type ProjectLocation = ComposeFilePaths & { readonly envFiles: readonly string[]; readonly name: string | null };

const buildProjectArgs = ({ name, folder, path, overrides, envFiles }: ProjectLocation): readonly string[] => [
  ...['--project-directory', folder],
  ...(name === null ? [] : ['--project-name', name]),
  ...[path, ...overrides].flatMap((composeFile) => ['--file', composeFile]),
  ...envFiles.flatMap((envFile) => ['--env-file', envFile]),
];

export type RunCompose = (args: readonly string[], options?: SubprocessOptions) => Promise<SubprocessResult>;

/**
 * Returns a Compose runner for one project, with `profiles` enabled. `command` comes from `findCompose`. The shipped
 * stack's unset required variables get a placeholder, because `down` must work even when the secrets are gone.
 */
export function createComposeRunner(
  run: RunSubprocess,
  options: {
    readonly command: readonly string[];
    readonly project: ComposeProject;
    readonly env: NodeJS.ProcessEnv;
    readonly profiles: readonly string[];
  },
): RunCompose {
  const { project } = options;
  const secrets = secretsFilePath(options.env, project.name);
  const hasSecrets = existsSync(secrets) && project.isShipped;
  const unset = project.file.requiredVariables.filter((name) => project.variables[name] === undefined);
  const placeholders = hasSecrets ? {} : Object.fromEntries(unset.map((name) => [name, 'not-given']));
  const shippedEnv = project.isShipped ? { ...placeholders, PAWS_PROJECT: project.name } : {};
  // COMPOSE_ANSI overrides `--ansi never`, and its value `always` conflicts with `--progress plain` (Compose 2.26, 5.5).
  const env: Record<string, string> = { ...shippedEnv, ...project.addresses?.saved, COMPOSE_ANSI: 'never' };

  const envFiles = hasSecrets ? [...project.envFiles, secrets] : project.envFiles;
  const argv = [
    ...options.command,
    ...['--ansi', 'never', '--progress', 'plain'],
    ...buildProjectArgs({ ...project, envFiles }),
    ...options.profiles.flatMap((profile) => ['--profile', profile]),
  ];
  return (args, runOptions = {}) =>
    run([...argv, ...args], { ...runOptions, cwd: project.folder, env: { ...env, ...runOptions.env } });
}

/** Summarizes Compose's progress: `Container paws-etcd1-1  Started` gives `etcd1 started`; null for other lines. */
export function parseComposeProgressLine(line: string, project: string): string | null {
  const match = /^\s*(?:Container|Network|Volume) (\S+)\s+(\S+)/.exec(line);
  if (match === null) return null;
  const [, name = '', state = ''] = match;
  const service = name.startsWith(`${project}-`) ? name.slice(project.length + 1).replace(/-\d+$/, '') : name;
  return `${service} ${state.toLowerCase()}`;
}

/** Returns the result of a successful command. @throws StackError `rejected` with the command's last output lines */
export function requireZeroExitCode(result: SubprocessResult, what: string): SubprocessResult {
  if (result.exitCode === 0) return result;
  throw new StackError('rejected.command-failed', `${what} failed: ${lastOutputLines(result, 20)}`);
}

/** The timeout for queries through the engine's CLI, which would otherwise wait forever. */
export const queryTimeoutMs = 20_000;

/** Matches Docker's and Podman's errors for a missing object, or for an invalid name, as an unset variable can cause. */
const missingObjectError =
  /no such (?:image|container|network|object)|not found|not known|failed to find|reference format|repository name/i;

/**
 * Returns the output of an `inspect` command, which fails if an object is missing, but still prints the others.
 * @throws StackError if it fails twice for another reason, because the unread objects would seem to be missing
 */
export function inspectExisting(cli: RunSubprocess, args: readonly string[]): Promise<string> {
  return retryOnce(async () => {
    const result = await cli(args, { timeoutMs: queryTimeoutMs });
    if (!reportsOnlyMissingObjects(result)) requireZeroExitCode(result, args.slice(0, 2).join(' '));
    return result.stdout;
  });
}

/** Whether the command reports a missing object, and no other error. */
function reportsOnlyMissingObjects({ exitCode, stderr }: SubprocessResult): boolean {
  if (exitCode === shellExitCodes.timedOut || !missingObjectError.test(stderr)) return false;
  const errors = stderr.split('\n').filter((line) => /error|\bEOF\b|(?:cannot|to) connect/i.test(line));
  return errors.every((line) => missingObjectError.test(line));
}

/** Reports a timeout as such, so that it is not mistaken for an invalid file. @throws StackError `timeout` */
export function assertComposeAnswered({ exitCode }: SubprocessResult, files: string): void {
  if (exitCode === shellExitCodes.timedOut)
    throw new StackError('timeout', `Compose did not read ${files} in time; try again`);
}

const pluginRoots = ['/usr/local/lib', '/usr/local/libexec', '/usr/lib', '/usr/libexec'];

/**
 * Finds the Compose v2 command and its version; null if it is not installed. Tries `docker compose` first, then runs
 * the plugin as a standalone program, for when the CLI does not find the plugin or there is no CLI (Podman).
 */
export async function findCompose(run: RunSubprocess): Promise<{ command: readonly string[]; version: string } | null> {
  const plugins = pluginRoots.map((root) => [join(root, 'docker/cli-plugins/docker-compose')]);
  for (const command of [['docker', 'compose'], ['docker-compose'], ...plugins]) {
    const result = await run([...command, 'version', '--short'], { timeoutMs: 10_000 });
    if (result.exitCode !== 0) continue;

    // A build without a version, such as conda-forge's, prints this default (docker/compose, internal/variables.go).
    if (result.stdout.trim() === 'dev') return { command, version: 'dev' };
    const version = /^v?(\d+\.\d+[\w.+-]*)/.exec(result.stdout.trim())?.[1];
    if (version !== undefined && Number.parseInt(version, 10) >= 2) return { command, version };
  }
  return null;
}

const maxAttempts = 5;
const retryDelayMs = 1_000;
const transientErrorPattern = /conflict|already in use|is not running|no such container/i;

/** Starts containers with Compose, and retries on transient conflicts. @throws StackError `rejected` */
export async function startComposeContainers(
  compose: RunCompose,
  argv: readonly string[],
  options: {
    readonly project: string;
    /** Timeout for each attempt. */
    readonly timeoutMs?: number;
    readonly signal?: AbortSignal | undefined;
    readonly onDetail?: ((text: string) => void) | undefined;
  },
): Promise<void> {
  const { project, timeoutMs = 300_000, signal, onDetail = () => {} } = options;
  const onLine = (line: string) => onDetail(parseComposeProgressLine(line, project) ?? '');
  const result = await retryOnConflict(() => compose(argv, { signal, timeoutMs, onLine }), signal);
  requireZeroExitCode(result, 'starting the containers');
}

/** Retries after a conflict: a killed container may still hold its address, or an interrupted Compose may still be running. */
export async function retryOnConflict(
  run: () => Promise<SubprocessResult>,
  signal: AbortSignal | undefined,
): Promise<SubprocessResult> {
  for (let attempt = 1; ; attempt++) {
    const result = await run();
    if (result.exitCode === 0 || attempt === maxAttempts || !transientErrorPattern.test(result.stderr)) return result;
    await sleep(retryDelayMs, undefined, signal === undefined ? {} : { signal });
  }
}
