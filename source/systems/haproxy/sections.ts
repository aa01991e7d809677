/** One tokenised line of haproxy.cfg (configuration manual, chapter 2 and the introduction of chapter 4). */
export type Line = readonly string[];
export type Env = Readonly<Record<string, string>>;

export type Section = {
  readonly kind: string;
  readonly name: string;
  /** The lines inherited from `defaults`, followed by the section's own lines. */
  readonly lines: readonly Line[];
  readonly ownLines: readonly Line[];
};

const proxyKinds = /^(frontend|backend|listen)$/;
const otherKinds =
  /^(global|defaults|userlist|resolvers|peers|program|cache|ring|mailers|http-errors|log-forward|log-profile|fcgi-app|crt-store|traces|acme)$/;

/** Parses the proxy sections. A section inherits the `defaults` named by `from`; otherwise a proxy inherits the last one. */
export function sectionsOf(text: string, environment: Env): readonly Section[] {
  const env = { ...environment };
  const found: { kind: string; name: string; lines: Line[]; ownLines: Line[] }[] = [];
  for (const raw of text.split(/\r?\n/)) {
    const words = wordsOf(raw, env);
    const [keyword, name = '', value = ''] = words;
    if (keyword === undefined) continue;
    if (proxyKinds.test(keyword) || otherKinds.test(keyword)) {
      const from = words.at(-2) === 'from' ? words.at(-1) : undefined;
      const parent = found.findLast(
        (one) => one.kind === 'defaults' && (from === undefined ? proxyKinds.test(keyword) : one.name === from),
      );
      found.push({ kind: keyword, name, lines: [...(parent?.lines ?? [])], ownLines: [] });
    } else if (keyword === 'setenv' || (keyword === 'presetenv' && !(name in env))) {
      env[name] = value;
    } else {
      found.at(-1)?.lines.push(words);
      found.at(-1)?.ownLines.push(words);
    }
  }
  return found.filter(({ kind }) => proxyKinds.test(kind));
}

/** The arguments of each line that begins with these keywords. */
export const argumentsOf = (lines: readonly Line[], ...keywords: readonly string[]): readonly Line[] =>
  lines
    .filter((line) => keywords.every((keyword, at) => line[at] === keyword))
    .map((line) => line.slice(keywords.length));

/** Returns the token after the last occurrence of an option. */
export const optionOf = (words: Line, option: string): string | undefined =>
  words.includes(option) ? words[words.lastIndexOf(option) + 1] : undefined;

/** Splits at whitespace that is not quoted or escaped. `#` starts a comment; variables expand only in double quotes. */
function wordsOf(line: string, env: Env): Line {
  const words: string[] = [];
  let word: string | null = null;
  let quote = '';
  for (let at = 0; at < line.length; at++) {
    const char = line.charAt(at);
    if (quote === '' && /\s/.test(char)) {
      if (word !== null) words.push(word);
      word = null;
    } else if (quote === '' && char === '#') {
      break;
    } else if (char === '\\' && quote !== "'") {
      word = `${word ?? ''}${line.charAt(++at)}`;
    } else if (char === quote || (quote === '' && /["']/.test(char))) {
      quote = quote === '' ? char : '';
      word ??= '';
    } else {
      const [whole, name, or] =
        (quote === '"' && /^\$\{?(\w+)(?:-([^}]*))?\}?/.exec(line.slice(at))) || ([char, '', ''] as const);
      word = `${word ?? ''}${name ? (env[name] ?? or ?? '') : char}`;
      at += whole.length - 1;
    }
  }
  return word === null ? words : [...words, word];
}
