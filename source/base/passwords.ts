/** As SQL writes a text; one that is cut off has no closing quote. */
const literal = String.raw`(?:e?'(?:[^'\\]+|''|\\[\s\S]?)*(?:'|$)|\$(\w{0,63})\$[\s\S]*?(?:\$\2\$|$))`;
const word = String.raw`(?:passw(?:or)?d|secret|token|api[_-]?key)\w{0,20}`;
/** `password 'x'`, `password = 'x'`, as a plan has it `(password)::text = 'x'`, and what pgcrypto is given. */
const quoted = new RegExp(String.raw`(${word}(?:\s+|["\)]{0,2}(?:::text)?\s*=\s*)|\bcrypt\(\s*)${literal}`, 'gi');
/** `password=x` of connection strings, URLs and variables; `"password": "x"`. */
const assigned = new RegExp(String.raw`(${word}(?:\s*=\s*|"\s*:\s*))(?:"[^"]*"?|(?!\$\d+\b|crypt\()[^\s';&]+)`, 'gi');
/** Which value goes to such a column only a parser could tell, so every text after the list of columns is taken for it. */
const columns = /\binsert\s+into\s[^();]{1,200}\(([^()]*)\)/gi;
const anyLiteral = new RegExp(`(${literal})`, 'gi');
const isSecret = new RegExp(word, 'i');

function withoutInserted(sql: string): string {
  const found = [...sql.matchAll(columns)].find(([, names = '']) => isSecret.test(names));
  return found === undefined ? sql : sql.slice(0, found.index) + sql.slice(found.index).replace(anyLiteral, "'…'");
}

const marked = /passw|secret|token|key|crypt|:\/\//i;

/** A statement, command or URL without what stands where passwords do. A value that nothing marks as one stays. */
export const withoutPasswords = (text: string): string =>
  !marked.test(text)
    ? text
    : withoutInserted(text)
        .replace(/(password\s*=\s*)''[^']+''/gi, '$1…')
        .replace(quoted, "$1'…'")
        .replace(assigned, '$1…')
        .replace(/(:\/\/[^\s:@/']*:)[^\s/']+@/g, '$1…@');
