import { resolve } from 'node:path';
import meow from 'meow';
import { StackError } from '../base/errors.ts';
import { joinHosts, toMembersFileAddress } from '../engine/address.ts';
import { commandOf, commands } from './command-table.ts';
import { completionScript } from './completion-scripts.ts';
import { flagSpecOf, flagText, kebab } from './flag-line.ts';
import { flagTable, receiverKinds, terminalNotificationKinds } from './flag-table.ts';
import { type Flags, globalFlags, screenFlags } from './flags.ts';
import { commandHelp, helpText } from './help.ts';
import { checkLogFlags } from './logs/logs-flags.ts';

/** The parsed and validated command line. */
export type Arguments = {
  readonly command: string | null;
  readonly words: readonly string[];
  readonly flags: Flags;
};

/**
 * Parses the command line. For `--help` and `--version`, returns the text to print.
 * @throws StackError `usage`, with a one-line message that states what is allowed
 */
export function parseArguments(argv: readonly string[], version: () => string): Arguments | { readonly text: string } {
  const joined = joinValues(argv);
  checkDuplicateFlags(joined);
  const cli = meow('', {
    importMeta: import.meta,
    argv: [...joined],
    flags: flagTable,
    booleanDefault: undefined,
    pkg: { name: 'paws-top' },
    description: false,
    autoHelp: false,
    autoVersion: false,
  });
  const { help, version: wantsVersion, ...flags } = cli.flags;
  if (wantsVersion) return { text: version() };
  const [command = null, ...words] = cli.input;
  if (help) return { text: commandHelp(command) ?? helpText() };
  checkCommand(command, words);
  checkFlags(command, joined);
  if (command === 'completion') return { text: completionScript(words[0]) };
  if (command === 'help') return { text: helpOn(words[0]) };
  if (!(flags.interval >= 100)) throw new StackError('usage', '--interval takes milliseconds, 100 or more');
  for (const { name, least, most } of integerFlags) {
    if (Number.isInteger(flags[name]) && flags[name] >= least && flags[name] <= most) continue;
    throw new StackError('usage', `${flagText(name, command)} takes a whole number from ${least} to ${most}`);
  }
  if (!(flags.timeout > 0)) throw new StackError('usage', '--timeout takes seconds, more than 0');
  const timeout = Math.min(flags.timeout * 1_000, maxTimerMs);
  const hasIntervalFlag = joined.some((arg) => arg.startsWith('--interval'));
  const interval = hasIntervalFlag
    ? Math.min(flags.interval, maxTimerMs)
    : Number(flagSpecOf('interval', command).default);
  if (!(flags.speed > 0)) throw new StackError('usage', '--speed takes a number, more than 0');
  const { notify = [] } = flags;
  const allowedChannels: readonly string[] = command === null ? flagTable.notify.fill : receiverKinds;
  if (notify.some((channel) => !allowedChannels.includes(channel)))
    throw new StackError('usage', `--notify takes ${allowedChannels.join(', ')}`);
  if (terminalNotificationKinds.filter((notice) => notify.includes(notice)).length > 1) {
    throw new StackError('usage', `--notify takes only one of ${terminalNotificationKinds.join(', ')}`);
  }
  const named = flags.host?.length ? joinHosts(flags.host) : undefined;
  if (flags.config !== undefined && named !== undefined) {
    throw new StackError('usage', '--config names members that no engine is needed for; leave --host out');
  }
  const host = flags.config === undefined ? named : toMembersFileAddress(resolve(flags.config));
  const { app = [], appHeader = [] } = flags;
  return {
    command,
    words,
    flags: { ...flags, app, appHeader, host, ...checkLogFlags(command, flags), notify, interval, timeout },
  };
}

