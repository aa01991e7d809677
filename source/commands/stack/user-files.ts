/** Checks and applies the user's files at startup: `--compose-file`, `--vars-file`, `--config` and `.env`. */
import { existsSync, statSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import process from 'node:process';
import { StackError } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/format.ts';
import { warnOnce } from '../../base/warnings.ts';
import { setComposeFlags } from '../../config/startup.ts';
import { type StartFlags, watchingCommands } from '../flags.ts';

/**
 * These commands still run with an invalid `--config` file, unless `--wait` is given. `status` and the screen (null)
 * report the problem in their verdict.
 */
const toleratesInvalidConfig: readonly (string | null)[] = [null, 'status', 'heal'];
/** These commands print the settings taken from `./.env`, because the settings decide what gets changed. */
const changesStack: readonly (string | null)[] = ['up', 'down', 'profile'];

const isRegularFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();

/** Validates the flags that select a Compose project, and stores them in `env`. @throws StackError `usage` */
export function applyComposeFlags(
  { project, composeFile, varsFile, resetFiles }: StartFlags,
  command: string | null,
  env: NodeJS.ProcessEnv,
): void {
  // Require regular files, because Compose reads them several times, and a pipe can be read only once.
  const unusable = varsFile.find((path) => !isRegularFile(path));
  if (unusable !== undefined)
    throw new StackError(
      'usage.invalid-env-file',
      sanitizeLine(`cannot use ${unusable} for --vars-file: it does not exist, or is not a regular file`),
    );
  // Reject a missing file, or its folder's name would select a project. Commands that load it report this themselves.
  const takesProjectFromFile = project === undefined && command !== 'heal' && !changesStack.includes(command);
  if (takesProjectFromFile && composeFile !== undefined) requireComposeFile(composeFile);

  const envFiles = varsFile.length === 0 ? undefined : varsFile.map((path) => resolve(path));
  setComposeFlags(env, { project, composeFile: composeFile && resolve(composeFile), envFiles, resetFiles });
}

/** Several `-f` mean what COMPOSE_FILE does. @throws StackError `usage` */
export function applyComposeFiles(paths: readonly string[], env: NodeJS.ProcessEnv): void {
  for (const path of paths) requireComposeFile(path);
  env.COMPOSE_PATH_SEPARATOR = delimiter;
  env.COMPOSE_FILE = paths.map((path) => resolve(path)).join(delimiter);
}

function requireComposeFile(path: string): void {
  if (isRegularFile(path)) return;
  const message = `cannot use ${path} for --compose-file: it does not exist, or is not a regular file`;
  throw new StackError('usage.no-compose-file', sanitizeLine(message));
}

/** Whether `--vars-file` is meant for Compose: it has no database address, and this folder has Compose files. */
export async function isEnvFileForCompose(
  flags: StartFlags,
  command: string | null,
  env: NodeJS.ProcessEnv,
): Promise<boolean> {
  const [path = ''] = flags.varsFile;
  if (!watchingCommands.includes(command) || !isRegularFile(path)) return false;

  const { hasAddresses } = await import('../../platform/static/env-addresses.ts');
  if (await hasAddresses(path, env)) return false;
  const { findCandidateFiles } = await import('../../platform/compose/project/folders.ts');
  if (findCandidateFiles(process.cwd(), env) === null) return false;

  warnOnce(sanitizeLine(`${path} has no usable address, so it is given to this folder's Compose project`));
  return true;
}

/**
 * Runs before every command. Rejects an invalid `--config` file; without `--config`, copies the included stack's
 * settings from `./.env` into `env`, unless the shell already sets them. @throws StackError `usage`
 */
export async function checkConfigOrLoadDotEnv(
  flags: StartFlags,
  command: string | null,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  if (flags.deadMan !== undefined) return; // this process is the watchdog
  if (flags.config !== undefined) {
    if (toleratesInvalidConfig.includes(command) && !flags.wait) return;
    const { openMembersFile } = await import('../../platform/static/static.ts');
    await openMembersFile(resolve(flags.config), env);
    return;
  }
  if (flags.composeFile !== undefined || (command !== 'up' && !existsSync('.env'))) return;

  const [{ readShippedSettings }, { shippedComposeDir }] = await Promise.all([
    import('../../platform/compose/shipped-settings.ts'),
    import('../../platform/compose/shipped.ts'),
  ]);

  // The package's own `.env` is read here only to print warnings about it. Compose loads its values by itself.
  if (command === 'up') await readShippedSettings(shippedComposeDir(), env);
  if (process.cwd() === shippedComposeDir()) return;

  const settings = await readShippedSettings(process.cwd(), env);
  const names = Object.keys(settings).filter((name) => env[name] === undefined);
  for (const name of names) env[name] = settings[name];
  if (names.length > 0 && changesStack.includes(command)) {
    process.stderr.write(`using ${names.join(', ')} from ${resolve('.env')}\n`);
  }
}
