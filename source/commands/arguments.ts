/**
 * Turns the command line into a command, its arguments, its flags and any server addresses, and rejects wrong usage.
 * argument-tokens.ts splits the line, the library meow converts the flags' values, and this file validates the result.
 */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import meow, { type TypedFlags } from 'meow';
import { alertReceiverKinds } from '../base/alert-receivers.ts';
import { durationPattern, parseDurationMs } from '../base/duration.ts';
import { StackError } from '../base/errors.ts';
import { requireSwitch } from '../base/switch.ts';
import { isAddressWithoutScheme } from '../config/address-forms.ts';
import { joinEngineAddresses, toMembersFileAddress } from '../platform/address.ts';
import { type FlagToken, isNegated, isSwitch, tokenizeArguments } from './argument-tokens.ts';
import { commands, findCommand, findCommandBySynonym } from './command-table.ts';
import { completionScript } from './completion-scripts.ts';
import { type FlagName, formatFlagName, resolveFlagSpec, toKebabCase } from './flag-line.ts';
import { flagTable, pullPolicies, terminalNotificationKinds } from './flag-table.ts';
import {
  conflictingFlagsError,
  type Flags,
  globalFlagNames,
  invalidValueError,
  screenFlagNames,
  watchingCommands,
} from './flags.ts';
import { commandHelp, formatHelpTopic, helpText } from './help.ts';
import { parseLogFlags } from './logs/logs-flags.ts';
import { describeVersion } from './version.ts';

/** The flags as meow returns them. */
type RawFlags = Omit<TypedFlags<typeof flagTable>, 'help' | 'version'>;

export type ParsedArguments = {
  readonly command: string | null;
  readonly args: readonly string[];
  readonly flags: Flags;
  /** The flags that are on the command line, as opposed to those that have their default. */
  readonly givenFlags: readonly FlagName[];
  /** The addresses given as arguments or by --patroni-config. They may contain passwords. */
  readonly startAddresses?: readonly string[];
};

/**
 * Parses the command line. For `--help` and `--version`, returns the text to print.
 * @throws StackError `usage`, with a one-line message that states what is allowed
 */
export function parseArguments(
  argv: readonly string[],
  version: () => string,
): ParsedArguments | { readonly text: string; readonly stderr?: string } {
  const tokens = tokenizeArguments(argv);
  checkDuplicateFlags(tokens.flags);

  const cli = meow('', {
    importMeta: import.meta,
    argv: tokens.flags.flatMap(toMeowArguments),
    flags: flagTable,
    booleanDefault: undefined,
    pkg: { name: 'paws-top' },
    description: false,
    autoHelp: false,
    autoVersion: false,
  });

  const { help, version: isVersionRequested, ...flags } = cli.flags;
  if (isVersionRequested) return describeVersion(version());

  // For `measure`, `break` and `rehearse`, the words after `--` are the user's command, and are not parsed.
  const [firstWord = ''] = separateAddresses(tokens.words).words;
  const userCommand = commandsWithUserCommand.includes(firstWord) ? tokens.rest : null;
  const positionals = userCommand === null ? [...tokens.words, ...(tokens.rest ?? [])] : tokens.words;
  const { addresses, words } = separateAddresses(shortenTargetUrl(positionals));
  const [command = null, ...args] = words;
  if (help) return { text: commandHelp(command) ?? helpText() };

  if (command === 'measure' || command === 'rehearse') checkUserCommand(command, args, userCommand);
  if (command === 'break') checkBreakArguments(args, userCommand);
  checkCommand(command, args);
  checkFlags(command, tokens.flags);
  if (command === 'completion') return { text: completionScript(args[0]) };
  if (command === 'help') return { text: args[0] === undefined ? helpText() : formatHelpTopic(args[0]) };

  checkNumberRanges(command, flags);
  const timeout = Math.min(parseTimeoutMs(command, tokens.flags), maxTimerMs);
  const givenFlags = tokens.flags.map(({ name }) => name).filter((name) => name !== null);
  // meow fills in the general default, but a command may have its own.
  const resolveValue = (name: 'interval' | 'settle' | 'listen'): string =>
    String(givenFlags.includes(name) ? flags[name] : resolveFlagSpec(name, command).default);
  const interval = Math.min(Number(resolveValue('interval')), maxTimerMs);
  if (!(flags.speed > 0)) throw invalidValueError('--speed must be a number greater than 0');

  const { notify = [] } = flags;
  checkNotifyChannels(command, notify);

  const { host, startAddresses } = parseStackSelection(command, flags, addresses);
  const { app = [], appHeader = [], attach = [], service = [], add = [], remove = [], varsFile = [] } = flags;
  const pull = parsePullPolicy(tokens.flags);
  const logFlags = parseLogFlags(command, flags);
  const convertedFlags = { app, appHeader, attach, service, add, remove, host, ...logFlags, notify, interval, timeout };

  return {
    command,
    args: combineArguments(command, args, userCommand),
    flags: {
      ...flags,
      ...convertedFlags,
      varsFile,
      pull,
      settle: resolveValue('settle'),
      listen: resolveValue('listen'),
    },
    givenFlags,
    ...(startAddresses && { startAddresses }),
  };
}

