/** Works out which programs a container's command line starts, and reads their options. It runs nothing. */
import { posix } from 'node:path';

export type ProgramCommand = { readonly program: string; readonly path: string; readonly args: readonly string[] };

export const withoutScriptExtension = (command: ProgramCommand): ProgramCommand => ({
  ...command,
  program: command.program.replace(/\.(py|sh)$/, ''),
});

/** Maps each wrapper (a program that only starts another program) to those of its options that take a value. */
const wrappers: Readonly<Record<string, readonly string[]>> = {
  tini: ['-p'],
  'tini-static': ['-p'],
  'dumb-init': ['-r', '--rewrite'],
  'docker-init': [],
  catatonit: [],
  gosu: [],
  'su-exec': [],
  setpriv: [],
  chpst: ['-u'],
  sudo: ['-u', '-g'],
  env: ['-u'],
  nice: ['-n'],
  exec: ['-a'],
  nohup: [],
  stdbuf: [],
  time: [],
};
const wrappersWithUserArgument = new Set(['gosu', 'su-exec']);
export const shells = new Set(['sh', 'bash', 'ash', 'dash', 'zsh']);
const interpreters = /^(python[\d.]*|perl|ruby)$/;
/** A shell's `-c`, alone or among other options, as in `-ec`. */
const scriptOption = /^-[a-z]*c[a-z]*$/;
/** `$@` or `$*`, with or without braces. */
const allParameters = /^\$([@*]|\{[@*]\})$/;

/** Extracts the commands from a container's argv, looking through init wrappers, entrypoint scripts and `sh -c`. */
export function extractCommands(argv: readonly string[], env: Readonly<Record<string, string>>): ProgramCommand[] {
  const tokens = unwrap(argv);
  const path = tokens[0];
  if (path === undefined) return [];

  const program = posix.basename(path);
  const args = tokens.slice(1);
  if (shells.has(program)) {
    const optionIndex = args.findIndex((arg) => scriptOption.test(arg));
    const [script, ...parameters] = skipLeadingOptions(args.slice(optionIndex + 1));
    if (optionIndex !== -1 && script !== undefined) return extractFromScript(script, parameters, env);
    return extractCommands(skipLeadingOptions(args), env);
  }
  if (interpreters.test(program)) {
    const moduleOptionIndex = args.indexOf('-m');
    return extractCommands(
      moduleOptionIndex === -1 ? skipLeadingOptions(args) : args.slice(moduleOptionIndex + 1),
      env,
    );
  }

  const command = { program, path, args };
  // An entrypoint script conventionally ends in `exec "$@"`, so its arguments are a command too.
  return isScript(command) && !hasOnlyOptions(args) ? [command, ...extractCommands(args, env)] : [command];
}

/** After `sh -c SCRIPT`, the first parameter is `$0`, and the others are `$1` and so on, or together `$@`. */
function extractFromScript(
  script: string,
  parameters: readonly string[],
  env: Readonly<Record<string, string>>,
): ProgramCommand[] {
  const expandAll = (token: string) => (allParameters.test(token) ? parameters.slice(1) : token);
  const variables = { ...env, ...Object.fromEntries(parameters.entries()) };
  return simpleCommands(script, variables).flatMap((tokens) => extractCommands(tokens.flatMap(expandAll), env));
}

/** Guesses from its name whether the program is a start script. */
export const isScript = ({ program }: ProgramCommand): boolean =>
  /\.sh$|entrypoint|^(run|start|init|launch)$/.test(program);

/** Whether the arguments name no program, but begin with an option or a configuration file. */
const hasOnlyOptions = (args: readonly string[]): boolean => /^-|\.(conf|cfg|ini|ya?ml)$/.test(args[0] ?? '');

/**
 * Returns the value of `--name value`, `--name=value` or `-name=value`; the last one wins. Null if it is not given.
 * Redis also accepts the name and the value in one argument.
 */
