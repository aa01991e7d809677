/** Which files would a Redis load and write, if it started now? */
import { posix } from 'node:path';
import { arrayOrEmpty } from '../../base/fields.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { DataSetup, ServerSettings } from '../contract/data-rules.ts';
import { extractCommands, isImageEntrypoint, isScript, optionValue, type ProgramCommand } from '../find/command.ts';
import type { ReadContainerFile } from '../find/discovery-types.ts';
import { expandIncludes } from '../find/includes.ts';
import { optionsInVariables, parseRedisConf, redisDiscovery } from './discovery.ts';
import { withRedisSession } from './inspection/client-probe.ts';
import type { RedisCommand } from './probes/client.ts';

const dataSettings = ['dir', 'save', 'dbfilename', 'appendonly', 'appenddirname', 'appendfilename'];

/** `save` is null if it has its default, which takes snapshots (redis.io, "Redis persistence"). */
export const areSnapshotsOff = (save: string | null): boolean => save === '' || save === '""' || save === "''";

/** With an append-only file, Redis does not load its snapshot (redis.io, "Redis persistence"). */
function listDataFiles(setting: (name: string) => string | null): readonly string[] {
  const snapshots = areSnapshotsOff(setting('save')) ? [] : [setting('dbfilename') ?? 'dump.rdb'];
  if (setting('appendonly')?.toLowerCase() !== 'yes') return snapshots;
  const log = posix.join(setting('appenddirname') ?? 'appendonlydir', setting('appendfilename') ?? 'appendonly.aof');
  return [log, ...snapshots];
}

/** Returns null if the server does not tell. @throws StackError, also if CONFIG is renamed or denied */
export async function askRedisSetup(access: MemberAccess): Promise<DataSetup | null> {
  const commands = dataSettings.map((name): RedisCommand => ['config', 'get', name]);
  const replies = await withRedisSession(access, (session) => session.send(...commands));
  function setting(name: string): string | null {
    const [, value] = arrayOrEmpty(replies[dataSettings.indexOf(name)]);
    return typeof value === 'string' ? value : null;
  }
  const directory = setting('dir');
  return directory === null ? null : { directory, files: listDataFiles(setting), source: null, isCertain: true };
}

/** Whether a command neither branches, nor changes the working directory or a file's content. */
const isNeutral = (command: ProgramCommand): boolean =>
  isImageEntrypoint(command) ||
  (/^(set|mkdir|chown|chmod|echo|sleep|sysctl|umask|ulimit)$/.test(command.program) &&
    !command.args.some((arg) => arg.includes('>')));

/** Replaces the call of a start script with its commands, if it can be read and starts the server itself. */
async function followScript(
  { argv, env }: ServerSettings,
  read: ReadContainerFile,
): Promise<{ readonly commands: readonly ProgramCommand[]; readonly script: string | null }> {
  const commands = extractCommands(argv, env);
  const call = commands.find((command) => isScript(command) && !isImageEntrypoint(command));
  const text = call === undefined ? null : await read(call.path);
  if (call === undefined || text === null) return { commands, script: null };

  const inner = extractCommands(['sh', '-c', text, call.path, ...call.args], env);
  if (!inner.some(redisDiscovery.matchesCommand)) return { commands, script: null };
  return { commands: [...commands.slice(0, commands.indexOf(call)), ...inner], script: call.path };
}

/** Returns null if the file, or one that it includes, cannot be read. */
async function readDirectives(path: string, read: ReadContainerFile): Promise<Record<string, string> | null> {
  let isComplete = true;
  const text = await expandIncludes(`include ${path}`, /^\s*include\s+["']?(.*?)["']?\s*$/i, async (name) => {
    const content = await read(name);
    if (content === null) isComplete = false;
    return content;
  });
  return isComplete ? parseRedisConf(text) : null;
}

/** A shell may still expand or split an argument, and an entry point may add the options in a variable. */
function hasHiddenOptions(args: readonly string[], env: ServerSettings['env']): boolean {
  const withoutPasswords = args.filter((_, index) => !/^--.*(pass|auth)$/.test(args[index - 1] ?? ''));
  return (
    withoutPasswords.some((arg) => /[$`<]|\s--|^--include/.test(arg)) ||
    dataSettings.some((name) => optionValue(optionsInVariables(env), name) !== null)
  );
}

export async function readRedisSetup(settings: ServerSettings, read: ReadContainerFile): Promise<DataSetup> {
  const { commands, script } = await followScript(settings, read);
  // The official entry point passes options or a file on to the server (docker-library/redis, docker-entrypoint.sh).
  const server = commands.find(redisDiscovery.matchesCommand) ?? commands.slice(-1).find(isImageEntrypoint);
  if (server === undefined) return { directory: null, source: null, isCertain: false };

  // One variable may hold several options, and a path that is printed must not include a password.
  const args = server.args.flatMap((arg) => arg.split(/\s+(?=--)/));
  const path = args.slice(0, 1).find((arg) => !arg.startsWith('-'));
  const source = path ?? script;
  const directives = path === undefined ? {} : await readDirectives(path, read);
  if (directives === null) return { directory: optionValue(args, 'dir'), source, isCertain: false };

  const setting = (name: string): string | null => optionValue(args, name) ?? directives[name] ?? null;
  const others = commands.filter((command) => command !== server && !isNeutral(command));
  const mayBeOverridden = others.some((command) => source !== null || command.program === 'cd' || isScript(command));
  const isCertain = !mayBeOverridden && !hasHiddenOptions(server.args, settings.env);
  return { directory: setting('dir') ?? '.', files: listDataFiles(setting), source, isCertain };
}