const commandsWithUserCommand = ['measure', 'break', 'rehearse'];

/** Spells a flag so that meow cannot misread it: meow takes a switch with any value but `true` to be off. */
function toMeowArguments({ name, spelling, value, typed }: FlagToken): readonly string[] {
  if (name === null) return [];

  const flag = `--${toKebabCase(name)}`;
  if (isSwitch(name)) {
    const isOn = requireSwitch(spelling, value ?? 'true');
    return [`${flag}=${isNegated(spelling) ? !isOn : isOn}`];
  }
  if (value === undefined) return [];

  // Pass a separate value separately, because meow removes the quotes in `--flag="value"`. A value that begins with a
  // dash must be joined, or meow would take it for a flag.
  const isTypedAsTwoWords = typed.length === 2;
  return isTypedAsTwoWords && !value.startsWith('-') ? [flag, value] : [`${flag}=${value}`];
}

/** `break` gets its own arguments, `--` and the user's command. The others get only the user's command. */
function combineArguments(
  command: string | null,
  args: readonly string[],
  userCommand: readonly string[] | null,
): readonly string[] {
  if (userCommand === null) return args;
  return command === 'break' ? [...args, '--', ...userCommand] : userCommand;
}

function checkNumberRanges(command: string | null, flags: RawFlags): void {
  if (!(flags.interval >= 100)) throw invalidValueError('--interval must be at least 100 (milliseconds)');
  for (const { name, min, max: usualMax } of integerFlags) {
    const max = command === 'measure' && name === 'rate' ? maxMeasureRate : usualMax;
    if (Number.isInteger(flags[name]) && flags[name] >= min && flags[name] <= max) continue;
    throw invalidValueError(`${formatFlagName(name, command)} must be an integer from ${min} to ${max}`);
  }
}

function checkNotifyChannels(command: string | null, notify: readonly string[]): void {
  const allowedChannels: readonly string[] = command === null ? flagTable.notify.completion : alertReceiverKinds;
  if (notify.some((channel) => !allowedChannels.includes(channel)))
    throw invalidValueError(`--notify must be one of: ${allowedChannels.join(', ')}`);
  if (terminalNotificationKinds.filter((notice) => notify.includes(notice)).length > 1)
    throw conflictingFlagsError(`--notify accepts only one of: ${terminalNotificationKinds.join(', ')}`);
}

/**
 * Returns what selects the stack: an engine's `host`, or else *start addresses*, which are the servers from which the
 * rest of each cluster is discovered. The list is empty if `--vars-file` supplies them, and null if there are none.
 * @throws StackError `usage` if the flags conflict
 */
function parseStackSelection(
  command: string | null,
  flags: RawFlags,
  addresses: readonly string[],
): { readonly host: string | undefined; readonly startAddresses: readonly string[] | null } {
  const hostFlag = flags.host?.length ? joinEngineAddresses(flags.host) : undefined;
  const conflict = 'cannot use --host with --config, because --config bypasses the container engine';
  if (flags.config !== undefined && hostFlag !== undefined) throw conflictingFlagsError(conflict);
  const host = flags.config === undefined ? hostFlag : toMembersFileAddress(resolve(flags.config));

  const startAddresses = [...addresses];
  if (flags.patroniConfig !== undefined) startAddresses.push(toFileAddress(flags.patroniConfig));
  const usesAddresses = startAddresses.length > 0 || hasAddressFile(command, flags);
  if (usesAddresses && (flags.varsFile?.length ?? 0) > 1)
    throw new StackError('usage.duplicate-flag', '--vars-file was given more than once');
  // `rehearse` may combine an address with --config, since it then reads only its request and settings from the file.
  const conflictsWithConfig = flags.config !== undefined && command !== 'rehearse';
  if (usesAddresses && (hostFlag !== undefined || conflictsWithConfig))
    throw conflictingFlagsError('cannot use an address, --vars-file or --patroni-config with --config or --host');

  const kubernetesFlag = (['kubeContext', 'namespace', 'kubeconfig'] as const).find(
    (name) => flags[name] !== undefined,
  );
  if (kubernetesFlag !== undefined && (usesAddresses || flags.varsFile?.length || hostFlag !== undefined))
    throw conflictingFlagsError(
      `cannot use ${formatFlagName(kubernetesFlag, command)} with an address, --vars-file, --patroni-config or --host`,
    );
  return { host, startAddresses: usesAddresses ? startAddresses : null };
}

