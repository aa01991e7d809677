/** Splits a command line with meow, for running a command and for completing one. It rejects nothing. */
import meow from 'meow';
import { parseSwitch } from '../base/switch.ts';
import { isAddress } from '../config/address-forms.ts';
import { findCommand, screen } from './command-table.ts';
import { type Command, type Flag, isSwitch, toKebabCase } from './declare.ts';
import { globalFlags } from './flags.ts';

type TypedFlag = {
  readonly name: string;
  /** Null for an unknown flag. */
  readonly flag: Flag | null;
  /** The flag without its value, such as `--no-color`. */
  readonly spelling: string;
  /** The value, if it is part of the same word. */
  readonly value: string | undefined;
  readonly isNegated?: boolean;
  readonly position?: number;
};

export type SplitLine = {
  /** Null for the screen. */
  readonly name: string | null;
  readonly command: Command;
  /** The words before the command's name, and those after it. */
  readonly leadingAddresses: readonly string[];
  readonly words: readonly string[];
  /** The words after `--`; null without one. */
  readonly rest: readonly string[] | null;
  readonly typed: readonly TypedFlag[];
  /** The values of the flags that were typed, by name. That of a switch is `true` or `false`. */
  readonly values: Readonly<Record<string, readonly string[]>>;
};

export function splitLine(argv: readonly string[]): SplitLine {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const own = argv.slice(0, end);
  const rest = end < argv.length ? argv.slice(end + 1) : null;
  const wordsAt = (positions: readonly number[]): readonly string[] => own.filter((_, at) => positions.includes(at));

  // Flags may precede the command, and only the command knows them. So try each word that could be one.
  for (const [start, name] of own.entries()) {
    const command = findCommand(name);
    if (command === null) continue;

    const { positions, ...flags } = runMeow(own, command, start);
    const leadingAddresses = wordsAt(positions.filter((at) => at < start));
    if (!positions.includes(start) || !leadingAddresses.every(isAddress)) continue;

    const first = findUserCommand(own, command, start, { positions, ...flags });
    if (first < end) return splitLine(argv.toSpliced(first, 0, '--'));
    return { name, command, leadingAddresses, words: wordsAt(positions.filter((at) => at > start)), rest, ...flags };
  }

  const { positions, ...flags } = runMeow(own, screen, 0);
  return { name: null, command: screen, leadingAddresses: [], words: wordsAt(positions), rest, ...flags };
}

/** Returns the position at which another program's command line begins without a `--`, or else Infinity. */
function findUserCommand(
  argv: readonly string[],
  { userCommand }: Command,
  start: number,
  { positions, typed }: ReturnType<typeof runMeow>,
): number {
  const argument = positions.find((at) => at > start && !isAddress(argv[at] ?? '')) ?? Infinity;
  if (userCommand === 'after the argument') return positions.find((at) => at > argument) ?? Infinity;
  if (userCommand !== 'after our flags') return Infinity;

  // Short flags are the client's, such as psql's -f.
  const theirs = typed.find(
    ({ position = 0, flag, spelling }) => position > start && (flag === null || !spelling.startsWith('--')),
  );
  return Math.min(argument, theirs?.position ?? Infinity);
}

/**
 * Returns the flags, and the positions of the other words. meow gets each flag in one spelling, and a number in place
 * of every other word, because it would strip quotes, and take a value such as `-5m` for a flag.
 */
function runMeow(argv: readonly string[], command: Command, start: number) {
  const texts = [...argv];
  const typed: TypedFlag[] = [];
  let previous: TypedFlag | undefined;
  const words = argv.flatMap((word, at) => {
    const open = previous?.value === undefined && !previous?.isNegated ? previous?.flag : null;
    previous = undefined;
    if (open && isSwitch(open) && (word === 'true' || word === 'false')) return [word];
    // A single dash and a negative number are no flags.
    if (!(open && !isSwitch(open) ? /^--/ : /^-\D/).test(word)) return [String(at)];

    const flags = identifyFlags(word, argv[at + 1] ?? '', command, at < start);
    typed.push(...flags.map((flag) => ({ ...flag, position: at })));
    previous = flags.at(-1);
    return flags.map(({ name, flag, value, isNegated = false }) => {
      const key = toKebabCase(name);
      if (value === undefined) return isNegated ? `--no-${key}` : `--${key}`;
      return `--${key}=${flag && isSwitch(flag) ? parseSwitch(value) !== isNegated : texts.push(value) - 1}`;
    });
  });

  const declare = ({ name, flag }: TypedFlag) =>
    [name, { type: flag && isSwitch(flag) ? 'boolean' : 'string', isMultiple: true }] as const;
  const { input, flags } = meow({
    importMeta: import.meta,
    argv: words,
    flags: Object.fromEntries(typed.map(declare)),
    pkg: { name: 'paws-top' },
    autoHelp: false,
    autoVersion: false,
  });
  const restore = (value: unknown): string | readonly string[] =>
    typeof value === 'boolean' ? String(value) : value === '' ? [] : (texts[Number(value)] ?? []);
  const values = Object.fromEntries(typed.map(({ name }) => [name, [flags[name]].flat().flatMap(restore)]));
  return { typed, values, positions: input.map(Number) };
}

/** Returns the flags of one word, which has several if it is like `-it`. */
function identifyFlags(word: string, next: string, command: Command, isBeforeCommand: boolean): readonly TypedFlag[] {
  const [spelling = '', value] = word.split(/=(.*)/s);
  const entries = [...Object.entries(command.flags), ...Object.entries(globalFlags)] as [string, Flag][];
  const findLong = (long: string) =>
    entries.find(
      ([name, flag]) =>
        `--${flag.spelling ?? toKebabCase(name)}` === long && flag.claims?.test(value ?? next) !== false,
    );
  const findNegated = (long: string) =>
    [findLong(long.replace(/^--no-/, '--'))].find((entry) => entry && isSwitch(entry[1]));
  // An unknown flag takes the next word, which may be a password that the error about an argument would quote.
  const unknown = [{ name: 'unknown', flag: null, spelling, value, isNegated: spelling.startsWith('--no-') }];

  if (word.startsWith('--')) {
    const [name, flag] = findLong(spelling) ?? findNegated(spelling) ?? [];
    if (name === undefined || flag === undefined) return unknown;
    const isNextValue = Array.isArray(flag.completion) && flag.completion.includes(next);
    return [
      {
        name,
        flag,
        spelling,
        value: value ?? (isNextValue ? undefined : flag.implied),
        isNegated: !findLong(spelling),
      },
    ];
  }

  // As in Compose, `-f` names a Compose file before the command, even if the command has its own `-f`.
  const [name, flag] =
    (isBeforeCommand ? entries.toReversed() : entries).find(([, { short }]) => short === word[1]) ?? [];
  // `-no-color` lacks a dash, and does not name the namespace `o-color`.
  if (name === undefined || flag === undefined || findLong(`-${spelling}`) || findNegated(`-${spelling}`))
    return unknown;

  const short = { name, flag, spelling: word.slice(0, 2), value: undefined };
  const tail = word.slice(2);
  if (tail === '') return [short];
  if (!isSwitch(flag) || tail.startsWith('=')) return [{ ...short, value: tail.replace(/^=/, '') }];
  const others = identifyFlags(`-${tail}`, next, command, isBeforeCommand);
  return others.some((other) => other.flag === null) ? unknown : [short, ...others];
}
