/**
 * Redacts possible secrets in SQL. Matching values to columns would need a parser and the catalogue, so all values are
 * redacted in a statement that may involve a secret. In any other statement, only the strings whose purpose is unclear
 * are redacted.
 */
import { mentionsSecret, splitCamelCase } from './secret-words.ts';
import { type SqlToken, tokenizeSql } from './sql-tokens.ts';

/** Signs that SQL may contain a secret. Unicode escapes are included because they could spell any name. */
const sqlHints =
  /(?<![a-z])(?:key|hash|salt|md5|sha\d+|digest|hmac|scram|dblink|conninfo|connection|dsn|program|identified)(?![a-z])|:\/\/|u&["']/i;
const isSensitive = (text: string): boolean => mentionsSecret(text) || sqlHints.test(splitCamelCase(text));

/** Keywords and functions with harmless arguments. Any other name may be a call such as `login('ann', '…')`. */
const harmlessCallNames = new Set(
  `all and any array as between by case cast check coalesce current_setting currval date_part date_trunc default distinct else except
  exists extract filter from greatest having ilike in intersect join lateral least like lower materialized nextval not nullif on or
  over returning select set setval some then to to_char to_date to_timestamp union upper using values when where`.split(
    /\s+/,
  ),
);

/** If `isTruncated`, all strings are redacted, because the missing part may be the one that mentions a secret. */
export function redactSql(sql: string, isTruncated = false): string {
  const hidesAll = isSensitive(sql);
  if (!hidesAll && !/['$]/.test(sql)) return sql;
  return redactTokens(tokenizeSql(sql), { hidesAll, isTruncated });
}

/** Redacts an EXPLAIN plan, which repeats the statement's values, often without the names that mark them as secret. */
export function redactPlan(plan: string, statement: string): string {
  const tokens = tokenizeSql(plan);
  // Capitalised words are EXPLAIN's own, as in "Hash Join" and "Sort Key".
  const names = tokens.filter(({ kind, text }) => kind !== 'word' || !/^[A-Z]/.test(text)).map(({ text }) => text);
  return redactTokens(tokens, { hidesAll: isSensitive(names.join('')) || redactSql(statement) !== statement });
}

/** Redacts the parts of a statement that a PostgreSQL error quotes: `invalid input syntax for type integer: "…"`. */
export function redactSqlError(message: string, statement: string): string {
  const visible = redactSql(statement);
  const [start = '', ...pieces] = message.split('"');
  // The pieces at odd indexes are outside the quotes.
  const isVisible = (piece: string, index: number): boolean => index % 2 === 1 || visible.includes(piece);
  return visible === statement || pieces.every(isVisible) ? message : `${start}"…"`;
}

const isName = (token: SqlToken | undefined): token is SqlToken =>
  token?.kind === 'word' || token?.kind === 'identifier';
const lower = (token: SqlToken | undefined): string => token?.text.toLowerCase() ?? '';

type Redaction = { readonly hidesAll: boolean; readonly isTruncated?: boolean };

/** `hidesAll` is for a statement that may involve a secret: it hides every string, comment and token that could be one. */
function redactTokens(tokens: readonly SqlToken[], { hidesAll, isTruncated = false }: Redaction): string {
  const code = tokens.filter(({ kind }) => kind !== 'space' && kind !== 'comment');
  const endsUnterminated = tokens.at(-1)?.isOpen === true;
  const hidesStrings = hidesAll || isTruncated || endsUnterminated || hasInsertWithoutColumns(code);
  const strings = hidesStrings ? code.filter(({ kind }) => kind === 'string') : findOpaqueStrings(code);
  const hidden = new Set(strings);
  if (hidesAll) {
    const comments = tokens.filter(({ kind }) => kind === 'comment');
    const others = [
      ...findSecretNumbers(code),
      ...findMisquotedSecrets(code),
      ...findBrokenPasswords(tokens),
      ...comments,
    ];
    for (const token of others) hidden.add(token);
  }

  return tokens.map((token) => (hidden.has(token) ? placeholderFor(token) : token.text)).join('');
}

function placeholderFor({ kind, text }: SqlToken): string {
  if (kind === 'comment') return text.startsWith('--') ? '-- …' : '/* … */';
  return kind === 'string' ? "'…'" : '…';
}

/** Detects `INSERT INTO t VALUES (…)`. Without column names, nothing shows whether one of the values is a secret. */
function hasInsertWithoutColumns(code: readonly SqlToken[]): boolean {
  const startsRows = (token: SqlToken): boolean => ['values', 'select', 'with'].includes(lower(token));

  let awaitsColumns = false;
  for (const [index, token] of code.entries()) {
    const next = code[index + 1];
    const opensColumnList = token.text === '(' && isName(next) && !startsRows(next);
    if (lower(token) === 'insert') awaitsColumns = true;
    else if (opensColumnList) awaitsColumns = false;
    if (awaitsColumns && startsRows(token)) return true;
  }
  return false;
}

/** Yields string arguments of functions, procedures and prepared statements, and strings containing nested strings. */
function* findOpaqueStrings(code: readonly SqlToken[]): Iterable<SqlToken> {
  // A stack with one entry for each open parenthesis, which is true if that parenthesis lies within a call's arguments.
  const isInCall: boolean[] = [];
  for (const [index, token] of code.entries()) {
    const before = code[index - 1];
    const isInside = isInCall.at(-1) === true;
    if (token.text === '(') isInCall.push(isInside || (isName(before) && !harmlessCallNames.has(lower(before))));
    else if (token.text === ')') isInCall.pop();
    else if (token.kind === 'string' && (isInside || hasNestedString(token.text))) yield token;
  }
}

function hasNestedString(literal: string): boolean {
  // The opening quote is `$tag$`, or an apostrophe that may follow a prefix such as `E`.
  const openingEnd = literal.startsWith('$') ? literal.indexOf('$', 1) : literal.indexOf("'");
  const body = literal.slice(openingEnd + 1, -1);
  // The closing tag of a dollar quote leaves one `$` in `body`; a single apostrophe, as in O''Brien, is not a string.
  return /'[^']+'|\$\w*\$./s.test(body);
}

/** Finds numbers that may be PINs or codes. Short numbers, LIMIT values and values such as `id = 4711` are skipped. */
const findSecretNumbers = (code: readonly SqlToken[]): readonly SqlToken[] =>
  code.filter(({ kind, text }, index) => {
    if (kind !== 'number' || text.length < 3) return false;
    const name = code[index - 2];
    const before = code[index - 1];
    if (['limit', 'offset'].includes(lower(before))) return false;
    // `cost`, `rows` and `width` are the estimates in an EXPLAIN plan.
    const isHarmless = before?.text === '=' && isName(name) && /(?:^"?|_)(?:id|cost|rows|width)"?$/i.test(name.text);
    return !isHarmless;
  });

/** Yields wrongly quoted secrets such as `password "hunter2"`, since pg_stat_activity also shows failed statements. */
function* findMisquotedSecrets(code: readonly SqlToken[]): Iterable<SqlToken> {
  const isAboutRole = isRoleStatement(code);
  for (const [index, token] of code.entries()) {
    const isCallOrQualifier = ['(', '.'].includes(code[index + 1]?.text ?? '');
    if (!isName(token) || isCallOrQualifier) continue;
    if (['null', 'default', 'true', 'false', 'case'].includes(lower(token))) continue;

    const isAssigned = code[index - 1]?.text === '=';
    const name = code[index - (isAssigned ? 2 : 1)];
    if (!isName(name)) continue;

    const isValue = isAssigned
      ? mentionsSecret(name.text)
      : lower(name) === 'password' && (isAboutRole || token.kind === 'identifier');
    if (isValue) yield token;
  }
}

/** Yields the tokens of a password that is unquoted or badly escaped: `password my-s3cret`, `password 'it's me'`. */
function* findBrokenPasswords(tokens: readonly SqlToken[]): Iterable<SqlToken> {
  // Find a `password` whose value runs on into another token.
  const start = tokens.findIndex((token, index) => {
    if (lower(token) !== 'password' || tokens[index + 1]?.kind !== 'space') return false;
    const [value, next] = tokens.slice(index + 2, index + 4);
    const isSingleToken = next === undefined || ['space', 'comment'].includes(next.kind) || ',;)'.includes(next.text);
    return !isSingleToken && value?.text !== '=';
  });
  if (start === -1) return;

  // The end of such a value is unknown, so in CREATE or ALTER ROLE, everything after the keyword is hidden.
  const isAboutRole = isRoleStatement(tokens.slice(0, start).filter(({ kind }) => kind !== 'space'));
  if (isAboutRole) yield* tokens.slice(start + 2).filter(({ kind }) => kind !== 'space');
}

const isRoleStatement = (code: readonly SqlToken[]): boolean =>
  code.some(
    (token, index) => ['create', 'alter'].includes(lower(code[index - 1])) && ['role', 'user'].includes(lower(token)),
  );
