/** Turns the command line into a command, its arguments, its flags and any server addresses, and rejects wrong usage. */

import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { StackError } from '../base/errors.ts';
import { requireSwitch } from '../base/switch.ts';
import { isAddress } from '../config/address-forms.ts';
import { toMembersFileAddress } from '../platform/address.ts';
import { commands, findCommandBySynonym, listFlags } from './command-table.ts';
import { completionScript } from './completion-scripts.ts';
import { type Command, isSwitch, readFlags, spellFlag } from './declare.ts';
import { conflictingFlagsError, type GlobalFlags, globalFlags, type StartFlags, watchingCommands } from './flags.ts';
import { commandHelp, formatHelpTopic, helpText } from './help.ts';
import { type SplitLine, splitLine } from './split-line.ts';
import { describeVersion } from './version.ts';

export type ParsedArguments = {
  readonly command: string | null;
  readonly args: readonly string[];
  /** The command line of another program, as after `--`; empty if there is none. */
  readonly userCommand: readonly string[];
  /** Has the command's own flags too. */
  readonly flags: StartFlags;
  /** The flags that are on the command line, as opposed to those that have their default. */
  readonly givenFlags: readonly string[];
  /** The addresses given as arguments or by --patroni-config. They may contain passwords. */
  readonly startAddresses?: readonly string[];
  /** The values of `--compose-file`, if there are several. */
  readonly composeFiles?: readonly string[];
};

/**
 * Parses the command line. For `--help` and `--version`, returns the text to print.
 * @throws StackError `usage`, with a one-line message that states what is allowed
 */
export function parseArguments(
  argv: readonly string[],
  version: () => string,
): ParsedArguments | { readonly text: string; readonly stderr?: string } {
  const line = splitLine(argv);
  const { name, command, values, rest } = line;
  if (values.version?.[0] === 'true') return describeVersion(version());
  if (values.help?.[0] === 'true') return { text: commandHelp(name) ?? helpText() };

  const userCommand = command.userCommand === undefined ? null : rest;
  const words = userCommand === null ? [...line.words, ...(rest ?? [])] : line.words;
  const { args, addresses } = command.separate?.(words) ?? separateAddresses(command, words);
  if (name === null && args[0] !== undefined) throw unknownCommandError(args[0]);
  checkTypedFlags(line);
  const flags = readFlags({ ...globalFlags, ...command.flags }, values);
  command.check?.(flags, args, userCommand);

  const { maxArgs = 0, argsUsage } = command;
  if (args.length > maxArgs) {
    const hint = `${name} takes ${maxArgs === 0 ? 'no arguments' : `only ${argsUsage}`}`;
    throw new StackError('usage.unexpected-argument', `unexpected argument "${args[maxArgs]}": ${hint}`);
  }
  if (name === 'completion') return { text: completionScript(args[0]) };
  if (name === 'help') return { text: args[0] === undefined ? helpText() : formatHelpTopic(args[0]) };

  const { host, startAddresses } = parseStackSelection(name, flags, [...line.leadingAddresses, ...addresses]);
  return {
    command: name,
    args,
    userCommand: userCommand ?? [],
    flags: { ...flags, host },
    givenFlags: Object.keys(values),
    ...(startAddresses && { startAddresses }),
    ...(values.composeFile?.[1] !== undefined && { composeFiles: values.composeFile }),
  };
}

/** A file's name may look like HOST:PORT, so the first such word is the FILE of a command that would else lack it. */
function separateAddresses({ completion }: Command, words: readonly string[]) {
  const lacksFile = completion === 'file' && words.every(isAddress);
  const file = lacksFile ? words.find((word) => !word.includes('://')) : undefined;
  const isArgument = (word: string): boolean => word === file || !isAddress(word);
  return { args: words.filter(isArgument), addresses: words.filter((word) => !isArgument(word)) };
}

function unknownCommandError(word: string): StackError {
  const meant = findCommandBySynonym(word);
  const hint = meant === null ? `available commands: ${Object.keys(commands).join(', ')}` : `use "paws-top ${meant}"`;
  return new StackError('usage.unknown-command', `unknown command "${word}"; ${hint}`);
}

