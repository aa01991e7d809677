/** Finds known secrets in a program's output, where they may be escaped or broken into fragments. */
import { unescape as decodePercent } from 'node:querystring';
import type { Span } from './find-secrets.ts';
import { listConnectionPasswords, listVariableSecrets, omitPublicWords, type Variables } from './variable-secrets.ts';

/** Shorter texts occur in ordinary lines. */
const minSecretLength = 4;
const minFragmentLength = 3;
/** Where a driver may end a password that is not escaped, in a URL or a list of keywords. */
const delimiters = /[@/?#:;,&\s[\]]/;

/** Lists what must not be printed of the secrets in `env`, and of the `knownSecrets`, even if those are public words. */
export function listSecretTexts(env: Variables, knownSecrets: Iterable<string>): readonly string[] {
  const spellings = [...knownSecrets, ...listVariableSecrets(env)].flatMap(listSpellings);
  const fragments = [...listConnectionPasswords(env)].flatMap(listFragments);
  return [...new Set([...spellings, ...omitPublicWords(fragments, env)])];
}

const noSpans: readonly Span[] = [];

/**
 * A secret that is one of the `projectWords` is found only where it stands as a credential. Masking it in every path and
 * name would make the log unreadable, and the gaps would give it away.
 */
export function createSecretFinder(
  texts: readonly string[],
  projectWords: ReadonlySet<string> = new Set(),
): (line: string) => readonly Span[] {
  if (texts.length === 0) return () => noSpans;
  // One search rules out most lines, however many secrets there are.
  const beginnings = new RegExp(texts.map((text) => RegExp.escape(text.slice(0, 16))).join('|'));
  const isSecretAt = (line: string, span: Span): boolean =>
    !projectWords.has(line.slice(span.start, span.end).toLowerCase()) || standsAsCredential(line, span);
  return (line) =>
    beginnings.test(line) ? findOccurrences(line, texts).filter((span) => isSecretAt(line, span)) : noSpans;
}

/** Matches what announces a password in a sentence or a command: `password is "`, `AUTH ann ` or `-p`. */
const credentialLead =
  /(?:(?:pass(?:word|wd|phrase)?|pwd?|secret|token|key|credentials?|identified by)(?: (?:is|was|of|to))?[\s"'`=:>(\\]{1,6}|\bauth["', ]{1,4}(?:\S+ )?|(?:^|\s)-[pPaw] ?)$/i;

function standsAsCredential(line: string, { start, end }: Span): boolean {
  const before = line.slice(Math.max(0, start - 60), start);
  const after = line.slice(end, end + 2);
  // `USER:PASSWORD@HOST`, and Oracle's `USER/PASSWORD@HOST`
  if (after.startsWith('@')) return /:$|(?:^|[\s:])\w+\/$/.test(before);
  if (/^(?:[\w/-]|\.\w)/.test(after)) return false;
  return /\w:$/.test(before) || credentialLead.test(before);
}

/** Lists the ways to print a whole secret: line by line, in JSON, in a URL, and decoded from a URL. */
function listSpellings(secret: string): readonly string[] {
  const inJson = JSON.stringify(secret).slice(1, -1);
  const inUrl = encodeURIComponent(secret.toWellFormed());
  const spellings = [...secret.split(/\r?\n/), inJson, inUrl, decodePercent(secret)];
  return spellings.filter(({ length }) => length >= minSecretLength);
}

/**
 * Lists what a driver may quote of a password that has a delimiter. Given `top@Secret`, it takes the second fragment
 * for the host, and reports that "secret" does not resolve.
 */
function listFragments(password: string): readonly string[] {
  // In a list of URLs, everything from the first login's colon to the last @ is mistaken for one password.
  if (password.includes('://')) return [];
  const fragments = password.split(delimiters);
  if (fragments.length === 1) return [];

  const rest = password.slice(password.search(delimiters) + 1);
  const last = fragments.at(-1) ?? '';
  // A short last fragment is recognised by the @ that follows it.
  return [...fragments, rest, last.length < minFragmentLength ? `${last}@` : last]
    .flatMap((fragment) => [fragment, fragment.toLowerCase(), decodePercent(fragment)])
    .filter(({ length }) => length >= minFragmentLength);
}

function findOccurrences(text: string, secrets: readonly string[]): readonly Span[] {
  const spans: Span[] = [];
  for (const secret of secrets) {
    for (let start = text.indexOf(secret); start >= 0; start = text.indexOf(secret, start + secret.length)) {
      const end = start + secret.length;
      // Masking `pass` in `password`, or `543` in a port, would reveal it.
      const isShortWord = /^(?:[a-z]{1,5}|\d{1,3})$/.test(secret);
      const isInsideWord = isShortWord && /[a-z\d]/.test(text.charAt(start - 1) + text.charAt(end));
      if (!isInsideWord) spans.push({ start, end });
    }
  }
  return spans;
}
