/** Redacts lines of logs and of programs' output. */
import { unescape as decodePercent } from 'node:querystring';
import { findSecrets, findUrlPasswords, maskSpans, type Span } from './find-secrets.ts';
import { namesSecretValue } from './secret-words.ts';
import { redactSql } from './sql.ts';

type Variables = Readonly<Record<string, string | undefined>>;

/** Shorter values occur in ordinary text. */
const minSecretLength = 4;
const minPieceLength = 3;
/** The words of the servers' own messages. `*** authentication failed` would reveal the password that it masks. */
const messageWords = 'password postgres postgresql redis database user default server true false'.split(' ');
/** Variables whose values are shown anyway, as a login or an address. */
const publicName = /(?:USER(?:NAME)?|HOST|_DB|DATABASE|DB_?NAME)$/i;
/** Keys that address data, and unlock nothing. */
const dataKeyName = /(?:^|_)(?:ROUTING|BINDING|PARTITION|SHARD|SORT|PRIMARY|FOREIGN|QUEUE|LOCK)_?KEYS?$/i;
/** Where a driver may end a password that is not escaped, in a URL or a list of keywords. */
const delimiters = /[@/?#:;,&\s[\]]/;

/** Returns a function that redacts the secrets in `env`, the `knownSecrets`, and whatever looks like a secret. */
export function createLogRedactor(env: Variables, knownSecrets: Iterable<string> = []): (line: string) => string {
  const secrets = listSecretTexts(env, knownSecrets);
  return (line) => {
    const text = redactLoggedSql(line);
    // All searches see the same text, because masking one secret could hide the name that gives away another.
    return maskSpans(text, [...findOccurrences(text, secrets), ...findSecrets(text)], '***');
  };
}

/** Returns a function that masks only the known secrets, and leaves the rest of a line as it is. */
export function createSecretMasker(env: Variables, knownSecrets: Iterable<string>): (line: string) => string {
  const secrets = listSecretTexts(env, knownSecrets);
  return (line) => maskSpans(line, [...findOccurrences(line, secrets)], '***');
}

function listSecretTexts(env: Variables, knownSecrets: Iterable<string>): readonly string[] {
  const publicWords = new Set([...messageWords, ...listPublicValues(env)]);
  const isPrivate = (text: string): boolean => !publicWords.has(text);
  const values = [...knownSecrets, ...[...listSecretValues(env)].filter(isPrivate)];
  const forms = values.flatMap(listPrintedForms).filter(({ length }) => length >= minSecretLength);
  const pieces = [...listPasswords(env)].flatMap(listPieces).filter(isPrivate);
  return [...new Set([...forms, ...pieces])];
}

/** Returns the secrets in `env` and among the `candidates`, except for words that are shown anyway. */
export function listVariableSecrets(env: Variables, candidates: readonly string[]): readonly string[] {
  const publicWords = new Set([...messageWords, ...listPublicValues(env)]);
  return [...listSecretValues(env), ...candidates].filter((text) => !publicWords.has(text));
}

function* listPublicValues(env: Variables): Iterable<string> {
  for (const [name, value = ''] of Object.entries(env)) {
    if (publicName.test(name) && !namesSecretValue(name)) yield value;
    // The user and the host of a URL.
    yield* /^[\w+:]{1,40}\/\/([\w.-]*):[^@]+@([\w.-]+)(?:[:/][^@]*)?$/.exec(value)?.slice(1) ?? [];
  }
}

/** Whether the whole value of a variable is a secret. Whoever knows a webhook's URL can use it. */
export function isSecretVariable(name: string): boolean {
  const isHarmless = name === 'PWD' || name === 'OLDPWD' || dataKeyName.test(name);
  return !isHarmless && (namesSecretValue(name) || /(?:keys?|salt|pepper|webhook(?:_?url)?)$/i.test(name));
}

function* listSecretValues(env: Variables): Iterable<string> {
  for (const [name, value = ''] of Object.entries(env)) {
    if (isSecretVariable(name)) yield value;
  }
  yield* listPasswords(env);
}

function* listPasswords(env: Variables): Iterable<string> {
  for (const [name, value = ''] of Object.entries(env)) {
    if (/pass/i.test(name) && namesSecretValue(name)) yield value;

    // In a variable with a single URL, a space is a part of the password.
    const isOneUrl = value.indexOf('://') === value.lastIndexOf('://');
    for (const { start, end } of findUrlPasswords(isOneUrl ? value.replaceAll(' ', '_') : value)) {
      const password = value.slice(start, end);
      // In `postgres://shop:shop@db/shop`, masking the word would hide the user's name, and so reveal the password.
      if (!value.slice(0, start).includes(password)) yield password;
    }
  }
}

/** A driver takes the pieces for a host, a port or a database, and quotes them. It may put a host in lower case. */
function listPieces(password: string): readonly string[] {
  // This is a list of URLs, of which all from the first colon to the last @ was taken for the password.
  if (password.includes('://')) return [];
  const pieces = password.split(delimiters);
  if (pieces.length === 1) return [];

  const rest = password.slice(password.search(delimiters) + 1);
  const last = pieces.at(-1) ?? '';
  // A short last piece is recognised by the @ that follows it.
  return [...pieces, rest, last.length < minPieceLength ? `${last}@` : last]
    .flatMap((piece) => [piece, piece.toLowerCase(), decodePercent(piece)])
    .filter(({ length }) => length >= minPieceLength);
}

function listPrintedForms(secret: string): readonly string[] {
  const inJson = JSON.stringify(secret).slice(1, -1);
  return [...secret.split(/\r?\n/), inJson, encodeURIComponent(secret.toWellFormed()), decodePercent(secret)];
}

function* findOccurrences(text: string, secrets: readonly string[]): Iterable<Span> {
  for (const secret of secrets) {
    // Masking `pass` in `password`, or `543` in a port, would reveal it.
    const isShortWord = /^(?:[a-z]{1,5}|\d{1,3})$/.test(secret);
    for (let start = text.indexOf(secret); start >= 0; start = text.indexOf(secret, start + secret.length)) {
      const end = start + secret.length;
      const isInsideWord = isShortWord && /[a-z\d]/.test(text.charAt(start - 1) + text.charAt(end));
      if (!isInsideWord) yield { start, end };
    }
  }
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
