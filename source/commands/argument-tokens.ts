/** Splits a command line into flags and words. No other code decides which argument is the value of which flag. */
import { type FlagName, toKebabCase } from './flag-line.ts';
import { flagTable, pullPolicies } from './flag-table.ts';

export type FlagToken = {
  /** Null for an unknown flag. */
  readonly name: FlagName | null;
  /** The flag without its value, such as `--no-color`. */
  readonly spelling: string;
  readonly value: string | undefined;
  /** The one or two arguments that it was read from. */
  readonly typed: readonly string[];
};

export type ArgumentTokens = {
  readonly flags: readonly FlagToken[];
  readonly words: readonly string[];
  /** The arguments after `--`; null without one. */
  readonly rest: readonly string[] | null;
};

export const isSwitch = (name: FlagName): boolean => flagTable[name].type === 'boolean';
export const isNegated = (spelling: string): boolean => spelling.startsWith('--no-');

const flagNames = Object.keys(flagTable) as FlagName[];
const namesBySpelling = new Map<string, FlagName>([
  ...flagNames.map((name) => [`--${toKebabCase(name)}`, name] as const),
  ...flagNames.filter(isSwitch).map((name) => [`--no-${toKebabCase(name)}`, name] as const),
]);

/** Whether an argument is a flag. A single dash and a negative number are not; they count as words. */
const isFlag = (arg: string): boolean => /^-\D/.test(arg);

export function tokenizeArguments(argv: readonly string[]): ArgumentTokens {
  const flags: FlagToken[] = [];
  const words: string[] = [];
  let index = 0;
  while (index < argv.length && argv[index] !== '--') {
    const arg = argv[index] ?? '';
    const flag = isFlag(arg) ? readFlag(arg, argv[index + 1]) : null;
    if (flag === null) words.push(arg);
    else flags.push(flag);
    index += flag?.typed.length ?? 1;
  }

  const rest = index < argv.length ? argv.slice(index + 1) : null;
  return { flags: flags.map((flag) => resolveContextFlag(flag, words)), words, rest };
}

function readFlag(arg: string, next: string | undefined): FlagToken {
  // Splits at the first "=" only.
  const [spelling = '', value] = expandNamespaceFlag(arg).split(/=(.*)/s);
  const flag = { name: namesBySpelling.get(spelling) ?? null, spelling, value, typed: [arg] };
  if (value !== undefined || next === undefined || !acceptsValue(flag, next)) return flag;
  return { ...flag, value: next, typed: [arg, next] };
}

/** Whether the next argument is this flag's value. */
function acceptsValue({ name, spelling }: FlagToken, next: string): boolean {
  // Consume an unknown flag's value. It may be a password, and an error about an unexpected word would quote it.
  if (name === null) return !isFlag(next) && !isNegated(spelling);
  if (isSwitch(name)) return !isNegated(spelling) && (next === 'true' || next === 'false');
  // The value of `--pull` is optional, so the next argument may be a folder instead.
  if (name === 'pull') return pullPolicies.some((policy) => policy === next);
  // A value may begin with one dash, as in `--since -5m`.
  return !next.startsWith('--');
}

/** Expands kubectl's `-n`, `-nNAME` and `-n=NAME`, but not a long flag that lacks a dash, such as `-no-color`. */
function expandNamespaceFlag(arg: string): string {
  return arg === '-n' ? '--namespace' : arg.replace(/^-n(?!o-|otify\b|amespace\b)=?/, '--namespace=');
}

/** `--context` is kubectl's flag, except in `logs --context 3`, where it counts the lines around a match, as in grep. */
function resolveContextFlag(flag: FlagToken, words: readonly string[]): FlagToken {
  if (flag.name !== 'context') return flag;
  const isLineCount = words.includes('logs') && /^-?[\d.]+$/.test(flag.value ?? '');
  return isLineCount ? flag : { ...flag, name: 'kubeContext' };
}