/**
 * Whether `--vars-file` may supply addresses, as opposed to variables for Compose. For a command that only watches the
 * stack, `isEnvFileForCompose` later reads a single file to settle that.
 */
function hasAddressFile(command: string | null, { varsFile = [], composeFile, config }: RawFlags): boolean {
  if (varsFile.length === 0) return false;
  if (config !== undefined || command === 'rehearse' || command === 'relay') return true;
  if (command === null && composeFile !== undefined) return false;
  if (command === 'up' || command === 'down' || command === 'profile') return false;
  if (varsFile.length === 1) return true;
  // Several files are for Compose if the command only watches. Otherwise `parseStackSelection` rejects them.
  return !watchingCommands.includes(command);
}

/** Requires the user's command to follow `--`. The errors quote no argument, because it may be a password. */
function checkUserCommand(
  command: 'measure' | 'rehearse',
  args: readonly string[],
  userCommand: readonly string[] | null,
): void {
  const program = command === 'measure' ? './fail-over.sh' : 'npm start';
  const example = `as in: paws-top ${command} postgres://HOST/DATABASE -- ${program}`;
  if (args.length > 0)
    throw new StackError(
      'usage.unexpected-argument',
      `an argument is not an address; put -- before a command, ${example}`,
    );
  if (userCommand !== null && !userCommand[0])
    throw new StackError('usage.missing-argument', `-- must be followed by a command, ${example}`);
}

/** Checks `FAULT TARGET KEY=VALUE… [-- CMD]`. The errors quote no argument, because it may be a password. */
function checkBreakArguments(args: readonly string[], userCommand: readonly string[] | null): void {
  const example = 'as in: paws-top break pause postgres.primary -- npm test';
  const [fault, target, ...options] = args;
  if ([fault, target].some((arg) => arg === undefined || arg.includes('=')))
    throw new StackError('usage.missing-argument', `break requires a FAULT and a TARGET, ${example}`);
  if (!options.every((arg) => /^[a-z][\w-]*=/.test(arg)))
    throw new StackError(
      'usage.unexpected-argument',
      `an argument is not KEY=VALUE; put -- before a command, ${example}`,
    );
  if (userCommand !== null && !userCommand[0])
    throw new StackError('usage.missing-argument', `-- must be followed by a command, ${example}`);
}

function parsePullPolicy(tokens: readonly FlagToken[]): Flags['pull'] {
  const token = tokens.find(({ name }) => name === 'pull');
  if (token === undefined) return undefined;

  const policy = pullPolicies.find((name) => name === (token.value ?? 'always'));
  if (policy === undefined) throw invalidValueError(`--pull must be one of: ${pullPolicies.join(', ')}`);
  return policy;
}

/** Parses `--timeout`. A number without a unit is in seconds. */
function parseTimeoutMs(command: string | null, tokens: readonly FlagToken[]): number {
  const typed = tokens.find(({ name }) => name === 'timeout')?.value;
  const text = typed ?? String(resolveFlagSpec('timeout', command).default);
  const ms = durationPattern.test(text) ? parseDurationMs(text) : 1_000 * Number(text);
  if (ms > 0) return ms;
  throw invalidValueError('--timeout must be a number of seconds greater than 0, or a duration such as 5m');
}

/**
 * Splits the positional arguments into server addresses and `words`, which are the command and its arguments. Anything
 * with a scheme counts as an address, so that no error about an unknown command or argument quotes a password.
 */
function separateAddresses(input: readonly string[]): Record<'addresses' | 'words', readonly string[]> {
  // `trust` takes a server's address as its argument, of which it needs only the host and the port.
  if (input[0] === 'trust') return { addresses: [], words: input.map(toHostAndPort) };

  const schemeless = input.filter((word) => !word.includes('://'));
  const fileOrTarget = findNameThatLooksLikeAddress(schemeless);
  const isWord = (word: string): boolean =>
    schemeless.includes(word) && (word === fileOrTarget || !isAddressWithoutScheme(word));
  return { addresses: input.filter((word) => !isWord(word)), words: input.filter(isWord) };
}

/**
 * The name of a file or a member may look like HOST:PORT, as in `break pause db1:5432`. If the command would otherwise
 * lack its FILE or TARGET, returns the word in that position.
 */
