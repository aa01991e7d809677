import { createHash } from 'node:crypto';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { mkdir, open, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { logIgnoredError } from '../base/debug.ts';
import { StackError } from '../base/errors.ts';
import { identifyStartAddress, startAddressPrefix, startAddressSeparator } from '../config/startup.ts';
import { isKubernetesAddress, parseMembersFileAddress, splitEngineAddresses } from './address.ts';

/** Returns a project's persistent state directory: `$XDG_STATE_HOME/paws-top/<project>` (XDG base directories). */
export function projectStateDir(env: NodeJS.ProcessEnv, project: string): string {
  const base = env.XDG_STATE_HOME || join(env.HOME || homedir(), '.local', 'state');
  return join(base, 'paws-top', project);
}

/** The directory for the state of one stack: a project on the engine that this process was started for. */
export const stackStateDir = (env: NodeJS.ProcessEnv, project: string, address = selectedEngine(env)): string =>
  join(projectStateDir(env, project), 'engines', engineDirName(address));

/** Set at startup to the selected engine's address, so that its state can be found even while the engine is down. */
export const selectedEngineEnvVar = 'PAWS_TOP_ENGINE';
const selectedEngine = (env: NodeJS.ProcessEnv): string => env[selectedEngineEnvVar] || 'unix:///var/run/docker.sock';

/** Whether two engine addresses are the same; the second defaults to the engine that this process was started for. */
export const isSameEngine = (env: NodeJS.ProcessEnv, address: string, other = selectedEngine(env)): boolean =>
  engineDirName(address) === engineDirName(other);

/** Converts an engine address to a file name. Symbolic links to a socket and the order of hosts do not affect it. */
export function engineDirName(address: string): string {
  const canonical = splitEngineAddresses(address).map(canonicalizeAddress).toSorted().join(',');
  const withoutScheme = canonical.replace(/^\w+:\/*/, '');
  const label = withoutScheme.replaceAll(/[^\w@-]+/g, '_').slice(-40);
  const shortHash = createHash('sha256').update(canonical).digest('hex').slice(0, 8);
  return `${label}-${shortHash}`;
}

function canonicalizeAddress(address: string): string {
  // Contexts that lead to the same cluster share its locks and its journal.
  if (isKubernetesAddress(address)) return address.replace(/\?.*/, '');
  if (address.startsWith(startAddressPrefix))
    return address.split(startAddressSeparator).map(identifyStartAddress).toSorted().join();

  const path = parseMembersFileAddress(address) ?? /^unix:\/\/(.+)/.exec(address)?.[1];
  return path === undefined ? address : `file:${resolveLinks(path)}`;
}

/** Also works for a missing file: a stopped engine's socket may be gone while its folder (/var/run) is a link. */
function resolveLinks(path: string): string {
  const parent = dirname(path);
  if (existsSync(path) || path === parent) return realpathSync(path);
  return join(resolveLinks(parent), basename(path));
}

/** The largest stored files are drill reports, which take about 10 kB. */
const maxStoredMebibytes = 16;

const isTooLarge = (path: string): boolean =>
  (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > maxStoredMebibytes * 2 ** 20;

/** Reads a file of the state directory. @throws the system's error, or StackError `precondition` if it is too large */
export function readStoredText(path: string): string {
  if (!isTooLarge(path)) return readFileSync(path, 'utf8');
  const message = `a stored file may be up to ${maxStoredMebibytes} MiB in size; move this one out of the state directory`;
  throw new StackError('precondition.stored-file-too-large', message);
}

/** Parses a file of the state directory. Returns undefined if it is missing, and null if it is unreadable or damaged. */
export function readStoredJson(path: string): unknown {
  if (!existsSync(path)) return undefined;
  try {
    return JSON.parse(readStoredText(path));
  } catch (error) {
    logIgnoredError('read a stored file', error);
    return null;
  }
}

const fullDiskCodes = ['ENOSPC', 'EDQUOT'];
const unwritableCodes = ['EACCES', 'EPERM', 'EROFS', 'ENOENT', 'ENOTDIR'];

/** Creates a state directory and runs `write`. @throws StackError `precondition` naming the directory if it cannot be written */
export async function writeInStateDir<T>(folder: string, write: () => Promise<T>): Promise<T> {
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    return await write();
  } catch (cause) {
    const code = cause instanceof Error && 'code' in cause ? String(cause.code) : '';
    if (![...fullDiskCodes, ...unwritableCodes].includes(code)) throw cause;

    const hint = fullDiskCodes.includes(code)
      ? 'free some space there, or set XDG_STATE_HOME to a directory on another disk'
      : 'set XDG_STATE_HOME or HOME to a directory that you can write to';
    const message = `cannot write to the state directory ${folder}: ${hint}`;
    throw new StackError('precondition.state-dir-unwritable', message, { cause });
  }
}

/** Atomically writes a file that only its owner can read, and syncs it to disk before returning. */
export async function writePrivateFile(path: string, text: string): Promise<void> {
  const folder = dirname(path);
  const partial = `${path}.${process.pid}.new`;
  await writeInStateDir(folder, async () => {
    const file = await open(partial, 'w', 0o600);
    try {
      await file.writeFile(text);
      await file.sync();
    } catch (error) {
      await rm(partial, { force: true });
      throw error;
    } finally {
      await file.close();
    }

    // Such a file was never read, so the new text lacks whatever it holds.
    if (isTooLarge(path)) await rename(path, `${path}.unread`);
    await rename(partial, path);
    const directory = await open(folder, 'r');
    await directory.sync().finally(() => directory.close());
  });
}
