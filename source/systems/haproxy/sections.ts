/** Splits haproxy.cfg into its proxy sections (`frontend`, `backend` and `listen`), and looks up their directives. */

/** One tokenised line of haproxy.cfg (configuration manual, chapter 2 and the introduction of chapter 4). */
export type HaproxyConfigLine = readonly string[];
export type HaproxyEnvironment = Readonly<Record<string, string>>;

export type HaproxySection = {
  readonly kind: string;
  readonly name: string;
  /** The lines inherited from `defaults`, followed by the section's own lines. */
  readonly lines: readonly HaproxyConfigLine[];
  readonly ownLines: readonly HaproxyConfigLine[];
};

const proxyKinds = /^(frontend|backend|listen)$/;
const otherKinds =
  /^(global|defaults|userlist|resolvers|peers|program|cache|ring|mailers|http-errors|log-forward|log-profile|fcgi-app|crt-store|traces|acme)$/;

/** Parses the proxy sections. Each inherits from the `defaults` section named after `from`, or else the latest one. */
export function parseProxySections(text: string, environment: HaproxyEnvironment): readonly HaproxySection[] {
  const env = { ...environment };
  const sections: { kind: string; name: string; lines: HaproxyConfigLine[]; ownLines: HaproxyConfigLine[] }[] = [];
  for (const raw of text.split(/\r?\n/)) {
    const tokens = tokenize(raw, env);
    const [keyword, name = '', value = ''] = tokens;
    if (keyword === undefined) continue;

    if (proxyKinds.test(keyword) || otherKinds.test(keyword)) {
      const from = tokens.at(-2) === 'from' ? tokens.at(-1) : undefined;
      // Without `from`, only a proxy inherits: a new `defaults` section starts empty.
      const parent = sections.findLast(
        (other) => other.kind === 'defaults' && (from === undefined ? proxyKinds.test(keyword) : other.name === from),
      );
      sections.push({ kind: keyword, name, lines: [...(parent?.lines ?? [])], ownLines: [] });
    } else if (keyword === 'setenv' || (keyword === 'presetenv' && !(name in env))) {
      env[name] = value;
    } else {
      sections.at(-1)?.lines.push(tokens);
      sections.at(-1)?.ownLines.push(tokens);
    }
  }
  return sections.filter(({ kind }) => proxyKinds.test(kind));
}

/** Returns the arguments of each line that begins with these keywords. */
export const directiveArguments = (
  lines: readonly HaproxyConfigLine[],
  ...keywords: readonly string[]
): readonly HaproxyConfigLine[] =>
  lines
    .filter((line) => keywords.every((keyword, index) => line[index] === keyword))
    .map((line) => line.slice(keywords.length));

/** Returns the `option` that selects the health check, such as `httpchk GET /primary` or `tcp-check`. The last one wins. */
export const findCheckOption = (lines: readonly HaproxyConfigLine[]): HaproxyConfigLine | undefined =>
  directiveArguments(lines, 'option').findLast(([name = '']) => /(chk|-check)$/.test(name));

export const lastOptionValue = (tokens: HaproxyConfigLine, option: string): string | undefined =>
  tokens.includes(option) ? tokens[tokens.lastIndexOf(option) + 1] : undefined;

/** Splits at whitespace that is not quoted or escaped. `#` starts a comment; variables expand only in double quotes. */
function tokenize(line: string, env: HaproxyEnvironment): HaproxyConfigLine {
  const tokens: string[] = [];
  let index = 0;
  while (index < line.length && line.charAt(index) !== '#') {
    if (/\s/.test(line.charAt(index))) {
      index++;
      continue;
    }

    const { text, end } = readToken(line, index, env);
    tokens.push(text);
    index = end;
  }
  return tokens;
}

/** Matches `$NAME`, `${NAME}` and `${NAME-default}`. */
const variableReference = /^\$\{?(\w+)(?:-([^}]*))?\}?/;

const controlCharacters: Readonly<Record<string, string>> = { r: '\r', n: '\n', t: '\t' };

/** Reads the token that begins at `start`. `end` is the position after it. */
function readToken(line: string, start: number, env: HaproxyEnvironment): { text: string; end: number } {
  let text = '';
  let quote = '';
  let index = start;
  for (; index < line.length; index++) {
    const char = line.charAt(index);
    if (quote === '' && /[\s#]/.test(char)) break;

    const variable = quote === '"' ? variableReference.exec(line.slice(index)) : null;
    if (variable !== null) {
      const [whole, name = '', fallback = ''] = variable;
      text += env[name] ?? fallback;
      index += whole.length - 1;
    } else if (char === '\\' && quote !== "'") {
      const escaped = line.charAt(++index);
      text += controlCharacters[escaped] ?? escaped;
    } else if (char === quote) {
      quote = '';
    } else if (quote === '' && /["']/.test(char)) {
      quote = char;
    } else {
      text += char;
    }
  }
  return { text, end: index };
}
