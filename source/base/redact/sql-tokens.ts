/** A tokeniser for PostgreSQL's lexical structure (its manual, section 4.1). It accepts any text, in linear time. */

export type SqlToken = {
  readonly kind: 'space' | 'comment' | 'string' | 'identifier' | 'word' | 'number' | 'parameter' | 'symbol';
  readonly text: string;
  /** The token is unterminated or its end is ambiguous, so it extends to the end of the text. */
  readonly isOpen: boolean;
};

type TokenizeOptions = {
  /** The caller knows that a backslash is an ordinary character outside E''. */
  readonly hasStandardStrings?: boolean;
};

/** Returns the index just past the token's end, or -1 if it has none. `from` is just past its opening delimiter. */
type FindEnd = (sql: string, from: number, opening: string, options: TokenizeOptions) => number;

/**
 * Highest precedence first. PostgreSQL treats every non-ASCII character as a letter (src/backend/parser/scan.l). In a
 * rule with a `FindEnd`, the pattern matches only the opening delimiter; otherwise it matches the whole token.
 */
const rules: readonly (readonly [SqlToken['kind'], RegExp, FindEnd?])[] = [
  ['space', /[ \t\n\r\f\v]+/y],
  ['comment', /--[^\n\r]*/y],
  ['comment', /\/\*/y, endOfComment],
  ['string', /(?:[ebxn]|u&)?'/iy, endOfString],
  ['string', /\$(?:[A-Za-z_\x80-\uffff][\w\x80-\uffff]*)?\$/y, endOfDollarQuote],
  ['identifier', /(?:u&)?"/iy, endOfIdentifier],
  ['word', /[A-Za-z_\x80-\uffff][\w$\x80-\uffff]*/y],
  ['number', /\.?\d[\w.]*/y],
  ['parameter', /\$\d+/y],
  ['symbol', /[\s\S]/y],
];

/** Splits SQL into tokens losslessly: concatenating their texts reproduces the input. */
export function tokenizeSql(sql: string, options: TokenizeOptions = {}): readonly SqlToken[] {
  const tokens: SqlToken[] = [];
  for (let start = 0; start < sql.length;) {
    for (const [kind, opening, findEnd] of rules) {
      opening.lastIndex = start;
      if (!opening.test(sql)) continue;

      const end = findEnd?.(sql, opening.lastIndex, sql.slice(start, opening.lastIndex), options) ?? opening.lastIndex;
      const text = sql.slice(start, end < 0 ? undefined : end);
      tokens.push({ kind, text, isOpen: end < 0 });
      start += text.length;
      break;
    }
  }
  return tokens;
}

/**
 * Outside E'', the meaning of `\'` depends on the session's standard_conforming_strings, which may be unknown, and on
 * whether the string continues an E'' from the previous line. The end of such a string is ambiguous.
 */
function endOfString(sql: string, from: number, opening: string, { hasStandardStrings }: TokenizeOptions): number {
  const hasEscapes = /^e/i.test(opening);
  for (let at = from; at < sql.length; at++) {
    if (sql[at] === '\\' && (hasEscapes || !hasStandardStrings)) {
      at += 1;
      if (sql[at] === "'" && !hasEscapes) return -1;
    } else if (sql[at] === "'") {
      at += 1;
      const isDoubled = sql[at] === "'";
      if (!isDoubled) return at;
    }
  }
  return -1;
}

function endOfIdentifier(sql: string, from: number): number {
  for (let at = from; at < sql.length; at++) {
    if (sql[at] !== '"') continue;
    at += 1;
    const isDoubled = sql[at] === '"';
    if (!isDoubled) return at;
  }
  return -1;
}

function endOfDollarQuote(sql: string, from: number, tag: string): number {
  // A tag has no `$` inside, so each comparison stops at the next one.
  for (let at = sql.indexOf('$', from); at >= 0; at = sql.indexOf('$', at + 1)) {
    if (sql.startsWith(tag, at)) return at + tag.length;
  }
  return -1;
}

/** Finds the end of a block comment, which may contain nested block comments. */
function endOfComment(sql: string, from: number): number {
  const delimiter = /\/\*|\*\//g;
  delimiter.lastIndex = from;
  for (let depth = 1; depth > 0;) {
    const match = delimiter.exec(sql);
    if (match === null) return -1;
    depth += match[0] === '/*' ? 1 : -1;
  }
  return delimiter.lastIndex;
}