/** Rejects what meow would accept: unknown and repeated flags, missing values, and switches with any value. */
function checkTypedFlags({ command, typed, values }: SplitLine): void {
  const unknown = typed.find(({ flag }) => flag === null)?.spelling;
  // Users of Compose know --vars-file by this name.
  if (unknown === '--env-file') throw new StackError('usage.unknown-flag', 'unknown flag --env-file; use --vars-file');
  if (unknown !== undefined) {
    const allowed = new Set(
      [...listFlags(globalFlags), ...listFlags(command.flags)].map((entry) => spellFlag(...entry)),
    );
    throw new StackError('usage.unknown-flag', `unknown flag ${unknown}; available flags: ${[...allowed].join(' ')}`);
  }

  for (const { name, flag, spelling, value } of typed) {
    if (flag === null) continue;
    const count = typed.filter((other) => other.name === name).length;
    if (count > 1 && !flag.isRepeatable)
      throw new StackError('usage.duplicate-flag', `${spellFlag(name, flag)} was given more than once`);
    if (isSwitch(flag)) requireSwitch(spelling, value ?? 'true');
    else if ((values[name]?.length ?? 0) < count)
      throw new StackError('usage.missing-value', `${spellFlag(name, flag)} requires a value`);
  }
}

/**
 * Returns what selects the stack: an engine's `host`, or else *start addresses*, which are the servers from which the
 * rest of each cluster is discovered. The list is empty if `--vars-file` supplies them, and null if there are none.
 * @throws StackError `usage` if the flags conflict
 */
function parseStackSelection(
  command: string | null,
  flags: GlobalFlags,
  addresses: readonly string[],
): { readonly host: string | undefined; readonly startAddresses: readonly string[] | null } {
  const hostFlag = flags.host;
  const conflict = 'cannot use --host with --config, because --config bypasses the container engine';
  if (flags.config !== undefined && hostFlag !== undefined) throw conflictingFlagsError(conflict);
  const host = flags.config === undefined ? hostFlag : toMembersFileAddress(resolve(flags.config));

  const startAddresses = [...addresses];
  if (flags.patroniConfig !== undefined) startAddresses.push(pathToFileURL(resolve(flags.patroniConfig)).href);
  const usesAddresses = startAddresses.length > 0 || hasAddressFile(command, flags);
  if (usesAddresses && flags.varsFile.length > 1)
    throw new StackError('usage.duplicate-flag', '--vars-file was given more than once');
  // `rehearse` may combine an address with --config, since it then reads only its request and settings from the file.
  const conflictsWithConfig = flags.config !== undefined && command !== 'rehearse';
  if (usesAddresses && (hostFlag !== undefined || conflictsWithConfig))
    throw conflictingFlagsError('cannot use an address, --vars-file or --patroni-config with --config or --host');

  const kubernetesFlag = (['kubeContext', 'namespace', 'kubeconfig'] as const).find(
    (name) => flags[name] !== undefined,
  );
  if (kubernetesFlag !== undefined && (usesAddresses || flags.varsFile.length > 0 || hostFlag !== undefined))
    throw conflictingFlagsError(
      `cannot use ${spellFlag(kubernetesFlag, globalFlags[kubernetesFlag])} with an address, --vars-file, --patroni-config or --host`,
    );
  return { host, startAddresses: usesAddresses ? startAddresses : null };
}

/**
 * Whether `--vars-file` may supply addresses, as opposed to variables for Compose. For a command that only watches the
 * stack, `isEnvFileForCompose` later reads a single file to settle that.
 */
function hasAddressFile(command: string | null, { varsFile, composeFile, config }: GlobalFlags): boolean {
  if (varsFile.length === 0) return false;
  if (config !== undefined || command === 'rehearse' || command === 'relay') return true;
  if (command === null && composeFile !== undefined) return false;
  if (['up', 'down', 'profile', 'exec', 'run', 'start', 'stop', 'restart'].includes(command ?? '')) return false;
  if (varsFile.length === 1) return true;
  // Several files are for Compose if the command only watches. Otherwise `parseStackSelection` rejects them.
  return !watchingCommands.includes(command);
}
