/** Redacts possible secrets in Redis commands and shell commands. */
import { mentionsSecret } from './secret-words.ts';

/** Keeps a plain name, and the name in `NAME=value` or `token:value`. Fully redacts structured text with a secret. */
function redactArgument(argument: string): string {
  const text = withoutUrlPassword(argument);
  if (!mentionsSecret(text)) return text;
  const [head = ''] = text.split(/[\s'"{\\]/, 1);
  const names = head.split(/(?<=[=:])/);
  const index = names.findIndex(mentionsSecret);
  if (/[=:]$/.test(names[index] ?? '')) return `${names.slice(0, index + 1).join('')}…`;
  return head === text ? text : '…';
}

/** Redacts a URL's password up to the last `@`, because users often leave `/` and `@` in passwords unescaped. */
function withoutUrlPassword(text: string): string {
  const scheme = text.indexOf('://');
  const [colon, at] = [text.indexOf(':', scheme + 1), text.lastIndexOf('@')];
  return scheme >= 0 && colon >= 0 && colon < at ? `${text.slice(0, colon + 1)}…${text.slice(at)}` : text;
}

/** Hides every argument after one that mentions a secret, the rules of ACL SETUSER, and the arguments of scripts. */
export function redactRedisCommand(args: readonly string[]): string {
  const marked = args.findIndex((arg) => mentionsSecret(arg) || /^setuser$/i.test(arg));
  // EVAL script numkeys key… arg…; EVALSHA and FCALL likewise.
  const lastKey = /^(eval|fcall)/i.test(args[0] ?? '') ? 2 + (Number(args[2]) || 0) : args.length;
  const lastVisible = Math.min(lastKey, marked < 0 ? args.length : marked);
  return args.map((arg, index) => (index > lastVisible ? '…' : redactArgument(arg))).join(' ');
}

/** Matches one shell argument, including its quoted parts; a quote may be unterminated. */
const shellWord = /(?:[^\s'"\\]+|\\.?|'[^']*'?|"(?:[^"\\]+|\\.?)*"?)+/gs;
/** Longer than any command that is displayed. */
const maxCommandLength = 4_000;

/** Hides values, quoted SQL that mentions a secret, and the word after an option such as `--password`. */
export function redactShellCommand(command: string): string {
  let isValue = false;
  return command.slice(0, maxCommandLength).replace(shellWord, (word) => {
    const visible = isValue ? '…' : redactArgument(word);
    isValue = /^[\w-]+$/.test(word) && mentionsSecret(word);
    return visible;
  });
}
