/** Just enough of SQL's structure to find tables and assignments: commands, brackets, lists and keywords. */
import { type SqlToken, tokenizeSql } from '../../../base/redact/sql-tokens.ts';

/** A token, or a pair of brackets with its content. Words are in lower case, and identifiers have no quotes. */
export type Term = {
  readonly kind: SqlToken['kind'] | 'group';
  readonly text: string;
  readonly content: Terms;
};
export type Terms = readonly Term[];

/** Deeper brackets are not nested further, which bounds the recursion of every reader. */
const maxDepth = 64;

function toTerm({ kind, text }: SqlToken): Term {
  if (kind === 'word') return { kind, text: text.toLowerCase(), content: [] };
  const isQuoted = kind === 'identifier' || kind === 'string';
  return { kind, text: isQuoted ? text.replace(/^\w?['"]|['"]$/g, '') : text, content: [] };
}

/** Leaves out empty commands, which get no answer. */
export function parseCommands(sql: string): readonly Terms[] {
  const top: Term[] = [];
  const open: Term[][] = [];
  for (const token of tokenizeSql(sql)) {
    if (token.kind === 'space' || token.kind === 'comment') continue;
    const current = open.at(-1) ?? top;
    if (token.text === '(' || token.text === '[') {
      const content: Term[] = [];
      current.push({ kind: 'group', text: token.text, content });
      open.push(open.length < maxDepth ? content : current);
    } else if (token.text === ')' || token.text === ']') open.pop();
    else current.push(toTerm(token));
  }
  return splitAt(top, ';').filter((terms) => terms.length > 0);
}

/** Whether the term is one of these keywords or symbols. */
export const isSyntax = (term: Term | undefined, ...texts: readonly string[]): boolean =>
  (term?.kind === 'word' || term?.kind === 'symbol') && texts.includes(term.text);
export const isName = (term: Term | undefined): boolean => term?.kind === 'word' || term?.kind === 'identifier';

export function splitAt(terms: Terms, separator: string): Terms[] {
  const parts: Term[][] = [[]];
  for (const term of terms) {
    if (isSyntax(term, separator)) parts.push([]);
    else parts.at(-1)?.push(term);
  }
  return parts;
}

/** Returns what follows the keyword, up to the first of `ends`. It is empty if the keyword is absent. */
export function readClause(terms: Terms, keyword: string, ends: readonly string[] = []): Terms {
  const start = findClause(terms, [keyword]);
  if (start < 0) return [];
  const rest = terms.slice(start + 1);
  const end = findClause(rest, ends);
  return end < 0 ? rest : rest.slice(0, end);
}

/** The FROM of IS DISTINCT FROM begins no clause. */
const findClause = (terms: Terms, keywords: readonly string[]): number =>
  terms.findIndex((term, index) => isSyntax(term, ...keywords) && !isSyntax(terms[index - 1], 'distinct'));

/** Removes all brackets, and keeps their content. */
export const flatten = (terms: Terms): Terms =>
  terms.flatMap((term) => (term.kind === 'group' ? flatten(term.content) : term));

/** Reads the name with which the terms begin. It keeps any schema but the default one. */
export function readQualifiedName(terms: Terms): string {
  const [first, ...rest] = terms.filter((term) => !isSyntax(term, 'only', 'table'));
  if (!isName(first)) return '?';
  const parts = [first?.text];
  for (let at = 0; isSyntax(rest[at], '.') && isName(rest[at + 1]); at += 2) parts.push(rest[at + 1]?.text);
  return parts
    .slice(-2)
    .join('.')
    .replace(/^public\./, '');
}