const integerFlags = [
  { name: 'repeat', least: 1, most: 1_000 },
  { name: 'seed', least: 0, most: 2 ** 32 - 1 },
  { name: 'steps', least: 1, most: 1_000 },
  { name: 'rate', least: 1, most: 500 },
  { name: 'context', least: 0, most: 1_000 },
  { name: 'logLines', least: 1_000, most: 10_000_000 },
] as const;

/** The longest delay that setTimeout supports (31 bits, about 24 days); a longer one fires immediately. */
const maxTimerMs = 2 ** 31 - 1;

function helpOn(arg: string | undefined): string {
  if (arg === undefined) return helpText();
  checkCommand(arg, []);
  return commandHelp(arg) ?? helpText();
}

function checkCommand(command: string | null, words: readonly string[]): void {
  if (command === null) return;
  const known = commandOf(command);
  if (known === null) {
    throw new StackError('usage', `unknown command "${command}"; there are ${Object.keys(commands).join(', ')}`);
  }
  if (words.length > known.most) {
    const takes = known.most === 0 ? 'takes no words' : `takes ${known.words} only`;
    throw new StackError('usage', `"${words[known.most]}" is too much; paws-top ${command} ${takes}`);
  }
}

/** Joins a flag with a value that starts with a dash (`--grep -x`, `--since -5m`), which meow would parse as flags. */
function joinValues(argv: readonly string[]): readonly string[] {
  const joined: string[] = [];
  for (const arg of argv) {
    const last = joined.at(-1) ?? '';
    if (wantsValue.test(last) && /^-[^-]/.test(arg) && !joined.includes('--')) joined.push(`${joined.pop()}=${arg}`);
    else joined.push(arg);
  }
  return joined;
}

const repeatable = new Set(
  Object.entries(flagTable).flatMap(([name, words]) => ('isMultiple' in words ? `--${kebab(name)}` : [])),
);

/** Rejects repeated flags with a usage error, before meow throws its own error for them. */
function checkDuplicateFlags(argv: readonly string[]): void {
  const seen = new Set<string>();
  for (const arg of argv) {
    if (arg === '--') return;
    const name = /^--[^=]+/.exec(arg)?.[0].replace(/^--no-/, '--');
    if (name === undefined) continue;
    if (seen.has(name) && !repeatable.has(name))
      throw new StackError('usage', `${name} is given twice; once is enough`);
    seen.add(name);
  }
}

/** Rejects unknown flags and flags of other commands, both of which meow accepts. */
function checkFlags(command: string | null, argv: readonly string[]): void {
  const own: readonly (keyof Flags)[] = command === null ? screenFlags : (commandOf(command)?.flags ?? []);
  const allowed = [...globalFlags, ...own].map((name) => flagText(name, command));
  for (const arg of argv) {
    if (arg === '--') return;
    if (!arg.startsWith('-') || arg === '-' || /^-\d/.test(arg)) continue;
    const name = arg.split('=', 1)[0] ?? '';
    if (allowed.includes(name) || isUnlistedFlag(name, own)) continue;
    throw new StackError('usage', `unknown flag ${name}; allowed here: ${allowed.join(' ')} --version --help`);
  }
  const lacksValue = (arg: string, index: number): boolean =>
    wantsValue.test(arg) && (argv[index + 1]?.startsWith('--') ?? true);
  const flagWithoutValue = argv.find(lacksValue);
  if (flagWithoutValue !== undefined) throw new StackError('usage', `${flagWithoutValue} needs a value`);
}

/** Whether this is a flag that is accepted although help omits it, such as `--color`, which restates a default. */
function isUnlistedFlag(spelt: string, own: readonly (keyof Flags)[]): boolean {
  if (/^--(no-)?follow$/.test(spelt)) return own.includes('follow');
  return /^--(heal|color|mouse|dead-man)$/.test(spelt);
}
const wantsValue = new RegExp(
  `^--(${Object.entries(flagTable)
    .filter(([, { type }]) => type !== 'boolean')
    .map(([name]) => kebab(name))
    .join('|')})$`,
);
