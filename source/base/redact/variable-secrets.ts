/**
 * Finds the secrets in a program's environment: whole values such as that of API_KEY, and passwords inside values such
 * as URLs, logins, command lines and `key=value` lists.
 */
import { findOptionValues, findUrlPasswords } from './find-secrets.ts';
import { namesSecretValue } from './secret-words.ts';

export type Variables = Readonly<Record<string, string | undefined>>;

/** Common words in the servers' messages. A password may happen to be one of them. */
const messageWords = 'password postgres postgresql redis database user default server true false'.split(' ');
/** Variables whose values are shown anyway, as a login or an address. */
const publicName = /(?:USER(?:NAME)?|HOST|_DB|DATABASE|DB_?NAME)$/i;
/** Names such as ROUTING_KEY, whose "key" identifies data and is no credential. */
const dataKeyName = /(?:^|_)(?:ROUTING|BINDING|PARTITION|SHARD|SORT|PRIMARY|FOREIGN|QUEUE|LOCK)_?KEYS?$/i;

/** Whether the whole value of a variable is a secret. A webhook's URL is one, because it needs no further login. */
export function isSecretVariable(name: string): boolean {
  const isHarmless = name === 'PWD' || name === 'OLDPWD' || dataKeyName.test(name);
  return !isHarmless && (namesSecretValue(name) || /(?:keys?|salt|pepper|webhook(?:_?url)?)$/i.test(name));
}

/** Returns the secret variables' values, the passwords inside any value, and the `candidates`, without public words. */
export function listVariableSecrets(env: Variables, candidates: readonly string[] = []): readonly string[] {
  const secretVariables = Object.entries(env).filter(([name]) => isSecretVariable(name));
  const values = secretVariables.map(([, value = '']) => value);
  return omitPublicWords([...values, ...listConnectionAndKeywordPasswords(env), ...candidates], env);
}

function listConnectionAndKeywordPasswords(env: Variables): readonly string[] {
  const keywordPasswords = Object.values(env).flatMap((value = '') => [...findKeywordPasswords(value)]);
  return [...listConnectionPasswords(env), ...keywordPasswords];
}

/** Returns the passwords of all containers of a stack, except for those that are a public word in any container. */
export function listStackPasswords(envs: readonly Variables[]): readonly string[] {
  let passwords: readonly string[] = envs.flatMap(listConnectionAndKeywordPasswords);
  for (const env of envs) passwords = omitPublicWords(passwords, env);
  return passwords;
}

/**
 * Leaves out the public words: texts that are shown anyway, such as a user's name. Masking one would give it away:
 * `*** authentication failed` says that the password is "password".
 */
export function omitPublicWords(texts: readonly string[], env: Variables): readonly string[] {
  const publicWords = new Set([...messageWords, ...listPublicValues(env)]);
  return texts.filter((text) => !publicWords.has(text));
}

function* listPublicValues(env: Variables): Iterable<string> {
  for (const [name, value = ''] of Object.entries(env)) {
    if (publicName.test(name) && !namesSecretValue(name)) yield value;
    // Captures USER and HOST in `SCHEME://USER:PASSWORD@HOST`.
    yield* /^[\w+:]{1,40}\/\/([\w.-]*):[^@]+@([\w.-]+)(?:[:/][^@]*)?$/.exec(value)?.slice(1) ?? [];
  }
}

/** Returns the password in a variable such as `ETCDCTL_USER=NAME:PASSWORD`. */
function findLoginPassword(name: string, value: string): string | undefined {
  if (!/(?:USER(?:NAME)?|LOGIN)$/i.test(name)) return undefined;
  // A Unix `USER:GROUP`, such as `1000:1000` or `app:app`, is no login. Nor is a URL.
  const [, user, password] = /^(?!\d+:)([\w.@-]+):(?!\/\/)(.+)$/s.exec(value) ?? [];
  return password === user ? undefined : password;
}

/** Matches `key=value` or `"key": value`. Captures the key, then the value as `"…"`, `'…'`, ODBC's `{…}` or unquoted. */
const keywordPair =
  /(?<![\w-])([\w-]{1,80})\\?["']?\s{0,8}[=:](?!\/\/)\s{0,8}(?="((?:\\.|[^"\\]){0,999})"|'((?:\\.|[^'\\]){0,999})'|\{([^{}"]{0,999})\}|([^;\n]{0,999}))/g;

/**
 * Where an unquoted value ends depends on the syntax around it, which is unknown, so both ends are tried: the next
 * `key=` or `-option`, and the first white space or `}`.
 */
const bareValueEnds = [/[ &,] ?[\w.-]+ ?=| -/, /[\s}]/];

/** Yields the passwords in `key=value` lists, queries, JSON and YAML. */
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
  // An image reference such as `app:1.0@sha256:…` has the same form as a login, and is excluded.
  const [, user, password] = /^["']?([\w.@-]*):(?!\/\/)(.+)@(?!sha\d+:)[^@]*$/s.exec(value) ?? [];
  const isOracle = value.startsWith('jdbc:oracle:') || /dsn|conn|oracle/i.test(name);
  const [, oracleUser, oraclePassword] = (isOracle && /^(?:jdbc:oracle:\w+:)?(\w+)\/(.+)@[^@]*$/s.exec(value)) || [];
  if (oraclePassword !== undefined) return oraclePassword === oracleUser ? undefined : oraclePassword;
  // In `jdbc:postgresql://…@HOST`, the supposed password is the rest of a URL's scheme and login.
  const isUrl = user === 'mailto' || /^[\w+:]+\/\//.test(password ?? '');
  // A password that equals the user's name is left out, because masking that name would reveal it.
  return password === user || isUrl ? undefined : password;
}

/** Yields the password of a login without a scheme, and the unquoted values of options such as `--password`. */
function* findEmbeddedPasswords(name: string, value: string): Iterable<string> {
  const schemeless = findSchemelessPassword(name, value);
  if (schemeless !== undefined) yield schemeless;
  for (const { start, end } of findOptionValues(value)) yield value.slice(start, end).replace(/^(["'])(.*)\1$/s, '$2');
}

/**
 * Yields the passwords from variables such as DB_PASSWORD, logins, command-line options and URLs, but not from
 * `key=value` lists. They may end up unescaped in a connection string, where a driver may split them.
 */
export function* listConnectionPasswords(env: Variables): Iterable<string> {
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
