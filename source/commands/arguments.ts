import { resolve } from 'node:path';
import meow from 'meow';
import { StackError } from '../base/errors.ts';
import { joinHosts, listedAddress } from '../engine/address.ts';
import { commandOf, commands } from './command-table.ts';
import { completionScript } from './completion-scripts.ts';
import { flagText, flagWords, kebab } from './flag-line.ts';
import { flagTable, notices, receiverKinds } from './flag-table.ts';
import { type Flags, globalFlags, screenFlags } from './flags.ts';
import { commandHelp, helpText } from './help.ts';
import { checkLogFlags } from './logs/logs-words.ts';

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
  checkTwice(joined);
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
  for (const { name, least, most } of counted) {
    if (Number.isInteger(flags[name]) && flags[name] >= least && flags[name] <= most) continue;
    throw new StackError('usage', `${flagText(name, command)} takes a whole number from ${least} to ${most}`);
  }
  if (!(flags.timeout > 0)) throw new StackError('usage', '--timeout takes seconds, more than 0');
  const timeout = Math.min(flags.timeout * 1_000, longestMs);
  const isSaid = joined.some((word) => word.startsWith('--interval'));
  const interval = isSaid ? Math.min(flags.interval, longestMs) : Number(flagWords('interval', command).default);
  if (!(flags.speed > 0)) throw new StackError('usage', '--speed takes a number, more than 0');
  const { notify = [] } = flags;
  const ways: readonly string[] = command === null ? flagTable.notify.fill : receiverKinds;
  if (notify.some((way) => !ways.includes(way))) throw new StackError('usage', `--notify takes ${ways.join(', ')}`);
  if (notices.filter((notice) => notify.includes(notice)).length > 1) {
    throw new StackError('usage', `--notify takes only one of ${notices.join(', ')}`);
  }
  const named = flags.host?.length ? joinHosts(flags.host) : undefined;
  if (flags.config !== undefined && named !== undefined) {
    throw new StackError('usage', '--config names members that no engine is needed for; leave --host out');
  }
  const host = flags.config === undefined ? named : listedAddress(resolve(flags.config));
  const { app = [], appHeader = [] } = flags;
  return {
    command,
    words,
    flags: { ...flags, app, appHeader, host, ...checkLogFlags(command, flags), notify, interval, timeout },
  };
}

const counted = [
  { name: 'repeat', least: 1, most: 1_000 },
  { name: 'seed', least: 0, most: 2 ** 32 - 1 },
  { name: 'steps', least: 1, most: 1_000 },
  { name: 'rate', least: 1, most: 500 },
  { name: 'context', least: 0, most: 1_000 },
  { name: 'logLines', least: 1_000, most: 10_000_000 },
] as const;

/** The longest delay that setTimeout supports (31 bits, about 24 days); a longer one fires immediately. */
const longestMs = 2 ** 31 - 1;

function helpOn(word: string | undefined): string {
  if (word === undefined) return helpText();
  checkCommand(word, []);
  return commandHelp(word) ?? helpText();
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
  for (const word of argv) {
    const last = joined.at(-1) ?? '';
    if (wantsValue.test(last) && /^-[^-]/.test(word) && !joined.includes('--')) joined.push(`${joined.pop()}=${word}`);
    else joined.push(word);
  }
  return joined;
}

const repeatable = new Set(
  Object.entries(flagTable).flatMap(([name, words]) => ('isMultiple' in words ? `--${kebab(name)}` : [])),
);

/** Rejects repeated flags with a usage error, before meow throws its own error for them. */
function checkTwice(argv: readonly string[]): void {
  const seen = new Set<string>();
  for (const word of argv) {
    if (word === '--') return;
    const name = /^--[^=]+/.exec(word)?.[0].replace(/^--no-/, '--');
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
  for (const word of argv) {
    if (word === '--') return;
    if (!word.startsWith('-') || word === '-' || /^-\d/.test(word)) continue;
    const name = word.split('=', 1)[0] ?? '';
    if (allowed.includes(name) || isOnAnyway(name, own)) continue;
    throw new StackError('usage', `unknown flag ${name}; allowed here: ${allowed.join(' ')} --version --help`);
  }
  const isLonely = (word: string, index: number): boolean =>
    wantsValue.test(word) && (argv[index + 1]?.startsWith('--') ?? true);
  const lonely = argv.find(isLonely);
  if (lonely !== undefined) throw new StackError('usage', `${lonely} needs a value`);
}

/** Whether this is a flag that is accepted although help omits it, such as `--color`, which restates a default. */
function isOnAnyway(spelt: string, own: readonly (keyof Flags)[]): boolean {
  if (/^--(no-)?follow$/.test(spelt)) return own.includes('follow');
  return /^--(heal|color|mouse|dead-man)$/.test(spelt);
}
const wantsValue = new RegExp(
  `^--(${Object.entries(flagTable)
    .filter(([, { type }]) => type !== 'boolean')
    .map(([name]) => kebab(name))
    .join('|')})$`,
);
