/**
 * Asks whether to trust certificates and project files before a command starts, while no screen is open and no timeout
 * runs. This file only checks cheaply whether a question is possible. One that it misses is asked later, or else the
 * certificate or file is refused.
 */

import { existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { fallbackOnStackError } from '../../base/errors.ts';
import { projectFileNames, startAddressPrefix, startAddressSeparator } from '../../config/startup.ts';
import { systemNames } from '../../systems/by-system.ts';
import { findTerminal, holdQuestions } from '../../trust/terminal.ts';
import type { StartContext } from './ask-about-stack.ts';

/** Commands that connect to no member, or that ask their own questions. */
const withoutEarlyQuestions: readonly (string | null)[] = ['replay', 'keys', 'trust', 'heal', 'logs', 'down'];
/** These commands get no early question, because they must be able to refuse a remote address before contacting it. */
const relayCommands: readonly (string | null)[] = ['relay', 'rehearse'];
/** These commands wait for the stack only for a limited time, which an open question must not use up. */
const timedCommands: readonly (string | null)[] = ['drill', 'break', 'measure', 'rehearse', 'trace'];

async function mentions(path: string, pattern: RegExp): Promise<boolean> {
  const { readText } = await import('../../config/text-file.ts');
  // Ignore a read error here. It is reported later, when the file is loaded.
  return pattern.test(await readText(path).catch(fallbackOnStackError('')));
}

/**
 * Whether an address, or a configuration that is read with it, may ask for TLS. PostgreSQL's own TLS does not count,
 * because paws-top follows libpq's rules there, and asks no question.
 */
async function mayCheckCertificates(address: string, env: NodeJS.ProcessEnv): Promise<boolean> {
  const uri = address.slice(startAddressPrefix.length);
  if (/^(rediss:|etcds:|https:|redis:.*ssl)/.test(uri)) return true;
  if (/^(redis|etcd):/.test(uri)) return false;

  // Patroni's or etcd's settings may turn TLS on. They come from variables, or from the file of `--patroni-config`.
  const hasVariables = Object.keys(env).some((name) => /^(PATRONI|ETCDCTL_)/.test(name));
  if (hasVariables || !uri.startsWith('file:')) return hasVariables;
  const path = decodeURIComponent(uri.slice('file://'.length).replace(/#.*/, ''));
  return isFolder(path) || mentions(path, /https|cert/);
}

const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory();

/** Returns the nearest project file, in a folder or above it. */
function findNearestFile(folder: string): string | undefined {
  const path = projectFileNames.map((name) => join(folder, name)).find(existsSync);
  return path ?? (dirname(folder) === folder ? undefined : findNearestFile(dirname(folder)));
}

function findTargetFolder({ flags, command, args: [target = ''] }: StartContext): string {
  if (flags.composeFile !== undefined) return dirname(resolve(flags.composeFile));
  return command === 'up' && isFolder(target) ? resolve(target) : process.cwd();
}

export async function askBeforeStart(context: StartContext): Promise<void> {
  const { flags, command, env, opensScreen } = context;
  if (findTerminal(env) === null) return;
  // `status --line` may run in a shell's prompt, where it must never wait for an answer.
  if (flags.line) return holdQuestions();

  const isOffline = flags.from !== undefined || flags.history || withoutEarlyQuestions.includes(command);
  if (isOffline) return;

  const load = () => import('./ask-about-stack.ts');
  if (flags.host?.startsWith(startAddressPrefix)) {
    const addresses = flags.host.split(startAddressSeparator);
    const hasTls = (await Promise.all(addresses.map((address) => mayCheckCertificates(address, env)))).includes(true);
    if (hasTls && !relayCommands.includes(command)) await (await load()).askAboutAddresses(context);
    return;
  }
  if (flags.config !== undefined) {
    // A `$` begins a variable, whose value may ask for TLS.
    if (await mentions(flags.config, /tls|ssl|https:|rediss:|\$/)) await (await load()).askAboutAddresses(context);
    return;
  }

  const path = findNearestFile(findTargetFolder(context));
  // Look for the keys that name addresses or commands. `app` and `rehearse` are for drills on the screen.
  const keys = [...systemNames, ...(opensScreen ? ['app', 'rehearse'] : [])];
  // Matches a key such as `redis:` at the start of a line, or inside `{ … }`.
  const keyPattern = new RegExp(`(^|[{,]\\s*)["']?(${keys.join('|')})["']?\\s*:`, 'm');
  if (path !== undefined && (await mentions(path, keyPattern))) {
    const { askAboutFoundFile } = await load();
    await askAboutFoundFile(path, context);
  } else if (timedCommands.includes(command)) {
    // Discovery asks about the stack's own project file, which may be in another folder.
    const { noteSelectedStack } = await load();
    await noteSelectedStack(flags, env, ['members']);
  }
}
