/**
 * Works out which files a Redis server would load and write if it started now, so that the guard knows where its data
 * is. `askRedisSetup` asks a running server, and `readRedisSetup` reads its command and configuration.
 */
import { posix } from 'node:path';
import { arrayOrEmpty } from '../../base/fields.ts';
import type { MemberAccess } from '../../model/access.ts';
import type { DataSetup, ServerSettings } from '../contract/data-rules.ts';
import { extractCommands, isScript, optionValue, type ProgramCommand } from '../find/command.ts';
import type { ReadContainerFile } from '../find/discovery-types.ts';
import { expandIncludes } from '../find/includes.ts';
import { isImageEntrypoint, mayEntrypointSet } from '../find/start-script.ts';
import { optionsInVariables, parseRedisConf, redisDiscovery } from './discovery.ts';
import { withRedisSession } from './inspection/client-probe.ts';
import type { RedisCommand } from './probes/client.ts';

const dataSettings = ['dir', 'save', 'dbfilename', 'appendonly', 'appenddirname', 'appendfilename'];
/** Matches a script's `cd /data`, an option such as `--dir /data`, or a configuration line such as `dir /data`. */
const dataSettingInScript = new RegExp(`\\bcd\\s|(--|["'^/]|^[ \\t]*)(${dataSettings.join('|')})\\s`, 'm');

/** `save` is null if it has its default, which takes snapshots (redis.io, "Redis persistence"). */
export const areSnapshotsOff = (save: string | null): boolean => save === '' || save === '""' || save === "''";

/** Redis loads its append-only file if that is on, and else its snapshot, even with `save ""` (src/server.c, loadDataFromDisk). */
function describeFiles(setting: (name: string) => string | null): Pick<DataSetup, 'files' | 'loads' | 'snapshot'> {
  const snapshot = setting('dbfilename') ?? 'dump.rdb';
  const snapshots = areSnapshotsOff(setting('save')) ? [] : [snapshot];
  if (setting('appendonly')?.toLowerCase() !== 'yes') return { files: snapshots, loads: snapshot, snapshot };
  const log = posix.join(setting('appenddirname') ?? 'appendonlydir', setting('appendfilename') ?? 'appendonly.aof');
  return { files: [log, ...snapshots], loads: log, snapshot };
}

/** Returns null if the server does not tell. @throws StackError, also if CONFIG is renamed or denied */
export async function askRedisSetup(access: MemberAccess): Promise<DataSetup | null> {
  const names = [...dataSettings, 'slaveof'];
  const commands = names.map((name): RedisCommand => ['config', 'get', name]);
  const replies = await withRedisSession(access, (session) => session.send(...commands));
  function setting(name: string): string | null {
    const [, value] = arrayOrEmpty(replies[names.indexOf(name)]);
    return typeof value === 'string' ? value : null;
  }
  const directory = setting('dir');
  if (directory === null) return null;
  return {
    directory,
    ...describeFiles(setting),
    isReplica: Boolean(setting('slaveof')),
    source: null,
    isCertain: true,
  };
}

/** Whether a command neither branches, nor changes the working directory or a file's content. */
const isNeutral = (command: ProgramCommand): boolean =>
  isImageEntrypoint(command) ||
  (/^(set|mkdir|chown|chmod|echo|sleep|sysctl|umask|ulimit)$/.test(command.program) &&
    !command.args.some((arg) => arg.includes('>')));

/**
 * Returns the container's commands. The call of a start script is replaced with the script's own commands, if it can be
 * read and starts the server itself. `script` is its path then.
 */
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

/** Reads a configuration file with its includes. Returns null if any of these files cannot be read. */
async function readDirectives(path: string, read: ReadContainerFile): Promise<Record<string, string> | null> {
  let isComplete = true;
  const text = await expandIncludes(`include ${path}`, /^\s*include\s+["']?(.*?)["']?\s*$/i, async (name) => {
    const content = await read(name);
    if (content === null) isComplete = false;
    return content;
  });
  return isComplete ? parseRedisConf(text) : null;
}

