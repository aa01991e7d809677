/** Redacts possible secrets in Redis commands, shell commands and URLs. */

import { sanitizeLine } from '../format.ts';
import { joinShellWords, quoteForShell } from '../quoting.ts';
import { findOptionValues, findSecrets, maskSpans } from './find-secrets.ts';
import { mentionsSecret } from './secret-words.ts';

/** Redacts an argument that mentions a secret: only the value in `NAME=value`, but all of any quoted text or JSON. */
function redactArgument(argument: string): string {
  const text = withoutUrlPassword(argument);
  if (!mentionsSecret(text)) return text;

  const [unquotedStart = ''] = text.split(/[\s'"{\\]/, 1);
  // `--env=PASSWORD=x` becomes `--env=`, `PASSWORD=` and `x`.
  const parts = unquotedStart.split(/(?<=[=:])/);
  const secretIndex = parts.findIndex(mentionsSecret);
  const isFollowedByValue = /[=:]$/.test(parts[secretIndex] ?? '');
  if (isFollowedByValue) return `${parts.slice(0, secretIndex + 1).join('')}…`;
  // A plain word, such as `--password`, only names a secret. Text with quotes or spaces may contain one anywhere.
  return unquotedStart === text ? text : '…';
}

/** Unlike in a line of text, a URL's password in a single argument may contain spaces. */
function withoutUrlPassword(text: string): string {
  const scheme = text.indexOf('://');
  const colon = text.indexOf(':', scheme + 1);
  const at = text.lastIndexOf('@');
  return scheme >= 0 && colon >= 0 && colon < at ? `${text.slice(0, colon + 1)}…${text.slice(at)}` : text;
}

/** Redacts script arguments, ACL SETUSER rules, and all arguments that follow one that mentions a secret. */
export function redactRedisCommand(args: readonly string[]): string {
  const secretIndex = args.findIndex((arg) => mentionsSecret(arg) || /^setuser$/i.test(arg));
  // The syntax of EVAL, EVALSHA and FCALL is `EVAL script numkeys key… arg…`.
  const lastKey = /^(eval|fcall)/i.test(args[0] ?? '') ? 2 + (Number(args[2]) || 0) : args.length;
  const lastVisible = Math.min(lastKey, secretIndex < 0 ? args.length : secretIndex);
  return args.map((arg, index) => (index > lastVisible ? '…' : redactArgument(arg))).join(' ');
}

/** Matches one shell argument, including its quoted parts; a quote may be unterminated. */
const shellWord = /(?:[^\s'"\\]+|\\.?|'[^']*'?|"(?:[^"\\]+|\\.?)*"?)+/gs;
/** Commands are truncated to this length before redaction. No screen displays more than this. */
const maxCommandLength = 4_000;

/** A plain word, or the key of a JSON field. Neither sshpass nor a `--no-` switch is followed by a value. */
const nameBeforeValue = /^(?!--no-|sshpass$)[\w-]+$|":$/;

const redactOptionValues = (text: string): string => maskSpans(text, findOptionValues(text), '…');

/** Redacts what `findSecrets` finds, any quoted text that mentions a secret, and the word after a secret's name. */
export function redactShellCommand(command: string): string {
  // An option such as `-a` is recognised by its program's name, which the later steps may redact.
  const text = redactOptionValues(command.slice(0, maxCommandLength));
  let followsSecretName = false;
  const redacted = text.replace(shellWord, (word) => {
    const visible = followsSecretName ? '…' : redactArgument(word);
    followsSecretName = nameBeforeValue.test(word) && mentionsSecret(word);
    return visible;
  });
  return maskSpans(redacted, findSecrets(redacted), '…');
}

/** Redacts the password and the secret parameters of a valid URL. */
export function redactUrl(address: string): string {
  const url = new URL(address);
  if (url.password !== '') url.password = '***';

  const isSecret = (name: string): boolean => mentionsSecret(name) || /pass|auth|key|sig(?:nature)?$/i.test(name);
  const parameters = [...url.searchParams];
  if (parameters.some(([name]) => isSecret(name))) {
    const redacted = parameters.map(([name, value]): [string, string] => [name, isSecret(name) ? '***' : value]);
    url.search = new URLSearchParams(redacted).toString();
  }
  return url.href;
}

/** Whether the last argument is itself a command line. */
function endsInScript(argv: readonly string[]): boolean {
  if (argv[0] === 'ssh') return /\s/.test(argv.at(-1) ?? '');
  // As in `bash -c SCRIPT`.
  return /sh$/.test(argv.at(-3) ?? '') && argv.at(-2) === '-c';
}

const escapeControlCharacters = (word: string): string =>
  word.replace(/\p{Cc}/gu, (control) => JSON.stringify(control).slice(1, -1));

/** Formats a command as one would type it, without what looks like a secret. An ellipsis marks whatever is left out. */
export function formatCommand(argv: readonly string[]): string {
  // Sanitising the whole line would let an unterminated escape sequence hide the arguments after it.
  const words = argv.map(redactOptionValues).map(escapeControlCharacters);
  const redact = (line: string) => sanitizeLine(redactShellCommand(line)) + (line.length > maxCommandLength ? '…' : '');
  // As one quoted word, a script that mentions a secret would be hidden whole, and the user could not confirm it.
  const script = endsInScript(words) ? words.pop() : undefined;
  const command = redact(joinShellWords(words));
  return script === undefined ? command : `${command} ${quoteForShell(redact(script))}`;
}

/** Returns the secrets in a command's arguments, which its output may repeat. */
export function listCommandSecrets(argv: readonly string[]): readonly string[] {
  const texts = [joinShellWords(argv), ...argv];
  const values = texts.flatMap((text) => findSecrets(text).map(({ start, end }) => text.slice(start, end)));
  // The shell's spelling of a word may differ by more than its quotes.
  const wordsBySpelling = new Map(argv.map((word) => [quoteForShell(word), word]));
  return values.map((value) => wordsBySpelling.get(value) ?? value.replace(/^['"]|['"]$/g, ''));
}
