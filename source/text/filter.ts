/** A text filter. `error` is the error message if the input looks like a regular expression but is invalid. */
export type TextFilter = { readonly matches: (text: string) => boolean; readonly error: string | null };

const matchAll: TextFilter = { matches: () => true, error: null };
const metacharacters = /[\\^$.|?*+()[\]{}]/;

/** Returns the items that match the filter. `textOf` is not called if the filter is empty. */
export const applyFilter = <T>(filter: TextFilter, items: readonly T[], textOf: (item: T) => string): readonly T[] =>
  filter === matchAll ? items : items.filter((item) => filter.matches(textOf(item)));

/** Builds a case-insensitive substring filter. Input that is a valid regular expression is also matched as one. */
export function createTextFilter(typed: string): TextFilter {
  if (typed === '') return matchAll;
  const wanted = typed.toLowerCase();
  const asText = (text: string) => text.toLowerCase().includes(wanted);
  if (!metacharacters.test(typed)) return { matches: asText, error: null };
  try {
    const pattern = new RegExp(typed, 'i');
    return { matches: (text) => pattern.test(text) || asText(text), error: null };
  } catch (error) {
    const why = error instanceof Error ? (error.message.split(': ').at(-1) ?? '') : '';
    return { matches: asText, error: `invalid regex (${why}); matching as plain text` };
  }
}

/** Returns the items whose text contains the typed letters in order, best match first. */
export const fuzzySearch = <T>(typed: string, items: readonly T[], textOf: (item: T) => string): readonly T[] =>
  items
    .map((item) => ({ item, score: fuzzyScore(typed, textOf(item)) }))
    .filter(({ score }) => score !== null)
    .sort((a, b) => Number(b.score) - Number(a.score))
    .map(({ item }) => item);

/** Scores how well the typed letters match a name as a subsequence. Higher is better; null means no match. */
export function fuzzyScore(typed: string, name: string): number | null {
  const letters = name.toLowerCase();
  let score = 0;
  let at = -1;
  for (const character of typed.toLowerCase().replaceAll(' ', '')) {
    const found = letters.indexOf(character, at + 1);
    if (found < 0) return null;
    const startsWord = found === 0 || letters[found - 1] === ' ';
    score += found === at + 1 ? 3 : startsWord ? 2 : 0;
    score -= found * 0.01;
    at = found;
  }
  return score;
}