function findNameThatLooksLikeAddress(words: readonly string[]): string | undefined {
  const [command, ...args] = words.filter((word) => !isAddressWithoutScheme(word));
  if (command === undefined) return undefined;

  const wordAfter = (word: string): string | undefined => words[words.indexOf(word) + 1];
  const [firstArg] = args;
  // A command that completes file names is one that takes a FILE.
  if (firstArg === undefined) return findCommand(command)?.completion === 'file' ? wordAfter(command) : undefined;

  const lacksTarget = command === 'break' && args.filter((word) => !word.includes('=')).length === 1;
  if (!lacksTarget) return undefined;

  const target = wordAfter(firstArg);
  const isMemberName = target !== undefined && !/[@=]/.test(target); // neither USER@HOST nor KEY=VALUE
  return isMemberName ? target : undefined;
}

/** If a URL stands for the TARGET of `break`, keeps only its host and port, which identify a container. */
function shortenTargetUrl(input: readonly string[]): readonly string[] {
  const [command, _fault, target = '', ...options] = input;
  const isTarget = command === 'break' && target.includes('://') && options.every((word) => word.includes('='));
  const url = isTarget ? URL.parse(target) : null;
  return url?.port ? input.with(2, url.host) : input;
}

const toHostAndPort = (word: string): string => (word.includes('://') ? (URL.parse(word)?.host ?? '') : word);

const toFileAddress = (path: string): string => pathToFileURL(resolve(path)).href;

const integerFlags = [
  { name: 'repeat', min: 1, max: 1_000 },
  { name: 'seed', min: 0, max: 2 ** 32 - 1 },
  { name: 'steps', min: 1, max: 1_000 },
  { name: 'rate', min: 1, max: 500 },
  { name: 'context', min: 0, max: 1_000 },
  { name: 'logLines', min: 1_000, max: 10_000_000 },
] as const;

const maxMeasureRate = 1_000;

/** The longest delay that setTimeout supports (31 bits, about 24 days); a longer one fires immediately. */
const maxTimerMs = 2 ** 31 - 1;

function checkCommand(command: string | null, args: readonly string[]): void {
  if (command === null) return;

  const spec = findCommand(command);
  if (spec === null) {
    const names = Object.keys(commands).join(', ');
    const meant = findCommandBySynonym(command);
    const hint = meant === null ? `available commands: ${names}` : `use "paws-top ${meant}"`;
    throw new StackError('usage.unknown-command', `unknown command "${command}"; ${hint}`);
  }
  if (args.length <= spec.maxArgs) return;

  const hint = `${command} takes ${spec.maxArgs === 0 ? 'no arguments' : `only ${spec.argsUsage}`}`;
  throw new StackError('usage.unexpected-argument', `unexpected argument "${args[spec.maxArgs]}": ${hint}`);
}

/** Rejects repeated flags with a usage error, before meow throws its own error for them. */
function checkDuplicateFlags(tokens: readonly FlagToken[]): void {
  const seen = new Set<FlagName>();
  for (const { name, spelling } of tokens) {
    if (name === null || 'isMultiple' in flagTable[name]) continue;
    if (seen.has(name))
      throw new StackError('usage.duplicate-flag', `${spelling.replace('--no-', '--')} was given more than once`);
    seen.add(name);
  }
}

/** Rejects unknown flags and flags of other commands, both of which meow accepts. */
function checkFlags(command: string | null, tokens: readonly FlagToken[]): void {
  const commandFlags: readonly (keyof Flags)[] =
    command === null ? screenFlagNames : (findCommand(command)?.flags ?? []);
  const allowed = [...new Set([...globalFlagNames, ...commandFlags].map((name) => formatFlagName(name, command)))];
  for (const { spelling } of tokens) {
    if (allowed.includes(spelling) || isUnlistedFlag(spelling, commandFlags)) continue;
    // Users of Compose know --vars-file by this name.
    const isEnvFile = spelling === '--env-file';
    const hint = isEnvFile ? 'use --vars-file' : `available flags: ${allowed.join(' ')} --version --help`;
    throw new StackError('usage.unknown-flag', `unknown flag ${spelling}; ${hint}`);
  }

  // `--pull` without a value means `--pull always`.
  const incomplete = tokens.find(
    ({ name, value }) => name !== null && !isSwitch(name) && name !== 'pull' && value === undefined,
  );
  if (incomplete !== undefined) throw new StackError('usage.missing-value', `${incomplete.spelling} requires a value`);
}

/** Whether the flag is valid but not listed in the help, such as `--color`, which only restates a default. */
function isUnlistedFlag(flag: string, commandFlags: readonly (keyof Flags)[]): boolean {
  if (/^--(no-)?follow$/.test(flag)) return commandFlags.includes('follow');
  return /^--(heal|client-probes|color|mouse|dead-man|kube-context)$/.test(flag);
}