/** Whether options may be hidden from us: in a shell expression, an include, standard input (`-`), or a variable. */
function hasHiddenOptions(args: readonly string[], env: ServerSettings['env']): boolean {
  // A password may contain any character, so the value of an option such as --requirepass is skipped.
  const withoutPasswords = args.filter((_, index) => !/^--.*(pass|auth)$/.test(args[index - 1] ?? ''));
  return (
    withoutPasswords.some((arg) => /[$`<]|\s--|^--include|^-$/.test(arg)) ||
    dataSettings.some((name) => optionValue(optionsInVariables(env), name) !== null)
  );
}

/** Returns the host in a `replicaof HOST PORT` setting. Undefined if there is none, or for `replicaof no one`. */
function findDeclaredMaster(options: readonly string[], directives: Record<string, string> | null): string | undefined {
  const upstream = ['replicaof', 'slaveof']
    .map((name) => optionValue(options, name) ?? directives?.[name])
    .find(Boolean);
  const host = upstream?.match(/[^\s"']+/)?.[0];
  return host?.toLowerCase() === 'no' ? undefined : host;
}

/** Reads the setup from the server's options and configuration file. It is certain only if nothing can override them. */
export async function readRedisSetup(settings: ServerSettings, read: ReadContainerFile): Promise<DataSetup> {
  const { commands, script } = await followScript(settings, read);
  // The official entry point passes options or a file on to the server (docker-library/redis, docker-entrypoint.sh).
  const server = commands.find(redisDiscovery.matchesCommand) ?? commands.slice(-1).find(isImageEntrypoint);

  // Split an argument with several options or a shell expression, so that a printed value never includes a password.
  const args = server?.args.flatMap((arg) => arg.split(/\s+(?=--|[$`])/)) ?? [];
  // The first argument names the configuration file, unless it is an option. Only a plain path can be read.
  const fileArgument = args.slice(0, 1).find((arg) => !arg.startsWith('-'));
  const path = fileArgument?.match(/^[\p{L}\w./@+-]+$/u)?.[0];
  const source = path ?? script;
  const directives = path === undefined ? {} : await readDirectives(path, read);
  const setting = (name: string): string | null => optionValue(args, name) ?? directives?.[name] ?? null;
  const files = describeFiles((name) => optionValue(optionsInVariables(settings.env), name) ?? setting(name));
  const master = findDeclaredMaster([...args, ...optionsInVariables(settings.env)], directives);
  // Options override the configuration file (redis src/config.c, loadServerConfig).
  const isLoadFixed =
    optionValue(args, 'appendonly') !== null &&
    !hasHiddenOptions(server?.args ?? [], settings.env) &&
    commands.filter(redisDiscovery.matchesCommand).length <= 1;
  if (server === undefined || directives === null) {
    // Some settings are unknown, so the files are reported only if a known one turns appendonly on.
    const showsAppendOnly = files.loads !== files.snapshot;
    return {
      directory: setting('dir'),
      ...(showsAppendOnly && files),
      ...(isLoadFixed && { isLoadFixed }),
      master,
      source,
      isCertain: false,
    };
  }

  const others = commands.filter((command) => command !== server && !isNeutral(command));
  // Another command may rewrite the file, change the directory, or start a server with other settings.
  const mayBeOverridden =
    others.some((command) => source !== null || command.program === 'cd' || isScript(command)) ||
    others.some(redisDiscovery.matchesCommand) ||
    (await mayEntrypointSet(dataSettingInScript, commands, read));
  const isFileKnown = fileArgument === path;
  const isCertain = isFileKnown && !mayBeOverridden && !hasHiddenOptions(server.args, settings.env);
  return {
    directory: setting('dir') ?? '.',
    ...files,
    ...(isLoadFixed && !isCertain && { isLoadFixed }),
    isReplica: master !== undefined,
    master,
    source,
    isCertain,
  };
}
