/**
 * Finds the secrets in a command or a line of output. Other people's text may be huge, so every search takes linear
 * time: a pattern either consumes what it has scanned, or scans a bounded length.
 */
import { namesSecretValue } from './secret-words.ts';

/** `end` is exclusive. */
export type Span = { readonly start: number; readonly end: number };

/** Replaces each span by the mask. Overlapping spans share one mask. */
export function maskSpans(text: string, spans: Iterable<Span>, mask: string): string {
  let masked = '';
  let position = 0;
  for (const { start, end } of [...spans].sort((a, b) => a.start - b.start)) {
    if (end <= start) continue;
    if (start >= position) masked += text.slice(position, start) + mask;
    position = Math.max(position, end);
  }
  return masked + text.slice(position);
}

export function findSecrets(text: string): readonly Span[] {
  const finders = [
    findUrlPasswords,
    findDsnPasswords,
    findNamedValues,
    findOptionValues,
    findRedisPasswords,
    findTokens,
  ];
  return finders.flatMap((find) => [...find(text)]);
}

/** Returns the end of the value at `start`, as a shell, libpq or JSON would quote it. A quote may be unterminated. */
function findValueEnd(text: string, start: number): number {
  let index = start;
  let hasQuotes = false;
  while (index < text.length && !/\s/.test(text.charAt(index))) {
    const [quote] = /^(?:\\?"|')/.exec(text.slice(index, index + 2)) ?? [];
    const mayOpenQuote = index === start || hasQuotes || '=:'.includes(text.charAt(index - 1));
    if (quote !== undefined && mayOpenQuote) {
      index = findQuoteEnd(text, index + quote.length, quote);
      hasQuotes = true;
      if (/[,;})]/.test(text.charAt(index))) return index;
    } else {
      index += text[index] === '\\' ? 2 : 1;
    }
  }

  // A final quote that the value did not open belongs to the text around it.
  const endsInOuterQuote = !hasQuotes && /['"]/.test(text.charAt(index - 1));
  return endsInOuterQuote ? index - 1 : index;
}

function findQuoteEnd(text: string, start: number, quote: string): number {
  let index = start;
  while (index < text.length && !text.startsWith(quote, index)) index += text[index] === '\\' ? 2 : 1;
  return index + quote.length;
}

/** A password runs up to the last `@`, because users often leave `/` and `@` in it unescaped. */
export function* findUrlPasswords(text: string): Iterable<Span> {
  for (const { 0: address, index } of text.matchAll(/(?<=:\/\/)\S+/g)) {
    const colon = address.indexOf(':');
    const at = address.lastIndexOf('@');
    if (colon >= 0 && colon < at) yield { start: index + colon + 1, end: index + at };
  }
}

