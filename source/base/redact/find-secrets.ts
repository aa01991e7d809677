/**
 * Finds the secrets in a command or a line of output. Other people's text may be huge, so every search takes linear
 * time: a pattern either consumes what it has scanned, or scans a bounded length.
 */
import { namesSecretValue, secretStems } from './secret-words.ts';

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

/** Whole logs are searched, so `find` runs only on a text that has its `hint`, without which it would find nothing. */
type Finder = { readonly hint: RegExp; readonly find: (text: string) => Iterable<Span> };

/** Finds a secret that shows by its form. */
function matching(form: RegExp): Finder['find'] {
  return (text) => listMatches(text, form).map(({ 0: token, index }) => ({ start: index, end: index + token.length }));
}

/** Like `matchAll`, which takes several times as long on a short text. The pattern must not match an empty text. */
function listMatches(text: string, pattern: RegExp): readonly RegExpExecArray[] {
  const matches: RegExpExecArray[] = [];
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) matches.push(match);
  return matches;
}

/** These hints begin with a rare character and then look behind, which is the fastest way to search. */
const punctuationFinders: readonly Finder[] = [
  { hint: /@(?<=:\/\/[^\s@]*@)/, find: findUrlPasswords },
  { hint: /@[tuc][a-z46]+\(/, find: findDsnPasswords },
  { hint: /-(?<![^\s'"`(;|&]-)(?:[A-Za-z]|-+\w)/, find: findOptionValues },
  { hint: />(?:(?<=\s['"]?>)|>> ')/, find: findRedisRulePasswords },
  // A JWT, a URL's signature, and a token in place of a URL's user.
  { hint: /J(?<=eyJ)/, find: matching(/(?<![\w-])eyJ[\w-]+\.[\w.-]+/g) },
  {
    hint: /[?&](?:[Kk][Ee]|[Ss][Ii]|[Xx]-)/,
    find: matching(/(?<=[?&](?:key|sig|(?:x-\w{1,8}-)?signature)=)[^\s&'"]+/gi),
  },
  { hint: /@(?<=\/[\w-]{20,}@)/, find: matching(/(?<=https?:\/\/)[\w-]{20,}(?=@)/g) },
];

/** These hints are what follows one of the `secretStems`. A name that is too long to scan counts as a hint. */
const wordFinders: readonly Finder[] = [
  { hint: /[\w-]{0,40}\\*["']?[ \t]*[=:]|[\w-]{40}/, find: findNamedValues },
  { hint: /["'\s](?<=(?:[e-]pass|[ry]auth)["'\s])/, find: findRedisPasswords },
  { hint: / (?<=bearer )/, find: matching(/(?<=\bBearer )[\w.~+/=-]+/g) },
];

const joinHints = (list: readonly Finder[]): string => list.map(({ hint }) => hint.source).join('|');
const afterStem = (source: string): RegExp => new RegExp(`(?:${secretStems.source})(?:${source})`, 'i');
const punctuationHint = new RegExp(joinHints(punctuationFinders));
const wordHint = afterStem(joinHints(wordFinders));
const finderGroups = [
  { hint: punctuationHint, finders: punctuationFinders },
  { hint: wordHint, finders: wordFinders.map(({ hint, find }) => ({ hint: afterStem(hint.source), find })) },
];

/** Tells quickly whether `findSecrets` may find anything. */
export const hasSecretHint = (text: string): boolean => punctuationHint.test(text) || wordHint.test(text);

export function findSecrets(text: string): readonly Span[] {
  const spans: Span[] = [];
  for (const group of finderGroups) {
    if (!group.hint.test(text)) continue;
    for (const { hint, find } of group.finders) if (hint.test(text)) for (const span of find(text)) spans.push(span);
  }
  return spans;
}

const plainRun = /[^\s"'\\]+/y;

/** Returns the end of the value at `start`, as a shell, libpq or JSON would quote it. A quote may be unterminated. */
function findValueEnd(text: string, start: number): number {
  let index = start;
  let hasQuotes = false;
  while (index < text.length && !/\s/.test(text.charAt(index))) {
    plainRun.lastIndex = index;
    if (plainRun.test(text)) {
      index = plainRun.lastIndex;
      continue;
    }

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

/** Matches what follows a URL's scheme, unless that is a web address without a login, as in `http://web:80/@ann`. */
const urlAddress = /:\/\/(?!(?<=https?:\/\/)[\w.-]+(?::\d{2,5})?\/)(\S+)/g;

/** A password runs up to the last `@`, because users often leave `/` and `@` in it unescaped. */
export function* findUrlPasswords(text: string): Iterable<Span> {
  for (const { 1: address = '', index: schemeEnd } of listMatches(text, urlAddress)) {
    const index = schemeEnd + '://'.length;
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

/**
 * Matches from a stem in the name up to the value in `name=value`, `name: value`, `"name": "value"` or `name => value`.
 * It also consumes a name without a value, so that no name is scanned twice.
 */
const assignment = new RegExp(
  String.raw`((?:${secretStems.source})[\w-]*)(?:(\\*["'])?[ \t]*(=>|=|:(?![:/]))[ \t]*)?`,
  'gi',
);
/**
 * The unquoted value of such a label may have spaces, as in `Authorization: Basic …`. The `secret_id` of Vault's AppRole
 * is a password, which may be any text.
 */
const phraseLabel = /(?:password|passphrase|secret(?:[_-]?id)?|authorization|cookie)$/i;
/** A colon also precedes a port, as in `auth:8080`, or a reason, as in `fe_sendauth: no password supplied`. */
const portOrSentence = /^:(?:\d{2,5}\b| +(?:[A-Za-z][a-z]{0,14}|[A-Z]{2,7}):? )/;
/** A value that an earlier step has already replaced by an ellipsis. */
const redactedValue = /^'?…'?(?:[\s,;)]|$)/;

type Assignment = Readonly<{
  index: number;
  name: string;
  quote: string | undefined;
  separator: string;
  start: number;
}>;

/** `index` is where the name begins, and `start` where the value does. */
function listAssignments(text: string): readonly Assignment[] {
  const assignments: Assignment[] = [];
  for (const match of listMatches(text, assignment)) {
    const { 0: prefix, 1: nameEnding = '', 2: quote, 3: separator } = match;
    if (separator === undefined) continue;
    let { index } = match;
    while (/[\w-]/.test(text.charAt(index - 1))) index -= 1;
    const name = text.slice(index, match.index + nameEnding.length);
    assignments.push({ index, name, quote, separator, start: match.index + prefix.length });
  }
  return assignments;
}

/** Finds the values whose name suggests a secret, as in `token=…`. A "label" is an unquoted name that ends in a colon. */
function* findNamedValues(text: string): Iterable<Span> {
  let end = 0;
  for (const { index, name, quote, separator, start } of listAssignments(text)) {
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

/** Finds `requirepass SECRET`. */
function* findRedisPasswords(text: string): Iterable<Span> {
  let end = 0;
  for (const { 0: directive, index } of text.matchAll(redisDirective)) {
    const start = index + directive.length;
    if (start < end) continue;
    end = findValueEnd(text, start);
    yield { start, end };
  }
}

/** Finds the password in a rejected directive, and each password of an ACL rule such as `user ann on >SECRET`. */
function* findRedisRulePasswords(text: string): Iterable<Span> {
  for (const { 1: name = '', 2: values = '', indices } of text.matchAll(rejectedDirective)) {
    const [start = 0, end = 0] = indices?.[2] ?? [];
    const isMalformedRule = values.includes(' >') && (name !== 'user' || !hasPlainPassword(values));
    // These fragments also match a misspelt `requirepass` or `masterauth`.
    const mayHoldPassword = /requ|pass|auth|mastera/i.test(name);
    if (mayHoldPassword || isMalformedRule) yield { start, end };
  }

  // In an ACL rule, which follows `user NAME` or `SETUSER NAME`, each word that begins with `>` is a password.
  const ruleStart = text.search(/(?<![\w-])(?:set)?user \S/i);
  if (ruleStart < 0) return;
  for (const { 0: password, index } of text.matchAll(/(?<=\s['"]?>)\S+/g))
    if (index > ruleStart) yield { start: index, end: index + password.length };
}
