/** Keeps the included stack's generated passwords in an env file in the state directory, for as long as its data exists. */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { StackError } from '../../base/errors.ts';
import { startupEnvVarNames } from '../../config/startup.ts';
import { readTextOrNull } from '../address.ts';
import type { ContainerDetails } from '../container.ts';
import type { Platform } from '../platform.ts';
import { projectStateDir, readStoredText, writePrivateFile } from '../state-dir.ts';
import { type ComposeFile, listPasswordVariables } from './compose-file.ts';
import type { ComposeVariables } from './compose-variables.ts';

/**
 * `recovered`: all missing secrets were read from containers. `made`: some were generated, for a new file. `completed`:
 * some were generated and added to the existing file.
 */
export type EnsureSecretsOutcome = 'kept' | 'recovered' | 'made' | 'completed' | 'none-needed';

/**
 * Returns the path of a project's secrets file (readable only by its owner). Each ssh engine gets a separate file, so
 * that `down --volumes` on the remote engine does not delete the passwords of a local project with the same name.
 */
export function secretsFilePath(env: NodeJS.ProcessEnv, project: string): string {
  const remoteEngine = env[startupEnvVarNames.remoteEngine]?.replace('ssh://', '').replaceAll(/[^\w.@-]+/g, '_');
  return join(projectStateDir(env, project), remoteEngine ? `secrets.${remoteEngine}.env` : 'secrets.env');
}

type EngineIdentity = Pick<Platform, 'address' | 'local'> & { readonly machine: { readonly name: string } };

/**
 * Engines reached over TCP share the local engine's secrets file, which must stay until none of them has data. So a
 * second file, with the suffix `.engines`, lists the engines that use it by machine name. This key stands for the local
 * or ssh engine that owns the secrets file; if that is the only user, there is no list.
 */
const defaultEngineKey = '.';
const engineKeyOf = ({ address, local, machine }: EngineIdentity): string =>
  local || address.startsWith('ssh://') ? defaultEngineKey : machine.name;

function readEngineKeys(path: string): Set<string> {
  if (!existsSync(path)) return new Set();
  const lines = readTextOrNull(`${path}.engines`)?.match(/.+/g);
  return new Set(lines ?? [defaultEngineKey]);
}

async function writeEngineKeys(path: string, engineKeys: ReadonlySet<string>): Promise<void> {
  if ([...engineKeys].every((key) => key === defaultEngineKey)) await rm(`${path}.engines`, { force: true });
  else await writePrivateFile(`${path}.engines`, `${[...engineKeys].join('\n')}\n`);
}

/**
 * Ensures that the secrets file has every password of the compose file. Stored values are kept; missing ones
 * are recovered from the project's containers or else generated. The values are never returned.
 * @throws StackError `precondition` if the secrets are lost but volumes created with them remain
 */
export async function ensureSecrets(options: {
  readonly file: ComposeFile;
  readonly project: string;
  readonly env: NodeJS.ProcessEnv;
  readonly platform: EngineIdentity;
  /** Variables set by the user, which take precedence in Compose. */
  readonly userVariables: ComposeVariables;
  readonly containers: readonly ContainerDetails[];
  readonly volumes: () => Promise<readonly string[]>;
}): Promise<EnsureSecretsOutcome> {
  const path = secretsFilePath(options.env, options.project);
  const stored = readSecrets(path);
  const engineKeys = readEngineKeys(path);
  engineKeys.add(engineKeyOf(options.platform));
  await writeEngineKeys(path, engineKeys);

  const { requiredVariables } = options.file;
  if (requiredVariables.length === 0) return 'none-needed';
  const isRequired = (name: string): boolean => requiredVariables.includes(name);
  const missing = listPasswordVariables(options.file).filter(
    (name) => options.userVariables[name] === undefined && stored?.[name] === undefined,
  );
  // A user who sets all required passwords gets no file.
  if (missing.length === 0 || (stored === null && !missing.some(isRequired))) return 'kept';

  const recovered = recoverSecrets(options.file, options.containers);
  const lost = missing.filter((name) => recovered[name] === undefined);
  if (lost.some(isRequired) && stored === null) {
    const volumes = await options.volumes();
    if (volumes.length > 0) throw lostSecretsError(options.project, path, volumes);
  }

  const generated = Object.fromEntries(lost.map((name) => [name, randomBytes(16).toString('hex')]));
  const restored: Record<string, string> = {};
  for (const name of missing) if (recovered[name]) restored[name] = recovered[name];
  await writePrivateFile(path, formatSecretsFile({ ...stored, ...restored, ...generated }));
  if (lost.length === 0) return 'recovered';
  return stored === null ? 'made' : 'completed';
}

