import { StackError } from '../../base/errors.ts';
import { maxFileBytes, readBytes, readText } from '../../config/text-file.ts';
import { type ComposeVariables, interpolateVariables } from './compose-variables.ts';

/**
 * Reads an `.env` file with Compose's rules, which Node's parser lacks: `NAME: value`, `$OTHER` interpolation and `#`
 * in a password. `env` holds the environment variables, which take precedence.
 * @throws StackError `usage` for a line that Compose also rejects; the message omits its value, which may be a secret
 */
export async function readEnvFile(path: string, env: ComposeVariables): Promise<Record<string, string>> {
  const text = new TextDecoder().decode(await readBytes(path)); // Compose also accepts invalid UTF-8
  // Compose would take whatever follows a lone CR for part of the comment or value before it.
  const lineWithCr = text.split('\n').findIndex((line) => /\r[^\r\0]/.test(line)) + 1;
  if (lineWithCr > 0) {
    const problem = 'unsupported line ending; save the file with LF or CRLF line endings';
    throw new StackError('usage.invalid-env-file', `${path}, line ${lineWithCr}: ${problem}`);
  }

  const entries = [...parseEnvEntries(text, env)].map((entry) => {
    if ('value' in entry) return [entry.name, entry.value];
    const encoding = text.includes('\0') ? ': save the file as UTF-8' : '';
    throw new StackError('usage.invalid-env-file', `${path}, line ${entry.line}: ${entry.problem}${encoding}`);
  });
  return Object.fromEntries(entries);
}

/** Reads the entries whose names start with `prefix`. The file may belong to another program and use another syntax. */
export async function readEnvEntries(
  path: string,
  env: ComposeVariables,
  prefix: string,
): Promise<readonly EnvEntry[]> {
  const text = await readText(path);
  return text.includes(prefix) ? [...parseEnvEntries(text, env)].filter(({ name }) => name.startsWith(prefix)) : [];
}

export type EnvEntry = { readonly name: string; readonly line: number } & (
  | { readonly value: string }
  | { readonly problem: string }
);

const blankOrComment = /\s+|#[^\n]*/y;
/** Matches `NAME=`, `export NAME: ` or a bare `NAME`. Captures the name and the separator. */
const nameAndSeparator = /(?:export\s+)?([\p{L}\p{N}_.[\]-]*)[^\S\n]*(?:([=:])[^\S\n]*|\n|$)/uy;
/** Captures the quote and the text inside, which may span lines. */
const quotedValue = /(["'])((?:\\.|(?!\1)[^\\])*)\1/sy;
/** Has the same groups as `quotedValue`, with an empty quote. */
const restOfLine = /()([^\n]*)/y;

/** After an invalid entry, parsing continues on the next line. */
function* parseEnvEntries(text: string, env: ComposeVariables): Generator<EnvEntry> {
  const variables: Record<string, string | undefined> = Object.assign(Object.create(null), env);
  let position = 0;
  let line = 1;
  let expandedLength = 0;

  const consume = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = position;
    const match = pattern.exec(text);
    if (match === null) return null;

    position += match[0].length;
    line += match[0].split('\n').length - 1;
    return match;
  };

  while (position < text.length) {
    if (consume(blankOrComment) !== null) continue;

    const startLine = line;
    const key = consume(nameAndSeparator);
    if (key === null) {
      const invalidLine = consume(restOfLine)?.[0] ?? '';
      // Windows users write `set NAME=value` or `$env:NAME = value`.
      const [name = ''] = /\b\w+(?=\s*=)/.exec(invalidLine) ?? /^\w*/.exec(invalidLine) ?? [];
      yield { name, line: startLine, problem: 'expected NAME=value' };
      continue;
    }

    const [, name = '', separator] = key;
    if (separator === undefined) continue; // a bare name takes its value from the environment

    const isQuoted = /["']/.test(text.charAt(position));
    const match = consume(isQuoted ? quotedValue : restOfLine);
    if (match === null) {
      consume(restOfLine);
      yield { name, line: startLine, problem: 'a quote is not closed' };
      continue;
    }

    const [, quote = '', rawValue = ''] = match;
    // Variables that refer to each other can double in length on every line.
    for (const [, referencedName = ''] of rawValue.matchAll(/\$\{?(\w+)/g))
      expandedLength += variables[referencedName]?.length ?? 0;
    if (expandedLength > 4 * maxFileBytes) {
      yield { name, line: startLine, problem: 'the file is too large once its variables are expanded' };
      return;
    }

    const value = readValue(quote, rawValue, variables);
    // Later lines may refer to this variable, and then the environment's value wins.
    variables[name] = env[name] ?? value;
    yield { name, line: startLine, value };
  }
}

/** An escaped dollar sign becomes `$$`, which the interpolation then turns into a literal `$`. */
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', $: '$$' };

function readValue(quote: string, text: string, variables: ComposeVariables): string {
  if (quote === "'") return text.replaceAll("\\'", "'");
  if (quote === '') return interpolateVariables(text.replace(/ #[^\n]*/, '').trimEnd(), variables);
  const unescaped = text.replace(/\\([nrt$"\\])/g, (_, letter: string) => escapes[letter] ?? letter);
  return interpolateVariables(unescaped, variables);
}
