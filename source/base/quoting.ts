/** Quotes other people's text for a shell, redis-cli or psql. The commands that paws-top suggests get their quotes here. */

/** A `{placeholder}` and an ellipsis mean nothing to a shell. zsh expands a word that begins with `=`. */
const plainWord = /^(?!=)(?:[\w@%+=:,./…-]|\{\w+\})+$/;
/** Without quotes, this could be taken for the punctuation of the sentence around the command. */
const finalPunctuation = /[,:]$|[^.]\.$/;
/** Controls, and the invisible characters that our outputs remove. */
const unprintable = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]|\p{Variation_Selector}/u;
/** In fish, `\'` and `\\` are escapes even inside single quotes (fish's manual, "Quotes"). */
const needsEscape = new RegExp(String.raw`'|\\(?!\w)|${unprintable.source}`, 'gu');

/**
 * Returns the text as one word, with quotes only if it needs them, and without a control character.
 * `newline` spells a line break. The default is that of POSIX.1-2024, which dash 0.5.12 reads as harmless text.
 */
export function quoteForShell(text: string, { newline = "$'\\n'" } = {}): string {
  if (plainWord.test(text) && !finalPunctuation.test(text)) return text;

  function spell(character: string): string {
    if (character === '\n') return newline;
    if (!unprintable.test(character)) return `\\${character}`;
    const bytes = [...Buffer.from(character)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`);
    return `"$(printf '${bytes.join('')}')"`;
  }
  return `'${text.replace(needsEscape, (character) => `'${spell(character)}'`)}'`;
}

/** For text that any `sh` must read back exactly, and that may take several lines. */
export const quoteForScript = (text: string): string => quoteForShell(text, { newline: "'\n'" });

/** Joins a program and its arguments, as they would be typed. */
export const joinShellWords = (argv: readonly string[]): string => argv.map((word) => quoteForShell(word)).join(' ');

/** A long option at the end of a line, other than the switches that we write before a name. */
const valueOption = /(?:^| )--(?!no-|force )[\w-]+ $/;

/**
 * The tag for a suggested command: shell`docker start ${name}`. Each value is quoted, and an array gives several words.
 * A value that begins with a dash is joined to its long option with `=`, or else follows `--`, so write options first.
 */
export function shell(
  parts: TemplateStringsArray,
  ...values: readonly (string | number | readonly string[])[]
): string {
  let line = parts[0] ?? '';
  let hasEndedOptions = false;
  for (const [index, value] of values.entries()) {
    const words = [value].flat().map(String);
    const looksLikeOption = line.endsWith(' ') && words.some((word) => word.startsWith('-'));
    if (looksLikeOption && !hasEndedOptions) {
      if (valueOption.test(line)) line = `${line.trimEnd()}=`;
      // A short option takes the next word as its value, whatever it begins with (POSIX, getopt).
      else if (!/(?:^| )-\w $/.test(line)) {
        line += '-- ';
        hasEndedOptions = true;
      }
    }

    const next = parts[index + 1] ?? '';
    if (/[&|;]/.test(next)) hasEndedOptions = false;
    line += joinShellWords(words) + next;
  }
  return line;
}

/**
 * Returns the text as one argument of a command that is typed into redis-cli, with quotes only if it needs them. Between
 * double quotes, `\xHH` is a byte (redis.io, "Redis CLI", "String quoting and escaping").
 */
export function quoteForRedis(text: string): string {
  if (/^[\w@%+=:,./|-]*\w$/.test(text)) return text;
  const toBytes = (character: string): string => Buffer.from(character).toString('hex').replace(/../g, '\\x$&');
  return `"${text.replace(/["\\]/g, '\\$&').replace(/\p{C}/gu, toBytes)}"`;
}

/**
 * Returns the text as an SQL string for advice. With a backslash or a control character, it is an escape string, which
 * does not depend on standard_conforming_strings (PostgreSQL manual, "String Constants with C-Style Escapes").
 */
export function quoteLiteral(text: string): string {
  const toEscape = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  const escaped = text.replaceAll('\\', '\\\\').replace(/\p{Cc}/gu, toEscape);
  return `${escaped === text ? '' : 'E'}'${escaped.replaceAll("'", "''")}'`;
}

/** Whether the text is validly percent-encoded. Node decodes URL credentials on each request and throws otherwise. */
export function isValidPercentEncoding(text: string): boolean {
  try {
    decodeURIComponent(text);
    return true;
  } catch {
    return false;
  }
}