/** Deletes a project's secrets after its data was removed, unless the project still has data on another engine. */
export async function removeSecrets(env: NodeJS.ProcessEnv, project: string, platform: EngineIdentity): Promise<void> {
  const path = secretsFilePath(env, project);
  const engineKeys = readEngineKeys(path);
  engineKeys.delete(engineKeyOf(platform));
  await writeEngineKeys(path, engineKeys);
  if (engineKeys.size === 0) await rm(path, { force: true });
}

/** Recovers secrets from container environments, using the compose file's mapping of variables to environment keys. */
function recoverSecrets(file: ComposeFile, containers: readonly ContainerDetails[]): ComposeVariables {
  const secrets: Record<string, string> = {};
  const running = containers.filter(({ container }) => container.state === 'running');
  const notRunning = containers.filter(({ container }) => container.state !== 'running');
  for (const { container, env } of [...running, ...notRunning]) {
    const service = file.services.find((candidate) => candidate.name === container.service);
    for (const [key, variable] of Object.entries(service?.required ?? {})) {
      const value = env[key];
      if (value) secrets[variable] ??= value;
    }
  }
  return secrets;
}

function readSecrets(path: string): ComposeVariables | null {
  try {
    return parseEnv(readStoredText(path));
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return null;
    const message = `cannot read the passwords in ${path}; make the file readable or remove it`;
    throw new StackError('precondition.unreadable-passwords', message, { cause: error });
  }
}

function formatSecretsFile(secrets: ComposeVariables): string {
  const lines = Object.entries(secrets).map(([name, value = '']) => `${name}=${quoteValue(name, value)}\n`);
  return `# Passwords of this stack, generated by paws-top. Without this file, the data in its volumes is inaccessible.\n${lines.join('')}`;
}

/**
 * Quotes a value so that Compose (compose-go, dotenv/parser.go) and Node's parseEnv read it identically. Single quotes
 * are literal, except that Compose (unlike Node) drops a backslash before the quote; in double quotes Compose expands
 * `$` and backslashes. @throws StackError `precondition` for the few values that neither form can hold
 */
function quoteValue(name: string, value: string): string {
  if (/^\w*$/.test(value)) return value;
  if (!value.includes("'") && !value.endsWith('\\')) return `'${value}'`;
  if (!/["$\\]/.test(value)) return `"${value}"`;
  const message = `cannot save the password ${name}, recovered from the containers: its characters cannot be quoted in an env file; set ${name} in the environment`;
  throw new StackError('precondition.unquotable-password', message);
}

function lostSecretsError(project: string, path: string, volumes: readonly string[]): StackError {
  const volumeList = volumes.slice(0, 3).join(', ') + (volumes.length > 3 ? ` and ${volumes.length - 3} more` : '');
  return new StackError(
    'precondition.lost-passwords',
    `the passwords of "${project}" are lost, but volumes that need them still exist (${volumeList}): ${path} was not found, and the passwords cannot be recovered from a container; ` +
      'restore the file (another user, such as root, may have it), or start a new stack with --project NAME',
  );
}
