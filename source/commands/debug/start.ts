import { mkdtempSync, rmSync } from 'node:fs';
import { release, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setDebugLog } from '../../base/debug.ts';
import { mentionsSecret } from '../../base/redact/secret-words.ts';
import { warnOnce } from '../../base/warnings.ts';
import type { ParsedArguments } from '../arguments.ts';
import { findCommand, screen } from '../command-table.ts';
import { type FlagTable, spellFlag } from '../declare.ts';
import { conflictingFlagsError, globalFlags, invalidValueError } from '../flags.ts';
import { type ClosableDebugLog, createDebugLog } from './log.ts';
import { type DebugLogFile, openDebugLogFile } from './log-file.ts';
import { trackChildProcesses } from './processes.ts';

/** The text flags whose values are logged. Other flags, such as --app-header or --workload, may hold a secret. */
const shownFlags: readonly string[] = [
  'project',
  'cluster',
  'config',
  'varsFile',
  'patroniConfig',
  'kubeContext',
  'namespace',
  'kubeconfig',
  'sslmode',
  'sslrootcert',
  'composeFile',
  'debug',
  'bundle',
];

/** The variables that affect discovery. Only their names are shown. */
const relevantVariables =
  /^(PG[A-Z]|PAWS_|DOCKER_|CONTAINER_|COMPOSE_|PATRONI|ETCDCTL_|REDISCLI_|KUBECONFIG$|\w+_PROXY$)/i;

/** Names such as PGPASSFILE look like those of secrets, but their values are paths. */
const pathVariables = /(FILE|DIR|PATH|SOCK|^PWD|^OLDPWD)$/;

/** Matches a URL, `user:password@host`, or a connection string such as `host=db1`. */
const addressPattern = /:\/\/|:.*@|\b(host|password)\s*=/;

let running: { readonly log: ClosableDebugLog; readonly file: DebugLogFile } | null = null;

/** Turns the debug log on, for `--debug` or `--bundle`. @throws StackError `usage` */
export function startDebugLog(parsed: ParsedArguments, version: string, env: NodeJS.ProcessEnv): void {
  const { flags } = parsed;
  checkFileName('--debug', flags.debug);
  checkFileName('--bundle', flags.bundle);
  if (flags.debug !== undefined && flags.bundle !== undefined && resolve(flags.debug) === resolve(flags.bundle))
    throw conflictingFlagsError('--debug and --bundle need different files');

  const file = flags.debug === undefined ? openNamelessFile() : openDebugLogFile(flags.debug, { onError: warnOnce });
  const log = createDebugLog(file.append);
  running = { log, file };
  setDebugLog(log);
  for (const [name, value] of Object.entries(env)) {
    if (mentionsSecret(name) && !pathVariables.test(name)) log.hide(value);
  }

  const variables = Object.keys(env).filter((name) => relevantVariables.test(name));
  log.write('run', `paws-top ${version}, Node.js ${process.version}, ${describeSystem()}`);
  log.write('run', `command: ${describeCommand(parsed)}; directory: ${process.cwd()}`);
  log.write('run', `variables that are set: ${variables.sort().join(', ') || 'none'}`);

  trackChildProcesses(log);
  process.on('uncaughtExceptionMonitor', (error) => log.writeError('run', 'uncaught error', error));
  process.on('exit', (code) => {
    log.writePendingRequests();
    log.write('run', `exit code ${code}`);
  });
}

export const describeSystem = (): string => `${process.platform} ${release()} ${process.arch}`;

/** Returns the log so far, with the requests that are still open. */
export function readDebugLog(): Buffer {
  running?.log.writePendingRequests();
  return running?.file.read() ?? Buffer.alloc(0);
}

/**
 * Rejects a command or an address in place of the file name. The error does not quote it, as it may hold a password.
 */
function checkFileName(flag: string, name: string | undefined): void {
  if (name === undefined) return;
  if (name === '' || findCommand(name) !== null || addressPattern.test(name))
    throw invalidValueError(`${flag} must be followed by a file name, not by a command or an address`);
}

/** Opens a log file and deletes it at once. It stays usable while open, and nothing is left behind on exit. */
function openNamelessFile(): DebugLogFile {
  const folder = mkdtempSync(join(tmpdir(), 'paws-top-debug-'));
  try {
    return openDebugLogFile(join(folder, 'debug.log'), { onError: warnOnce });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Leaves out the arguments, which may be addresses with passwords, or a command of the user's. */
function describeCommand({ command, flags, givenFlags }: ParsedArguments): string {
  const words = [command ?? '(the screen)'];
  const table: FlagTable = { ...globalFlags, ...(findCommand(command) ?? screen).flags };
  for (const [name, value] of Object.entries(flags)) {
    if (!givenFlags.includes(name) || table[name] === undefined) continue;

    words.push(spellFlag(name, table[name]));
    if (typeof value === 'number' || shownFlags.includes(name)) words.push(String(value));
    else if (typeof value !== 'boolean') words.push('…');
  }
  return words.join(' ');
}
