/** Redacts lines of logs and of programs' output. */
import { findOptionValues, findSecrets, hasSecretHint, maskSpans, type Span } from './find-secrets.ts';
import { looksLikeJson, maskJson } from './json-secrets.ts';
import { createSecretFinder, listSecretTexts } from './printed-secrets.ts';
import { mentionsSecret, secretStems } from './secret-words.ts';
import { redactSql } from './sql.ts';
import { listStackPasswords, type Variables } from './variable-secrets.ts';

const mask = '***';

let stackVariables: readonly Variables[] = [];
let stackWords: ReadonlySet<string> = new Set();
let findStackSecrets: (line: string) => readonly Span[] = () => [];

/**
 * Makes every redactor also mask the passwords in `envs`, because one container may print another's password. A password
 * that is one of the `projectWords` is masked only where it stands as a credential.
 */
export function setStackVariables(envs: readonly Variables[], projectWords: ReadonlySet<string> = new Set()): void {
  // Most discoveries find the same containers again.
  if (envs.length === stackVariables.length && envs.every((env, index) => env === stackVariables[index])) return;
  stackVariables = envs;
  stackWords = projectWords;
  let find: typeof findStackSecrets | undefined;
  findStackSecrets = (line) => {
    find ??= createSecretFinder(listSecretTexts({}, listStackPasswords(envs)), projectWords);
    return find(line);
  };
}

/**
 * Returns a function that prepares a line for a report. It first redacts logged SQL. It then masks the secrets in `env`,
 * the `knownSecrets`, and whatever looks like a secret, such as `token=…`.
 */
export function createLogRedactor(env: Variables, knownSecrets: Iterable<string> = []): (line: string) => string {
  const known = [...knownSecrets];
  // Most redactors never get a line.
  let findKnownSecrets: typeof findStackSecrets | undefined;
  return (line) => {
    findKnownSecrets ??= createSecretFinder(listSecretTexts(env, known), stackWords);
    const text = redactLoggedSql(line);
    // All searches see the same text, because masking one secret could hide the name that gives away another.
    return maskSpans(text, [...findKnownSecrets(text), ...findStackSecrets(text), ...findSecrets(text)], mask);
  };
}

/** A control sequence, such as a colour. Loggers put one between a name and its value. */
const controlSequence = /\x1b\[[0-?]*[ -/]*[@-~]/g;
/** An escape in JSON that may disguise a secret, as `\/` does in a URL. */
const disguisingEscape = /\\[^"]/;

/**
 * Returns the function that masks a line of a whole log, given the `secretTexts` of its stack. It finds the same secrets
 * as a redactor, but keeps JSON valid, and keeps the values of SQL that mentions no secret. A line without a secret is
 * returned as it is, and one with a secret loses its colours.
 */
export function createLineMasker(
  secretTexts: readonly string[],
  projectWords?: ReadonlySet<string>,
): (line: string) => string {
  const findKnownSecrets = createSecretFinder(secretTexts, projectWords);

  function maskText(line: string, known: readonly Span[]): string {
    const text = redactSecretSql(line);
    return maskSpans(text, findSecrets(text).concat(text === line ? known : findKnownSecrets(text)), mask);
  }

  function maskPlainLine(line: string): string {
    const known = findKnownSecrets(line);
    const isSuspect = known.length > 0 || hasSecretHint(line) || mayHaveSecretSql(line);
    if (!isSuspect && !(line.includes('\\') && disguisingEscape.test(line))) return line;
    if (!looksLikeJson(line)) return isSuspect ? maskText(line, known) : line;

    // In a list of arguments, an option's value is the next string. A known secret may be a whole JSON document.
    const values = line.includes('"-')
      ? [...findOptionValues(line)].map(({ start }) => ({ start, end: start + 1 }))
      : [];
    return maskJson(line, maskLine, [...values, ...known]) ?? maskText(line, known);
  }

  function maskLine(line: string): string {
    const plain = line.includes('\x1b') ? line.replace(controlSequence, '') : line;
    const masked = maskPlainLine(plain);
    return masked === plain ? line : masked;
  }
  return maskLine;
}

/** PostgreSQL logs a statement's parameters on a line of their own, where nothing shows whether one is a secret. */
const parameterList = /[Pp]arameters: \$1 = /;

/** Finds what `sqlStart` does and a little more, in a fraction of the time. */
const sqlHint = /: (?<=(?:ENT|ERY|ent|ers|ing|execute \S+|Process \d+): )|['$](?<=(?:word|WORD) +[Ee]?.)/;

const hasParameterList = (line: string): boolean => line.includes('$') && parameterList.test(line);
const mayHaveSecretSql = (line: string): boolean =>
  sqlHint.test(line) && (secretStems.test(line) || hasParameterList(line));

function redactSecretSql(line: string): string {
  const sqlIndex = mayHaveSecretSql(line) ? line.search(sqlStart) : -1;
  const isSecret = sqlIndex >= 0 && (hasParameterList(line) || mentionsSecret(line.slice(sqlIndex)));
  return isSecret ? redactLoggedSql(line) : line;
}

/** Matches where SQL begins in a log line: after a label such as `STATEMENT:`, or at a password clause. */
const sqlStart =
  /\b(?:STATEMENT|QUERY|statement|[Pp]arameters|execute \S{1,70}|was running|Process \d{1,10}): |\b(?=(?:password|PASSWORD) +(?:[Ee]?'|\$\w{0,63}\$))/;

/** Redacts the SQL in a server log line. The statement may continue on the next line, so it is treated as truncated. */
export function redactLoggedSql(line: string): string {
  const match = sqlStart.exec(line);
  if (match === null) return line;
  const start = match.index + match[0].length;
  return line.slice(0, start) + redactSql(line.slice(start), true);
}
