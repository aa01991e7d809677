/** Decides which values in a program's environment are secrets. */
import { findOptionValues, findUrlPasswords } from './find-secrets.ts';
import { namesSecretValue } from './secret-words.ts';

export type Variables = Readonly<Record<string, string | undefined>>;

/** The words of the servers' own messages. */
const messageWords = 'password postgres postgresql redis database user default server true false'.split(' ');
/** Variables whose values are shown anyway, as a login or an address. */
const publicName = /(?:USER(?:NAME)?|HOST|_DB|DATABASE|DB_?NAME)$/i;
/** Keys that address data, and unlock nothing. */
const dataKeyName = /(?:^|_)(?:ROUTING|BINDING|PARTITION|SHARD|SORT|PRIMARY|FOREIGN|QUEUE|LOCK)_?KEYS?$/i;

/** Whether the whole value of a variable is a secret. Whoever knows a webhook's URL can use it. */
export function isSecretVariable(name: string): boolean {
  const isHarmless = name === 'PWD' || name === 'OLDPWD' || dataKeyName.test(name);
  return !isHarmless && (namesSecretValue(name) || /(?:keys?|salt|pepper|webhook(?:_?url)?)$/i.test(name));
}

/** Returns the secret variables' values, the passwords in URLs, and the `candidates`, except for public words. */
export function listVariableSecrets(env: Variables, candidates: readonly string[] = []): readonly string[] {
  const secretVariables = Object.entries(env).filter(([name]) => isSecretVariable(name));
  const values = secretVariables.map(([, value = '']) => value);
  return omitPublicWords([...values, ...listAllPasswords(env), ...candidates], env);
}

function listAllPasswords(env: Variables): readonly string[] {
  return [...listPasswords(env), ...Object.values(env).flatMap((value = '') => [...findKeywordPasswords(value)])];
}

/** Returns the passwords of several programs, except for the words that any of them shows anyway. */
export const listSharedPasswords = (envs: readonly Variables[]): readonly string[] =>
  envs.reduce<readonly string[]>(omitPublicWords, envs.flatMap(listAllPasswords));

/**
 * Leaves out the texts that are shown anyway, such as a user's name. Masking one would give it away:
 * `*** authentication failed` says that the password is "password".
 */
export function omitPublicWords(texts: readonly string[], env: Variables): readonly string[] {
  const publicWords = new Set([...messageWords, ...listPublicValues(env)]);
  return texts.filter((text) => !publicWords.has(text));
}

function* listPublicValues(env: Variables): Iterable<string> {
  for (const [name, value = ''] of Object.entries(env)) {
    if (publicName.test(name) && !namesSecretValue(name)) yield value;
    // The user and the host of a URL.
    yield* /^[\w+:]{1,40}\/\/([\w.-]*):[^@]+@([\w.-]+)(?:[:/][^@]*)?$/.exec(value)?.slice(1) ?? [];
  }
}

/** Returns the password of a login such as etcdctl's `NAME:PASSWORD`. Unix's `USER:GROUP` has numbers, or the same word twice. */
function findLoginPassword(name: string, value: string): string | undefined {
  if (!/(?:USER(?:NAME)?|LOGIN)$/i.test(name)) return undefined;
  const [, user, password] = /^(?!\d+:)([\w.@-]+):(?!\/\/)(.+)$/s.exec(value) ?? [];
  return password === user ? undefined : password;
}

/** Captures the key, and the value: in double quotes, single quotes, braces as in ODBC, or bare. */
const keywordPair =
  /(?<![\w-])([\w-]{1,80})\\?["']?\s{0,8}[=:](?!\/\/)\s{0,8}(?="((?:\\.|[^"\\]){0,999})"|'((?:\\.|[^'\\]){0,999})'|\{([^{}"]{0,999})\}|([^;\n]{0,999}))/g;

/** The next key of libpq, of a query or of a list with commas; the next option; or any space. */
const bareValueEnds = [/[ &,] ?[\w.-]+ ?=| -/, /[\s}]/];

/** Yields the passwords in `key=value` lists, queries, JSON and YAML. A bare one ends where its syntax says, which is unknown. */
function* findKeywordPasswords(value: string): Iterable<string> {
  for (const [, key = '', doubleQuoted, singleQuoted, braced, bare = ''] of value.matchAll(keywordPair)) {
    if (!/pass(?:word|wd|phrase)?$|pwd$|secret$/i.test(key)) continue;
    const quoted = doubleQuoted ?? singleQuoted ?? braced;
    if (quoted !== undefined) yield* [quoted, quoted.replace(/\\(.)/g, '$1')];
    else yield* bareValueEnds.map((end) => bare.split(end, 1)[0]?.trim() ?? '');
  }
}

/** Returns the password of `USER:PASSWORD@ADDRESS` without a scheme, or of Oracle's `USER/PASSWORD@ADDRESS`. */
function findSchemelessPassword(name: string, value: string): string | undefined {
  const [, user, password] = /^["']?([\w.@-]*):(?!\/\/)(.+)@(?!sha\d+:)[^@]*$/s.exec(value) ?? [];
  const isOracle = value.startsWith('jdbc:oracle:') || /dsn|conn|oracle/i.test(name);
  const [, oracleUser, oraclePassword] = (isOracle && /^(?:jdbc:oracle:\w+:)?(\w+)\/(.+)@[^@]*$/s.exec(value)) || [];
  if (oraclePassword !== undefined) return oraclePassword === oracleUser ? undefined : oraclePassword;
  // A scheme may have several parts, as in `jdbc:postgresql://`.
  return password === user || user === 'mailto' || /^[\w+:]+\/\//.test(password ?? '') ? undefined : password;
}

/** Yields the passwords that are a part of a variable's value, other than those in a URL's login. */
function* findEmbeddedPasswords(name: string, value: string): Iterable<string> {
  const schemeless = findSchemelessPassword(name, value);
  if (schemeless !== undefined) yield schemeless;
  for (const { start, end } of findOptionValues(value)) yield value.slice(start, end).replace(/^(["'])(.*)\1$/s, '$2');
}

/** Yields the secrets that may end up in a connection string. */
export function* listPasswords(env: Variables): Iterable<string> {
  for (const [name, value = ''] of Object.entries(env)) {
    if (/pass/i.test(name) && namesSecretValue(name)) yield value;
    const loginPassword = findLoginPassword(name, value);
    if (loginPassword !== undefined) yield loginPassword;
    yield* findEmbeddedPasswords(name, value);

    // In a variable with a single URL, a space is a part of the password.
    const isOneUrl = value.indexOf('://') === value.lastIndexOf('://');
    for (const { start, end } of findUrlPasswords(isOneUrl ? value.replaceAll(' ', '_') : value)) {
      const password = value.slice(start, end);
      // In `postgres://shop:shop@db/shop`, masking the word would hide the user's name, and so reveal the password.
      if (!value.slice(0, start).includes(password)) yield password;
    }
  }
}
