/** Passwords with characters that are special in a shell, a compose file or an env file. */
export const passwordsWithSpecialCharacters = [
  'a$b',
  'a #b',
  '#a',
  'with "both" words',
  "it's",
  ' spaces ',
  'a\\b',
  'a\\nb',
  'a=b',
  '`c`',
  '$X $(Y)',
  'ü\tq',
  'two\nlines',
];
