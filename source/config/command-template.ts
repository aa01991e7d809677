/** A command that a user writes in a file. It is split into arguments before any placeholder is filled in. */
import { StackError } from '../base/errors.ts';
import { didYouMeanSuffix } from '../base/nearest.ts';

export type CommandTemplate = readonly string[];

export const memberPlaceholders = ['name', 'system', 'host', 'port'] as const;
export type Placeholder = (typeof memberPlaceholders)[number] | 'container' | 'unit' | 'peer' | 'peers';

/** Matches `{name}`, but not a shell's `${NAME}`, curl's `%{name}` or Go's `{{name}}`. */
export const placeholderPattern = /(?<![$%{])\{([a-z]+)\}/gi;

/** Matches white space, a quoted text, an escaped character, or any other single character. */
const tokenPattern = /(?<space>[ \t]+|\\\r?\n)|'(?<single>[^']*)'|"(?<double>(?:[^"\\]|\\.)*)"|\\(?<escaped>.)|./gs;

/** Messages never quote the command, which may hold a secret. @throws StackError `usage` */
export function parseCommandTemplate(text: string, placeholders: readonly Placeholder[]): CommandTemplate {
  const words = splitWords(text.trim());
  if (!words[0]) throw invalidCommand('is empty');
  if (text.includes('\0')) throw invalidCommand('contains a NUL character');
  if (/^-|^\w+=/.test(words[0])) throw invalidCommand('must begin with a program; to set a variable, use env NAME=…');
  if (words[0].search(placeholderPattern) >= 0) throw invalidCommand('must begin with a program, not a placeholder');

  const allowed = placeholders.map((name) => `{${name}}`);
  const used = words.flatMap((word) => word.match(placeholderPattern) ?? []);
  const unknown = used.find((placeholder) => !allowed.includes(placeholder));
  if (unknown === undefined) return words;
  throw invalidCommand(`has the unknown placeholder ${unknown}${didYouMeanSuffix(unknown, allowed)}`);
}

/** Quotes and backslashes work as in a POSIX shell. What only a shell could do is rejected instead of being passed on. */
function splitWords(text: string): readonly string[] {
  const words: string[] = [];
  let word: string | null = null;
  for (const { 0: token, groups = {} } of text.matchAll(tokenPattern)) {
    if (groups.space !== undefined) {
      if (word !== null) words.push(word);
      word = null;
      continue;
    }

    const doubleQuoted = groups.double?.replace(/\\([$`"\\])/g, '$1');
    const quoted = groups.single ?? doubleQuoted ?? groups.escaped;
    if (quoted === undefined) assertPlainCharacter(token);
    word = (word ?? '') + (quoted ?? token);
  }
  return word === null ? words : [...words, word];
}

function assertPlainCharacter(character: string): void {
  if (/['"\\]/.test(character)) throw invalidCommand(`has an unmatched ${character}`);
  if (/[‘’“”]/.test(character)) throw invalidCommand(`has the typographic quote ${character}; use ' or "`);

  const isShellSyntax = /[|&;<>()$`\r\n]/.test(character);
  if (!isShellSyntax) return;
  const name = /\s/.test(character) ? 'a line break' : `"${character}"`;
  throw invalidCommand(`has ${name}, but no shell runs it; quote that part, or use sh -c '…'`);
}

const invalidCommand = (problem: string): StackError => new StackError('usage', `the command ${problem}`);