/** Go's MySQL driver writes `USER:PASSWORD@tcp(HOST)/DATABASE`, without a scheme (go-sql-driver/mysql, README). */
function* findDsnPasswords(text: string): Iterable<Span> {
  for (const { index: end } of text.matchAll(/@(?:tcp[46]?|unix|cloudsql)\(/g)) {
    const [word = ''] = text
      .slice(Math.max(0, end - maxLoginLength), end)
      .split(/\s/)
      .slice(-1);
    const colon = word.indexOf(':');
    if (colon >= 0) yield { start: end - word.length + colon + 1, end };
  }
}

/** Matches up to the value in `name=value`, `name: value`, `"name": "value"` or `name => value`. */
const assignment = /(?<![\w-])([\w-]+)(\\?["'])?[ \t]*(=>|=|:(?![:/]))[ \t]*/g;
/**
 * The unquoted value of such a label may have spaces, as in `Authorization: Basic …`. The `secret_id` of Vault's AppRole
 * is a password, which may be any text.
 */
const phraseLabel = /(?:password|passphrase|secret(?:[_-]?id)?|authorization|cookie)$/i;
/** A colon also precedes a port, as in `auth:8080`, or a reason, as in `fe_sendauth: no password supplied`. */
const portOrSentence = /^:(?:\d{2,5}\b| +(?:[A-Za-z][a-z]{0,14}|[A-Z]{2,7}):? )/;
/** A value that an earlier step has already replaced by an ellipsis. */
const redactedValue = /^'?…'?(?:[\s,;)]|$)/;

/** Finds the values whose name suggests a secret, as in `token=…`. A "label" is an unquoted name that ends in a colon. */
function* findNamedValues(text: string): Iterable<Span> {
  let end = 0;
  for (const { 0: prefix, 1: name = '', 2: quote, 3: separator, index } of text.matchAll(assignment)) {
    const start = index + prefix.length;
    const isInsidePreviousValue = start < end;
    if (isInsidePreviousValue || !namesSecretValue(name) || redactedValue.test(text.slice(start, start + 4))) continue;

    const isLabel = separator === ':' && quote === undefined;
    // A name after a slash is a file's, or a URL's user. Test runners print `PASS: title`.
    if (isLabel && (text[index - 1] === '/' || /^pass$/i.test(name))) continue;

    const takesRestOfText = isLabel && phraseLabel.test(name);
    const afterName = text.slice(index + name.length, start + 20);
    if (isLabel && !takesRestOfText && portOrSentence.test(afterName)) continue;

    end = takesRestOfText ? text.length : findValueEnd(text, start);
    yield { start, end };
  }
}

/** The options that take a password without saying so. Each pattern matches up to where an attached value begins. */
const passwordOptions: readonly { readonly program: RegExp; readonly option: RegExp }[] = [
  // A script or a variable may stand for redis-cli.
  { program: /^(?:redis|valkey|keydb)-|\.sh$|^\$/, option: /^-a(?:=|$)/ },
  { program: /^curl$/, option: /^(?:-[fiksvILS]*[uUb]|--(?:proxy-)?user(?:=|$))/ },
  { program: /^(?:ipmitool|mosquitto_[ps]ub)$/, option: /^-P/ },
  // `login` is the subcommand of docker, az, oc and others.
  { program: /^(?:sshpass|ipmipower|racadm|fence_\w+|mongo(?:sh|dump|restore)|login)$/, option: /^-p/ },
  { program: /^(?:mysql|mariadb)/, option: /^-p(?=.)/ },
  { program: /^ldap[a-z]+$/, option: /^-w/ },
];

/** `--user NAME:PASSWORD` of any program, but neither `UID:GID` nor a URL. */
const loginOption = /^(?:-u|--user)(?:=|(?=\s))(?=\s*(?!\d+:\d+\s)[^\s:]+:(?!\/\/))/;
const maxLoginLength = 200;

/** Finds the values of options such as `--password` and redis-cli's `-a`. Logs quote commands too. */
export function* findOptionValues(text: string): Iterable<Span> {
  // The password options of the programs that the current command has named so far.
  const expectedOptions = new Set<RegExp>();
  let end = 0;
  // Visits each word, and each `;`, `|` or `&` that ends a command.
  for (const { 0: word, index } of text.matchAll(/[^\s'"`(;|&]+|[;|&](?=\s)/g)) {
    if (index < end) continue;
    if (!word.startsWith('-')) {
      updateExpectedOptions(expectedOptions, word);
      continue;
    }

    const option = matchSecretOption(word, text.slice(index, index + maxLoginLength), expectedOptions);
    if (option === undefined) continue;

    const start = skipArgumentGap(text, index + option.length);
    if (text.startsWith('--', start) && option.startsWith('--')) continue; // the option was a switch
    // In an argument that is quoted as a whole, such as '-pTWO WORDS', the value ends with the quote.
    const isValueAttached = option !== word;
    const isInQuotes = isValueAttached && /['"]/.test(text.charAt(index - 1));
    end = isInQuotes ? findValueEnd(text, index - 1) - 1 : findValueEnd(text, start);
    yield { start, end };
  }
}

function updateExpectedOptions(expectedOptions: Set<RegExp>, word: string): void {
  // Another command begins. The `-p` of ssh is a port, also after sshpass.
  if ([';', '|', '&', 'ssh'].includes(word)) expectedOptions.clear();
  const name = word.slice(word.lastIndexOf('/') + 1);
  for (const { program, option } of passwordOptions) if (program.test(name)) expectedOptions.add(option);
}

/** Returns the part of `word` that precedes a secret. `ahead` is the text from that word on. */
function matchSecretOption(word: string, ahead: string, expectedOptions: ReadonlySet<RegExp>): string | undefined {
  if (/^--(?!no-)[\w-]+$/.test(word) && namesSecretValue(word)) return word;
  const expected = [...expectedOptions].find((option) => option.test(word));
  const match = expected === undefined ? loginOption.exec(ahead) : expected.exec(word);
  return match?.[0];
}

/** Skips the space between two arguments, also in a printed list such as `['-a', 'VALUE']`. */
function skipArgumentGap(text: string, index: number): number {
  const gap = /(?:['"](?:,|(?=\s)))?(?:\s|\\\n)*/y;
  gap.lastIndex = index;
  return index + (gap.exec(text)?.[0].length ?? 0);
}

/** Matches up to the password in a directive of Redis or Sentinel. */
const redisDirective = /\b(?:requirepass|masterauth|primaryauth|auth-pass \S+|sentinel-pass)["']?\s+/gi;
/** After `>>>`, Redis quotes a line that it rejects, whose directive may be misspelt or lack an argument. */
const rejectedDirective = />>> '(?:sentinel )?([\w-]+) (.+?)(?:'(?!\S)|$)/dgim;

/** Whether only permissions follow an ACL rule's password, so that masking one word is enough. */
function hasPlainPassword(rule: string): boolean {
  const [password, ...rest] = rule.slice(rule.indexOf(' >') + 2).split(' ');
  const isIrregular = password === '' || /^\s|["'<]/.test(rule);
  return !isIrregular && rest.every((word) => /^[+~&%-]/.test(word));
}

/** Finds `requirepass SECRET`, and each password of an ACL rule such as `user ann on >SECRET`. */
function* findRedisPasswords(text: string): Iterable<Span> {
  for (const { 1: name = '', 2: values = '', indices } of text.matchAll(rejectedDirective)) {
    const [start = 0, end = 0] = indices?.[2] ?? [];
    const isMalformedRule = values.includes(' >') && (name !== 'user' || !hasPlainPassword(values));
    // These fragments also match a misspelt `requirepass` or `masterauth`.
    const mayHoldPassword = /requ|pass|auth|mastera/i.test(name);
    if (mayHoldPassword || isMalformedRule) yield { start, end };
  }

  let end = 0;
  for (const { 0: directive, index } of text.matchAll(redisDirective)) {
    const start = index + directive.length;
    if (start < end) continue;
    end = findValueEnd(text, start);
    yield { start, end };
  }

  // In an ACL rule, which follows `user NAME` or `SETUSER NAME`, each word that begins with `>` is a password.
  const ruleStart = text.search(/(?<![\w-])(?:set)?user \S/i);
  if (ruleStart < 0) return;
  for (const { 0: password, index } of text.matchAll(/(?<=\s['"]?>)\S+/g))
    if (index > ruleStart) yield { start: index, end: index + password.length };
}

/** Secrets that show by their form: a JWT, a bearer token, a URL's signature, and a token in place of a URL's user. */
const tokenForms = [
  /(?<![\w-])eyJ[\w-]+\.[\w.-]+/g,
  /(?<=\bBearer )[\w.~+/=-]+/g,
  /(?<=[?&](?:key|sig|(?:x-\w{1,8}-)?signature)=)[^\s&'"]+/gi,
  /(?<=https?:\/\/)[\w-]{20,}(?=@)/g,
];

function* findTokens(text: string): Iterable<Span> {
  for (const form of tokenForms)
    for (const { 0: token, index } of text.matchAll(form)) yield { start: index, end: index + token.length };
}
