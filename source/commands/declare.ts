/**
 * How a command declares its arguments, flags, help and completion, in the `declaration.ts` of its folder. Every start
 * loads all declarations, so they import no heavy code.
 */
import { StackError } from '../base/errors.ts';

/** Where the completions for an argument come from: a kind of path or name, or a fixed list. */
export type CompletionSource = 'file' | 'directory' | 'command' | 'topic' | LookupKind | readonly string[];
/** The kinds of names that have to be looked up in the stack or the drill catalogue. */
export type LookupKind = 'service' | 'project' | 'profile' | 'drill';

type FlagOptions = {
  /** The value of a flag that is not given, as a user would type it. */
  readonly default?: string | boolean | number;
  /** The letter of the short form. */
  readonly short?: string;
  /** The long form without its dashes, if it is not the flag's key in kebab case. */
  readonly spelling?: string;
  readonly completion?: CompletionSource;
  readonly isHidden?: boolean;
};

export type Flag<Value = unknown> = FlagOptions & {
  /** A switch that is on by default is described in its `--no-` form. */
  readonly description: string;
  /** Stands for the value in the help, such as `FILE`. A switch has none. */
  readonly placeholder?: string;
  readonly isRepeatable?: true;
  /** Makes the value optional. The next word then counts as the value only if `completion` lists it. */
  readonly implied?: string;
  /** With any other value, the spelling means the global flag of that name. */
  readonly claims?: RegExp;
  /** Converts the typed values, or else the default. Durations become ms, and sizes bytes. @throws StackError `usage` */
  readonly read: (texts: readonly string[], spelling: string) => Value;
};

export type FlagTable = Readonly<Record<string, Flag>>;
export type FlagValues<Table extends FlagTable> = { readonly [Name in keyof Table]: ReturnType<Table[Name]['read']> };

export type Command<Table extends FlagTable = FlagTable> = {
  /** A short summary for the list of commands. */
  readonly description: string;
  /** Other tools' names for this command. They cannot be run, but help and error messages point from them to it. */
  readonly synonyms?: readonly string[];
  readonly argsUsage?: string;
  readonly maxArgs?: number;
  /** Where the command line of another program begins, or else at `--`. None of its words is parsed. */
  readonly userCommand?: 'after --' | 'after the argument' | 'after our flags';
  readonly completion?: CompletionSource;
  readonly flags: Table;
  /** The flags that the help lists without a description, so that it fits on a screen. */
  readonly briefFlags?: { readonly label: string; readonly names: readonly string[] };
  readonly details?: string;
  /** Usage errors exit with 64 in every command, and are not listed. */
  readonly exitCodes: Readonly<Record<number | string, string>>;
  readonly examples: readonly string[];
  /** Tells arguments from servers' addresses, if an argument may look like an address. */
  separate?(words: readonly string[]): Record<'args' | 'addresses', readonly string[]>;
  /** `userCommand` is null if there is none. @throws StackError `usage` */
  check?(flags: FlagValues<Table>, args: readonly string[], userCommand: readonly string[] | null): void;
};

export const declareCommand = <Table extends FlagTable>(command: Command<Table>): Command<Table> => command;

export const isSwitch = ({ placeholder }: Flag): boolean => placeholder === undefined;
export const toKebabCase = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

/** Returns a flag as it is typed. A switch that is on by default is shown in its `--no-` form. */
export const spellFlag = (name: string, flag: Flag): string =>
  `--${flag.default === true ? 'no-' : ''}${flag.spelling ?? toKebabCase(name)}`;

/** Converts the typed values of each flag, or else its default. @throws StackError `usage` */
export function readFlags<Table extends FlagTable>(
  table: Table,
  typed: Readonly<Record<string, readonly string[]>> = {},
): FlagValues<Table> {
  const entries = Object.entries(table).map(([name, flag]) => {
    const texts = typed[name] ?? (flag.default === undefined ? [] : [String(flag.default)]);
    return [name, flag.read(texts, spellFlag(name, flag))];
  });
  return Object.fromEntries(entries);
}

