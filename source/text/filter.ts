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
  const containsText = (text: string) => text.toLowerCase().includes(wanted);
  if (!metacharacters.test(typed)) return { matches: containsText, error: null };

  try {
    const pattern = new RegExp(typed, 'i');
    return { matches: (text) => pattern.test(text) || containsText(text), error: null };
  } catch (error) {
    const why = error instanceof Error ? (error.message.split(': ').at(-1) ?? '') : '';
    return { matches: containsText, error: `invalid regex (${why}); matching as plain text` };
  }
}

/** The texts of an item that a search looks at. */
export type SearchText = { readonly name: string; readonly description?: string };

const splitWords = (text: string): readonly string[] => text.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? [];

/**
 * Returns the items in which each typed word starts a word, in any order, best match first. If there are none, the
 * typed letters may abbreviate a name. They never match scattered letters of a description.
 */
export function searchByWords<T>(typed: string, items: readonly T[], textOf: (item: T) => SearchText): readonly T[] {
  if (typed === '') return items;

  const rankBy = (scoreOf: (text: SearchText) => number | null): readonly T[] =>
    items
      .map((item) => ({ item, score: scoreOf(textOf(item)) }))
      .filter(({ score }) => score !== null)
      .sort((a, b) => Number(b.score) - Number(a.score))
      .map(({ item }) => item);

  const typedWords = splitWords(typed);
  const wordMatches = typedWords.length === 0 ? [] : rankBy((text) => wordScore(typedWords, text));
  return wordMatches.length > 0 ? wordMatches : rankBy(({ name }) => fuzzyScore(typed, name));
}

/** A whole word of the name counts most, and a word of the description least. A shorter name breaks a tie. */
function wordScore(typedWords: readonly string[], { name, description = '' }: SearchText): number | null {
  const nameWords = splitWords(name);
  const descriptionWords = splitWords(description);
  const scores = typedWords.map((word): number => {
    const startsWithWord = (candidate: string): boolean => candidate.startsWith(word);
    if (nameWords.includes(word)) return 4;
    if (nameWords.some(startsWithWord)) return 3;
    return descriptionWords.some(startsWithWord) ? 1 : 0;
  });
  if (scores.includes(0)) return null;

  const lengthPenalty = nameWords.length / 100;
  return scores.reduce((sum, score) => sum + score, -lengthPenalty);
}

/**
 * Scores how well the typed letters match a name as a subsequence. Higher is better; null means no match. A letter
 * counts most if it follows the previous match directly, less if it starts a word, and slightly less the later it comes.
 */
export function fuzzyScore(typed: string, name: string): number | null {
  const letters = name.toLowerCase();
  let score = 0;
  let previousIndex = -1;
  for (const character of typed.toLowerCase().replaceAll(' ', '')) {
    const index = letters.indexOf(character, previousIndex + 1);
    if (index < 0) return null;

    const startsWord = index === 0 || letters[index - 1] === ' ';
    if (index === previousIndex + 1) score += 3;
    else if (startsWord) score += 2;
    score -= index * 0.01;
    previousIndex = index;
  }
  return score;
}