export function optionValue(args: readonly string[], name: string): string | null {
  let value: string | null = null;
  for (const [index, arg] of args.entries()) {
    // The groups are the name, a value after `=`, and else an optional quote with the value after a space.
    const [, option, afterEquals, _quote, afterSpace] = /^--?([^=\s]+)(?:=(.*)|\s+(["']?)(.*)\3)?$/s.exec(arg) ?? [];
    if (option === name) value = afterEquals ?? afterSpace ?? args[index + 1] ?? null;
  }
  return value;
}

/** Removes the variable assignments and wrappers, such as `tini --` or `gosu postgres`, that precede the real program. */
function unwrap(argv: readonly string[]): readonly string[] {
  const first = argv[0];
  if (first === undefined) return argv;

  const program = posix.basename(first);
  if (/^\w+=/.test(first)) return unwrap(argv.slice(1)); // skip a variable assignment, as `env` and shells do

  const optionsWithValue = wrappers[program];
  if (optionsWithValue === undefined) return argv;

  let rest = argv.slice(1);
  while (rest[0]?.startsWith('-')) {
    const hasValue = rest[0] !== '--' && optionsWithValue.includes(rest[0]);
    rest = rest.slice(hasValue ? 2 : 1);
  }
  return unwrap(wrappersWithUserArgument.has(program) ? rest.slice(1) : rest);
}

function skipLeadingOptions(args: readonly string[]): readonly string[] {
  const at = args.findIndex((arg) => !arg.startsWith('-'));
  return at === -1 ? [] : args.slice(at);
}

/** Expands `$NAME`, `${NAME}` and `${NAME:-default}`. An unknown variable without a default is left as it is. */
function expand(arg: string, env: Readonly<Record<string, string>>): string {
  return arg.replace(
    /\$(?:(\w+)|\{(\w+)(?::?-([^}]*))?\})/g,
    (whole, plain: string | undefined, braced: string | undefined, fallback: string | undefined) =>
      env[plain ?? braced ?? ''] || fallback || whole,
  );
}

/** The shell's own words that may precede a command, and are skipped there. */
const keywords = new Set(['then', 'do', 'else', 'elif', 'if', 'while', 'until', '!', '{', '(', 'fi', 'done', '}', ')']);

/** Splits a shell script into simple commands, each a list of tokens. Covers only the sh syntax common in Compose files. */
function simpleCommands(script: string, given: Readonly<Record<string, string>>): string[][] {
  const commands: string[][] = [[]];
  const env = { ...given };
  // In order: a line continuation, a comment, a separator (captured), a word with its quoted parts (captured), a space.
  const token =
    /\\\n|#[^\n]*(?=\n|$)|(\n|;+|&&|\|\||[|&])|((?:"(?:\\.|[^"\\])*"|'[^']*'|\$\([^()]*\)|\\.|[^\s;&|"'\\])+)|\s/gs;

  for (const [, separator, arg] of script.matchAll(token)) {
    const current = commands.at(-1) as string[];
    if (separator !== undefined) {
      for (const [, name = '', value = ''] of assignmentsIn(current)) env[name] = value;
      commands.push([]);
    } else if (arg !== undefined) {
      const isLeadingKeyword = current.length === 0 && keywords.has(arg);
      if (!isLeadingKeyword) current.push(unquote(arg, env));
    }
  }
  return commands.filter((tokens) => tokens.length > 0);
}

/** Returns the assignments of a command that only sets variables: `NAME=value` or `export NAME=value`. */
function assignmentsIn(tokens: readonly string[]): readonly RegExpExecArray[] {
  const matches = (tokens[0] === 'export' ? tokens.slice(1) : tokens).map((arg) => /^(\w+)=(.*)$/s.exec(arg));
  return matches.every((match) => match !== null) ? matches : [];
}

function unquote(arg: string, env: Readonly<Record<string, string>>): string {
  // Each part is double-quoted, single-quoted, an escaped character, or plain text.
  return arg.replace(/"((?:\\.|[^"\\])*)"|'([^']*)'|\\(.)|[^"'\\]+/gs, (whole, double, single, escaped) => {
    if (single !== undefined) return single as string;
    if (escaped !== undefined) return escaped as string;
    return expand(double === undefined ? whole : (double as string).replace(/\\(["$`\\])/g, '$1'), env);
  });
}

/** Joins a command's words, and fills in the variables that a shell in it would. */
export const expandCommand = (argv: readonly string[], env: Readonly<Record<string, string>>): string =>
  expand(argv.join(' '), env);