const invalid = (message: string): StackError => new StackError('usage.invalid-value', message);
type Parse<Value> = (text: string, spelling: string) => Value;

export function toggle(description: string, options: FlagOptions = {}): Flag<boolean> {
  return { description, ...options, read: ([value]) => value === 'true' };
}

export function text(placeholder: string, description: string, options: FlagOptions = {}): Flag<string | undefined> {
  return { placeholder, description, ...options, read: ([value]) => value };
}

export function list(placeholder: string, description: string, options: FlagOptions = {}): Flag<readonly string[]> {
  return { placeholder, description, ...options, isRepeatable: true, read: (values) => values };
}

export function parsed<T>(placeholder: string, description: string, initial: string, parse: Parse<T>): Flag<T> {
  return { placeholder, description, default: initial, read: ([value = ''], spelling) => parse(value, spelling) };
}

export function optional<T>(placeholder: string, description: string, parse: Parse<T>): Flag<T | undefined> {
  const read: Flag<T | undefined>['read'] = ([value], spelling) =>
    value === undefined ? value : parse(value, spelling);
  return { placeholder, description, read };
}

export function path(placeholder: string, description: string, kind: 'file' | 'directory'): Flag<string | undefined> {
  const requirePath: Parse<string> = (value, spelling) => {
    if (value === '') throw new StackError('usage.missing-value', `${spelling} requires a ${kind}`);
    return value;
  };
  return { ...optional(placeholder, description, requirePath), completion: kind };
}

function choose<T extends string>(choices: readonly T[], value: string, spelling: string): T {
  const choice = choices.find((name) => name === value);
  if (choice === undefined) throw invalid(`${spelling} must be one of: ${choices.join(', ')}`);
  return choice;
}

export function oneOf<T extends string>(placeholder: string, description: string, choices: readonly T[]) {
  const flag = optional(placeholder, description, (value, spelling) => choose(choices, value, spelling));
  return { ...flag, completion: choices };
}

export function severalOf(placeholder: string, description: string, choices: readonly string[]) {
  const read = (values: readonly string[], spelling: string): readonly string[] =>
    values.map((value) => choose(choices, value, spelling));
  return { ...list(placeholder, description, { completion: choices }), read };
}

type Range = Readonly<Record<'default' | 'min' | 'max', number>>;

export function integer(placeholder: string, description: string, range: Range): Flag<number> {
  return parsed(placeholder, description, String(range.default), (value, spelling) => {
    const number = value === '' ? Number.NaN : Number(value);
    if (Number.isInteger(number) && number >= range.min && number <= range.max) return number;
    throw invalid(`${spelling} must be an integer from ${range.min} to ${range.max}`);
  });
}

/** The longest delay that setTimeout supports (31 bits, about 24 days); a longer one fires immediately. */
export const maxTimerMs = 2 ** 31 - 1;

/** Parses a size such as `64M` into bytes, using powers of 1024. */
export function parseSize(value: string, spelling: string): number {
  const [, digits = '', unit = ''] = /^(\d+)([kmg]?)i?b?$/.exec(value.toLowerCase()) ?? [];
  const bytes = Number(digits) * 1_024 ** ['', 'k', 'm', 'g'].indexOf(unit);
  if (bytes >= 2 ** 20) return bytes;
  throw invalid(`${spelling} must be a size of at least 1M, such as 64M or 1G`);
}

/** Requires the user's command to follow `--`. The errors quote no argument, because it may be a password. */
export function checkUserCommand(
  args: readonly string[],
  userCommand: readonly string[] | null,
  example: string,
): void {
  if (args.length > 0)
    throw new StackError(
      'usage.unexpected-argument',
      `unexpected argument; put -- before a command, as in: paws-top ${example}`,
    );
  if (userCommand !== null && !userCommand[0])
    throw new StackError('usage.missing-argument', `-- must be followed by a command, as in: paws-top ${example}`);
}
